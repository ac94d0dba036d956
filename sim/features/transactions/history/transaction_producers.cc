// What transactional producers report: their epochs, their transactions, and the checks on fencing.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "core/base/assert.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/features/transactions/history/transaction_waivers.h"

namespace squall::scenarios {

// The coordinator keeps the highest epoch for the markers that fence a producer.
constexpr std::int32_t last_client_epoch = INT16_MAX - 1;

InstanceId TransactionChecks::start_instance(InstanceStart start) {
  Instance instance{.start = std::move(start), .confirmed_at = list_.now()};
  if (const WaiverRecord* const loss = state_loss(instance))
    list_.waivers().open(producer_epoch_lost_waiver, {.item = instance.start.transactional_id}, loss->cause);
  for (InstanceId id = 0; id < instances_.size(); ++id) {
    Instance& earlier = instances_[id];
    if (earlier.fenced || earlier.start.transactional_id != instance.start.transactional_id) continue;
    earlier.may_be_fenced = true;
    if (earlier.grant) {
      instance.predecessors.push_back(id);
    } else {
      late_inits_.insert(instance.start.transactional_id);
    }
  }
  instances_.push_back(std::move(instance));
  return static_cast<InstanceId>(instances_.size() - 1);
}

std::string_view TransactionChecks::transactional_id_of(std::string_view node) const {
  for (const Instance& instance : std::views::reverse(instances_)) {
    if (instance.start.node == node) return instance.start.transactional_id;
  }
  return {};
}

void TransactionChecks::granted(InstanceId instance, const EpochGrant& grant, Instant at) {
  Instance& owner = instances_[instance];
  const std::optional<EpochGrant> before = std::exchange(owner.grant, grant);
  for (const InstanceId id : std::exchange(owner.predecessors, {})) {
    if (!std::exchange(instances_[id].fenced, true)) ++counts_.producers_fenced;
  }
  // After the coordinator has expired or lost the transactional id, a zombie's bump makes it the new owner.
  const bool has_new_id = before && !grant.by_end_txn && before->producer_id != grant.producer_id;
  if ((has_new_id && clocks_().elapsed(owner.confirmed_at, at) >= owner.start.id_expiration) || state_loss(owner) != nullptr)
    owner.fenced = false;
  const auto later = epoch_owners_.lower_bound({grant.producer_id, grant.epoch});
  owner.has_unique_epoch = later == epoch_owners_.end() || later->first.first != grant.producer_id;
  if (owner.transaction) owner.confirmed_at = transactions_[*owner.transaction].began;
  // The producers that have this epoch or a later one are not fenced.
  for (auto other = later; other != epoch_owners_.end() && other->first.first == grant.producer_id; ++other) {
    const WaiverRecord* const loss = state_loss(owner);
    const std::optional<TransactionId> open = instances_[other->second].transaction;
    if (loss != nullptr && open) waive_hanging(*open, waive(transaction_state_lost_waiver, *open, loss->cause));
  }
  owner.late_end = false;
  late_offsets_.erase(instance);
  const std::string& name = owner.start.transactional_id;
  const auto expect = [&](bool holds, std::string_view code, std::string_view problem) {
    epochs_.at(at).expect(holds, code, {.item = name}, [&] {
      const std::string previous = before ? fmt::format(" after id {} and epoch {}", before->producer_id, before->epoch) : "";
      return fmt::format("producer \"{}\" got id {} and epoch {}{}, {}", name, grant.producer_id, grant.epoch, previous,
                         problem);
    });
  };
  expect(grant.producer_id >= 0 && grant.epoch >= 0 && grant.epoch <= last_client_epoch, "out_of_range",
         "which is out of range");
  expect(producer_ids_.try_emplace(grant.producer_id, name).first->second == name, "shared_id",
         "but that id has another transactional id");
  // A zombie's repeated request may get the epoch of its successor's fencing abort, but never the successor's own.
  expect(epoch_owners_.insert_or_assign({grant.producer_id, grant.epoch}, instance).second, "reused_epoch",
         "which was given out before");
  if (!before) return;
  const bool same_id = before->producer_id == grant.producer_id;
  if (!grant.by_end_txn) return expect(!same_id || grant.epoch > before->epoch, "no_bump", "which is no bump");
  const bool is_exhausted = before->epoch == last_client_epoch;
  expect(is_exhausted ? !same_id && grant.epoch == 0 : same_id && grant.epoch == before->epoch + 1, "wrong_bump",
         is_exhausted ? "but an exhausted epoch needs a new id with epoch 0" : "but EndTxn bumps the epoch by one");
}

void TransactionChecks::attempt_failed(InstanceId instance, TransactionRequest request, bool has_response) {
  Instance& sender = instances_[instance];
  if (request == TransactionRequest::init) {
    if (!has_response) late_inits_.insert(sender.start.transactional_id);
    // A coordinator does not always recognise the retry of a bump (KIP-360).
    if (sender.grant) sender.may_be_fenced = true;
    return;
  }
  if (has_response || !sender.transaction || transactions_[*sender.transaction].version_2) return;
  sender.may_be_fenced = true;
  if (request == TransactionRequest::end) sender.late_end = true;
  if (request == TransactionRequest::offset_commit) {
    late_offsets_.try_emplace(instance, LateOffsets{.first = *sender.transaction}).first->second.last_failed = list_.now();
    transactions_[*sender.transaction].has_unanswered_offsets = true;
    if (!sees_arrivals_) offsets_appended([](Instant) { return true; });
  }
}

void TransactionChecks::note_duration(Instance& instance, Instant at) {
  if (instance.may_be_fenced) return;
  const ClockHistory& clocks = clocks_();
  const auto may_exceed = [&](Instant from, Duration limit) { return clocks.elapsed(from, at) >= limit - limit / 10; };
  instance.may_be_fenced =
      may_exceed(instance.confirmed_at, instance.start.id_expiration) ||
      (instance.transaction && may_exceed(transactions_[*instance.transaction].began, instance.start.timeout));
}

void TransactionChecks::failed_fatally(InstanceId instance, std::string_view error, Instant at) {
  Instance& failed = instances_[instance];
  note_duration(failed, at);
  // A deposed coordinator rejects an epoch that it does not know.
  const bool coordinator_moved = history_->partition(failed.start.state_partition).superseded_at(0) != end_of_time;
  const bool has_cause = failed.may_be_fenced || coordinator_moved || late_inits_.contains(failed.start.transactional_id);
  const Subject subject = failed.transaction ? subject_of(*failed.transaction) : Subject{.item = failed.start.transactional_id};
  epochs_.at(at).expect(has_cause, "fenced_without_cause", subject, [&] {
    return fmt::format("producer \"{}\" failed fatally without a successor, a timeout or a failover: {}",
                       failed.start.transactional_id, error);
  });
}

TransactionId TransactionChecks::begin(InstanceId instance, bool version_2, Instant at) {
  Instance& owner = instances_[instance];
  const auto id = static_cast<TransactionId>(transactions_.size());
  transactions_.push_back({.instance = instance, .began = at, .version_2 = version_2});
  waive_new_transaction(id);
  owner.transaction = id;
  return id;
}

std::uint32_t TransactionChecks::sent(TransactionId transaction, const RecordTag& tag,
                                      const std::optional<PipelineOffset>& input) {
  const auto number = static_cast<std::uint32_t>(records_.size());
  std::vector<std::uint32_t>& of_client = partitions_[tag.partition].records[tag.client];
  SQUALL_ASSERT(of_client.size() == tag.sequence, "all records of a transactional client are reported in order");
  of_client.push_back(number);
  Transaction& owner = transactions_[transaction];
  owner.records.push_back(number);
  records_.push_back({.transaction = transaction, .tag = tag, .by_zombie = instances_[owner.instance].fenced});
  if (input) {
    auto& entry = *inputs_.try_emplace(*input).first;
    entry.second.outputs.push_back(number);
    records_.back().input = &entry;
    owner.group = input->group;
  }
  waive_new_write(transaction, tag.partition);
  return number;
}

bool TransactionChecks::acknowledged(std::uint32_t record, std::int64_t offset, Instant at, bool is_compacted) {
  Record& acked = records_[record];
  if (offset >= 0) acked.offset = offset;
  zombies_.at(at).expect(!acked.by_zombie, "zombie_write", subject_of(acked.transaction), [&] {
    return fmt::format("{} was acknowledged, although it was sent after a successor had fenced its producer", name_of(acked));
  });
  // A coordinator that lost its state gives out an epoch again, and a leader then takes a new batch for a duplicate.
  const Transaction& transaction = transactions_[acked.transaction];
  acked.is_acknowledged = true;
  acked.depends_on_outcome =
      is_compacted || (transaction.may_hang != nullptr && state_loss(instances_[transaction.instance]) != nullptr);
  return !acked.depends_on_outcome;
}

void TransactionChecks::offset_sent(TransactionId transaction, const PipelineOffset& offset, std::int32_t generation) {
  commits_[{offset.group, offset.partition}].push_back(
      {.transaction = transaction, .offset = offset.offset, .generation = generation});
  transactions_[transaction].group = offset.group;
  waive_new_write(transaction, std::nullopt);
}

void TransactionChecks::commit_requested(TransactionId transaction) {
  Transaction& ending = transactions_[transaction];
  ending.outcome = Outcome::commit_requested;
  ending.by_zombie = instances_[ending.instance].fenced;
  for (const std::uint32_t number : ending.records) {
    const Record& record = records_[number];
    if (record.offset >= 0 && record.offset < partitions_[record.tag.partition].read_end) ending.overtaken = number;
  }
}

void TransactionChecks::committed(TransactionId transaction, Instant at) {
  Transaction& ended = transactions_[transaction];
  SQUALL_ASSERT(ended.outcome == Outcome::commit_requested, "a commit is requested before it is acknowledged");
  ended.outcome = Outcome::committed;
  ended.committed_at = at;
  Instance& owner = instances_[ended.instance];
  note_duration(owner, at);
  if (state_loss(owner) != nullptr) owner.fenced = false;
  owner.confirmed_at = ended.began;
  if (state_loss(owner) == nullptr)
    list_.waivers().close(producer_epoch_lost_waiver, {.item = owner.start.transactional_id}, at);
  owner.has_stray_offsets = !sees_arrivals_ && late_offsets_.contains(ended.instance);
  zombies_.at(at).expect(!ended.by_zombie, "zombie_commit", subject_of(transaction), [&] {
    return fmt::format("{} was committed after a successor had fenced its producer", name_of(transaction));
  });
  reads_.at(at).expect(!ended.overtaken, "read_past_open", subject_of(transaction), [&] {
    return fmt::format("a read_committed consumer read past {} while that transaction was open",
                       name_of(records_[ended.overtaken.value_or(0)]));
  });
}

void TransactionChecks::aborted(TransactionId transaction, Instant at) {
  Transaction& ended = transactions_[transaction];
  ended.outcome = Outcome::aborted;
  waive_if_unverified(transaction);
  note_duration(instances_[ended.instance], at);
}

}  // namespace squall::scenarios
