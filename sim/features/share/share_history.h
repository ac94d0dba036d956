// What the members of one share group have seen of one partition, and the checks on it. It uses only what clients observe, so
// it judges Apache Kafka too. All times are the simulation's.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sim/model/history.h"
#include "sim/verdict/check.h"

namespace squall::scenarios::share {

// One share session, as its client knows it.
struct SessionLife {
  NodeId broker = no_node;
  std::string member;  // the member id
  std::string node;    // the client's name
  Instant alive_at{};  // a request that was sent then has succeeded
  bool has_ended = false;
};

// The locks that one response has given a member.
struct Hold {
  std::shared_ptr<const SessionLife> session;
  Instant asked{};
  Instant lock_end{};  // the broker's timer cannot expire earlier
};

// A record that a client has read, with a checksum of its value.
struct SeenRecord {
  std::int64_t offset = 0;
  std::uint32_t checksum = 0;
};

struct Acquisition {
  std::shared_ptr<Hold> hold;
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::int16_t deliveries = 0;
  std::vector<SeenRecord> records{};  // without the offsets that have none
};

// As on the wire.
enum class Verdict : std::int8_t { gap = 0, accept = 1, release = 2, reject = 3, renew = 4 };

struct ShareTotals {
  std::int64_t accepted = 0;  // these three are confirmed
  std::int64_t released = 0;
  std::int64_t rejected = 0;
  std::int64_t unconfirmed = 0;
  std::int64_t redelivered = 0;
  std::optional<std::int64_t> dead_letters;  // empty: the topic was not read
};

class ShareHistory {
 public:
  struct Settings {
    std::string group;
    std::int64_t delivery_limit = 5;
    std::optional<std::int64_t> first_offset{};  // empty: the log end at the first fetch
    bool has_hidden_records = false;             // aborted or compacted, so only the final log shows which are due
    std::function<bool(Instant)> is_quiet_since{};
  };

  ShareHistory(CheckList& checks, const PartitionHistory& partition, Settings settings, ShareTotals& totals);

  // ---- members ----
  // A fetch that gets no response may have acquired records too.
  void fetch_sent() { ++open_fetches_; }
  void fetch_ended(bool is_answered);
  void acquired(const Acquisition& acquisition);
  void processed(std::int64_t offset, Verdict verdict);
  // `verdicts` has one entry for each offset from `acquisition.first` on.
  void acknowledging(const Acquisition& acquisition, std::span<const Verdict> verdicts);
  void confirmed(const Acquisition& acquisition, std::span<const Verdict> verdicts);

  // ---- the harness ----
  // Call it before the members start, once the preloaded records are known.
  void start_at(std::optional<std::int64_t> first_offset) {
    settings_.first_offset = position_ = first_offset;
    first_offset_ = first_offset.value_or(INT64_MAX);
  }
  // False if the group starts at the log end, and neither a delivery nor its start offset has shown where that was.
  [[nodiscard]] bool has_known_start() const { return first_offset_ != INT64_MAX; }
  // A broker has started to lead. Without server events, `delay` bounds how late that is noticed.
  void elected(NodeId leader, std::int32_t epoch, Duration delay = {});
  // Judges the suspicious deliveries whose sessions and leaders are known by now.
  void judge_suspects(bool is_final = false);
  // The coordinator has reported this start offset. Records below `log_start` may have been deleted before their delivery.
  void saw_start(std::int64_t start, std::int64_t log_start);
  // `log` is what a consumer with the group's isolation level has read from `log_start` on. It may lack compacted records.
  void judge_log(std::span<const SeenRecord> log, std::int64_t log_start, bool is_compacted);
  // The group has had the time to finish those records.
  void judge_finished(std::span<const SeenRecord> log);
  // `letters` are those of this partition. They are sorted.
  void judge_dead_letters(std::span<const SeenRecord> log, std::span<const SeenRecord> letters);

  [[nodiscard]] std::int64_t start() const { return start_; }  // the highest that was seen; -1: none
  [[nodiscard]] bool is_confirmed_finished(std::int64_t offset) const { return find(offset).finished_at != end_of_time; }
  // The oldest record that no member has finished, and how many later ones they have.
  [[nodiscard]] std::optional<std::int64_t> position() const { return position_; }
  [[nodiscard]] std::int64_t finished_ahead() const { return finished_ahead_; }
  // Null unless a member holds the record at `position`.
  [[nodiscard]] const SessionLife* oldest_holder() const;
  // The delivered records that the start offset has passed, with the time, unless a member has finished them after all.
  [[nodiscard]] std::vector<std::pair<std::int64_t, Instant>> given_up() const;
  [[nodiscard]] Subject subject(SubjectRange offsets = {}) const;

 private:
  struct Track {
    std::shared_ptr<Hold> hold;
    Instant last_asked{};
    Instant finished_at = end_of_time;  // when an accept or a reject was confirmed
    Instant released_at = end_of_time;
    NodeId confirmed_by = no_node;
    std::uint32_t checksum = 0;
    std::int16_t deliveries = 0;  // the highest count
    std::int16_t released_in = 0;
    std::int16_t times_seen = 0;
    bool has_record = false;
    bool is_accept_sent = false;
    bool is_reject_sent = false;
    bool is_done = false;  // as far as the application is concerned
  };
  static constexpr std::int64_t block_size = 64;

  // Two members that seemed to hold one record at `at`.
  struct Overlap {
    std::shared_ptr<const Hold> earlier;
    std::shared_ptr<const Hold> later;
    std::int64_t offset = 0;
    Instant at{};
  };

  // A delivery that contradicts a confirmed acknowledgement.
  struct Repeat {
    Acquisition acquisition;
    std::int64_t offset = 0;
    Track before;
    Instant at{};
  };

  [[nodiscard]] Track& track(std::int64_t offset);
  [[nodiscard]] const Track& find(std::int64_t offset) const;
  [[nodiscard]] std::string name_of(std::int64_t offset) const;
  void check_delivery(const Acquisition& acquisition, std::int64_t offset, const Track& known);
  void judge_repeat(const Repeat& repeat);
  [[nodiscard]] bool judge_overlap(const Overlap& overlap);  // false: not yet
  // The fetches without a response that may have acquired a record since then.
  [[nodiscard]] std::int64_t blind_fetches_since(Instant since) const;
  [[nodiscard]] bool may_have_reached_limit(std::int64_t offset) const;
  void check_passed(std::int64_t offset);
  void advance_position();

  CheckList& checks_;
  const PartitionHistory& partition_;
  Settings settings_;
  ShareTotals& totals_;
  std::map<std::int64_t, std::array<Track, block_size>> blocks_;
  std::vector<Overlap> overlaps_;
  std::vector<Repeat> repeats_;
  std::vector<std::pair<std::int64_t, Instant>> passed_unfinished_;
  std::vector<Instant> blind_fetches_;  // when each ended
  std::int64_t open_fetches_ = 0;
  std::map<NodeId, std::int32_t> epochs_;  // of each broker's latest leadership
  Instant elected_at_{};
  Duration election_delay_{};
  std::int64_t start_ = -1;
  std::int64_t first_offset_ = settings_.first_offset.value_or(INT64_MAX);  // the lowest that is known to be the group's
  std::optional<std::int64_t> position_ = settings_.first_offset;
  std::int64_t finished_ahead_ = 0;
};

}  // namespace squall::scenarios::share
