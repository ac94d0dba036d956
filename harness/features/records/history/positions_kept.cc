#include <fmt/format.h>

#include "harness/verdict/check.h"

namespace squall::scenarios {
namespace {

// What a consumer has read was committed: whoever leads later has it too, and the log ends behind it. Only deletion may
// overtake a consumer.
class PositionsKept final : public Check {
 public:
  PositionsKept() : Check("positions_kept", "The log end never falls below a position that a consumer has reached.") {}

  void on_read(const History&, const ReadBatch& batch) override {
    if (!batch.records.empty()) count();
  }

  void on_thrown_out(const History& history, const ThrownOut& consumer) override {
    const PartitionHistory& partition = history.partition(consumer.partition);
    if (consumer.position < 0 || consumer.log_start < 0) return;
    count();
    // A fault that is excused may have cost what it had read, also while the answer was on its way; deletion moves the start
    // past it.
    if (partition.excused(consumer.begun, consumer.position - 1) ||
        std::max(consumer.log_start, partition.highest_log_start()) > consumer.position) {
      return;
    }
    violated(consumer.at, fmt::format("a consumer of {} had read up to offset {}, which then was out of range; the log "
                                      "starts at {}",
                                      partition.name(), consumer.position, consumer.log_start));
  }
};

}  // namespace

std::unique_ptr<Check> positions_kept() { return std::make_unique<PositionsKept>(); }

}  // namespace squall::scenarios
