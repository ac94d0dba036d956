#include "sim/engine/cluster_run.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/log/topic_partition.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

bool is_healthy_broker(const Cluster& cluster, NodeId id) {
  const FaultInjector* injector = cluster.target.fault_injector();
  return std::ranges::any_of(cluster.servers, [&](const ServerNode& server) {
    return server.plan->id == id && server.serving && cluster.is_up(server) &&
           (injector == nullptr || !injector->is_cut_from_servers(server.node));
  });
}

}  // namespace

ClusterRun::ClusterRun(Target& target, const Scenario& scenario, Plan plan, RunState& state)
    : cluster{target, scenario, std::move(plan), state},
      driver{cluster, checks, state},
      state_{state},
      quiet_{cluster, model.quiet, [this] { return !faults.steps().idle() || hooks.is_disturbed(); }} {
  checks.on_first_finding([this] { driver.stop(); });
  // No other hook of this turn comes first.
  hooks.on(RunStage::start, [this] {
    cluster.begun = cluster.now();
    is_set_up = true;
    quiet_.start();
    if (!cluster.is_standby)
      cluster.timeline.add(cluster.now(), EntryKind::phase, "the workloads start").code = EntryCode::workloads_start;
  });
}

void ClusterRun::attach() {
  cluster.target.attach(
      {.scenario = cluster.scenario,
       .plan = cluster.plan,
       .processes = supervisor,
       .on_event = [this](const runtime::ProductEvent& event) { on_event(event); },
       .on_branch = [this](std::uint64_t step) { faults.branch(step); },
       .observe_groups = observe_groups,
       .on_violation = [this](std::string_view check,
                              const std::string& what) { Check{checks, *find_check(check)}.fail("server_process", {}, what); },
       .on_disk_filled =
           [this](NodeIndex node) {
             if (faults.disk_filled(node) && on_disk_filled) on_disk_filled(node);
           }});
}

void ClusterRun::start_clients() {
  cluster.is_standby = false;
  for (const auto& one : cluster.clients) {
    const auto main = [this, &client = *one](runtime::World& world) {
      ++client.incarnations;
      hooks.main_of(cluster.plan.workloads[client.workload])(client, world);
      client.finished = true;
    };
    one->finished = false;
    cluster.target.start_client(one->node, "client", main, nullptr);
  }
}

void ClusterRun::run_stage(RunStage stage) const {
  using enum RunStage;
  constexpr std::array of_clients{isolate, probe, stabilise, clients_recover, writers_stop, drain, final_read};
  if (!cluster.is_standby || std::ranges::count(of_clients, stage) == 0) hooks.run(stage);
}

void ClusterRun::on_event(const runtime::ProductEvent& event) {
  if (is_traffic_event(event.name)) {
    cluster.timeline.count(event);
    hooks.traffic_event(event);
  } else {
    cluster.timeline.event(event);
    if (cluster.added_partitions.any()) {
      const Subject log = log_subject(event.text("partition").value_or(""));
      cluster.added_partitions.seen(log.topic, log.partition + 1);
    }
    hooks.event(event, Turn::early);
    hooks.event(event, Turn::normal);
    update_model(event);
    hooks.event(event, Turn::late);
  }
  faults.event(event);
  if (state_.after_event) state_.after_event(event);
}

void ClusterRun::update_model(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  ServerNode* const server = cluster.server_at(event.node);
  if (server == nullptr) return;
  switch (event.name) {
    case node_started:
      if (const auto id = event.text("cluster")) cluster.cluster_id = *id;
      return;
    case log_dir_failed: server->dir_failed = true; return model.atlas.flushes_stopped(server->plan->id, cluster.now());
    case log_cleaned:
      return model.atlas.compacted(event.text("partition").value_or(""), Offset{event.number("to").value_or(0)});
    case logs_compared:
    case leader_elected:
    case log_start_moved: return update_partition(event);
    default: return;
  }
}

void ClusterRun::update_partition(const runtime::ProductEvent& event) {
  using enum runtime::EventName;
  const auto name = log::parse_directory_name(event.text("partition").value_or(""));
  const auto id = name ? model.tracked.get(name->topic, name->partition) : std::nullopt;
  if (!id) return;
  const auto node = [&](std::string_view key) { return NodeId{static_cast<std::int32_t>(event.number(key).value_or(-1))}; };
  if (event.name == logs_compared)
    return model.atlas.replaces_last_leader(*id, node("leader"), node("last_leader"), cluster.now());
  const ServerNode& server = *cluster.server_at(event.node);
  PartitionHistory& history = model.history.partition(*id);
  const std::int64_t offset = event.number("offset").value_or(0);
  // Only a deletion that the scenario permits may explain anything.
  if (event.name == log_start_moved)
    return history.note_log_start(cluster.plan.has_retention(history.topic()) ? offset
                                                                              : std::min(offset, history.deletable_below()));
  const auto high_watermark = [&]() -> std::int64_t {
    const ServerInspector* leader = cluster.inspect(server);
    if (leader == nullptr) return 0;
    return leader->log_extent(history.topic(), history.partition()).value_or(LogExtent{}).high_watermark.value();
  };
  const LeaderEpoch epoch{static_cast<std::int32_t>(event.number("epoch").value_or(-1))};
  model.atlas.starts_epoch(*id, epoch);
  model.atlas.leads(*id, node("leader"), cluster.now(), event.number("unclean") == 1, high_watermark, epoch);
}

void ClusterRun::sample() {
  if (is_set_up) quiet_.sample();
  cluster.added_partitions.sample();
  hooks.sample(Turn::early);
  if (is_set_up && cluster.plan.is_cluster()) {
    if (cluster.inspector == nullptr)
      model.atlas.waive_unseen_lossy_elections([this](NodeId id) { return is_healthy_broker(cluster, id); });
    model.atlas.look(cluster.now());
  }
  hooks.sample(Turn::normal);
  hooks.sample(Turn::late);
}

}  // namespace squall::scenarios
