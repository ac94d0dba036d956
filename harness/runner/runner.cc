#include "harness/runner/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "harness/faults/fault_scheduler.h"
#include "harness/faults/liveness_core.h"
#include "harness/faults/struck.h"
#include "harness/impact/meter.h"
#include "harness/inspection/cluster_watch.h"
#include "harness/inspection/ensemble_watch.h"
#include "harness/operator/migration_operator.h"
#include "harness/plan/server_config.h"
#include "harness/runner/gates.h"
#include "harness/runner/gauges.h"
#include "harness/runner/group_watch.h"
#include "harness/runner/run_result.h"
#include "harness/targets/sim/branching.h"
#include "harness/workloads/workloads.h"
#include "log/topic_partition.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

constexpr Duration stop_limit = std::chrono::seconds{90};
constexpr Duration sweep_limit = std::chrono::seconds{120};
constexpr Duration migration_limit = std::chrono::seconds{120};
constexpr Duration settle_limit = std::chrono::seconds{30};
constexpr Duration replication_wait = std::chrono::seconds{1};
constexpr Duration seldom = std::chrono::seconds{10};  // a client that sends no more often is not waited for
constexpr std::size_t messages_kept = 1'000;
constexpr Duration progress_step = std::chrono::milliseconds{100};

// Controllers make their partitions one after the other, in ZooKeeper mode with a write for each.
Duration set_up_limit(const Plan& plan) {
  std::int64_t partitions = 0;
  for (const TopicPlan& topic : plan.topics) partitions += topic.partitions;
  return std::chrono::seconds{60} + partitions * std::chrono::milliseconds{1};
}

sim::SimulationOptions simulation_options(std::uint64_t seed) {
  sim::SimulationOptions options;
  options.seed = seed;
  return options;
}

AvailabilityBounds bounds_of(const ExpectSpec& expect) {
  const auto bound = [](const std::optional<Value>& value) {
    return value ? std::optional<Duration>{Duration{value->least()}} : std::nullopt;
  };
  return {bound(expect.available_after_heal), bound(expect.produce_latency_max), bound(expect.unavailable_max),
          bound(expect.controller_failover)};
}

class Runner {
 public:
  Runner(const Scenario& scenario, const RunOptions& options)
      : options_{options},
        run_{scenario,
             make_plan(scenario, options.seed),
             options.seed,
             simulation_options(options.seed),
             bounds_of(scenario.expect),
             options.keep_events},
        watch_{run_},
        groups_{run_},
        ensemble_{run_},
        faults_{run_, options.on_fault},
        branching_{run_.simulation, options, [this] { faults_.branch(); }} {
    run_.impact = std::make_shared<ImpactMeter>(run_);
    if (run_.plan.migration) migration_.emplace(run_);
    run_.simulation.network().observe_traffic(&messages_);
    run_.simulation.ledger().tell_files_apart(kind_of_file);
    run_.simulation.on_event([this](const sim::ProductEvent& event) { observe(event); });
    run_.checks.on_first_finding([this] { stop(); });
    if (options_.ready) options_.ready(run_.simulation);
    if (options_.on_assert) options_.on_assert([this](const std::string& what) { return end_by_assert(what); });
  }

  std::expected<RunResult, LanguageError> go() {
    if (auto built = build_cluster(run_); !built) return std::unexpected(built.error());
    if (!run_.ensemble.empty()) messages_.leave_out_from(run_.ensemble.front().node->index());
    if (auto up = set_up(); !up) return std::unexpected(up.error());
    if (!stopped_) safety();
    if (!stopped_ && run_.plan.core_first) liveness_of_core();
    if (!stopped_) liveness();
    if (!stopped_) end_workloads();
    if (!stopped_) sweep();
    if (!stopped_ && options_.after_final_read) options_.after_final_read(run_.simulation);
    if (!stopped_ && run_.plan.dynamic_voters) settle_voters();
    if (!stopped_) compare_nodes();
    if (!stopped_) stop_everything();
    if (!stopped_) run_.checks.finish(run_.now());
    return result();
  }

 private:
  void observe(const sim::ProductEvent& event) {
    run_.timeline.event(event);
    if (migration_) migration_->event(event);
    watch_.event(event);
    run_.impact->event(event);
    if (!run_.ensemble.empty()) ensemble_.event(event);
    // The servers of an ensemble are of no cluster.
    const auto cluster = event.name == runtime::EventName::node_started ? event.text("cluster") : std::nullopt;
    if (cluster) {
      run_.cluster_id = *cluster;
      run_.checks.identity().started(event.node_name, *cluster, event.at);
    }
    if (event.name == runtime::EventName::log_dir_failed) {
      for (ServerNode& server : run_.servers) {
        if (server.node->index() == event.node) server.dir_failed = true;
      }
    }
    if (event.name == runtime::EventName::leader_elected) note_leader(event);
    faults_.event(event);
    if (options_.on_event) options_.on_event(event);
    if (options_.break_on && event.name == *options_.break_on && ++awaited_events_ == options_.break_count) {
      broke_on_event_ = true;
      interrupt();
    }
  }

  void note_leader(const sim::ProductEvent& event) {
    const auto partition = log::parse_directory_name(event.text("partition").value_or(""));
    if (!partition) return;
    const std::optional<PartitionId> declared = declared_.get(partition->topic, partition->partition);
    if (!declared) return;
    run_.atlas.leads(*declared, NodeId{static_cast<std::int32_t>(event.number("leader").value_or(-1))}, run_.now(),
                     event.number("unclean") == 1);
  }

  void stop() {
    stopped_ = true;
    run_.simulation.stop();
  }

  void interrupt() {
    stop();
    interrupted_ = true;
  }

  sim::RunEnd run_on(const std::function<sim::RunEnd()>& run) {
    sim::RunEnd end = run();
    while (!stopped_ && branching_.was_held_up()) end = run();
    return end;
  }

  // One step of `run_phase`. What nothing ends but its time or a finding need not be asked after each event.
  sim::RunEnd run_step(Instant step, const std::function<bool()>& done) {
    const auto to_its_end = [&] { return run_.simulation.run_until(step); };
    if (!done) return run_on(to_its_end);
    const std::function<bool()> goes_on = [&] { return !stopped_ && !done(); };
    const sim::RunEnd end = run_on([&] { return run_.simulation.run_while(goes_on, step); });
    const bool early = !stopped_ && run_.now() < step && !done() && end != sim::RunEnd::livelock;
    return early ? run_on(to_its_end) : end;
  }

  // Runs until `done` (may be empty) holds, a finding stops the run, or `limit`. True if `done`.
  bool run_phase(std::string_view phase, Instant limit, const std::function<bool()>& done) {
    while (!stopped_ && !(done && done()) && run_.now() < limit) {
      Instant step = std::min(limit, run_.now() + progress_step);
      if (options_.until) step = std::min(step, Instant{*options_.until});
      if (run_step(step, done) == sim::RunEnd::livelock) {
        livelock_ = true;
        run_.checks.report({"time_moves", "the cluster spins: millions of steps without virtual time moving on", run_.now()});
      }
      if (begun_ && run_.plan.is_cluster()) look_at_cluster();
      if (run_.plan.has_brokers()) watch_.sample();
      groups_.sample();
      if (gauges_ && !run_.stopping) gauges_->sample();
      if (options_.until && run_.now() >= Instant{*options_.until}) interrupt();
      if (options_.progress) options_.progress({phase, run_.now(), limit, run_.checks.tally()});
    }
    return done && done();
  }

  void look_at_cluster() {
    StaysAvailable& availability = run_.checks.availability();
    availability.possible(run_.could_serve(), run_.now());
    run_.atlas.look(run_.now());
    if (faulted_) availability.controlled(run_.has_active_controller(), run_.controllers_suffice(), run_.now());
  }

  // A fiber of the run's own client, waited for. False when `limit` came first, or the run stopped: what `task` refers to is
  // then needed for as long as the run goes on.
  bool control(std::string_view phase, Duration limit, std::function<void(runtime::World&, Instant)> task) {
    const auto done = std::make_shared<bool>(false);  // not on the stack: the task may outlive its limit
    const Instant deadline = run_.now() + limit;
    if (run_.control->state() != sim::NodeState::running) {
      // The node's process does nothing by itself: it stays until the run ends, and tasks are spawned into it.
      run_.control->start("control", [this](runtime::World& world) {
        control_main_ = world.current_fiber();
        while (!control_stop_) world.park();
      });
      run_.control->set_stop_handler([this] {
        control_stop_ = true;
        run_.control->world().unpark(control_main_);
      });
    }
    run_.control->spawn("control-task", [this, done, limit, task = std::move(task)] {
      runtime::World& world = run_.control->world();
      task(world, world.now() + limit);
      *done = true;
    });
    return run_phase(phase, deadline + std::chrono::seconds{10}, [&] { return *done; });
  }

  std::expected<void, LanguageError> set_up() {
    bool made = false;
    std::string why = "no server answered";
    control("set-up", set_up_limit(run_.plan), [&](runtime::World& world, Instant deadline) {
      await_brokers(run_, world, deadline);
      made = (run_.ensemble.empty() || create_znodes(run_, world, deadline, why)) &&
             (!run_.plan.has_brokers() || create_declared_topics(run_, world, deadline, why));
    });
    if (!made && !stopped_) {
      return std::unexpected(LanguageError{run_.scenario.file, {}, "", "the cluster never came up: " + why});
    }
    for (const TopicPlan& topic : run_.plan.topics) {
      for (std::int32_t index = 0; index < topic.partitions; ++index) {
        run_.partitions.push_back(run_.checks.history().partition_id(topic.name, index));
        declared_.set(topic.name, PartitionIndex{index}, run_.partitions.back());
      }
    }
    place_groups();
    run_.begun = run_.now();
    begun_ = !stopped_;
    return {};
  }

  // Their partitions of the offsets topic are struck by faults like any other.
  void place_groups() {
    for (const WorkloadPlan& workload : run_.plan.workloads) {
      if (!workload.group) continue;
      const std::int32_t index = run_.plan.offsets_partition_of(workload.group->name);
      const PartitionId id = run_.checks.history().partition_id(offsets_topic, index);
      run_.checks.history().place_group(workload.group->name, id);
      declared_.set(std::string{offsets_topic}, PartitionIndex{index}, id);
    }
  }

  void safety() {
    run_.timeline.add(run_.now(), EntryKind::phase, "the workloads begin");
    groups_.start();
    run_.impact->start();
    gauges_.emplace(run_, groups_);
    start_clients(run_);
    faults_.start();
    if (migration_) migration_->start();
    const auto before = run_.timeline.counts();
    faulted_ = true;
    run_phase("under faults", run_.begun + run_.scenario.run.duration, nullptr);
    faulted_ = false;
    if (stopped_) return;
    const auto after = run_.timeline.counts();
    const auto count = [](const auto& counts, runtime::EventName name) {
      const auto found = counts.find(name);
      return found == counts.end() ? 0U : found->second;
    };
    for (const EventExpectation& one : run_.scenario.expect.events) {
      judge_events(one, static_cast<std::int64_t>(count(after, one.event) - count(before, one.event)));
    }
  }

  void judge_events(const EventExpectation& expected, std::int64_t happened) {
    if (happened > expected.most) {
      run_.checks.report({"expected_events",
                          fmt::format("{} happened {} times before the heal, but at most {} is expected",
                                      runtime::to_string(expected.event), happened, expected.most),
                          run_.now()});
    } else if (happened < expected.least) {
      unfelt_.push_back(fmt::format("{} happened {} times before the heal, and at least {} is expected",
                                    runtime::to_string(expected.event), happened, expected.least));
    }
  }

  void try_ensemble(std::string_view phase) {
    if (run_.ensemble.empty()) return;
    control(phase, run_.scenario.run.heal,
            [this](runtime::World& world, Instant deadline) { probe_ensemble(run_, world, deadline); });
  }

  void liveness_of_core() {
    constexpr std::string_view phase = "the core alone";
    faults_.heal();
    finish_steps();
    if (stopped_) return;
    own_faults_ = run_.simulation.ledger().injected();
    std::optional<LivenessCore> core = LivenessCore::cut_out(run_);
    if (!core) return;
    try_ensemble(phase);
    if (stopped_ || !run_.plan.has_brokers()) return;
    const Instant limit = run_.now() + run_.scenario.run.heal;
    while (const auto lacking = core->lacks()) {
      if (run_.now() >= limit) core->fail(*lacking);
      run_phase(phase, run_.now() + progress_step, nullptr);
      if (stopped_) return;
    }
    const bool ended = control(phase, run_.scenario.run.heal, [this, core](runtime::World& world, Instant deadline) {
      probe_partitions(run_, world, core->writable(), deadline, [&](const PartitionHistory& partition, bool worked) {
        if (!worked) core->fail(fmt::format("{}/{} takes no write", partition.topic(), partition.partition()));
      });
    });
    if (!ended && !stopped_) core->fail("a write hangs");
  }

  void liveness() {
    run_.timeline.add(run_.now(), EntryKind::phase, "everything is healed");
    faults_.heal();
    finish_steps();
    if (migration_) end_migration();
    if (stopped_) return;
    run_.healed = true;
    if (run_.plan.has_brokers()) watch_.healed();
    groups_.healed();
    run_.checks.availability().healed(run_.now());
    try_ensemble("after the heal");
    if (stopped_ || !run_.plan.has_brokers()) return;
    // What destroys stored bytes may destroy the only copy of the metadata log.
    const bool topics_at_risk = std::ranges::any_of(run_.plan.faults, [](const auto& one) {
      return one.kind == FaultKind::wipe || one.kind == FaultKind::bit_rot || one.kind == FaultKind::phantom_write ||
             one.kind == FaultKind::misdirected_write;
    });
    control("after the heal", run_.scenario.run.heal, [this, topics_at_risk](runtime::World& world, Instant deadline) {
      std::string why;
      // Topics that are gone are made again, as an operator would.
      if (topics_at_risk && !create_declared_topics(run_, world, deadline, why)) return;
      probe_partitions(run_, world, run_.partitions, deadline, [this](const PartitionHistory& partition, bool worked) {
        StaysAvailable& availability = run_.checks.availability();
        worked ? availability.works(partition, run_.now()) : availability.never_worked(partition, run_.now());
      });
    });
    if (!stopped_) run_.timeline.add(run_.now(), EntryKind::phase, "every partition has taken a write and shown it");
    run_phase("recovering", watch_.recover_by() + progress_step, [this] { return watch_.recovered(); });
    if (stopped_ || !groups_.has_groups()) return;
    run_phase("groups settle", groups_.settle_by(), [this] { return groups_.settled(); });
    if (!stopped_) groups_.judge_rest();
  }

  void finish_steps() {
    OperatorSteps& steps = faults_.steps();
    run_phase("operator steps", run_.now() + steps.time_limit(), [&] { return steps.idle(); });
    if (!stopped_) std::ranges::move(steps.conclude(), std::back_inserter(unfelt_));
  }

  void end_migration() {
    const auto& bound = run_.scenario.expect.migrated_after_heal;
    const Instant limit = run_.now() + (bound ? Duration{bound->least()} : migration_limit);
    MigrationEnds& check = *run_.checks.cluster().migration;
    if (run_phase("migrating", limit, [this] { return migration_->ended(); })) return check.ended();
    if (!stopped_) check.out_of_time(migration_->step(), run_.now());
  }

  void end_workloads() {
    let_producers_go_on();
    if (stopped_) return;
    run_.sending = false;
    const auto finished = [this](WorkloadKind kind) {
      return std::ranges::all_of(run_.clients, [&](const auto& client) {
        return run_.plan.workloads[client->workload].kind != kind || client->finished;
      });
    };
    run_phase("workloads end", run_.now() + stop_limit, [&] {
      return finished(WorkloadKind::produce) && finished(WorkloadKind::admin) && finished(WorkloadKind::znodes);
    });
    if (!stopped_) run_.impact->producers_finished();
    if (!stopped_) await_replication();
    if (!stopped_ && groups_.has_groups()) drain_groups();
    if (!stopped_) drain_consumers();
    if (stopped_) return;
    run_.stopping = true;
    run_phase("workloads end", run_.now() + stop_limit, [&] { return finished(WorkloadKind::consume); });
    if (stopped_) return;
    for (const auto& client : run_.clients) judge_end(*client->node, client->finished);
  }

  // With acks=0 or 1 the last records are not committed yet, and the final read must not take them for lost.
  void await_replication() {
    const auto is_weak = [](const WorkloadPlan& one) { return one.kind == WorkloadKind::produce && one.acks != "all"; };
    if (std::ranges::none_of(run_.plan.workloads, is_weak)) return;
    const Instant limit = run_.now() + settle_limit;
    do {
      run_phase("replicating", run_.now() + replication_wait, nullptr);
    } while (!stopped_ && run_.now() < limit && !run_.impact->all_committed());
  }

  // The run's own clients are new, and have seen that every partition works. Those that went through the faults must, too.
  void let_producers_go_on() {
    wait_for_clients("producers go on", "nothing that it sends is acknowledged", [this](const ClientNode& client) {
      const WorkloadPlan& plan = run_.plan.workloads[client.workload];
      const bool sends = plan.kind == WorkloadKind::produce && !client.finished && run_.now() >= run_.begun + plan.start;
      return sends && Duration{plan.interval_ns} <= seldom && !client.goes_on;
    });
  }

  // Those that are in no group.
  void drain_consumers() {
    wait_for_clients("consumers catch up", "there are records that it does not read",
                     [](const ClientNode& client) { return client.behind && client.behind() > 0; });
  }

  // Until none `waits` any more, asked every step; who still does when the time is over is told of.
  void wait_for_clients(std::string_view phase, std::string_view lacks, const std::function<bool(const ClientNode&)>& waits) {
    const Instant limit = run_.now() + stop_limit;
    const auto any = [&] { return std::ranges::any_of(run_.clients, [&](const auto& client) { return waits(*client); }); };
    while (!stopped_ && run_.now() < limit && any()) run_phase(phase, std::min(limit, run_.now() + progress_step), nullptr);
    for (const auto& client : run_.clients) {
      if (!stopped_ && waits(*client)) run_.checks.availability().stands_still(client->node->name(), lacks, run_.now());
    }
  }

  void drain_groups() {
    groups_.ended();
    // Nothing is demanded where a fault was allowed to cost records; but a run is not to end before it has read any.
    const auto has_read = [this] { return run_.checks.tally().records_read > 0 || run_.checks.tally().records_acked == 0; };
    run_phase("groups catch up", run_.now() + stop_limit, [&] { return groups_.drained() && has_read(); });
    if (!stopped_) groups_.judge_end();
  }

  void judge_end(sim::Node& node, bool ended) {
    if (!ended) return run_.checks.leaks().never_stopped(node.name(), run_.now());
    const sim::LeakReport& left = node.leaks();
    run_.checks.leaks().stopped(node.name(), {left.fibers, left.connections, left.listeners, left.files, left.locks},
                                run_.now());
  }

  void sweep() {
    run_.timeline.add(run_.now(), EntryKind::phase, "everything is read once more");
    if (!run_.ensemble.empty()) {
      control("reading all znodes", sweep_limit,
              [this](runtime::World& world, Instant deadline) { sweep_znodes(run_, world, deadline); });
    }
    if (stopped_ || !run_.plan.has_brokers()) return;
    const bool swept = control("reading everything", sweep_limit,
                               [this](runtime::World& world, Instant deadline) { sweep_partitions(run_, world, deadline); });
    if (!swept && !stopped_) {
      run_.checks.availability().never_worked(run_.checks.history().partition(run_.partitions.front()), run_.now());
    }
  }

  // What was asked for came about, and all nodes know the same voters.
  void settle_voters() {
    const auto agreed = [this] {
      const std::vector<VoterView> voters = run_.view->voters();
      return run_.voter_changes == 0 && !voters.empty() && std::ranges::all_of(run_.servers, [&](const ServerNode& one) {
               return one.insight == nullptr || one.insight->voters() == voters;
             });
    };
    if (run_phase("voters settle", run_.now() + stop_limit, agreed) || stopped_) return;
    run_.checks.report({"voters_agree",
                        run_.voter_changes > 0 ? "a change of voters never came about, though nothing is in its way any more"
                                               : "the nodes do not agree on who votes",
                        run_.now()});
  }

  void compare_nodes() {
    if (!run_.ensemble.empty()) {
      run_phase("settling", run_.now() + settle_limit, [this] { return ensemble_.settled(); });
      if (!stopped_) ensemble_.compare();
    }
    if (stopped_ || !run_.plan.has_brokers()) return;
    run_phase("settling", run_.now() + settle_limit, [this] { return watch_.settled(); });
    if (!stopped_) watch_.compare();
  }

  void stop_servers(const std::function<bool(const ServerPlan&)>& which) {
    for (ServerNode& server : run_.servers) {
      if (!which(*server.plan)) continue;
      server.wanted = false;
      server.node->request_stop();
    }
    run_phase("stopping", run_.now() + stop_limit, [this, &which] {
      return std::ranges::all_of(run_.servers, [&](const ServerNode& one) {
        return !which(*one.plan) || one.node->state() != sim::NodeState::running;
      });
    });
  }

  void stop_everything() {
    run_.timeline.add(run_.now(), EntryKind::phase, "all processes are stopped");
    run_.control->request_stop();
    // Brokers ask the controllers before they stop.
    stop_servers([](const ServerPlan& server) { return server.is_broker; });
    if (!stopped_) stop_servers([](const ServerPlan& server) { return !server.is_broker; });
    if (stopped_) return;
    for (ServerNode& server : run_.servers) judge_end(*server.node, server.node->state() != sim::NodeState::running);
    stop_ensemble();
  }

  // Last: brokers may need it while they stop.
  void stop_ensemble() {
    for (EnsembleNode& server : run_.ensemble) {
      server.wanted = false;
      server.node->request_stop();
    }
    const auto ended = [](const EnsembleNode& one) { return one.node->state() != sim::NodeState::running; };
    run_phase("stopping", run_.now() + stop_limit, [&] { return std::ranges::all_of(run_.ensemble, ended); });
    if (stopped_) return;
    for (const EnsembleNode& server : run_.ensemble) judge_end(*server.node, ended(server));
  }

  // Nodes may be in the middle of anything: nobody looks into them.
  RunResult end_by_assert(const std::string& what) {
    for (ServerNode& server : run_.servers) server.broker = nullptr;
    for (EnsembleNode& server : run_.ensemble) server.server = nullptr;
    run_.checks.report({"nothing_asserts", what, run_.now()});
    return result();
  }

  RunResult result() {
    RunResult result = collect_result(run_, own_faults_);
    result.id = RunId{run_.scenario.name, options_.seed, run_.scenario.digest, branching_.taken()}.to_string();
    // Who spins shows in what it does, not in events.
    result.last_events = livelock_ ? run_.simulation.recent(24) : run_.simulation.recent_events(12);
    result.groups = groups_.measures();
    if (gauges_) {
      result.series = gauges_->series();
      result.without_leader = gauges_->without_leader();
    }
    judge(result);
    if (result.verdict != Verdict::held) {
      result.last_messages = messages_.messages();
      if (!options_.ends_process) result.states = node_states(run_, messages_);
    }
    return result;
  }

  void judge(RunResult& result) const {
    result.broke_on_event = broke_on_event_;
    if (!result.findings.empty()) {
      result.verdict = Verdict::failed;
      return;
    }
    if (interrupted_) {
      result.verdict = Verdict::interrupted;
      return;
    }
    result.gates = gates_closed_by(result, run_.scenario.expect, run_.plan);
    result.gates.insert(result.gates.end(), unfelt_.begin(), unfelt_.end());
    if (!result.gates.empty()) result.verdict = Verdict::did_nothing;
  }

  const RunOptions& options_;
  bool stopped_ = false;
  bool interrupted_ = false;
  bool broke_on_event_ = false;
  std::uint64_t awaited_events_ = 0;
  bool livelock_ = false;
  bool begun_ = false;
  bool faulted_ = false;
  std::vector<std::string> unfelt_;
  std::optional<std::size_t> own_faults_;  // of the ledger so many are the scenario's; the others cut a core out
  bool control_stop_ = false;
  runtime::FiberId control_main_;
  MessageLog messages_{messages_kept};  // before the simulation, which it outlives
  RunContext run_;
  ClusterWatch watch_;
  GroupWatch groups_;
  EnsembleWatch ensemble_;
  std::optional<MigrationOperator> migration_;
  std::optional<Gauges> gauges_;  // while there are workloads
  FaultScheduler faults_;
  Branching branching_;
  PartitionMap<std::string, std::optional<PartitionId>> declared_;
};

}  // namespace

std::string_view to_string(Verdict verdict) {
  switch (verdict) {
    case Verdict::held: return "held";
    case Verdict::failed: return "failed";
    case Verdict::did_nothing: return "did-nothing";
    case Verdict::interrupted: return "interrupted";
  }
  return "";
}

std::expected<RunResult, LanguageError> run_scenario(const Scenario& scenario, const RunOptions& options) {
  auto runner = std::make_unique<Runner>(scenario, options);
  auto result = runner->go();
  if (options.ends_process) (void)runner.release();  // of a million partitions it would take a while
  return result;
}

}  // namespace squall::scenarios
