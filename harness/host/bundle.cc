#include "harness/host/bundle.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include <stdexcept>

#include "base/assert.h"

namespace squall::tools {
namespace {

using BundleJson = nlohmann::ordered_json;
using BundleType = BundleJson::value_t;

constexpr const char* bundle_format = "squall-bundle";
constexpr std::uint64_t bundle_version = 1;
constexpr int bundle_depth_max = 16;
constexpr int bundle_elements_max = 10'000;
constexpr std::size_t bundle_id_bytes_max = std::size_t{64} << 10U;

// Caught in parse_bundle(). The JSON parser's callback can only abort by throwing.
struct InvalidBundle : std::runtime_error {
  using std::runtime_error::runtime_error;
};

InvalidBundle corrupt_bundle(std::string_view why) {
  return InvalidBundle{fmt::format("corrupt bundle: {}; copy it again, or re-create it with `squall run --bundle`", why)};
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

BundleJson parse_bundle_json(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" \t\r\n");
  if (first == std::string::npos || text[first] != '{' || !text.contains(bundle_format)) throw not_a_bundle();
  int elements = 0;
  const auto enforce_limits = [&](int depth, BundleJson::parse_event_t, BundleJson&) {
    if (depth > bundle_depth_max) throw corrupt_bundle(fmt::format("nested more than {} levels deep", bundle_depth_max));
    if (++elements > bundle_elements_max) throw corrupt_bundle(fmt::format("more than {} JSON elements", bundle_elements_max));
    return true;
  };
  try {
    return BundleJson::parse(text, enforce_limits);
  } catch (const BundleJson::parse_error& error) {
    throw corrupt_bundle(error.byte > text.size() ? "the file is truncated"
                                                  : fmt::format("invalid JSON at byte {}", error.byte));
  } catch (const BundleJson::out_of_range&) {
    throw corrupt_bundle("a number is too large");
  }
}

const BundleJson& bundle_field(const BundleJson& object, const char* key, BundleType type) {
  if (!object.contains(key)) throw corrupt_bundle(fmt::format("\"{}\" is missing", key));
  if (object[key].type() != type) throw corrupt_bundle(fmt::format("\"{}\" has the wrong type", key));
  return object[key];
}

std::string bundle_string(const BundleJson& object, const char* key, std::size_t size_max) {
  auto text = bundle_field(object, key, BundleType::string).get<std::string>();
  if (text.size() > size_max) throw corrupt_bundle(fmt::format("\"{}\" is too long", key));
  return text;
}

// An empty hash is valid: it means unknown.
std::string bundle_hash(const BundleJson& object, const char* key, std::size_t digits_min, std::size_t digits_max) {
  std::string hash = bundle_string(object, key, digits_max);
  if (!hash.empty() && (hash.size() < digits_min || hash.find_first_not_of("0123456789abcdef") != std::string::npos)) {
    throw corrupt_bundle(fmt::format("\"{}\" is not a hash", key));
  }
  return hash;
}

BundleJson bundle_branches(const scenarios::RunId& id) {
  BundleJson branches = BundleJson::array();
  for (const scenarios::Branch& branch : id.branches) branches.push_back({{"step", branch.step}, {"seed", branch.seed}});
  return branches;
}

scenarios::RunId read_bundle_id(const BundleJson& json) {
  const auto number = [](const BundleJson& object, const char* key) {
    return bundle_field(object, key, BundleType::number_unsigned).get<std::uint64_t>();
  };
  const auto id = scenarios::RunId::parse(bundle_string(json, "id", bundle_id_bytes_max));
  if (!id) throw corrupt_bundle("\"id\" is not a run id");
  std::vector<scenarios::Branch> branches;
  for (const BundleJson& branch : bundle_field(json, "branches", BundleType::array)) {
    branches.push_back({number(branch, "step"), number(branch, "seed")});
  }
  if (number(json, "seed") != id->seed) throw corrupt_bundle(R"("seed" does not match "id")");
  if (branches != id->branches) throw corrupt_bundle(R"("branches" does not match "id")");
  return *id;
}

BuildInfo read_bundle_build(const BundleJson& json) {
  BuildInfo build{bundle_string(json, "version", 64), bundle_hash(json, "commit", 7, 64), SourceState::unverified};
  if (json.contains("dirty") && json["dirty"].is_null()) return build;
  build.source = bundle_field(json, "dirty", BundleType::boolean).get<bool>() ? SourceState::dirty : SourceState::clean;
  return build;
}

void check_bundle_format(const BundleJson& json) {
  if (!json.contains("format") || json["format"] != bundle_format) throw not_a_bundle();
  const auto version = bundle_field(json, "format_version", BundleType::number_unsigned).get<std::uint64_t>();
  if (version == 0) throw corrupt_bundle("\"format_version\" is 0");
  if (version > bundle_version) {
    throw InvalidBundle{fmt::format("the bundle has format version {}, and this build reads up to {}; use a newer squall",
                                    version, bundle_version)};
  }
}

}  // namespace

std::string bundle_text(const scenarios::Scenario& scenario, std::string_view run_id, std::string_view trace) {
  const auto id = scenarios::RunId::parse(run_id);
  SQUALL_ASSERT(id.has_value(), "a bundle needs a valid run id");
  const BuildInfo build = this_build();
  BundleJson dirty;
  if (build.source != SourceState::unverified) dirty = build.source == SourceState::dirty;
  const BundleJson json{{"format", bundle_format},
                        {"format_version", bundle_version},
                        {"id", run_id},
                        {"seed", id->seed},
                        {"branches", bundle_branches(*id)},
                        {"build", {{"version", build.version}, {"commit", build.commit}, {"dirty", dirty}}},
                        {"trace", trace},
                        {"scenario", scenario.text}};
  // The id holds a file name, which need not be valid UTF-8.
  return json.dump(2, ' ', /*ensure_ascii=*/true, BundleJson::error_handler_t::replace) + "\n";
}

std::expected<Bundle, std::string> parse_bundle(std::string_view text) {
  if (text.size() > bundle_bytes_max) {
    return std::unexpected(
        fmt::format("too large for a replay bundle (over {} MiB); check the file name", bundle_bytes_max >> 20U));
  }
  try {
    const BundleJson json = parse_bundle_json(without_windows_encoding(text));
    check_bundle_format(json);
    Bundle bundle;
    bundle.id = read_bundle_id(json);
    bundle.scenario_text = bundle_string(json, "scenario", bundle_bytes_max);
    bundle.build = read_bundle_build(bundle_field(json, "build", BundleType::object));
    bundle.trace = bundle_hash(json, "trace", 32, 32);
    return bundle;
  } catch (const InvalidBundle& error) {
    return std::unexpected(error.what());
  }
}

}  // namespace squall::tools
