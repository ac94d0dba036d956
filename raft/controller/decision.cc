#include "raft/controller/decision.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/config_text.h"
#include "raft/controller/feature_support.h"
#include "raft/metadata/record_version.h"

namespace squall::raft {

using protocol::ErrorCode;

SupportedFeatures supported_features() {
  SupportedFeatures features{{std::string{metadata_version_feature}, {metadata_version_min, metadata_version_max}},
                             {std::string{kraft_version_feature}, {0, 1}},
                             {std::string{elr_version_feature}, {0, 1}},
                             {std::string{group_version_feature}, {0, 1}},
                             {std::string{transaction_version_feature}, {0, transaction_version_max}}};
  features.merge(served_protocol_features());
  return features;
}

Verdict check_broker_epoch(const MetadataImage& image, NodeId broker, std::int64_t epoch) {
  const BrokerImage* registration = image.brokers.get(broker);
  if (registration == nullptr) {
    return Refusal{ErrorCode::stale_broker_epoch, fmt::format("No broker registration found for broker id {}", broker)};
  }
  if (registration->epoch == epoch) return std::nullopt;
  return Refusal{ErrorCode::stale_broker_epoch,
                 fmt::format("Expected broker epoch {} for broker {}, but found {}", registration->epoch, broker, epoch)};
}

std::size_t min_in_sync_replicas(const ConfigSchema& schema, const MetadataImage& image, std::string_view topic) {
  const auto text =
      schema.effective(ConfigResource::topic, "min.insync.replicas", image.config_of(ConfigResource::topic, topic),
                       image.config_of(ConfigResource::broker, ""));
  const std::int64_t number = config_text::parse_integer(text.value_or("")).value_or(1);
  return static_cast<std::size_t>(std::max<std::int64_t>(number, 1));
}

bool unclean_election_enabled(const ConfigSchema& schema, const MetadataImage& image, std::string_view topic) {
  constexpr std::string_view key = "unclean.leader.election.enable";
  const ConfigValues& node = image.config_of(ConfigResource::broker, schema.node_resource());
  const auto text = schema.effective(ConfigResource::topic, key, image.config_of(ConfigResource::topic, topic),
                                     node.contains(key) ? node : image.config_of(ConfigResource::broker, ""));
  return config_text::parse_boolean(text.value_or("")).value_or(false);
}

}  // namespace squall::raft
