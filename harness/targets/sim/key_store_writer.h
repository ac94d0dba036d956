// Keeps a server's key store file up to date, as a certificate manager on its machine would.
#pragma once

#include "harness/targets/target.h"
#include "runtime/task.h"
#include "sim/node.h"

namespace squall::scenarios {

// May wait. Writes the file, and starts a fiber that rewrites it whenever the harness changes the certificate's expiry.
[[nodiscard]] runtime::Task<void> start_key_store_writer(const ProcessListener& harness, const ServerPlan& server,
                                                         sim::Node& node, runtime::World& world);

}  // namespace squall::scenarios
