// Runs `squall-broker verify` on a copy of a stopped server's disk.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "core/log/verify/verify.h"
#include "sim/verdict/check.h"
#include "sim/world/scratch_world.h"

namespace squall::scenarios {

// No fault has corrupted `directories`, so `verify` must find no error. It must then find a corruption that this function
// makes in the copy. Large disks, and those without a clean-shutdown marker, are skipped.
void check_verifier(const Check& check, NodeId server, const sim::NameTree& disk, const std::set<std::string>& directories,
                    Random random, const std::function<log::VerifyReport(runtime::World&)>& verify);

}  // namespace squall::scenarios
