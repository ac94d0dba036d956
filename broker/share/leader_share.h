// One share partition during one leadership of this broker: the shell of SharePartition.
//
// Requests change the state from their own fibers. A worker loads it, stores its changes and expires its locks, and a second
// fiber writes its dead letters. Each exists only while it has work. Sessions and those fibers own the object, so an unused
// share partition costs nothing.
#pragma once

#include <map>
#include <memory>

#include "broker/share/core/share_partition.h"
#include "broker/share/dead_letters.h"
#include "broker/share/state_client.h"

namespace squall::broker::share {

// Of all share partitions of the broker.
struct ShareCounters {
  explicit ShareCounters(runtime::Metrics& metrics);

  runtime::Counter& delivered;
  runtime::Counter& redelivered;
  runtime::Counter& accepted;
  runtime::Counter& released;
  runtime::Counter& rejected;
  runtime::Counter& expired;
  runtime::Counter& dropped;
  runtime::Counter& dead_letters;
  runtime::Counter& state_failures;
};

struct ShareBackends {
  ShareNode& node;
  StateClient& states;
  DeadLetterWriter& dead_letters;
  ShareCounters counters;
};

class LeaderShare : public std::enable_shared_from_this<LeaderShare> {
 public:
  LeaderShare(ShareBackends& backends, ShareKey key, PartitionRef partition);

  [[nodiscard]] const ShareKey& key() const { return key_; }
  [[nodiscard]] const PartitionRef& partition() const { return partition_; }
  [[nodiscard]] const GroupSettings& settings() { return settings_.get(node_, key_.group); }
  // Notified when records may have become available, when a write is stored, and when the object retires.
  [[nodiscard]] WatchList& changes() { return changes_; }

  // Once this is false, it stays so. A new object then takes over, if the broker still leads.
  [[nodiscard]] bool is_current() const;
  void retire();

  // Null before the load, and after the retirement. Locks that are due have expired. Call `changed` after a change.
  [[nodiscard]] SharePartition* state();
  [[nodiscard]] const SharePartition* peek() const { return state_.get(); }
  void changed();
  // A new session calls it, because the group may have been empty and its offsets reset. Returns the read that it must await.
  [[nodiscard]] std::uint64_t revalidate();
  // Whether records may be acquired. If not, the worker runs for as long as somebody watches `changes`.
  [[nodiscard]] bool may_deliver(std::uint64_t awaited_read);
  // May wait. Returns an error if `version` is not known to be stored.
  [[nodiscard]] protocol::ErrorCode wait_until_stored(std::uint64_t version, Instant deadline);

  std::int64_t record_bytes = 2048;  // on average in the last fetch, to limit the next read

 private:
  void wake();
  void work();
  // These return false if they should be repeated later.
  [[nodiscard]] bool read();
  [[nodiscard]] bool store();
  [[nodiscard]] bool settle_failure(protocol::ErrorCode error);
  void write_dead_letters();
  void report_dropped(std::int64_t first, std::int64_t last, std::string_view reason);

  ShareBackends& backends_;
  ShareNode& node_;
  ShareKey key_;
  PartitionRef partition_;
  std::uint64_t leadership_;
  std::int32_t leader_epoch_;
  std::int32_t state_epoch_ = 0;
  CachedSettings settings_;
  std::unique_ptr<SharePartition> state_;
  WatchList changes_;
  WatchList work_;
  Instant sleeps_until_ = end_of_time;
  Instant next_attempt_{};
  Instant next_revalidation_ = end_of_time;
  std::uint64_t reads_ = 0;      // that have started
  std::uint64_t last_read_ = 0;  // that has succeeded
  int failures_ = 0;             // in a row
  bool needs_read_ = true;
  bool has_just_read_ = false;
  bool is_retired_ = false;
  bool has_worker_ = false;
  bool has_letter_writer_ = false;
};

// The share partitions that are in use.
class LeaderShares {
 public:
  explicit LeaderShares(ShareBackends& backends) : backends_{backends} {}

  // Null if there is no current one.
  [[nodiscard]] std::shared_ptr<LeaderShare> find(const ShareKey& key) const;
  // This broker must lead `partition`.
  [[nodiscard]] std::shared_ptr<LeaderShare> open(const ShareKey& key, const PartitionRef& partition);
  // Retires those whose leadership has ended, and forgets unused ones.
  void sweep();
  void for_each(const std::function<void(LeaderShare&)>& visit) const;

 private:
  ShareBackends& backends_;
  std::map<ShareKey, std::weak_ptr<LeaderShare>> shares_;
  std::size_t next_sweep_size_ = 0;
};

}  // namespace squall::broker::share
