#include "harness/features/link/link_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "harness/features/link/destination_audit.h"
#include "harness/features/link/link_steps.h"
#include "harness/features/link/moved_clients.h"
#include "harness/verdict/impact/meter.h"
#include "raft/metadata/links.h"

namespace squall::scenarios {
namespace {

constexpr Duration link_poll_interval = std::chrono::milliseconds{100};

bool plan_has_step(const Plan& plan, FaultKind kind) { return std::ranges::count(plan.faults, kind, &FaultSpec::kind) > 0; }

}  // namespace

LinkRun::LinkRun(ClusterRun& run, ImpactMeter& meter, const GroupChecks& groups, TransactionChecks& transactions)
    : run_{run.cluster}, state_{run, meter, groups, transactions} {
  add_link_phases(run, *this);
  for (const FaultSpec& fault : run_.plan.faults) {
    if (is_link_step(fault.kind))
      run.faults.steps().add_procedure(
          fault.kind, [this](RunningStep& step, auto, Random& random) { return run_link_step(state_, step, random); });
  }
}

std::expected<void, LanguageError> LinkRun::start() {
  state_.mirrors.start();
  if (auto started = state_.destination.start(); !started) return started;
  probe_node_ = state_.destination.add_client("destination-probe");
  if (!plan_has_step(run_.plan, FaultKind::promote) && !plan_has_step(run_.plan, FaultKind::fail_over)) return {};
  for (const auto& client : run_.clients) {
    if (!moves_to_destination(state_, run_.plan.workloads[client->workload])) continue;
    state_.clients.push_back({.original = client.get(), .node = state_.destination.add_client("moved-" + client->name)});
  }
  return {};
}

std::expected<void, LanguageError> LinkRun::connect(runtime::World& world, Instant deadline) {
  const auto fail = [this](std::string key, std::string message) {
    return std::unexpected(LanguageError{run_.scenario.file, run_.plan.link->place, std::move(key), std::move(message)});
  };
  const auto wait = [&] {
    world.sleep_until(world.now() + link_poll_interval);
    return world.now() < deadline;
  };
  while (state_.destination.missing_server() != nullptr) {
    if (!wait()) return fail("destination", "the cluster never came up; check its `config`");
  }
  if (!plan_has_step(run_.plan, FaultKind::create_link)) {
    client::Admin admin{world, state_.destination.client_options("control")};
    const client::LinkSettings settings = scenario_link_settings(run_);
    while (true) {
      const auto created = client::LinkAdmin{admin}.create(std::string{scenario_link_name}, settings, deadline);
      if (created) break;
      if (!is_transient(created.error()) || !wait()) return fail("link.config", created.error().message);
    }
    admin.close();
    state_.created_at = run_.now();
    // The check mirror_catches_up reports a mirror that never appears.
    const auto is_missing = [this](const std::string& topic) { return !state_.destination.view().partition(topic, 0); };
    while (std::ranges::any_of(run_.plan.link->topics, is_missing) && wait()) {
    }
  }
  run_.target.start_client(probe_node_, "client", [this](runtime::World& own) { probe_mirrors(state_, own); }, nullptr);
  return {};
}

void LinkRun::breach(std::string_view key, std::string what) { state_.meter.breach(key, std::move(what), {}); }

void LinkRun::measure_lag(SeriesSet* series) {
  const Lag lag = state_.mirrors.lag(*state_.created_at);
  LinkImpact& impact = state_.impact;
  impact.lag_records = std::max(impact.lag_records, lag.records);
  impact.lag_time = std::max(impact.lag_time, lag.time);
  if (series != nullptr) series->tell("link lag", "", Joined::highest, lag.records, run_.now());
  const auto& bound = run_.scenario.expect.impact.link_lag_max;
  if (!bound || (bound->unit() == Unit::count ? lag.records * run_.plan.scale : lag.time.count()) <= bound->least()) return;
  breach("link_lag_max", fmt::format("the link lags by {} records and {}, but link_lag_max is {}",
                                     lag.records * run_.plan.scale, show(lag.time), bound->to_string()));
}

void LinkRun::measure_recovery() {
  LinkImpact& impact = state_.impact;
  const ImpactBounds& bounds = run_.scenario.expect.impact;
  if (bounds.failover_lost_max && impact.records_lost * run_.plan.scale > bounds.failover_lost_max->least()) {
    breach("failover_lost_max", fmt::format("the destination lacks {} committed records, but failover_lost_max is {}",
                                            impact.records_lost * run_.plan.scale, bounds.failover_lost_max->least()));
  }
  const auto began = state_.outage_began ? state_.outage_began : run_.destination.source_lost_at;
  if (!began || impact.recovery_time) return;
  Instant until = run_.now();
  if (state_.has_moved && !client_without_service()) {
    Instant last{};
    for (const MovedClient& client : state_.clients) last = std::max(last, client.works_since.value_or(Instant{}));
    if (last != Instant{}) until = last;
    impact.recovery_time = until - *began;
  }
  if (!bounds.recovery_time_max || (until - *began).count() <= bounds.recovery_time_max->least()) return;
  breach("recovery_time_max", fmt::format("the clients need {} or more to work again, but recovery_time_max is {}",
                                          show(until - *began), bounds.recovery_time_max->to_string()));
}

void LinkRun::sample(SeriesSet* series) {
  if (!state_.created_at || final_image_ != nullptr) return;
  if (run_.now() >= next_comparison_) {
    // A comparison reads the whole mirror, so a fixed interval would make a long run quadratic.
    next_comparison_ = run_.now() + std::max<Duration>(std::chrono::seconds{1}, (run_.now() - *state_.created_at) / 60);
    state_.mirrors.compare();
  }
  if (!state_.has_moved) measure_lag(series);
  if (!state_.impact.initial_copy_time && state_.mirrors.has_copied_preload() == true)
    state_.impact.initial_copy_time = run_.now() - *state_.created_at;
  measure_recovery();
}

std::optional<std::string> LinkRun::client_without_service() const {
  for (const MovedClient& client : state_.clients) {
    if (client.started && !client.works_since) return run_.node_names[client.node] + " does not work at the destination";
  }
  return std::nullopt;
}

std::optional<std::string> LinkRun::running_client(bool readers) const {
  for (const MovedClient& client : state_.clients) {
    const bool reads = run_.plan.workloads[client.original->workload].group.has_value();
    if (client.started && !client.finished && reads == readers) return run_.node_names[client.node] + " does not stop";
  }
  if (run_.target.has_process(probe_node_)) return run_.node_names[probe_node_] + " does not stop";
  return std::nullopt;
}

std::optional<std::string> LinkRun::lagging_group() const {
  const auto group_of = [this](const MovedClient& one) -> const std::optional<GroupPlan>& {
    return run_.plan.workloads[one.original->workload].group;
  };
  for (const MovedClient& client : state_.clients) {
    if (!client.started || !group_of(client)) continue;
    for (const auto& entry : state_.mirrors.partitions()) {
      const MirroredPartition& partition = entry.second;
      if (!run_.plan.workloads[client.original->workload].uses(partition.name.topic) || !partition.own_from) continue;
      const auto has_read_it = [&](const MovedClient& member) {
        return group_of(member) && group_of(member)->name == group_of(client)->name &&
               member.positions.contains(partition.name) && member.positions.at(partition.name) >= partition.mirror_end;
      };
      if (std::ranges::any_of(state_.clients, has_read_it)) continue;
      return fmt::format("group \"{}\" does not read {} to its end at the destination", group_of(client)->name,
                         partition.name.to_string());
    }
  }
  return std::nullopt;
}

void LinkRun::await_group_offsets(runtime::World& world, Instant deadline) {
  if (state_.is_writable) return;
  client::Cluster source{world, run_.cluster_options("sweep", std::chrono::seconds{2})};
  client::Cluster destination{world, state_.destination.client_options("sweep")};
  std::optional<std::string> missing;
  for (; world.now() < deadline; world.sleep_until(world.now() + 5 * link_poll_interval)) {
    const auto committed = fetch_group_offsets(state_, source);
    const auto mirrored = fetch_group_offsets(state_, destination);
    if (!committed) continue;  // the source's own checks judge that
    if (mirrored) judge_mirrored_offsets(state_, *mirrored);
    missing = mirrored ? find_unmirrored_offset(state_, *committed, *mirrored) : "the destination returns no group offsets";
    if (!missing) break;
  }
  state_.checks.catches_up.expect(!missing, "group_offset", {}, "{}", missing.value_or(""));
  source.close();
  destination.close();
}

LinkImpact LinkRun::impact() const {
  LinkImpact impact = state_.impact;
  impact.has_initial_copy = state_.mirrors.has_copied_preload().has_value();
  const auto image = final_image_ != nullptr ? final_image_ : state_.destination.image();
  for (const std::string& topic : run_.plan.link->topics) {
    const auto mirror = image == nullptr ? std::nullopt : raft::find_mirror(*image, topic);
    MirrorImpact row{.topic = topic,
                     .state = std::string{mirror ? protocol::name_of(mirror->state) : "missing"},
                     .reason = mirror ? mirror->reason : ""};
    if (state_.lost_by_topic.contains(topic)) row.records_lost = state_.lost_by_topic.at(topic);
    for (const auto& [directory, partition] : state_.mirrors.partitions()) {
      if (partition.name.topic != topic) continue;
      const std::int64_t passed = partition.source.records_missing(partition.mirrored, CommittedLog::none);
      row.records_mirrored += std::max<std::int64_t>(0, passed - partition.skipped);
      impact.records_expired += partition.skipped;
    }
    impact.records_mirrored += row.records_mirrored;
    impact.mirrors.push_back(std::move(row));
  }
  return impact;
}

}  // namespace squall::scenarios
