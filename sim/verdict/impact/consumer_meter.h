// Measures one consumer group, or one consume workload without a group: lag, read outages, and records deleted or skipped.
//
// A sample costs O(partitions), so a consumer of many partitions is sampled less often the longer nothing has disturbed the
// cluster. The time between such samples is no evidence of an outage: a silent partition is sampled at the full rate until it
// responds or its outage is certain.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/client/topic_partition.h"
#include "sim/verdict/impact/commit_gap_meter.h"
#include "sim/verdict/impact/metered_partition.h"

namespace squall::client {
class FetchView;
}

namespace squall::scenarios {

using UnreadOffsets = std::map<client::TopicPartition, SubjectRange>;

class ConsumerMeter {
 public:
  // One client node, across its restarts. Its workload keeps `client`, `busy` and `records` up to date.
  struct Member {
    const client::FetchView* client = nullptr;  // null while it does not run
    bool busy = false;                          // the application works on records instead of polling
    bool paused = false;                        // by a fault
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
    bool reads_existing = true;  // otherwise it starts after the records that precede the workloads
  };

  struct Settings {
    bool is_group = false;
    Duration offsets_retention{};
    std::int64_t scale = 1;
    CommitGapMeter* commit_gap = nullptr;  // of a group; outlives the meter
  };
  struct LongestOutage {
    Duration length{};
    const MeteredPartition* partition = nullptr;
  };

  ConsumerMeter(std::string name, const Settings& settings)
      : name_{std::move(name)},
        is_group_{settings.is_group},
        offsets_retention_{settings.offsets_retention},
        scale_{settings.scale},
        commit_gap_{settings.commit_gap} {}

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_group() const { return is_group_; }
  // Creates the member at the first call. The reference stays valid.
  [[nodiscard]] Member& member(const std::string& node) { return members_[node]; }
  void subscribe(MeteredPartition& partition, const Subscription& subscription);
  // Ends the subscriptions to the topic now.
  void unsubscribe(std::string_view topic, Instant now);

  // Partitions without a subscription are ignored.
  void seeked(const client::TopicPartition& partition, std::int64_t offset, Instant now);
  // These three give the cause if the next seek skips records.
  void committed(const client::TopicPartition& partition, Instant now);
  void looked_up_commit(const client::TopicPartition& partition, bool found, Instant now);
  void will_reset(const client::TopicPartition& partition, SkipCause cause);
  // The next seek is the application's own choice.
  void will_rewind(const client::TopicPartition& partition);
  struct Receipt {
    std::int64_t first_new = INT64_MAX;  // no earlier poll returned this offset
    Instant reading_since{};             // when the consumer's start-up ended
  };
  // A poll returned [from, to).
  Receipt received(const client::TopicPartition& partition, std::int64_t from, std::int64_t to, Instant now);
  void processed(const client::TopicPartition& partition, std::int64_t from, std::int64_t to);
  // Instead of `processed`, for a group that finishes records in any order: `position` is its oldest unfinished record, and
  // it has finished `ahead` later ones.
  void progressed(const client::TopicPartition& partition, std::int64_t position, std::int64_t ahead);
  void add_redelivered(std::int64_t records) { redelivered_ += records; }
  void gave_up(const client::TopicPartition& partition, std::int64_t offset, Instant at);
  // What else the reads of a share group can wait for.
  struct Dependency {
    std::optional<std::int32_t> state_partition{};  // of `__share_group_state`
    std::optional<std::uint32_t> holder{};          // the node that has locked the oldest unfinished record
    bool has_expired_locks = false;                 // a member still works on records whose locks have expired
  };
  void set_dependency(std::function<Dependency(const MeteredPartition&)> find) { find_dependency_ = std::move(find); }
  [[nodiscard]] Dependency dependency_of(const MeteredPartition& partition) const {
    return find_dependency_ ? find_dependency_(partition) : Dependency{};
  }
  // A new leader's log ends at `end`: higher offsets will hold other records.
  void truncated(const client::TopicPartition& partition, std::int64_t end);

  // Measures lag and read outages if a sample is due. Called about every 100 ms, with the time of the last fault or election.
  void sample(Instant now, Instant disturbed);
  // Visits the partitions whose response is overdue. One that `is_starved` has acknowledged records to read.
  void visit_silences(Instant now, const std::function<void(const MeteredPartition&, bool is_starved)>& visit) const;
  // Lowers `lowest_position` of its partitions.
  void report_positions() const;
  [[nodiscard]] const LongestOutage& longest_outage() const { return longest_outage_; }  // open ones too
  [[nodiscard]] std::int64_t records_expired() const { return records_expired_; }
  [[nodiscard]] std::int64_t records_skipped() const;  // in real units
  [[nodiscard]] const std::vector<Skip>& skips() const { return skips_; }
  [[nodiscard]] const Lag& lag() const { return lag_; }  // at the last sample
  [[nodiscard]] UnreadOffsets unread() const;            // of the partitions on which it lags now
  [[nodiscard]] const MeteredPartition* most_lagging() const { return most_lagging_; }
  [[nodiscard]] const std::map<NodeId, Lag>& max_lag_by_leader() const { return max_lag_by_leader_; }
  [[nodiscard]] const std::vector<Expiry>& expired() const { return expired_; }

  // Closes open outages and adds this consumer and its members to `impact`.
  void finish(Impact& impact);

 private:
  // An imagined record that was committed just before a read outage, until the consumer would have processed it.
  struct Stranded {
    Instant since;
    Instant outage_end;
    std::int64_t offset = 0;
  };
  struct Cursor {
    MeteredPartition* partition = nullptr;
    std::vector<Subscription> subscriptions{};  // of all workloads of a group
    Duration fetch_wait{};
    const Subscription* active = nullptr;    // at the last sample
    std::optional<std::int64_t> position{};  // the next offset to process; nothing before a first seek to the log end
    std::int64_t received_end = 0;
    std::int64_t finished_ahead = 0;
    Instant reading_since{};  // the first response, or the end of the time allowed for start-up
    Instant rewound{};
    std::optional<Instant> served{};  // the last response
    std::uint64_t responses = 0;      // of all members, at the last sample
    std::uint64_t responses_now = 0;
    Duration served_watch{};     // the watch time at `served`, or at the start of the subscription
    std::int64_t acked_end = 0;  // of the partition, at the last sample
    bool has_begun = false;      // it has sought or received
    bool resets_to_latest = false;
    bool is_undiscovered = false;        // a new partition that no member has been assigned yet: it has lag, but no outage
    bool awaits_commit = false;          // it has received new records since the last commit
    std::optional<Instant> committed{};  // the last commit since the last reset
    SkipCause reset_cause = SkipCause::no_committed_offset;
    Lag lag{};
    std::optional<std::int64_t> reread_position{};  // while a group that has moved back is below `position`
    bool will_rewind = false;
    std::optional<Stranded> stranded{};

    [[nodiscard]] std::int64_t next_offset() const;
  };

  [[nodiscard]] Cursor* find(const client::TopicPartition& partition);
  void skip_to(Cursor& cursor, std::int64_t offset, Instant now);
  void count_skip(const Cursor& cursor, std::int64_t offset, Instant now);
  void move_back(Cursor& cursor, std::int64_t offset, Instant now);
  void add_backlog(Impact& impact) const;
  // A clock that stands still while samples are left out.
  [[nodiscard]] Duration watch_time(Instant now) const;
  enum class Silence : std::uint8_t { normal, suspicious, outage };
  Silence measure_silence(const Cursor& cursor, Instant now);
  void serve(Cursor& cursor, Instant now);
  void sample_responses(Instant now);
  void update_subscription(Cursor& cursor, Instant now);
  void stop_reading(Cursor& cursor, Instant now);
  void sample_lag(Instant now);
  void sample_stranded(Cursor& cursor, Instant now);
  void sample_commit_gap(Instant now);

  std::string name_;
  bool is_group_;
  Duration offsets_retention_;
  std::int64_t scale_;
  CommitGapMeter* commit_gap_;
  std::function<Dependency(const MeteredPartition&)> find_dependency_;
  std::map<client::TopicPartition, Cursor> cursors_;
  std::map<std::string, Member> members_;
  Instant sampled_{};
  Instant measured_until_{};
  Duration watched_{};  // the watch time at `sampled_`
  bool has_suspicious_silence_ = false;
  LongestOutage longest_outage_;
  std::int64_t redelivered_ = 0;
  Lag lag_;
  Lag max_lag_;
  std::deque<std::pair<Instant, std::int64_t>> recent_lags_;  // in records, of about the last minute
  std::map<SkipCause, Reread> rereads_;
  const MeteredPartition* most_lagging_ = nullptr;
  std::map<NodeId, Lag> max_lag_by_leader_;
  std::vector<Expiry> expired_;  // the first ones
  std::vector<Skip> skips_;      // likewise
  std::int64_t records_expired_ = 0;
  std::map<SkipCause, std::int64_t> records_skipped_;
  Duration stranded_wait_{};  // the longest
};

}  // namespace squall::scenarios
