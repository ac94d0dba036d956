#include "harness/runner/active_run.h"

#include "harness/features/link/link_run.h"
#include "harness/runner/node_checks.h"
#include "harness/targets/node_inspector.h"
#include "harness/targets/sim/observers/invariant_scope.h"
#include "harness/verdict/impact/meter.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

bool is_healthy_broker(const RunContext& context, NodeId id) {
  const FaultInjector* injector = context.target.fault_injector();
  return std::ranges::any_of(context.servers, [&](const ServerNode& server) {
    return server.plan->id == id && server.serving && context.is_up(server) &&
           (injector == nullptr || !injector->is_cut_from_servers(server.node));
  });
}

}  // namespace

ActiveRun::ActiveRun(const Scenario& scenario, Target& target, const RunnerOptions& run_options)
    : options{run_options},
      context{target, scenario, options.seed, options.keep_events},
      driver{context, options, [this] { sample(); }},
      faults{context, options.on_fault} {
  context.impact = std::make_shared<ImpactMeter>(context);
  if (options.apache_kafka) context.checks.history().allow_stale_high_watermarks();
  context.impact->observe_writes(options.on_write);
  if (context.inspector != nullptr && context.plan.has_brokers()) cluster.emplace(context);
  if (context.inspector != nullptr && context.plan.ensemble > 0) ensemble.emplace(context);
  if (context.inspector != nullptr) start_invariant_checks(context);
  if (context.plan.migration) migration.emplace(context);
  if (context.plan.link && context.inspector != nullptr) link = std::make_unique<LinkRun>(context, faults.steps());
  context.checks.on_first_finding([this] { driver.stop(); });
  target.attach({.scenario = scenario,
                 .plan = context.plan,
                 .processes = supervisor,
                 .on_event = [this](const runtime::ProductEvent& event) { on_event(event); },
                 .on_branch = [this](std::uint64_t step) { faults.branch(step); },
                 .observe_groups = [this](NodeIndex node) { return coordinators.process_started(node); },
                 .on_violation = [this](std::string_view check,
                                        const std::string& what) { context.checks.report({check, what, context.now()}); },
                 .on_disk_filled =
                     [this](NodeIndex node) {
                       if (faults.disk_filled(node)) context.impact->disk_filled(context.node_names[node]);
                     }});
}

ActiveRun::~ActiveRun() {
  service.reset();
  context.target.shut_down();
}

void ActiveRun::on_event(const runtime::ProductEvent& event) {
  context.timeline.event(event);
  if (link) link->event(event);
  if (!context.destination.has_node(event.node)) on_source_event(event);
  faults.event(event);
  if (options.on_event) options.on_event(event);
  if (options.break_on && event.name == *options.break_on && ++break_events_ == options.break_count) {
    broke_on_event = true;
    driver.interrupt();
  }
}

void ActiveRun::on_source_event(const runtime::ProductEvent& event) {
  if (migration) migration->event(event);
  if (cluster) cluster->event(event);
  context.impact->event(event);
  if (ensemble) ensemble->event(event);
  if (service) service->event(event);
  if (event.name == runtime::EventName::node_started) on_node_started(event);
  if (event.name == runtime::EventName::log_dir_failed) {
    if (ServerNode* server = context.server_at(event.node)) {
      server->dir_failed = true;
      context.atlas.flushes_stopped(server->plan->id, context.now());
    }
  }
  if (event.name == runtime::EventName::leader_elected) on_leader_elected(event);
  if (event.name == runtime::EventName::log_cleaned) {
    context.atlas.compacted(event.text("partition").value_or(""), Offset{event.number("to").value_or(0)});
  }
  if (event.name == runtime::EventName::log_damaged) on_log_damaged(event);
  if (options.on_state && under_faults) {
    if (const auto state = states_.at(event)) options.on_state(*state, context.now() - context.begun);
  }
  if (event.name == runtime::EventName::log_start_moved || event.name == runtime::EventName::log_truncated) on_log_cut(event);
}

void ActiveRun::on_node_started(const runtime::ProductEvent& event) {
  const auto cluster_id = event.text("cluster");
  if (!cluster_id) return;  // a ZooKeeper server
  context.cluster_id = *cluster_id;
  context.checks.nodes().identity->started(event.node_name, *cluster_id, event.at);
}

void ActiveRun::on_log_damaged(const runtime::ProductEvent& event) {
  const auto partition = log::parse_directory_name(event.text("partition").value_or(""));
  const ServerNode* server = context.server_at(event.node);
  if (!partition || server == nullptr) return;
  const std::optional<PartitionId> tracked = tracked_partitions.get(partition->topic, partition->partition);
  if (tracked) context.atlas.reports_damage(*tracked, server->plan->id);
}

void ActiveRun::on_leader_elected(const runtime::ProductEvent& event) {
  const auto partition = log::parse_directory_name(event.text("partition").value_or(""));
  if (!partition) return;
  const std::optional<PartitionId> tracked = tracked_partitions.get(partition->topic, partition->partition);
  if (!tracked) return;
  const LeaderEpoch epoch{static_cast<std::int32_t>(event.number("epoch").value_or(-1))};
  context.atlas.starts_epoch(*tracked, epoch);
  context.atlas.leads(
      *tracked, NodeId{static_cast<std::int32_t>(event.number("leader").value_or(-1))}, context.now(),
      event.number("unclean") == 1,
      [&]() -> std::int64_t {
        const ServerInspector* leader = context.inspector == nullptr ? nullptr : context.inspector->server(event.node);
        for (const ReplicaStatus& replica : leader == nullptr ? std::vector<ReplicaStatus>{} : leader->replicas()) {
          if (replica.topic == partition->topic && replica.partition == partition->partition.value())
            return replica.high_watermark.value();
        }
        return 0;
      },
      epoch);
}

void ActiveRun::on_log_cut(const runtime::ProductEvent& event) {
  const auto partition = log::parse_directory_name(event.text("partition").value_or(""));
  const auto tracked = partition ? tracked_partitions.get(partition->topic, partition->partition) : std::nullopt;
  if (!tracked) return;
  PartitionHistory& history = context.checks.history().partition(*tracked);
  const std::int64_t offset = event.number("offset").value_or(0);
  if (event.name == runtime::EventName::log_truncated) return history.note_truncation(offset);
  // Only a deletion that the scenario permits may explain anything.
  history.note_log_start(context.plan.has_retention(partition->topic) ? offset : std::min(offset, history.deletable_below()));
}

void ActiveRun::sample() {
  if (is_set_up) quiet.sample();
  if (service && !stopped()) service->sample();
  if (is_set_up && context.plan.is_cluster()) {
    StaysAvailable& availability = context.checks.availability();
    availability.possible(context.could_serve(), context.now());
    if (context.inspector == nullptr)
      context.atlas.waive_unseen_lossy_elections([this](NodeId id) { return is_healthy_broker(context, id); });
    context.atlas.look(context.now());
    if (under_faults) availability.controlled(context.has_active_controller(), context.controllers_suffice(), context.now());
  }
  if (cluster) cluster->sample();
  if (TierInspector* tiers = context.inspector == nullptr || !is_set_up ? nullptr : context.inspector->tiers())
    tiers->sample(context.now());
  groups.sample();
  tables.sample();
  coordinators.sample();
  if (gauges && !context.stopping) gauges->sample();
  if (link && gauges && !stopped()) link->sample(context.stopping ? nullptr : &gauges->series());
}

}  // namespace squall::scenarios
