#include "raft/controller/feature_support.h"

#include <fmt/format.h>

#include <cstdint>
#include <string_view>

#include "core/base/quote.h"
#include "raft/controller/decision.h"

namespace squall::raft {
namespace {

// The highest level of Kafka 4.4, or 0 for any other feature.
std::int16_t tolerated_level_max(std::string_view feature) {
  if (feature == "share.version") return 2;
  return feature == "streams.version" ? std::int16_t{1} : std::int16_t{0};
}

}  // namespace

SupportedFeatures unserved_features() {
  SupportedFeatures features;
  for (const char* name : {"share.version", "streams.version"}) features[name] = {.min = 0, .max = tolerated_level_max(name)};
  return features;
}

SupportedFeatures accepted_features() {
  SupportedFeatures features = supported_features();
  features.merge(unserved_features());
  return features;
}

std::int16_t metadata_version_needed(std::string_view feature, std::int16_t level) {
  constexpr std::int16_t kafka_4_1 = 26;
  constexpr std::int16_t kafka_4_2 = 28;
  constexpr std::int16_t kafka_4_4 = 31;
  if (level <= 0 || tolerated_level_max(feature) == 0) return 0;
  if (feature == "streams.version") return kafka_4_2;
  return level == 1 ? kafka_4_1 : kafka_4_4;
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
