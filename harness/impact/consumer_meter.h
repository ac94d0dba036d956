// Measures one consumer group, or one consume workload without a group: lag, read outages, and records deleted unread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/topic_partition.h"
#include "harness/impact/metered_partition.h"

namespace squall::client {
class Consumer;
}

namespace squall::scenarios {

class ConsumerMeter {
 public:
  // One client node, across its restarts. Its workload keeps `client`, `busy` and `records` up to date.
  struct Member {
    const client::Consumer* client = nullptr;  // null while it does not run
    bool busy = false;                         // the application works on records instead of polling
    bool paused = false;                       // by a fault
    std::int64_t records = 0;
    Lag lag;
  };
  // When the consumer is meant to read a partition, and how.
  struct Subscription {
    Instant start;
    Instant stop = end_of_time;
    Duration startup{};  // a first response may take so long without being an outage
    Duration fetch_wait{};
    bool from_earliest = true;
  };

  ConsumerMeter(std::string name, bool is_group) : name_{std::move(name)}, is_group_{is_group} {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_group() const { return is_group_; }
  // Creates the member at the first call. The reference stays valid.
  [[nodiscard]] Member& member(const std::string& node) { return members_[node]; }
  void subscribe(MeteredPartition& partition, const Subscription& subscription);
  // Ends the subscriptions to the topic now.
  void unsubscribe(std::string_view topic, Instant now);

  // Partitions without a subscription are ignored.
  void seeked(const client::TopicPartition& partition, std::int64_t offset, Instant now);
  struct Receipt {
    std::int64_t first_new = INT64_MAX;  // no earlier poll returned this offset
    Instant reading_since{};             // when the consumer's start-up ended
  };
  // A poll returned [from, to).
  Receipt received(const client::TopicPartition& partition, std::int64_t from, std::int64_t to, Instant now);
  void processed(const client::TopicPartition& partition, std::int64_t from, std::int64_t to);
  // A new leader's log ends at `end`: higher offsets will hold other records.
  void truncated(const client::TopicPartition& partition, std::int64_t end);

  // Measures lag and read outages.
  void sample(Instant now);
  [[nodiscard]] const Lag& lag() const { return lag_; }  // at the last sample
  [[nodiscard]] const MeteredPartition* most_lagging() const { return most_lagging_; }
  [[nodiscard]] const std::map<NodeId, Lag>& max_lag_by_leader() const { return max_lag_by_leader_; }
  [[nodiscard]] const std::vector<Expiry>& expired() const { return expired_; }

  // Closes open outages and adds this consumer and its members to `impact`.
  void finish(Impact& impact);

 private:
  struct Cursor {
    MeteredPartition* partition = nullptr;
    std::vector<Subscription> subscriptions{};  // of all workloads of a group
    Duration fetch_wait{};
    const Subscription* active = nullptr;    // at the last sample
    std::optional<std::int64_t> position{};  // the next offset to process; nothing before a first seek to the log end
    std::int64_t received_end = 0;
    Instant reading_since{};  // the first response, or the end of the time allowed for start-up
    Instant rewound{};
    std::optional<Instant> served{};  // the last response
    std::uint64_t responses = 0;      // of all members, at the last sample
    std::uint64_t responses_now = 0;
    bool starved = false;  // acknowledged records waited at the last sample
    Lag lag{};
  };

  [[nodiscard]] Cursor* find(const client::TopicPartition& partition);
  void skip_to(Cursor& cursor, std::int64_t offset, Instant now);
  static void serve(Cursor& cursor, Instant now);
  void update_subscription(Cursor& cursor, Instant now);
  void stop_reading(Cursor& cursor, Instant now);
  void sample_lag(Instant now);

  std::string name_;
  bool is_group_;
  std::map<client::TopicPartition, Cursor> cursors_;
  std::map<std::string, Member> members_;
  Instant sampled_{};
  std::int64_t redelivered_ = 0;
  Lag lag_;
  Lag max_lag_;
  const MeteredPartition* most_lagging_ = nullptr;
  std::map<NodeId, Lag> max_lag_by_leader_;
  std::vector<Expiry> expired_;
};

}  // namespace squall::scenarios
