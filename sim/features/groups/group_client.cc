// A client that is a member of a consumer group: it polls, works on what it got, commits, and may come and go. What it is
// given, lets go, processes and commits is told to the checks.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "core/base/reached.h"
#include "core/client/group_consumer.h"
#include "core/runtime/events.h"
#include "sim/engine/client_settings.h"
#include "sim/engine/client_versions.h"
#include "sim/features/groups/groups_feature.h"
#include "sim/features/groups/member_misbehaviour.h"
#include "sim/features/groups/stray_requests.h"
#include "sim/features/records/reader.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

constexpr Duration member_polls_for = std::chrono::milliseconds{500};
constexpr Duration rest_after_error = std::chrono::milliseconds{100};
constexpr Duration slow_work = std::chrono::milliseconds{50};  // for the records of one poll
constexpr int poison_deaths = 3;                               // then somebody looks into it, and the record is skipped

// "orders/0,orders/1"
std::string event_partition_list(std::span<const client::TopicPartition> partitions) {
  std::string list;
  for (const client::TopicPartition& one : partitions) {
    list += fmt::format("{}{}/{}", list.empty() ? "" : ",", one.topic, one.partition.value());
  }
  return list;
}

void emit_assigned(runtime::World& world, std::string_view group, std::int32_t generation,
                   std::span<const client::TopicPartition> partitions) {
  if (partitions.empty()) return;
  const std::string list = event_partition_list(partitions);
  world.emit(runtime::EventName::partitions_assigned,
             {{"group", group}, {"generation", std::int64_t{generation}}, {"partitions", std::string_view{list}}});
}

void emit_revoked(runtime::World& world, std::string_view group, std::span<const client::TopicPartition> partitions,
                  bool lost) {
  if (partitions.empty()) return;
  const std::string list = event_partition_list(partitions);
  world.emit(runtime::EventName::partitions_revoked,
             {{"group", group}, {"partitions", std::string_view{list}}, {"lost", std::int64_t{lost ? 1 : 0}}});
}

void emit_committed(runtime::World& world, std::string_view group, std::int32_t generation,
                    std::span<const client::GroupOffset> offsets) {
  for (const client::GroupOffset& one : offsets) {
    world.emit(runtime::EventName::offset_committed, {{"group", group},
                                                      {"generation", std::int64_t{generation}},
                                                      {"topic", std::string_view{one.partition.topic}},
                                                      {"partition", std::int64_t{one.partition.partition.value()}},
                                                      {"offset", one.offset.value()}});
  }
}

class GroupClient final : public client::RebalanceListener {
 public:
  GroupClient(Cluster& cluster, ClusterModel& model, GroupClients& shared, ClientNode& node, runtime::World& world)
      : cluster_{cluster},
        model_{model},
        shared_{shared},
        node_{node},
        world_{world},
        plan_{cluster.plan.workloads[node.workload]},
        group_{*plan_.group},

        random_{world.fork_random("workload")},
        misbehaviour_{cluster, node, world} {}
  ~GroupClient() { leave(); }
  GroupClient(const GroupClient&) = delete;
  GroupClient& operator=(const GroupClient&) = delete;

  void run() {
    while (!cluster_.stopping && cluster_.now() < cluster_.begun + plan_.start)
      world_.sleep_until(world_.now() + member_polls_for);
    while (goes_on()) {
      stay();
      send_stray_request_sometimes();
      const Instant back = world_.now() + group_.away.draw_duration(random_);
      while (goes_on() && !cluster_.healed && world_.now() < back) {
        world_.sleep_until(std::min(back, world_.now() + member_polls_for));
      }
    }
  }

  // ---- what the group says ----

  void on_given(std::int32_t generation, std::span<const client::TopicPartition>) override {
    const std::vector<PartitionId> owned = ids(consumer_->assignment());
    const std::string& member_id = consumer_->membership().member_id;
    // A classic rebalance completes without a static member that does not rejoin in time. The member keeps its id, and owns its
    // partitions until its next poll. It never receives an assignment for the generation that it missed.
    if (group_.static_members && group_.protocol != "consumer" && generation - 1 > given_as_.generation) {
      checks_.released.joined_anew(group_.name, name_);
    }
    given_as_ = {generation, member_id};
    if (std::exchange(member_id_, member_id) != member_id) checks_.released.joined_anew(group_.name, name_);
    checks_.generations.given(group_.name, name_, generation, cluster_.now(), joined_);
    checks_.one_owner.given(model_.history, group_.name, name_, generation, owned, cluster_.now(), joined_);
    checks_.released.given(model_.history, group_.name, name_, generation, owned, cluster_.now(), joined_);
  }
  void on_assigned(std::int32_t generation, std::span<const client::TopicPartition> partitions) override {
    node_.served(cluster_.now());
    emit_assigned(world_, group_.name, generation, partitions);
    for (const client::TopicPartition& one : partitions) reader_->watch(one, id(one));
    if (consumer_->assignment().empty() || !stopped_since_) return;
    const Duration stopped = cluster_.now() - *std::exchange(stopped_since_, std::nullopt);
    node_.stopped += stopped;
    node_.stopped_longest = std::max(node_.stopped_longest, stopped);
  }
  void on_revoked(std::span<const client::TopicPartition> partitions) override {
    emit_revoked(world_, group_.name, partitions, /*lost=*/false);
    // A cooperative member hears of its generation once more before it joins again.
    if (let_go(partitions) && group_.protocol != "cooperative") checks_.generations.asks(group_.name, name_);
  }
  void on_lost(std::span<const client::TopicPartition> partitions) override {
    emit_revoked(world_, group_.name, partitions, /*lost=*/true);
    // A rebalance goes on without a static member that does not come in time, but does not throw it out: it keeps its id.
    if (group_.static_members) checks_.released.joined_anew(group_.name, name_);
    if (let_go(partitions)) checks_.generations.asks(group_.name, name_);
  }

  void on_committed_found(const client::GroupOffset& found, Instant asked) override {
    impact_.consumer(plan_).looked_up_commit(found.partition, found.offset != no_offset, cluster_.now());
    checks_.commits.found(model_.history, {.group = group_.name,
                                           .partition = id(found.partition),
                                           .generation = consumer_->membership().generation,
                                           .offset = found.offset == no_offset ? -1 : found.offset.value(),
                                           .asked = simulated(asked),
                                           .at = cluster_.now(),
                                           .joined = group_.protocol == "consumer" ? cluster_.now() : joined_});
  }

  void on_committing(const client::Membership& as, std::span<const client::GroupOffset> offsets) override {
    for (const client::GroupOffset& one : offsets) {
      // A position also passes batches without records, such as the one that replaces an accepted loss.
      if (const auto position = consumer_ ? consumer_->consumer().position(one.partition) : std::nullopt)
        checks_.commits.position_reached(id(one.partition), position->value());
      checks_.commits.sent(told(as, one));
      checks_.delivered.committed(model_.history, group_.name, id(one.partition), one.offset.value(), cluster_.now());
    }
  }
  void on_commit(const client::Membership& as, std::span<const client::GroupOffset> offsets,
                 const client::Result<protocol::ErrorCode>& answer) override {
    if (answer && *answer == protocol::ErrorCode::none) emit_committed(world_, group_.name, as.generation, offsets);
    if (group_.zombie_commit > 0 && reader_ && as == consumer_->membership()) remember_commit(as, offsets);
    for (const client::GroupOffset& one : offsets) {
      if (answer && *answer == protocol::ErrorCode::none) {
        checks_.commits.done(model_.history, told(as, one));
        impact_.consumer(plan_).committed(one.partition, cluster_.now());
      }
      if (answer && is_refusal(*answer)) checks_.commits.refused(told(as, one));
    }
  }

  bool before_request(const client::GroupRequest& request) override {
    using Kind = client::GroupRequest::Kind;
    if (request.kind == Kind::find_coordinator) return true;
    if (request.kind == Kind::join || (request.kind == Kind::consumer_heartbeat && request.as.generation == 0)) {
      joined_ = cluster_.now();
    }
    if (request.kind == Kind::sync && !request.members.empty()) misbehaviour_.stall(group_.assign_time);
    // A full ConsumerGroupHeartbeat joins, or acknowledges a revocation.
    if (!abandoned_ && (request.kind == Kind::join || request.kind == Kind::sync || request.states_all)) {
      if (misbehaviour_.happens(group_.abandon)) abandon("during a rebalance");
    }
    return !abandoned_;
  }
  bool after_response(const client::GroupRequest& request) override {
    return request.kind == client::GroupRequest::Kind::find_coordinator || !misbehaviour_.happens(group_.lose_response);
  }

  void on_poll_timeout() override {
    misbehaviour_.unsteady();
    const std::string text = fmt::format("exceeds its poll interval (max_poll_interval, {}) and leaves group \"{}\"",
                                         show(group_.max_poll_interval), group_.name);
    cluster_.timeline.add(cluster_.now(), EntryKind::event, text, node_.name);
    cluster_.record.groups[group_.name].poll_timed_out = cluster_.now();
    // A static member sends no request to leave: the coordinator notices when its session expires.
    const Duration notice = std::chrono::seconds{1} + (group_.static_members ? group_.session_timeout : Duration{});
    impact_.journal().poll_timeout(
        {cluster_.now(), node_.name, EventSubject::of_group(group_.name), recorded::PollTimedOut{group_.max_poll_interval}},
        cluster_.now() + notice);
  }

 private:
  struct Commit {
    client::Membership as;
    std::vector<client::GroupOffset> offsets;
  };

  [[nodiscard]] bool goes_on() const {
    return !cluster_.stopping && !(plan_.stop && cluster_.now() >= cluster_.begun + *plan_.stop);
  }

  // Nothing was written.
  static bool is_refusal(protocol::ErrorCode code) {
    using enum protocol::ErrorCode;
    return code == illegal_generation || code == unknown_member_id || code == rebalance_in_progress ||
           code == fenced_instance_id || code == stale_member_epoch || code == group_id_not_found;
  }

  [[nodiscard]] GroupCommit told(const client::Membership& as, const client::GroupOffset& one) const {
    return {.group = group_.name,
            .partition = id(one.partition),
            .generation = as.generation,
            .offset = one.offset.value(),
            .at = cluster_.now(),
            .lenient_member = cluster_.has_apache_kafka && group_.protocol == "consumer" ? std::string_view{as.member_id} : ""};
  }

  // A time of the node's clock as one of the simulation, not after it: the clock may run wrong.
  [[nodiscard]] Instant simulated(Instant at) const {
    const Duration ago = world_.now() - at;
    return cluster_.now() - ago - ago / 10 - std::chrono::milliseconds{1};
  }

  [[nodiscard]] PartitionId id(const client::TopicPartition& partition) const {
    return model_.history.partition_id(partition.topic, partition.partition.value());
  }
  [[nodiscard]] std::vector<PartitionId> ids(std::span<const client::TopicPartition> partitions) const {
    std::vector<PartitionId> list;
    for (const client::TopicPartition& one : partitions) list.push_back(id(one));
    return list;
  }

  // True: that was all it had.
  bool let_go(std::span<const client::TopicPartition> partitions) {
    checks_.released.let_go(group_.name, name_, ids(partitions));
    if (consumer_->assignment().size() > partitions.size()) return false;
    if (!cluster_.healed) stopped_since_ = cluster_.now();
    return true;
  }

  // ---- one stay in the group ----

  void stay() {
    join();
    const Duration length = group_.stay.draw_duration(random_);
    const Instant until = length.count() > 0 ? world_.now() + length : end_of_time;
    while (goes_on() && (cluster_.healed || world_.now() < until)) {
      const auto polled = consumer_->poll(world_.now() + member_polls_for);
      if (abandoned_) return leave();
      if (!polled) {
        lacked_assignor_ = lacked_assignor_ || polled.error().code == protocol::ErrorCode::inconsistent_group_protocol;
        recover(polled.error());
        if (consumer_->membership().member_id.empty() && polled.error().failure == client::Failure::refused) break;
        continue;
      }
      if (!work(*polled)) return leave();
      if (!group_.auto_commit && !polled->empty()) static_cast<void>(consumer_->commit(world_.now() + plan_.request_timeout));
      rewind_if_due();
      misbehave();
      if (abandoned_) return leave();
    }
    misbehaviour_.unsteady();
    consumer_->close(world_.now() + plan_.request_timeout);
    leave(/*has_left_group=*/!group_.static_members);
  }

  void join() {
    const std::string seat = fmt::format("{}#{}.{}", node_.name, node_.incarnations, ++stays_);
    name_ = group_.static_members ? node_.name : seat;
    consumer_.emplace(world_, client_options(cluster_, node_), options(), this);
    reader_.emplace(cluster_, model_, shared_.records, impact_, consumer_->consumer(), &node_);
    checks_.generations.asks(group_.name, name_);
    node_.member = &*consumer_;
    abandoned_ = false;
    subscribe(true);
  }

  void subscribe(bool to_topic) {
    misbehaviour_.unsteady();
    is_subscribed_ = to_topic;
    consumer_->subscribe(to_topic ? plan_.all_topics() : std::vector<std::string>{});
  }

  // A process that starts after `rewind_at` does not rewind, so a restart does not repeat it.
  void rewind_if_due() {
    if (has_rewound_ || group_.rewind_at == Duration{} || cluster_.now() - cluster_.begun < group_.rewind_at) return;
    if (cluster_.healed || consumer_->assignment().empty()) return;
    has_rewound_ = true;
    cluster_.record_client_fault(node_, "rewind_at", fmt::format("rewinds its partitions of group \"{}\"", group_.name), false);
    for (const client::TopicPartition& partition : std::vector{consumer_->assignment()}) {
      if (consumer_->consumer().position(partition)) rewinding_.insert(partition);
      consumer_->consumer().reset(partition, client::OffsetReset::earliest);
    }
    misbehaviour_.unsteady();
  }

  // ---- misbehaviour ----

  void misbehave() {
    if (cluster_.healed && !is_subscribed_) subscribe(true);
    if (world_.now() < next_misbehaviour_) return;
    next_misbehaviour_ = world_.now() + std::chrono::seconds{1};
    // As in Kafka, a classic group does not rebalance for a static member that returns with another subscription.
    const bool may_resubscribe = !group_.static_members || group_.protocol == "consumer";
    if (may_resubscribe && misbehaviour_.happens(group_.resubscribe)) subscribe(!is_subscribed_);
    if (!old_commit_.offsets.empty() && misbehaviour_.happens(group_.zombie_commit)) {
      const Commit zombie = old_commit_;
      static_cast<void>(consumer_->commit_as(zombie.as, zombie.offsets, world_.now() + plan_.request_timeout));
      misbehaviour_.unsteady();
    }
    send_stray_request_sometimes();
    if (!consumer_->is_settled() || consumer_->assignment().empty()) return;
    const bool crashes = misbehaviour_.happens(group_.abandon);
    if (!crashes && !misbehaviour_.happens(group_.lose_response)) return;
    const client::Membership as = consumer_->membership();
    const std::vector<client::GroupOffset> offsets = consumer_->positions();
    if (!offsets.empty()) static_cast<void>(consumer_->commit_as(as, offsets, misbehaviour_.early_deadline()));
    if (crashes) abandon("with a commit in flight");
  }

  void send_stray_request_sometimes() {
    if (!misbehaviour_.happens(group_.stray_request)) return;
    const StraySender sender{.group = group_.name,
                             .topic = plan_.topic,
                             .instance_id = options().instance_id,
                             .uses_consumer_protocol = group_.protocol == "consumer",
                             .current = given_as_,
                             .ended = ended_as_};
    const Instant deadline = world_.now() + std::min(plan_.request_timeout, member_polls_for);
    send_stray_request(world_, cluster_.cluster_options(node_.name, plan_.request_timeout, &node_), sender, random_, deadline);
    misbehaviour_.unsteady();
  }

  void abandon(std::string_view when) {
    abandoned_ = true;
    cluster_.record_client_fault(node_, "abandon",
                                 fmt::format("crashes {}, and does not leave group \"{}\"", when, group_.name), true);
  }

  void remember_commit(const client::Membership& as, std::span<const client::GroupOffset> offsets) {
    if (as != last_commit_.as) old_commit_ = std::move(last_commit_);
    last_commit_ = {as, {offsets.begin(), offsets.end()}};
  }

  void leave(bool has_left_group = false) {
    if (!consumer_) return;
    if (!has_left_group && !consumer_->membership().member_id.empty()) node_.abandoned_group = cluster_.now();
    misbehaviour_.unsteady();
    if (given_as_.generation >= 0) ended_as_ = std::exchange(given_as_, {});
    node_.member = nullptr;
    stopped_since_.reset();
    checks_.released.gone(group_.name, name_);
    reader_.reset();
    consumer_.reset();
  }

  [[nodiscard]] client::GroupConsumerOptions options() {
    client::GroupConsumerOptions options;
    options.consumer = consumer_settings(plan_);
    options.consumer.poll_records_max = static_cast<std::size_t>(group_.poll_records);
    options.consumer.on_error = [&impact = impact_](const client::Error& error) { impact.error("consumer", error); };
    options.consumer.on_reset = [this](const client::TopicPartition& partition, Offset to) { position_found(partition, to); };
    options.coordinator_wait = plan_.client.poll_timeout;
    options.group = group_.name;
    if (group_.static_members) options.instance_id = fmt::format("{}-{}", group_.name, node_.name);
    const client::Assignor liked = client::assignor_named(group_.assignor).value_or(client::Assignor::range);
    options.assignors = {group_.protocol == "cooperative" ? client::Assignor::cooperative_sticky : liked};
    // Members that like different ones have this in common.
    if (group_.protocol == "eager" && liked != client::Assignor::range) options.assignors.push_back(client::Assignor::range);
    if (group_.protocol == "eager" && lacked_assignor_) {
      for (const std::string_view name : {"roundrobin", "sticky"}) {
        const client::Assignor other = *client::assignor_named(name);
        if (other != liked) options.assignors.push_back(other);
      }
    }
    if (group_.protocol == "consumer") options.protocol = client::GroupProtocol::consumer;
    if (!group_.assignor.empty()) options.remote_assignor = group_.assignor;
    options.subscribes_by_regex = group_.by_regex;
    options.session_timeout = group_.session_timeout;
    options.heartbeat_interval = group_.heartbeat_interval;
    options.max_poll_interval = group_.max_poll_interval;
    options.auto_commit = group_.auto_commit;
    options.commit_interval = group_.commit_interval;
    return options;
  }

  // False: the process has died of a record, without a word to the group.
  [[nodiscard]] bool work(std::span<const client::ConsumedRecord> records) {
    if (records.empty()) return true;
    reader_->observe(records);
    for (std::size_t at = 0; at < records.size(); ++at) {
      if (at + 1 < records.size() && records[at + 1].partition == records[at].partition) continue;
      const PartitionId partition = id(*records[at].partition);
      checks_.commits.position_reached(
          partition, std::max(records[at].record.offset.value() + 1, model_.history.partition(partition).end()));
    }
    const auto deadly = std::ranges::find_if(records, [this](const client::ConsumedRecord& one) { return kills(one); });
    reader_->set_busy(true);
    process(records.first(static_cast<std::size_t>(deadly - records.begin())));
    reader_->set_busy(false);
    return deadly == records.end();
  }

  [[nodiscard]] bool kills(const client::ConsumedRecord& record) {
    if (group_.poison == 0 || cluster_.healed) return false;
    const PartitionId partition = id(*record.partition);
    const std::int64_t offset = record.record.offset.value();
    Random fate{cluster_.seed ^ (static_cast<std::uint64_t>(partition) << 48U) ^ static_cast<std::uint64_t>(offset)};
    if (!fate.chance(static_cast<std::uint64_t>(group_.poison), probability_certain)) return false;
    if (++shared_.deaths[{group_.name, partition, offset}] > poison_deaths) return false;
    cluster_.record_client_fault(
        node_, "poison", fmt::format("crashes on the poison record at offset {} of {}", offset, record.partition->to_string()),
        true);
    return true;
  }

  void process(std::span<const client::ConsumedRecord> records) {
    Duration takes{};
    const bool takes_time = !cluster_.healed && cluster_.now() - cluster_.begun >= group_.work_start;
    for (std::size_t record = 0; record < records.size() && takes_time; ++record) {
      takes += group_.work_on(records[record].partition->partition).draw_duration(random_);
    }
    const Instant done = world_.now() + takes;
    while (!cluster_.healed && !cluster_.stopping && world_.now() < done) {
      const Duration step = std::min(done - world_.now(), member_polls_for);
      if (takes >= slow_work) node_.unsteady_until = cluster_.now() + 2 * step;
      world_.sleep_until(world_.now() + step);
    }
    for (std::size_t first = 0; first < records.size();) {
      std::size_t last = first;
      while (last + 1 < records.size() && records[last + 1].partition == records[first].partition) ++last;
      checks_.delivered.skip_compacted(model_.history, group_.name, id(*records[first].partition),
                                       records[first].record.offset.value());
      checks_.delivered.processed(group_.name, id(*records[first].partition), records[first].record.offset.value(),
                                  records[last].record.offset.value() + 1);
      impact_.consumer(plan_).processed(*records[first].partition, records[first].record.offset.value(),
                                        records[last].record.offset.value() + 1);
      first = last + 1;
    }
  }

  void recover(const client::Error& error) {
    const client::TopicPartition* const failed = consumer_->failed_partition();
    if (failed == nullptr || error.failure != client::Failure::out_of_range) {
      ++model_.tally.client_errors;
      world_.sleep_until(world_.now() + rest_after_error);
      return;
    }
    // The group has no position there, or one that retention has overtaken.
    rewinding_.erase(*failed);
    const bool is_first =
        !consumer_->consumer().position(*failed) && checks_.commits.highest_sent(group_.name, id(*failed)) < 0;
    consumer_->consumer().reset(*failed, plan_.from_earliest ? client::OffsetReset::earliest : client::OffsetReset::latest,
                                is_first ? reader_->first_offset(*failed) : Offset{0});
  }

  void position_found(const client::TopicPartition& partition, Offset found) {
    if (!reader_) return;  // the member is exiting
    const bool rewinds = rewinding_.erase(partition) > 0;
    if (rewinds) impact_.consumer(plan_).will_rewind(partition);
    if (rewinds && found.value() > checks_.delivered.frontier(group_.name, id(partition)))
      reached<"regression: a rewind skips deleted records">();
    checks_.commits.position_reached(id(partition), found.value());
    if (!rewinds && !plan_.from_earliest)
      checks_.delivered.reset_to_latest(model_.history, group_.name, id(partition), found.value());
    // A rewind without a position may find existing data that the partition's next owner skips.
    if (!rewinds)
      checks_.delivered.begins(group_.name, id(partition), std::max(found, reader_->first_offset(partition)).value());
    // Only what a broker really deleted is waived, whatever offset the lookup returned.
    PartitionHistory& history = model_.history.partition(id(partition));
    impact_.saw_log_start(id(partition), found.value());
    const std::int64_t deleted = std::min(found.value(), impact_.log_start(id(partition)));
    if (cluster_.plan.has_retention(partition.topic)) history.allow_deletion_below(deleted);
    checks_.delivered.deleted_below(group_.name, id(partition), std::min(deleted, history.deletable_below()));
    reader_->moved(partition);
  }

  Cluster& cluster_;
  ClusterModel& model_;
  GroupClients& shared_;
  ClientNode& node_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  const GroupPlan& group_;
  GroupChecks& checks_ = shared_.checks;
  ImpactMeter& impact_ = shared_.impact;
  Random random_;
  MemberMisbehaviour misbehaviour_;
  Instant next_misbehaviour_{};
  bool abandoned_ = false;  // the member has crashed: it sends no more membership requests, and ends after its poll
  bool is_subscribed_ = true;
  bool has_rewound_ = cluster_.now() - cluster_.begun > group_.rewind_at;
  // After a failover the coordinator knows only the selected assignor of the other members, as in Kafka. A member that is
  // rejected for lacking it restarts with all assignors.
  bool lacked_assignor_ = false;
  client::Membership given_as_;  // at the last assignment of this stay
  client::Membership ended_as_;  // and of an earlier stay
  Commit last_commit_;
  Commit old_commit_;      // the last one under an earlier membership
  std::string name_;       // of the member: as long as it is one, or for ever if it is static
  std::string member_id_;  // as the coordinator knows it
  Instant joined_{};       // when it last sent a JoinGroup, or a ConsumerGroupHeartbeat that joins
  std::uint32_t stays_ = 0;
  std::optional<Instant> stopped_since_;
  std::set<client::TopicPartition> rewinding_;
  std::optional<client::GroupConsumer> consumer_;
  std::optional<Reader> reader_;
};

}  // namespace

void run_group_member(Cluster& cluster, ClusterModel& model, GroupClients& shared, ClientNode& node, runtime::World& world) {
  GroupClient{cluster, model, shared, node, world}.run();
}

}  // namespace squall::scenarios
