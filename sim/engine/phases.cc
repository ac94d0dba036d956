#include "sim/engine/phases.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/metadata/metadata_image.h"
#include "sim/engine/engine_checks.h"
#include "sim/targets/server_programs.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

// A topic that is created before all brokers serve is placed on those that happened to be first.
void await_brokers(const Cluster& cluster, runtime::World& world, Instant deadline) {
  constexpr Duration interval = std::chrono::milliseconds{50};
  const auto leaves_one_out = [&](const TopicPlan& topic) { return topic.replication < cluster.plan.broker_count(); };
  // Any other topic is rejected until all are registered.
  if (!cluster.plan.outside_clients && std::ranges::none_of(cluster.plan.topics, leaves_one_out)) return;
  const auto is_missing = [](const ServerNode& one) { return one.is_current_broker() && !one.serving; };
  while (std::ranges::any_of(cluster.servers, is_missing) && world.now() < deadline) world.sleep_until(world.now() + interval);
  world.sleep_until(world.now() + interval);  // until the others know of the last
}

// A topic also gets replicas on a registered broker that is still starting. The run must not begin before they are in sync.
void await_replicas(const Cluster& cluster, runtime::World& world, Instant deadline) {
  constexpr Duration interval = std::chrono::milliseconds{50};
  const auto is_starting = [](const ServerNode& one) { return one.is_current_broker() && !one.serving; };
  const auto is_incomplete = [&](const TopicPlan& planned) {
    const auto image = cluster.newest_image();
    const auto topic = image == nullptr ? nullptr : image->find(planned.name);
    if (topic == nullptr) return false;
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      if (topic->partitions[index].in_sync_replicas.size() < topic->partitions[index].replicas.size()) return true;
    }
    return std::ranges::any_of(cluster.servers, is_starting);
  };
  const auto must_wait = [&] { return std::ranges::any_of(cluster.plan.topics, is_incomplete) && world.now() < deadline; };
  if (cluster.znodes_decide || !must_wait()) return;
  while (must_wait()) world.sleep_until(world.now() + interval);
  world.sleep_until(world.now() + interval);  // until the leaders know of the last change
}

// A polled view lags, and a fault at the very start must find its target.
void await_polled_view(const Cluster& cluster, runtime::World& world, Instant deadline) {
  const auto is_known = [&](const TopicPlan& topic) { return cluster.view().partition(topic.name, 0).has_value(); };
  const auto is_complete = [&] {
    return (!cluster.plan.has_brokers() || cluster.has_active_controller()) &&
           (cluster.ensemble.empty() || cluster.ensemble_leader() != nullptr) &&
           std::ranges::all_of(cluster.plan.topics, is_known);
  };
  while (!is_complete() && world.now() < deadline) world.sleep_until(world.now() + std::chrono::milliseconds{20});
}

std::expected<void, LanguageError> set_up_cluster(ClusterRun& run, std::optional<NodeIndex> control) {
  const Cluster& cluster = run.cluster;
  if (auto built = run.supervisor.build_cluster(control); !built) return built;
  bool created = false;
  std::string why = "no server responded";
  run.driver.run_control_task(set_up_phase, set_up_limit(cluster.plan), [&](runtime::World& world, Instant deadline) {
    await_brokers(cluster, world, deadline);
    created = run.hooks.set_up(world, deadline, why);
    if (created && cluster.inspector == nullptr) await_polled_view(cluster, world, deadline);
    if (created) await_replicas(cluster, world, deadline);
  });
  if (const std::string exit = run.faults.last_load_crash(); !exit.empty())
    why = exit + "; raise that limit in [cluster], or reduce what the server holds";
  if (!created) run.run_stage(RunStage::set_up_failed);
  if (!created && !run.stopped())
    run.hooks.reject({cluster.scenario.file, {}, cluster.scenario.cluster.name, "the cluster never came up: " + why});
  for (const RunStage stage : {RunStage::preload, RunStage::track, RunStage::connect, RunStage::launch}) run.run_stage(stage);
  if (const auto& error = run.hooks.error()) return std::unexpected(*error);
  return {};
}

void check_event_count(ClusterRun& run, const EventExpectation& expected, std::int64_t count) {
  const std::string_view event = runtime::to_string(expected.event);
  Check{run.checks, expected_events_check}.expect(count <= expected.most, "too_many", {.item = event},
                                                  "{} happened {} times before the heal, but at most {} is expected", event,
                                                  count, expected.most);
  if (count >= expected.least) return;
  run.hooks.add_unmet_requirement(
      fmt::format("{} happened {} times before the heal, but at least {} is expected", event, count, expected.least));
}

void stop_readers(ClusterRun& run) {
  Cluster& cluster = run.cluster;
  const auto still_reads = [&](const auto& client) {
    const WorkloadKind kind = cluster.plan.workloads[client->workload].kind;
    return !client->finished && (kind == WorkloadKind::consume || kind == WorkloadKind::transactions);
  };
  cluster.stopping = true;
  run.driver.await(workloads_end_phase, stop_limit, [&] { return std::ranges::none_of(cluster.clients, still_reads); });
  if (run.stopped()) return;
  for (const auto& client : cluster.clients) run.supervisor.check_exit(client->node, client->finished);
}

// Combined nodes take the quorum with them. A broker of Apache Kafka then waits this long for its controlled shutdown.
constexpr Duration kafka_shutdown_timeout = std::chrono::minutes{5};

// Only for a run that has Apache Kafka.
bool is_kafka_without_quorum(Cluster& cluster, NodeIndex node) {
  const ServerNode* const server = cluster.server_at(node);
  const ServerPrograms* const programs = cluster.target.server_programs();
  if (server == nullptr || !server->plan->is_broker || (programs != nullptr && !programs->runs_apache_kafka(node)))
    return false;
  const auto is_voter = [](const ServerNode& one) { return one.plan->is_controller; };
  const auto was_stopped = [&](const ServerNode& one) {
    return is_voter(one) && (one.lost || !one.wanted) && !cluster.target.has_process(one.node);
  };
  const auto stopped = std::ranges::count_if(cluster.servers, was_stopped);
  return stopped > 0 && 2 * stopped >= std::ranges::count_if(cluster.servers, is_voter);
}

// Requests a controlled shutdown of the servers that `selected` accepts, and waits for it.
template <class Server, class Selected>
void stop_servers(ClusterRun& run, std::vector<Server>& servers, bool has_apache_kafka, const Selected& selected) {
  Target& target = run.cluster.target;
  std::vector<NodeIndex> nodes;
  for (Server& server : servers) {
    if (run.stopped() || !selected(server)) continue;
    server.wanted = false;
    target.request_stop(nodes.emplace_back(server.node));
  }
  const auto runs = [&](NodeIndex node) { return target.has_process(node); };
  const auto all_exited = [&] { return std::ranges::none_of(nodes, runs); };
  run.driver.await(stopping_phase, stop_limit, all_exited);
  const auto is_late = [&](NodeIndex node) { return runs(node) && !is_kafka_without_quorum(run.cluster, node); };
  if (has_apache_kafka && std::ranges::any_of(nodes, is_late)) {
    std::erase_if(nodes, std::not_fn(is_late));
  } else if (has_apache_kafka) {
    run.driver.run_until(stopping_phase, target.now() + kafka_shutdown_timeout, all_exited);
  }
  if (run.stopped()) return;
  for (const NodeIndex node : nodes) run.supervisor.check_exit(node, !runs(node));
}

// Brokers stop first, because a controlled shutdown needs the controllers or ZooKeeper.
void stop_cluster(ClusterRun& run, bool has_apache_kafka) {
  Cluster& cluster = run.cluster;
  cluster.target.request_stop(cluster.control);
  stop_servers(run, cluster.servers, has_apache_kafka,
               [](const ServerNode& server) { return server.plan->is_broker && !server.lost; });
  stop_servers(run, cluster.servers, has_apache_kafka,
               [](const ServerNode& server) { return !server.plan->is_broker && !server.lost; });
  stop_servers(run, cluster.ensemble, has_apache_kafka, [](const EnsembleNode&) { return true; });
}

}  // namespace

void RunPhases::for_each(const std::function<void(ClusterRun&)>& action) {
  for (ClusterRun* run : clusters_) {
    if (!run->stopped()) action(*run);
  }
}

void RunPhases::run_stages(std::initializer_list<RunStage> stages) {
  for (const RunStage stage : stages) for_each([stage](ClusterRun& run) { run.run_stage(stage); });
}

void RunPhases::announce(std::string phase) {
  if (!first_.stopped()) first_.cluster.timeline.add(first_.cluster.now(), EntryKind::phase, std::move(phase));
}

std::expected<void, LanguageError> RunPhases::set_up() {
  std::expected<void, LanguageError> result;
  for_each([&](ClusterRun& run) {
    if (result) result = set_up_cluster(run, &run == &first_ ? std::nullopt : std::optional{first_.cluster.control});
  });
  return result;
}

void RunPhases::run_under_faults(const std::function<void()>& advance) {
  const Cluster& cluster = first_.cluster;
  run_stages({RunStage::start});
  for_each([](ClusterRun& run) {
    if (!run.cluster.is_standby) run.start_clients();
    run.faults.start();
    run.run_stage(RunStage::started);
    run.under_faults = true;
  });
  if (first_.stopped()) return;
  auto before = cluster.timeline.counts();
  if (advance) {
    advance();
  } else {
    first_.driver.run_until(load_phase, cluster.begun + cluster.scenario.run.duration, first_.is_load_over);
  }
  for (ClusterRun* run : clusters_) run->under_faults = false;
  if (first_.stopped()) return;
  run_stages({RunStage::load_ended});
  auto after = cluster.timeline.counts();
  for (const EventExpectation& expected : cluster.scenario.expect.events) {
    check_event_count(first_, expected, static_cast<std::int64_t>(after[expected.event] - before[expected.event]));
  }
}

void RunPhases::heal_and_finish_steps() {
  for_each([](ClusterRun& run) { run.faults.heal(); });
  run_stages({RunStage::heal});
  for_each([](ClusterRun& run) {
    OperatorSteps& steps = run.faults.steps();
    const auto have_ended = [&] { return steps.idle() || steps.are_suspended(); };
    do {
      run.driver.run_until("operator steps", run.cluster.now() + steps.time_limit(), have_ended);
      run.run_stage(RunStage::steps_ended);
    } while (!run.stopped() && !have_ended() && run.cluster.extend_for_overload());
    if (run.stopped()) return;
    for (std::string& problem : steps.conclude()) run.hooks.add_unmet_requirement(std::move(problem));
  });
}

void RunPhases::recover() {
  using enum RunStage;
  if (first_.cluster.plan.core_first) {
    heal_and_finish_steps();
    scenario_faults_ = first_.cluster.target.fault_statistics().injected();
    run_stages({isolate});
  }
  if (!first_.stopped())
    first_.cluster.timeline.add(first_.cluster.now(), EntryKind::phase, "all faults are healed").code = EntryCode::healed;
  heal_and_finish_steps();
  for_each([](ClusterRun& run) {
    run.run_stage(before_recovery);
    run.cluster.healed = !run.stopped();
    for (const RunStage stage : {healed, probe}) run.run_stage(stage);
    if (!run.cluster.plan.has_brokers()) return;
    for (const RunStage stage : {RunStage::recover, repair, stabilise, recovered}) run.run_stage(stage);
  });
}

void RunPhases::end_workloads() {
  run_stages({RunStage::clients_recover});
  for_each([](ClusterRun& run) { run.cluster.sending = false; });
  run_stages({RunStage::writers_stop, RunStage::drain});
  for_each(stop_readers);
  run_stages({RunStage::clients_ended});
}

void RunPhases::verify_and_stop(bool has_apache_kafka) {
  run_stages({RunStage::settle});
  announce("the final read of all data starts");
  run_stages({RunStage::final_read, RunStage::after_final_read, RunStage::compare});
  announce("all processes are stopped");
  for_each([](ClusterRun& run) { run.model.quiet.close(); });
  run_stages({RunStage::stop});
  for_each([&](ClusterRun& run) { stop_cluster(run, has_apache_kafka); });
  run_stages({RunStage::finish});
}

}  // namespace squall::scenarios
