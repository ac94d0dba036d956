// Finds consumers that undo the guarantees of transactions: they commit outside of them, or read aborted records.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "sim/features/applications/traffic/group_offsets.h"
#include "sim/features/applications/traffic/write_ledger.h"

namespace squall::scenarios {

class TransactionUse {
 public:
  void wrote(const ClientActivity& client, const std::string& topic);
  // The client sends EndTxn.
  void ending(const ClientActivity& client, Instant now);
  void received(const ClientActivity& client, const NamedPartition& partition, std::int64_t end);
  // A read_uncommitted fetch returned the offsets [from, end) of a transaction.
  void received_uncommitted(const ClientActivity& client, const NamedPartition& partition, std::int64_t from, std::int64_t end,
                            Instant now);
  // The commit is sent, and it moves the group's offset. Returns whether it is ahead of an open transaction's output.
  [[nodiscard]] bool committing(const GroupOffsets::Commit& commit);
  // Such a commit has succeeded.
  void committed_early(const GroupOffsets::Commit& commit);
  void topic_deleted(const std::string& topic);

  void report(const FinalLogReader& logs, FindingLog& findings) const;

 private:
  // A consumer and a producer often differ in their client.id. Without a source, all clients count as one process.
  struct Process {
    std::set<std::string> outputs;
    bool is_open = false;
    std::map<NamedPartition, std::int64_t> received;
    std::map<NamedPartition, std::int64_t> covered;  // `received` when it last tried to end a transaction
    Instant covered_at{};
    std::int64_t plain_commits = 0;
    std::optional<GroupOffsets::Commit> first_plain_commit;
    std::optional<GroupOffsets::Commit> early_commit;  // since `covered_at`
  };

  struct UncommittedRead {
    const ClientActivity* client = nullptr;
    std::int64_t end = 0;
    Instant at{};
  };
  using UncommittedReads = std::map<std::int64_t, UncommittedRead>;  // by first offset

  static void report_aborted(const NamedPartition& partition, const UncommittedReads& reads, const FinalLog& log,
                             FindingLog& findings);

  std::map<TrafficSource, Process> processes_;
  std::map<NamedPartition, UncommittedReads> uncommitted_;
};

}  // namespace squall::scenarios
