#include "sim/causes/wait_finder.h"

#include <algorithm>
#include <utility>

#include "core/client/group_consumer.h"
#include "core/client/producer.h"
#include "core/protocol/internal_topics.h"
#include "raft/metadata/metadata_image.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

constexpr Duration traced_wait_min = std::chrono::milliseconds{100};
constexpr Duration traced_lag_min = std::chrono::seconds{1};

const GroupPlan* group_plan_of(const WorkloadPlan& workload) {
  if (workload.group) return &*workload.group;
  return workload.transactions.is_pipeline() ? &workload.transactions.group : nullptr;
}

RecordIndex record_index(std::size_t index) { return static_cast<RecordIndex>(index); }

}  // namespace

WaitFinder::WaitFinder(const Cluster& cluster, const ClusterModel& model, const ImpactMeter& impact)
    : cluster_{cluster}, model_{model}, impact_{impact} {
  for (std::size_t at = 0; at < cluster.clients.size(); ++at) {
    const WorkloadPlan& workload = cluster.plan.workloads[cluster.clients[at]->workload];
    if (workload.group) {
      groups_.try_emplace(workload.group->name, cluster, *workload.group, obstacles_, partitions_)
          .first->second.add_member(*cluster.clients[at]);
    }
    const ConsumerMeter* const meter = impact.find_consumer(workload);
    if (meter == nullptr) continue;
    auto readers = std::ranges::find(readers_, meter, [](const auto& one) { return one.first; });
    if (readers == readers_.end()) readers = readers_.insert(readers, {meter, Readers{&workload}});
    readers->second.clients.push_back(at);
  }
}

void WaitFinder::sample(const Visitor& visit) {
  obstacles_.sample();
  partitions_.sample();
  obstacles_.note_replicas(partitions_.lagging(), partitions_.reassignment_targets());
  for (auto& [name, group] : groups_) group.sample();
  followed_ = 0;
  for (const auto& client : cluster_.clients) find_writes(*client, visit);
  followed_ = 0;
  for (const auto& [meter, readers] : readers_) find_reads(*meter, readers, visit);
  find_operations(visit);
  for (const auto& [meter, readers] : readers_) {
    if (!readers.workload->group) continue;
    const std::int32_t index = cluster_.plan.offsets_partition_of(readers.workload->group->name);
    Wait wait = partitions_.unavailable({offsets_topic, index, not_recorded, true});
    wait.log = AwaitedLog::offsets;
    if (wait)
      visit({WaitSubject::Kind::commit, {}, -1, record_index(readers.workload->index)},
            {wait, std::string{offsets_topic}, index});
  }
  followed_ = 0;
  if (had_unavailable_partition_ || !obstacles_.is_calm()) find_unavailable_partitions(visit);
}

const ConsumerMeter::Member* WaitFinder::member_of(RecordIndex client) const {
  return impact_.find_member(client - cluster_.first_node - cluster_.servers.size());
}

client::LinkState WaitFinder::link_counts(RecordIndex client, RecordIndex server) const {
  const std::size_t at = std::size_t{client} - cluster_.first_node - cluster_.servers.size();
  const auto broker = std::ranges::find(cluster_.servers, server, &ServerNode::node);
  client::LinkState sum;
  if (at >= cluster_.clients.size() || broker == cluster_.servers.end()) return sum;
  const auto add = [&](const client::Cluster& view) {
    const client::LinkState link = view.link_state(broker->plan->id);
    sum.request_timeouts += link.request_timeouts;
    sum.connect_timeouts += link.connect_timeouts;
    sum.failures += link.failures;
  };
  for (const client::Producer* producer : cluster_.clients[at]->producers) add(producer->cluster());
  if (const auto* member = impact_.find_member(at); member != nullptr && member->client != nullptr)
    add(member->client->cluster());
  return sum;
}

void WaitFinder::find_writes(const ClientNode& client, const Visitor& visit) {
  const WorkloadPlan& workload = cluster_.plan.workloads[client.workload];
  if (workload.kind == WorkloadKind::consume || client.finished) return;
  WaitSubject subject{WaitSubject::Kind::write, workload.topic, -1, record_index(workload.index), client.node};
  if (const Obstacle stopped = obstacles_.stopped(client.node)) return visit(subject, {{Awaited::client, stopped}});
  const bool needs_isr = workload.acks == "all" || workload.is_transactional();
  for (const client::Producer* producer : client.producers) {
    producer->visit_waits(
        traced_wait_min, [&](std::string_view topic, PartitionIndex index, const client::RequestState& state) {
          if (!take_turn()) return;
          subject.topic = topic;
          subject.partition = index.value();
          const ClientRequest request{{topic, index.value(), client.node, needs_isr}, state, &producer->cluster()};
          visit(subject,
                {follow_request(request, obstacles_, partitions_), subject.topic, index.value(), client.node, state.errors});
        });
    // A new producer's first record waits in `send`.
    if (producer->cluster().find_topic(workload.topic) == nullptr && producer->cluster().is_fetching_metadata()) {
      const ClientRequest request{{workload.topic, 0, client.node, needs_isr}, {}, &producer->cluster()};
      visit({subject.kind, workload.topic, -1, subject.workload, client.node},
            {follow_request(request, obstacles_, partitions_), workload.topic, 0, client.node});
    }
  }
}

FoundWait WaitFinder::follow_group(const GroupPlan& plan) const {
  const GroupWaits& group = groups_.at(plan.name);
  const auto is_busy = [this](const ClientNode& one) { return member_of(one.node)->busy; };
  return {.wait = group.follow(is_busy),
          .topic = std::string{offsets_topic},
          .index = cluster_.plan.offsets_partition_of(plan.name),
          .group = &group};
}

FoundWait WaitFinder::follow_read(const Readers& readers, const MeteredPartition& partition, bool is_starved) const {
  const client::TopicPartition name{partition.topic, PartitionIndex{partition.index}};
  const std::optional<GroupPlan>& group = readers.workload->group;
  FoundWait found{.topic = partition.topic, .index = partition.index};
  const auto [state_partition, holder, has_expired_locks] = impact_.find_consumer(*readers.workload)->dependency_of(partition);
  if (state_partition && !partitions_.unavailable({partition.topic, partition.index})) {
    found.wait = partitions_.unavailable({protocol::share_state_topic_name, *state_partition, not_recorded, true});
    found.wait.log = AwaitedLog::share_state;
    if (found.wait) return {found.wait, std::string{protocol::share_state_topic_name}, *state_partition};
    const Obstacle stopped_holder = holder ? obstacles_.stopped(*holder) : Obstacle{};
    if (stopped_holder) return {{Awaited::record_lock, stopped_holder, holder.value_or(0)}, partition.topic, partition.index};
    if (has_expired_locks || holder) return {{.awaited = has_expired_locks ? Awaited::expired_lock : Awaited::application}};
    found.wait = {};
  }
  Obstacle stopped;
  for (const std::size_t at : readers.clients) {
    const ClientNode& node = *cluster_.clients[at];
    const ConsumerMeter::Member& member = *impact_.find_member(at);
    const Obstacle obstacle = obstacles_.stopped(node.node);
    if (obstacle && !node.finished) stopped = obstacle;
    const auto state = obstacle || member.client == nullptr ? std::nullopt : member.client->request_state(name);
    if (!state || state->stage == client::RequestState::Stage::no_position) continue;
    if (member.busy) {
      const bool is_evicted = node.member != nullptr && node.member->membership().generation < 0;
      return {{.awaited = is_evicted ? Awaited::evicted_member : Awaited::application}};
    }
    const ClientRequest request{
        {partition.topic, partition.index, node.node, is_starved}, *state, &member.client->cluster(), true};
    found.wait = follow_request(request, obstacles_, partitions_);
    found.client = node.node;
    found.errors = state->errors;
    // An owner that is cut off from the whole cluster is replaced.
    const bool may_be_replaced = group && found.wait.awaited == Awaited::link;
    if (const FoundWait other = may_be_replaced ? follow_group(*group) : FoundWait{};
        other.wait && other.wait.awaited != Awaited::client)
      return other;
    if (found.wait) return found;
    // A member that does not take its fetched records is in a call to its coordinator.
    if (node.member != nullptr && (!node.member->is_settled() || state->stage == client::RequestState::Stage::awaits_poll))
      continue;
    if (!is_starved && state->stage == client::RequestState::Stage::in_flight) found.wait.awaited = Awaited::fetch_wait;
    return found;
  }
  const auto has_client = [&](std::size_t at) {
    return impact_.find_member(at)->client != nullptr && !obstacles_.stopped(cluster_.clients[at]->node);
  };
  if (state_partition) {
    const auto is_assigned = [&](std::size_t at) {
      return has_client(at) && impact_.find_member(at)->client->request_state(name);
    };
    if (std::ranges::none_of(readers.clients, has_client)) return {{Awaited::client, stopped}};
    if (std::ranges::none_of(readers.clients, is_assigned))
      return {{Awaited::assignment, stopped}, partition.topic, partition.index};
  }
  FoundWait of_group = group ? follow_group(*group) : FoundWait{{stopped ? Awaited::client : Awaited::unknown, stopped}};
  if (of_group.wait) return of_group;
  return follow_partition({partition.topic, partition.index, cluster_.clients[readers.clients.front()]->node, is_starved});
}

void WaitFinder::find_reads(const ConsumerMeter& meter, const Readers& readers, const Visitor& visit) {
  const RecordIndex workload = record_index(readers.workload->index);
  meter.visit_silences(cluster_.now(), [&](const MeteredPartition& partition, bool is_starved) {
    if (take_turn())
      visit({WaitSubject::Kind::read, partition.topic, partition.index, workload}, follow_read(readers, partition, is_starved));
  });
  if (const MeteredPartition* const partition = meter.most_lagging();
      partition != nullptr && meter.lag().time >= traced_lag_min)
    visit({WaitSubject::Kind::lag, partition->topic, -1, workload}, follow_read(readers, *partition, false));
}

FoundWait WaitFinder::follow_partition(const PartitionRequest& request, AwaitedLog log) const {
  FoundWait found{partitions_.unavailable(request), std::string{request.topic}, request.index};
  if (const auto view = found.wait ? std::nullopt : partitions_.partition(request.topic, request.index)) {
    const RecordIndex leader = obstacles_.node_of(view->leader);
    const Obstacle stuck = obstacles_.connection(request.client, leader);
    found.wait =
        stuck ? Wait{Awaited::connection, stuck, leader, RequestPhase::in_flight} : partitions_.slowness(request, leader);
  }
  found.wait.log = log;
  return found;
}

FoundWait WaitFinder::follow_topic(const std::string& topic, RecordIndex client, bool needs_isr) const {
  const std::size_t count = std::min(cluster_.added_partitions.count(topic), followed_max);
  FoundWait slow;
  for (std::int32_t index = 0; std::cmp_less(index, count); ++index) {
    FoundWait found = follow_partition({topic, index, client, needs_isr});
    if (found.wait && found.wait.awaited != Awaited::server) return found;
    if (found.wait && !slow.wait) slow = std::move(found);
  }
  return slow;
}

// These clients do not tell which request they wait for, so the chain follows all that the operation needs.
FoundWait WaitFinder::follow_operation(const ClientNode& client, Operation operation) const {
  const WorkloadPlan& workload = cluster_.plan.workloads[client.workload];
  if (operation == Operation::znode_request) return {partitions_.ensemble()};
  if (operation == Operation::admin_change && partitions_.controller()) return {partitions_.controller()};
  if (operation == Operation::transaction) {
    const std::int32_t index = cluster_.plan.transaction_state_partition_of(client.name);
    FoundWait found =
        follow_partition({protocol::transaction_state_topic_name, index, client.node, true}, AwaitedLog::transaction_state);
    if (const GroupPlan* group = found.wait ? nullptr : group_plan_of(workload))
      found = follow_partition({offsets_topic, cluster_.plan.offsets_partition_of(group->name), client.node, true},
                               AwaitedLog::offsets);
    if (found.wait) return found;
  }
  const bool is_admin = operation == Operation::admin_change || operation == Operation::admin_query;
  if (FoundWait found =
          is_admin ? FoundWait{} : follow_topic(workload.topic, client.node, operation != Operation::table_restore);
      found.wait)
    return found;
  for (const ServerNode& server : cluster_.servers) {
    if (!server.is_current_broker() || !obstacles_.is_silent(client.node, server.node)) continue;
    const Obstacle obstacle = obstacles_.between(client.node, server.node);
    return {{Awaited::connection, obstacle ? obstacle : obstacles_.connection(client.node, server.node), server.node,
             RequestPhase::in_flight}};
  }
  const RecordIndex controller = partitions_.controller_node();
  const Obstacle busy = operation == Operation::admin_change ? obstacles_.controller(controller) : Obstacle{};
  return {busy ? Wait{Awaited::server, busy, controller} : Wait{}};
}

FoundWait WaitFinder::follow_committed_read(PartitionId id, std::size_t workload) const {
  const PartitionHistory& partition = model_.history.partition(id);
  const ClientNode& reader = **std::ranges::find(cluster_.clients, workload, [](const auto& one) { return one->workload; });
  if (const Obstacle stopped = obstacles_.stopped(reader.node)) return {{Awaited::client, stopped}};
  FoundWait found = follow_partition({partition.topic(), partition.partition(), reader.node, true});
  const auto view = partitions_.partition(partition.topic(), partition.partition());
  const RecordIndex leader = view ? obstacles_.node_of(view->leader) : not_recorded;
  const ServerInspector* const process =
      found.wait || cluster_.inspector == nullptr || leader == not_recorded ? nullptr : cluster_.inspector->server(leader);
  const auto log = process == nullptr ? std::nullopt : process->log_extent(partition.topic(), partition.partition());
  if (log && log->last_stable < log->high_watermark) found.wait.awaited = Awaited::transaction;
  return found;
}

void WaitFinder::find_operations(const Visitor& visit) {
  const Instant since = cluster_.now() - traced_wait_min;
  for (const auto& [key, meter] : impact_.operations()) {
    if (!meter.has_waited_since(since)) continue;
    FoundWait found;
    for (const auto& client : cluster_.clients) {
      if (client->workload == key.first && !found.wait && !obstacles_.stopped(client->node))
        found = follow_operation(*client, key.second);
    }
    const bool is_read = outage_kind_of(key.second) == OutageKind::read;
    visit({is_read ? WaitSubject::Kind::read_operation : WaitSubject::Kind::write_operation, {}, -1, record_index(key.first)},
          std::move(found));
  }
  for (const auto& [workload, reads] : impact_.all_committed_reads()) {
    if (const std::optional<PartitionId> id = reads.waiting_since(since))
      visit({WaitSubject::Kind::read_operation, {}, -1, record_index(workload)}, follow_committed_read(*id, workload));
  }
}

// This is all that is known of a real client's waits, and of a simulated client's while it has no request.
void WaitFinder::find_unavailable_partitions(const Visitor& visit) {
  had_unavailable_partition_ = false;
  if (partitions_.image() == nullptr) return;
  for (const auto& [topic, image] : partitions_.image()->topics) {
    if (protocol::is_internal_topic(topic)) continue;
    for (std::int32_t index = 0; std::cmp_less(index, image->partitions.size()) && take_turn(); ++index) {
      const RecordIndex leader = obstacles_.node_of(image->partition(index)->leader);
      const auto is_cut_off = [&](const auto& one) { return static_cast<bool>(obstacles_.link(one->node, leader)); };
      const auto cut_off = std::ranges::find_if(cluster_.outside_clients, is_cut_off);
      const RecordIndex client = cut_off == cluster_.outside_clients.end() ? not_recorded : (*cut_off)->node;
      for (const WaitSubject::Kind kind : {WaitSubject::Kind::write, WaitSubject::Kind::read}) {
        const Wait wait = partitions_.unavailable({topic, index, client, kind == WaitSubject::Kind::write});
        if (!wait) break;
        had_unavailable_partition_ = true;
        visit({kind, topic, index}, {wait, topic, index});
      }
    }
  }
}

}  // namespace squall::scenarios
