#include "sim/features/applications/episode_sequence.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "sim/features/applications/episode_progress.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

// The length of a run of `squall test` without faults, on whose input a check command may count.
constexpr Duration episodes_duration_min = std::chrono::seconds{20};
// Longer than a default group session, and than Kafka Connect's commit interval.
constexpr Duration episode_trigger_limit = std::chrono::seconds{90};
constexpr Duration episode_stage_limit = std::chrono::minutes{2};
constexpr Duration episode_results_limit = std::chrono::seconds{15};
// The feeds have their full rate for this long before and after an injection.
constexpr Duration episode_busy_time = std::chrono::seconds{2};

constexpr std::string_view episode_end_text = "the applications have recovered";

}  // namespace

EpisodeSequence::EpisodeSequence(ClusterRun& run, Deployments& deployments, TrafficWatch& traffic, Outcomes& outcomes,
                                 Feeds& feeds)
    : run_{run},
      deployments_{deployments},
      traffic_{traffic},
      outcomes_{outcomes},
      feeds_{feeds},
      faults_{run, episode_trigger_limit} {
  if (!has_episodes(cluster_.plan.faults)) return;
  run.hooks.on(RunStage::started, [this] { start(1); });
  run.hooks.on(RunStage::load_ended, [this] {
    const bool awaits_first_fault =
        stage_ == Stage::faults && faults_.number() > std::max<std::int64_t>(1, faults_.last_injected());
    const std::int64_t next = awaits_first_fault ? faults_.number() : episode_after(cluster_.plan, faults_.number());
    if (next == 0) return;
    faults_.leave_out(next, is_over_ ? "the applications did not recover in time" : "the fault phase ended first");
  });
  run.hooks.on_sample([this] { sample(); }, Turn::late);
}

void EpisodeSequence::enter(Stage stage) {
  stage_ = stage;
  stage_start_ = next_poll_ = cluster_.now();
}

void EpisodeSequence::start(std::int64_t number) {
  waiting_rate_ = 0;
  // An episode must not wait for the backoff that the earlier ones have built up.
  for (Deployment& deployment : deployments_) {
    for (ApplicationReplica& replica : deployment.replicas()) replica.forget_restarts();
  }
  enter(Stage::faults);
  faults_.start(number);
  for (const FaultSpec& fault : cluster_.plan.faults) {
    if (episode_of(fault) == number) waiting_rate_ = std::max(waiting_rate_, episode_setting(fault, "waiting_rate"));
  }
}

void EpisodeSequence::sample() {
  if (!run_.under_faults || run_.stopped()) return;
  const Instant now = cluster_.now();
  const bool is_fault_near = stage_ == Stage::faults && await_faults();
  if (stage_ != Stage::faults && stage_ != Stage::nothing && now >= next_poll_) await_recovery();
  if (now - cluster_.begun < episodes_duration_min) return;
  if (waiting_rate_ > 0 && !is_fault_near && now - faults_.injected_at() >= episode_busy_time)
    feeds_.slow_down(waiting_rate_, RunDriver::step);
  is_over_ = stage_ == Stage::nothing;
}

bool EpisodeSequence::await_faults() {
  const Instant now = cluster_.now();
  bool goes_on = false;
  bool is_fault_near = false;
  for (const FaultStatus& status : run_.faults.statuses()) {
    const FaultSpec& fault = *status.spec;
    if (!faults_.awaits(status)) continue;
    const bool is_scheduled = status.state == FaultStatus::State::scheduled;
    goes_on = true;
    if (is_scheduled && now - stage_start_ + episode_busy_time >= Duration{fault.at.least()}) is_fault_near = true;
  }
  if (goes_on) return is_fault_near;
  const bool are_healed = std::ranges::all_of(cluster_.plan.faults, [this](const FaultSpec& fault) {
    return episode_of(fault) != faults_.number() || run_.faults.heal_one(fault.name).has_value();
  });
  enter(are_healed ? Stage::cluster : Stage::nothing);
  return false;
}

bool EpisodeSequence::are_replicas_ready() const {
  return std::ranges::all_of(deployments_, [](const Deployment& deployment) {
    return std::ranges::all_of(deployment.replicas(), [](const auto& one) { return one.is_ready() || !one.is_active(); });
  });
}

bool EpisodeSequence::keeps_failing() const {
  constexpr std::int64_t failures_max = 3;
  const auto has_failed = [this](const ProgramRun& one) {
    return one.started >= stage_start_ &&
           (one.is_stopped_by_probe || (one.end == ProgramRun::End::exited && !is_clean_exit(one.exit)));
  };
  return std::ranges::any_of(deployments_, [&](const Deployment& deployment) {
    return std::ranges::any_of(deployment.replicas(), [&](const ApplicationReplica& one) {
      return std::ranges::count_if(one.runs(), has_failed) >= failures_max;
    });
  });
}

void EpisodeSequence::await_recovery() {
  const Instant now = cluster_.now();
  next_poll_ = now + 3 * RunDriver::step;
  // Steady work has its own time limit.
  const bool is_late = (stage_ != Stage::steady_work || traffic_.allows_stalls()) && now - stage_start_ >= episode_stage_limit;
  if (is_late || keeps_failing() || traffic_.is_stalled()) return enter(Stage::nothing);
  if (stage_ == Stage::cluster && traffic_.is_cluster_in_sync()) {
    steady_.emplace(cluster_, deployments_, traffic_.activities(), cluster_.scenario.run.time != "real");
    enter(Stage::steady_work);
  }
  if (stage_ == Stage::steady_work && steady_) {
    std::optional<std::vector<Silence>> silences = steady_->poll();
    if (!silences) return;
    // Without steady work no time has passed, and only input from after the faults shows a recovery.
    inputs_until_ = now - stage_start_ < episode_busy_time ? now + episode_busy_time : now - episode_busy_time;
    enter(silences->empty() ? Stage::backlog : Stage::nothing);
    // A fault outside the episodes may still hold up the work.
    const bool is_healed = std::ranges::all_of(cluster_.plan.faults, [](const FaultSpec& one) { return episode_of(one) > 0; });
    if (is_healed && !traffic_.allows_stalls()) traffic_.set_silences(*std::move(silences), {});
  }
  if (stage_ == Stage::backlog && now >= inputs_until_ && are_replicas_ready() && traffic_.has_finished_input(inputs_until_))
    enter(Stage::results);
  if (stage_ == Stage::results) await_results();
}

void EpisodeSequence::await_results() {
  const Instant now = cluster_.now();
  if (traffic_.would_fail()) return enter(Stage::nothing);
  if (outcomes_.would_fail(inputs_until_)) {
    next_poll_ = now + episode_results_limit / 3;
    if (now - stage_start_ >= episode_results_limit) enter(Stage::nothing);
    return;
  }
  cluster_.timeline.add(now, EntryKind::phase, std::string{episode_end_text});
  const std::int64_t next = episode_after(cluster_.plan, faults_.number());
  next == 0 ? enter(Stage::nothing) : start(next);
}

EpisodeProgress run_episodes(ClusterRun& run, const std::function<bool()>& should_end) {
  const Cluster& cluster = run.cluster;
  const auto progress = std::make_shared<EpisodeProgress>();
  run.hooks.on_sample([&cluster, progress, should_end] {
    // A correct consumer may notice added partitions only through the restart that follows them.
    const auto& faults = cluster.target.fault_statistics().entries();
    const bool needs_next_fault = !faults.empty() && faults.back().kind == fault_info(FaultKind::add_partitions).name;
    progress->was_cut_short = !needs_next_fault && cluster.now() - cluster.begun >= episodes_duration_min && should_end();
  });
  run.driver.run_until(load_phase, cluster.begun + cluster.scenario.run.duration,
                       [&] { return progress->was_cut_short || run.is_load_over(); });
  progress->duration = cluster.now() - cluster.begun;
  if (run.stopped() || !progress->was_cut_short)
    progress->duration = std::min<Duration>(
        std::chrono::floor<std::chrono::seconds>(progress->duration) + std::chrono::seconds{1}, cluster.scenario.run.duration);
  for (const TimelineEntry& entry : cluster.timeline.entries()) {
    if (entry.kind != EntryKind::phase) continue;
    const std::int64_t next = episode_after(cluster.plan, progress->started);
    if (entry.text == episode_start_text(next)) progress->started = next;
    if (entry.text == episode_end_text) progress->recovered = progress->started;
  }
  return *progress;
}

}  // namespace squall::scenarios
