#include "sim/features/records/records_feature.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/create_topics.h"
#include "core/runtime/events.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/records/backlog_watch.h"
#include "sim/features/records/existing_data.h"
#include "sim/features/records/record_clients.h"
#include "sim/scenario/language/replica_assignment.h"
#include "sim/verdict/impact/meter.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

constexpr Duration replication_wait = std::chrono::seconds{1};
constexpr Duration longest_awaited_interval = std::chrono::seconds{10};  // a slower producer is not waited for

AvailabilityBounds availability_bounds(const ExpectSpec& expect) {
  const auto bound = [](const std::optional<Value>& value) {
    return value ? std::optional<Duration>{Duration{value->least()}} : std::nullopt;
  };
  return {bound(expect.available_after_heal), bound(expect.produce_latency_max), bound(expect.unavailable_max),
          bound(expect.controller_failover)};
}

// Creates the topic only if it has a `replica.assignment`. The controller rejects that until its brokers have registered.
bool create_assigned_topic(const Cluster& cluster, std::size_t index, runtime::World& world, Instant deadline,
                           std::string& why) {
  constexpr Duration timeout = std::chrono::seconds{10};
  const auto lists = replica_assignment_of(cluster.scenario.topics[index]);
  if (lists.empty()) return true;
  const TopicPlan& planned = cluster.plan.topics[index];
  protocol::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(to_ms(timeout));
  auto& topic = request.topics.emplace_back();
  topic.name = planned.name;
  topic.num_partitions = -1;
  topic.replication_factor = -1;
  for (const auto& [name, value] : planned.config) topic.configs.push_back({name, value});
  for (std::int32_t partition = 0; partition < planned.partitions; ++partition) {
    topic.assignments.push_back({partition, {}});
    for (const std::int64_t broker : lists[static_cast<std::size_t>(partition) % lists.size()])
      topic.assignments.back().broker_ids.push_back(cluster.plan.broker_id(static_cast<std::int32_t>(broker)).value());
  }
  client::Cluster brokers{world, cluster.cluster_options("control", timeout)};
  for (; world.now() < deadline; world.sleep_until(world.now() + RunDriver::step)) {
    if (!brokers.refresh(deadline)) continue;
    const auto connection = brokers.controller_connection(deadline);
    if (!connection) continue;
    const auto response = (*connection)->call(request, deadline);
    if (!response || response->topics.empty()) continue;
    const auto code = static_cast<protocol::ErrorCode>(response->topics.front().error_code);
    if (code == protocol::ErrorCode::none || code == protocol::ErrorCode::topic_already_exists) return true;
    why = "topic " + planned.name + ": " + std::string{protocol::to_string(code)};
  }
  return false;
}

// A partition that cannot be repaired may accept no write. A producer then exits only when its last records have expired.
Duration producer_stop_limit(const Cluster& cluster, const ClusterModel& model) {
  Duration expiry{};
  if (!model.atlas.lost_partitions().empty()) {
    for (const WorkloadPlan& workload : cluster.plan.workloads) {
      // A transactional writer flushes, ends its transaction, and initialises a new producer. Each call can time out.
      const std::int64_t calls = workload.table && workload.table->is_transactional() ? 3 : 1;
      expiry = std::max(expiry, calls * workload.delivery_timeout);
    }
  }
  return stop_limit + expiry;
}

// Allows a millisecond for each record, and a tenth of the hardware's rate, which a rebuild may share.
Duration time_to_read_logs(const Cluster& cluster, const ClusterModel& model) {
  constexpr std::int64_t month_ms = std::int64_t{30} * 86'400'000;
  std::int64_t records = 0;
  for (const PartitionId id : model.partitions) records += std::min(model.history.partition(id).end(), month_ms);
  std::int64_t record_bytes = 1'000;
  for (const WorkloadPlan& workload : cluster.plan.workloads) record_bytes = std::max(record_bytes, workload.record_size_max);
  const auto costs = cluster.target.hardware_costs();
  const std::int64_t each_ms =
      cluster.plan.scale +
      (costs ? 10'000 * record_bytes / costs->bytes_per_second + to_ms(costs->round_trip) * record_bytes / 16'384 : 0);
  return std::chrono::milliseconds{std::min(records, month_ms / each_ms) * each_ms};
}

}  // namespace

RecordsFeature::RecordsFeature(ClusterRun& run, ImpactMeter& impact, MetadataDurable& metadata)
    : run_{run},
      cluster_{run.cluster},
      model_{run.model},
      impact_{impact},
      metadata_{metadata},
      checks_{run.checks, model_.history, model_.tally, availability_bounds(cluster_.scenario.expect)} {
  Hooks& hooks = run.hooks;
  hooks.on_sample([this] { sample(); }, Turn::early);
  hooks.on(RunStage::healed, [this] { checks_.availability().healed(cluster_.now()); });
  hooks.on(RunStage::writers_stop, [this] { await_writers(); });
  if (!cluster_.plan.has_brokers()) return;
  hooks.add_workload(
      [](const WorkloadPlan& one) { return one.kind == WorkloadKind::produce; },
      [this](ClientNode& client, runtime::World& world) { run_producer(cluster_, model_, checks_, impact_, client, world); });
  hooks.add_workload(
      [](const WorkloadPlan& one) { return one.kind == WorkloadKind::consume && !one.any_group(); },
      [this](ClientNode& client, runtime::World& world) { run_consumer(cluster_, model_, checks_, impact_, client, world); });
  hooks.on_rare_event([this](const runtime::ProductEvent& one) { event(one); });
  hooks.on_set_up([this](runtime::World& world, Instant deadline, std::string& why) {
    if (cluster_.is_standby) return true;
    for (std::size_t index = 0; index < cluster_.scenario.topics.size(); ++index) {
      if (!create_assigned_topic(cluster_, index, world, deadline, why)) return false;
    }
    return create_declared_topics(cluster_, metadata_, world, deadline, why);
  });
  hooks.on(RunStage::preload, [this] {
    if (const auto loaded = preload_topics(run_, impact_); !loaded) run_.hooks.reject(loaded.error());
  });
  hooks.on(RunStage::track, [this] { track_partitions(); }, Turn::early);
  cluster_.added_partitions.observe([this](const TopicPlan& topic, std::int32_t index) {
    track_partition(topic, index);
    impact_.partition_added(topic, index);
  });
  hooks.on(RunStage::drain, [this] { await_added_partitions(); }, Turn::early);
  if (cluster_.inspector == nullptr) hooks.on(RunStage::start, [this] { warm_up(); }, Turn::early);
  hooks.on(RunStage::probe, [this] { write_to_partitions(); });
  hooks.on(RunStage::clients_recover, [this] { await_producers(); });
  hooks.on(RunStage::drain, [this] { drain_consumers(); });
  hooks.on(RunStage::final_read, [this] { final_read(); }, Turn::late);
  hooks.on(RunStage::finish, [this] { checks_.finish(cluster_.now()); });
}

void RecordsFeature::track_partitions() {
  for (const TopicPlan& topic : cluster_.plan.topics) {
    for (std::int32_t index = 0; index < topic.partitions; ++index) track_partition(topic, index);
  }
}

void RecordsFeature::track_partition(const TopicPlan& topic, std::int32_t index) {
  const Plan& plan = cluster_.plan;
  const PartitionId id = model_.track(topic.name, index);
  PartitionHistory& history = model_.history.partition(id);
  if (plan.may_be_compacted(topic.name) && plan.has_keyed_producers(topic.name)) history.allow_compaction();
  if (std::ranges::count(plan.workloads, WorkloadKind::admin, &WorkloadPlan::kind) == 0) history.forget_timestamps();
  if (!plan.is_outside_topic(topic.name)) model_.partitions.push_back(id);
}

// The time limits for reading a new partition start when the consumer's metadata has expired.
void RecordsFeature::await_added_partitions() {
  if (!cluster_.added_partitions.any()) return;
  Duration age{};
  for (const WorkloadPlan& workload : cluster_.plan.workloads) age = std::max(age, workload.client.metadata_max_age);
  run_.driver.run_until("consumers find new partitions", cluster_.now() + age, [this] {
    return std::ranges::none_of(cluster_.clients, [](const auto& one) { return one->lacks_partitions && !one->finished; });
  });
}

// A real broker creates a topic's logs after it has responded, and a JVM loads its classes during the first requests. Without
// a first write and read on each leader, every run would begin with an outage.
void RecordsFeature::warm_up() {
  std::map<std::pair<std::string, NodeId>, PartitionId> last_by_leader;
  for (const PartitionId id : model_.partitions) {
    const PartitionHistory& history = model_.history.partition(id);
    if (cluster_.plan.is_table(history.topic())) continue;  // the table checks do not know its partitions yet
    const auto partition = cluster_.view().partition(history.topic(), history.partition());
    if (partition) last_by_leader[{history.topic(), partition->leader}] = id;
  }
  std::vector<PartitionId> partitions;
  for (const auto& [leader, id] : last_by_leader) partitions.push_back(id);
  if (partitions.empty()) return;
  run_.driver.run_control_task(
      set_up_phase, set_up_limit(cluster_.plan) / 2, [this, partitions](runtime::World& world, Instant deadline) {
        probe_partitions(cluster_, model_, checks_, world, partitions, deadline, [](const PartitionHistory&, bool) {});
      });
}

void RecordsFeature::sample() {
  if (!run_.is_set_up || !cluster_.plan.is_cluster()) return;
  StaysAvailable& availability = checks_.availability();
  availability.possible(cluster_.could_serve(), cluster_.now());
  if (run_.under_faults)
    availability.controlled(cluster_.has_active_controller(), cluster_.controllers_suffice(), cluster_.now());
}

void RecordsFeature::event(const runtime::ProductEvent& event) {
  const bool is_election = event.name == runtime::EventName::leader_elected;
  const bool is_recovery = event.name == runtime::EventName::log_recovered;
  const bool is_restart = (is_recovery || event.name == runtime::EventName::log_truncated) && event.number("restarted") == 1;
  if (!is_election && !is_restart) return;
  const Subject log = log_subject(event.text("partition").value_or(""));
  const ServerNode* const server = cluster_.server_at(event.node);
  if (server == nullptr || log.partition < 0) return;
  const std::optional<PartitionId> id = model_.tracked.get(std::string{log.topic}, PartitionIndex{log.partition});
  if (!id) return;
  is_election ? checks_.elected(*id, server->plan->id)
              : checks_.log_restarted(*id, server->plan->id, event.number(is_recovery ? "end" : "offset").value_or(0));
}

void RecordsFeature::write_to_partitions() {
  const auto pending = std::make_shared<std::vector<PartitionId>>(model_.partitions);
  const auto task = [this, pending](runtime::World& world, Instant deadline) {
    const Atlas& atlas = model_.atlas;
    std::string why;
    // Re-create lost topics, as an operator would.
    const bool may_lack_topics = atlas.metadata_destroyed() || atlas.may_lose_metadata() || atlas.are_znodes_lost();
    if (may_lack_topics) static_cast<void>(create_declared_topics(cluster_, metadata_, world, deadline, why));
    StaysAvailable& availability = checks_.availability();
    const auto report = [&](const PartitionHistory& partition, bool worked) {
      worked ? availability.works(partition, cluster_.now()) : availability.never_worked(partition, cluster_.now());
    };
    std::vector<PartitionId> deferred;  // they must not use up the time of the others
    const auto report_or_defer = [&](const PartitionHistory& partition, bool worked) {
      const PartitionId id = model_.history.partition_id(partition.topic(), partition.partition());
      if (atlas.lost_partitions().contains(id)) return deferred.push_back(id);
      const bool retries = !worked && !cluster_.scenario.expect.available_after_heal && cluster_.extend_for_overload();
      retries ? pending->push_back(id) : report(partition, worked);
    };
    probe_partitions(cluster_, model_, checks_, world, std::exchange(*pending, {}), deadline, report_or_defer,
                     &atlas.lost_partitions());
    for (const PartitionId id : deferred) {
      availability.may_be_offline(model_.history.partition(id), atlas.why_lost(id));
      const Duration limit = atlas.service_of(id) == Service::full ? lost_partition_limit : Duration{};
      probe_partitions(cluster_, model_, checks_, world, {&id, 1}, std::min(deadline, world.now() + limit), report);
    }
  };
  do {
    run_.driver.run_control_task("after the heal", cluster_.scenario.run.heal, task);
  } while (!run_.stopped() && !pending->empty());
  if (!run_.stopped() && model_.atlas.stranded().empty())
    cluster_.timeline.add(cluster_.now(), EntryKind::phase, "every partition is writable and readable");
}

// A partition that cannot be repaired and may block the client, or null.
const PartitionHistory* RecordsFeature::lost_partition_of(const ClientNode& client) const {
  const WorkloadPlan& workload = cluster_.plan.workloads[client.workload];
  for (const PartitionId id : model_.atlas.lost_partitions()) {
    const PartitionHistory& partition = model_.history.partition(id);
    if (workload.uses(partition.topic()) || (workload.table && partition.topic() == protocol::transaction_state_topic_name))
      return &partition;
  }
  return nullptr;
}

// Waits until no client is `pending`. A client that still is at the time limit violates `stays_available`,
// unless `may_continue` starts the limit again.
void RecordsFeature::wait_for_clients(std::string_view phase, std::string_view problem,
                                      const std::function<bool(const ClientNode&)>& pending,
                                      const std::function<bool()>& may_continue) {
  const Instant lost_limit = cluster_.now() + lost_partition_limit;
  Instant limit = cluster_.now() + stop_limit;
  const auto any = [&] {
    return std::ranges::any_of(cluster_.clients, [&](const auto& client) {
      return pending(*client) && (cluster_.now() < lost_limit || lost_partition_of(*client) == nullptr);
    });
  };
  while (!run_.stopped() && cluster_.now() < limit && any()) {
    run_.driver.run_until(phase, std::min(limit, cluster_.now() + RunDriver::step), nullptr);
    if (cluster_.now() >= limit && may_continue && may_continue()) limit = cluster_.now() + stop_limit;
  }
  for (const auto& client : cluster_.clients) {
    if (run_.stopped() || !pending(*client)) continue;
    const PartitionHistory* const lost = lost_partition_of(*client);
    if (lost != nullptr)
      checks_.availability().may_be_offline(
          *lost, model_.atlas.why_lost(model_.history.partition_id(lost->topic(), lost->partition())));
    Subject subject = lost == nullptr ? Subject{} : lost->subject();
    subject.node = client->name;
    checks_.availability().stands_still(client->name, problem, cluster_.now(), subject);
  }
}

// New clients have written to every partition since the heal. The producers that experienced the faults must recover too.
void RecordsFeature::await_producers() {
  wait_for_clients(
      "producers recover", "none of its records is acknowledged",
      [&](const ClientNode& client) {
        const WorkloadPlan& plan = cluster_.plan.workloads[client.workload];
        const bool sends = (plan.kind == WorkloadKind::produce || plan.table) && !client.finished &&
                           cluster_.now() >= cluster_.begun + plan.start;
        return sends && Duration{plan.interval_ns} <= longest_awaited_interval && !client.goes_on;
      },
      [this] { return cluster_.extend_for_overload(); });
}

void RecordsFeature::await_writers() {
  const auto finished = [&](WorkloadKind kind) {
    return std::ranges::all_of(cluster_.clients, [&](const auto& client) {
      return cluster_.plan.workloads[client->workload].kind != kind || client->finished;
    });
  };
  // A producer with a backlog gets more time for as long as its records are acknowledged.
  for (bool progressed = true; progressed;) {
    const std::uint64_t acknowledged = model_.tally.records_acked;
    run_.driver.run_until(workloads_end_phase, cluster_.now() + producer_stop_limit(cluster_, model_), [&] {
      return finished(WorkloadKind::produce) && finished(WorkloadKind::admin) && finished(WorkloadKind::znodes) &&
             finished(WorkloadKind::table);
    });
    if (run_.stopped() || (finished(WorkloadKind::produce) && finished(WorkloadKind::table))) break;
    cluster_.settle_clients();
    progressed = model_.tally.records_acked > acknowledged || cluster_.extend_for_overload();
  }
  if (!run_.stopped()) impact_.producers_finished();
  if (!run_.stopped()) await_replication();
}

// With acks=0 or 1 the last records are not committed yet, and the final read must not count them as lost.
void RecordsFeature::await_replication() {
  const auto is_weak = [](const WorkloadPlan& one) { return one.kind == WorkloadKind::produce && one.acks != "all"; };
  if (std::ranges::none_of(cluster_.plan.workloads, is_weak)) return;
  const Instant limit = cluster_.now() + settle_limit;
  do {
    run_.driver.run_until("replicating", cluster_.now() + replication_wait, nullptr);
  } while (!run_.stopped() && !impact_.all_committed() && (cluster_.now() < limit || cluster_.extend_for_overload()));
}

// For consumers that are not in a group.
void RecordsFeature::drain_consumers() {
  BacklogWatch backlogs{run_, impact_, false};
  wait_for_clients(
      "consumers catch up", "it does not read the remaining records",
      [](const ClientNode& client) { return client.behind && client.behind() > 0; }, [&] { return backlogs.extend(); });
}

void RecordsFeature::final_read() {
  verify_preloaded_files(cluster_, model_.history);
  // With a slow store and small blocks, each batch takes several round trips. A read that stalls still ends early.
  const Duration limit =
      (cluster_.scenario.store ? 20 * final_read_limit : final_read_limit) + time_to_read_logs(cluster_, model_);
  const bool finished = run_.driver.run_control_task("final read", limit, [this](runtime::World& world, Instant deadline) {
    sweep_partitions(cluster_, model_, checks_, impact_, world, deadline);
    list_declared_topics(cluster_, metadata_, world, deadline);
  });
  if (!finished && !run_.stopped() && !model_.partitions.empty()) {
    checks_.availability().never_worked(model_.history.partition(model_.partitions.front()), cluster_.now());
  }
}

}  // namespace squall::scenarios
