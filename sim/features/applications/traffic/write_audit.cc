// Compares a WriteLedger with the final log.
#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "sim/features/applications/traffic/resends.h"

namespace squall::scenarios {
namespace {

// Sets the cause, and dates the loss from the election that explains it.
void attribute_outside_loss(Loss& loss, std::int16_t acks, const FinalLog* log) {
  if (acks == 0) {
    loss.cause = LossCause::acks0;
    return;
  }
  if (acks == 1 && (log == nullptr || log->is_replicated)) {
    loss.cause = LossCause::acks1_truncation;
  } else if (log != nullptr) {
    loss.cause = log->storage_fault;
  }
  if (log == nullptr) return;
  // With acks=1 any election is enough.
  const auto election = std::ranges::find_if(
      log->elections, [&](const FinalLog::Election& one) { return one.at >= loss.first_acked && (one.unclean || acks == 1); });
  if (election == log->elections.end()) return;
  if (election->unclean) loss.cause = LossCause::unclean_election;
  loss.at = std::max(loss.at, election->at);
}

std::string_view setting_for_loss(LossCause cause) {
  switch (cause) {
    case LossCause::acks0:
    case LossCause::acks1_truncation: return "acks=all (kafkajs: acks: -1), with the topic's min.insync.replicas at 2 or more";
    case LossCause::unclean_election: return "the topic's unclean.leader.election.enable and min.insync.replicas";
    default: return "the topic's replication factor, min.insync.replicas and flush.messages";
  }
}

}  // namespace

// Losses of one writer that were acknowledged close together form one range.
void WriteLedger::add_loss(std::vector<WriterLoss>& losses, std::uint32_t writer, std::int64_t offset, Instant acked) {
  constexpr Duration gap_max = std::chrono::seconds{1};
  const auto last = std::find_if(losses.rbegin(), losses.rend(), [&](const WriterLoss& one) { return one.writer == writer; });
  if (last == losses.rend() || acked > last->loss.last_acked + gap_max || acked < last->loss.first_acked - gap_max) {
    losses.push_back({writer, {"", offset, offset, 1, LossCause::unexplained, acked, acked, acked}});
    return;
  }
  Loss& loss = last->loss;
  ++loss.records;
  loss.first_offset = std::min(loss.first_offset, offset);
  loss.last_offset = std::max(loss.last_offset, offset);
  loss.first_acked = std::min(loss.first_acked, acked);
  loss.at = loss.last_acked = std::max(loss.last_acked, acked);
}

// A record is lost if the log ends before its offset, or has another record there. An offset that the log lacks was deleted by
// retention or compaction. There, only a second record that was acknowledged at the same offset proves a loss.
void WriteLedger::find_losses(std::int64_t limit, std::span<Stored> stored, std::int64_t log_end,
                              const CommittedTransactions& committed, std::vector<WriterLoss>& losses) const {
  std::vector<const AckedBatch*> batches;
  for (const AckedBatch& batch : acked_) {
    if (batch.base + batch.count <= limit) batches.push_back(&batch);
  }
  stable_sort_by(batches, [](const AckedBatch* batch) { return batch->base; });
  const auto digest_at = [&](const AckedBatch& batch, std::int64_t offset) {
    return digests_[batch.first_digest + static_cast<std::size_t>(offset - batch.base)];
  };
  const auto lose = [&](const AckedBatch& batch, std::int64_t offset) {
    if (batch.transaction == 0 || committed[batch.transaction]) add_loss(losses, batch.writer, offset, batch.at);
  };
  const auto durability = [&](const AckedBatch& batch) { return std::pair{writers_[batch.writer].acks != 1, batch.at}; };
  const auto offset_of = [](const Stored& one) { return one.record->offset.value(); };
  std::set<std::pair<std::size_t, std::int64_t>> overwritten;
  const AckedBatch* furthest = nullptr;  // of the batches so far
  for (const AckedBatch* batch : batches) {
    auto next = std::ranges::lower_bound(stored, batch->base, {}, offset_of);
    for (std::int64_t offset = batch->base; offset < batch->base + batch->count; ++offset) {
      if (next != stored.end() && offset_of(*next) == offset) {
        const bool matches = static_cast<std::uint32_t>(next->record->content) == digest_at(*batch, offset);
        if (matches) next->acked = batch;
        if (!matches) lose(*batch, offset);
        ++next;
      } else if (offset >= log_end) {
        lose(*batch, offset);
      } else if (furthest != nullptr && offset < furthest->base + furthest->count &&
                 digest_at(*furthest, offset) != digest_at(*batch, offset)) {
        const AckedBatch& weaker = durability(*batch) < durability(*furthest) ? *batch : *furthest;
        if (overwritten.emplace(weaker.first_digest, offset).second) lose(weaker, offset);
      }
    }
    if (furthest == nullptr || batch->base + batch->count > furthest->base + furthest->count) furthest = batch;
  }
}

std::set<std::int64_t> WriteLedger::offsets_of_reused_sequences() const {
  std::map<std::tuple<std::pair<std::int64_t, std::int16_t>, std::int32_t, std::int64_t>, std::uint32_t> first_digests;
  std::set<std::int64_t> offsets;
  for (const AckedBatch& batch : acked_) {
    if (batch.sequence < 0) continue;
    const std::uint32_t digest = digests_[batch.first_digest];
    if (first_digests.try_emplace({batch.producer, batch.sequence, batch.base}, digest).first->second != digest)
      offsets.insert(batch.base);
  }
  return offsets;
}

std::int64_t WriteLedger::find_unconfirmed_losses(const FinalLog& log, std::span<const Stored> stored,
                                                  std::vector<WriterLoss>& losses) const {
  if (unconfirmed_.empty()) return 0;
  std::map<std::uint64_t, std::int64_t> copies;
  for (const Stored& one : stored) {
    if (one.acked == nullptr) ++copies[one.record->content];
  }
  const bool is_whole = std::ssize(stored) == log.end;
  std::int64_t undecided = 0;
  for (const Unconfirmed& record : unconfirmed_) {
    if (copies[record.content]-- > 0) continue;
    if (is_whole) {
      add_loss(losses, record.writer, -1, record.at);
    } else {
      ++undecided;
    }
  }
  return undecided;
}

// Whether the copy was acknowledged, but to no attempt of the chain.
bool WriteLedger::is_stranger(const Stored& copy, const RetryChains::Chain& chain) {
  return copy.acked != nullptr &&
         std::ranges::count(chain.attempts, copy.record->offset.value(), &RetryChains::Attempt::offset) == 0;
}

// Whether the log has equal records that retries do not account for.
bool WriteLedger::repeats_content(std::span<const Stored> stored) const {
  std::vector<std::uint64_t> contents;
  for (const Stored& one : stored) {
    const RetryChains::Chain* const chain = by_content_.retried(one.record->content);
    if (chain != nullptr && is_stranger(one, *chain)) return true;
    contents.push_back(one.record->content);
  }
  std::ranges::sort(contents);
  for (auto first = contents.begin(); first != contents.end();) {
    const auto end = std::find_if(first, contents.end(), [&](std::uint64_t one) { return one != *first; });
    const RetryChains::Chain* const chain = by_content_.retried(*first);
    if (end - first > (chain == nullptr ? 1 : std::ssize(chain->attempts))) return true;
    first = end;
  }
  return false;
}

const RetryChains::Chain* WriteLedger::chain_of(const LoggedRecord& record, bool needs_time) const {
  return needs_time ? by_content_and_time_.retried(timed_digest(record.content, record.timestamp_ms))
                    : by_content_.retried(record.content);
}

std::set<std::int64_t> WriteLedger::report_duplicates(const std::string& name, std::span<const Stored> stored,
                                                      FindingLog& findings) const {
  if (by_content_.empty() && by_content_and_time_.empty()) return {};
  const bool needs_time = repeats_content(stored);
  struct Copies {
    const RetryChains::Chain* chain = nullptr;
    std::vector<std::int64_t> offsets{};
    bool has_stranger = false;
  };
  std::vector<Copies> all;                                   // in the order of the log
  std::map<const RetryChains::Chain*, std::size_t> indexes;  // only for look-up
  for (const Stored& one : stored) {
    const RetryChains::Chain* const chain = chain_of(*one.record, needs_time);
    if (chain == nullptr) continue;
    const auto [index, is_new] = indexes.try_emplace(chain, all.size());
    Copies& copies = is_new ? all.emplace_back(Copies{chain}) : all[index->second];
    copies.offsets.push_back(one.record->offset.value());
    copies.has_stranger = copies.has_stranger || is_stranger(one, *chain);
  }
  std::set<std::int64_t> duplicates;
  for (const auto& [chain, offsets, has_stranger] : all) {
    if (has_stranger || offsets.size() < 2 || offsets.size() > chain->attempts.size()) continue;
    duplicates.insert(offsets.begin() + 1, offsets.end());
    findings.add(FindingKind::retry_duplicates, *chain->first.client, std::ssize(offsets) - 1, chain->first.sent,
                 fmt::format("{}: the record at offset {} was sent {} times, and is at offset {} too", name, offsets[0],
                             chain->attempts.size(), offsets[1]),
                 chain->first.is_idempotent
                     ? "delivery.timeout.ms (librdkafka: message.timeout.ms); idempotence does not cover a second send()"
                     : "enable.idempotence=true (kafkajs: idempotent: true)");
  }
  return duplicates;
}

void WriteLedger::report_outages(PartitionImpact& partition, Instant now, Impact& impact) const {
  OutageLog log = outages_;
  for (const Writer& writer : writers_) {
    if (writer.waiting_since) log.add(*writer.waiting_since, writer.in_flight > 0 ? now : writer.failed_at);
  }
  partition.write_outage = log.longest;
  impact.write_outage = std::max(impact.write_outage, log.longest);
  std::ranges::sort(log.listed);
  Instant listed_until{};
  for (const auto& [begin, end] : log.listed) {
    // Several clients usually see the same outage.
    if (end < listed_until + listed_outage_min && end - begin < log.longest) continue;
    impact.outages.push_back({partition.partition, OutageKind::write, begin, end});
    listed_until = end;
  }
}

void WriteLedger::report(const NamedPartition& name, const FinalLog* log, const CommittedTransactions& committed, Instant now,
                         FindingLog& findings, Impact& impact, std::vector<StoredCopy>& keyless) const {
  std::vector<StoredCopy> keyed;
  PartitionImpact partition{name.to_string(), load_};
  std::vector<WriterLoss> losses = pruned_losses_;
  std::int64_t undecided = undecided_;
  if (log == nullptr) {
    find_losses(INT64_MAX, {}, INT64_MAX, committed, losses);
    impact.complete = impact.complete && acked_.empty() && unconfirmed_.empty();
  } else {
    std::vector<Stored> stored;
    const LoggedTable table{log->batches, Offset{log->end}};
    for (const LoggedBatch& batch : log->batches) {
      const bool is_visible = !batch.is_control() && !table.is_aborted(batch);
      for (const LoggedRecord& record : batch.records) {
        if (record.offset.value() >= log->start) stored.push_back({&record, is_visible});
      }
    }
    find_losses(INT64_MAX, stored, log->end, committed, losses);
    undecided += find_unconfirmed_losses(*log, stored, losses);
    const std::set<std::int64_t> retried = report_duplicates(partition.partition, stored, findings);
    partition.duplicated = std::ssize(retried);
    list_copies(stored, retried, impact.partitions.size(), keyed, keyless);
    report_reordering(partition.partition, stored, findings);
    // Otherwise retention or compaction may have removed the records.
    if (std::ssize(stored) == log->end) report_unacked(partition.partition, stored, committed, findings);
  }
  const std::set<std::int64_t> reused = losses.empty() ? std::set<std::int64_t>{} : offsets_of_reused_sequences();
  for (auto& [writer, loss] : losses) {
    loss.partition = partition.partition;
    attribute_outside_loss(loss, writers_[writer].acks, log);
    partition.lost += loss.records;
    // With acks=all the application has done what it can, and the scenario has destroyed the data.
    const bool is_permitted =
        writers_[writer].client->source.is_known() && writers_[writer].acks < 0 && loss.cause != LossCause::unexplained;
    const bool is_reused = reused.lower_bound(loss.first_offset) != reused.upper_bound(loss.last_offset);
    ApplicationFinding& finding =
        findings.add(FindingKind::acknowledged_records_lost, *writers_[writer].client, loss.records, loss.first_acked,
                     fmt::format("{}: {} ({})", loss.partition, describe(loss),
                                 is_reused ? "its sequence number was used twice" : describe(loss.cause)),
                     is_reused ? "the version of the client library" : setting_for_loss(loss.cause), !is_permitted);
    finding.has_reused_sequence = finding.has_reused_sequence || is_reused;
    impact.losses.push_back(loss);
  }
  if (undecided > 0) {
    impact.notes.push_back(
        fmt::format("{}: {} with acks=0 may be lost or removed by retention or compaction; not counted as lost",
                    partition.partition, counted(undecided, "outside record")));
  }
  if (by_content_and_time_.overflowed() || by_content_.overflowed()) {
    impact.notes.push_back(fmt::format("{}: more than {} outside records were retried, so the duplicates are a lower bound",
                                       partition.partition, RetryChains::chains_max));
  }
  report_outages(partition, now, impact);
  impact.records_acked += load_.records;
  impact.records_failed += by_content_.count_failed([this](std::uint64_t serial) { return in_flight_.contains(serial); });
  impact.records_lost += partition.lost;
  impact.records_duplicated += partition.duplicated;
  impact.partitions.push_back(std::move(partition));
  report_resends(std::move(keyed), findings, impact);
}

}  // namespace squall::scenarios
