// The partitions of which this broker holds a replica, found by name or by topic id. Follows the metadata image: `apply` opens
// and removes logs and hands the partitions their roles, so that the table agrees with it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "broker/partition/closed_replicas.h"
#include "broker/partition/core/repair_state.h"
#include "broker/partition/core/resignation.h"
#include "broker/partition/partition.h"
#include "core/log/damage/damage.h"
#include "core/runtime/world.h"

namespace squall::log {
class LogManager;
enum class PartitionAge;
}  // namespace squall::log

namespace squall::raft {
struct BrokerImage;
struct MetadataDelta;
struct MetadataImage;
struct TopicImage;
}  // namespace squall::raft

namespace squall::broker {

using ImageChange = raft::MetadataDelta;
using TopicImageRef = std::shared_ptr<const raft::TopicImage>;

// Kafka's DirectoryId.LOST. The controller treats a replica in it as offline.
inline constexpr Uuid lost_directory{0, 2};

// no_broker_epoch in ZooKeeper mode, where brokers do not hear each other's.
[[nodiscard]] BrokerEpoch known_epoch(const raft::BrokerImage& broker);

class PartitionTable {
 public:
  // `config_of` gives the configuration that a topic has at the time it is asked.
  PartitionTable(runtime::World& world, log::LogManager& logs, const PartitionSetup& setup,
                 std::function<TopicConfig(std::string_view)> config_of);
  ~PartitionTable();
  PartitionTable(const PartitionTable&) = delete;
  PartitionTable& operator=(const PartitionTable&) = delete;

  // Null if there is none, or it is closed.
  [[nodiscard]] const PartitionRef& find(std::string_view topic, std::int32_t index) const;
  [[nodiscard]] const PartitionRef& find(Uuid topic, std::int32_t index) const;
  [[nodiscard]] bool knows(Uuid topic) const;
  [[nodiscard]] bool knows(std::string_view topic) const;
  // The settings that the topic's replicas have; null if the topic is not known.
  [[nodiscard]] const TopicConfig* applied_config(std::string_view topic) const;

  // Makes the table agree with `image` in what changed: logs are made durable before it returns. May wait: for new logs, and
  // for what is being written to partitions that change their role. Calls take turns.
  void apply(const raft::MetadataImage& image, const ImageChange& change);
  // At start: all topics of `image`. It is no older than this broker's own registration: a leader of before must not lead its
  // old epoch again (see MetadataChanged). May wait.
  void load(const raft::MetadataImage& image);
  // Instead of `load`, before the registration: the in-sync followers whose logs are intact and in their assigned directories.
  // They are not put into the table, so they get no later metadata and never lead. Creates and removes no log. May wait.
  [[nodiscard]] std::vector<PartitionRef> open_followers(const raft::MetadataImage& image);
  // Logs of no topic that was loaded are set aside as strays. May wait.
  void set_strays_aside();
  // Logs that others have now, of topics that were loaded, are removed: this broker was away when they moved. May wait.
  void remove_moved();

  [[nodiscard]] ClosedReplicas& closed() { return closed_; }
  [[nodiscard]] const ClosedReplicas& closed() const { return closed_; }
  // Gives their roles to the closed replicas among these, whose logs are open. May wait; takes turns with `apply`.
  void open_closed(std::span<const log::TopicPartition> names);
  // Called for each closed replica when it is opened, before it has a role. May be empty, and must not wait.
  std::function<void(Partition&)> on_opened;

  // A damaged replica. The table decides its next step, and the repairer carries that out.
  struct Repair {
    Uuid topic_id;
    RepairState state{};
    RepairDecision decision{};
    LeaderEpoch leader_epoch = no_epoch;  // of the decision
    bool has_log_to_itself = false;       // a step is in progress that no role may overlap
    bool is_paused = false;               // only for the end of a refill
    bool has_failed = false;              // the last copy
    bool is_reported_offline = false;     // to a controller in ZooKeeper mode, which asks again only when it is notified
    Duration backoff{};
    Instant next_attempt{};
    Instant next_report{};
    Instant next_start_report{};
    bool prefers_other_leader = false;  // see Resignation::Health
    Resignation resignation{};
    Instant store_deadline = end_of_time;  // until then, segments that the object store may have are not copied
  };
  [[nodiscard]] bool has_damage() const;
  // The replicas that are damaged, or were at their last review. Takes turns with `apply`.
  [[nodiscard]] std::vector<log::TopicPartition> damaged();
  // Decides again. Returns whether the replica went offline or was opened again. May wait; takes turns with `apply`.
  bool review(const log::TopicPartition& name);
  // Whether the replica has no role for a moment, while it switches to its refilled log.
  [[nodiscard]] bool is_switching_log(const log::TopicPartition& name) const;
  [[nodiscard]] log::LogManager& logs() const { return logs_; }
  // Null unless it was damaged at its last review.
  [[nodiscard]] std::shared_ptr<Repair> repair_of(const log::TopicPartition& name) const;
  // Whether the controller should treat the replica as offline (KIP-858).
  [[nodiscard]] bool is_being_replaced(const log::TopicPartition& name) const;
  // Whether it is offline to the controller because it cannot lead (partition/core/resignation.h).
  [[nodiscard]] bool has_resigned(const log::TopicPartition& name) const;
  // The topics for which either has changed since the last call.
  [[nodiscard]] std::set<std::string> take_withdrawal_changes() { return std::exchange(withdrawal_changes_, {}); }

  // All partitions, by topic name and number.
  [[nodiscard]] std::vector<PartitionRef> all() const;

 private:
  struct Topic {
    std::string name;
    Uuid id;
    std::vector<PartitionRef> partitions{};  // by number; null: not on this broker
    // What was last applied: only what differs from it is looked at.
    TopicImageRef applied{};
    TopicConfig config{};
  };
  using TopicRef = std::shared_ptr<Topic>;
  struct DoubtfulTail {  // see log::take_doubtful_tail
    Uuid topic_id;
    Offset from{0};
  };
  struct NameHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const {
      return std::hash<std::string_view>{}(name);  // allowed: to look up, never to walk
    }
  };
  struct IdHash {
    // Of 32 bits: it is divided at each look-up, and a processor divides short numbers faster.
    std::size_t operator()(const Uuid& id) const {
      return static_cast<std::uint32_t>(id.most_significant ^ id.least_significant);
    }
  };

  void know_brokers(const raft::MetadataImage& image);
  void know_defaults(const raft::MetadataImage& image);
  void agree(const raft::MetadataImage& image, const std::string& name, log::PartitionAge age);
  void remove(std::string_view name);
  void put(const TopicImageRef& topic, log::PartitionAge age);
  // All `indexes`, several at once where it has to wait: for a log, or for the end of a role.
  void put_all(Topic& held, const raft::TopicImage& topic, const std::vector<std::size_t>& indexes, log::PartitionAge age);
  [[nodiscard]] bool is_long(const Topic& held, const raft::TopicImage& topic, std::size_t index) const;
  void put(Topic& held, const raft::TopicImage& topic, std::size_t index, log::PartitionAge age);
  // Handles a replica without a Partition. False if it is not closed, or must now be opened.
  [[nodiscard]] bool keeps_closed(const Topic& held, const raft::TopicImage& topic, std::size_t index);
  void configure(Topic& held);
  void configure_deferred();
  // The replica that takes the role: `partition`, whose log is damaged, or its replacement.
  PartitionRef handle_damage(const Topic& held, const raft::TopicImage& topic, std::size_t index, PartitionRef partition);
  PartitionRef drop_doubtful_tail(const Topic& held, const raft::TopicImage& topic, std::size_t index, PartitionRef partition);
  PartitionRef opened(const raft::TopicImage& topic, std::size_t index, log::PartitionAge age);

  runtime::World& world_;
  log::LogManager& logs_;
  PartitionSetup setup_;
  ConfigValues defaults_;      // set for all brokers
  ConfigValues own_defaults_;  // set for this broker
  Brokers brokers_ = std::make_shared<const BrokerDirectory>();
  std::function<TopicConfig(std::string_view)> config_of_;
  std::unordered_map<std::string, TopicRef, NameHash, std::equal_to<>> by_name_;  // looked up only, never walked
  std::unordered_map<Uuid, TopicRef, IdHash> by_id_;
  std::map<std::string, TopicRef, std::less<>> ordered_;
  std::map<log::TopicPartition, std::shared_ptr<Repair>> repairs_;
  std::set<std::string> withdrawal_changes_;
  ClosedReplicas closed_{world_};
  std::deque<std::string> deleted_topics_;  // the latest ones, whose producers may still be running
  std::map<log::TopicPartition, DoubtfulTail> doubtful_tails_;
  std::vector<TopicRef> deferred_;    // their partitions get the new settings once they have their new roles
  bool role_update_charged_ = false;  // for the change that is being applied
};

// The highest producer id below `end` in the logs that are no mirrors, or -1.
[[nodiscard]] std::int64_t highest_producer_id(const PartitionTable& partitions, std::int64_t end);

}  // namespace squall::broker
