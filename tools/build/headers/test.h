// Precompiled on top of server.h or simulator.h.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
