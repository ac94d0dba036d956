// The life of a shard: requests, records on their way to the log, and what waits for them.
#include "broker/groups/group_shard.h"

#include <algorithm>

#include "base/assert.h"
#include "base/overloaded.h"
#include "broker/broker_state.h"
#include "runtime/deadline.h"
#include "runtime/events.h"

namespace squall::broker {

using protocol::ErrorCode;
using runtime::EventName;

namespace {

// What leaves the coordinator as it was can be asked while nothing can be written; above all heartbeats, or sessions would end
// for it.
bool writes(const GroupRequest& request) {
  return !std::holds_alternative<const protocol::HeartbeatRequest*>(request) &&
         !std::holds_alternative<const FetchGroupOffsets*>(request) && !std::holds_alternative<const DescribeGroup*>(request);
}

}  // namespace

GroupShard::GroupShard(BrokerState& broker, PartitionRef partition, const GroupConfig& config, Random random)
    : broker_{broker},
      partition_{std::move(partition)},
      leadership_{partition_->leaderships_ended()},
      config_{config},
      topics_{broker},
      random_{random},
      commit_timeout_{broker.config.milliseconds("offsets.commit.timeout.ms")} {}

bool GroupShard::remains() const { return !stopped_ && partition_->online() && partition_->leaderships_ended() == leadership_; }

bool GroupShard::leads() const {
  return !stopped_ && partition_->online() && partition_->leads() && partition_->leaderships_ended() == leadership_;
}

bool GroupShard::is_of(const PartitionRef& partition) const { return partition == partition_ && leads(); }

bool GroupShard::may_write() const { return leads() && partition_->admit_produce(-1) == ErrorCode::none; }

GroupMoment GroupShard::moment() const { return {broker_.world.now(), to_ms(broker_.world.wall_now()), &topics_}; }

void GroupShard::stop() {
  stopped_ = true;
  work_.notify();
}

void GroupShard::run() {
  constexpr Duration pause = std::chrono::seconds{1};
  while (remains()) {
    if (load()) {
      work();
    } else if (remains()) {
      runtime::sleep_for(broker_.world, pause);
    }
  }
  unload();
}

void GroupShard::work() {
  Watch watch{broker_.world, 2};
  watch.add(partition_->watchers());
  watch.add(work_);
  Instant quiet_until{};
  while (remains()) {
    if (may_write() && broker_.world.now() >= quiet_until) keep_time();
    if (!append_written()) return refuse_all(ErrorCode::coordinator_not_available);
    if (!remains()) return;
    release_committed();
    // While nothing can be written time stands still for the groups; the partition tells when that changes.
    sleeps_until_ = may_write() ? std::max(coordinator_->next_deadline(), quiet_until) : end_of_time;
    // A node that stood still finds that sessions have ended, and in its sockets the heartbeats that came in time: those are
    // heard first. So that it notices, however soon before its return a session ended, it looks at the clock now and then.
    constexpr Duration noticeable = std::chrono::milliseconds{500};
    constexpr Duration hearing = std::chrono::seconds{1};
    const Instant look = sleeps_until_ == end_of_time ? end_of_time : std::min(sleeps_until_, broker_.world.now() + noticeable);
    (void)watch.wait_until(look);
    if (const Instant now = broker_.world.now(); now - look >= noticeable) quiet_until = now + hearing;
  }
}

void GroupShard::keep_time() {
  if (std::exchange(has_refused_, false)) coordinator_->resume(moment());
  if (!deleted_topics_.empty()) carry_out(coordinator_->topics_deleted(std::exchange(deleted_topics_, {})));
  if (coordinator_->next_deadline() <= broker_.world.now()) carry_out(coordinator_->tick(moment()));
}

void GroupShard::unload() {
  const bool was_loaded = coordinator_ != nullptr;
  refuse_all(ErrorCode::not_coordinator);
  if (was_loaded) broker_.world.emit(EventName::coordinator_unloaded, {{"partition", log::directory_name(partition_->name())}});
}

void GroupShard::refuse_all(ErrorCode error) {
  coordinator_.reset();
  written_.clear();
  held_.clear();
  marks_.clear();
  for (const auto& [id, asking] : asking_) {
    asking->outcome = std::unexpected(error);
    asking->changed.wake_all();
  }
  asking_.clear();
}

GroupOutcome GroupShard::ask(const GroupAsker& asker, const GroupRequest& request) {
  if (!leads()) return std::unexpected(ErrorCode::not_coordinator);
  if (coordinator_ == nullptr) return std::unexpected(ErrorCode::coordinator_load_in_progress);
  if (writes(request) && !may_write()) {
    has_refused_ = true;
    return std::unexpected(ErrorCode::coordinator_not_available);
  }
  // Leaves the map however the fiber ends.
  struct Entry {
    GroupShard& shard;
    GroupRequestId id;
    ~Entry() { shard.asking_.erase(id); }
  };
  Asking asking{broker_.world};
  const Entry entry{*this, ++last_request_};
  asking_.emplace(entry.id, &asking);
  const GroupCall call{.at = moment(),
                       .request = entry.id,
                       .version = asker.version,
                       .client_id = asker.client_id,
                       .client_host = asker.client_host,
                       .connection = asker.connection};
  carry_out(std::visit([&](const auto* one) { return coordinator_->step(call, *one); }, request));
  Instant patience = end_of_time;
  while (!asking.outcome) {
    if (asking.decided && patience == end_of_time) patience = broker_.world.now() + commit_timeout_;
    const runtime::Wake wake = asking.changed.wait(patience);
    if (wake == runtime::Wake::deadline && !asking.outcome) return std::unexpected(ErrorCode::coordinator_not_available);
  }
  return std::move(*asking.outcome);
}

void GroupShard::carry_out(GroupEffects effects) {
  const bool wrote = !effects.records.empty();
  if (wrote) written_.push_back(std::move(effects.records));
  for (GroupNews& news : effects.news) {
    if (news.after <= committed_) {
      let_go(std::move(news));
    } else {
      const GroupPosition after = news.after;
      held_.emplace(after, std::move(news));
    }
  }
  for (GroupReply& reply : effects.replies) {
    if (reply.after <= committed_) {
      answer(reply.request, std::move(reply.answer));
      continue;
    }
    if (const auto asking = asking_.find(reply.request); asking != asking_.end()) {
      asking->second->decided = true;
      asking->second->changed.wake_all();
    }
    const GroupPosition after = reply.after;
    held_.emplace(after, std::move(reply));
  }
  if (wrote || coordinator_->next_deadline() < sleeps_until_) work_.notify();
}

void GroupShard::answer(GroupRequestId request, GroupOutcome outcome) {
  const auto asking = asking_.find(request);
  if (asking == asking_.end()) return;  // it has waited for too long
  asking->second->outcome = std::move(outcome);
  asking->second->changed.wake_all();
}

void GroupShard::let_go(Held held) {
  if (auto* const reply = std::get_if<GroupReply>(&held)) return answer(reply->request, std::move(reply->answer));
  const auto& news = std::get<GroupNews>(held);
  const auto members = static_cast<std::int64_t>(news.members);
  if (news.stable) {
    broker_.world.emit(EventName::group_stable, {{"group", news.group}, {"generation", news.generation}, {"members", members}});
  } else {
    broker_.world.emit(EventName::group_rebalancing,
                       {{"group", news.group}, {"generation", news.generation}, {"members", members}, {"reason", news.reason}});
  }
}

void GroupShard::release_committed() {
  while (!marks_.empty() && marks_.front().end <= partition_->high_watermark()) {
    committed_ = marks_.front().position;
    marks_.pop_front();
  }
  while (!held_.empty() && held_.begin()->first <= committed_) {
    auto node = held_.extract(held_.begin());
    let_go(std::move(node.mapped()));
  }
}

void GroupShard::topics_deleted(const std::set<std::string>& topics) {
  deleted_topics_.insert(topics.begin(), topics.end());
  work_.notify();
}

void GroupShard::topics_changed() {
  if (coordinator_ != nullptr) coordinator_->topics_changed();
}

bool GroupShard::append_written() {
  while (!written_.empty()) {
    if (!leads()) return true;  // nobody is told of it
    if (!append_batch()) return false;
  }
  return true;
}

// As many steps as a batch holds; one that is larger than that is split, for each of its records is true by itself.
bool GroupShard::append_batch() {
  const std::int64_t now_ms = to_ms(broker_.world.wall_now());
  const auto bytes_of = [](const GroupRecord& record) {
    const protocol::NullableBytes value = record.value ? protocol::NullableBytes{*record.value} : std::nullopt;
    return protocol::RecordBatchBuilder::record_bytes_max(ByteView{record.key}, value);
  };
  builder_.start({});
  while (!written_.empty()) {
    std::vector<GroupRecord>& step = written_.front();
    std::size_t bytes = 0;
    for (const GroupRecord& record : step) bytes += bytes_of(record);
    const bool empty = builder_.record_count() == 0;
    if (!empty && builder_.size_bytes() + bytes > config_.record_bytes_max) break;
    std::size_t taken = 0;
    for (const GroupRecord& record : step) {
      if (builder_.record_count() > 0 && builder_.size_bytes() + bytes_of(record) > config_.record_bytes_max) break;
      builder_.append(now_ms, ByteView{record.key}, record.value ? protocol::NullableBytes{*record.value} : std::nullopt);
      ++taken;
    }
    appended_ += taken;
    step.erase(step.begin(), step.begin() + static_cast<std::ptrdiff_t>(taken));
    if (!step.empty()) break;
    written_.pop_front();
  }
  const auto appended = partition_->append(builder_.finish());
  if (!appended) return false;
  marks_.push_back({appended_, appended->end_offset()});
  return true;
}

}  // namespace squall::broker
