// What transactional producers report: their epochs, their transactions, and the checks on fencing.
#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "harness/features/transactions/history/transaction_checks.h"

namespace squall::scenarios {

// The coordinator keeps the highest epoch for the markers that fence a producer.
constexpr std::int32_t last_client_epoch = INT16_MAX - 1;

InstanceId TransactionChecks::start_instance(InstanceStart start) {
  uses(start.state_partition);
  Instance instance{.start = std::move(start)};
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

void TransactionChecks::granted(InstanceId instance, const EpochGrant& grant, Instant at) {
  Instance& owner = instances_[instance];
  const std::optional<EpochGrant> before = std::exchange(owner.grant, grant);
  for (const InstanceId id : std::exchange(owner.predecessors, {})) {
    if (!std::exchange(instances_[id].fenced, true)) ++counts_.producers_fenced;
  }
  // After the transactional id has expired, a zombie's bump makes it the new owner.
  if (owner.start.may_expire && before && !grant.by_end_txn && before->producer_id != grant.producer_id) owner.fenced = false;
  owner.late_end = false;
  owner.late_offsets = false;
  if (may_have_lost_data()) return;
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
  expect(epoch_owners_.try_emplace({grant.producer_id, grant.epoch}, instance).second, "reused_epoch",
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
    sender.late_offsets = true;
    transactions_[*sender.transaction].late_offsets = true;
  }
}

void TransactionChecks::marker_arrived_late(std::int64_t producer_id, std::int32_t epoch, Instant opened) {
  const auto owner = epoch_owners_.find({producer_id, epoch});
  if (owner == epoch_owners_.end()) return;
  const auto ended = std::find_if(transactions_.rbegin(), transactions_.rend(),
                                  [&](const Transaction& one) { return one.instance == owner->second && one.began <= opened; });
  if (ended != transactions_.rend() && !ended->version_2) ended->late_end = true;
}

void TransactionChecks::note_duration(Instance& instance, Instant at) {
  if (instance.transaction && at - transactions_[*instance.transaction].began >= instance.start.safe_duration) {
    instance.may_be_fenced = true;
  }
}

void TransactionChecks::failed_fatally(InstanceId instance, std::string_view error, Instant at) {
  Instance& failed = instances_[instance];
  note_duration(failed, at);
  // A deposed coordinator rejects an epoch that it does not know.
  const bool coordinator_moved = history_->partition(failed.start.state_partition).superseded_at(0) != end_of_time;
  const bool has_cause = failed.may_be_fenced || failed.start.may_expire || coordinator_moved ||
                         late_inits_.contains(failed.start.transactional_id) || may_hang();
  epochs_.at(at).expect(has_cause, "fenced_without_cause", {.item = failed.start.transactional_id}, [&] {
    return fmt::format("producer \"{}\" failed fatally without a successor, a timeout or a failover: {}",
                       failed.start.transactional_id, error);
  });
}

TransactionId TransactionChecks::begin(InstanceId instance, bool version_2, Instant at) {
  Instance& owner = instances_[instance];
  used_old_protocol_ = used_old_protocol_ || !version_2;
  transactions_.push_back({.instance = instance,
                           .began = at,
                           .version_2 = version_2,
                           .late_end = owner.late_end,
                           .late_offsets = owner.late_offsets});
  owner.transaction = static_cast<TransactionId>(transactions_.size() - 1);
  return *owner.transaction;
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
  }
  return number;
}

void TransactionChecks::acknowledged(std::uint32_t record, std::int64_t offset, Instant at) {
  Record& acked = records_[record];
  if (offset >= 0) acked.offset = offset;
  zombies_.at(at).expect(!acked.by_zombie || may_hang(), "zombie_write", subject_of(acked.transaction), [&] {
    return fmt::format("{} was acknowledged, although it was sent after a successor had fenced its producer", name_of(acked));
  });
}

void TransactionChecks::offset_sent(TransactionId transaction, const PipelineOffset& offset, std::int32_t generation) {
  commits_[{offset.group, offset.partition}].push_back(
      {.transaction = transaction, .offset = offset.offset, .generation = generation});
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
  note_duration(instances_[ended.instance], at);
  zombies_.at(at).expect(!ended.by_zombie || may_have_lost_data(), "zombie_commit", subject_of(transaction), [&] {
    return fmt::format("{} was committed after a successor had fenced its producer", name_of(transaction));
  });
  reads_.at(at).expect(!ended.overtaken || is_waived(ended), "read_past_open", subject_of(transaction), [&] {
    return fmt::format("a read_committed consumer read past {} while that transaction was open",
                       name_of(records_[ended.overtaken.value_or(0)]));
  });
}

void TransactionChecks::aborted(TransactionId transaction, Instant at) {
  Transaction& ended = transactions_[transaction];
  ended.outcome = Outcome::aborted;
  note_duration(instances_[ended.instance], at);
}

}  // namespace squall::scenarios
