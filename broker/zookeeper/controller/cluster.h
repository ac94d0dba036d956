// The controller's copy of what the znodes say of topics, partitions and brokers. It is read when a controller takes over, and
// kept up by its own writes and by watches; what a partition's leader has written itself may be missing until it is read again.
//
// States of partitions follow from it, and are kept nowhere: a partition is *new* until it has a `state` znode, *online* while
// its leader is, and else *offline*.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/zookeeper/controller/types.h"

namespace squall::zookeeper {

struct Partition {
  Assignment assignment;
  std::optional<LeaderAndIsr> state;  // none: it is new
  Zxid written{};                     // StoredState::registrations_seen, when the state was read last
};

// How far the deletion of one replica has come.
enum class ReplicaDeletion : std::uint8_t {
  waiting,   // its broker is gone, or could not do it: again when the broker comes back
  asked,     // the broker has been told
  finished,  // its log is gone
};

struct Topic {
  TopicNumber number;
  std::string name;
  Uuid id;
  std::vector<Partition> partitions;  // by index
  // Of a topic that is to be deleted: its replicas.
  std::optional<std::map<std::pair<PartitionIndex, NodeId>, ReplicaDeletion>> deletion;
};

struct LiveBroker {
  Zxid epoch;  // the write that made its znode: another one is another life of the broker
  BrokerRegistration registration;
  bool shutting_down = false;
  std::set<PartitionRef> offline;     // replicas whose directory has failed, or that have resigned
  std::set<PartitionRef> resigned{};  // see broker/partition/core/resignation.h
};

class Cluster {
 public:
  // ---- topics ----
  // Takes over a topic. There is none of that name.
  Topic& add(std::string name, TopicAssignment assignment);
  void remove(TopicNumber number);
  // Null if it is gone.
  [[nodiscard]] Topic* find(TopicNumber number);
  [[nodiscard]] const Topic* find(TopicNumber number) const;
  [[nodiscard]] Topic* find(std::string_view name);
  [[nodiscard]] const Topic* find(std::string_view name) const;
  [[nodiscard]] const Topic* find(Uuid id) const;
  [[nodiscard]] Partition* find(PartitionRef partition);
  [[nodiscard]] const Partition* find(PartitionRef partition) const;
  // By name.
  [[nodiscard]] const std::map<std::string, TopicNumber, std::less<>>& topics() const { return names_; }
  [[nodiscard]] std::size_t partition_count() const;

  // Those for which `wanted(partition ref, partition)` holds, of topics that are not to be deleted; in order.
  template <class Wanted>
  [[nodiscard]] std::vector<PartitionRef> partitions_where(Wanted wanted) const {
    std::vector<PartitionRef> found;
    for (const auto& topic : topics_) {
      if (!topic || topic->deletion) continue;
      for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
        const PartitionRef ref{topic->number, PartitionIndex{static_cast<std::int32_t>(i)}};
        if (wanted(ref, topic->partitions[i])) found.push_back(ref);
      }
    }
    return found;
  }

  // ---- brokers ----
  std::map<NodeId, LiveBroker> brokers;

  [[nodiscard]] bool is_live(NodeId broker) const { return brokers.contains(broker); }
  // Whether a replica may lead: its broker is live and stays, and its directory is there.
  [[nodiscard]] bool is_online(NodeId broker, PartitionRef partition) const;
  // The same, of a broker that may be shutting down.
  [[nodiscard]] bool is_reachable(NodeId broker, PartitionRef partition) const;
  // Members of the ISR that have begun another life since the state was written, so that no controller has decided about it.
  [[nodiscard]] Nodes returned_since_written(const Partition& partition) const;
  // Stored with each change of a state. A member may register again before the write commits, and the zxid of the write would
  // then hide that restart from the next controller. Empty if no member is live.
  [[nodiscard]] std::optional<Zxid> newest_isr_epoch(const LeaderAndIsr& state) const;
  [[nodiscard]] bool has_online_leader(PartitionRef ref, const Partition& partition) const {
    return partition.state && is_online(partition.state->leader, ref);
  }

 private:
  std::vector<std::unique_ptr<Topic>> topics_;  // by number; null once they are gone
  std::map<std::string, TopicNumber, std::less<>> names_;
  std::map<Uuid, TopicNumber> ids_;
};

[[nodiscard]] bool has(const Nodes& nodes, NodeId node);
[[nodiscard]] Nodes without(const Nodes& nodes, NodeId node);

}  // namespace squall::zookeeper
