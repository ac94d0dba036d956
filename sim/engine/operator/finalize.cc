// Raises the feature levels of a cluster to the defaults of a Kafka release.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <map>

#include "core/base/assert.h"
#include "core/protocol/messages/update_features.h"
#include "sim/engine/metadata_levels.h"
#include "sim/engine/operator/procedures.h"

namespace squall::scenarios {
namespace {

struct DefaultFeatureLevel {
  std::string_view feature;
  std::int16_t level;
  std::string_view since;  // a name of a metadata.version
};

// `kraft.version` is left out: raising it changes how the voters are configured.
constexpr auto default_feature_levels = std::to_array<DefaultFeatureLevel>({
    {"group.version", 1, "4.0-IV0"},
    {"transaction.version", 2, "4.0-IV2"},
    {"eligible.leader.replicas.version", 1, "4.1-IV0"},
    {"share.version", 1, "4.2-IV0"},
    {"streams.version", 1, "4.2-IV1"},
    {"share.version", 2, "4.4-IV0"},
});

std::map<std::string_view, std::int16_t> feature_levels_of(const std::string& release) {
  const auto version = metadata_level_of(release);
  SQUALL_ASSERT(version.has_value(), "a release is checked before the run");
  std::map<std::string_view, std::int16_t> levels{{"metadata.version", *version}};
  for (const DefaultFeatureLevel& row : default_feature_levels) {
    if (metadata_level_of(row.since) <= version) levels[row.feature] = row.level;
  }
  return levels;
}

client::Result<client::Outcome> send_feature_update(client::Cluster& cluster, const protocol::UpdateFeaturesRequest& request,
                                                    Instant deadline) {
  const auto connection = cluster.controller_connection(deadline);
  if (!connection) return std::unexpected(connection.error());
  const auto response = (*connection)->call(request, deadline);
  if (!response) return std::unexpected(response.error());
  client::Outcome outcome;
  const auto keep_first_error = [&](const auto& part) {
    if (!outcome.done()) return;
    outcome.code = static_cast<protocol::ErrorCode>(part.error_code);
    outcome.message = part.error_message.value_or("");
  };
  keep_first_error(*response);
  for (const auto& result : response->results) keep_first_error(result);
  return outcome;
}

}  // namespace

StepResult finalize_features(RunningStep& step, const std::string& release) {
  protocol::UpdateFeaturesRequest request;
  std::vector<std::string> levels;
  for (const auto& [feature, level] : feature_levels_of(release)) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = feature;
    update.max_version_level = level;
    levels.push_back(fmt::format("{}={}", feature, level));
  }
  // A controller serves before it has registered the levels of its new program, and a fault can delay that until the heal.
  constexpr int rejections_after_heal = 100;
  for (int rejections = 0;; rejections += step.cluster.faults_ended ? 1 : 0) {
    const client::Outcome outcome = step.request(
        "UpdateFeatures", [&](Instant deadline) { return send_feature_update(step.admin().cluster(), request, deadline); });
    if (outcome.done()) break;
    if (outcome.code != protocol::ErrorCode::invalid_update_version || rejections == rejections_after_heal)
      return std::unexpected(error_text(outcome));
    step.wait(fmt::format("UpdateFeatures ({})", error_text(outcome)));
  }
  step.note(fmt::format("finalized release {}: {}", release, fmt::join(levels, ", ")));
  return {};
}

}  // namespace squall::scenarios
