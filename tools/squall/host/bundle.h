// Replay bundles: one JSON file that holds everything needed to repeat a run elsewhere (docs/reference/formats/bundle.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/json.h"
#include "core/base/version.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/run_id.h"

namespace squall::tools {

inline constexpr std::size_t bundle_bytes_max = std::size_t{16} << 20U;
inline constexpr std::size_t recording_bytes_max = std::size_t{256} << 20U;

// The outside input of `squall serve`.
struct Recording {
  std::int64_t wall_start_ms = 0;  // the nodes' wall clocks at virtual time 0
  ByteBuffer blocks;               // sim/serve/input.h
};

// Whether the scenario has applications or server programs.
[[nodiscard]] inline bool runs_programs(const scenarios::Scenario& scenario) {
  return !scenario.applications.empty() || !scenario.cluster.programs.empty();
}

// What a run with applications or server programs depends on besides its scenario. An empty member is unknown.
struct ProgramRecord {
  std::string directory{};  // `Scenario::directory`
  std::string time{};       // "virtual" or "real"
  std::string check{};      // that failed
  std::string output_hash{};
  std::map<std::string, std::string> inputs{};    // `Host::inputs`; paths below `directory` are relative
  std::string server_program{};                   // replaces the scenario's `cluster.program`
  std::map<std::string, std::string> platform{};  // see `ProgramIdentity`
  bool has_random_addresses = false;
  std::optional<WallTime> date{};  // at which virtual time started
  std::string preemptions{};       // `ApplicationsResult::preemptions`
};

// `report` is the run's JSON report, or missing.
[[nodiscard]] ProgramRecord program_record(const scenarios::Scenario& scenario, JsonView report);

struct Bundle {
  scenarios::RunId id;
  std::string scenario_text;
  BuildInfo build;
  std::string trace;  // empty if the recorded run did not finish
  std::optional<Recording> recording{};
  std::optional<ProgramRecord> programs{};
  bool has_server_programs = false;
};

// Returns the bundle of a run made by this build, as ASCII. `run_id` must be a valid id of a run of `scenario`. `trace` is
// empty for a run that died or was stopped early. `report` is for program_record().
[[nodiscard]] std::string bundle_text(const scenarios::Scenario& scenario, std::string_view run_id, std::string_view trace,
                                      const Recording* recording = nullptr, JsonView report = {});

// The size limit of a bundle that starts with `head`. One with a recording may be larger.
[[nodiscard]] std::size_t bundle_size_limit(std::string_view head);

// Validates everything except the scenario text. The error is one line, without the file name.
[[nodiscard]] std::expected<Bundle, std::string> parse_bundle(std::string_view text);

}  // namespace squall::tools
