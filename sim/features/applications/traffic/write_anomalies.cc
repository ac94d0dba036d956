// Finds reordered, resent and missing records by comparing a WriteLedger with the final log.
#include <algorithm>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "sim/features/applications/traffic/resends.h"

namespace squall::scenarios {

// Only the first copy of a record counts. Records without a key count as one key.
void WriteLedger::report_reordering(const std::string& name, std::span<const Stored> stored, FindingLog& findings) const {
  if (by_content_.empty() && by_content_and_time_.empty()) return;
  const bool needs_time = repeats_content(stored);
  struct Newest {
    std::uint64_t serial = 0;  // of its first attempt
    std::int64_t offset = 0;
  };
  std::map<std::pair<std::size_t, std::optional<std::uint64_t>>, Newest> by_client_and_key;
  std::set<const RetryChains::Chain*> seen;  // only for look-up
  for (const Stored& one : stored) {
    const RetryChains::Chain* const chain = chain_of(*one.record, needs_time);
    if (chain == nullptr ? one.acked == nullptr : (is_stranger(one, *chain) || !seen.insert(chain).second)) continue;
    const ClientActivity& client = chain == nullptr ? *writers_[one.acked->writer].client : *chain->first.client;
    const std::uint64_t serial = chain == nullptr ? one.acked->serial : chain->first.serial;
    Newest& newest = by_client_and_key[{client.number, one.record->key}];
    if (serial >= newest.serial) {
      newest = {serial, one.record->offset.value()};
    } else if (chain != nullptr) {
      findings.add(FindingKind::reordered_by_retry, client, 1, chain->first.sent,
                   fmt::format("{}: the record at offset {} was first sent before that at offset {}{}", name,
                               one.record->offset.value(), newest.offset, one.record->key ? ", which has the same key" : ""),
                   "enable.idempotence=true, or max.in.flight.requests.per.connection=1");
    }
  }
}

void WriteLedger::list_copies(std::span<const Stored> stored, const std::set<std::int64_t>& retried, std::size_t partition,
                              std::vector<StoredCopy>& keyed, std::vector<StoredCopy>& keyless) const {
  std::int64_t log_time = -1;
  for (const auto& [record, is_visible, acked] : stored) {
    if (!is_visible || retried.contains(record->offset.value())) continue;
    log_time = std::max(log_time, record->timestamp_ms);
    StoredCopy copy{record->content, partition, record->offset.value(), log_time};
    if (acked != nullptr) {
      copy.client = writers_[acked->writer].client;
      copy.acked_at = acked->at;
      copy.batch = acked->serial;
      copy.was_slow = acked->was_slow;
    }
    (record->key ? keyed : keyless).push_back(copy);
  }
}

void WriteLedger::report_unacked(const std::string& name, std::span<const Stored> stored,
                                 const CommittedTransactions& committed, FindingLog& findings) const {
  std::map<std::uint64_t, Unacked> missing = unacked_;
  for (const Stored& one : stored) missing.erase(one.record->content);
  std::map<std::uint64_t, std::pair<Unacked, std::int64_t>> batches;  // with their records, by serial
  for (const auto& [content, one] : missing) ++batches.try_emplace(one.serial, one, 0).first->second.second;
  for (const auto& [serial, entry] : batches) {
    const auto& [batch, records] = entry;
    if (batch.transaction != 0 && !committed[batch.transaction]) continue;
    const auto first = first_batches_.find(batch.producer);
    // A crash explains only a batch that the client could still have retried.
    const auto has_moved_on = [&](const Writer& one) {
      return one.client == batch.client && one.acked_batch_sent >= batch.sent + std::chrono::seconds{10};
    };
    if (first != first_batches_.end() && batch.sequence < first->second.sequence) {
      // A client that tried the batch again, or got a final error, knows that it failed.
      const bool is_silent = !batch.is_final && serial < first->second.serial && !batch.client->has_crashed();
      findings.add(FindingKind::sequence_skipped, *batch.client, records, batch.sent,
                   fmt::format("{}: sequence {} of producer {} failed and is not in the log, but sequence {} was acknowledged",
                               name, batch.sequence, batch.producer.first, first->second.sequence),
                   "max.in.flight.requests.per.connection", is_silent);
    } else if (!batch.client->has_crashed() || std::ranges::any_of(writers_, has_moved_on)) {
      findings.add(FindingKind::writes_abandoned, *batch.client, records, batch.sent,
                   fmt::format("{}: the log lacks {} of a Produce request that failed or got no response", name,
                               counted(records, "record")),
                   "delivery results; flush() before the exit; retries and delivery.timeout.ms");
    }
  }
}

}  // namespace squall::scenarios
