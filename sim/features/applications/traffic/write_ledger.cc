#include "sim/features/applications/traffic/write_ledger.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::scenarios {
namespace {

// A client may give up on a request, and retry it, without closing its connection.
constexpr Duration retry_possible_after = std::chrono::milliseconds{200};
constexpr std::size_t ledger_prune_entries_min = 1'024;

}  // namespace

std::uint32_t WriteLedger::writer_of(const SentBatch& batch) {
  auto found =
      std::ranges::find_if(writers_, [&](const Writer& one) { return one.client == batch.client && one.acks == batch.acks; });
  if (found == writers_.end()) found = writers_.insert(found, {.client = batch.client, .acks = batch.acks});
  return static_cast<std::uint32_t>(found - writers_.begin());
}

// A producer without a connection sends nothing while its records wait. Their timestamps tell since when.
Instant WriteLedger::estimate_creation(const Writer& writer, const SentBatch& batch, Instant now) {
  const std::int64_t timestamp_ms = batch.records.front().timestamp_ms;
  if (!writer.lost_connection || writer.acked_timestamp_ms < 0 || timestamp_ms < writer.acked_timestamp_ms) return now;
  const std::int64_t later_ms = timestamp_ms - writer.acked_timestamp_ms;
  if (later_ms >= to_ms(now - writer.acked_batch_sent)) return now;
  return std::max(writer.acked_at, writer.acked_batch_sent + std::chrono::milliseconds{later_ms});
}

RetryChains::Carrier WriteLedger::carrier_of(std::uint64_t serial, const InFlight& flight) {
  return {flight.batch.client, serial, flight.sent, flight.batch.is_idempotent};
}

std::uint64_t WriteLedger::timed_digest(std::uint64_t content, std::int64_t timestamp_ms) {
  return content ^ static_cast<std::uint64_t>(timestamp_ms);
}

std::uint64_t WriteLedger::sent(SentBatch batch, Instant now) {
  SQUALL_ASSERT(!batch.records.empty(), "a batch has records");
  const std::uint64_t serial = next_serial_++;
  const std::uint32_t writer_index = writer_of(batch);
  if (batch.acks == 0) {
    for (const SentRecord& record : batch.records) unconfirmed_.push_back({record.content, writer_index, now});
    load_ = {load_.records + std::ssize(batch.records), load_.bytes + batch.value_bytes};
    return serial;
  }
  for (auto old = in_flight_.lower_bound(first_fresh_serial_);
       old != in_flight_.end() && now - old->second.sent >= retry_possible_after; ++old) {
    put_in_doubt(old->first, old->second);
    first_fresh_serial_ = old->first + 1;
  }
  Writer& writer = writers_[writer_index];
  const Instant created = estimate_creation(writer, batch, now);
  if (!writer.waiting_since) writer.waiting_since = created;
  ++writer.in_flight;
  InFlight& flight = in_flight_[serial] = {std::move(batch), writer_index, now, created};
  if ((by_content_.empty() && by_content_and_time_.empty()) || flight.batch.transaction != 0) return serial;
  const RetryChains::Carrier carrier = carrier_of(serial, flight);
  for (const SentRecord& record : flight.batch.records) {
    (void)by_content_.sent(record.content, carrier);
    const auto first = by_content_and_time_.sent(timed_digest(record.content, record.timestamp_ms), carrier);
    if (first) flight.first_sent = std::min(flight.first_sent, *first);
  }
  return serial;
}

// A transaction that is aborted and repeated writes its records again by design.
void WriteLedger::put_in_doubt(std::uint64_t serial, InFlight& flight) {
  if (std::exchange(flight.in_doubt, true) || flight.batch.transaction != 0) return;
  const RetryChains::Carrier carrier = carrier_of(serial, flight);
  for (const SentRecord& record : flight.batch.records) {
    by_content_.in_doubt(record.content, carrier);
    by_content_and_time_.in_doubt(timed_digest(record.content, record.timestamp_ms), carrier);
  }
}

WriteLedger::Acknowledged WriteLedger::acknowledged(std::uint64_t serial, std::int64_t base_offset, Instant now) {
  const auto entry = in_flight_.extract(serial);
  SQUALL_ASSERT(!entry.empty(), "a batch completes once");
  const InFlight& flight = entry.mapped();
  const SentBatch& batch = flight.batch;
  const Load load{std::ssize(batch.records), batch.value_bytes};
  load_ = {load_.records + load.records, load_.bytes + load.bytes};

  Writer& writer = writers_[flight.writer];
  if (writer.waiting_since) outages_.add(*writer.waiting_since, now);
  writer.waiting_since = --writer.in_flight > 0 ? std::optional{now} : std::nullopt;
  writer.acked_at = now;
  writer.acked_batch_sent = flight.sent;
  writer.acked_timestamp_ms = batch.records.back().timestamp_ms;
  writer.connection = batch.connection;
  writer.lost_connection = false;

  if (batch.is_idempotent) first_batches_.try_emplace(batch.producer, FirstBatch{batch.sequence, serial});
  if (!unacked_.empty()) {
    for (const SentRecord& record : batch.records) unacked_.erase(record.content);
  }
  if (base_offset >= 0 && base_offset <= traffic_offset_max) {
    acked_.push_back({base_offset, digests_.size(), static_cast<std::int32_t>(load.records), flight.writer, batch.transaction,
                      now, serial, now - flight.first_sent >= retry_possible_after, batch.producer, batch.sequence});
    const RetryChains::Carrier carrier = carrier_of(serial, flight);
    std::int64_t offset = base_offset;
    for (const SentRecord& record : batch.records) {
      digests_.push_back(static_cast<std::uint32_t>(record.content));
      by_content_.acknowledged(record.content, carrier, offset);
      by_content_and_time_.acknowledged(timed_digest(record.content, record.timestamp_ms), carrier, offset++);
    }
  }
  return {load, now - flight.first_sent};
}

void WriteLedger::failed(std::uint64_t serial, bool is_final, Instant now) {
  auto entry = in_flight_.extract(serial);
  SQUALL_ASSERT(!entry.empty(), "a batch completes once");
  put_in_doubt(serial, entry.mapped());
  const SentBatch& batch = entry.mapped().batch;
  for (const SentRecord& record : batch.records) {
    if (unacked_.size() == RetryChains::chains_max && !unacked_.contains(record.content)) continue;
    unacked_[record.content] = {batch.client,   entry.mapped().sent, serial,  batch.producer,
                                batch.sequence, batch.transaction,   is_final};
  }
  Writer& writer = writers_[entry.mapped().writer];
  --writer.in_flight;
  writer.failed_at = now;
}

void WriteLedger::disconnected(TrafficConnectionId connection) {
  for (Writer& writer : writers_) writer.lost_connection = writer.lost_connection || writer.connection == connection;
}

void WriteLedger::log_starts_at(std::int64_t offset, const CommittedTransactions& committed) {
  if (offset <= 0 || digests_.size() + unconfirmed_.size() < std::max(prune_at_, ledger_prune_entries_min)) return;
  forget_below(offset, committed);
  undecided_ += std::ssize(std::exchange(unconfirmed_, {}));
  prune_at_ = 2 * digests_.size();
}

void WriteLedger::topic_deleted(const CommittedTransactions& committed) {
  forget_below(INT64_MAX, committed);
  unconfirmed_.clear();
  unacked_.clear();
  first_batches_.clear();
  by_content_ = {};
  by_content_and_time_ = {};
}

void WriteLedger::forget_below(std::int64_t offset, const CommittedTransactions& committed) {
  find_losses(offset, {}, INT64_MAX, committed, pruned_losses_);
  std::erase_if(acked_, [&](const AckedBatch& batch) { return batch.base + batch.count <= offset; });
  std::size_t kept = 0;
  for (AckedBatch& batch : acked_) {
    const std::size_t from = std::exchange(batch.first_digest, kept);
    for (std::size_t at = 0; at < static_cast<std::size_t>(batch.count); ++at) digests_[kept++] = digests_[from + at];
  }
  digests_.resize(kept);
}

}  // namespace squall::scenarios
