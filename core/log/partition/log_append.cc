// Log::append, the first files of a log, and rolling.
#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/directory/checkpoint_text.h"
#include "core/log/files.h"
#include "core/log/partition/append_group.h"
#include "core/log/partition/exclusive_flush.h"
#include "core/log/partition/log_state.h"
#include "core/log/partition/validation.h"
#include "core/log/producers/producer_reset.h"
#include "core/log/producers/producer_snapshot.h"
#include "core/runtime/cost.h"
#include "core/runtime/events.h"
#include "core/runtime/together.h"

namespace squall::log {

using runtime::EventName;

namespace {

std::unexpected<AppendError> refuse(LogError code) {
  return std::unexpected(AppendError{code, std::string{to_string(code)}, {}});
}

// Whether the batches go to a new segment: size, age, full index, offsets beyond 2^31 from the base. Age counts in the records'
// own time, from the first batch of the segment, where they have timestamps.
SegmentResult<bool> should_roll(LogState& log, std::uint64_t bytes, std::int64_t now_ms) {
  Segment& active = log.active();
  if (!active.fits(log.appending->batches.back().last_offset)) return true;
  if (active.size() == 0) return false;
  if (active.size() + bytes > static_cast<std::uint64_t>(log.config->segment_bytes)) return true;
  if (active.index_full(*log.config)) return true;
  std::int64_t newest_ms = -1;
  for (const BatchInfo& batch : log.appending->batches) newest_ms = std::max(newest_ms, batch.max_timestamp_ms);
  const auto first_ms = active.first_timestamp();
  if (!first_ms && first_ms.error().code == LogError::corrupt_message) return true;  // a new segment is not affected
  if (!first_ms) return std::unexpected(first_ms.error());
  const std::int64_t age_ms = *first_ms >= 0 ? newest_ms - *first_ms : now_ms - log.segment_created_ms;
  if (log.config->cleanup_compact && age_ms > log.config->max_compaction_lag_ms) return true;
  return age_ms > log.config->segment_ms - log.segment_jitter_ms;
}

// A compacted leader's batches can begin after the log end. The new segment still begins at the log end where it can, so that
// recovery may take a gap between unflushed segments for a lost write.
Offset next_segment_base(const LogState& log, std::span<const BatchInfo> batches) {
  const bool fits = batches.back().last_offset - log.log_end <= std::numeric_limits<std::int32_t>::max();
  return fits ? log.log_end : std::max(log.log_end, batches.front().base_offset);
}

// The first time's offsets, if the (one) batch of a client was appended before.
std::optional<AppendInfo> duplicate_of(const LogState& log, AppendOrigin origin) {
  if (origin != AppendOrigin::client || log.appending->producer_batches.empty()) return std::nullopt;
  const auto kept = log.producers.find_duplicate(log.appending->producer_batches.front());
  if (!kept) return std::nullopt;
  SQUALL_ASSERT(log.appending->batches.size() == 1, "a duplicate does not share its result with other batches");
  AppendInfo info;
  info.first_offset = kept->first_offset();
  info.last_offset = kept->last_offset;
  info.max_timestamp_ms = kept->timestamp_ms;
  if (log.config->timestamp_type == TimestampType::log_append_time) info.log_append_time_ms = kept->timestamp_ms;
  info.log_start_offset = log.first_offset();
  info.duplicate = true;
  return info;
}

std::expected<void, AppendError> check_producers(const LogState& log, ByteView bytes, AppendOrigin origin,
                                                 const TransactionRules& rules) {
  if (rules.rejection) return refuse(*rules.rejection);
  if (rules.guard) {
    for (const ProducerBatch& batch : log.appending->producer_batches) {
      if (auto checked = log.producers.check_verified(batch, *rules.guard); !checked) return checked;
    }
  }
  if (auto checked = log.producers.check(log.appending->producer_batches, origin); !checked) return checked;
  for (const BatchInfo& batch : log.appending->batches) {
    if (!batch.control) continue;
    const auto marker = marker_of(protocol::RecordBatchView{bytes.subspan(batch.position, batch.bytes)});
    if (!marker) continue;
    if (rules.marker_follows && !log.producers.is_open_up_to(marker->producer_id, *rules.marker_follows))
      return refuse(LogError::invalid_transaction_state);
    if (auto checked = log.producers.check(*marker, origin, rules.marker_bumps_epoch); !checked) return checked;
  }
  return {};
}

// After a change of the cleanup policy, only the manifest tells a copied gap from a corrupt base offset.
std::expected<void, LogError> commit_before_append(LogState& log) {
  if (log.config->cleanup_compact && !log.manifest.allows_gaps()) {
    Offset next = log.log_end;
    for (const BatchInfo& batch : log.appending->batches) {
      if (batch.base_offset > std::exchange(next, batch.next_offset())) return log.commit(edit::AllowGaps{});
    }
  }
  const auto committed =
      log.commit(edit::Correction{}, log.config->survives_full_disk ? Shortage::returns_error : Shortage::fails);
  if (!committed && log.usable()) return std::unexpected(LogError::no_space);
  return committed;
}

// A new epoch is on disk before its first record is.
std::expected<void, LogError> note_epochs(LogState& log, AppendOrigin origin) {
  // An epoch of a Raft log begins with a record. An entry without one is left over from a failed or lost append.
  std::optional<std::string> stored;
  const auto known = log.epochs.entries();
  if (origin == AppendOrigin::raft_leader && !known.empty() && known.back().start >= log.log_end) {
    stored = log.epochs.to_text();
    (void)log.epochs.truncate_from_end(log.log_end);
  }
  bool changed = false;
  for (const BatchInfo& batch : log.appending->batches) {
    if (batch.leader_epoch > log.epochs.latest()) changed = log.epochs.assign(batch.leader_epoch, batch.base_offset) || changed;
  }
  if (stored) changed = log.epochs.to_text() != *stored;  // a retry on a full disk must not rewrite the checkpoint
  // If the commit fails, the retry finds the epoch in memory already.
  log.epochs_dirty = log.epochs_dirty || changed;
  if (auto committed = commit_before_append(log); !committed) {
    if (changed) reached<"regression: the first append of an epoch cannot correct the manifest">();
    return committed;
  }
  if (!log.epochs_dirty) return {};
  return log.write_epochs();
}

std::expected<void, LogError> write(LogState& log, ByteView bytes) {
  Segment& active = log.active();
  SQUALL_ASSERT(!active.sealed() && !active.is_deleted(), "records are written to the active segment");
  SQUALL_ASSERT(!log.epochs_dirty, "the epoch checkpoint is durable before the records are written");
  if (log.tail_dirty) {
    reached<"log: a half-written append is cut off">();
    if (auto cut = active.file()->truncate(active.size()); !cut) return log.failed(cut.error(), "truncate");
  }
  log.tail_dirty = true;  // stays so if this fiber is cancelled in the write
  if (auto written = active.write(bytes); !written) {
    if (written.error() != runtime::IoError::no_space) return log.failed(written.error(), "append");
    // The next start would report a half-written batch as records that a crash has lost.
    const auto cut = active.file()->truncate(active.size());
    if (!log.config->survives_full_disk) return log.failed(written.error(), "append");
    reached<"log: an append is refused, since the disk is full">();
    if (!cut) return log.failed(cut.error(), "truncate");
    // No flush covers this truncation if the recovery point is already at the log end.
    if (auto synced = active.sync_records(); !synced) return log.failed(synced.error(), "truncate");
    log.tail_dirty = false;
    return std::unexpected(LogError::no_space);
  }
  log.tail_dirty = false;
  return {};
}

// The bytes are in the file: from here on they are part of the log. Does not wait.
void apply(LogState& log, ByteView bytes, std::int64_t now_ms) {
  Segment& active = log.active();
  const std::uint64_t start = active.size();
  SQUALL_ASSERT(log.appending->batches.front().base_offset >= log.log_end, "an append reuses no offset");
  SQUALL_ASSERT(log.truncating || log.producers.end() == log.log_end, "the producer state covers exactly the log");
  for (const BatchInfo& appended : log.appending->batches) {
    BatchInfo batch = appended;
    batch.position += start;
    SQUALL_ASSERT(batch.leader_epoch <= log.epochs.latest(), "the epoch history covers every appended batch");
    active.note(batch, log.config->index_interval_bytes);
    if (batch.has_producer_data()) {
      log.producers.update(batch.producer_batch(), now_ms);
      SQUALL_ASSERT(!batch.transactional || !log.producers.all_stable(), "a transactional batch limits the last stable offset");
    } else if (is_producer_reset(batch)) {
      log.producers.forget_producers();
    } else if (batch.control) {
      const auto marker = marker_of(protocol::RecordBatchView{bytes.subspan(appended.position, appended.bytes)});
      if (!marker) continue;
      const auto completed = log.producers.update(*marker, now_ms);
      if (completed && completed->aborted) {
        active.note_aborted({completed->producer_id, completed->first_offset, completed->last_offset,
                             log.producers.last_stable_offset_after(*completed)});
      }
    }
  }
  SQUALL_ASSERT(active.size() == start + bytes.size(), "the indexed batches cover exactly the written bytes");
  log.log_end = log.appending->batches.back().next_offset();
  log.producers.set_end(log.log_end);
  log.check_invariants();
}

AppendInfo info_of(const LogState& log, AppendOrigin origin, std::int64_t now_ms) {
  AppendInfo info;
  info.first_offset = log.appending->batches.front().base_offset;
  info.last_offset = log.appending->batches.back().last_offset;
  for (const BatchInfo& batch : log.appending->batches)
    info.max_timestamp_ms = std::max(info.max_timestamp_ms, batch.max_timestamp_ms);
  const bool stamped = origin == AppendOrigin::client && log.config->timestamp_type == TimestampType::log_append_time;
  if (stamped) info.log_append_time_ms = now_ms;
  info.log_start_offset = log.first_offset();
  return info;
}

void emit_refusal(LogState& log, const AppendError& error) {
  const ProducerBatch& batch = log.appending->producer_batches.front();
  const EventName name = error.code == LogError::out_of_order_sequence ? EventName::sequence_gap : EventName::producer_fenced;
  log.world.emit(
      name,
      {{"partition", log.name()}, {"producer", batch.producer_id.value()}, {"sequence", std::int64_t{batch.first_sequence}}});
}

void list_producer_batches(LogState& log, AppendOrigin origin) {
  auto& [batches, producer_batches] = log.appending.change();
  producer_batches.clear();
  const bool is_checked = origin != AppendOrigin::replication;  // what a leader accepted, a follower must accept
  for (const BatchInfo& batch : batches) {
    if (is_checked && batch.has_producer_data()) producer_batches.push_back(batch.producer_batch());
  }
}

// An unknown producer's next batch must not overtake the rejected one. The state of a verification holds the lowest attempted
// sequence, and ends with the producer's first append or after ten minutes without an attempt.
void note_rejected_sequences(LogState& log, std::int64_t now_ms) {
  for (const ProducerBatch& batch : log.appending->producer_batches) {
    if (log.producers.find(batch.producer_id) == nullptr) (void)log.producers.begin_verification(batch, false, now_ms);
  }
}

// Appends the validated `log.appending->batches`, whose bytes are `bytes`. The caller holds `writing`.
std::expected<AppendInfo, AppendError> append_validated(Log& self, MutableBytes bytes, LeaderEpoch epoch, AppendOrigin origin,
                                                        const TransactionRules& rules, std::int64_t now_ms) {
  LogState& log = self.state();
  auto& [batches, producer_batches] = log.appending.change();
  SQUALL_ASSERT(log.writing.locked() && !batches.empty(), "an append holds the write lock and has a batch");
  list_producer_batches(log, origin);
  if (const auto duplicate = duplicate_of(log, origin)) {
    log.world.emit(EventName::duplicate_batch, {{"partition", log.name()}, {"offset", duplicate->first_offset.value()}});
    return *duplicate;
  }
  if (auto checked = check_producers(log, bytes, origin, rules); !checked) {
    if (!producer_batches.empty()) emit_refusal(log, checked.error());
    return std::unexpected(std::move(checked.error()));
  }
  // Transaction markers are exempt: uploads stop at the last stable offset.
  if (log.config->remote_storage && origin != AppendOrigin::coordinator &&
      !log.dir->space_guard.admit(*log.dir, bytes.size(), origin == AppendOrigin::client)) {
    note_rejected_sequences(log, now_ms);
    return refuse(LogError::no_space);
  }
  if (origin == AppendOrigin::client || origin == AppendOrigin::coordinator) {
    assign_offsets(bytes, log.log_end, epoch, batches);
  }
  if (auto made = log.make_files(); !made) return refuse(made.error());
  if (auto noted = note_epochs(log, origin); !noted) return refuse(noted.error());
  const auto rolls = should_roll(log, bytes.size(), now_ms);
  if (!rolls) return refuse(log.failed(rolls.error(), "roll").error());
  if (*rolls) {
    if (auto rolled = log.roll(self.shared_from_this(), next_segment_base(log, batches)); !rolled) {
      return refuse(rolled.error());
    }
  }
  if (auto written = write(log, bytes); !written) return refuse(written.error());
  if (const auto usable = log.usable(); !usable) {
    reached<"log: a directory fails while an append to it is written">();
    return refuse(usable.error());  // another log of the directory failed meanwhile
  }
  const bool follows_segment_gap = log.active().base_offset() > log.log_end;
  apply(log, bytes, now_ms);
  const AppendInfo info = info_of(log, origin, now_ms);
  SQUALL_ASSERT(log.high_watermark <= info.first_offset, "no record is committed before its append");
  SQUALL_ASSERT(log.recovery_point <= info.first_offset, "no record counts as flushed before its append");
  log.world.emit(EventName::records_appended,
                 {{"partition", log.name()}, {"first", info.first_offset.value()}, {"last", info.last_offset.value()}});
  // Recovery takes a gap between segments for a lost write, unless it lies below the stored recovery point.
  if (follows_segment_gap) {
    if (auto flushed = log.flush_until(log.log_end); !flushed) return refuse(flushed.error());
    if (auto stored = log.commit(edit::CurrentState{}); !stored) return refuse(stored.error());
  }
  return info;
}

bool owes_exclusive_flush(const LogState& log) {
  return log.flushes_exclusively && log.log_end - log.recovery_point >= log.config->flush_messages;
}

// The caller holds `writing`. A failure leaves the log unusable.
void finish_exclusive_flush(LogState& log) {
  if (owes_exclusive_flush(log) && log.usable()) (void)log.flush_until(log.log_end);
}

// All of an append but waiting for the flush policy.
std::expected<AppendInfo, AppendError> append_in_turn(Log& self, MutableBytes bytes, LeaderEpoch epoch, AppendOrigin origin,
                                                      const TransactionRules& rules) {
  LogState& log = self.state();
  const std::lock_guard turn{log.writing};
  finish_exclusive_flush(log);
  if (const auto usable = log.usable(); !usable) return refuse(usable.error());
  if (log.needs_replay) return refuse(LogError::corrupt_message);
  const std::int64_t now_ms = to_ms(log.world.wall_now());
  const LogConfigRef config = log.config;  // may change meanwhile
  const ValidationRequest request{origin, config.get(), now_ms, log.log_end, epoch};
  auto& [batches, producer_batches] = log.appending.change();
  auto valid = validate(log.world, bytes, request, batches);
  if (!valid) return std::unexpected(std::move(valid.error()));
  return append_validated(self, bytes, epoch, origin, rules, now_ms);
}

// Called outside the turn, so that appends that come meanwhile share one sync.
std::expected<void, LogError> meet_flush_policy(Log& self, Offset end) {
  LogState& log = self.state();
  log.notify_cleaner();
  if (log.log_end - log.recovery_point >= log.config->flush_messages && log.recovery_point < end) {
    if (auto flushed = log.flush_until(end); !flushed) return flushed;
  } else if (log.config->flush_ms != unlimited) {
    log.arm_flush_timer(self.shared_from_this());
  }
  log.policy_end = std::min(log.log_end, std::max(log.policy_end, end));
  return {};
}

// Lists the first of `items`, and the following ones that can share its write, in `log.appending`. They are small enough to be
// copied, and fit in the active segment. Returns their size.
std::uint64_t list_joinable(LogState& log, std::span<const AppendGroup::Item> items) {
  constexpr std::uint64_t batch_bytes_max = std::uint64_t{32} << 10;
  constexpr std::uint64_t write_bytes_max = std::uint64_t{512} << 10;
  constexpr std::size_t batches_max = 128;  // the log keeps the list's memory, and the check of producers is quadratic
  const std::uint64_t used = log.lacks_files ? 0 : log.active().size();
  std::vector<BatchInfo>& batches = log.appending.change().batches;
  batches.assign(1, items.front().batch);
  std::uint64_t bytes = batches.front().bytes;
  if (bytes > batch_bytes_max) return bytes;
  for (const AppendGroup::Item& item : items.first(std::min(items.size(), batches_max)).subspan(1)) {
    const std::uint64_t joined = bytes + item.batch.bytes;
    if (!item.result || item.rules.guard != items.front().rules.guard || item.batch.bytes > batch_bytes_max ||
        joined > write_bytes_max || std::cmp_greater(used + joined, log.config->segment_bytes)) {
      break;
    }
    batches.push_back(item.batch);
    batches.back().position = std::exchange(bytes, joined);
  }
  return bytes;
}

// Whether the listed batches would all be appended: none is a duplicate, and their producers' checks pass.
bool accepts_all_listed(LogState& log, const TransactionRules& rules) {
  list_producer_batches(log, AppendOrigin::client);
  const auto is_duplicate = [&](const ProducerBatch& batch) { return log.producers.find_duplicate(batch).has_value(); };
  return std::ranges::none_of(log.appending->producer_batches, is_duplicate) &&
         check_producers(log, {}, AppendOrigin::client, rules);
}

// Appends the first of `items`, which is valid, and the following ones that can share its write. Returns how many have their
// result. The caller holds `writing`.
std::size_t append_joined(Log& self, std::span<AppendGroup::Item> items, ByteBuffer& joined, LeaderEpoch epoch,
                          std::int64_t now_ms) {
  LogState& log = self.state();
  AppendGroup::Item& first = items.front();
  const std::uint64_t bytes = list_joinable(log, items);
  std::vector<BatchInfo>& batches = log.appending.change().batches;
  if (batches.size() == 1 || !accepts_all_listed(log, first.rules)) {
    batches.resize(1);
    first.result = append_validated(self, first.bytes, epoch, AppendOrigin::client, first.rules, now_ms);
    return 1;
  }
  reached<"log: batches of several requests are appended in one write">();
  items = items.first(batches.size());
  joined.clear();
  joined.reserve(bytes);
  for (const AppendGroup::Item& item : items) joined.insert(joined.end(), item.bytes.begin(), item.bytes.end());
  SQUALL_ASSERT(joined.size() == bytes, "the joined buffer has exactly the listed batches");
  const auto appended = append_validated(self, joined, epoch, AppendOrigin::client, first.rules, now_ms);
  for (std::size_t i = 0; i < items.size(); ++i) {
    auto& result = items[i].result = appended;
    if (!result) continue;
    result->first_offset = batches[i].base_offset;
    result->last_offset = batches[i].last_offset;
    result->max_timestamp_ms = batches[i].max_timestamp_ms;
  }
  return items.size();
}

// All of `append_group` but waiting for the flush policy.
void append_group_in_turn(Log& self, AppendGroup& group, LeaderEpoch epoch) {
  LogState& log = self.state();
  const LogConfigRef config = log.config;  // may change meanwhile
  // Validation needs no turn, so several cores can work for one log. But log-append times must rise with the offsets.
  std::unique_lock turn{log.writing, std::defer_lock};
  if (config->timestamp_type == TimestampType::log_append_time) turn.lock();
  const std::int64_t now_ms = to_ms(log.world.wall_now());
  const ValidationRequest request{AppendOrigin::client, config.get(), now_ms, log.log_end, epoch};
  for (AppendGroup::Item& item : group.items) {
    auto valid = validate(log.world, item.bytes, request, group.validated);
    if (valid) {
      item.batch = group.validated.front();
    } else {
      item.result = std::unexpected(std::move(valid.error()));
    }
  }
  if (!turn.owns_lock()) turn.lock();
  finish_exclusive_flush(log);
  for (std::span<AppendGroup::Item> rest{group.items}; !rest.empty();) {
    AppendGroup::Item& item = rest.front();
    if (const auto usable = log.usable(); !usable) {
      item.result = refuse(usable.error());
    } else if (log.needs_replay) {
      item.result = refuse(LogError::corrupt_message);
    }
    rest = rest.subspan(item.result ? append_joined(self, rest, group.joined, epoch, now_ms) : 1);
  }
}

}  // namespace

void use_exclusive_flushes(Log& log) {
  (log.idle() != nullptr ? log.idle()->flushes_exclusively : log.state().flushes_exclusively) = true;
}

void wait_for_exclusive_flush(Log& self) {
  LogState& log = self.state();
  if (!log.flushing || !owes_exclusive_flush(log)) return;
  const std::lock_guard turn{log.writing};
  finish_exclusive_flush(log);
}

void append_group(Log& self, AppendGroup& group, LeaderEpoch epoch) {
  append_group_in_turn(self, group, epoch);
  Offset end = no_offset;
  for (const AppendGroup::Item& item : group.items) {
    if (item.result) end = std::max(end, item.result->end_offset());
  }
  if (end == no_offset) return;
  const auto flushed = meet_flush_policy(self, end);
  if (flushed) return;
  for (AppendGroup::Item& item : group.items) {
    if (item.result) item.result = refuse(flushed.error());
  }
}

std::expected<VerificationGuard, LogError> Log::begin_verification(const ProducerBatch& batch, bool bumps_epoch) {
  return state().producers.begin_verification(batch, bumps_epoch, to_ms(state().world.wall_now()));
}

std::expected<AppendInfo, AppendError> Log::append(MutableBytes batches, LeaderEpoch epoch, AppendOrigin origin,
                                                   const TransactionRules& rules) {
  auto appended = append_in_turn(*this, batches, epoch, origin, rules);
  if (!appended) return appended;
  if (auto flushed = meet_flush_policy(*this, appended->end_offset()); !flushed) return refuse(flushed.error());
  return appended;
}

std::expected<void, LogError> Log::roll() {
  LogState& log = state();
  std::lock_guard turn{log.writing};
  if (const auto usable = log.usable(); !usable) return usable;
  if (log.lacks_files || log.active().size() == 0) return {};
  return log.roll(shared_from_this(), log.log_end);
}

std::expected<void, LogError> LogState::make_files() {
  if (!lacks_files) return {};
  SQUALL_ASSERT(log_end == Offset{0}, "a log without files has no records");
  world.charge(runtime::Cost::opened_log, 1);
  if (auto forgotten = dir->forget_departed(partition); !forgotten) return forgotten;
  // It is there already if a fiber was cancelled in the midst of this.
  if (auto made = world.create_dir(path); !made && made.error() != runtime::IoError::already_exists) {
    return failed(made.error(), "create log");
  }
  // One sync for all names in it. What a power cut leaves of them without it holds no record: such a log is empty, and without
  // a topic's id whoever asks for a log of that name gets it.
  if (auto written = write_topic_id(topic_id); !written) return written;
  const bool knows_epochs = !epochs.entries().empty();
  if (knows_epochs) {
    const std::string name = path + "/" + std::string{epoch_checkpoint_name};
    if (auto done = write_file_for_sync_dir(world, name, as_bytes(epochs.to_text())); !done) {
      return failed(done.error(), epoch_checkpoint_name);
    }
  }
  if (auto started = segments.empty() ? start_segment(Offset{0}) : std::expected<void, LogError>{}; !started) return started;
  if (auto synced = world.sync_dir(path); !synced) return failed(synced.error(), "create log");
  if (auto synced = dir->sync_names(); !synced) return failed(synced.error(), "create log");
  lacks_files = names_dirty = false;
  epochs_dirty = epochs_dirty && !knows_epochs;
  check_invariants();
  dir->add(*this);
  dir->note_unlisted(partition);
  return {};
}

void make_files(runtime::World& world, std::vector<std::shared_ptr<Log>> logs) {
  constexpr std::size_t at_once_max = 64;
  std::erase_if(logs, [](const std::shared_ptr<Log>& log) { return !log->lacks_files(); });
  std::size_t next = 0;
  const auto work = [&] {
    while (next < logs.size()) {
      LogState& log = logs[next++]->state();
      const std::lock_guard turn{log.writing};
      if (log.usable()) (void)log.make_files();
    }
  };
  runtime::together(world, "log-maker", std::min(logs.size(), at_once_max), work);
}

std::expected<void, LogError> LogState::write_topic_id(Uuid id) {
  const std::string text = partition_metadata_text(id.to_string());
  const auto written = write_file_for_sync_dir(world, path + "/" + std::string{partition_metadata_name}, as_bytes(text));
  if (!written) return failed(written.error(), partition_metadata_name);
  return {};
}

std::expected<void, LogError> LogState::start_segment(Offset base) {
  const LogConfigRef now = config;  // may change meanwhile
  auto segment = Segment::create(world, path, base, *now);
  if (!segment) return failed(segment.error(), "create segment");
  if (!segments.empty() && !active().sealed()) active().seal();
  (void)commit(edit::AddSegment{std::move(*segment)});
  names_dirty = true;
  segment_created_ms = to_ms(world.wall_now());
  const std::int64_t jitter_max = std::min(config->segment_jitter_ms, config->segment_ms);
  segment_jitter_ms = 0;
  if (jitter_max <= 0) return {};
  if (jitter == nullptr) jitter = std::make_unique<Random>(world.fork_random(fmt::format("segment-jitter/{}", name())));
  segment_jitter_ms = static_cast<std::int64_t>(jitter->below(static_cast<std::uint64_t>(jitter_max)));
  return {};
}

std::expected<void, LogError> LogState::roll(const std::shared_ptr<Log>& self, Offset base) {
  if (needs_replay) return std::unexpected(LogError::corrupt_message);
  const std::shared_ptr<Segment> sealed = segments.back();
  SQUALL_ASSERT(writing.locked() && base >= log_end, "a roll holds the write lock and does not overlap existing records");
  if (sealed->base_offset() == base) {
    SQUALL_ASSERT(sealed->size() == 0, "a segment that begins at the log end is empty");
    return {};
  }
  if (tail_dirty) {
    if (auto cut = sealed->file()->truncate(sealed->size()); !cut) return failed(cut.error(), "truncate");
    // No flush covers this truncation if the recovery point is already at the log end.
    if (auto synced = sealed->sync_records(); !synced) return failed(synced.error(), "truncate");
    tail_dirty = false;
  }
  ByteBuffer snapshot = encode_producer_snapshot(world, producers);
  const Offset at = log_end;
  // Recovery does not replay a sealed segment below the log start, so its snapshot must precede the next segment.
  const bool is_written = log_start == at && !producers.producers().empty();
  if (is_written) {
    const auto written = write_file_atomically(world, path + "/" + segment_file_name(base, snapshot_suffix), snapshot);
    if (!written) return failed(written.error(), "snapshot");
  }
  SQUALL_ASSERT(!tail_dirty, "a segment is sealed without a partial write");
  if (auto started = start_segment(base); !started) return started;
  world.emit(runtime::EventName::segment_rolled, {{"partition", name()}, {"base", base.value()}});
  auto inside = background.enter();
  if (!inside) return {};
  snapshots_dirty = snapshots_dirty || !producers.producers().empty();
  ++snapshots_pending;
  world.spawn("log-flush-sealed", [log = self, in = std::move(*inside), sealed, at, base, is_written,
                                   bytes = std::move(snapshot), closing = sealed->begin_closing()] {
    LogState& state = log->state();
    const bool has_snapshot = state.usable() && (is_written || state.write_snapshot(base, bytes));
    SQUALL_ASSERT(state.snapshots_pending > 0, "a roll counts as pending until its snapshot write ends");
    --state.snapshots_pending;
    if (state.snapshots_dirty) state.flushed.notify_all();
    if (!has_snapshot) return;
    if (!state.flush_until(std::min(at, state.log_end))) return;
    state.write_rolled_indexes(*sealed);
    (void)state.commit(edit::Progress{});
  });
  return {};
}

}  // namespace squall::log
