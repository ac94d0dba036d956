#include "tools/squall/host/bundle.h"

#include <fmt/format.h>

#include <sstream>
#include <stdexcept>

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/json.h"
#include "core/base/text.h"
#include "core/protocol/sasl/crypto.h"
#include "sim/features/applications/programs/start_date.h"
#include "sim/programs/host.h"
#include "sim/scenario/language/date.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/targets/hosted/program_identity.h"

namespace squall::tools {
namespace {

constexpr const char* bundle_format = "squall-bundle";
constexpr std::uint64_t bundle_version = 1;
constexpr std::uint64_t served_bundle_version = 2;  // an older reader would ignore the recording
constexpr std::uint64_t hosted_bundle_version = 3;  // an older reader would run the simulated broker
constexpr std::size_t bundle_depth_max = 16;
constexpr std::size_t bundle_elements_max = 10'000;
constexpr std::size_t bundle_id_bytes_max = std::size_t{64} << 10U;

// Caught in parse_bundle().
struct InvalidBundle : std::runtime_error {
  using std::runtime_error::runtime_error;
};

InvalidBundle corrupt_bundle(std::string_view why) {
  return InvalidBundle{fmt::format(
      "corrupt bundle: {}; copy it again, or re-create it with `squall run --bundle` or `squall serve --bundle`", why)};
}

InvalidBundle not_a_bundle() {
  return InvalidBundle{"not a replay bundle; `squall run SCENARIO --bundle FILE` runs a scenario and writes one"};
}

// Bundles are ASCII, so dropping the zero bytes decodes the UTF-16 that Windows PowerShell's `>` writes.
std::string without_windows_encoding(std::string_view text) {
  if (text.starts_with("\xEF\xBB\xBF")) return std::string{text.substr(3)};
  if (!text.starts_with("\xFF\xFE")) return std::string{text};
  std::string narrow{text.substr(2)};
  std::erase(narrow, '\0');
  return narrow;
}

Json parse_bundle_json(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string::npos || text[first] != '{' || !text.contains(bundle_format)) throw not_a_bundle();
  auto json = Json::parse(text, {.depth_max = bundle_depth_max, .values_max = bundle_elements_max});
  if (json) return std::move(*json);
  switch (json.error().kind) {
    case JsonError::Kind::truncated: throw corrupt_bundle("the file is truncated");
    case JsonError::Kind::too_deep: throw corrupt_bundle(fmt::format("nested more than {} levels deep", bundle_depth_max));
    case JsonError::Kind::too_many_values: throw corrupt_bundle(fmt::format("more than {} JSON elements", bundle_elements_max));
    case JsonError::Kind::bad_number: throw corrupt_bundle("a number is too large");
    case JsonError::Kind::syntax: break;
  }
  throw corrupt_bundle(fmt::format("invalid JSON at byte {}", json.error().byte));
}

// `read` is the accessor or the predicate of the type that the member must have.
template <class Result>
Result bundle_field(JsonView object, const char* key, Result (JsonView::*read)() const) {
  if (!object[key].exists()) throw corrupt_bundle(fmt::format("\"{}\" is missing", key));
  Result result = (object[key].*read)();
  if (!result) throw corrupt_bundle(fmt::format("\"{}\" has the wrong type", key));
  return result;
}

std::string bundle_string(JsonView object, const char* key, std::size_t size_max) {
  const std::string_view text = *bundle_field(object, key, &JsonView::string);
  if (text.size() > size_max) throw corrupt_bundle(fmt::format("\"{}\" is too long", key));
  return std::string{text};
}

// An empty hash is valid: it means unknown.
std::string bundle_hash(JsonView object, const char* key, std::size_t digits_min, std::size_t digits_max) {
  std::string hash = bundle_string(object, key, digits_max);
  if (!hash.empty() && (hash.size() < digits_min || hash.find_first_not_of("0123456789abcdef") != std::string::npos)) {
    throw corrupt_bundle(fmt::format("\"{}\" is not a hash", key));
  }
  return hash;
}

scenarios::RunId read_bundle_id(JsonView json) {
  const auto number = [](JsonView object, const char* key) { return *bundle_field(object, key, &JsonView::unsigned_integer); };
  const auto id = scenarios::RunId::parse(scenarios::without_hosted_target(bundle_string(json, "id", bundle_id_bytes_max)));
  if (!id) throw corrupt_bundle("\"id\" is not a run id");
  std::vector<scenarios::Branch> branches;
  bundle_field(json, "branches", &JsonView::is_array);
  for (const JsonView branch : json["branches"].elements()) {
    branches.push_back({number(branch, "step"), number(branch, "seed")});
  }
  if (number(json, "seed") != id->seed) throw corrupt_bundle(R"("seed" does not match "id")");
  if (branches != id->branches) throw corrupt_bundle(R"("branches" does not match "id")");
  return *id;
}

BuildInfo read_bundle_build(JsonView json) {
  BuildInfo build{bundle_string(json, "version", 64), bundle_hash(json, "commit", 7, 64), SourceState::unverified};
  if (json["dirty"].exists() && json["dirty"].is_null()) return build;
  build.source = *bundle_field(json, "dirty", &JsonView::boolean) ? SourceState::dirty : SourceState::clean;
  return build;
}

void check_bundle_format(JsonView json) {
  if (json["format"].string() != bundle_format) throw not_a_bundle();
  const auto version = *bundle_field(json, "format_version", &JsonView::unsigned_integer);
  if (version == 0) throw corrupt_bundle("\"format_version\" is 0");
  if (version > hosted_bundle_version) {
    throw InvalidBundle{fmt::format("the bundle has format version {}, and this build reads up to {}; use a newer squall",
                                    version, hosted_bundle_version)};
  }
}

Recording read_bundle_recording(JsonView json) {
  constexpr std::int64_t year_2200_ms = 7'258'118'400'000;
  bundle_field(json, "input", &JsonView::is_object);
  const JsonView input = json["input"];
  const std::int64_t wall_start_ms = *bundle_field(input, "wall_start_ms", &JsonView::integer);
  if (wall_start_ms < 0 || wall_start_ms > year_2200_ms) throw corrupt_bundle(R"("wall_start_ms" is out of range)");
  auto blocks = protocol::sasl::from_base64(*bundle_field(input, "data", &JsonView::string));
  if (!blocks) throw corrupt_bundle("the recorded input is not Base64");
  if (crc32c(*blocks) != *bundle_field(input, "crc32c", &JsonView::unsigned_integer)) {
    throw corrupt_bundle("the recorded input does not match its checksum");
  }
  return {wall_start_ms, std::move(*blocks)};
}

ProgramRecord read_bundle_programs(JsonView json) {
  ProgramRecord record{unescape_invalid_utf8(bundle_string(json, "directory", bundle_id_bytes_max)),
                       bundle_string(json, "time", 16), bundle_string(json, "check", 256),
                       bundle_hash(json, "output_hash", 16, 16)};
  record.has_random_addresses = json["random_addresses"].boolean().value_or(false);
  // Older releases always started at this date.
  record.date = scenarios::parse_run_date(json["date"].string().value_or("2026-01-01"));
  if (!record.date) throw corrupt_bundle(fmt::format(R"("date" {})", scenarios::date_rule));
  if (json["preemptions"].exists()) record.preemptions = bundle_string(json, "preemptions", bundle_bytes_max);
  if (record.preemptions.find_first_not_of("0123456789 ") != std::string::npos)
    throw corrupt_bundle(R"("preemptions" is not a list of numbers)");
  std::istringstream lines{bundle_string(json, "inputs", bundle_bytes_max)};
  for (std::string digest, name; std::getline(lines, digest, '\t') && std::getline(lines, name);) record.inputs[name] = digest;
  return record;
}

ProgramRecord read_bundle_servers(JsonView json) {
  for (const char* key : {"programs", "servers"}) bundle_field(json, key, &JsonView::is_object);
  ProgramRecord record = read_bundle_programs(json["programs"]);
  const JsonView servers = json["servers"];
  record.server_program = unescape_invalid_utf8(bundle_string(servers, "program", bundle_id_bytes_max));
  for (const auto& [name, value] : servers["platform"].members()) {
    const std::string key{name};
    record.platform[key] = bundle_string(servers["platform"], key.c_str(), bundle_id_bytes_max);
  }
  return record;
}

Json bundle_servers_json(const ProgramRecord& record) {
  Json platform = Json::object();
  for (const auto& [name, value] : record.platform) platform.add(name, value);
  return Json::object({{"program", escape_invalid_utf8(record.server_program)}, {"platform", std::move(platform)}});
}

// The inputs are one string, because a program may open more files than a bundle may have elements.
Json bundle_programs_json(const ProgramRecord& record) {
  std::string inputs;
  for (const auto& [name, digest] : record.inputs) {
    if (inputs.size() < bundle_bytes_max / 4) inputs += fmt::format("{}\t{}\n", digest, name);
  }
  return Json::object({{"directory", escape_invalid_utf8(record.directory)},
                       {"time", record.time},
                       {"date", record.date ? Json(scenarios::run_date_text(*record.date)) : Json()},
                       {"check", record.check},
                       {"output_hash", record.output_hash},
                       {"random_addresses", record.has_random_addresses},
                       {"preemptions", record.preemptions},
                       {"inputs", inputs}});
}

}  // namespace

ProgramRecord program_record(const scenarios::Scenario& scenario, JsonView report) {
  const auto text = [](JsonView value) { return std::string{value.string().value_or("")}; };
  const JsonView programs = report["applications"];
  ProgramRecord record{scenario.directory, text(programs["time"]), text(programs["diagnosis"]["check"]),
                       text(programs["output_hash"])};
  record.has_random_addresses = supervisor::has_random_addresses();
  record.date = scenarios::start_date(scenario);
  record.preemptions = text(programs["preemptions"]);
  const std::string prefix = scenario.directory + "/";
  for (const auto& [name, digest] : programs["inputs"].members()) {
    record.inputs[printable(valid_utf8(name.substr(name.starts_with(prefix) ? prefix.size() : 0)))] = text(digest);
  }
  if (scenario.cluster.programs.empty()) return record;
  for (const auto& [name, digest] : report["server_programs"]["inputs"].members()) {
    record.inputs.emplace(printable(valid_utf8(name)), text(digest));
  }
  if (const std::vector<JsonView> findings = report["findings"].elements(); record.check.empty() && !findings.empty()) {
    record.check = text(findings.front()["check"]);
  }
  scenarios::ProgramIdentity identity = scenarios::identify_programs(scenario);
  record.inputs.merge(identity.variables);
  record.platform = std::move(identity.platform);
  for (const auto& [name, value] : report["server_programs"]["platform"].members()) record.platform.emplace(name, text(value));
  record.server_program = scenarios::default_program_of(scenario);
  return record;
}

std::size_t bundle_size_limit(std::string_view head) {
  const bool is_served = head.substr(0, 128).contains(fmt::format("\"format_version\": {},", served_bundle_version));
  return bundle_bytes_max + (is_served ? recording_bytes_max / 2 * 3 : 0);
}

std::string bundle_text(const scenarios::Scenario& scenario, std::string_view run_id, std::string_view trace,
                        const Recording* recording, JsonView report) {
  const auto id = scenarios::RunId::parse(run_id);
  SQUALL_ASSERT(id.has_value(), "a bundle needs a valid run id");
  const BuildInfo build = this_build();
  const Json dirty = build.source == SourceState::unverified ? Json{} : Json{build.source == SourceState::dirty};
  const auto branch_json = [](const scenarios::Branch& branch) {
    return Json::object({{"step", branch.step}, {"seed", branch.seed}});
  };
  const bool has_servers = !scenario.cluster.programs.empty();
  const std::uint64_t plain_version = recording == nullptr ? bundle_version : served_bundle_version;
  Json json = Json::object({{"format", bundle_format},
                            {"format_version", has_servers ? hosted_bundle_version : plain_version},
                            {"id", run_id},
                            {"seed", id->seed},
                            {"branches", Json::array(id->branches, branch_json)},
                            {"build", Json::object({{"version", build.version}, {"commit", build.commit}, {"dirty", dirty}})},
                            {"trace", trace},
                            {"scenario", scenario.text}});
  if (runs_programs(scenario)) {
    const ProgramRecord record = program_record(scenario, report);
    json.add("programs", bundle_programs_json(record));
    if (has_servers) json.add("servers", bundle_servers_json(record));
  }
  if (recording != nullptr) {
    json.add("input", Json::object({{"wall_start_ms", recording->wall_start_ms},
                                    {"crc32c", crc32c(recording->blocks)},
                                    {"data", protocol::sasl::to_base64(recording->blocks)}}));
  }
  return json.dump({.ascii = true, .indent = 2}) + "\n";
}

std::expected<Bundle, std::string> parse_bundle(std::string_view text) {
  if (text.size() > bundle_size_limit(text)) {
    return std::unexpected(
        fmt::format("too large for a replay bundle (over {} MiB); check the file name", bundle_size_limit(text) >> 20U));
  }
  try {
    const Json json = parse_bundle_json(without_windows_encoding(text));
    check_bundle_format(json);
    Bundle bundle;
    bundle.id = read_bundle_id(json);
    bundle.scenario_text = bundle_string(json, "scenario", bundle_bytes_max);
    bundle_field(json, "build", &JsonView::is_object);
    bundle.build = read_bundle_build(json["build"]);
    bundle.trace = bundle_hash(json, "trace", 32, 32);
    if (json["format_version"].unsigned_integer() == served_bundle_version) bundle.recording = read_bundle_recording(json);
    bundle.has_server_programs = json["format_version"].unsigned_integer() == hosted_bundle_version;
    if (bundle.has_server_programs) {
      bundle.programs = read_bundle_servers(json);
    } else if (json["programs"].exists()) {
      bundle.programs = read_bundle_programs(json["programs"]);
    }
    return bundle;
  } catch (const InvalidBundle& error) {
    return std::unexpected(error.what());
  }
}

}  // namespace squall::tools
