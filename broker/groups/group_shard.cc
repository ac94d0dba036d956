#include "broker/groups/group_shard.h"

#include <utility>
#include <variant>

#include "base/assert.h"
#include "protocol/framing.h"
#include "runtime/events.h"

namespace squall::broker {
namespace {

// Requests that change nothing are served while nothing can be written. Without heartbeats, sessions would expire.
bool writes_records(const GroupRequest& request) {
  return !std::holds_alternative<const protocol::HeartbeatRequest*>(request) &&
         !std::holds_alternative<const FetchGroupOffsets*>(request) && !std::holds_alternative<const DescribeGroup*>(request);
}

}  // namespace

GroupShard::GroupShard(runtime::World& world, PartitionRef partition, protocol::Compressor& compressor, Duration commit_timeout,
                       const GroupTopics& topics, const GroupConfig& config, Random random, GroupObserver* observer)
    : RequestShard{world, std::move(partition), compressor, commit_timeout}, topics_{topics}, config_{config}, random_{random} {
  config_.record_bytes_max = batch_bytes_max();
  if (observer != nullptr) observer_ = observer->shard_created(this->partition(), config_);
}

GroupMoment GroupShard::moment() const { return {world().now(), to_ms(world().wall_now()), &topics_}; }

void GroupShard::begin_load() {
  pending_offsets_ = {};
  if (observer_) observer_->load_began();
  coordinator_ = std::make_unique<GroupCoordinator>(config_, Random{random_.next()});
}

void GroupShard::replay(const protocol::RecordBatchView& batch, const protocol::RecordView& record) {
  SQUALL_ASSERT(!has_finished_loading(), "no request is admitted while the log is replayed");
  if (observer_) observer_->replayed(record);
  if (!record.key) return;
  if (batch.is_control()) {
    const auto type = protocol::control_type_of(record);
    const bool commit = type == protocol::ControlType::commit;
    if (commit || type == protocol::ControlType::abort) end_transaction(batch.producer_id(), commit);
  } else if (batch.is_transactional()) {
    PendingOffsets::Record pending{
        .key = ByteBuffer{record.key->begin(), record.key->end()}, .value = {}, .offset = record.offset};
    if (record.value) pending.value.emplace(record.value->begin(), record.value->end());
    pending_offsets_.add(batch.producer_id(), std::move(pending));
  } else {
    apply_record(*record.key, record.value, record.offset);
  }
}

void GroupShard::end_transaction(ProducerId producer, bool commit) {
  const std::vector<PendingOffsets::Record> records = pending_offsets_.take(producer);
  if (!commit) return;
  for (const PendingOffsets::Record& record : records) {
    apply_record(record.key, record.value ? protocol::NullableBytes{*record.value} : std::nullopt, record.offset);
  }
}

// Skips record types from later versions.
void GroupShard::apply_record(ByteView key_bytes, protocol::NullableBytes value_bytes, Offset offset) {
  pending_offsets_.supersede(key_bytes, offset);
  const auto key = protocol::decode_group_key(key_bytes);
  if (!key) return;
  if (!value_bytes) {
    coordinator_->replay(*key, nullptr);
  } else if (const auto value = protocol::decode_group_value(load_be<std::int16_t>(key_bytes.data()), *value_bytes)) {
    coordinator_->replay(*key, &*value);
  }
}

void GroupShard::end_load() {
  pending_offsets_ = {};  // transactions that are still open have no effect
  const GroupMoment at = moment();
  GroupEffects effects = coordinator_->loaded(at);
  SQUALL_ASSERT(coordinator_->position() == loaded_position + effects.records.size(), "the loaded log counts as one record");
  carry_out(GroupStep::Loaded{}, at, std::move(effects));
  // Topics may have been deleted while the partition had no leader. The metadata that made this broker the leader includes
  // every topic for which an earlier leader accepted offsets.
  for (const std::string& topic : coordinator_->committed_topics()) {
    if (!topics_.find(topic)) deleted_topics_.insert(topic);
  }
  world().emit(runtime::EventName::coordinator_loaded, {{"partition", log::directory_name(partition().name())},
                                                        {"groups", static_cast<std::int64_t>(coordinator_->size())}});
}

void GroupShard::destroy_state_machine() {
  if (observer_) observer_->discarded();
  coordinator_.reset();
}

void GroupShard::on_exit() {
  if (observer_) observer_->ended();
}

void GroupShard::run_timers(bool resumed) {
  const GroupMoment at = moment();
  if (observer_) observer_->timers_checked(at);
  if (resumed) coordinator_->resume(at);
  if (!deleted_topics_.empty()) {
    const std::set<std::string> deleted = std::exchange(deleted_topics_, {});
    carry_out(GroupStep::TopicsDeleted{&deleted}, at, coordinator_->topics_deleted(deleted));
  }
  if (coordinator_->next_deadline() <= at.now) carry_out(GroupStep::Tick{}, at, coordinator_->tick(at));
}

GroupOutcome GroupShard::ask(const GroupAsker& asker, const GroupRequest& request) {
  CoordinatorRequestId admitted = 0;
  GroupOutcome outcome = serve(writes_records(request), [&](CoordinatorRequestId id) {
    admitted = id;
    const GroupCall call{.at = moment(),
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

void GroupShard::carry_out(const GroupStep::Input& input, const GroupMoment& at, GroupEffects effects) {
  if (observer_) observer_->stepped({.at = at, .input = input, .effects = effects, .coordinator = *coordinator_});
  const bool wrote = !effects.records.empty();
  if (wrote) write(std::move(effects.records));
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
  using runtime::EventName;
  const auto members = static_cast<std::int64_t>(news.members);
  if (news.stable) {
    world().emit(EventName::group_stable, {{"group", news.group}, {"generation", news.generation}, {"members", members}});
  } else {
    world().emit(EventName::group_rebalancing,
                 {{"group", news.group}, {"generation", news.generation}, {"members", members}, {"reason", news.reason}});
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
