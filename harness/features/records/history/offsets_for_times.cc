#include <fmt/format.h>

#include <algorithm>

#include "harness/verdict/check.h"

namespace squall::scenarios {
namespace {

// Compared with every record that had been acknowledged when the look-up was asked. A record that lay there all the while must
// not be passed over; the record that is answered must have the timestamp that was answered, and not lie below the log start.
//
// Kafka's leaders hold no lease: a deposed leader responds from its own log until it learns of its successor. Its "no offset"
// therefore covers only the records that were acknowledged before the successor began to lead. An offset that it does return
// is below its high watermark, and is checked in full.
class OffsetsForTimes final : public Check {
 public:
  OffsetsForTimes()
      : Check("offsets_for_times", "ListOffsets by timestamp returns the first record at or after that timestamp.") {}

  void on_lookup(const History& history, const TimeLookup& lookup) override {
    const PartitionHistory& partition = history.partition(lookup.partition);
    // What a fault may have cost meanwhile is not known, nor which time the broker stamped.
    if (!lookup.create_time || lookup.generation != partition.generation()) return;
    if (lookup.offset < 0 || answer_is_right(partition, lookup)) nothing_earlier(partition, lookup);
  }

 private:
  bool answer_is_right(const PartitionHistory& partition, const TimeLookup& lookup) {
    if (partition.excused(lookup.begun, lookup.offset)) return true;
    count();
    if (lookup.timestamp_ms < lookup.wanted_ms) {
      wrong(partition, lookup, fmt::format("whose timestamp is {}", lookup.timestamp_ms));
      return false;
    }
    if (lookup.one_leader && lookup.offset < lookup.start_before) {
      wrong(partition, lookup, fmt::format("but the log starts at {}", lookup.start_before));
      return false;
    }
    const Slot slot = partition.slot(lookup.offset);
    if (!slot.known()) return true;
    const std::int64_t sent_ms = partition.timestamp_ms(slot.client, slot.sequence);
    if (sent_ms == lookup.timestamp_ms || sent_ms < 0) return true;
    wrong(partition, lookup,
          fmt::format("with timestamp {}, but {} was sent with {}", lookup.timestamp_ms,
                      describe(partition, slot.client, slot.sequence, lookup.offset), sent_ms));
    return false;
  }

  void nothing_earlier(const PartitionHistory& partition, const TimeLookup& lookup) {
    const Instant deposed = lookup.offset < 0 ? partition.superseded_at(lookup.leader_epoch) : end_of_time;
    const std::int64_t acknowledged = partition.acknowledged_until(std::min(lookup.begun, deposed));
    const std::int64_t end = lookup.offset < 0 ? acknowledged : std::min(lookup.offset, acknowledged);
    const std::int64_t start = lookup.one_leader ? lookup.start_after : partition.highest_log_start();
    for (std::int64_t offset = std::max(start, lookup.start_after); offset < end; ++offset) {
      const Slot slot = partition.slot(offset);
      if (offset >= partition.end()) return;
      if (!slot.known() || partition.excused(lookup.begun, offset) || partition.first_required(offset) != offset) continue;
      count();
      const std::int64_t sent_ms = partition.timestamp_ms(slot.client, slot.sequence);
      if (sent_ms < lookup.wanted_ms) {
        // The records of a preloaded batch have one timestamp.
        const std::int64_t step = partition.is_preloader(slot.client) ? partition.preload().batch_records : 1;
        offset += step - 1 - offset % step;
        continue;
      }
      wrong(partition, lookup, fmt::format("but {} has {}", describe(partition, slot.client, slot.sequence, offset), sent_ms));
      return;
    }
  }

  void wrong(const PartitionHistory& partition, const TimeLookup& lookup, std::string_view why) {
    const std::string answer = lookup.offset < 0 ? "no offset" : fmt::format("offset {}", lookup.offset);
    violated(lookup.at, fmt::format("ListOffsets for {} at timestamp {} returned {}, {}", partition.name(), lookup.wanted_ms,
                                    answer, why));
  }
};

}  // namespace

std::unique_ptr<Check> offsets_for_times() { return std::make_unique<OffsetsForTimes>(); }

}  // namespace squall::scenarios
