// The accessors of Log, which answer for an idle log without creating its state.
#include "core/log/log.h"

#include <algorithm>
#include <utility>

#include "core/log/partition/log_state.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

const ProducerStateManager no_producers{};
const std::string no_quarantine_reason;

}  // namespace

std::shared_ptr<const IdleLog::Topic> shared_idle_topic(const IdleLog::Topic& topic) {
  std::shared_ptr<const IdleLog::Topic> last = topic.dir->last_idle_topic.lock();
  if (last != nullptr && last->id == topic.id && last->config == topic.config) return last;
  last = std::make_shared<const IdleLog::Topic>(topic);
  topic.dir->last_idle_topic = last;
  return last;
}

Log::Log(std::unique_ptr<LogState> state) : state_{std::move(state)}, partition_{state_->partition} {}
Log::Log(TopicPartition partition, IdleLog idle) : partition_{std::move(partition)}, idle_{std::move(idle)} {}
Log::~Log() = default;

LogState& Log::create_state() const {
  const auto& [dir, id, config] = *idle_.topic;
  state_ = std::make_unique<LogState>(dir->world(), dir, partition_, dir->path() + "/" + directory_name(partition_), config);
  state_->topic_id = id;
  state_->lacks_files = true;
  state_->closed = idle_.is_closed;
  state_->flushes_exclusively = idle_.flushes_exclusively;
  state_->epochs_dirty = idle_.epoch != no_epoch && state_->epochs.assign(idle_.epoch, Offset{0});
  if (idle_.expects_earlier_producers) state_->producers.expect_earlier_producers();
  return *state_;
}

std::expected<void, LogError> Log::idle_usable() const {
  if (!dir().online()) return std::unexpected(LogError::storage_error);
  if (idle_.is_closed) return std::unexpected(LogError::not_found);
  return {};
}

LogDir& Log::dir() const { return state_ ? *state_->dir : *idle_.topic->dir; }
const TopicPartition& Log::partition() const { return partition_; }
Uuid Log::topic_id() const { return state_ ? state_->topic_id : idle_.topic->id; }
const std::string& Log::path() const { return state().path; }
Uuid Log::directory_id() const { return dir().directory_id; }
const LogConfig& Log::config() const { return state_ ? *state_->config : *idle_.topic->config; }
LogConfigRef Log::shared_config() const { return state_ ? state_->config : idle_.topic->config; }

void Log::set_config(LogConfigRef config) {
  if (!state_) {
    idle_.topic = shared_idle_topic({.dir = idle_.topic->dir, .id = idle_.topic->id, .config = std::move(config)});
    return;
  }
  state_->config = std::move(config);
  state_->notify_cleaner();
}

bool Log::lacks_files() const { return !state_ || state_->lacks_files; }
bool Log::quarantined() const { return state_ && state_->quarantined; }
bool Log::is_offline() const { return quarantined() || !dir().online(); }
const std::string& Log::quarantined_why() const { return state_ ? *state_->quarantined_why : no_quarantine_reason; }
Offset Log::log_start_offset() const { return state_ ? state_->first_offset() : Offset{0}; }
Offset Log::local_log_start_offset() const { return state_ ? state_->log_start : Offset{0}; }
Offset Log::log_end_offset() const { return state_ ? state_->log_end : Offset{0}; }
Offset Log::high_watermark() const { return state_ ? state_->high_watermark : Offset{0}; }
Offset Log::last_stable_offset() const { return state_ ? state_->last_stable() : Offset{0}; }
Offset Log::recovery_point() const { return state_ ? state_->recovery_point : Offset{0}; }
Offset Log::policy_end_offset() const { return state_ ? state_->policy_end : Offset{0}; }
Offset Log::copied_end() const { return state_ ? std::max(state_->copied_end, state_->log_start) : Offset{0}; }
std::size_t Log::segment_count() const { return state_ ? state_->segments.size() : 0; }
std::uint64_t Log::swap_count() const { return state_ ? state_->swaps + state_->truncations : 0; }
LeaderEpoch Log::latest_epoch() const { return state_ ? state_->epochs.latest() : idle_.epoch; }

LeaderEpoch Log::epoch_at(Offset offset) const {
  if (!state_) return offset < Offset{0} ? no_epoch : idle_.epoch;
  return state_->epochs.at(offset);
}

std::vector<EpochStart> Log::leader_epochs() const {
  if (!state_) return idle_.epoch == no_epoch ? std::vector<EpochStart>{} : std::vector{EpochStart{idle_.epoch, Offset{0}}};
  const auto entries = state_->epochs.entries();
  return {entries.begin(), entries.end()};
}

EpochEnd Log::end_offset_for_epoch(LeaderEpoch epoch) const {
  if (!state_)
    return epoch == no_epoch || idle_.epoch == no_epoch || epoch > idle_.epoch ? EpochEnd{} : EpochEnd{epoch, Offset{0}};
  return state_->epochs.end_offset_for(epoch, state_->log_end);
}

const ProducerStateManager& Log::producers() const { return state_ ? state_->producers : no_producers; }

void Log::expect_earlier_producers() {
  idle_.expects_earlier_producers = true;
  if (state_) state_->producers.expect_earlier_producers();
}

std::uint64_t Log::size_bytes() const {
  if (!state_) return 0;
  std::uint64_t bytes = 0;
  for (const auto& segment : state_->segments) bytes += segment->size();
  return bytes;
}

Offset Log::update_high_watermark(Offset offset) {
  if (!state_) return Offset{0};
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
