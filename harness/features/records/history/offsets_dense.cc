#include <fmt/format.h>

#include "harness/verdict/check.h"

namespace squall::scenarios {
namespace {

class OffsetsDense final : public Check {
 public:
  OffsetsDense() : Check("offsets_dense", "The offsets of a partition are consecutive, with no gaps or repeats.") {}

  void on_read(const History& history, const ReadBatch& batch) override {
    std::int64_t next = batch.session->position;
    for (const ObservedRecord& record : batch.records) {
      if (next >= 0) {
        count();
        if (record.offset < next || (record.offset > next && !history.partition(batch.partition).has_gaps())) {
          violated(batch.at, fmt::format("a consumer of {} was at offset {} and received offset {}",
                                         history.partition(batch.partition).name(), next, record.offset));
          return;
        }
      }
      next = record.offset + 1;
    }
  }
};

}  // namespace

std::unique_ptr<Check> offsets_dense() { return std::make_unique<OffsetsDense>(); }

}  // namespace squall::scenarios
