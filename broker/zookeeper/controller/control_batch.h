// What brokers are to hear of a change: collected while it is carried out, then made into as few requests as there can be.
//
// LeaderAndIsr goes to the replicas of a partition, UpdateMetadata to every live broker, StopReplica to who is to let go of
// one. The requests say what the cluster's copy says when they are made, in the newest versions that Kafka 3.9 speaks.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/zookeeper/controller/cluster.h"
#include "broker/zookeeper/controller/effects.h"

namespace squall::zookeeper {

// The leader of a partition whose topic is being deleted, as brokers are told.
inline constexpr NodeId leader_during_delete{-2};
inline constexpr LeaderEpoch epoch_during_delete{-2};

// Of an UpdateMetadata (its field `type`). Kafka's controllers say so only while they migrate to KRaft (KIP-866); its brokers
// take no notice of it otherwise.
enum class MetadataScope : std::int8_t { changes = 0, everything = 2 };

struct ControlSender {
  NodeId controller;
  ControllerEpoch epoch;
  std::string listener;    // on which brokers speak to each other
  bool of_quorum = false;  // a KRaft controller, while the cluster migrates (KIP-866)
};

class ControlBatch {
 public:
  // These replicas of the partition are told their role; everybody is told who leads it.
  void tell(PartitionRef partition, const Nodes& replicas, bool is_new);
  // Everybody is told who leads it.
  void publish(PartitionRef partition) { published_.push_back(partition); }
  // Everybody is told who is live, whether partitions are published or not.
  void publish_brokers() { brokers_changed_ = true; }
  // What is published is all that there is: brokers forget the rest, which they may have from a controller that died before it
  // could tell them what is gone.
  void publish_everything() { scope_ = MetadataScope::everything; }
  void stop(PartitionRef partition, NodeId replica, bool remove);
  // The roles that the broker is told are all that it has: it lets go of other replicas.
  void tell_all_roles(NodeId broker) { complete_.insert(broker); }

  // The requests, each broker's in the order in which it is to get them; without tags. Nothing is left.
  [[nodiscard]] std::vector<ControlRequest> take(const Cluster& cluster, const ControlSender& sender);
  void clear() { *this = {}; }

 private:
  std::map<NodeId, std::map<PartitionRef, bool>> roles_;    // whether it is new there
  std::map<NodeId, std::map<PartitionRef, bool>> stopped_;  // whether its log is to be removed
  std::set<NodeId> complete_;                               // whose roles are all told
  std::vector<PartitionRef> published_;
  bool brokers_changed_ = false;
  MetadataScope scope_ = MetadataScope::changes;
};

// All brokers that are live, and these partitions: each once, in order.
[[nodiscard]] protocol::UpdateMetadataRequest update_metadata(const Cluster& cluster, const ControlSender& sender,
                                                              const std::vector<PartitionRef>& partitions, MetadataScope scope);

// One LeaderAndIsr for each of `brokers` that leads some of `partitions` in the RECOVERING state (KIP-704). Send them before an
// UpdateMetadata that may be the first to name that leader: a broker starts to lead on either request, and only LeaderAndIsr
// says that the election was unclean.
[[nodiscard]] std::vector<ControlRequest> recovering_leader_requests(const Cluster& cluster, const ControlSender& sender,
                                                                     const std::vector<PartitionRef>& partitions,
                                                                     const Nodes& brokers);

}  // namespace squall::zookeeper
