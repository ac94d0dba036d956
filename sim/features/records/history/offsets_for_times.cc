// Compared with every record that had been acknowledged when the look-up was asked. A record that lay there all the while must
// not be passed over; the record that is answered must have the timestamp that was answered, and not lie below the log start.
//
// Kafka's leaders hold no lease: a deposed leader responds from its own log until it learns of its successor. Its "no offset"
// therefore covers only the records that were acknowledged before the successor began to lead. An offset that it does return
// is below its high watermark, and is checked in full.
#include <fmt/format.h>

#include <algorithm>

#include "sim/features/records/history/record_checks.h"

namespace squall::scenarios {

const CheckInfo offsets_for_times_check{"offsets_for_times", CheckKind::safety, Listed::always,
                                        "ListOffsets by timestamp returns the first record at or after that timestamp."};

void check_time_lookup(CheckList& list, const PartitionHistory& partition, const TimeLookup& lookup) {
  if (!lookup.create_time) return;
  const Check check = Check{list, offsets_for_times_check}.during(lookup.begun, lookup.at);
  const auto fail = [&](std::string_view code, std::int64_t offset, std::string_view why) {
    check.fail(code, partition.subject({offset, offset + 1}),
               fmt::format("ListOffsets for {} at timestamp {} returned {}, {}", partition.name(), lookup.wanted_ms,
                           lookup.offset < 0 ? "no offset" : fmt::format("offset {}", lookup.offset), why));
  };
  if (const std::int64_t offset = lookup.offset; offset >= 0) {
    if (lookup.timestamp_ms < lookup.wanted_ms)
      return fail("too_early", offset, fmt::format("whose timestamp is {}", lookup.timestamp_ms));
    if (lookup.one_leader && offset < lookup.start_before)
      return fail("below_log_start", offset, fmt::format("but the log starts at {}", lookup.start_before));
    const Slot slot = partition.slot(offset);
    const std::int64_t sent_ms = slot.known() ? partition.timestamp_ms(slot.client, slot.sequence) : -1;
    if (sent_ms >= 0 && sent_ms != lookup.timestamp_ms) {
      return fail("wrong_timestamp", offset,
                  fmt::format("with timestamp {}, but {} was sent with {}", lookup.timestamp_ms,
                              describe(partition, slot.client, slot.sequence, offset), sent_ms));
    }
    check.pass("wrong_timestamp", partition.subject({offset, offset + 1}));
  }
  const Instant deposed = lookup.offset < 0 ? partition.superseded_at(lookup.leader_epoch) : end_of_time;
  const std::int64_t end = std::min({partition.acknowledged_until(std::min(lookup.begun, deposed)), partition.end(),
                                     lookup.offset < 0 ? INT64_MAX : lookup.offset});
  const std::int64_t start = lookup.one_leader ? lookup.start_after : partition.highest_log_start();
  for (std::int64_t offset = std::max(start, lookup.start_after); offset < end; ++offset) {
    const Slot slot = partition.slot(offset);
    if (!slot.known() || partition.first_required(offset) != offset) continue;
    const std::int64_t sent_ms = partition.timestamp_ms(slot.client, slot.sequence);
    if (sent_ms >= lookup.wanted_ms)
      return fail("too_late", offset,
                  fmt::format("but {} has {}", describe(partition, slot.client, slot.sequence, offset), sent_ms));
    check.pass("too_late", partition.subject({offset, offset + 1}));
    // The records of a preloaded batch have one timestamp.
    const std::int64_t step = partition.is_preloader(slot.client) ? partition.preload().batch_records : 1;
    offset += step - 1 - offset % step;
  }
}

}  // namespace squall::scenarios
