// What read_committed consumers report, and the checks on atomicity, isolation and exactly-once output.
#include "harness/features/transactions/history/transaction_checks.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {

// ---- waivers ----

bool TransactionChecks::may_have_lost_data() const {
  return may_miss_markers_ || std::ranges::any_of(used_, [this](PartitionId id) {
           const PartitionHistory& partition = history_->partition(id);
           return partition.excused_until() > Instant{} || partition.producers_unknown_below() > 0;
         });
}

bool TransactionChecks::is_waived(const Transaction& transaction) const { return transaction.late_end || may_hang(); }

bool TransactionChecks::is_waived(const PipelineOffset& at, const Input& input) const {
  return may_hang() || expired_groups_.contains(at.group) || std::ranges::any_of(input.outputs, [this](std::uint32_t record) {
           const Transaction& transaction = transactions_[records_[record].transaction];
           return transaction.late_end || transaction.late_offsets;
         });
}

std::int64_t TransactionChecks::exposed_to_late_requests() const {
  return std::ranges::count_if(transactions_, [](const Transaction& one) { return one.late_end || one.late_offsets; });
}

// ---- names ----

std::string TransactionChecks::name_of(TransactionId transaction) const {
  return fmt::format("transaction {} of \"{}\"", transaction + 1,
                     instances_[transactions_[transaction].instance].start.transactional_id);
}

std::string TransactionChecks::name_of(const Record& record) const {
  return fmt::format("{} in {}",
                     describe(history_->partition(record.tag.partition), record.tag.client, record.tag.sequence, record.offset),
                     name_of(record.transaction));
}

std::string TransactionChecks::name_of(const PipelineOffset& input) const {
  return fmt::format("offset {} of {}", input.offset, history_->partition(input.partition).name());
}

Subject TransactionChecks::subject_of(TransactionId transaction) const {
  return {.transaction = transaction + 1, .item = instances_[transactions_[transaction].instance].start.transactional_id};
}

Subject TransactionChecks::subject_of(const PipelineOffset& input) const {
  Subject subject = history_->partition(input.partition).subject({input.offset, input.offset + 1});
  subject.group = input.group;
  return subject;
}

// ---- reads ----

void TransactionChecks::read(const CommittedRead& read) {
  Partition& partition = partitions_[read.partition];
  std::int64_t next = read.from;
  for (const ObservedRecord& observed : read.records) {
    if (next >= 0) partition.skipped.add(next, observed.offset);
    next = observed.offset + 1;
    partition.read_end = std::max(partition.read_end, next);
    if (observed.state != TagState::intact || observed.foreign || observed.tag.workload == probe_workload) continue;
    if (observed.tag.workload == preload_workload) continue;
    if (read.is_final) partition.final_offsets.push_back(observed.offset);
    const auto of_client = partition.records.find(observed.tag.client);
    if (of_client == partition.records.end()) continue;  // not transactional
    Record& record = records_[of_client->second[observed.tag.sequence]];
    if (record.offset < 0) record.offset = observed.offset;
    record.in_final_read = record.in_final_read || read.is_final;
    if (!read.is_final) ++counts_.records_read;
    if (!std::exchange(record.visible, true)) became_visible(record, read.at);
  }
}

void TransactionChecks::became_visible(Record& record, Instant at) {
  const Transaction& transaction = transactions_[record.transaction];
  reads_.at(at).expect(
      transaction.may_be_committed() || is_waived(transaction), "uncommitted_read", subject_of(record.transaction), [&] {
        return fmt::format("a read_committed consumer got {}, which {}", name_of(record),
                           transaction.outcome == Outcome::aborted ? "was aborted" : "its producer has not committed");
      });
  if (transaction.by_zombie) {
    zombies_.at(at).expect(is_waived(transaction), "zombie_visible", subject_of(record.transaction), [&] {
      return fmt::format("{} is visible, although a successor had fenced its producer before the commit", name_of(record));
    });
  }
  if (record.input == nullptr) return;
  const auto& [source, input] = *record.input;
  const auto other = std::ranges::find_if(
      input.outputs, [&](std::uint32_t number) { return &records_[number] != &record && records_[number].visible; });
  if (other != input.outputs.end()) ++counts_.inputs_duplicated;
  exactly_once_.at(at).expect(other == input.outputs.end() || is_waived(source, input), "duplicate_output", subject_of(source),
                              [&] {
                                return fmt::format("pipeline \"{}\" wrote two outputs for {}: {}, and {}", source.group,
                                                   name_of(source), name_of(records_[*other]), name_of(record));
                              });
}

void TransactionChecks::offset_found(const PipelineOffset& found, std::int32_t generation, Instant asked, Instant at) {
  bool is_committed = found.offset < 0;
  bool may_go_back = expired_groups_.contains(found.group);
  std::int64_t least = -1;
  for (const OffsetCommit& commit : commits_[{found.group, found.partition}]) {
    const Transaction& transaction = transactions_[commit.transaction];
    const bool is_exposed = transaction.late_end || transaction.late_offsets;
    may_go_back = may_go_back || is_exposed;
    if (commit.offset == found.offset && (transaction.may_be_committed() || is_exposed)) is_committed = true;
    // A deposed coordinator does not know the commits of later generations.
    if (transaction.committed_at < asked && commit.generation < generation) least = std::max(least, commit.offset);
  }
  reads_.at(at).expect(is_committed || may_hang(), "uncommitted_offset", subject_of(found), [&] {
    return fmt::format("group \"{}\" found {} committed, but no transaction has committed it", found.group, name_of(found));
  });
  atomic_.at(at).expect(found.offset >= least || may_go_back || may_hang(), "offset_lost", subject_of(found), [&] {
    return fmt::format("group \"{}\" found {} committed, but a transaction had committed offset {}", found.group,
                       name_of(found), least);
  });
}

// ---- the end of the run ----

void TransactionChecks::fully_read(PartitionId partition, std::int64_t log_start) {
  partitions_[partition].log_start = log_start;
}

// A record that retention has removed is neither visible nor missing.
bool TransactionChecks::is_missing(const Record& record) const {
  const Partition& partition = partitions_.at(record.tag.partition);
  if (partition.skipped.contains(record.offset)) {
    return true;
  }
  return !record.in_final_read && partition.log_start && std::max<std::int64_t>(record.offset, 0) >= *partition.log_start;
}

void TransactionChecks::judge_transaction(TransactionId id, Instant at) {
  const Transaction& transaction = transactions_[id];
  const Record* visible = nullptr;
  const Record* missing = nullptr;
  for (const std::uint32_t number : transaction.records) {
    const Record& record = records_[number];
    if (record.visible) visible = &record;
    if (is_missing(record)) missing = &record;
    if (record.visible && !transaction.may_be_committed()) ++counts_.aborted_reads;
  }
  const bool is_torn = visible != nullptr && missing != nullptr;
  const bool is_lost = visible == nullptr && missing != nullptr && transaction.outcome == Outcome::committed;
  counts_.torn += is_torn ? 1 : 0;
  counts_.lost += is_lost ? 1 : 0;
  atomic_.at(at).expect(!(is_torn || is_lost) || is_waived(transaction), "torn", subject_of(id), [&] {
    if (is_lost) return fmt::format("{} is invisible, although the commit was acknowledged", name_of(*missing));
    return fmt::format("a transaction is torn: a consumer got {}, but one did not get {}", name_of(*visible),
                       name_of(*missing));
  });
  // A consumer may have read it between a failed commit and the abort.
  if (transaction.outcome != Outcome::aborted) return;
  reads_.at(at).expect(visible == nullptr || is_waived(transaction), "aborted_read", subject_of(id),
                       [&] { return fmt::format("a read_committed consumer got {}, which was aborted", name_of(*visible)); });
}

void TransactionChecks::judge_transactions(Instant at) {
  for (TransactionId id = 0; id < transactions_.size(); ++id) judge_transaction(id, at);
}

void TransactionChecks::judge_pipeline(const PipelineOffset& committed, Instant at) {
  offset_found(committed, INT32_MAX, at, at);
  PipelineOffset source = committed;
  for (const std::int64_t offset : partitions_[committed.partition].final_offsets) {
    source.offset = offset;
    const Input& input = inputs_[source];
    const bool has_output = std::ranges::any_of(input.outputs, [this](std::uint32_t one) { return records_[one].visible; });
    const bool may_have_output =
        has_output || std::ranges::any_of(input.outputs, [this](std::uint32_t one) {
          return !is_missing(records_[one]) && transactions_[records_[one].transaction].may_be_committed();
        });
    const bool is_consumed = offset < committed.offset;
    if (is_consumed && !may_have_output) ++counts_.inputs_skipped;
    exactly_once_.at(at).expect(
        (is_consumed ? may_have_output : !has_output) || is_waived(source, input), "output_mismatch", subject_of(source), [&] {
          return fmt::format("pipeline \"{}\" has {} output for {}, but its committed offset is {}", committed.group,
                             is_consumed ? "no" : "an", name_of(source), committed.offset);
        });
  }
}

TransactionCounts TransactionChecks::counts() const {
  TransactionCounts counts = counts_;
  counts.committed = std::ranges::count(transactions_, Outcome::committed, &Transaction::outcome);
  counts.unknown = std::ranges::count(transactions_, Outcome::commit_requested, &Transaction::outcome);
  counts.aborted = std::ssize(transactions_) - counts.committed - counts.unknown;
  return counts;
}

}  // namespace squall::scenarios
