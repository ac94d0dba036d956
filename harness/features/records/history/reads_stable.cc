#include <fmt/format.h>

#include "harness/verdict/check.h"

namespace squall::scenarios {
namespace {

class ReadsStable final : public Check {
 public:
  ReadsStable() : Check("reads_stable", "The record at an offset never changes after it has been read, until it is deleted.") {}

  void on_read(const History& history, const ReadBatch& batch) override {
    const PartitionHistory& partition = history.partition(batch.partition);
    for (const ObservedRecord& record : batch.records) {
      const Slot slot = partition.slot(record.offset);
      if ((slot.flags & Slot::read) == 0 || record.state != TagState::intact) continue;
      count();
      if (slot.same(record.tag.client, record.tag.sequence)) continue;
      violated(batch.at, fmt::format("{} was read before, but now {} is at that offset",
                                     describe(partition, slot.client, slot.sequence, record.offset),
                                     describe(partition, record.tag.client, record.tag.sequence, record.offset)));
      return;
    }
  }

  void at_end(const History& history, Instant at) override {
    for (PartitionId id = 0; id < history.size(); ++id) {
      const PartitionHistory& partition = history.partition(id);
      for (std::int64_t offset = partition.first_required(partition.deletable_below(), true); offset < partition.end();
           offset = partition.first_required(partition.same_flags_end(offset), true)) {
        const Slot slot = partition.slot(offset);
        if ((slot.flags & Slot::read) == 0) continue;
        const auto records = static_cast<std::uint64_t>(partition.same_flags_end(offset) - offset);
        count(records);
        if ((slot.flags & Slot::swept) != 0) continue;
        violated(at, fmt::format("{} had been read and is missing from the final read",
                                 describe(partition, slot.client, slot.sequence, offset)));
        break;
      }
    }
  }
};

}  // namespace

std::unique_ptr<Check> reads_stable() { return std::make_unique<ReadsStable>(); }

}  // namespace squall::scenarios
