// `squall doctor`: diagnoses a live cluster or a file of metrics.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/doctor/sources/observe.h"
#include "tools/squall/doctor/what_if/options.h"

namespace squall::tools {

struct DoctorArguments {
  doctor::SourceOptions sources;
  std::optional<double> network_capacity;  // bytes per second
  what_if::Options what_if;
  bool json = false;
  bool verbose = false;

  // Paths; empty if not given.
  std::string page;
  std::string plan;
  std::string scenario;
  std::string history;
  std::string command_config;

  bool journal = false;
  bool watch = false;
  Duration watch_interval = std::chrono::minutes{1};
  std::optional<std::int64_t> rounds;
};

// Returns the exit code: 0 healthy, 1 findings or a partial result, 2 bad usage or unreadable input.
int doctor_command(const DoctorArguments& arguments);

// Parses Unix seconds, or an RFC 3339 time such as 2026-03-02T09:15:00Z.
[[nodiscard]] std::optional<doctor::TimeMs> parse_doctor_time(const std::string& text);

}  // namespace squall::tools
