#include "broker/link/mirror/mirror_replica.h"

#include <fmt/format.h>

#include <utility>

#include "runtime/events.h"

namespace squall::broker {

MirrorLog MirrorReplica::log() const {
  const log::Log& own = partition->log();
  const Offset end = own.log_end_offset();
  // After a crash, the latest epoch may be one whose batches were lost.
  return {.start = own.log_start_offset(),
          .end = end,
          .high_watermark = own.high_watermark(),
          .last_epoch = own.log_start_offset() < end ? own.epoch_at(end - 1) : own.latest_epoch(),
          .is_being_written = partition->is_being_written()};
}

void MirrorReplica::announce(MirrorContext& context) {
  if (core.has_report()) context.report_due.notify_all();
  if (core.failure().empty() || std::exchange(has_announced, true)) return;
  context.world.emit(runtime::EventName::mirror_failed,
                     {{"partition", log::directory_name(partition->name())}, {"reason", core.failure()}});
}

std::string MirrorReplica::apply(MirrorContext& context, const MirrorEffects& effects, MutableBytes records) {
  announce(context);
  const Offset end = partition->log().log_end_offset();
  std::expected<void, log::LogError> done;
  if (effects.restart_at) {
    if (end > Offset{0}) {
      context.world.emit(
          runtime::EventName::mirror_skipped,
          {{"partition", log::directory_name(partition->name())}, {"from", end.value()}, {"to", effects.restart_at->value()}});
    }
    done = partition->restart_mirror_at(*effects.restart_at);
  }
  if (effects.append_bytes > 0) done = partition->append_mirrored(records.first(effects.append_bytes));
  // The source's log start frees space on a nearly full disk.
  if ((done || done.error() == log::LogError::no_space) && effects.log_start && is_live()) {
    if (const auto advanced = partition->advance_mirror_start(*effects.log_start); !advanced) done = advanced;
  }
  if (done) return effects.problem;
  core.write_failed(context.world.now());
  return fmt::format("the source's batches from offset {} cannot be stored: {}", end.value(), to_string(done.error()));
}

}  // namespace squall::broker
