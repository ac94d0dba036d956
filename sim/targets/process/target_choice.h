// The value of `--target`, and the one function that runs a scenario on any target.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {

class Launcher;
struct MetricsRecording;

struct TargetChoice {
  std::string name = "simulator";            // as `--target` accepts it
  std::shared_ptr<const Launcher> launcher;  // null for the simulator
  // If set, each run leaves its nodes' settings, logs and data in a new subdirectory of this one.
  std::string keep_directory;
  // If set, it receives the scrapes of real Squall servers. It must outlive the run.
  MetricsRecording* recording = nullptr;
  std::string program{};     // of the servers, if they run in virtual time; as in `ProgramChoice`
  std::string server_log{};  // their log levels; see `ServerLogLevels`

  [[nodiscard]] Scenario applied_to(Scenario scenario) const;
  [[nodiscard]] bool is_real() const { return launcher != nullptr; }
  [[nodiscard]] bool is_apache_kafka() const;
  // For results and reports: "simulator", "squall", a Kafka release such as "kafka-4.4.0", or one of these two with "-sim".
  [[nodiscard]] std::string label() const;
};

// Also checks the installation. An empty text means the simulator. The error is a whole message.
[[nodiscard]] std::expected<TargetChoice, std::string> parse_target(std::string_view text,
                                                                    const std::string& keep_directory = {});

// Rejects `--target simulator` or a real-time target for a scenario with server programs, and `--keep` for the simulated
// broker. `option` is the text of --target, which may be empty. The scenario has the target applied.
[[nodiscard]] std::expected<void, std::string> check_target_options(const TargetChoice& target, std::string_view option,
                                                                    const Scenario& scenario);

// What `run_scenario_on` would reject before it starts anything: a fault, trigger or cluster that the target cannot do.
[[nodiscard]] std::expected<void, LanguageError> check_target(const TargetChoice& target, const Scenario& scenario,
                                                              std::uint64_t seed);

// On a real target, this starts the processes, runs in wall-clock time, and removes everything again. The calling process must
// have no other threads. The options that only the simulator has are ignored. Time 0 is when all servers first were ready.
// SIGINT, SIGTERM and SIGHUP end the run, and are raised again after the clean-up.
// The error is also for a server that does not start; it then ends with the last lines of the server's log.
[[nodiscard]] std::expected<RunResult, LanguageError> run_scenario_on(const TargetChoice& target, const Scenario& scenario,
                                                                      const RunOptions& options);

// Like `LanguageError::to_string`, but the lines after the first are kept whole. They are printable.
[[nodiscard]] std::string target_error_text(LanguageError error);

}  // namespace squall::scenarios
