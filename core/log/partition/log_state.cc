#include "core/log/partition/log_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/log/cleaner/cleaner.h"
#include "core/runtime/events.h"

namespace squall::log {

namespace {
constexpr std::size_t sealed_indexes_kept = 4;
}

LogState::LogState(runtime::World& its_world, std::shared_ptr<LogDir> its_dir, TopicPartition its_partition,
                   std::string its_path, LogConfigRef its_config)
    : world{its_world},
      dir{std::move(its_dir)},
      partition{std::move(its_partition)},
      path{std::move(its_path)},
      config{std::move(its_config)},
      writing{its_world},
      swapping{its_world},
      flushed{its_world},
      background{its_world} {}

LogState::~LogState() {
  if (quarantined) --dir->quarantined_logs;
  dir->remove(*this);
}

std::shared_ptr<Segment> LogState::segment_of(Offset offset) const {
  const auto after = std::ranges::upper_bound(segments, offset, {}, [](const auto& segment) { return segment->base_offset(); });
  return after == segments.begin() ? nullptr : *std::prev(after);
}

Offset LogState::last_stable() const {
  if (needs_replay) return first_offset();
  if (frozen_stable != no_offset) return std::max(frozen_stable, first_offset());
  if (producers.all_stable()) return high_watermark;
  return std::min(high_watermark, std::max(*producers.first_unstable_offset(), first_offset()));
}

Offset LogState::durable_point() const {
  if (quarantined) return recovery_point;  // its indexes do not matter: nothing of it is used
  Offset point = tail_gap == nullptr ? recovery_point : std::min(recovery_point, tail_gap->recovery_point);
  for (auto segment = segments.rbegin(); segment != segments.rend(); ++segment) {
    if (segment == segments.rbegin()) continue;  // the active one is always checked
    if ((*segment)->has_unsynced_indexes() && !(*segment)->integrity.is_recorded)
      point = std::min(point, (*segment)->base_offset());
  }
  return point;
}

std::expected<void, LogError> LogState::usable() const {
  if (!dir->online() || quarantined) return std::unexpected(LogError::storage_error);
  if (closed) return std::unexpected(LogError::not_found);
  return {};
}

void LogState::quarantine(Offset at, std::string_view reason) {
  if (!std::exchange(quarantined, true)) ++dir->quarantined_logs;
  quarantined_why.change() = fmt::format("corrupt at offset {}: {}", at.value(), reason);
  world.emit(runtime::EventName::log_quarantined, {{"partition", name()}, {"at", at.value()}, {"reason", reason}});
}

std::unexpected<LogError> LogState::failed(runtime::IoError error, std::string_view what) {
  if (removed && error == runtime::IoError::not_found) return std::unexpected(LogError::not_found);
  return std::unexpected(dir->fail(error, what));
}

std::unexpected<LogError> LogState::failed(const SegmentError& error, std::string_view what) {
  if (error.code == LogError::storage_error) return failed(error.io, what);
  return std::unexpected(error.code);
}

void LogState::on_failure() { flushed.notify_all(); }

void LogState::used(const std::shared_ptr<Segment>& segment) {
  if (!segment->sealed() || segment->is_deleted() || !segment->has_indexes_loaded()) return;
  not_in_use(segment);
  auto& in_memory = indexes_in_memory.change();
  in_memory.push_back(segment);
  if (in_memory.size() > sealed_indexes_kept) {
    in_memory.front()->drop_indexes();
    in_memory.erase(in_memory.begin());
  }
}

void LogState::not_in_use(const std::shared_ptr<Segment>& segment) {
  if (!indexes_in_memory->empty()) std::erase(indexes_in_memory.change(), segment);
}

void LogState::notify_cleaner() const {
  if (needs_cleaner(*this) && dir->on_cleanable) dir->on_cleanable();
}

void LogState::check_invariants() const {
  SQUALL_ASSERT(!segments.empty(), "a log has an active segment");
  SQUALL_ASSERT(log_start <= high_watermark && high_watermark <= log_end, "log start <= high watermark <= log end");
  SQUALL_ASSERT(recovery_point <= log_end, "nothing beyond the log end is flushed");
  SQUALL_ASSERT(!active().sealed(), "the last segment is active");
  SQUALL_ASSERT(active().base_offset() <= log_end, "the active segment begins at or below the log end");
  SQUALL_ASSERT(policy_end <= log_end, "the flush policy covers only existing records");
  SQUALL_ASSERT(copied_end <= log_end, "only existing records count as uploaded");
  SQUALL_ASSERT(segments.front()->base_offset() <= log_start, "the segments cover the local log start");
  SQUALL_ASSERT(truncating || segments.size() == 1 || segments[segments.size() - 2]->base_offset() < active().base_offset(),
                "the active segment starts after its predecessor");
}

}  // namespace squall::log
