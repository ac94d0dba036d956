#include "broker/partition/partition.h"

#include <utility>

#include "broker/partition/partition_writing.h"
#include "broker/partition/possible_loss.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"

namespace squall::broker {

using protocol::ErrorCode;
using runtime::EventName;

Partition::Partition(runtime::World& world, log::TopicPartition name, Uuid topic_id, std::shared_ptr<log::Log> log,
                     const PartitionSetup& setup)
    : world_{world},
      topic_id_{topic_id},
      log_{std::move(log)},
      host_{setup.host},
      observer_{setup.observer},
      core_{setup.self, setup.replication},
      self_{setup.self},
      min_in_sync_{setup.replication.min_in_sync},
      repairs_log_{setup.repairs_logs},
      settled_{world} {
  if (log_ == nullptr) seldom_.change().name = std::move(name);
}

void Partition::fail() {
  if (std::exchange(failed_, true)) return;
  leads_ = alone_ = false;
  if (host_ != nullptr) host_->role_ends(*this);
  notify();
}

void Partition::remove() {
  if (observer_ != nullptr) observer_->removing(*this);
  close();
}

void Partition::close() {
  if (observer_ != nullptr) observer_->closing(*this);
  removed_ = true;
  leads_ = alone_ = false;
  if (host_ != nullptr) host_->role_ends(*this);
  notify();
}

void Partition::notify() {
  watchers_.notify();
  replica_watchers_.notify();
  low_watermark_watchers_.notify();
}

void Partition::configure(const TopicConfig& config) {
  configure_mirror(config.mirror);
  compression_ = config.compression;
  compression_level_ = config.compression_level;
  throttled_as_leader_ = config.throttled_leaders.contains(name().partition, self_);
  const bool throttled = config.throttled_followers.contains(name().partition, self_);
  const bool fetched_otherwise = std::exchange(throttled_as_follower_, throttled) != throttled;
  // The cleaner of a topic that becomes compacted gets the replicas from the host.
  const bool is_cleaned = config.log.cleanup_compact && online() && (leads_ || core_.follower() != nullptr);
  if ((is_cleaned || (fetched_otherwise && core_.follower() != nullptr)) && host_ != nullptr)
    host_->role_begun(shared_from_this());
  const auto min_in_sync = static_cast<std::int32_t>(config.min_insync_replicas);
  if (std::exchange(min_in_sync_, min_in_sync) == min_in_sync) return;
  carry_out(core_.step(world_.now(), MinInSyncChanged{min_in_sync_}));
  watchers_.notify();  // a coordinator may be able to write again
}

bool Partition::next_append_syncs() const {
  return online() && log_->log_end_offset() + 1 - log_->recovery_point() >= log_->config().flush_messages;
}

LocalLog Partition::local_log() const {
  return {.log_start = log_->log_start_offset(),
          .log_end = log_->log_end_offset(),
          .policy_end = log_->policy_end_offset(),
          .high_watermark = log_->high_watermark(),
          .latest_epoch = log_->latest_epoch()};
}

bool Partition::begins_anew(const PartitionRegistration& registration) const {
  const bool has_role = core_.leader() != nullptr || core_.follower() != nullptr;
  return !has_role || registration.leader_epoch > leader_epoch() || !contains(registration.replicas, self_);
}

RoleChange Partition::apply(const PartitionRegistration& registration, const Brokers& brokers) {
  RoleChange role = RoleChange::none;
  if (!online() || registration.partition_epoch < core_.partition_epoch()) return role;
  SQUALL_ASSERT(!changing_, "metadata is applied one after the other");
  if (!begins_anew(registration)) {
    const ErrorCode admission = admit_produce(-1);
    take_over(registration, brokers, role);
    if (admit_produce(-1) != admission) watchers_.notify();  // a coordinator sleeps until it can write
    replica_watchers_.notify();
    low_watermark_watchers_.notify();  // DeleteRecords does not wait for a removed replica
    if (host_ != nullptr && online()) host_->role_begun(shared_from_this());
    return role;
  }
  changing_ = true;
  leads_ = false;
  if (host_ != nullptr) host_->role_ends(*this);
  while (writers_ > 0) {
    reached<"broker: a change of role waits for a write to the log">();
    (void)settled_.wait();
  }
  take_over(registration, brokers, role);
  SQUALL_ASSERT(writers_ == 0 && !leads_, "no write starts during a role change");
  changing_ = false;
  is_log_reported_ = false;
  note_role();
  notify();
  if (host_ != nullptr && online()) host_->role_begun(shared_from_this());
  return role;
}

void Partition::take_over(const PartitionRegistration& registration, const Brokers& brokers, RoleChange& role) {
  // A leader without followers has told its core nothing since it began.
  if (alone_) carry_out(core_.leader()->step(world_.now(), LocalLogMoved{leader_epoch(), local_log()}));
  const std::vector<NodeId> in_sync = core_.leader() == nullptr ? std::vector<NodeId>{} : core_.leader()->in_sync();
  const bool led = core_.leader() != nullptr;
  if (changing_) awaits_store_ = may_lack_remote_records(registration);
  PartitionEffects effects = core_.step(world_.now(), {registration, brokers, local_log()});
  if (led && core_.leader() == nullptr) ++leaderships_ended_;
  role = effects.role;
  if (effects.begin_epoch && !begin_epoch(*effects.begin_epoch)) return;
  if (observer_ != nullptr) observer_->role_applied(*this);
  if (led && core_.leader() != nullptr) tell_isr(in_sync);
  carry_out(effects.leader);
  if (effects.begin_epoch && !awaits_store_) end_mirror();
  if (!changing_) {
    note_role();
    return;
  }
  (void)carry_out(std::move(effects.follower), {});
}

// Durable when it returns. An epoch that the log knows was begun before the node was started again.
bool Partition::begin_epoch(const EpochBegin& begin) {
  SQUALL_ASSERT(changing_ && writers_ == 0, "a leader epoch starts with no write in flight");
  SQUALL_ASSERT(begin.start == log_->log_end_offset(), "a leader epoch starts at the log end");
  // The only replica is elected this way after every crash. Its start reports a loss if it finds one.
  const bool is_unclean =
      core_.registration().recovery == RecoveryState::recovering && core_.registration().replicas.size() > 1;
  if (is_unclean && !is_log_reported_) report_possible_loss(world_, *log_, LossCause::unclean_election);
  if (!is_mirror() && log_->latest_epoch() > begin.epoch) report_outdated_metadata(world_, *log_);
  // A replica that accepts the loss of its log's end aborts its open transactions in the new epoch, before it leads.
  const bool has_abort_markers = is_unclean && !is_mirror() && log_->latest_epoch() == begin.epoch;
  if (log_->latest_epoch() >= begin.epoch && !has_abort_markers) {
    reached<"broker: a leader is started again in its own epoch">();
    return true;
  }
  const Offset start = has_abort_markers ? log_->leader_epochs().back().start : begin.start;
  const LeaderEpoch last_epoch = has_abort_markers ? log_->epoch_at(start - 1) : log_->latest_epoch();
  if (has_abort_markers) reached<"regression: an unclean election finds its epoch in the log">();
  // The epochs in a mirror's log are the source's.
  if (!is_mirror() && !has_abort_markers && !log_->assign_epoch_start(begin.epoch, begin.start)) {
    fail();
    return false;
  }
  world_.metrics().counter("squall_broker_leader_elections_total").add();
  if (core_.registration().recovery == RecoveryState::recovering)
    world_.metrics().counter("squall_broker_unclean_leader_elections_total").add();
  world_.emit(EventName::leader_elected, {{"partition", log::directory_name(name())},
                                          {"leader", self_.value()},
                                          {"epoch", begin.epoch.value()},
                                          {"topic_id", topic_id_.to_string()},
                                          {"log_end", start.value()},
                                          {"last_epoch", last_epoch.value()},
                                          {"unclean", core_.registration().recovery == RecoveryState::recovering ? 1 : 0}});
  return true;
}

void Partition::note_role() {
  leads_ = !changing_ && !awaits_store_ && online() && core_.leader() != nullptr;
  const PartitionRegistration& known = core_.registration();
  alone_ = leads_ && known.replicas.size() == 1 && known.in_sync.size() == 1;
}

runtime::Counter& follower_shrink_counter(runtime::World& world, NodeId follower) {
  return world.metrics().counter("squall_follower_isr_shrinks_total{follower=\"" + std::to_string(follower.value()) + "\"}");
}

void Partition::tell_isr(const std::vector<NodeId>& before) const {
  for (const NodeId id : before) {
    if (!contains(core_.leader()->in_sync(), id) && contains(core_.registration().replicas, id))
      follower_shrink_counter(world_, id).add();
  }
  const std::size_t after = core_.leader()->in_sync().size();
  if (after == before.size()) return;
  world_.metrics().counter(after > before.size() ? "squall_broker_isr_expands_total" : "squall_broker_isr_shrinks_total").add();
  world_.emit(after > before.size() ? EventName::isr_expanded : EventName::isr_shrunk,
              {{"partition", log::directory_name(name())},
               {"leader", self_.value()},
               {"epoch", leader_epoch().value()},
               {"in_sync", static_cast<std::int64_t>(after)}});
}

void Partition::brokers_changed(const Brokers& brokers) {
  LeaderState* leader = core_.leader();
  if (leader == nullptr) return;
  const Offset deleted = leader->low_watermark();
  carry_out(leader->step(world_.now(), BrokersChanged{brokers}));
  leader = core_.leader();
  // DeleteRecords does not wait for a fenced broker.
  if (leader != nullptr && leader->low_watermark() > deleted) low_watermark_watchers_.notify();
}

}  // namespace squall::broker
