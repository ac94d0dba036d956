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

// ---- the accessors of Log ----

Log::Log(std::unique_ptr<LogState> state) : state_{std::move(state)} {}
Log::~Log() = default;

const TopicPartition& Log::partition() const { return state_->partition; }
Uuid Log::topic_id() const { return state_->topic_id; }
const std::string& Log::path() const { return state_->path; }
Uuid Log::directory_id() const { return state_->dir->directory_id; }
const LogConfig& Log::config() const { return *state_->config; }
void Log::set_config(LogConfigRef config) {
  state_->config = std::move(config);
  state_->notify_cleaner();
}
LogConfigRef Log::shared_config() const { return state_->config; }
bool Log::lacks_files() const { return state_->lacks_files; }
bool Log::quarantined() const { return state_->quarantined; }
bool Log::is_offline() const { return state_->quarantined || !state_->dir->online(); }
const std::string& Log::quarantined_why() const { return *state_->quarantined_why; }
Offset Log::log_start_offset() const { return state_->first_offset(); }
Offset Log::log_end_offset() const { return state_->log_end; }
Offset Log::high_watermark() const { return state_->high_watermark; }
Offset Log::last_stable_offset() const { return state_->last_stable(); }
Offset Log::recovery_point() const { return state_->recovery_point; }
Offset Log::policy_end_offset() const { return state_->policy_end; }
std::size_t Log::segment_count() const { return state_->segments.size(); }
std::uint64_t Log::swap_count() const { return state_->swaps + state_->truncations; }
LeaderEpoch Log::latest_epoch() const { return state_->epochs.latest(); }
LeaderEpoch Log::epoch_at(Offset offset) const { return state_->epochs.at(offset); }
std::vector<EpochStart> Log::leader_epochs() const {
  const auto entries = state_->epochs.entries();
  return {entries.begin(), entries.end()};
}
const ProducerStateManager& Log::producers() const { return state_->producers; }

void Log::expect_earlier_producers() { state_->producers.expect_earlier_producers(); }

EpochEnd Log::end_offset_for_epoch(LeaderEpoch epoch) const { return state_->epochs.end_offset_for(epoch, state_->log_end); }

std::uint64_t Log::size_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& segment : state_->segments) bytes += segment->size();
  return bytes;
}

Offset Log::update_high_watermark(Offset offset) {
  LogState& log = *state_;
  const Offset moved = std::min(offset, log.log_end);
  if (moved > log.high_watermark) {
    log.high_watermark = moved;
    log.producers.on_high_watermark(moved);
    log.world.emit(runtime::EventName::high_watermark_moved, {{"partition", log.name()}, {"offset", moved.value()}});
  }
  return log.high_watermark;
}

}  // namespace squall::log
