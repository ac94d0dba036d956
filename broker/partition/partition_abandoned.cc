// Aborts a transaction that will never get a marker, for example after a loss in __transaction_state.
#include <fmt/format.h>

#include <algorithm>

#include "broker/partition/partition.h"
#include "core/base/reached.h"
#include "core/log/damage/segment_salvage.h"
#include "core/log/partition/append_group.h"
#include "core/runtime/events.h"

namespace squall::broker {

std::expected<void, log::LogError> Partition::abort_abandoned(const log::ProducerEntry& seen, ProducerEpoch marker_epoch) {
  if (!leads_ || !online()) return std::unexpected(log::LogError::storage_error);
  ByteBuffer marker = log::build_marker({.offset = Offset{0},
                                         .producer = seen.producer_id,
                                         .epoch = marker_epoch,
                                         .coordinator_epoch = std::max(seen.coordinator_epoch, 0)},
                                        no_epoch, to_ms(world_.wall_now()));
  const auto appended = append(marker, log::AppendOrigin::coordinator, {.marker_follows = seen.last_offset()});
  if (!appended) return std::unexpected(appended.error().code);
  report_abandoned(seen);
  return {};
}

void Partition::report_abandoned(const log::ProducerEntry& aborted) const {
  world_.metrics().counter("squall_broker_possible_losses_total").add();
  world_.emit(runtime::EventName::loss_possible,
              {{"partition", log::directory_name(name())},
               {"from", aborted.current_txn_first_offset.value()},
               {"reason", "marker-missing"},
               {"remedy", fmt::format("a transaction of producer {} is open here but not at its coordinator, so the broker "
                                      "aborts it; if it was committed, compare the other partitions that it wrote to",
                                      aborted.producer_id.value())}});
}

// A superseded transaction would otherwise share the outcome of the new one.
void Partition::abort_superseded_transactions(log::AppendGroup& group) {
  for (log::AppendGroup::Item& item : group.items) {
    const log::VerificationGuard guard = item.rules.guard.value_or(log::VerificationGuard::none);
    if (guard == log::VerificationGuard::none || item.bytes.size() < protocol::batch_header_bytes) continue;
    const log::ProducerBatch batch = log::describe(protocol::RecordBatchView{item.bytes}, 0).producer_batch();
    const log::ProducerEntry* const entry = log_->producers().find_superseded(batch, guard);
    if (entry == nullptr) continue;
    reached<"broker: a new epoch finds an abandoned transaction">();
    const log::ProducerEntry seen = *entry;
    const auto aborted = abort_abandoned(seen, seen.producer_epoch);
    if (!aborted && log_->producers().is_open_up_to(seen.producer_id, seen.last_offset())) {
      item.rules.rejection = aborted.error();
      continue;
    }
    // Any marker invalidates the guard. It is renewed unless another marker of this producer has come meanwhile.
    const log::ProducerEntry* const after = log_->producers().find(batch.producer_id);
    if (!aborted || after == nullptr || after->producer_epoch != seen.producer_epoch) continue;
    const log::VerificationGuard renewed = log_->begin_verification(batch, false).value_or(guard);
    for (log::AppendGroup::Item& other : group.items) {
      if (other.rules.guard == guard) other.rules.guard = renewed;
    }
  }
}

}  // namespace squall::broker
