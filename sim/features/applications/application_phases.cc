#include "sim/features/applications/application_phases.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "sim/features/applications/programs/probe_review.h"
#include "sim/features/applications/programs/steady_watch.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

// Twice the default `max.poll.interval.ms`, for which a rebalance can wait.
constexpr Duration application_catch_up_limit = std::chrono::minutes{10};
constexpr Duration application_poll_interval = std::chrono::milliseconds{250};

}  // namespace

bool ApplicationPhases::has_started(const Deployment& deployment) const {
  return deployment.is_launched() &&
         std::ranges::all_of(deployment.replicas(), [this](const ApplicationReplica& one) { return checks_.has_started(one); });
}

bool ApplicationPhases::may_launch(const Deployment& deployment) const {
  return !deployment.is_launched() && std::ranges::all_of(deployments_, [&](const Deployment& other) {
    return std::ranges::count(deployment.spec().after, other.spec().name) == 0 || has_started(other);
  });
}

void ApplicationPhases::launch() {
  const auto all_started = [this] {
    return std::ranges::all_of(deployments_, [this](const Deployment& one) { return has_started(one); });
  };
  while (!run_.stopped() && !all_started()) {
    std::vector<Deployment*> next;
    for (Deployment& one : deployments_) {
      if (may_launch(one)) next.push_back(&one);
    }
    // All setups come first, so that a short program does not complete before the faults start.
    for (Deployment* one : next) {
      if (one->spec().setup.empty()) continue;
      const FinishedCommand setup = one->run_command(run_.driver, "setup", one->spec().setup);
      if (!run_.stopped()) checks_.setup_finished(one->spec(), setup);
    }
    for (Deployment* one : next) one->scale_to(one->spec().replicas.least());
    run_.driver.run_until(set_up_phase, run_.cluster.now() + RunDriver::step, all_started);
    for (const Deployment& one : deployments_) {
      for (const ApplicationReplica& replica : one.replicas()) {
        if (!run_.stopped()) checks_.check_start_time(replica);
      }
    }
  }
}

void ApplicationPhases::await_steady_work(bool sees_files) {
  const auto has_none = [](const Deployment& one) { return one.spec().steady.empty(); };
  if (std::ranges::all_of(deployments_, has_none) || traffic_.allows_stalls()) return;
  SteadyWatch watch{run_.cluster, deployments_, traffic_.activities(), sees_files};
  while (!run_.stopped() && run_.model.atlas.stranded().empty() && !traffic_.is_stalled()) {
    if (auto silences = watch.poll()) return traffic_.set_silences(*std::move(silences), watch.waived());
    for (Deployment& one : deployments_) {
      for (ApplicationReplica& replica : one.replicas()) checks_.check_recovery_time(replica, run_.driver);
    }
    run_.driver.run_until("applications resume", run_.cluster.now() + application_poll_interval, nullptr);
  }
}

void ApplicationPhases::stop_hung_replicas() {
  for (const TrafficSource& hung : traffic_.stalled_sources()) {
    for (Deployment& one : deployments_) {
      for (ApplicationReplica& replica : one.replicas()) {
        if (hung.replica.empty() ? hung.application != one.spec().name : hung.replica != replica.name()) continue;
        report_if_probe_missed_hang(replica, traffic_);
        replica.stop_with_stacks(run_.driver);
      }
    }
  }
}

bool ApplicationPhases::catch_up() {
  const Duration allowed = std::max(application_catch_up_limit, run_.cluster.scenario.run.heal);
  Instant limit = run_.cluster.now() + allowed;
  while (!run_.stopped()) {
    if (const auto& stranded = run_.model.atlas.stranded(); !stranded.empty()) {
      run_.hooks.add_unmet_requirement(
          fmt::format("the applications' results are not judged, because {} and {} may never recover; add a replace_broker or "
                      "remove_broker step",
                      stranded.begin()->second.cause, run_.model.history.partition(stranded.begin()->first).name()));
      is_behind_ = true;
      break;
    }
    const Instant now = run_.cluster.now();
    std::string recovering;
    for (Deployment& one : deployments_) {
      for (ApplicationReplica& replica : one.replicas()) {
        if (checks_.has_recovered(replica)) continue;
        checks_.check_recovery_time(replica, run_.driver);
        recovering = replica.name() + " has not recovered";
        if (one.spec().runs_to_completion()) limit = now + allowed;  // it has its own time limit
      }
    }
    const TrafficProgress progress = traffic_.progress();
    is_stalled_ = progress.is_stalled;
    if (recovering.empty() && (progress.is_caught_up || progress.is_stalled)) return progress.is_caught_up;
    if (now >= limit) {
      run_.hooks.add_unmet_requirement(
          fmt::format("the applications did not catch up within {}: {}; lower the load, or raise run.heal", show(allowed),
                      recovering.empty() ? progress.waits_for : recovering));
      is_behind_ = true;
      break;
    }
    run_.driver.run_until("applications catch up", now + application_poll_interval, nullptr);
  }
  return false;
}

bool ApplicationPhases::any_active(const Filter& filter) const {
  return std::ranges::any_of(deployments_, [&](const Deployment& one) { return one.is_active() && filter(one); });
}

void ApplicationPhases::stop(const Filter& filter) {
  if (run_.stopped()) return;
  std::vector<const Deployment*> stopping;
  Duration longest{};
  for (Deployment& one : deployments_) {
    if (!one.is_active() || !filter(one)) continue;
    run_.cluster.timeline.add(run_.cluster.now(), EntryKind::phase,
                              fmt::format("{} is stopped with {}", one.spec().name, one.spec().stop_signal));
    for (const ApplicationReplica& replica : one.replicas()) {
      if (replica.is_running()) checks_.survived(replica);
    }
    one.scale_to(0);
    stopping.push_back(&one);
    longest = std::max(longest, one.spec().stop_timeout);
  }
  run_.driver.run_until("applications stop", run_.cluster.now() + longest + RunDriver::step,
                        [&] { return std::ranges::none_of(stopping, &Deployment::is_active); });
  // Their last bytes are still in the network.
  if (!stopping.empty()) run_.driver.run_until("applications stop", run_.cluster.now() + RunDriver::step, nullptr);
}

// Sources of records stop first, or their last records would count as unprocessed.
void ApplicationPhases::drain() {
  const Filter without_kafka = [](const Deployment& one) { return !one.is_service() && !one.uses_kafka(); };
  const Filter producers = [](const Deployment& one) { return !one.is_service() && !one.consumes(); };
  bool is_caught_up = catch_up();
  for (const Filter& sources : {without_kafka, producers}) {
    const Filter others = [&](const Deployment& one) { return one.uses_kafka() && !sources(one); };
    if (!is_caught_up || !any_active(sources) || !any_active(others)) continue;
    // With a feed, such a program may instead pass on the results of a consumer, as an outbox relay does.
    const Scenario& scenario = run_.cluster.scenario;
    const auto may_read_outbox = [](const OutcomeSpec& one) { return !one.inputs.command.empty(); };
    if (!scenario.feeds.empty() || !scenario.http_feeds.empty() || std::ranges::any_of(scenario.outcomes, may_read_outbox))
      outcomes_.await_results();
    stop(sources);
    is_caught_up = catch_up();
  }
  if (is_caught_up) outcomes_.await_results();
  if (run_.stopped()) return;
  traffic_.end_measuring();
  if (is_stalled_ && !traffic_.allows_stalls()) stop_hung_replicas();
  stop([](const Deployment& one) { return !one.is_service(); });
}

void ApplicationPhases::run_check_commands() {
  if (is_stalled_ && !run_.stopped()) traffic_.judge();  // a check would only report the symptom
  for (Deployment& one : deployments_) {
    if (one.spec().check.empty()) continue;
    const FinishedCommand check = one.run_command(run_.driver, "check", one.spec().check);
    if (!run_.stopped()) checks_.check_finished(one.spec(), check);
  }
}

void ApplicationPhases::stop_services() {
  stop([](const Deployment& one) { return one.uses_kafka(); });
  stop([](const Deployment&) { return true; });
}

}  // namespace squall::scenarios
