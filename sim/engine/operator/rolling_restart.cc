// Restarts servers one by one with a controlled shutdown, optionally with new settings.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "sim/engine/operator/procedures.h"
#include "sim/engine/operator/strimzi_order.h"
#include "sim/engine/supervisor.h"
#include "sim/scenario/language/program_keys.h"
#include "sim/scenario/plan/program_settings.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

bool was_removed(Cluster& cluster, NodeIndex node) {
  const ServerNode* server = cluster.server_at(node);
  return server != nullptr && server->absent;
}

void await_serving(RunningStep& step, NodeIndex node) {
  const auto serves = [&] {
    if (const ServerNode* server = step.cluster.server_at(node))
      return server->absent || (server->serving && step.cluster.is_up(*server));
    const EnsembleNode& member = *step.cluster.ensemble_at(node);
    return step.cluster.is_up(member) && step.cluster.status_of(member).serves;
  };
  const ServerPrograms* programs = step.cluster.target.server_programs();
  while (!serves()) {
    const std::string failure = programs == nullptr ? "" : programs->start_failure(node);
    step.wait(step.cluster.node_names[node] + " to serve" + (failure.empty() ? "" : " (it " + failure + ")"));
  }
}

// A crashed broker stays in the ISR until its session ends, so liveness counts too. A corrupt replica may never catch up.
std::optional<std::string> first_under_replicated(RunningStep& step) {
  const RunningStep::Image image = step.image();
  const auto damaged = [&](NodeId id) { return step.model.atlas.damaged_servers().contains(id); };
  for (const auto& [name, topic] : image->topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& partition = topic->partitions[index];
      const auto healthy = [&](NodeId id) {
        const ServerNode* broker = step.find_broker(id);
        return partition.adding_replicas().contains(id) ||
               (broker != nullptr && broker->serving && partition.in_sync_replicas.contains(id));
      };
      if (std::ranges::all_of(partition.replicas, healthy) || std::ranges::any_of(partition.replicas, damaged)) continue;
      step.set_blocked(std::ranges::any_of(partition.replicas, [&](NodeId id) { return step.is_lost(id); }));
      return fmt::format("{}/{}", name, index);
    }
  }
  step.set_blocked(false);
  return std::nullopt;
}

void await_full_isr(RunningStep& step) {
  if (!step.cluster.plan.has_brokers()) return;
  step.wait_until("an active controller", [&] { return step.cluster.has_active_controller(); });
  while (const auto partition = first_under_replicated(step)) step.wait("the full ISR of " + *partition);
}

StepResult edit_properties(Cluster& cluster, ServerNode& server, const ConfigEntries& settings) {
  auto config = with_settings(*server.config, settings);
  if (!config) return std::unexpected(config.error());
  server.config = std::make_shared<const broker::BrokerConfig>(std::move(*config));
  ServerPrograms* const programs = cluster.target.server_programs();
  for (const auto& [key, value] : settings) {
    if (programs != nullptr && bypasses_broker_config(key)) programs->set_property(server.node, key, value.to_string());
  }
  return {};
}

void await_process(RunningStep& step, NodeIndex node) {
  step.wait_until(step.cluster.node_names[node] + " to start",
                  [&] { return step.cluster.target.has_process(node) || was_removed(step.cluster, node); });
}

// Returns a clause for the timeline, which is empty if the program stays.
std::string replace_program(RunningStep& step, NodeIndex node) {
  if (step.spec.step.program.empty()) return {};
  ServerPrograms& programs = *step.cluster.target.server_programs();
  const std::string before = programs.program_label(node);
  programs.replace(node, step.spec.step.program);
  const std::string after = programs.program_label(node);
  return before == after ? "" : fmt::format("; {} replaces {}", after, before);
}

// A broker that is added after an upgrade of all brokers gets their program, unless the scenario names its own.
void replace_future_programs(RunningStep& step, std::span<const NodeIndex> targets) {
  const auto is_left_out = [&](const ServerNode& one) {
    return one.is_current_broker() && std::ranges::count(targets, one.node) == 0;
  };
  if (step.spec.step.program.empty() || std::ranges::any_of(step.cluster.servers, is_left_out)) return;
  for (const ServerNode& server : step.cluster.servers) {
    if (server.absent && std::ranges::count(step.cluster.scenario.cluster.programs, server.name, &ProgramChoice::nodes) == 0)
      step.cluster.target.server_programs()->replace(server.node, step.spec.step.program);
  }
}

// Returns when the process has exited. It starts again `down` later.
StepResult stop_for(RunningStep& step, NodeIndex node, Duration down) {
  Cluster& cluster = step.cluster;
  await_process(step, node);
  if (was_removed(cluster, node)) return {};
  if (ServerNode* server = cluster.server_at(node)) {
    if (auto edited = edit_properties(step.cluster, *server, step.spec.step.config); !edited) return edited;
    server->wanted = false;
    server->serving = false;
  } else {
    cluster.ensemble_at(node)->wanted = false;
  }
  step.note(fmt::format("{} stops for {}{}", step.cluster.node_names[node], show(down), replace_program(step, node)), down);
  if (cluster.on_pod_deletion) cluster.on_pod_deletion(node);
  const auto release = cluster.start_holds.hold(node, 0);
  const std::uint32_t incarnation = cluster.target.incarnation(node);
  while (cluster.target.has_process(node) && cluster.target.incarnation(node) == incarnation) {
    cluster.target.request_stop(node);
    step.wait(step.cluster.node_names[node] + " to stop");
  }
  // The heal may start it sooner.
  cluster.target.after(down, [&cluster, node, release, stopped = cluster.target.incarnation(node)] {
    if (cluster.stopping) return;
    release();
    if (cluster.target.incarnation(node) == stopped) start_again(cluster, node);
  });
  return {};
}

}  // namespace

StepResult run_rolling_restart(RunningStep& step, std::span<const NodeIndex> targets, Random& random) {
  if (targets.empty()) return std::unexpected("`node` matches no server");
  const ConfigEntries& settings = step.spec.step.config;
  const std::string wait = step.spec.value("wait").draw_word(random);
  std::vector<std::string> names;
  for (NodeIndex node : targets) names.push_back(step.cluster.node_names[node]);
  step.begin(fmt::format("rolling restart of {}{}{}", fmt::join(names, ", "), settings.empty() ? "" : " with ",
                         settings_text(step.spec.step)),
             names);
  const SettingsTracker::Change change = step.shared.settings.begin(step.spec.step);
  for (ServerNode& server : step.cluster.servers) {
    if (!server.absent) continue;  // a broker that is added later starts with the new settings
    if (auto edited = edit_properties(step.cluster, server, settings); !edited) return edited;
  }
  replace_future_programs(step, targets);
  for (std::vector<NodeIndex> left{targets.begin(), targets.end()}; !left.empty();) {
    if (left.size() < targets.size()) step.sleep(step.spec.value("pause").draw_duration(random));
    if (wait == "isr") await_full_isr(step);
    const NodeIndex node = wait == "strimzi" ? await_strimzi_choice(step, left) : left.front();
    left.erase(std::ranges::find(left, node));
    if (auto stopped = stop_for(step, node, step.spec.value("for").draw_duration(random)); !stopped) return stopped;
    if (wait == "started") await_process(step, node);
    if (wait == "isr" || wait == "strimzi") await_serving(step, node);
    if (wait == "isr") await_full_isr(step);
  }
  for (NodeIndex node : targets) await_serving(step, node);
  step.shared.settings.commit(change);
  const std::string release = finalized_release(step.spec);
  return release.empty() ? StepResult{} : finalize_features(step, release);
}

}  // namespace squall::scenarios
