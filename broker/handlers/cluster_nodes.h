// The cluster's brokers as a client of one listener sees them: by the endpoint that each advertises under that listener's name.
#pragma once

#include <string_view>
#include <vector>

#include "broker/node/metadata_image.h"

namespace squall::broker {

struct ClusterNode {
  NodeId id = no_node;
  const BrokerImage* broker = nullptr;
  const BrokerEndpointImage* endpoint = nullptr;
};

// In the order of their ids; those that do not listen there are left out. Valid as long as `image` is.
[[nodiscard]] std::vector<ClusterNode> cluster_nodes(const MetadataImage& image, std::string_view listener,
                                                     bool with_fenced = false);

// The registered brokers, looked up once for all partitions of a response. Valid as long as the image is.
class ListenerView {
 public:
  ListenerView(const MetadataImage& image, std::string_view listener);

  // The broker is registered, but has no endpoint for the listener.
  [[nodiscard]] bool lacks_listener(NodeId id) const;
  // The replica's broker is gone, fenced or without the listener, or its directory has failed.
  [[nodiscard]] bool is_offline(const PartitionImage& partition, NodeId replica) const;

 private:
  std::vector<ClusterNode> brokers_;  // by id; `endpoint` may be null
};

}  // namespace squall::broker
