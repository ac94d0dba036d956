// The metrics endpoints of simulated servers.
#pragma once

#include <memory>

#include "sim/scenario/plan/plan.h"
#include "sim/targets/scrape/scraper.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

// Scrapes the plan's servers and ensemble, which need not have been added to the simulation yet. A page is rendered in
// place: it uses no simulated network or CPU time. The scraper may be advanced only while the simulation exists.
[[nodiscard]] std::unique_ptr<Scraper> make_simulation_scraper(MetricsRecording& recording, sim::Simulation& simulation,
                                                               const Plan& plan);

}  // namespace squall::scenarios
