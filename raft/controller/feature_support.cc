#include "raft/controller/feature_support.h"

#include <fmt/format.h>

#include <array>
#include <cstdint>
#include <string_view>

#include "core/base/quote.h"
#include "raft/controller/decision.h"

namespace squall::raft {
namespace {

// One level of a feature that selects a group protocol. The versions are levels of metadata.version.
struct ProtocolLevel {
  std::string_view feature;
  std::int16_t level = 0;
  std::int16_t needs = 0;
  std::int16_t default_from = 0;
  bool is_served = false;
};

// As in Kafka 4.4. The levels of one feature are in ascending order.
constexpr std::array protocol_levels{
    ProtocolLevel{"share.version", 1, 26, 28, true},
    ProtocolLevel{"share.version", 2, 31, 31, true},
    ProtocolLevel{"streams.version", 1, 28, 29, false},
};

SupportedFeatures protocol_features(bool are_served) {
  SupportedFeatures features;
  for (const ProtocolLevel& row : protocol_levels) {
    if (row.is_served == are_served) features[std::string{row.feature}] = {.min = 0, .max = row.level};
  }
  return features;
}

// The highest level of an unserved feature, or 0 for any other.
std::int16_t tolerated_level_max(std::string_view feature) {
  std::int16_t highest = 0;
  for (const ProtocolLevel& row : protocol_levels) highest = row.feature == feature && !row.is_served ? row.level : highest;
  return highest;
}

}  // namespace

SupportedFeatures served_protocol_features() { return protocol_features(true); }

SupportedFeatures unserved_features() { return protocol_features(false); }

std::map<std::string, std::int16_t> default_protocol_levels(std::int16_t metadata_version) {
  std::map<std::string, std::int16_t> levels;
  for (const ProtocolLevel& row : protocol_levels) {
    if (row.is_served && row.default_from <= metadata_version) levels[std::string{row.feature}] = row.level;
  }
  return levels;
}

SupportedFeatures accepted_features() {
  SupportedFeatures features = supported_features();
  features.merge(unserved_features());
  return features;
}

std::int16_t metadata_version_needed(std::string_view feature, std::int16_t level) {
  for (const ProtocolLevel& row : protocol_levels) {
    if (row.feature == feature && row.level == level) return row.needs;
  }
  return 0;
}

SupportedFeatures tolerated_features(const MetadataImage& image) {
  SupportedFeatures tolerated;
  for (const auto& [name, level] : image.features) {
    if (level <= tolerated_level_max(name)) tolerated[name] = {.min = 0, .max = level};
  }
  return tolerated;
}

std::optional<std::string> unsupported_feature(const MetadataImage& image) {
  const SupportedFeatures supported = supported_features();
  for (const auto& [name, level] : image.features) {
    const auto known = supported.find(name);
    const SupportedLevels range =
        known != supported.end() ? known->second : SupportedLevels{.min = 0, .max = tolerated_level_max(name)};
    if (range.contains(level)) continue;
    const std::string limit =
        range.max == 0 ? "does not know this feature" : fmt::format("accepts only levels {} to {}", range.min, range.max);
    return fmt::format(
        "the cluster uses {} level {}, but this build {}; the data is intact: run this node with the software that set the "
        "level, and change the level there with kafka-features.sh",
        quote(name), level, limit);
  }
  return std::nullopt;
}

}  // namespace squall::raft
