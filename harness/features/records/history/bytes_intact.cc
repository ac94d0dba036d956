#include <fmt/format.h>

#include "harness/verdict/check.h"

namespace squall::scenarios {
namespace {

class BytesIntact final : public Check {
 public:
  BytesIntact() : Check("bytes_intact", "A record is read with exactly the bytes that were sent.") {}

  void on_read(const History& history, const ReadBatch& batch) override {
    count(batch.records.size());
    for (const ObservedRecord& record : batch.records) {
      if (record.state != TagState::damaged) continue;
      violated(batch.at, fmt::format("the record at offset {} of {} was read with bytes that no producer sent", record.offset,
                                     history.partition(batch.partition).name()));
      return;
    }
  }
  void on_excused_read(const History& history, const ReadBatch& batch) override { on_read(history, batch); }
};

}  // namespace

std::unique_ptr<Check> bytes_intact() { return std::make_unique<BytesIntact>(); }

}  // namespace squall::scenarios
