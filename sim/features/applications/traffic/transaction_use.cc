#include "sim/features/applications/traffic/transaction_use.h"

#include <algorithm>

namespace squall::scenarios {

void TransactionUse::wrote(const ClientActivity& client, const std::string& topic) {
  Process& process = processes_[client.source];
  process.outputs.insert(topic);
  process.is_open = true;
}

void TransactionUse::ending(const ClientActivity& client, Instant now) {
  Process& process = processes_[client.source];
  process.is_open = false;
  process.early_commit.reset();  // after an abort it may seek back, or drop the input by design
  process.covered_at = now;
  process.covered = process.received;
}

void TransactionUse::received(const ClientActivity& client, const NamedPartition& partition, std::int64_t end) {
  std::int64_t& received = processes_[client.source].received[partition];
  received = std::max(received, end);
}

void TransactionUse::received_uncommitted(const ClientActivity& client, const NamedPartition& partition, std::int64_t from,
                                          std::int64_t end, Instant now) {
  constexpr std::size_t batches_max = 100'000;
  UncommittedReads& reads = uncommitted_[partition];
  if (reads.size() < batches_max) reads.try_emplace(from, UncommittedRead{&client, end, now});
}

bool TransactionUse::committing(const GroupOffsets::Commit& commit) {
  Process& process = processes_[commit.client->source];
  // Frameworks commit the starting position before they receive anything.
  if (commit.is_transactional || !process.received.contains(commit.partition)) return false;
  if (process.outputs.empty() || process.outputs.contains(commit.partition.topic)) return false;
  if (process.plain_commits++ == 0) process.first_plain_commit = commit;
  return process.is_open && commit.offset > process.covered[commit.partition];
}

void TransactionUse::committed_early(const GroupOffsets::Commit& commit) {
  Process& process = processes_[commit.client->source];
  if (process.covered_at < commit.sent) process.early_commit = commit;
}

void TransactionUse::topic_deleted(const std::string& topic) {
  std::erase_if(uncommitted_, [&](const auto& entry) { return entry.first.topic == topic; });
}

// An aborted record that another transaction committed is only a duplicate.
void TransactionUse::report_aborted(const NamedPartition& partition, const UncommittedReads& reads, const FinalLog& log,
                                    FindingLog& findings) {
  const LoggedTable table{log.batches, Offset{log.end}};
  std::set<std::uint64_t> committed;
  for (const LoggedBatch& batch : log.batches) {
    if (table.is_aborted(batch)) continue;
    for (const LoggedRecord& record : batch.records) committed.insert(record.content);
  }
  for (const LoggedBatch& batch : log.batches) {
    const auto found = reads.lower_bound(batch.base.value());
    if (!table.is_aborted(batch) || found == reads.end() || found->second.end != batch.end.value()) continue;
    const auto& [from, read] = *found;
    const bool is_repeated =
        std::ranges::all_of(batch.records, [&](const LoggedRecord& one) { return committed.contains(one.content); });
    findings.add(FindingKind::aborted_records_read, *read.client, read.end - from, read.at,
                 fmt::format("{}: offsets {}-{} were aborted, and {}", partition.to_string(), from, read.end - 1,
                             is_repeated ? "written again later" : "never committed"),
                 "isolation.level (kafkajs: readUncommitted)", !is_repeated);
  }
}

void TransactionUse::report(const FinalLogReader& logs, FindingLog& findings) const {
  for (const auto& [source, process] : processes_) {
    // A commit after the transaction still gives at-least-once delivery. Unrelated consumers may share a process.
    const bool has_one_input =
        !process.received.empty() && process.received.begin()->first.topic == process.received.rbegin()->first.topic;
    const bool is_lost = process.early_commit && process.early_commit->client->has_ended() && has_one_input;
    const std::optional<GroupOffsets::Commit>& commit = is_lost ? process.early_commit : process.first_plain_commit;
    if (!commit) continue;
    findings.add(
        FindingKind::commit_outside_transaction, *commit->client, process.plain_commits, commit->sent,
        fmt::format("group \"{}\", {}: offset {} was committed with OffsetCommit, {}", commit->group,
                    commit->partition.to_string(), commit->offset,
                    is_lost ? "and the process ended before it committed the output" : "although the output is transactional"),
        "sendOffsetsToTransaction; enable.auto.commit", is_lost);
  }
  for (const auto& [partition, reads] : uncommitted_) {
    if (const std::optional<FinalLog> log = logs ? logs(partition) : std::nullopt)
      report_aborted(partition, reads, *log, findings);
  }
}

}  // namespace squall::scenarios
