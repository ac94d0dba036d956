#include "broker/handlers/cluster_nodes.h"

#include <algorithm>

#include "broker/node/metadata_image.h"
#include "broker/partition/topic_lookup.h"

namespace squall::broker {

std::vector<ClusterNode> cluster_nodes(const MetadataImage& image, std::string_view listener, bool with_fenced) {
  std::vector<ClusterNode> nodes;
  for (const auto& [id, broker] : image.brokers) {
    if (broker.fenced && !with_fenced) continue;
    const auto endpoint = std::ranges::find(broker.endpoints, listener, &BrokerEndpointImage::listener);
    if (endpoint != broker.endpoints.end()) nodes.push_back({id, &broker, &*endpoint});
  }
  return nodes;
}

ListenerView::ListenerView(const MetadataImage& image, std::string_view listener) {
  for (const auto& [id, broker] : image.brokers) brokers_.push_back({id, &broker, endpoint_of(broker, listener)});
}

bool ListenerView::lacks_listener(NodeId id) const {
  const auto found = std::ranges::lower_bound(brokers_, id, {}, &ClusterNode::id);
  return found != brokers_.end() && found->id == id && found->endpoint == nullptr;
}

bool ListenerView::is_offline(const PartitionImage& partition, NodeId replica) const {
  const auto found = std::ranges::lower_bound(brokers_, replica, {}, &ClusterNode::id);
  if (found == brokers_.end() || found->id != replica || found->endpoint == nullptr || found->broker->fenced) return true;
  return !found->broker->has_online(partition.directory_of(replica).value_or(Uuid{}));
}

}  // namespace squall::broker
