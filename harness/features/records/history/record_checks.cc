#include "harness/features/records/history/record_checks.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::scenarios {
namespace {

const CheckInfo acknowledged_survive_check{"acknowledged_survive", CheckKind::safety, Listed::always,
                                           "An acknowledged record is never lost."};
const CheckInfo no_duplicates_check{"no_duplicates", CheckKind::safety, Listed::always,
                                    "A record from an idempotent producer appears only once in its partition."};
const CheckInfo order_kept_check{
    "order_kept", CheckKind::safety, Listed::always,
    "Records from an idempotent producer appear in their partition in the order in which they were sent."};
const CheckInfo bytes_intact_check{"bytes_intact", CheckKind::safety, Listed::always,
                                   "A record is read with exactly the bytes that were sent."};
const CheckInfo nothing_invented_check{"nothing_invented", CheckKind::safety, Listed::always,
                                       "Only records that were sent to a partition are read from it."};
const CheckInfo reads_stable_check{"reads_stable", CheckKind::safety, Listed::always,
                                   "The record at an offset never changes after it has been read, until it is deleted."};
const CheckInfo offsets_dense_check{"offsets_dense", CheckKind::safety, Listed::always,
                                    "The offsets of a partition are consecutive, with no gaps or repeats."};
const CheckInfo watermarks_monotonic_check{
    "watermarks_monotonic", CheckKind::safety, Listed::always,
    "The high watermark and the log start offset never decrease, and no record outside that range is read."};
const CheckInfo timestamps_kept_check{"timestamps_kept", CheckKind::safety, Listed::always,
                                      "A record keeps the timestamp that its producer gave it."};
const CheckInfo positions_kept_check{"positions_kept", CheckKind::safety, Listed::always,
                                     "The log end never falls below a position that a consumer has reached."};

RecordRun run_at(const Slot& slot, std::int64_t offset, std::int64_t count) {
  return {offset, count, slot.client, slot.sequence};
}

RecordRun without_first(const RecordRun& run, std::int64_t count) {
  return {run.offset < 0 ? run.offset : run.offset + count, run.count - count, run.client,
          run.sequence + static_cast<std::uint64_t>(count)};
}

// One check on one observation of a partition. It makes one comparison per record, and stops at the first violation.
class RecordCheck {
 public:
  RecordCheck(const Check& check, const PartitionHistory& partition) : check_{check}, partition_{partition} {}

  // `describe(index)` is the message for that record of the run.
  template <class Describe>
  void expect(bool holds, std::string_view code, const RecordRun& run, const Describe& describe) {
    holds ? pass(code, run) : compare_in_parts(code, run, describe);
  }
  void pass(std::string_view code, const RecordRun& run) {
    check_.has_waivers() ? compare_in_parts(code, run, nullptr) : check_.pass(code, {}, static_cast<std::uint64_t>(run.count));
  }
  [[nodiscard]] std::string name(const RecordRun& run, std::int64_t index) const {
    const RecordRun record = without_first(run, index);
    return describe(partition_, record.client, record.sequence, record.offset);
  }

 private:
  [[nodiscard]] Subject subject_of(const RecordRun& run) const {
    Subject subject = partition_.subject(run.offset < 0 ? SubjectRange{} : SubjectRange{run.offset, run.offset + run.count});
    const auto sequence = static_cast<std::int64_t>(run.sequence);
    subject.producer = run.client;
    subject.sequences = {sequence, sequence + run.count};
    return subject;
  }

  // Divides the run where a waiver begins or ends. Without `describe` the property holds.
  void compare_in_parts(std::string_view code, const RecordRun& run, const std::function<std::string(std::int64_t)>& describe) {
    const WaiverLedger& ledger = check_.list().waivers();
    for (std::int64_t index = 0; index < run.count && !has_failed_;) {
      RecordRun part = without_first(run, index);
      if (part.count > 1) {
        const Subject rest = subject_of(part);
        part.count = ledger.next_boundary(check_.info(), rest, &Subject::sequences) - rest.sequences.from;
        if (part.offset >= 0)
          part.count = std::min(part.count, ledger.next_boundary(check_.info(), rest, &Subject::offsets) - part.offset);
      }
      const auto count = static_cast<std::uint64_t>(part.count);
      const std::uint64_t violations = check_.violations();
      describe ? check_.fail(code, subject_of(part), describe(index), count) : check_.pass(code, subject_of(part), count);
      has_failed_ = check_.violations() > violations;
      index += part.count;
    }
  }

  Check check_;
  const PartitionHistory& partition_;
  bool has_failed_ = false;
};

// Visits the guaranteed records in [from, to) that have `flag`, unless they may have been deleted or compacted.
template <class Visit>
void visit_required(const PartitionHistory& partition, std::uint8_t flag, SubjectRange range, bool is_final,
                    const Visit& visit) {
  const std::int64_t to = std::min(range.to, partition.end());
  for (std::int64_t offset = std::max(range.from, partition.deletable_below()); offset < to;) {
    offset = partition.first_required(offset, is_final);
    const std::int64_t end = std::min(partition.slot_run_end(offset), to);
    const Slot slot = partition.slot(offset);
    if (offset < to && (slot.flags & flag) != 0) visit(run_at(slot, offset, end - offset), slot);
    offset = end;
  }
}

// The checks on one read.
struct ReadChecks {
  CheckList& list;
  const History& history;
  const ReadBatch& batch;
  std::span<const ReadRun> runs;
  const PartitionHistory& partition = history.partition(batch.partition);

  [[nodiscard]] Check timed(const CheckInfo& info) const { return Check{list, info}.during(batch.begun, batch.at); }

  void acknowledged_survive() const {
    RecordCheck check{timed(acknowledged_survive_check), partition};
    std::int64_t next = batch.session->position;
    for (const ReadRun& run : runs) {
      if (next >= 0 && run.offset > next) {
        visit_required(partition, Slot::acknowledged, {next, run.offset}, false, [&](const RecordRun& skipped, const Slot&) {
          check.expect(false, "skipped", skipped, [&](std::int64_t at) {
            return fmt::format("{} was acknowledged, but a consumer skipped from offset {} to {}", check.name(skipped, at),
                               next, run.offset);
          });
        });
      }
      next = run.offset + run.count;
      if ((run.slot.flags & Slot::acknowledged) == 0) continue;
      const bool is_outside = run.first->state == TagState::outside;
      const bool holds = run.first->state == TagState::damaged || (!is_outside && run.slot.same(run.client, run.sequence));
      const RecordRun known = run_at(run.slot, run.offset, run.count);
      check.expect(holds, "replaced", known, [&](std::int64_t at) {
        return fmt::format("{} was acknowledged, but a consumer found {} there", check.name(known, at),
                           is_outside ? "a record that no workload sent" : check.name(run, at));
      });
    }
  }

  void no_duplicates() const {
    RecordCheck check{timed(no_duplicates_check), partition};
    for (const ReadRun& run : runs) {
      if (!run.is_sent_here() || !partition.is_idempotent(run.client)) continue;
      for (std::int64_t index = 0; index < run.count; ++index) {
        RecordRun record = without_first(run, index);
        record.count = 1;
        const std::int64_t seen = partition.seen_at(record.client, record.sequence);
        check.expect(
            seen < partition.producers_unknown_below() || seen == record.offset, "duplicate", record, [&](std::int64_t) {
              return fmt::format("{} is also at offset {}, though its producer is idempotent", check.name(record, 0), seen);
            });
      }
    }
  }

  void order_kept() const {
    RecordCheck check{timed(order_kept_check), partition};
    auto& last = batch.session->last;
    for (const ReadRun& run : runs) {
      if (!run.is_sent_here() || !partition.is_idempotent(run.client)) continue;
      auto before = std::ranges::find(last, run.client, &ReadSession::Last::client);
      if (before == last.end()) {
        before = last.insert(before, {run.client, 0});
      } else {
        const bool holds = run.sequence >= before->sequence || partition.order_excused(run.client, run.sequence);
        check.expect(holds, "reordered", {run.offset, 1, run.client, run.sequence}, [&](std::int64_t) {
          return fmt::format("{} was read after the later record {} of the same producer", check.name(run, 0),
                             before->sequence);
        });
      }
      check.pass("reordered", without_first(run, 1));
      before->sequence = without_first(run, run.count - 1).sequence;
    }
  }

  void bytes_intact() const {
    RecordCheck check{timed(bytes_intact_check), partition};
    for (const ReadRun& run : runs) {
      check.expect(run.first->state != TagState::damaged, "changed_bytes", run, [&](std::int64_t) {
        return fmt::format("the record at offset {} of {} was read with bytes that no producer sent", run.offset,
                           partition.name());
      });
    }
  }

  void nothing_invented() const {
    RecordCheck check{timed(nothing_invented_check), partition};
    for (const ReadRun& run : runs) {
      if (run.first->state != TagState::intact) continue;
      check.expect(!run.first->foreign, "never_sent", run, [&](std::int64_t) {
        const PartitionId source = run.first->tag.partition;
        return fmt::format(
            "the record at offset {} of {} was never sent there: it is tagged as record {} of client {}, sent to {}",
            run.offset, partition.name(), run.sequence, run.client + 1,
            source < history.size() ? history.partition(source).name() : "nowhere");
      });
    }
  }

  void reads_stable() const {
    RecordCheck check{timed(reads_stable_check), partition};
    for (const ReadRun& run : runs) {
      if ((run.slot.flags & Slot::read) == 0 || run.first->state != TagState::intact) continue;
      const RecordRun known = run_at(run.slot, run.offset, run.count);
      check.expect(run.slot.same(run.client, run.sequence), "replaced", known, [&](std::int64_t at) {
        return fmt::format("{} was read before, but now {} is at that offset", check.name(known, at), check.name(run, at));
      });
    }
  }

  void offsets_dense() const {
    RecordCheck check{timed(offsets_dense_check), partition};
    std::int64_t next = batch.session->position;
    for (const ReadRun& run : runs) {
      const bool follows = next >= 0 && (run.offset == next || (run.offset > next && partition.has_gaps()));
      if (next >= 0 && !follows) {
        check.expect(false, run.offset < next ? "repeat" : "gap", {run.offset, 1, run.client, run.sequence}, [&](std::int64_t) {
          return fmt::format("a consumer of {} was at offset {} and received offset {}", partition.name(), next, run.offset);
        });
      }
      check.pass("gap", without_first(run, follows ? 0 : 1));
      next = run.offset + run.count;
    }
  }

  void watermarks_monotonic() const {
    const Check check = timed(watermarks_monotonic_check);
    const ReadSession& session = *batch.session;
    const auto rises = [&](std::string_view code, std::string_view what, std::int64_t before, std::int64_t now) {
      if (now < 0) return;
      check.expect(now >= before, code, partition.subject({now, std::max(before, now + 1)}),
                   [&] { return fmt::format("the {} of {} went back from {} to {}", what, partition.name(), before, now); });
    };
    rises("high_watermark_fell", "high watermark", session.high_watermark, batch.high_watermark);
    rises("log_start_fell", "log start", session.log_start, batch.log_start);
    if (runs.empty()) return;
    const std::int64_t first = batch.records.front().offset;
    const std::int64_t last = batch.records.back().offset;
    if (batch.high_watermark >= 0 && last >= batch.high_watermark && !history.has_stale_high_watermarks()) {
      check.fail(
          "above_high_watermark", partition.subject({last, last + 1}),
          fmt::format("offset {} of {} was read, but the high watermark is {}", last, partition.name(), batch.high_watermark));
    }
    if (partition.deleted(batch.begun, first)) {
      check.fail(
          "deleted_record_read", partition.subject({first, first + 1}),
          fmt::format("offset {} of {} was read after DeleteRecords of it had been acknowledged", first, partition.name()));
    }
  }

  void timestamps_kept() const {
    RecordCheck check{timed(timestamps_kept_check), partition};
    for (const ReadRun& run : runs) {
      if (!batch.create_time || run.first->state != TagState::intact) continue;
      const ObservedRecord* const end = run.first + run.count;
      const auto* const wrong =
          std::find_if(run.first, end, [](const auto& one) { return one.timestamp_ms != one.tag.timestamp_ms; });
      check.expect(wrong == end, "changed_timestamp", run, [&](std::int64_t) {
        return fmt::format("{} was sent with timestamp {} and read with {}", check.name(run, wrong - run.first),
                           wrong->tag.timestamp_ms, wrong->timestamp_ms);
      });
    }
  }
};

}  // namespace

void check_acknowledgement(CheckList& list, const PartitionHistory& partition, const AckedBatch& batch) {
  RecordCheck check{Check{list, acknowledged_survive_check}.during(batch.sent, batch.at), partition};
  RecordRun rest{batch.base_offset, batch.count, batch.client, batch.first_sequence};
  while (rest.count > 0 && rest.offset < partition.end()) {
    const Slot slot = partition.slot(rest.offset);
    const RecordRun known = run_at(slot, rest.offset, std::min(rest.count, partition.slot_run_end(rest.offset) - rest.offset));
    if (slot.known()) {
      check.expect(slot.same(rest.client, rest.sequence), "offset_reused", known, [&](std::int64_t at) {
        return fmt::format("{} was acknowledged, but {} is at that offset", check.name(rest, at), check.name(known, at));
      });
    }
    rest = without_first(rest, known.count);
  }
}

void check_positions(CheckList& list, const History& history, const ReadBatch& batch, std::span<const ReadRun> runs) {
  const ReadChecks checks{list, history, batch, runs};
  checks.acknowledged_survive();
  checks.no_duplicates();
  checks.order_kept();
  checks.bytes_intact();
  checks.nothing_invented();
  checks.reads_stable();
  checks.offsets_dense();
  checks.watermarks_monotonic();
  checks.timestamps_kept();
  if (runs.empty()) return;
  checks.timed(positions_kept_check).pass("out_of_range", checks.partition.subject({runs[0].offset, runs[0].offset + 1}));
}

void check_contents(CheckList& list, const History& history, const ReadBatch& batch, std::span<const ReadRun> runs) {
  const ReadChecks checks{list, history, batch, runs};
  checks.bytes_intact();
  checks.nothing_invented();
}

// A consumer reads only committed records, so every later leader has them. Only deletion may overtake it.
void check_out_of_range(CheckList& list, const PartitionHistory& partition, const ThrownOut& consumer) {
  if (consumer.position < 0 || consumer.log_start < 0) return;
  const Check check = Check{list, positions_kept_check}.during(consumer.begun, consumer.at);
  check.expect(partition.excused(consumer.begun, consumer.position - 1) ||
                   std::max(consumer.log_start, partition.highest_log_start()) > consumer.position,
               "out_of_range", partition.subject({consumer.position - 1, consumer.position}),
               "a consumer of {} had read up to offset {}, which then was out of range; the log starts at {}", partition.name(),
               consumer.position, consumer.log_start);
}

void check_final_read(CheckList& list, const History& history, Instant at) {
  for (const std::uint8_t flag : {Slot::acknowledged, Slot::read}) {
    const Check timed = Check{list, flag == Slot::read ? reads_stable_check : acknowledged_survive_check}.at(at);
    for (PartitionId id = 0; id < history.size(); ++id) {
      const PartitionHistory& partition = history.partition(id);
      RecordCheck check{timed, partition};
      visit_required(partition, flag, {}, true, [&](const RecordRun& run, const Slot& slot) {
        check.expect((slot.flags & Slot::swept) != 0, "missing", run, [&](std::int64_t index) {
          const std::int64_t more = partition.compacted_keys() == nullptr ? run.count - index - 1 : 0;
          return fmt::format("{} {} and is missing from the final read{}", check.name(run, index),
                             flag == Slot::read ? "had been read" : "was acknowledged",
                             more > 0 ? fmt::format(", and at least {} more of {}", more, partition.name()) : "");
        });
      });
    }
  }
}

}  // namespace squall::scenarios
