#include "broker/groups/group_shard.h"

#include <utility>
#include <variant>

#include "broker/groups/core/copied_offsets.h"
#include "broker/partition/topic_lookup.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/log/partition/validation.h"
#include "core/protocol/framing.h"
#include "core/runtime/events.h"
#include "core/runtime/pacer.h"

namespace squall::broker {
namespace {

// Requests that change nothing are served while nothing can be written. Without heartbeats, sessions would expire.
bool writes_records(const GroupRequest& request) {
  return !std::holds_alternative<const protocol::HeartbeatRequest*>(request) &&
         !std::holds_alternative<const FetchGroupOffsets*>(request) && !std::holds_alternative<const DescribeGroup*>(request);
}

bool fetches_or_commits_offsets(const GroupRequest& request) {
  return std::holds_alternative<const FetchGroupOffsets*>(request) ||
         std::holds_alternative<const protocol::OffsetCommitRequest*>(request) ||
         std::holds_alternative<const TransactionalCommit*>(request);
}

std::string_view requested_group(const GroupRequest& request) {
  return std::visit([](const auto* one) -> std::string_view { return one->group_id; }, request);
}

// The lowest possible id after a slice, unless that was the last one.
std::optional<std::string> start_after(const GroupIds& slice, std::size_t full_size) {
  return slice.size() < full_size ? std::nullopt : std::optional{*slice.rbegin() + '\0'};
}

}  // namespace

GroupShard::GroupShard(runtime::World& world, PartitionRef partition, protocol::Compressor& compressor, Duration commit_timeout,
                       const GroupTopics& topics, const GroupConfig& config, Random random, GroupObserver* observer)
    : RequestShard{world, std::move(partition), compressor, commit_timeout}, topics_{topics}, config_{config}, random_{random} {
  config_.record_bytes_max = batch_bytes_max();
  config_.uncompressed_bytes_max = log::decompression_limit(this->partition().log().config());
  set_codec(config_.codec);
  if (observer != nullptr) observer_ = observer->shard_created(this->partition(), config_);
}

GroupMoment GroupShard::moment() const { return {world().now(), to_ms(world().wall_now()), &topics_}; }

void GroupShard::begin_load() {
  if (observer_) observer_->load_began();
  discarded_.reset();
  coordinator_ = std::make_unique<GroupCoordinator>(config_, Random{random_.next()});
  if (make_extension_) extension_ = make_extension_();
}

void GroupShard::replay(const protocol::RecordBatchView& batch, const protocol::RecordView& record) {
  SQUALL_ASSERT(!has_finished_loading(), "no request is admitted while the log is replayed");
  if (observer_) observer_->replayed(batch, record);
  if (!record.key) return;
  if (batch.is_control()) {
    const auto type = protocol::control_type_of(record);
    const bool commit = type == protocol::ControlType::commit;
    if (commit || type == protocol::ControlType::abort) coordinator_->replay_marker(batch.producer_id(), commit);
  } else {
    apply_record(batch, *record.key, record.value);
  }
}

// Skips record types from later versions. Only offsets are written in transactions.
void GroupShard::apply_record(const protocol::RecordBatchView& batch, ByteView key_bytes, protocol::NullableBytes value_bytes) {
  const auto key = protocol::decode_group_key(key_bytes);
  if (!key) return;
  const auto* const offset_key = std::get_if<protocol::OffsetCommitKey>(&*key);
  const bool may_be_extended = extension_ != nullptr && offset_key == nullptr;
  if (may_be_extended && !value_bytes) extension_->replay(*key, nullptr);
  if (!value_bytes) return coordinator_->replay(*key, nullptr);
  auto value = protocol::decode_group_value(load_be<std::int16_t>(key_bytes.data()), *value_bytes);
  if (!value) return;
  if (may_be_extended) extension_->replay(*key, &*value);
  auto* const offset = std::get_if<protocol::OffsetCommitValue>(&*value);
  if (offset != nullptr && is_copied_offset(*value_bytes)) offset->leader_epoch = copied_offset_epoch;
  if (batch.is_transactional() && offset_key != nullptr && offset != nullptr) {
    coordinator_->replay_pending(batch.producer_id(), *offset_key, *offset);
  } else {
    coordinator_->replay(*key, &*value);
  }
}

void GroupShard::end_load() {
  const GroupMoment at = moment();
  GroupEffects effects = coordinator_->loaded(at);
  SQUALL_ASSERT(coordinator_->position() == loaded_position + effects.records.size(), "the loaded log counts as one record");
  carry_out(GroupStep::Loaded{}, at, std::move(effects));
  if (extension_) step_extension(at, [&](GroupLog& log) { extension_->loaded(at, log); });
  has_compared_topics_ = false;
  find_deleted_topics();
  world().emit(runtime::EventName::coordinator_loaded, {{"partition", log::directory_name(partition().name())},
                                                        {"groups", static_cast<std::int64_t>(coordinator_->size())}});
}

// Topics may have been deleted while the partition had no leader. Unless it is stale, the metadata that made this broker the
// leader includes every topic for which an earlier leader accepted offsets.
void GroupShard::find_deleted_topics() {
  if (topics_.may_be_stale() || std::exchange(has_compared_topics_, true)) return;
  for (const std::string& topic : coordinator_->committed_topics()) {
    if (!topics_.find(topic)) deleted_topics_.insert(topic);
  }
}

void GroupShard::delete_offsets_of_deleted_topics(const GroupMoment& at) {
  find_deleted_topics();
  if (deleted_topics_.empty() || topics_.may_be_stale()) return;
  const std::set<std::string> deleted = std::exchange(deleted_topics_, {});
  if (!is_large()) {
    carry_out(GroupStep::TopicsDeleted{&deleted}, at, coordinator_->topics_deleted(deleted, topics_));
    return roll_back_unless_appended([this, deleted] { deleted_topics_.insert(deleted.begin(), deleted.end()); });
  }
  if (deletions_.empty() || !deletions_.back()->next.empty() || !deletions_.back()->done.empty())
    deletions_.push_back(std::make_shared<Deletion>());
  deletions_.back()->topics.insert(deleted.begin(), deleted.end());
}

// A reload cannot tell whether an offset without a topic id is older than a re-created topic. So a step of a deletion whose
// records are lost runs again. No later commit is in the log then, because records are appended in order.
void GroupShard::roll_back_unless_appended(std::function<void()> rollback) {
  while (!rollbacks_.empty() && is_committed(rollbacks_.front().position)) rollbacks_.pop_front();
  rollbacks_.push_back({coordinator_->position(), std::move(rollback)});
}

void GroupShard::delete_offsets(const GroupMoment& at, const Deletion& deletion, const GroupIds& ids) {
  carry_out(GroupStep::TopicsDeleted{&deletion.topics, &ids}, at, coordinator_->topics_deleted(deletion.topics, topics_, ids));
}

void GroupShard::finish_deletions_of(const GroupMoment& at, std::string_view group) {
  if (deletions_.empty() || topics_.may_be_stale() || !may_write()) return;
  for (const std::shared_ptr<Deletion>& deletion : deletions_) {
    if (group < deletion->next || !deletion->done.emplace(group).second) continue;
    delete_offsets(at, *deletion, {std::string{group}});
    roll_back_unless_appended([deletion, id = std::string{group}] { deletion->done.erase(id); });
  }
}

void GroupShard::continue_deletion(const GroupMoment& at) {
  if (deletions_.empty() || topics_.may_be_stale()) return;
  const std::shared_ptr<Deletion> deletion = deletions_.front();
  GroupIds ids = coordinator_->groups_from(deletion->next, slice_size());
  const auto next = start_after(ids, slice_size());
  std::erase_if(ids, [&](const std::string& id) { return deletion->done.contains(id); });
  delete_offsets(at, *deletion, ids);
  roll_back_unless_appended([this, deletion, from = deletion->next, was_last = !next] {
    deletion->next = from;
    if (was_last) deletions_.push_front(deletion);
  });
  if (next) {
    reached<"groups: a topic's offsets are deleted in several slices">();
    deletion->next = *next;
  } else {
    deletions_.pop_front();
  }
}

void GroupShard::tick_in_slices(const GroupMoment& at) {
  if (const GroupIds due = coordinator_->due_groups(at.now, slice_size()); !due.empty())
    carry_out(GroupStep::Tick{&due, false}, at, coordinator_->tick(at, due, false));
  if (!retention_from_ && coordinator_->next_retention_check() > at.now) return;
  const GroupIds ids = coordinator_->groups_from(retention_from_.value_or(""), slice_size());
  retention_from_ = start_after(ids, slice_size());
  if (retention_from_) reached<"groups: a retention check takes several slices">();
  carry_out(GroupStep::Tick{&ids, true}, at, coordinator_->tick(at, ids, true));
}

Instant GroupShard::next_deadline() const {
  const bool has_slices_left = retention_from_ || (!deletions_.empty() && !topics_.may_be_stale());
  if (has_slices_left) return Instant{};
  return std::min(coordinator_->next_deadline(), extension_ ? extension_->next_deadline() : end_of_time);
}

void GroupShard::destroy_state_machine() {
  if (observer_) observer_->discarded();
  discarded_ = std::move(coordinator_);
  extension_.reset();
  retention_from_.reset();
  for (; !rollbacks_.empty() && !is_appended(rollbacks_.back().position); rollbacks_.pop_back()) rollbacks_.back().run();
  rollbacks_.clear();
}

void GroupShard::on_exit() {
  if (observer_) observer_->ended();
  const std::size_t groups = discarded_ ? discarded_->size() : 0;
  runtime::dispose(world(), groups * allocations_per_entry, std::move(discarded_));
}

void GroupShard::run_timers(bool resumed) {
  const GroupMoment at = moment();
  if (observer_) observer_->timers_checked(at);
  if (resumed) coordinator_->resume(at);
  if (resumed && extension_) extension_->resume(at);
  if (extension_ && extension_->next_deadline() <= at.now)
    step_extension(at, [&](GroupLog& log) { extension_->tick(at, log); });
  continue_deletion(at);  // a new one first waits for its turn
  delete_offsets_of_deleted_topics(at);
  if (is_large() || retention_from_) return tick_in_slices(at);
  if (coordinator_->next_deadline() <= at.now) carry_out(GroupStep::Tick{}, at, coordinator_->tick(at));
}

GroupOutcome GroupShard::ask(const GroupAsker& asker, const GroupRequest& request) {
  // A stored topic id may be newer than the metadata. A fetch would omit that offset, and a commit would give it the old id.
  if (topics_.may_be_stale() && is_loaded() && fetches_or_commits_offsets(request)) {
    if (!deleted_topics_.empty() || !deletions_.empty() ||
        coordinator_->has_offset_of_deleted_topic(requested_group(request), topics_))
      return std::unexpected(protocol::ErrorCode::coordinator_load_in_progress);
  }
  CoordinatorRequestId admitted = 0;
  GroupOutcome outcome = serve(writes_records(request), [&](CoordinatorRequestId id) {
    admitted = id;
    GroupMoment at = moment();
    // Offsets without a topic id depend on this order, and the timers may be delayed.
    if (writes_records(request)) delete_offsets_of_deleted_topics(at);
    finish_deletions_of(at, requested_group(request));
    at.topic_filter = asker.topic_filter;
    const GroupCall call{.at = at,
                         .request = id,
                         .version = asker.version,
                         .client_id = asker.client_id,
                         .client_host = asker.client_host,
                         .connection = asker.connection};
    carry_out(GroupStep::Request{&call, request}, call.at,
              std::visit([&](const auto* one) { return coordinator_->step(call, *one); }, request));
  });
  if (observer_) observer_->responded(admitted, outcome ? protocol::ErrorCode::none : outcome.error());
  return outcome;
}

// The state machine applies a record before the log has it, and a rejected append would force a reload. So the log's checks run
// first. Their result holds until the append, because this shard is the partition's only writer.
GroupOutcome GroupShard::commit_in_transaction(const GroupAsker& asker, const TransactionalCommit& request,
                                               std::optional<log::VerificationGuard> guard) {
  wait_until_appended(request.producer_id);
  if (is_loaded()) {
    const log::ProducerStateManager& producers = partition().log().producers();
    const log::ProducerBatch batch{.producer_id = request.producer_id,
                                   .producer_epoch = request.producer_epoch,
                                   .first_sequence = 0,
                                   .transactional = true};
    const auto checked =
        guard ? producers.check_verified(batch, *guard) : producers.check({&batch, 1}, log::AppendOrigin::coordinator);
    if (!checked) return std::unexpected(error_code_of(checked.error().code));
    const log::ProducerEntry* const superseded = producers.find_superseded(batch, guard.value_or(log::VerificationGuard::none));
    if (superseded != nullptr && partition().repairs_log()) {
      reached<"groups: a new epoch finds abandoned offsets">();
      abort_abandoned(log::ProducerEntry{*superseded}, superseded->producer_epoch);
      // The marker has invalidated the guard, so the client must retry.
      return std::unexpected(protocol::ErrorCode::coordinator_load_in_progress);
    }
  }
  return ask(asker, &request);
}

void GroupShard::abort_abandoned(const log::ProducerEntry& seen, ProducerEpoch marker_epoch) {
  wait_until_appended(seen.producer_id);
  const auto is_open = [&] { return partition().log().producers().is_open_up_to(seen.producer_id, seen.last_offset()); };
  if (!is_loaded() || !is_open()) return;
  (void)end_transaction({.producer_id = seen.producer_id,
                         .producer_epoch = marker_epoch,
                         .commit = false,
                         .coordinator_epoch = std::max(seen.coordinator_epoch, 0)},
                        false);
  // A marker that is appended counts even if its commit has timed out.
  if (is_loaded() && !is_open()) partition().report_abandoned(seen);
}

protocol::ErrorCode GroupShard::end_transaction(const OffsetsMarker& marker, bool bumps_epoch) {
  wait_until_appended(marker.producer_id);
  if (is_loaded()) {
    const log::TransactionMarker logged{.producer_id = marker.producer_id,
                                        .producer_epoch = marker.producer_epoch,
                                        .commit = marker.commit,
                                        .coordinator_epoch = marker.coordinator_epoch};
    const auto checked = partition().log().producers().check(logged, log::AppendOrigin::coordinator, bumps_epoch);
    if (!checked) return error_code_of(checked.error().code);
  }
  CoordinatorRequestId admitted = 0;
  const GroupOutcome outcome = serve(true, [&](CoordinatorRequestId id) {
    admitted = id;
    const GroupMoment at = moment();
    carry_out(GroupStep::Marker{id, &marker}, at, coordinator_->end_transaction(id, marker));
  });
  const protocol::ErrorCode error = outcome ? protocol::ErrorCode::none : outcome.error();
  if (observer_) observer_->responded(admitted, error);
  return error;
}

void GroupShard::step_extension(const GroupMoment& at, const std::function<void(GroupLog&)>& step, GroupRequestId request) {
  carry_out(GroupStep::Extension{request}, at, coordinator_->extend(step));
}

protocol::ErrorCode GroupShard::extend(bool writes, const ExtensionStep& step) {
  CoordinatorRequestId admitted = 0;
  const GroupOutcome outcome = serve(writes, [&](CoordinatorRequestId id) {
    SQUALL_ASSERT(extension_ != nullptr, "only a shard with an extension is asked to step it");
    admitted = id;
    const GroupMoment at = moment();
    step_extension(at, [&](GroupLog& log) { step(*extension_, at, log); }, id);
    reply(id, coordinator_->position(), MarkerWritten{});
  });
  const protocol::ErrorCode error = outcome ? protocol::ErrorCode::none : outcome.error();
  if (observer_) observer_->responded(admitted, error);
  return error;
}

void GroupShard::carry_out(const GroupStep::Input& input, const GroupMoment& at, GroupEffects effects) {
  if (observer_) observer_->stepped({.at = at, .input = input, .effects = effects, .coordinator = *coordinator_});
  const bool wrote = !effects.records.empty();
  if (wrote) write(std::move(effects.records), effects.transaction);
  for (GroupNews& news : effects.news) {
    const GroupPosition after = news.after;
    if (is_committed(after)) {
      emit(news);
    } else {
      hold_until_committed(after, [this, held = std::move(news)] { emit(held); });
    }
  }
  for (GroupReply& one : effects.replies) reply(one.request, one.after, std::move(one.answer));
  stepped(wrote);
}

void GroupShard::emit(const GroupNews& news) const {
  SQUALL_ASSERT(is_committed(news.after), "a group's state is reported only after its commit");
  using runtime::EventName;
  const auto members = static_cast<std::int64_t>(news.members);
  if (news.stable) {
    world().emit(EventName::group_stable, {{"group", news.group}, {"generation", news.generation}, {"members", members}});
  } else {
    world().metrics().counter("squall_broker_group_rebalances_total").add();
    world().emit(EventName::group_rebalancing,
                 {{"group", news.group}, {"generation", news.generation}, {"members", members}, {"reason", news.reason}});
    if (news.reason == record_too_large_reason) warn_too_large("the record of group '" + news.group + "'");
  }
}

void GroupShard::topics_deleted(const std::set<std::string>& topics) {
  deleted_topics_.insert(topics.begin(), topics.end());
  wake();
}

void GroupShard::topics_changed() {
  if (has_finished_loading()) coordinator_->topics_changed();
}

}  // namespace squall::broker
