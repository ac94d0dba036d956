#include "sim/features/applications/traffic/traffic_watch.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/topics/leader_logs.h"
#include "sim/features/applications/traffic/idle_faults.h"
#include "sim/features/applications/traffic/traffic_monitor.h"
#include "sim/targets/node_inspector.h"
#include "sim/verdict/impact/loss_cause.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

struct LeaderReplica {
  NodeIndex node = 0;
  ReplicaStatus status;
  bool is_replicated = false;
};

std::optional<LeaderReplica> find_leader_replica(const Cluster& context, const LeaderLogs& logs, const NamedPartition& name) {
  const auto view = context.view().partition(name.topic, name.index);
  if (!view) return std::nullopt;
  for (const ServerNode& server : context.servers) {
    if (server.plan->id != view->leader) continue;
    for (ReplicaStatus& replica : logs.led_by(server)) {
      if (logs.is_whole(replica) && replica.partition == name.index && replica.topic == name.topic) {
        return LeaderReplica{server.node, std::move(replica), view->replicas.size() > 1};
      }
    }
  }
  return std::nullopt;
}

// The recovery phase waits only for the scenario's own topics, so the leader of another one may still be missing.
std::optional<FinalLog> read_final_log(ClusterRun& run, const LeaderLogs& logs, const Journal& journal,
                                       const NamedPartition& name, Instant deadline) {
  Cluster& context = run.cluster;
  if (!context.view().partition(name.topic, name.index)) return std::nullopt;
  std::optional<LeaderReplica> leader = find_leader_replica(context, logs, name);
  while (!leader && !run.stopped() && context.now() < deadline) {
    run.driver.run_until("waiting for leaders", context.now() + RunDriver::step, nullptr);
    leader = find_leader_replica(context, logs, name);
  }
  if (!leader) return std::nullopt;
  FinalLog log{.start = leader->status.log_start.value(),
               .end = leader->status.log_end.value(),
               .batches = logs.batches(leader->node, leader->status),
               .is_replicated = leader->is_replicated,
               .storage_fault = latest_storage_harm(context.target.fault_statistics().entries())};
  const EventSubject subject = EventSubject::of_partition(name.topic, name.index);
  for (const RecordedEvent& event : journal.entries()) {
    if (event.event_class() == EventClass::election && event.subject == subject)
      log.elections.push_back({event.at, event.is_unclean_election()});
  }
  return log;
}

bool serves_all_partitions(const Cluster& cluster, bool needs_all_replicas = false) {
  const auto image = cluster.newest_image();
  if (image == nullptr || !cluster.has_active_controller()) return false;
  for (const ServerNode& server : cluster.servers) {
    if (server.is_current_broker() && (!server.serving || !cluster.is_up(server) || !image->is_active(server.plan->id)))
      return false;
  }
  for (const auto& [name, topic] : image->topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const auto& one = topic->partitions[index];
      if (one.leader == no_node || (needs_all_replicas && one.in_sync_replicas.size() < one.replicas.size())) return false;
    }
  }
  return true;
}

// It replaces the outages within it, and is not listed if it lies within another.
void add_silent_outage(const Silence& silence, Instant end, Impact& impact) {
  const bool is_write = silence.kind == "writes" || silence.kind == "transactions";
  if (!is_write && silence.kind != "reads") return;
  const auto extend = [&](auto& figures) {
    Duration& longest = is_write ? figures.write_outage : figures.read_outage;
    longest = std::max(longest, end - silence.since);
  };
  const auto covers = [](const Outage& outer, const Outage& inner) {
    return outer.partition == inner.partition && outer.kind == inner.kind && outer.begin <= inner.begin &&
           inner.end <= outer.end;
  };
  extend(impact);
  for (const std::int32_t index : silence.partitions) {
    Outage outage{NamedPartition{silence.name, index}.to_string(), is_write ? OutageKind::write : OutageKind::read,
                  silence.since, end};
    const auto row = std::ranges::find(impact.partitions, outage.partition, &PartitionImpact::partition);
    if (row == impact.partitions.end() ||
        std::ranges::any_of(impact.outages, [&](const Outage& one) { return covers(one, outage); }))
      continue;
    extend(*row);
    std::erase_if(impact.outages, [&](const Outage& one) { return covers(outage, one); });
    impact.outages.push_back(std::move(outage));
  }
}

// The gaps in steady writes that are far longer than their usual interval.
void add_ended_silences(const Activities& activities, const std::string& topic, Instant until, Impact& impact) {
  std::vector<Instant> times;
  Silence silence{.kind = "writes", .name = topic};
  for (const auto& [key, one] : activities) {
    if (key.kind != silence.kind || key.name != topic) continue;
    times.insert(times.end(), one.samples.begin(), std::ranges::upper_bound(one.samples, until));
    silence.partitions.push_back(key.partition);
  }
  std::ranges::sort(times);
  // The writes to several partitions come in bursts.
  std::vector<Duration> intervals;
  for (std::size_t at = 1, previous = 0; at < times.size(); ++at) {
    if (times[at] - times[previous] >= std::chrono::seconds{1})
      intervals.push_back(times[at] - times[std::exchange(previous, at)]);
  }
  if (intervals.empty()) return;
  std::ranges::sort(intervals);
  const Duration gap_min = std::max<Duration>(std::chrono::seconds{10}, 3 * intervals[intervals.size() / 2]);
  for (std::size_t at = 1; at < times.size(); ++at) {
    silence.since = times[at - 1] + std::chrono::seconds{1};  // a sample stands for the second after it
    if (times[at] - silence.since >= gap_min) add_silent_outage(silence, times[at], impact);
  }
}

}  // namespace

class TrafficWatch::State {
 public:
  State(ClusterRun& its_run, ImpactMeter& its_impact) : run{its_run}, impact{its_impact} {}

  [[nodiscard]] Instant now() const { return run.cluster.now(); }

  void follow_logs(const runtime::ProductEvent& event) {
    if (run.cluster.inspector == nullptr) return;
    const bool grew = event.name == runtime::EventName::high_watermark_moved;
    if (!grew && event.name != runtime::EventName::leader_elected) return;
    const std::optional<std::string_view> name = event.text("partition");
    const std::optional<std::int64_t> offset = event.number(grew ? "offset" : "log_end");
    if (!name || !offset || name->starts_with("__")) return;
    const Subject subject = log_subject(*name);
    const NamedPartition partition{std::string{subject.topic}, subject.partition};
    if (grew) monitor.activities().log_grew(partition.topic, partition.index, *offset, event.at);
    grew ? monitor.reads().log_grew(partition, *offset, event.at) : monitor.reads().log_truncated(partition, *offset);
  }

  void sample() {
    if (!monitor.has_clients() || !leaders.is_readable()) return;
    monitor.sample(!has_active_fault() && run.model.atlas.stranded().empty() && serves_all_partitions(run.cluster), now());
  }

  void update_report(const FinalLogReader& logs) {
    report = monitor.report(logs, ended_at.value_or(now()));
    for (const Silence& silence : report.silences) add_silent_outage(silence, ended_at.value_or(now()), report.impact);
    for (const ApplicationSpec& application : run.cluster.scenario.applications) {
      for (const SteadySpec& steady : application.steady) {
        if (steady.activity == "writes")
          add_ended_silences(monitor.activities().of(application.name), steady.name, input_ended_at, report.impact);
      }
    }
    // The result of applications lists them itself.
    if (!run.cluster.scenario.applications.empty()) return;
    for (const IdleFault& fault : faults_without_effect(run.cluster, report.clients))
      report.idle_faults.push_back(fmt::format("the fault {} had no effect: {}", fault.name, fault.reason));
  }

  void fail_checks() {
    is_judged = true;
    (void)impact.so_far();  // computes the failures, with the workloads' share of each bound
    for (const Finding& failure : failures) {
      const CheckInfo* const check = find_check(failure.check);
      SQUALL_ASSERT(check != nullptr, "each finding and each bound has a check");
      Check{run.checks, *check}.at(failure.at).fail(failure.code, failure.subject.as<std::string_view>(), failure.what);
    }
  }

  ClusterRun& run;
  ImpactMeter& impact;
  LeaderLogs leaders{run};
  TrafficMonitor monitor;
  std::optional<Instant> ended_at;
  Instant input_ended_at = end_of_time;
  bool has_read_logs = false;
  bool is_judged = false;
  ApplicationReport report;
  std::vector<Finding> failures;

 private:
  // A fault that waits for a request is active only when it hits one.
  [[nodiscard]] bool has_active_fault() {
    if (run.cluster.healed) return false;
    std::uint64_t activity = 0;
    for (const FaultEntry& fault : run.cluster.target.fault_statistics().entries()) activity += 1 + fault.effects;
    if (std::exchange(fault_activity_, activity) != activity) return true;
    return std::ranges::any_of(run.faults.statuses(), [](const FaultStatus& one) {
      return one.state != FaultStatus::State::scheduled && !is_request_fault(one.spec->kind);
    });
  }

  std::uint64_t fault_activity_ = 0;
};

TrafficWatch::TrafficWatch(ClusterRun& run, ImpactMeter& impact) : state_{std::make_unique<State>(run, impact)} {
  State* const state = state_.get();
  run.hooks.on_event([state](const runtime::ProductEvent& event) { state->follow_logs(event); });
  logs().observe([state](NodeIndex /*leader*/, const ReplicaStatus& log) {
    state->monitor.reads().log_truncated({log.topic, log.partition}, log.log_end.value());
    state->monitor.reads().log_grew({log.topic, log.partition}, log.high_watermark.value(), state->now());
    state->monitor.activities().log_grew(log.topic, log.partition, log.high_watermark.value(), state->now());
  });
  const Scenario& scenario = run.cluster.scenario;
  for (const ApplicationSpec& one : scenario.applications) state->monitor.reads().set_state_topics(one.name, one.state_topics);
  for (const FeedSpec& feed : scenario.feeds) state->monitor.reads().add_writer(feed.topic, "");
  for (const WorkloadSpec& workload : scenario.workloads) state->monitor.reads().add_writer(workload.topic, "");
  run.hooks.on(RunStage::writers_stop, [state] { state->input_ended_at = state->now(); });
  run.hooks.on_sample([state] { state->sample(); });
  impact.add_outside_clients([state](Impact& total) {
    if (!state->has_read_logs) state->update_report(nullptr);
    merge_impact(state->report.impact, total);
    state->failures = application_failures(state->report, total, state->run.cluster.scenario.expect.impact,
                                           state->ended_at.value_or(state->now()));
  });
}

TrafficWatch::~TrafficWatch() = default;

void TrafficWatch::request(TrafficConnectionId connection, const TrafficSource& source, NodeId broker, ByteView frame) {
  state_->monitor.request(connection, source, broker, frame, state_->now());
}

void TrafficWatch::response(TrafficConnectionId connection, ByteView frame) {
  state_->monitor.response(connection, frame, state_->now());
  if (state_->monitor.reads().has_storm() && !state_->is_judged && !allows_stalls()) state_->fail_checks();
}

void TrafficWatch::closed(TrafficConnectionId connection) { state_->monitor.closed(connection, state_->now()); }

void TrafficWatch::process_changed(const TrafficSource& source, ProcessChange change) {
  state_->monitor.process_changed(source, change, state_->now());
}

void TrafficWatch::process_failed(const TrafficSource& source, FindingKind kind, std::string evidence) {
  state_->monitor.process_failed(source, kind, std::move(evidence), state_->now());
}

LeaderLogs& TrafficWatch::logs() { return state_->leaders; }

void TrafficWatch::met_error(const std::string& application, std::string_view error) {
  state_->monitor.met_errors().add(application, error, state_->now());
}

std::set<std::string> TrafficWatch::errors_met(const std::string& application, Instant from, Instant until) const {
  return state_->monitor.met_errors().between(application, from, until);
}

void TrafficWatch::topic_deleted(const std::string& topic) { state_->monitor.topic_deleted(topic); }

TrafficProgress TrafficWatch::progress() { return state_->monitor.progress(state_->now()); }

bool TrafficWatch::is_stalled() const { return state_->monitor.is_stalled(state_->now()); }

std::vector<TrafficSource> TrafficWatch::stalled_sources() const {
  const ApplicationReport report = state_->monitor.report(nullptr, state_->now());
  std::vector<TrafficSource> sources;
  for (const ApplicationFinding& one : report.findings) {
    if (one.kind == FindingKind::no_progress && one.level == FindingLevel::error) sources.push_back(one.source);
  }
  return sources;
}

bool TrafficWatch::is_cluster_in_sync() const { return serves_all_partitions(state_->run.cluster, true); }

bool TrafficWatch::has_finished_input(Instant time) const {
  return state_->monitor.pending_work(state_->now() - time, state_->now()).empty();
}

bool TrafficWatch::would_fail() const {
  const ApplicationReport report = state_->monitor.report(nullptr, state_->now());
  return !application_failures(report, report.impact, state_->run.cluster.scenario.expect.impact, state_->now()).empty();
}

bool TrafficWatch::allows_stalls() const {
  return std::ranges::count(state_->run.cluster.scenario.expect.impact.allow_findings, info_of(FindingKind::no_progress).name) >
         0;
}

ActivityLog& TrafficWatch::activities() { return state_->monitor.activities(); }

void TrafficWatch::set_silences(std::vector<Silence> silences, const std::vector<std::string>& notes) {
  for (const std::string& note : notes) state_->impact.add_note(printable(note));
  state_->monitor.set_silences(std::move(silences));
}

std::vector<OffsetEvent> TrafficWatch::offset_events() const { return state_->monitor.offset_events(); }
std::map<std::string, std::set<std::string>> TrafficWatch::topic_writers() const { return state_->monitor.reads().writers(); }

std::map<std::string, std::string> TrafficWatch::transaction_owners() const {
  std::map<std::string, std::string> replicas;
  for (const auto& [id, source] : state_->monitor.transactions().owners()) replicas[id] = source.replica;
  return replicas;
}

void TrafficWatch::end_measuring() {
  state_->ended_at = state_->ended_at.value_or(state_->now());
  state_->monitor.reads().end_measuring();
}

void TrafficWatch::read_logs() {
  if (state_->has_read_logs) return;
  ClusterRun& run = state_->run;
  const Instant deadline = state_->now() + settle_limit;
  // Before the recovery, a leader's log may lack records that are not lost.
  if (!run.cluster.healed || !logs().is_readable()) return;
  end_measuring();
  logs().catch_up();
  state_->update_report(
      [&](const NamedPartition& name) { return read_final_log(run, logs(), state_->impact.journal(), name, deadline); });
  state_->has_read_logs = true;

  const ImpactBounds& bounds = run.cluster.scenario.expect.impact;
  const std::vector<WorkloadPlan>& workloads = run.cluster.plan.workloads;
  const bool has_reader =
      !state_->report.impact.consumers.empty() || std::ranges::any_of(workloads, [](const WorkloadPlan& one) {
        return one.kind == WorkloadKind::consume || one.kind == WorkloadKind::table || one.kind == WorkloadKind::transactions;
      });
  std::int64_t requests = 0;
  for (const ClientTotals& client : state_->report.clients) requests += client.requests;
  if (requests < bounds.requests_min) {
    run.hooks.add_unmet_requirement(
        requests == 0 ? "no real client sent a request; connect to BOOTSTRAP_SERVERS, or set expect.requests_min = 0"
                      : fmt::format("real clients sent only {} of at least {} requests", requests, bounds.requests_min));
  }
  const auto has_group = [](const WorkloadPlan& one) { return one.group || one.transactions.is_pipeline(); };
  if (bounds.commit_gap_max && state_->report.impact.commit_gaps.empty() && std::ranges::none_of(workloads, has_group))
    run.hooks.add_unmet_requirement("commit_gap_max is set, but no member of a group got a fetch response");
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (!has_reader && (bounds.*key.member) && (key.subject == BoundSubject::consumed || key.subject == BoundSubject::reads))
      run.hooks.add_unmet_requirement(fmt::format("{} is set, but no consumer got a fetch response", key.name));
  }
}

void TrafficWatch::judge() {
  if (state_->is_judged) return;
  read_logs();
  state_->fail_checks();
}

const ApplicationReport& TrafficWatch::report() const { return state_->report; }
const std::vector<Finding>& TrafficWatch::failures() const { return state_->failures; }

}  // namespace squall::scenarios
