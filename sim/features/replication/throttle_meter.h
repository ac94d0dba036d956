// Measures the traffic that counts against each broker's replication throttles (KIP-73). It uses the growth of the followers'
// logs and not the brokers' own accounts, so a broker that throttles too much does not justify itself.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "broker/config/throttled_replicas.h"
#include "sim/engine/cluster.h"
#include "sim/features/replication/lagging_replicas.h"
#include "sim/features/replication/rebuild_pace.h"

namespace squall::scenarios {

class ThrottleMeter {
 public:
  explicit ThrottleMeter(const Cluster& cluster);

  // Visits every replica of the throttled topics, and returns their number.
  std::int64_t measure(const raft::MetadataImage& image);
  // The rest is as of the last measurement.
  [[nodiscard]] const std::map<NodeId, BrokerWork>& brokers() const { return brokers_; }
  [[nodiscard]] bool throttles_follower(const LaggingReplicas::Name& name, NodeId broker) const;
  [[nodiscard]] bool throttles_leader(const LaggingReplicas::Name& name, NodeId broker) const;

  // The replica's log now, with its size in real units. Empty unless the broker has a process and the replica is online.
  [[nodiscard]] std::optional<LogExtent> log_of(NodeId broker, std::string_view topic, std::int32_t index) const;

 private:
  struct Topic {
    broker::ThrottledReplicas leaders;
    broker::ThrottledReplicas followers;
    std::map<std::pair<std::int32_t, NodeId>, LogExtent> logs;
  };
  [[nodiscard]] const ServerInspector* process_of(NodeId broker) const;
  void measure_topic(const raft::TopicImage& image, Topic& topic);

  const Cluster& cluster_;
  std::map<NodeId, NodeIndex> nodes_;
  std::map<NodeId, BrokerWork> brokers_;
  std::map<std::string, Topic> topics_;
};

}  // namespace squall::scenarios
