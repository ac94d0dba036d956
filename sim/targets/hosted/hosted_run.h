// Runs a scenario whose cluster names programs for its servers.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {

struct HostedOptions {
  std::string keep_directory{};  // if set, a new subdirectory gets the servers' settings, logs and data
  std::string server_log{};      // see `ServerLogLevels`
};

// Rejects what `run_hosted` would reject before it starts a server.
[[nodiscard]] std::expected<void, LanguageError> check_hosted(const Scenario& scenario, std::uint64_t seed);
// What no release of Kafka can run. It needs no installation, so it does not know the limits of one release.
[[nodiscard]] std::optional<LanguageError> find_unsupported_on_kafka(const Scenario& scenario, std::uint64_t seed);
// The error is also for a server that does not start; it then ends with lines of the server's log.
[[nodiscard]] std::expected<RunResult, LanguageError> run_hosted(const Scenario& scenario, const RunOptions& given,
                                                                 const HostedOptions& hosted);

}  // namespace squall::scenarios
