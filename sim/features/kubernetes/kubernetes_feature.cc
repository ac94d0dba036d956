#include "sim/features/kubernetes/kubernetes_feature.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/plural.h"
#include "core/base/reached.h"
#include "sim/engine/cluster_run.h"
#include "sim/engine/pod_rules.h"
#include "sim/features/kubernetes/drain.h"
#include "sim/features/kubernetes/generator/kubernetes_generator.h"
#include "sim/features/kubernetes/keys/kubernetes_keys.h"
#include "sim/scenario/language/feature_row.h"
#include "sim/targets/node_inspector.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

const CheckInfo starts_before_probe_check{
    "starts_before_probe", CheckKind::liveness, Listed::if_used,
    "After the heal, a server finishes its start before its liveness probe has stopped it three times."};

constexpr std::int64_t probe_stops_after_heal_max = 3;

}  // namespace

class KubernetesFeature::Pods {
 public:
  Pods(ClusterRun& run, const KubernetesSpec& spec, sim::Simulation& simulation)
      : run_{run}, spec_{spec}, simulation_{simulation} {}

  // The caller stops the process, if there is one.
  void delete_pod(NodeIndex node) {
    Pod& pod = pods_[node];
    if (!cluster_.target.has_process(node)) return replace_pod(node);
    if (!std::exchange(pod.is_deleted, true)) kill_after_grace_period(node, /*is_by_probe=*/false);
  }

  void process_ended(NodeIndex node) {
    if (is_over_ || run_.stopped() || (cluster_.server_at(node) == nullptr && cluster_.ensemble_at(node) == nullptr)) return;
    Pod& pod = pods_[node];
    const Duration uptime = pod.incarnation == cluster_.target.incarnation(node) ? cluster_.now() - pod.started : Duration{};
    if (pod.is_deleted) return replace_pod(node);
    const Duration backoff = pod.backoff.next(uptime);
    if (backoff == Duration{}) return;
    reached<"kubernetes: a restart waits for its backoff">();
    note(node, fmt::format("CrashLoopBackOff: its next start waits for {}", show(backoff)));
    pod.end_backoff = cluster_.start_holds.hold(node, 0);
    cluster_.target.after(backoff, pod.end_backoff);
  }

  void sample() {
    if (is_over_ || run_.stopped()) return;
    simulation_.network().bypass_names(cluster_.control);
    // A test of the API expects the responses of the one server that it has chosen.
    for (const auto& client : cluster_.clients) {
      if (cluster_.plan.workloads[client->workload].tests_api()) simulation_.network().bypass_names(client->node);
    }
    for (const ServerNode& server : cluster_.servers) {
      follow(server.node);
      if (spec_.liveness && cluster_.target.has_process(server.node)) probe(server, *spec_.liveness);
    }
    for (const EnsembleNode& server : cluster_.ensemble) follow(server.node);
    follow_misrouted_clients();
    // A rolling restart goes on after the heal, and so do its changes of addresses.
    if (!cluster_.healed || misrouted_clients().empty()) return;
    reached<"regression: a client reaches the wrong server after the heal">();
    reset_misrouted_clients();
  }

  // A preload restarts the servers.
  void forget_restarts() {
    for (auto& [node, pod] : pods_) pod.backoff = {};
  }

  void heal() {
    forget_restarts();
    for (const auto& [node, pod] : pods_) publish(node);
    reset_misrouted_clients();
  }

  // The time limits of the recovery assume that a server restarts at once.
  void await_restarts() {
    const Duration attempt = spec_.grace_period + (spec_.liveness ? spec_.liveness->time_to_kill() : Duration{});
    const Duration limit = probe_stops_after_heal_max * (attempt + 2 * RestartBackoff::first);
    const auto is_restarting = [this](const ServerNode& one) {
      const bool is_probed = spec_.liveness && !one.serving;
      return !one.absent && (is_probed || !cluster_.target.has_process(one.node) || pods_[one.node].is_deleted);
    };
    run_.driver.run_until("recovering", cluster_.now() + limit,
                          [&] { return std::ranges::none_of(cluster_.servers, is_restarting); });
  }

  void end() { is_over_ = true; }

 private:
  struct Pod {
    bool is_deleted = false;  // and its process has not ended yet
    std::uint64_t moves = 0;
    bool awaits_name = false;
    RestartBackoff backoff{};
    std::function<void()> end_backoff{};
    std::int64_t probe_stops_after_heal = 0;
    // The fields below describe the server process that ran at the last sample.
    std::uint32_t incarnation = 0;
    Instant started{};
    Instant next_probe{};
    ProbeResults probes{};
    bool has_served = false;
  };

  void note(NodeIndex node, std::string text) const {
    cluster_.timeline.add(cluster_.now(), EntryKind::event, std::move(text), cluster_.node_names[node]);
  }

  void kill_after_grace_period(NodeIndex node, bool is_by_probe) {
    cluster_.target.after(spec_.grace_period, [this, node, is_by_probe, incarnation = cluster_.target.incarnation(node)] {
      if (is_over_ || !cluster_.target.has_process(node) || cluster_.target.incarnation(node) != incarnation) return;
      reached<"kubernetes: a server outlasts its grace period">();
      run_.faults.inject_by_load({.kind = FaultKind::crash,
                                  .node = node,
                                  .name = is_by_probe ? "liveness-probe" : "grace-period",
                                  .description = fmt::format("{} gets SIGKILL, because it still runs {} after SIGTERM",
                                                             cluster_.node_names[node], show(spec_.grace_period)),
                                  .is_by_load = is_by_probe});
    });
  }

  // May run on a fiber of the process that has ended.
  void replace_pod(NodeIndex node) {
    Pod& pod = pods_[node];
    pod.is_deleted = false;
    pod.backoff = {};
    ++pod.moves;
    pod.awaits_name = true;
    reached<"kubernetes: a server gets a new address">();
    simulation_.network().move(simulation_.node(node),
                               {.reuses_address = spec_.old_address == "reused", .keeps_old_name = spec_.dns == "stale"},
                               cluster_.target.record_fault("new-address", cluster_.node_names[node]));
    if (cluster_.faults_ended) publish(node);
    if (pod.end_backoff) cluster_.target.after({}, std::exchange(pod.end_backoff, nullptr));
    if (spec_.volumes != "ephemeral") return;
    cluster_.target.after({}, [this, node, release = cluster_.start_holds.hold(node, 0)] {
      // The heal starts a server at once, and may have come between.
      if (!is_over_ && !cluster_.target.has_process(node)) {
        run_.faults.inject_by_load({.kind = FaultKind::wipe,
                                    .node = node,
                                    .name = "ephemeral-volumes",
                                    .description = fmt::format("{} loses its disks with its pod", cluster_.node_names[node]),
                                    .is_by_load = false});
      }
      release();
    });
  }

  void publish(NodeIndex node) {
    if (std::exchange(pods_[node].awaits_name, false)) simulation_.network().publish(simulation_.node(node));
  }

  // The open connections by which a workload has reached another server than it meant to.
  [[nodiscard]] std::vector<const sim::Stream*> misrouted_clients() const {
    std::vector<const sim::Stream*> found;
    if (spec_.old_address != "reused") return found;
    for (const auto& stream : simulation_.network().streams()) {
      if (!stream || stream->intended == nullptr || cluster_.client_at(stream->sides[0].node->index()) == nullptr) continue;
      if (std::ranges::none_of(stream->sides, [](const sim::StreamSide& side) { return side.gone || side.reset; }))
        found.push_back(stream.get());
    }
    return found;
  }

  void reset_misrouted_clients() {
    for (const sim::Stream* stream : misrouted_clients())
      simulation_.network().reset_connections(*stream->sides[0].node, *stream->sides[1].node, 0);
  }

  // Most client libraries never notice. Such a connection is a part of the fault, so it lasts until the heal at most.
  void follow_misrouted_clients() {
    for (const sim::Stream* stream : misrouted_clients()) {
      run_.model.quiet.disturb(cluster_.now(), true);
      if (++misrouted_samples_[stream->serial] != 2) continue;  // a client that checks closes it before the second
      reached<"kubernetes: a client stays with the wrong server">();
      note(stream->sides[0].node->index(),
           fmt::format("is connected to {}, and takes it for {}", stream->sides[1].node->name(), stream->intended->name()));
    }
  }

  // Notices a new process.
  void follow(NodeIndex node) {
    Pod& pod = pods_[node];
    if (pod.awaits_name) run_.model.quiet.disturb(cluster_.now(), true);
    if (!cluster_.target.has_process(node) || pod.incarnation == cluster_.target.incarnation(node)) return;
    pod.incarnation = cluster_.target.incarnation(node);
    pod.started = cluster_.now();
    pod.next_probe = pod.started + (spec_.liveness ? spec_.liveness->initial_delay : Duration{});
    pod.probes = {};
    pod.has_served = false;
    if (!pod.awaits_name) return;
    const Duration delay = spec_.dns_delay.draw_duration(random_);
    run_.faults.record_late_name(node, delay,
                                 fmt::format("{} has a new address; its name {} for {}", cluster_.node_names[node],
                                             spec_.dns == "stale" ? "gives the old one" : "does not resolve", show(delay)));
    cluster_.target.after(delay, [this, node, moves = pod.moves] {
      if (!is_over_ && pods_[node].moves == moves) publish(node);
    });
  }

  // Kafka opens its port at the end of its start, after the log recovery. The kernel accepts for it even during a pause.
  void probe(const ServerNode& server, const ProbeSpec& liveness) {
    Pod& pod = pods_[server.node];
    pod.has_served = pod.has_served || server.serving;
    if (pod.is_deleted || cluster_.now() < pod.next_probe) return;
    pod.next_probe += liveness.period;
    const Check check{run_.checks, starts_before_probe_check};
    const Subject subject{.server = server.plan->id};
    if (pod.has_served && cluster_.faults_ended) check.pass("probe_loop", subject);
    if (!pod.probes.add(liveness, pod.has_served, cluster_.now() - pod.started)) return;
    reached<"kubernetes: a liveness probe stops a server">();
    pod.next_probe = end_of_time;
    const ServerInspector* const process = cluster_.inspect(server);
    const bool is_loading_logs = process != nullptr && process->is_loading_logs();
    const std::string what =
        fmt::format("its liveness probe failed {} in the {} after its start{}", counted(liveness.failures, "time"),
                    show(cluster_.now() - pod.started), is_loading_logs ? ", while it loaded its logs" : "");
    note(server.node, "gets SIGTERM: " + what);
    cluster_.record.probe_stops.push_back({server.node, cluster_.now(), is_loading_logs});
    cluster_.record.add_exit(server.node, cluster_.now(), "stopped by its liveness probe", /*is_at_start=*/true);
    run_.model.quiet.disturb(cluster_.now(), false);
    cluster_.target.request_stop(server.node);
    kill_after_grace_period(server.node, /*is_by_probe=*/true);
    if (!cluster_.faults_ended || ++pod.probe_stops_after_heal < probe_stops_after_heal_max) return;
    check.fail("probe_loop", subject,
               fmt::format("{} was stopped {} after the heal: {}; raise kubernetes.liveness.startup", server.name,
                           counted(pod.probe_stops_after_heal, "time"), what));
  }

  ClusterRun& run_;
  Cluster& cluster_ = run_.cluster;
  const KubernetesSpec& spec_;
  sim::Simulation& simulation_;
  Random random_ = Random{cluster_.seed}.fork("kubernetes");
  std::map<NodeIndex, Pod> pods_;
  std::map<std::uint64_t, std::int64_t> misrouted_samples_;  // by the connection's serial number
  bool is_over_ = false;                                     // the run stops its servers
};

KubernetesFeature::KubernetesFeature(ClusterRun& run) {
  Cluster& cluster = run.cluster;
  sim::Simulation* const simulation = cluster.target.simulated_world();
  if (!cluster.scenario.kubernetes || simulation == nullptr) return;
  pods_ = std::make_shared<Pods>(run, *cluster.scenario.kubernetes, *simulation);
  Pods& pods = *pods_;
  cluster.on_pod_deletion = [&pods](NodeIndex node) { pods.delete_pod(node); };
  simulation->network().on_process_end([weak = std::weak_ptr{pods_}](const sim::Node& node) {
    if (const auto alive = weak.lock()) alive->process_ended(node.index());
  });
  run.hooks.on_sample([&pods] { pods.sample(); });
  run.hooks.on(RunStage::started, [&pods] { pods.forget_restarts(); }, Turn::early);
  run.hooks.on(RunStage::heal, [&pods] { pods.heal(); });
  run.hooks.on(RunStage::before_recovery, [&pods] { pods.await_restarts(); }, Turn::early);
  run.hooks.on(RunStage::stop, [&pods] { pods.end(); }, Turn::late);
  run.faults.steps().add_procedure(FaultKind::drain, run_drain);
  const auto steps = std::ranges::count_if(cluster.plan.faults, is_operator_step, &FaultSpec::kind);
  run.faults.steps().extend_time_limit(steps * std::ssize(cluster.plan.servers) * cluster.scenario.kubernetes->grace_period);
}

KubernetesFeature::~KubernetesFeature() = default;

extern constinit const FeatureRow kubernetes_feature{
    .name = "kubernetes",
    .keys = &schema::kubernetes_feature_keys,
    .start = [](const FeatureSetup& setup) -> std::shared_ptr<void> { return std::make_shared<KubernetesFeature>(setup.run); },
    .generate = generator::add_kubernetes,
};

}  // namespace squall::scenarios
