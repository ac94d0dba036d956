#include "harness/features/quorum/nodes/one_leader_an_epoch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "log/topic_partition.h"

namespace squall::scenarios {

void OneLeaderAnEpoch::quorum_leader(std::string_view node, LeaderEpoch epoch, NodeId leader, Instant at) {
  if (leader == no_node) return;
  count();
  const auto [known, first] = quorum_.try_emplace(epoch, leader);
  if (first || known->second == leader) return;
  violated(at, fmt::format("in epoch {} of the quorum {} reports node {} as leader, but node {} was the leader", epoch, node,
                           leader, known->second));
}

void OneLeaderAnEpoch::znode_controller(LeaderEpoch epoch, NodeId broker, Instant at) {
  count();
  const NodeId known = znode_controllers_.try_emplace(epoch, broker).first->second;
  if (known != broker)
    violated(at, fmt::format("broker {} is the controller of epoch {}, and so was broker {}", broker, epoch, known));
}

void OneLeaderAnEpoch::partition_leader(std::string_view partition, std::string_view topic_id, LeaderEpoch epoch, NodeId leader,
                                        Instant at) {
  count();
  const auto named = log::parse_directory_name(partition).value_or(log::TopicPartition{std::string{partition}, {}});
  const std::string topic = std::string{topic_id}.append(1, ' ').append(named.topic);
  Led led = partitions_.get(topic, named.partition);
  const auto known = std::ranges::find(led, epoch, &std::pair<LeaderEpoch, NodeId>::first);
  if (known == led.end()) {
    led.emplace_back(epoch, leader);
    partitions_.set(topic, named.partition, std::move(led));
  } else if (known->second != leader) {
    violated(at, fmt::format("broker {} leads {} in leader epoch {}, but broker {} led it", leader, partition, epoch,
                             known->second));
  }
}

void OneLeaderAnEpoch::forget_all() {
  quorum_.clear();
  partitions_.clear();
}

}  // namespace squall::scenarios
