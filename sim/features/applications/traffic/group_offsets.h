// Compares what outside consumers fetch with what their groups commit.
//
// A Fetch names no group, so it is linked to one through the client.id of the member that owns the partition. A client.id that
// reads a partition for several groups is not judged. Counts are differences of offsets.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {

class GroupOffsets {
 public:
  struct Commit {
    std::string group;
    std::string member;  // empty: an admin client, or a consumer that assigns its own partitions
    NamedPartition partition;
    std::int64_t offset = 0;  // not negative
    bool is_transactional = false;
    Instant sent{};
    const ClientActivity* client = nullptr;
    std::size_t event = 0;  // its key among the monitor's offset events
  };

  explicit GroupOffsets(FindingLog& findings) : findings_{findings} {}

  void assigned(const std::string& group, const std::string& member, const ClientActivity& client,
                const NamedPartition& partition, Instant now);
  // The client asks for the records from `offset`, which is not negative.
  void fetching(const ClientActivity& client, const NamedPartition& partition, std::int64_t offset, Instant now);
  // It received the offsets [from, end). Those from `data_end` are transaction markers.
  void fetched(const ClientActivity& client, const NamedPartition& partition, std::int64_t from, std::int64_t data_end,
               std::int64_t end);
  void out_of_range(const ClientActivity& client, const NamedPartition& partition);
  // ListOffsets returned `offset`.
  void listed(const ClientActivity& client, const NamedPartition& partition, std::int64_t offset, bool is_latest);
  // OffsetFetch returned `offset`, which is negative if the group has none.
  void looked_up(const std::string& group, const NamedPartition& partition, std::int64_t offset);
  // Returns whether the commit differs from the last one that succeeded.
  bool committing(const Commit& commit);
  void committed(const Commit& commit);
  void topic_deleted(const std::string& topic);

  // Whether the member has fetched records that are not committed.
  [[nodiscard]] bool has_backlog(const std::string& group, const std::string& member) const;
  // Empty if the group has not reset an offset.
  [[nodiscard]] std::string reset_policy(const std::string& group) const;
  // Call it when `impact` has its consumers.
  void report(FindingLog& findings, Impact& impact) const;

 private:
  // A commit that is wrong unless a seek goes with it. The next fetches tell.
  struct Doubt {
    std::int64_t offset = 0;
    std::int64_t expected = 0;  // the end of the fetched records, or the previous commit
    Instant at{};
    bool is_confirmed = false;
  };

  // The time from one assignment of a partition to the next.
  struct Tenure {
    std::string member;
    const ClientActivity* client = nullptr;
    Instant since{};
    std::int64_t resumes_at = -1;  // the committed offset when it began
    std::int64_t start = -1;       // of the records received
    std::int64_t end = -1;
    std::int64_t processed = -1;  // the highest offset that the member tried to commit
    std::optional<Doubt> ahead{};
    std::optional<Doubt> behind{};
  };

  // Records that no member has asked for, because of a reset to the end of the log.
  struct Gap {
    Skip skip;
    const ClientActivity* client = nullptr;
    bool is_first_start = false;  // the group had not read the topic before
  };

  // The progress of one group on one partition.
  struct Progress {
    std::string name;  // for evidence
    std::int64_t committed = -1;
    Instant committed_at{};
    std::int64_t earlier_end = -1;  // over all earlier tenures
    std::int64_t earlier_processed = -1;
    Tenure tenure;
    std::string group;
    std::int64_t reached = -1;        // the highest offset that any member has asked for or received
    std::int64_t member_commit = -1;  // the last offset that a member tried to commit
    bool lacks_offset = false;        // at the last look-up, until the next fetch
    std::optional<Instant> first_assigned_at;
    std::optional<Instant> first_fetched_at;
    std::vector<Gap> gaps;
    std::int64_t short_commits = 0;  // of the last received record's own offset
    bool has_full_commit = false;    // of the offset after it
  };

  // The fetch position of one client.id on one partition.
  struct Position {
    std::int64_t offset = -1;  // of the last fetch
    std::int64_t end = -1;     // the highest that it has asked for or received
    Instant moved_back_at{};
    bool is_out_of_range = false;
    std::optional<std::int64_t> earliest;  // the results of ListOffsets since the position last moved
    std::optional<std::int64_t> latest;
    std::vector<Progress*> groups;
    const ClientActivity* member = nullptr;  // set with `groups`
  };

  // The group for which the client reads; null if there is none, or several.
  [[nodiscard]] static Progress* owner_of(const Position& position, const ClientActivity& client);
  static void report_ahead(const Progress& progress, FindingLog& findings);
  static void report_behind(const Progress& progress, FindingLog& findings);
  static void report_tenure(const Progress& progress, FindingLog& findings);
  [[nodiscard]] Progress& progress_of(const std::string& group, const NamedPartition& partition);

  // group_resets.cc
  void check_reset(const ClientActivity& client, const NamedPartition& partition, Position& position, std::int64_t offset,
                   Instant now);
  void check_start(const ClientActivity& client, const NamedPartition& partition, const Position& position, std::int64_t offset,
                   Instant now);
  void report_resets(FindingLog& findings, Impact& impact) const;

  FindingLog& findings_;
  std::map<std::string, std::map<NamedPartition, Progress>> groups_;
  std::map<std::size_t, std::map<NamedPartition, Position>> positions_;  // by the client's number
  std::map<std::string, std::string> reset_policies_;                    // by group
  std::vector<Skip> out_of_range_skips_;
  std::vector<Expiry> expiries_;
};

}  // namespace squall::scenarios
