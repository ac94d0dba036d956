#include "sim/features/groups/group_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "broker/config/config_keys.h"
#include "core/client/group_consumer.h"
#include "core/protocol/messages/api_key.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/client_versions.h"
#include "sim/features/groups/history/groups_waivers.h"
#include "sim/verdict/impact/cluster_impact.h"

namespace squall::scenarios {
namespace {

constexpr Duration lag_step = std::chrono::seconds{1};
// A group waits for its first members (group.initial.rebalance.delay.ms), and finds its coordinator.
constexpr Duration rest_grace = std::chrono::seconds{15};

// A static member that has stopped stays in the group until its session ends. As in Kafka, a rebalance that times out before
// then keeps it and renews that session. It is removed when its SyncGroup is overdue, which the others learn from a heartbeat.
Duration stopped_static_member_delay(const Plan& plan, const WorkloadPlan& workload) {
  const GroupPlan& own = *workload.group;
  if (!workload.stop || !own.static_members || own.protocol == "consumer" || own.max_poll_interval >= own.session_timeout)
    return {};
  Duration rebalance_timeout{};
  Duration heartbeat{};
  for (const WorkloadPlan& other : plan.workloads) {
    if (!other.group || other.group->name != own.name) continue;
    rebalance_timeout = std::max(rebalance_timeout, other.group->max_poll_interval);
    heartbeat = std::max(heartbeat, other.group->heartbeat_interval);
  }
  return std::min(own.session_timeout, rebalance_timeout) + heartbeat;
}

// Before JoinGroup v4 (KIP-394), a new member that repeats a timed-out request joins twice. That happens if the rebalance waits
// longer for another member. As in Kafka, the first copy then holds an assignment until its session ends.
Duration duplicate_member_delay(const Cluster& cluster, const WorkloadPlan& workload) {
  const GroupPlan& own = *workload.group;
  const auto joins_without_id = [&](const auto& client) {
    return client->workload == workload.index &&
           std::ranges::any_of(client_options(cluster, *client).connection.version_limits, [](const auto& limit) {
             return limit.api_key == static_cast<std::int16_t>(protocol::ApiKey::join_group) && limit.version < 4;
           });
  };
  if (own.protocol == "consumer" || std::ranges::none_of(cluster.clients, joins_without_id)) return {};
  Duration rebalance_timeout{};
  Duration session{};
  Duration heartbeat{};
  for (const WorkloadPlan& other : cluster.plan.workloads) {
    if (!other.group || other.group->name != own.name) continue;
    rebalance_timeout = std::max(rebalance_timeout, other.group->max_poll_interval);
    session = std::max(session, other.group->session_timeout);
    heartbeat = std::max(heartbeat, other.group->heartbeat_interval);
  }
  const Duration longest_wait = std::min(rebalance_timeout, session);
  return longest_wait > own.max_poll_interval ? longest_wait + heartbeat : Duration{};
}

// The coordinator cannot write while the group's partition of the offsets topic is below its min ISR.
bool offsets_below_min_isr(const Cluster& cluster, const std::string& group) {
  const auto partition = cluster.view().partition(offsets_topic, cluster.plan.offsets_partition_of(group));
  if (!partition) return false;
  constexpr std::string_view key = "min.insync.replicas";
  const std::int64_t min_isr =
      broker::parse_integer(cluster.plan.topic_value(offsets_topic, key, key).value_or("1")).value_or(1);
  return std::ssize(partition->in_sync) < std::min<std::int64_t>(min_isr, std::ssize(partition->replicas));
}

// A classic member learns of a rebalance from its next heartbeat. If the rebalance times out first, the member is evicted, and
// its return starts the next rebalance. It takes two such members to keep that going.
// A KIP-848 group starts the timeout of a classic member only with that heartbeat, so it evicts nobody this way.
bool may_evict_each_other(const Cluster& cluster, const std::vector<std::size_t>& clients) {
  std::vector<const GroupPlan*> members;
  Duration longest{};
  for (const std::size_t at : clients) {
    if (cluster.clients[at]->finished) continue;
    const GroupPlan* const member = members.emplace_back(&*cluster.plan.workloads[cluster.clients[at]->workload].group);
    longest = std::max(longest, member->max_poll_interval);
    if (member->protocol == "consumer") return false;
  }
  // The group waits for the longest timeout of its members.
  const auto is_late = [&](const GroupPlan* one) { return one->heartbeat_interval >= longest; };
  return std::ranges::count_if(members, is_late) >= 2;
}

}  // namespace

bool GroupWatch::has_groups() const { return !groups_.empty(); }

void GroupWatch::start() {
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (!workload.group) continue;
    auto group = std::ranges::find(groups_, workload.group->name, [](const Group& one) { return one.measures.name; });
    if (group == groups_.end()) {
      groups_.emplace_back();
      group = groups_.end() - 1;
      group->measures.name = workload.group->name;
    }
    std::string& protocol = group->measures.protocol;
    if (!protocol.contains(workload.group->protocol)) protocol += (protocol.empty() ? "" : "+") + workload.group->protocol;
    for (const TopicPlan& topic : cluster_.plan.topics) {
      if (!workload.uses(topic.name) || std::ranges::count(group->topics, &topic) > 0) continue;
      group->topics.push_back(&topic);
      for (std::int32_t index = 0; index < topic.partitions; ++index) {
        group->partitions.push_back({.id = checks_.history.partition_id(topic.name, index), .ends = {}});
      }
    }
  }
}

void GroupWatch::partition_added(const TopicPlan& topic, std::int32_t index) {
  for (Group& group : groups_) {
    if (std::ranges::count(group.topics, &topic) > 0)
      group.partitions.push_back({.id = checks_.history.partition_id(topic.name, index), .ends = {}});
  }
}

std::size_t GroupWatch::partitions_of(const Group& group) const {
  const auto image = cluster_.newest_image();
  std::size_t count = 0;
  for (const TopicPlan* topic : group.topics) {
    if (!has_reader(group, topic->name)) continue;
    const auto now = image == nullptr ? nullptr : image->find(topic->name);
    count += now == nullptr ? static_cast<std::size_t>(topic->partitions) : now->partitions.size();
  }
  return count;
}

std::vector<std::size_t> GroupWatch::clients_of(const Group& group) const {
  std::vector<std::size_t> list;
  for (std::size_t at = 0; at < cluster_.clients.size(); ++at) {
    const WorkloadPlan& workload = cluster_.plan.workloads[cluster_.clients[at]->workload];
    if (workload.group && workload.group->name == group.measures.name) list.push_back(at);
  }
  return list;
}

std::optional<std::string> GroupWatch::unrest(const Group& group) const {
  std::size_t owned = 0;
  std::int32_t generation = -1;
  for (const std::size_t at : clients_of(group)) {
    const ClientNode& client = *cluster_.clients[at];
    const std::string& name = client.name;
    if (client.finished) continue;
    if (client.member == nullptr) return name + " has not joined the group";
    if (!client.member->is_settled()) return name + " has no assignment in generation " + fmt::to_string(generation + 1);
    const std::int32_t its = client.member->membership().generation;
    if (generation >= 0 && generation != its) return fmt::format("{} is in generation {}, others in {}", name, its, generation);
    generation = its;
    owned += client.member->assignment().size();
  }
  const std::size_t partitions = partitions_of(group);
  if (generation < 0 || owned == partitions) return std::nullopt;
  return fmt::format("{} of {} partitions are assigned", owned, partitions);
}

// ---- what it costs ----

void GroupWatch::sample() {
  const Duration passed = last_ ? cluster_.now() - *last_ : Duration{};
  last_ = cluster_.now();
  if (healed_ && !cluster_.scenario.expect.groups_settle_after_heal) adjust_default_deadline(passed);
  if (healed_ || passed.count() == 0) return;
  for (Group& group : groups_) measure(group, passed);
  if (cluster_.now() < last_lag_ + lag_step) return;
  last_lag_ = cluster_.now();
  for (Group& group : groups_) measure_lag(group);
}

void GroupWatch::measure(Group& group, Duration passed) {
  const std::vector<std::size_t> clients = clients_of(group);
  std::size_t owned = 0;
  bool came = group.measures.watched.count() > 0;
  bool rests = true;
  std::int32_t generation = -1;
  for (const std::size_t at : clients) {
    const client::GroupConsumer* const member = cluster_.clients[at]->member;
    if (member == nullptr || !cluster_.target.has_process(cluster_.clients[at]->node)) continue;
    came = true;
    owned += member->assignment().size();
    const std::int32_t its = member->membership().generation;
    rests = rests && member->is_settled() && (generation < 0 || generation == its);
    generation = its;
  }
  if (!came) return;
  group.measures.watched += passed;
  if (!rests) group.measures.rebalancing += passed;
  group.unowned_ns +=
      passed.count() * static_cast<std::int64_t>(group.partitions.size() - std::min(owned, group.partitions.size()));
}

void GroupWatch::measure_lag(Group& group) {
  const DeliveredAtLeastOnce& delivered = checks_.delivered;
  const bool reads_preload = std::ranges::any_of(cluster_.plan.workloads, [&](const WorkloadPlan& one) {
    return one.reads_preload && one.group && one.group->name == group.measures.name;
  });
  for (Waiting& one : group.partitions) {
    const PartitionHistory& history = checks_.history.partition(one.id);
    const std::int64_t end = history.end();
    const std::int64_t frontier =
        std::max(delivered.frontier(group.measures.name, one.id), reads_preload ? 0 : history.preload().end());
    one.ends.emplace_back(cluster_.now(), end);
    while (!one.ends.empty() && one.ends.front().second <= frontier) one.ends.pop_front();
    group.measures.lag_records = std::max(group.measures.lag_records, end - frontier);
    if (!one.ends.empty()) group.measures.lag_time = std::max(group.measures.lag_time, cluster_.now() - one.ends.front().first);
    if (const PreloadedRecords& preload = history.preload(); frontier < preload.end()) {
      const std::chrono::milliseconds age{in_proportion(preload.span_ms, preload.end() - frontier, preload.end())};
      group.measures.lag_time = std::max<Duration>(group.measures.lag_time, cluster_.now() - cluster_.begun + age);
    }
  }
}

// ---- after the heal ----

void GroupWatch::healed() {
  healed_ = true;
  const bool widened =
      cluster_.added_partitions.any() || std::ranges::any_of(cluster_.plan.workloads, [](const WorkloadPlan& one) {
        return std::ranges::find(one.operations, AdminOperation::widen_topic) != one.operations.end();
      });
  const QuietPeriods& faults = model_.quiet;
  const bool power_fails = faults.had_fault(FaultKind::power_cut) || faults.had_fault(FaultKind::wipe) ||
                           faults.had_fault(FaultKind::replace_voter) || faults.had_fault(FaultKind::lose_broker);
  Duration bound{};
  for (const WorkloadPlan& workload : cluster_.plan.workloads) {
    if (!workload.group) continue;
    // The leader hears of a wider topic when it looks again. Where the coordinator assigns, a partition changes hands in three
    // heartbeats: one finds the group changed, one its old owner, one the new.
    const bool assigned_by_coordinator = workload.group->protocol == "consumer";
    const Duration news = assigned_by_coordinator ? 3 * workload.group->heartbeat_interval
                          : widened               ? workload.group->metadata_max_age
                                                  : Duration{};
    // A JoinGroup that waits on a machine that has lost power ends only by its timeout, as in Kafka.
    const bool may_be_lost =
        power_fails && std::ranges::any_of(cluster_.clients, [&](const auto& client) {
          return client->workload == workload.index && client->member != nullptr && client->member->is_joining();
        });
    const Duration unheard = may_be_lost ? workload.group->max_poll_interval : Duration{};
    const Duration own = workload.group->session_timeout + 2 * workload.request_timeout + rest_grace + news +
                         stopped_static_member_delay(cluster_.plan, workload) + duplicate_member_delay(cluster_, workload);
    restart_bound_ = std::max(restart_bound_, own);
    bound = std::max(bound, own + unheard);
  }
  const auto& expected = cluster_.scenario.expect.groups_settle_after_heal;
  deadline_ = SettleDeadline{cluster_.now() + (expected ? Duration{expected->least()} : bound)};
  for (Group& group : groups_) {
    std::ignore = track_coordinator_move(group);
    std::ignore = track_static_session_renewal(group);
  }
}

// As in Kafka, a new coordinator gives every member that it loads a full session. The election of the preferred leader moves
// a coordinator without any fault.
bool GroupWatch::track_coordinator_move(Group& group) const {
  const auto partition = cluster_.view().partition(offsets_topic, cluster_.plan.offsets_partition_of(group.measures.name));
  const NodeId leader = partition ? partition->leader : no_node;
  return std::exchange(group.coordinator, leader) != leader && leader != no_node;
}

// Every new generation renews the session of a stopped static member that is still in the group.
bool GroupWatch::track_static_session_renewal(Group& group) const {
  const std::int32_t before = group.generation;
  bool outlasts_rebalance = false;
  for (const std::size_t at : clients_of(group)) {
    const ClientNode& client = *cluster_.clients[at];
    outlasts_rebalance |= stopped_static_member_delay(cluster_.plan, cluster_.plan.workloads[client.workload]) > Duration{};
    if (client.member != nullptr) group.generation = std::max(group.generation, client.member->membership().generation);
  }
  return outlasts_rebalance && group.generation > before;
}

void GroupWatch::adjust_default_deadline(Duration passed) {
  // The recovery of an ISR has its own bound, so the groups' default bound does not count that time.
  const auto cannot_write = [this](const Group& group) { return offsets_below_min_isr(cluster_, group.measures.name); };
  if (std::ranges::any_of(groups_, cannot_write)) deadline_.postpone(passed);
  for (Group& group : groups_) {
    const bool moved = track_coordinator_move(group);
    const bool renewed = track_static_session_renewal(group);
    if (moved || renewed) deadline_.restart(cluster_.now(), restart_bound_);
  }
}

void GroupWatch::waited_for_repairs(Duration time) {
  if (!cluster_.scenario.expect.groups_settle_after_heal) deadline_.postpone(time);
}

bool GroupWatch::settled() const {
  return std::ranges::all_of(groups_, [this](const Group& group) {
    waive_liveness(group);
    return !unrest(group) || checks_.settle.is_waived("not_stable", {.group = group.measures.name});
  });
}

void GroupWatch::judge_rest() {
  for (const Group& group : groups_) {
    waive_liveness(group);
    // `settled` ignores this waiver, so that such a group still gets its full time.
    if (may_evict_each_other(cluster_, clients_of(group))) {
      checks_.list.waivers().open(heartbeat_misses_rebalance_waiver, {.group = group.measures.name},
                                  {cluster_.now(), "a rebalance can time out between two heartbeats of its members"});
    }
    const auto why = unrest(group);
    checks_.settle.expect(!why, "not_stable", {.group = group.measures.name}, "group \"{}\" is not stable after the heal: {}",
                          group.measures.name, why.value_or(""));
  }
}

bool GroupWatch::has_reader(const Group& group, const std::string& topic) const {
  return std::ranges::any_of(clients_of(group), [&](std::size_t at) {
    const ClientNode& client = *cluster_.clients[at];
    return !client.finished && cluster_.plan.workloads[client.workload].uses(topic);
  });
}

void GroupWatch::waive_liveness(const Group& group) const {
  const std::string& name = group.measures.name;
  WaiverLedger& ledger = checks_.list.waivers();
  for (const PartitionId id : model_.atlas.lost_partitions()) {
    const PartitionHistory& lost = checks_.history.partition(id);
    const bool stores_group = lost.topic() == offsets_topic && lost.partition() == cluster_.plan.offsets_partition_of(name);
    if (!stores_group && std::ranges::count(group.partitions, id, &Waiting::id) == 0) continue;
    const WaiverCause cause{cluster_.now(), fmt::format("{}: {}", lost.name(), model_.atlas.why_lost(id))};
    ledger.open(stores_group ? group_coordinator_offline_waiver : group_input_offline_waiver,
                stores_group ? Subject{.group = name} : group_subject(lost, name), cause);
    if (model_.atlas.stranded().contains(id)) continue;
    // A corrupt batch fails every poll of its owner, which then reads none of its other partitions either.
    const client::TopicPartition failing{lost.topic(), PartitionIndex{lost.partition()}};
    for (const std::size_t at : clients_of(group)) {
      const client::GroupConsumer* const member = cluster_.clients[at]->member;
      if (cluster_.sending || member == nullptr || std::ranges::count(member->assignment(), failing) == 0) continue;
      for (const client::TopicPartition& other : member->assignment())
        ledger.open(group_input_offline_waiver, {.topic = other.topic, .partition = other.partition.value(), .group = name},
                    cause);
    }
  }
  for (const TopicPlan* topic : group.topics) {
    if (!has_reader(group, topic->name))
      ledger.open(members_stopped_waiver, {.topic = topic->name, .group = name},
                  {cluster_.now(), "its last member has stopped"});
  }
}

bool GroupWatch::is_drained(const Group& group) const {
  waive_liveness(group);
  return std::ranges::all_of(group.partitions, [&](const Waiting& one) {
    const PartitionHistory& partition = checks_.history.partition(one.id);
    const std::int64_t frontier = checks_.delivered.frontier(group.measures.name, one.id);
    if (frontier >= partition.end()) return true;
    const Subject next = group_subject(partition, group.measures.name, {frontier, frontier + 1});
    return checks_.delivered.is_waived("not_processed", next);
  });
}

bool GroupWatch::drained() {
  bool all = true;
  for (Group& group : groups_) {
    const bool done = is_drained(group);
    // A group that may be blocked has no drain time.
    if (done && !group.measures.drain && model_.atlas.lost_partitions().empty())
      group.measures.drain = cluster_.now() - ended_at_;
    all = all && done;
  }
  return all;
}

void GroupWatch::judge_end() {
  for (const Group& group : groups_) {
    for (const Waiting& one : group.partitions) {
      checks_.delivered.ended(checks_.history, group.measures.name, one.id, cluster_.now());
    }
  }
}

std::int64_t GroupWatch::restless() const {
  return std::ranges::count_if(groups_, [this](const Group& group) { return unrest(group).has_value(); });
}

std::vector<GroupMeasures> GroupWatch::measures() const {
  std::vector<GroupMeasures> list;
  for (const Group& group : groups_) {
    GroupMeasures& one = list.emplace_back(group.measures);
    one.generations = checks_.generations.generations(one.name);
    one.repeated = checks_.delivered.repeated(one.name);
    one.unowned = Duration{group.unowned_ns / std::max<std::int64_t>(1, static_cast<std::int64_t>(group.partitions.size()))};
    const std::vector<std::size_t> clients = clients_of(group);
    for (const std::size_t at : clients) {
      one.stopped_mean += cluster_.clients[at]->stopped / static_cast<std::int64_t>(clients.size());
      one.stopped_longest = std::max(one.stopped_longest, cluster_.clients[at]->stopped_longest);
    }
  }
  return list;
}

}  // namespace squall::scenarios
