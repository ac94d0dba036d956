#include "core/log/producers/producer_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::log {
namespace {

constexpr std::int32_t sequence_max = std::numeric_limits<std::int32_t>::max();

AppendError refused(LogError code, std::string message) { return {code, std::move(message), {}}; }

// What a check must know of a producer: its entry, as the batches checked before would have changed it.
struct Known {
  ProducerEpoch epoch = no_producer_epoch;
  std::int32_t last_sequence = no_sequence;
  bool in_transaction = false;
};

std::expected<void, AppendError> check_one(const ProducerBatch& batch, const Known& known, AppendOrigin origin) {
  if (origin == AppendOrigin::replication) return {};
  if (batch.producer_epoch < known.epoch) {
    return std::unexpected(refused(
        LogError::invalid_producer_epoch,
        fmt::format("producer {} has epoch {}, and wrote with {}", batch.producer_id, known.epoch, batch.producer_epoch)));
  }
  if (origin == AppendOrigin::client && known.epoch != no_producer_epoch) {
    const std::int32_t wanted = batch.producer_epoch == known.epoch ? next_sequence(known.last_sequence) : 0;
    if (batch.first_sequence != wanted) {
      return std::unexpected(refused(LogError::out_of_order_sequence,
                                     fmt::format("producer {} epoch {}: sequence {} is next, and {} came", batch.producer_id,
                                                 batch.producer_epoch, wanted, batch.first_sequence)));
    }
  }
  if (known.in_transaction && !batch.transactional) {
    return std::unexpected(refused(LogError::invalid_transaction_state,
                                   fmt::format("producer {} wrote outside its open transaction", batch.producer_id)));
  }
  return {};
}

}  // namespace

std::int64_t last_seen_when_loaded(std::int64_t timestamp_ms, std::int64_t now_ms) {
  return timestamp_ms < 0 ? now_ms : std::min(timestamp_ms, now_ms);
}

std::int32_t next_sequence(std::int32_t sequence) { return sequence == sequence_max ? 0 : sequence + 1; }

std::int32_t KeptBatch::first_sequence() const {
  if (last_sequence >= offset_delta) return last_sequence - offset_delta;
  reached<"log: the sequence numbers of a batch wrap">();
  return sequence_max - (offset_delta - last_sequence) + 1;
}

void ProducerEntry::keep(const KeptBatch& batch) {
  if (count_ == batches_.size()) {
    std::move(batches_.begin() + 1, batches_.end(), batches_.begin());
    --count_;
  }
  batches_[count_++] = batch;
}

std::optional<KeptBatch> ProducerStateManager::find_duplicate(const ProducerBatch& batch) const {
  const ProducerEntry* entry = find(batch.producer_id);
  if (entry == nullptr || entry->producer_epoch != batch.producer_epoch) return std::nullopt;
  for (const KeptBatch& kept : entry->batches()) {
    if (kept.last_sequence == batch.last_sequence && kept.first_sequence() == batch.first_sequence) return kept;
  }
  return std::nullopt;
}

std::expected<void, AppendError> ProducerStateManager::check(std::span<const ProducerBatch> batches,
                                                             AppendOrigin origin) const {
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const ProducerBatch& batch = batches[i];
    Known known;
    if (const ProducerEntry* entry = find(batch.producer_id)) {
      known = {entry->producer_epoch, entry->last_sequence(), entry->current_txn_first_offset != no_offset};
    }
    for (std::size_t before = 0; before < i; ++before) {
      if (batches[before].producer_id != batch.producer_id) continue;
      known = {batches[before].producer_epoch, batches[before].last_sequence,
               known.in_transaction || batches[before].transactional};
    }
    if (auto checked = check_one(batch, known, origin); !checked) return checked;
    if (origin != AppendOrigin::client || known.epoch != no_producer_epoch) continue;
    // No producer can have been forgotten here, so this batch has overtaken the first one (KAFKA-15591).
    if (end_ == Offset{0} && !has_predecessor_ && batch.first_sequence > 0) {
      reached<"log: a first sequence above 0 on a partition that was never written">();
      return std::unexpected(
          refused(LogError::out_of_order_sequence,
                  fmt::format("producer {} epoch {}: the partition was never written, so its first sequence must be 0, not {}",
                              batch.producer_id, batch.producer_epoch, batch.first_sequence)));
    }
    // Otherwise an unknown producer may start at any sequence, but must not overtake a batch that it will retry.
    const auto attempt = verifications_->find(batch.producer_id);
    if (attempt != verifications_->end() && attempt->second.epoch == batch.producer_epoch &&
        batch.first_sequence > attempt->second.lowest_sequence) {
      return std::unexpected(refused(LogError::out_of_order_sequence,
                                     fmt::format("producer {} epoch {}: sequence {} is next, and {} came", batch.producer_id,
                                                 batch.producer_epoch, attempt->second.lowest_sequence, batch.first_sequence)));
    }
  }
  return {};
}

std::expected<void, AppendError> ProducerStateManager::check(const TransactionMarker& marker, AppendOrigin origin,
                                                             bool bumps_epoch) const {
  const ProducerEntry* entry = find(marker.producer_id);
  if (entry == nullptr || origin == AppendOrigin::replication) return {};
  if (marker.producer_epoch < entry->producer_epoch) {
    return std::unexpected(
        refused(LogError::invalid_producer_epoch, fmt::format("producer {} has epoch {}, and its marker {}", marker.producer_id,
                                                              entry->producer_epoch, marker.producer_epoch)));
  }
  // In the marker's own epoch only a later transaction can be open. Without one, the marker is a harmless retry (KAFKA-19999).
  // The highest epoch cannot be bumped.
  if (bumps_epoch && marker.producer_epoch == entry->producer_epoch && entry->current_txn_first_offset != no_offset &&
      marker.producer_epoch.value() != std::numeric_limits<std::int16_t>::max()) {
    reached<"log: a late marker would end the producer's next transaction">();
    return std::unexpected(refused(LogError::invalid_producer_epoch,
                                   fmt::format("producer {} has begun a new transaction in epoch {}, which is the marker's",
                                               marker.producer_id, marker.producer_epoch)));
  }
  if (marker.coordinator_epoch < entry->coordinator_epoch) {
    return std::unexpected(
        refused(LogError::coordinator_fenced,
                fmt::format("coordinator epoch {} was seen, and {} came", entry->coordinator_epoch, marker.coordinator_epoch)));
  }
  return {};
}

bool ProducerStateManager::has_open_transaction(const ProducerBatch& batch) const {
  const ProducerEntry* entry = find(batch.producer_id);
  return entry != nullptr && entry->producer_epoch == batch.producer_epoch && entry->current_txn_first_offset != no_offset;
}

std::expected<VerificationGuard, LogError> ProducerStateManager::begin_verification(const ProducerBatch& batch,
                                                                                    bool bumps_epoch, std::int64_t now_ms) {
  const ProducerEntry* entry = find(batch.producer_id);
  if (entry != nullptr && batch.producer_epoch < entry->producer_epoch)
    return std::unexpected(LogError::invalid_producer_epoch);
  if (has_open_transaction(batch)) return VerificationGuard::none;
  Verification& verification = verifications_.change()[batch.producer_id];
  if (verification.guard == VerificationGuard::none) verification.guard = VerificationGuard{++last_guard_};
  verification.began_ms = now_ms;
  if (batch.producer_epoch > verification.epoch) {
    verification.epoch = batch.producer_epoch;
    verification.lowest_sequence = batch.first_sequence;
    verification.bumps_epoch = bumps_epoch;
  } else if (batch.producer_epoch == verification.epoch) {
    verification.lowest_sequence = std::min(verification.lowest_sequence, batch.first_sequence);
  }
  SQUALL_ASSERT(verification.guard != VerificationGuard::none, "a pending verification has a guard");
  return verification.guard;
}

std::expected<void, AppendError> ProducerStateManager::check_verified(const ProducerBatch& batch,
                                                                      VerificationGuard guard) const {
  if (has_open_transaction(batch)) return {};
  const ProducerEntry* entry = find(batch.producer_id);
  if (entry != nullptr && batch.producer_epoch < entry->producer_epoch) {
    return std::unexpected(
        refused(LogError::invalid_producer_epoch, fmt::format("producer {} has epoch {}, and wrote with {}", batch.producer_id,
                                                              entry->producer_epoch, batch.producer_epoch)));
  }
  const auto found = verifications_->find(batch.producer_id);
  if (found == verifications_->end() || found->second.guard != guard) {
    reached<"log: a transaction ends between the verification of a write and its append">();
    return std::unexpected(refused(LogError::invalid_transaction_state, "The record is not part of an ongoing transaction."));
  }
  // An unknown producer may normally start at any sequence. But a batch must not overtake one whose verification failed, and
  // under version 2 every transaction starts at 0.
  const std::int32_t first = found->second.bumps_epoch ? 0 : found->second.lowest_sequence;
  if (entry == nullptr && batch.first_sequence > first) {
    reached<"log: a transactional batch overtakes one that was not verified">();
    return std::unexpected(refused(LogError::out_of_order_sequence,
                                   fmt::format("producer {} epoch {}: sequence {} is next, and {} came", batch.producer_id,
                                               batch.producer_epoch, first, batch.first_sequence)));
  }
  return {};
}

void ProducerStateManager::update(const ProducerBatch& batch, std::int64_t now_ms) {
  SQUALL_ASSERT(batch.producer_id > no_producer && batch.last_offset >= batch.first_offset, "a producer's batch has offsets");
  ProducerEntry& entry = producers_.change()[batch.producer_id];
  const bool was_unknown = entry.producer_id == no_producer;
  entry.producer_id = batch.producer_id;
  if (entry.producer_epoch != batch.producer_epoch) {
    entry.producer_epoch = batch.producer_epoch;
    entry.clear();
  }
  entry.keep({batch.last_sequence, batch.last_offset, static_cast<std::int32_t>(batch.last_offset - batch.first_offset),
              batch.timestamp_ms});
  entry.last_timestamp_ms = batch.timestamp_ms;
  entry.last_seen_ms = now_ms;
  if ((batch.transactional || was_unknown) && !verifications_->empty()) verifications_.change().erase(batch.producer_id);
  if (batch.transactional && entry.current_txn_first_offset == no_offset) {
    entry.current_txn_first_offset = batch.first_offset;
    entry.txn_began_ms = now_ms;
    open_transactions_.change().emplace(batch.first_offset, batch.producer_id);
  }
}

std::optional<CompletedTransaction> ProducerStateManager::update(const TransactionMarker& marker, std::int64_t now_ms) {
  // Under version 2, a marker has the epoch of the next transaction, whose verification may have begun.
  if (const auto found = verifications_->find(marker.producer_id);
      found != verifications_->end() && !(found->second.bumps_epoch && found->second.epoch == marker.producer_epoch)) {
    verifications_.change().erase(marker.producer_id);
  }
  ProducerEntry& entry = producers_.change()[marker.producer_id];
  entry.producer_id = marker.producer_id;
  if (entry.producer_epoch != marker.producer_epoch) {
    entry.producer_epoch = marker.producer_epoch;
    entry.clear();
  }
  entry.coordinator_epoch = std::max(entry.coordinator_epoch, marker.coordinator_epoch);  // never back (KAFKA-9144)
  entry.last_timestamp_ms = marker.timestamp_ms;
  entry.last_seen_ms = now_ms;
  if (entry.current_txn_first_offset == no_offset) return std::nullopt;
  const CompletedTransaction completed{marker.producer_id, entry.current_txn_first_offset, marker.offset, !marker.commit};
  open_transactions_.change().erase(entry.current_txn_first_offset);
  unreplicated_.change().emplace(entry.current_txn_first_offset, marker.offset);
  entry.current_txn_first_offset = no_offset;
  SQUALL_ASSERT(!unreplicated_->empty() && unreplicated_->begin()->first <= completed.first_offset,
                "a transaction is unstable until its marker is committed");
  return completed;
}

void ProducerStateManager::forget_producers() {
  if (producers_->empty()) return;
  std::erase_if(producers_.change(), [](const auto& item) { return item.second.current_txn_first_offset == no_offset; });
}

void ProducerStateManager::set_end(Offset end) {
  SQUALL_ASSERT(end >= end_, "producer state only moves forward");
  end_ = end;
}

std::optional<Offset> ProducerStateManager::first_unstable_offset() const {
  std::optional<Offset> first;
  if (!open_transactions_->empty()) first = open_transactions_->begin()->first;
  if (!unreplicated_->empty()) {
    const Offset ended = unreplicated_->begin()->first;
    first = first ? std::min(*first, ended) : ended;
  }
  return first;
}

Offset ProducerStateManager::last_stable_offset_after(const CompletedTransaction& completed) const {
  for (const auto& [first, producer] : *open_transactions_) {
    if (producer != completed.producer_id) return first;
  }
  return completed.last_offset + 1;
}

void ProducerStateManager::on_high_watermark(Offset high_watermark) {
  if (unreplicated_->empty()) return;
  std::erase_if(unreplicated_.change(), [&](const auto& ended) { return ended.second < high_watermark; });
}

void ProducerStateManager::on_log_start(Offset log_start) {
  end_ = std::max(end_, log_start);
  if (unreplicated_->empty()) return;
  std::erase_if(unreplicated_.change(), [&](const auto& ended) { return ended.second < log_start; });
}

std::size_t ProducerStateManager::remove_expired(std::int64_t now_ms, std::int64_t expiration_ms) {
  const std::size_t before = producers_->size();
  (void)remove_expired(now_ms, expiration_ms, no_producer, before);
  return before - producers_->size();
}

std::optional<ProducerId> ProducerStateManager::remove_expired(std::int64_t now_ms, std::int64_t expiration_ms, ProducerId from,
                                                               std::size_t count) {
  constexpr std::int64_t grace_ms = 600'000;  // five times the default of delivery.timeout.ms
  if (from == no_producer && !verifications_->empty()) {
    std::erase_if(verifications_.change(), [&](const auto& item) { return now_ms - item.second.began_ms >= grace_ms; });
  }
  const bool in_grace = reset_ms_ >= 0 && now_ms - reset_ms_ < std::min(expiration_ms, grace_ms);
  if (producers_->empty() || in_grace) return std::nullopt;
  const auto has_expired = [&](const auto& item) {
    const ProducerEntry& entry = item.second;
    return entry.current_txn_first_offset == no_offset && now_ms - entry.last_seen_ms >= expiration_ms;
  };
  auto& all = producers_.change();
  auto at = all.lower_bound(from);
  for (; at != all.end() && count > 0; --count) at = has_expired(*at) ? all.erase(at) : std::next(at);
  return at == all.end() ? std::nullopt : std::optional{at->first};
}

ProducerStateManager ProducerStateManager::replace(ProducerStateManager loaded) {
  loaded.last_guard_ = last_guard_;
  loaded.has_predecessor_ = has_predecessor_;
  return std::exchange(*this, std::move(loaded));
}

void ProducerStateManager::reset(std::span<const ProducerEntry> entries, Offset end, std::int64_t now_ms) {
  producers_.reset();
  open_transactions_.reset();
  unreplicated_.reset();
  verifications_.reset();
  end_ = end;
  reset_ms_ = now_ms;
  for (const ProducerEntry& entry : entries) restore(entry, now_ms);
}

void ProducerStateManager::restore(const ProducerEntry& entry, std::int64_t now_ms) {
  ProducerEntry& placed = producers_.change()[entry.producer_id] = entry;
  placed.txn_began_ms = placed.last_seen_ms = last_seen_when_loaded(entry.last_timestamp_ms, now_ms);
  if (entry.current_txn_first_offset != no_offset) {
    open_transactions_.change().emplace(entry.current_txn_first_offset, entry.producer_id);
  }
}

const ProducerEntry* ProducerStateManager::find(ProducerId producer) const {
  const auto found = producers_->find(producer);
  return found == producers_->end() ? nullptr : &found->second;
}

void ProducerStateManager::check_invariants() const {
  for (const auto& [id, entry] : *producers_) check_entry(id, entry);
  check_open_transactions();
}

void ProducerStateManager::check_entry(ProducerId id, const ProducerEntry& entry) const {
  SQUALL_ASSERT(id == entry.producer_id && id > no_producer, "an entry lies under its producer's id");
  Offset last = no_offset;
  for (const KeptBatch& kept : entry.batches()) {
    SQUALL_ASSERT(kept.last_offset > last, "the kept batches have rising offsets");
    last = kept.last_offset;
  }
  const auto open = open_transactions_->find(entry.current_txn_first_offset);
  SQUALL_ASSERT(entry.current_txn_first_offset == no_offset || (open != open_transactions_->end() && open->second == id),
                "an open transaction is known by its first offset");
}

void ProducerStateManager::check_open_transactions() const {
  for (const auto& [first, producer] : *open_transactions_) {
    const ProducerEntry* entry = find(producer);
    SQUALL_ASSERT(entry != nullptr && entry->current_txn_first_offset == first, "an open transaction has its producer");
  }
}

}  // namespace squall::log
