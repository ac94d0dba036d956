#include "sim/features/transactions/nodes/transaction_monitor.h"

#include <algorithm>
#include <array>
#include <limits>

#include "core/protocol/compression.h"
#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/record.h"
#include "core/protocol/record_batch.h"
#include "sim/features/transactions/history/transaction_waivers.h"

namespace squall::scenarios {
namespace {

// As stored by Kafka.
enum class StoredState : std::uint8_t { empty, ongoing, prepare_commit, prepare_abort, complete_commit, complete_abort };

constexpr std::size_t stored_batch_bytes_max = std::size_t{64} << 20;
constexpr std::int16_t marker_only_epoch = std::numeric_limits<std::int16_t>::max();

StoredState stored_state(const protocol::TransactionLogValue& value) {
  return static_cast<StoredState>(value.transaction_status);
}

std::string_view stored_state_name(const protocol::TransactionLogValue& value) {
  constexpr std::array<std::string_view, 6> names{"Empty",        "Ongoing",        "PrepareCommit",
                                                  "PrepareAbort", "CompleteCommit", "CompleteAbort"};
  const auto index = static_cast<std::size_t>(stored_state(value));
  return index < names.size() ? names[index] : "an unknown state";
}

bool is_stored_decision(const protocol::TransactionLogValue& value) {
  return stored_state(value) == StoredState::prepare_commit || stored_state(value) == StoredState::prepare_abort;
}

bool is_stored_idle(const protocol::TransactionLogValue& value) {
  return stored_state(value) != StoredState::ongoing && !is_stored_decision(value);
}

TransactionMonitor::Marker marker_of_decision(const protocol::TransactionLogValue& value) {
  return {value.producer_id, value.producer_epoch, stored_state(value) == StoredState::prepare_commit};
}

bool may_follow_stored(const protocol::TransactionLogValue& before, const protocol::TransactionLogValue& after) {
  using enum StoredState;
  const StoredState from = stored_state(before);
  const bool replaces_id = from == stored_state(after) && after.producer_id != before.producer_id;
  switch (stored_state(after)) {
    case empty: return is_stored_idle(before);
    case ongoing: return !is_stored_decision(before);
    case prepare_commit: return from == ongoing;
    case prepare_abort: return from == ongoing || (is_stored_idle(before) && after.client_transaction_version >= 2);
    case complete_commit: return from == prepare_commit || replaces_id;
    case complete_abort: return from == prepare_abort || replaces_id;
  }
  return false;
}

Subject state_log_subject(std::int32_t index) { return {.topic = protocol::transaction_state_topic_name, .partition = index}; }

}  // namespace

// ---- __transaction_state ----

void TransactionMonitor::waive(const Partition& partition, std::string_view event) {
  check_.list().waivers().open(transaction_log_unobserved_waiver, {.topic = partition.first, .partition = partition.second},
                               {check_.list().now(), fmt::format("{}/{} {}", partition.first, partition.second, event)});
}

bool TransactionMonitor::skips(std::int64_t producer_id) const {
  const auto known = producer_logs_.find(producer_id);
  if (known != producer_logs_.end()) return check_.skips("", state_log_subject(known->second));
  return std::ranges::any_of(logs_, [this](const auto& log) { return check_.skips("", state_log_subject(log.first)); });
}

void TransactionMonitor::release_all(std::int32_t log) {
  for (const auto& [producer, partitions] : added_) {
    if (producer_logs_.at(producer.first) != log) continue;
    released_[producer] = partitions;
    ongoing_epochs_.erase(producer.first);
  }
}

void TransactionMonitor::read_state(const LeaderLog& leader, Offset log_start) {
  const Subject subject = state_log_subject(leader.partition);
  const auto read = [&](const protocol::RecordView& record) {
    if (record.offset < log_start) return;
    const auto key = protocol::decode_transaction_key(record.key.value_or(ByteView{}));
    const auto value = protocol::decode_transaction_value(0, record.value.value_or(ByteView{}));
    if (!check_.expect(key && (value || !record.value), "format", subject,
                       "offset {} of __transaction_state is not in Kafka's format", record.offset))
      return;
    state_committed(std::get<protocol::TransactionLogKey>(*key).transactional_id,
                    value ? &std::get<protocol::TransactionLogValue>(*value) : nullptr, leader.partition);
  };
  CommittedRecords& log = logs_[leader.partition];
  // Only an accepted loss moves the log start, and the coordinator then forgets the earlier states.
  if (std::exchange(log_starts_[leader.partition], log_start) != log_start) log.lose_track(leader.epoch);
  log.follow(leader, read, [&] {
    waive({std::string{subject.topic}, leader.partition}, "lost committed records");
    std::erase_if(transactions_, [&](const auto& one) { return one.second.log == leader.partition; });
    release_all(leader.partition);
  });
  if (!log.is_lost()) check_.list().waivers().close(transaction_log_unobserved_waiver, subject, check_.list().now());
}

void TransactionMonitor::write_may_have_failed(const std::string& id, Instant written) {
  check_.list().waivers().open(transaction_state_unconfirmed_waiver, {.item = id},
                               {written, fmt::format("a state of '{}' was replicated late or during a fault", id)});
  if (const auto found = transactions_.find(id); found != transactions_.end()) found->second.may_be_ignored = true;
}

void TransactionMonitor::state_committed(const std::string& id, const protocol::TransactionLogValue* value, std::int32_t log) {
  // Compaction has removed some transitions from a log that is replayed.
  const bool is_replay = check_.skips("", state_log_subject(log));
  if (is_replay) transactions_.erase(id);
  const auto before = transactions_.find(id);
  if (value == nullptr) {
    if (before == transactions_.end()) return;
    if (!before->second.may_be_ignored || !check_.skips("after_unconfirmed_state", {.item = id})) {
      check_.expect(is_stored_idle(before->second.value), "expires_open", {.item = id},
                    "the transactional id '{}' expires in {}", id, stored_state_name(before->second.value));
    }
    transactions_.erase(before);
    return;
  }
  Transaction after{.value = *value, .partitions = {}, .log = log, .stored = check_.list().now()};
  producer_logs_[value->producer_id] = log;
  if (value->transaction_partitions) {
    for (const auto& topic : *value->transaction_partitions) {
      for (const std::int32_t index : topic.partition_ids) after.partitions.emplace(topic.topic, index);
    }
  }
  if (before != transactions_.end()) {
    check_transition(id, before->second, after);
  } else if (!is_replay) {
    check_.expect(stored_state(*value) == StoredState::empty, "first_state", {.item = id},
                  "the transactional id '{}' begins in {}", id, stored_state_name(*value));
  }
  ongoing_epochs_.erase(value->producer_id);
  if (stored_state(*value) == StoredState::ongoing) {
    ongoing_epochs_[value->producer_id] = value->producer_epoch;
    added_[{value->producer_id, value->producer_epoch}].insert(after.partitions.begin(), after.partitions.end());
  }
  if (is_stored_decision(*value)) decided_[marker_of_decision(*value)] = is_replay ? std::set<Partition>{} : after.partitions;
  transactions_[id] = std::move(after);
}

void TransactionMonitor::check_transition(const std::string& id, const Transaction& before, const Transaction& after) {
  // A completion shows that the coordinator has applied the decision.
  if (before.may_be_ignored && !(is_stored_decision(before.value) && may_follow_stored(before.value, after.value)) &&
      check_.skips("after_unconfirmed_state", {.item = id}))
    return;
  if (!check_.expect(may_follow_stored(before.value, after.value), "transition", {.item = id},
                     "the transactional id '{}' goes from {} to {}", id, stored_state_name(before.value),
                     stored_state_name(after.value))) {
    return;
  }
  check_epoch(id, before.value, after.value);
  if (stored_state(before.value) == StoredState::ongoing) {
    check_.expect(std::ranges::includes(after.partitions, before.partitions), "partition_dropped", {.item = id},
                  "the transaction of '{}' loses a partition when it is stored as {}", id, stored_state_name(after.value));
    check_.expect(after.value.transaction_start_timestamp_ms == before.value.transaction_start_timestamp_ms, "start_time",
                  {.item = id}, "the transaction of '{}' changes its start time, on which its timeout depends", id);
  }
  if (!is_stored_decision(before.value)) return;
  check_markers(id, before);
  // The decision has the epoch of the writes, or the next one.
  const Producer decided{before.value.producer_id, before.value.producer_epoch};
  for (auto added = added_.lower_bound({decided.first, decided.second - 1}); added != added_.upper_bound(decided); ++added)
    released_[added->first] = added->second;
}

void TransactionMonitor::check_epoch(const std::string& id, const protocol::TransactionLogValue& before,
                                     const protocol::TransactionLogValue& after) {
  const StoredState state = stored_state(after);
  const std::int32_t rise = after.producer_epoch - before.producer_epoch;
  bool is_valid = rise == 0;
  if (after.producer_id != before.producer_id || (is_stored_decision(before) && before.next_producer_id >= 0)) {
    const bool is_announced = !is_stored_decision(before) || after.producer_id == before.next_producer_id;
    is_valid =
        is_stored_idle(after) && is_announced && before.producer_epoch >= marker_only_epoch - 1 && after.producer_epoch == 0;
  } else if (is_stored_decision(after) && after.client_transaction_version >= 2) {
    is_valid = rise == 1;
  } else if (state == StoredState::empty || state == StoredState::prepare_abort) {
    is_valid = rise == 0 || rise == 1;
  }
  if (state == StoredState::empty || state == StoredState::ongoing) is_valid &= after.producer_epoch != marker_only_epoch;
  check_.expect(is_valid, "epoch", {.item = id},
                "the transactional id '{}' goes from producer {} with epoch {} in {} to producer {} with epoch {} in {}", id,
                before.producer_id, before.producer_epoch, stored_state_name(before), after.producer_id, after.producer_epoch,
                stored_state_name(after));
}

void TransactionMonitor::check_markers(const std::string& id, const Transaction& decision) {
  // Only a coordinator that has lost state decides with an outdated epoch. Leaders reject its markers, and it gives them up.
  const Marker marker = marker_of_decision(decision.value);
  const Producer producer{marker.producer_id, marker.epoch};
  const auto added =
      decision.value.client_transaction_version >= 2 ? added_.lower_bound(producer) : added_.upper_bound(producer);
  const auto decided = decided_.upper_bound({marker.producer_id, marker.epoch, true});
  const bool is_outdated = (added != added_.end() && added->first.first == marker.producer_id) ||
                           (decided != decided_.end() && decided->first.producer_id == marker.producer_id);
  for (const auto& [topic, index] : std::exchange(decided_[marker], {})) {
    if (is_outdated && check_.during({}).skips("marker_missing", state_log_subject(decision.log))) continue;
    const auto fenced = fencing_epochs_.find({marker.producer_id, {topic, index}});
    if (fenced != fencing_epochs_.end() && fenced->second > marker.epoch) continue;
    const Subject subject{.topic = topic, .partition = index, .item = id};
    if (check_.during(decision.stored).skips("marker_missing", subject)) continue;
    check_.expect(deleted_topics_.contains(topic), "marker_missing", subject,
                  "the transaction of '{}' completes without a committed marker in {}/{}", id, topic, index);
  }
}

// ---- partitions ----

std::optional<TransactionMonitor::UndecidedEnd> TransactionMonitor::batch_appended(NodeId leader, const Partition& partition,
                                                                                   ByteView bytes, Instant now) {
  protocol::RecordBatchView batch;
  if (!protocol::BatchCursor{bytes}.next(batch)) return std::nullopt;
  if (!batch.is_control()) {
    records_appended(leader, partition, {batch.producer_id().value(), batch.producer_epoch().value()}, now);
    return std::nullopt;
  }
  protocol::Compressor compressor;
  ByteBuffer scratch;
  auto records = protocol::RecordReader::open(batch, compressor, scratch, stored_batch_bytes_max);
  protocol::RecordView record;
  if (!records || !records->next(record)) return std::nullopt;
  const bool commit = protocol::control_type_of(record) == protocol::ControlType::commit;
  // The end of a mirror aborts the source's transactions without a coordinator, and gives the highest coordinator epoch.
  const ByteView value = record.value.value_or(ByteView{});
  if (!commit && value.size() == 6 && load_be<std::int32_t>(value.data() + 2) == INT32_MAX &&
      !producer_logs_.contains(batch.producer_id().value()))
    return std::nullopt;
  return marker_appended(leader, partition, {batch.producer_id().value(), batch.producer_epoch().value(), commit},
                         batch.next_offset());
}

std::optional<TransactionMonitor::UndecidedEnd> TransactionMonitor::unobserved_batch_appended(const Partition& partition,
                                                                                              ByteView bytes, Instant now) {
  protocol::RecordBatchView batch;
  if (!protocol::BatchCursor{bytes}.next(batch) || !batch.is_transactional()) return std::nullopt;
  const Producer producer{batch.producer_id().value(), batch.producer_epoch().value()};
  if (!batch.is_control()) {
    opened_.try_emplace({producer, partition}, now);
    return std::nullopt;
  }
  const auto open = opened_.extract({producer, partition});
  return open.empty() ? std::nullopt : std::optional{UndecidedEnd{.producer = producer, .opened = open.mapped()}};
}

// The transaction need not be open any more: a deposed leader may append after its end.
void TransactionMonitor::records_appended(NodeId leader, const Partition& partition, const Producer& producer, Instant now) {
  opened_.try_emplace({producer, partition}, now);
  if (skips(producer.first)) return (void)released_[producer].insert(partition);
  // The old protocol keeps the epoch, so these records may belong to a later transaction than the released one.
  if (const auto ongoing = ongoing_epochs_.find(producer.first);
      ongoing != ongoing_epochs_.end() && ongoing->second == producer.second)
    released_[producer].erase(partition);
  const auto added = added_.find(producer);
  check_.expect(added != added_.end() && added->second.contains(partition), "partition_not_added",
                {.topic = partition.first, .partition = partition.second, .server = leader},
                "broker {} appends a transactional batch of producer {} with epoch {} to {}/{}, but no committed state adds "
                "that partition",
                leader, producer.first, producer.second, partition.first, partition.second);
}

std::optional<TransactionMonitor::UndecidedEnd> TransactionMonitor::marker_appended(NodeId leader, const Partition& partition,
                                                                                    const Marker& marker, Offset end) {
  const auto decision = decided_.find(marker);
  const Producer producer{marker.producer_id, marker.epoch};
  // A leader may abort a transaction by itself once the coordinator has completed or lost it.
  // Its marker has the transaction's epoch, or the next one.
  for (const Producer& aborted : {producer, Producer{marker.producer_id, marker.epoch - 1}}) {
    const auto released = released_.find(aborted);
    if (marker.commit || decision != decided_.end() || released == released_.end() || !released->second.contains(partition))
      continue;
    if (aborted != producer && opened_.contains({producer, partition})) continue;  // it would end a later transaction
    opened_.erase({aborted, partition});
    fencing_epochs_[{marker.producer_id, partition}] = marker.epoch;
    return std::nullopt;
  }
  const bool is_unknown = skips(marker.producer_id);
  if (!is_unknown) {
    check_.expect(decision != decided_.end(), "undecided_marker",
                  {.topic = partition.first, .partition = partition.second, .server = leader},
                  "broker {} writes {} marker for producer {} with epoch {} to {}/{}, but no such decision is committed",
                  leader, std::string_view{marker.commit ? "a commit" : "an abort"}, marker.producer_id, marker.epoch,
                  partition.first, partition.second);
  }
  uncommitted_.push_back({leader, partition, marker, end});
  const auto open = opened_.extract({producer, partition});
  if (open.empty() || (!is_unknown && (decision == decided_.end() || decision->second.contains(partition))))
    return std::nullopt;
  return UndecidedEnd{.producer = producer, .opened = open.mapped()};
}

void TransactionMonitor::partition_committed(NodeId leader, std::string_view topic, std::int32_t index, Offset end) {
  if (check_.has_waivers() && topic != protocol::transaction_state_topic_name)
    check_.list().waivers().close(transaction_log_unobserved_waiver, {.topic = topic, .partition = index}, check_.list().now());
  std::erase_if(uncommitted_, [&](const UncommittedMarker& one) {
    if (one.leader != leader || one.partition.second != index || one.end > end || one.partition.first != topic) return false;
    if (const auto lacking = decided_.find(one.marker); lacking != decided_.end()) lacking->second.erase(one.partition);
    return true;
  });
}

void TransactionMonitor::leader_unobserved(const Partition& partition, LeaderEpoch epoch) {
  if (partition.first == protocol::transaction_state_topic_name) {
    logs_[partition.second].lose_track(epoch);
    release_all(partition.second);
  }
  if (!logs_.empty()) waive(partition, "has a damaged leader");
}

void TransactionMonitor::topic_deleted(std::string_view topic) {
  deleted_topics_.emplace(topic);
  if (topic != protocol::transaction_state_topic_name) return;
  for (auto& [index, log] : logs_) {
    log.lose_track(no_epoch);
    release_all(index);
    waive({std::string{topic}, index}, "was deleted");
  }
}

}  // namespace squall::scenarios
