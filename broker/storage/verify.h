// `squall-broker verify`: checks a stopped node's directories, including the metadata log and its snapshots. It never writes.
#pragma once

#include <string>

#include "broker/config/config.h"
#include "core/log/verify/verify.h"
#include "core/runtime/world.h"

namespace squall::broker {

// May wait.
[[nodiscard]] log::VerifyReport verify_node(runtime::World& world, const BrokerConfig& config);

// Both end in a line feed. See docs/reference/storage-faults.md.
[[nodiscard]] std::string verify_report_text(const log::VerifyReport& report);
[[nodiscard]] std::string verify_report_json(const log::VerifyReport& report);
[[nodiscard]] int verify_exit_code(const log::VerifyReport& report);

}  // namespace squall::broker
