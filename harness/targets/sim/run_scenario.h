// Runs a scenario on the simulator.
#pragma once

#include "harness/runner/runner.h"
#include "sim/simulation.h"
