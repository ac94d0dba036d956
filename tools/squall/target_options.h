// The options that choose where and how programs run.
#pragma once

#include <CLI/CLI.hpp>

#include <string>
#include <vector>

#include "sim/scenario/language/date.h"

namespace squall::tools {

// Rejects an unset shell variable.
inline std::string check_target_text(const std::string& text) {
  return text.empty() ? "needs simulator, squall, kafka:PATH, squall-sim or kafka-sim:PATH" : "";
}

inline void add_any_target_option(CLI::App& command, std::string& target) {
  command
      .add_option("--target", target,
                  "simulator (default); server programs in virtual time: squall-sim[:PATH] or kafka-sim:PATH; in real time: "
                  "squall or kafka:PATH. A version such as 4.4.0 can replace Kafka's PATH")
      ->check(check_target_text);
}

inline void add_replay_target_option(CLI::App& command, std::string& target) {
  command
      .add_option("--target", target,
                  "run on this server program instead of the recorded one: squall-sim[:PATH] or kafka-sim:PATH")
      ->check(check_target_text);
}

inline void add_keep_option(CLI::App& command, std::string& keep, const CLI::Validator& path) {
  command.add_option("--keep", keep, "keep the logs and data of server programs in this directory")
      ->check(path.description("DIRECTORY"));
}

inline void add_time_option(CLI::App& command, std::string& time, std::string& date) {
  command
      .add_option("--time", time,
                  "the applications' clock; auto is virtual where the machine allows it (default: the scenario's)")
      ->check(CLI::IsMember({"auto", "virtual", "real"}));
  command
      .add_option("--date", date,
                  "the date at which the applications' virtual time starts, such as 2030-01-31T23:59:30Z; auto is the next "
                  "midnight in UTC (default: the scenario's)")
      ->check([](const std::string& text) {
        return std::string{text == "auto" || scenarios::parse_run_date(text) ? "" : scenarios::date_rule};
      });
}

inline void add_server_log_option(CLI::App& command, std::vector<std::string>& levels) {
  command
      .add_option("--server-log", levels,
                  "more logging by server programs: DEBUG, TRACE or LOGGER=LEVEL; may be repeated, and may change the run")
      ->allow_extra_args(false);
}

inline void add_baseline_options(CLI::App& command, std::string& baseline, std::uint64_t& seeds) {
  CLI::Option* against = command.add_option(
      "--against", baseline,
      "also run each scenario on simulator, squall-sim or kafka-sim:PATH, and list the differences from --target");
  against->check(check_target_text);
  command.add_option("--against-seeds", seeds, "runs on that baseline for each run on --target (default: 7)")
      ->check(CLI::Range(1, 1000))
      ->needs(against);
}

}  // namespace squall::tools
