// What read_committed consumers report, and the checks on atomicity, isolation and exactly-once output.
#include "sim/features/transactions/history/transaction_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "sim/features/transactions/history/transaction_waivers.h"

namespace squall::scenarios {

namespace {

// The waiver for the input offsets up to the highest position that a pipeline can have from before a loss, or null.
WaiverRecord* lost_input_waiver(const CheckList& list, const PartitionHistory& input) {
  WaiverRecord* widest = nullptr;
  for (std::int64_t end = 0;; end = widest->scope.offsets.to) {
    WaiverRecord* const found =
        list.waivers().covering(exactly_once_check, "duplicate_output", input.subject({end, end + 1}), list.now(), list.now());
    if (found == nullptr || found->rule != &pipeline_input_lost_waiver) return widest;
    widest = found;
  }
}

}  // namespace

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

Subject TransactionChecks::subject_of(const Record& record) const {
  Subject subject = subject_of(record.transaction);
  subject.topic = history_->partition(record.tag.partition).topic();
  subject.partition = history_->partition(record.tag.partition).partition();
  if (record.offset >= 0) subject.offsets = {record.offset, record.offset + 1};
  return subject;
}

Subject TransactionChecks::subject_of(const PipelineOffset& input, std::optional<TransactionId> by) const {
  Subject subject = history_->partition(input.partition).subject({input.offset, input.offset + 1});
  subject.group = input.group;
  if (by) subject.transaction = *by + 1;
  return subject;
}

Subject TransactionChecks::subject_of(const PipelineOffset& source, const Input& input, std::string_view code) const {
  Subject subject = subject_of(source);
  for (const std::uint32_t output : input.outputs) {
    subject.transaction = records_[output].transaction + 1;
    if (exactly_once_.is_waived(code, subject)) break;
  }
  return subject;
}

// ---- reads ----

// A record proves that its log is at least as recent as its transaction. That tells reads before and after a loss apart.
Instant TransactionChecks::read(const CommittedRead& read) {
  Partition& partition = partitions_[read.partition];
  const PartitionHistory& history = history_->partition(read.partition);
  std::int64_t next = read.from;
  WaiverRecord* const lost_input = lost_input_waiver(list_, history);
  Instant since = read.from_since;
  for (const ObservedRecord& observed : read.records) {
    const bool is_of_workload = observed.state == TagState::intact && !observed.foreign &&
                                observed.tag.workload != probe_workload && observed.tag.workload != preload_workload;
    const auto of_client = is_of_workload ? partition.records.find(observed.tag.client) : partition.records.end();
    Record* const record = of_client == partition.records.end() ? nullptr : &records_[of_client->second[observed.tag.sequence]];
    if (next >= 0 && !history.excused(since, observed.offset)) partition.skipped.add(next, observed.offset);
    next = observed.offset + 1;
    if (record != nullptr) since = std::max(since, transactions_[record->transaction].began);
    if (!history.excused(since, observed.offset)) partition.read_end = std::max(partition.read_end, next);
    if (lost_input != nullptr && is_of_workload &&
        history.excused(record == nullptr ? since : transactions_[record->transaction].began, observed.offset))
      lost_input->scope.offsets.to = std::max(lost_input->scope.offsets.to, next + 1);
    if (is_of_workload && read.is_final) {
      partition.final_offsets.push_back(observed.offset);
      if (was_always_readable(history, observed.offset, record)) partition.always_readable.add(observed.offset, next);
    }
    if (record == nullptr) continue;
    if (record->offset < 0) record->offset = observed.offset;
    record->in_final_read = record->in_final_read || read.is_final;
    if (!read.is_final) ++counts_.records_read;
    if (!record->visible) became_visible(*record, read.at);
  }
  return since;
}

bool TransactionChecks::was_always_readable(const PartitionHistory& partition, std::int64_t offset,
                                            const Record* record) const {
  return std::ranges::all_of(partition.losses(), [&](const WaiverRecord* loss) {
    const bool is_outside =
        offset < loss->scope.offsets.from || (exposed_at_loss_.contains(loss) && offset >= exposed_at_loss_.at(loss));
    if (record == nullptr) return is_outside;
    // Nobody sends a committed record again, so it has been there since. A corrupt log may return anything.
    const Instant committed = transactions_[record->transaction].committed_at;
    return committed < (is_outside ? end_of_time : loss->from) && (is_outside || loss->until != end_of_time);
  });
}

void TransactionChecks::became_visible(Record& record, Instant at) {
  // Its producer may have died with a write in flight.
  if (instances_[transactions_[record.transaction].instance].may_be_fenced) waive_if_unverified(record.transaction);
  record.visible = true;
  const Transaction& transaction = transactions_[record.transaction];
  reads_.at(at).expect(transaction.may_be_committed(), "uncommitted_read", subject_of(record), [&] {
    return fmt::format("a read_committed consumer got {}, which {}", name_of(record),
                       transaction.outcome == Outcome::aborted ? "was aborted" : "its producer has not committed");
  });
  if (transaction.by_zombie) {
    zombies_.at(at).expect(false, "zombie_visible", subject_of(record), [&] {
      return fmt::format("{} is visible, although a successor had fenced its producer before the commit", name_of(record));
    });
  }
  if (record.input == nullptr) return;
  const auto& [source, input] = *record.input;
  const auto other = std::ranges::find_if(
      input.outputs, [&](std::uint32_t number) { return &records_[number] != &record && records_[number].visible; });
  if (other != input.outputs.end()) ++counts_.inputs_duplicated;
  exactly_once_.at(at).expect(other == input.outputs.end(), "duplicate_output", subject_of(source, input, "duplicate_output"),
                              [&] {
                                return fmt::format("pipeline \"{}\" wrote two outputs for {}: {}, and {}", source.group,
                                                   name_of(source), name_of(records_[*other]), name_of(record));
                              });
}

void TransactionChecks::offset_found(const PipelineOffset& found, std::int32_t generation, Instant asked, Instant at) {
  const auto has_waiver = [&](const OffsetCommit& commit) {
    return atomic_.is_waived("offset_lost", subject_of(commit.transaction));
  };
  // A commit that was not found comes first, then one without a waiver.
  const auto rank = [&](const OffsetCommit& commit) {
    return std::tuple{commit.offset > found.offset, !has_waiver(commit), commit.offset};
  };
  const auto inherited = inherited_offsets_.find({found.group, found.partition});
  bool is_committed = found.offset < 0 || (inherited != inherited_offsets_.end() && inherited->second == found.offset);
  std::optional<TransactionId> waived_sender;
  const OffsetCommit* required = nullptr;
  for (const OffsetCommit& commit : commits_[{found.group, found.partition}]) {
    const Transaction& transaction = transactions_[commit.transaction];
    if (commit.offset == found.offset && transaction.may_be_committed()) is_committed = true;
    if (commit.offset == found.offset && has_waiver(commit)) waived_sender = commit.transaction;
    // A deposed coordinator does not know the commits of later generations.
    const bool is_known = transaction.committed_at < asked && commit.generation < generation;
    if (is_known && (required == nullptr || rank(commit) > rank(*required))) required = &commit;
  }
  reads_.at(at).expect(is_committed, "uncommitted_offset", subject_of(found, waived_sender),
                       "group \"{}\" found {} committed, but no transaction has committed it", found.group, name_of(found));
  if (required == nullptr) return;
  atomic_.at(at).expect(found.offset >= required->offset, "offset_lost", subject_of(found, required->transaction),
                        "group \"{}\" found {} committed, but a transaction had committed offset {}", found.group,
                        name_of(found), required->offset);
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

bool TransactionChecks::is_unread(const Record& record) const {
  return !record.visible && !is_missing(record) && !partitions_.at(record.tag.partition).log_start;
}

void TransactionChecks::check_atomicity(TransactionId id, bool is_final) {
  const Transaction& transaction = transactions_[id];
  const Record* visible = nullptr;
  const Record* missing = nullptr;
  const Record* unread = nullptr;
  for (const std::uint32_t number : transaction.records) {
    const Record& record = records_[number];
    if (record.visible) visible = &record;
    if (is_missing(record)) missing = &record;
    if (is_unread(record)) unread = &record;
  }
  const bool is_torn = visible != nullptr && missing != nullptr;
  const bool is_lost = visible == nullptr && missing != nullptr && transaction.outcome == Outcome::committed;
  counts_.torn += is_final && is_torn ? 1 : 0;
  counts_.lost += is_final && is_lost ? 1 : 0;
  if (is_torn) {
    atomic_.fail("torn", subject_of(*missing),
                 fmt::format("a transaction is torn: a consumer got {}, but another read lacked {}", name_of(*visible),
                             name_of(*missing)));
  } else if (is_lost) {
    atomic_.fail("lost", subject_of(*missing), name_of(*missing) + " is invisible, although the commit was acknowledged");
  } else if (unread != nullptr) {
    if (is_final) (void)atomic_.skips("unread", history_->partition(unread->tag.partition).subject());
  } else if (!transaction.records.empty()) {
    atomic_.pass("torn", subject_of(id));
  }
  // A consumer may have read it between a failed commit and the abort.
  if (!is_final || transaction.outcome != Outcome::aborted || (visible == nullptr && missing == nullptr)) return;
  reads_.expect(visible == nullptr, "aborted_read", subject_of(visible != nullptr ? *visible : *missing),
                [&] { return fmt::format("a read_committed consumer got {}, which was aborted", name_of(*visible)); });
}

void TransactionChecks::check_survival(const Record& record) {
  const Check check{list_, *find_check("acknowledged_survive")};
  const Subject partition = history_->partition(record.tag.partition).subject();
  const Transaction& transaction = transactions_[record.transaction];
  if (transaction.outcome != Outcome::committed) {
    if (check.skips("transactional", subject_of(record.transaction))) return;
    list_.waivers().open(uncommitted_compacted_waiver, partition, {transaction.began, "a transaction did not commit"});
    check.pass("uncommitted", partition);
  } else if (!is_unread(record) || !check.skips("unread_transaction", partition)) {
    check.expect(!is_missing(record), "transactional", subject_of(record.transaction),
                 [&] { return name_of(record) + " was acknowledged and committed, and is missing"; });
  }
}

void TransactionChecks::judge_transactions() {
  for (TransactionId id = 0; id < transactions_.size(); ++id) check_atomicity(id, true);
  for (const Record& record : records_) {
    if (record.visible && !transactions_[record.transaction].may_be_committed()) ++counts_.aborted_reads;
    if (record.depends_on_outcome) check_survival(record);
  }
}

void TransactionChecks::judge_pipeline(const PipelineOffset& committed, Instant at) {
  offset_found(committed, INT32_MAX, at, at);
  // The position of a consumer may have been past markers and aborted records that are lost. It resumed at its next input.
  if (WaiverRecord* const lost_input = lost_input_waiver(list_, history_->partition(committed.partition))) {
    std::int64_t& end = lost_input->scope.offsets.to;
    const auto next = inputs_.lower_bound({committed.group, committed.partition, end});
    const bool has_resumed =
        next != inputs_.end() && next->first.group == committed.group && next->first.partition == committed.partition;
    end = std::max(end, has_resumed ? next->first.offset : committed.offset);
  }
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
    // Lost offsets and lost input make a pipeline repeat other input. Only the offsets of a failed transaction make it skip
    // any.
    const bool needs_output = is_consumed && partitions_[committed.partition].always_readable.contains(offset) &&
                              std::ranges::all_of(input.outputs, [this](std::uint32_t one) {
                                return transactions_[records_[one].transaction].outcome == Outcome::committed;
                              });
    const std::string_view code = needs_output ? "input_skipped" : "output_mismatch";
    exactly_once_.at(at).expect(is_consumed ? may_have_output : !has_output, code, subject_of(source, input, code), [&] {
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
