#include "sim/runner/cluster_episodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "sim/engine/faults/episode_faults.h"
#include "sim/engine/server_recovery.h"
#include "sim/features/records/interim_read.h"
#include "sim/runner/features.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/verdict/phase_names.h"

namespace squall::scenarios {
namespace {

constexpr Duration cluster_trigger_limit = std::chrono::seconds{1};
constexpr Duration cluster_recovery_limit = std::chrono::seconds{60};

class ClusterEpisodes {
 public:
  explicit ClusterEpisodes(Features& features) : features_{features} {}

  void run() {
    const Instant end = cluster_.begun + cluster_.scenario.run.duration;
    for (std::int64_t number = 1;;) {
      faults_.start(number);
      while (!run_.stopped() && cluster_.now() < end && has_pending_faults()) step();
      number = episode_after(cluster_.plan, number);
      if (number == 0 || run_.stopped()) return;
      const Doubt doubt = cluster_.now() < end ? heal_and_check() : "the fault phase ended first";
      set_healed(false);
      if (run_.stopped()) return;
      if (doubt) return faults_.leave_out(number, *doubt);
      cluster_.timeline.add(cluster_.now(), EntryKind::phase, std::string{episode_checked_text});
    }
  }

 private:
  // The reason why no further episode may start.
  using Doubt = std::optional<std::string>;

  void step() { run_.driver.run_until(load_phase, cluster_.now() + RunDriver::step, nullptr); }

  // An operator step may need the heal to finish.
  [[nodiscard]] bool has_pending_faults() const {
    return std::ranges::any_of(run_.faults.statuses(), [this](const FaultStatus& one) {
      return one.state != FaultStatus::State::running && faults_.awaits(one);
    });
  }

  // While it is set, the workloads' clients behave well and report their progress.
  void set_healed(bool is_healed) {
    cluster_.healed = is_healed;
    for (const auto& client : cluster_.clients) client->goes_on = false;
  }

  Doubt await(Doubt (ClusterEpisodes::*find_doubt)()) {
    for (const Instant limit = cluster_.now() + cluster_recovery_limit;; step()) {
      Doubt doubt = (this->*find_doubt)();
      if (!doubt || run_.stopped() || cluster_.now() >= limit) return doubt;
    }
  }

  Doubt heal_and_check() {
    run_.faults.heal_all();
    if (Doubt doubt = await(&ClusterEpisodes::unfinished_step)) return doubt;
    cluster_.added_partitions.sample();
    set_healed(true);
    for (const PartitionId id : run_.model.partitions) ends_at_heal_[id] = run_.model.history.partition(id).end();
    if (Doubt doubt = await(&ClusterEpisodes::unrecovered_server)) return doubt;
    if (Doubt doubt = read_.run(cluster_recovery_limit)) return doubt;
    if (Doubt doubt = await(&ClusterEpisodes::unrecovered_client)) return doubt;
    // A follower that has stopped fetching leaves its ISR only after a write.
    if (Doubt doubt = await(&ClusterEpisodes::unrecovered_server)) return doubt;
    const std::size_t earlier_waivers = run_.checks.waivers().records().size();
    if (Doubt doubt = features_.servers.end_episode()) return doubt;
    if (Doubt doubt = await(&ClusterEpisodes::unrecovered_server)) return doubt;
    return lasting_waiver(earlier_waivers);
  }

  Doubt unfinished_step() { return run_.faults.steps().idle() ? Doubt{} : "an operator step did not finish"; }

  Doubt unrecovered_server() { return find_unrecovered_server(cluster_); }

  [[nodiscard]] bool has_group_caught_up(const WorkloadPlan& workload, const std::string& group) const {
    return std::ranges::all_of(ends_at_heal_, [&](const auto& entry) {
      const PartitionHistory& history = run_.model.history.partition(entry.first);
      const std::int64_t frontier = features_.groups.checks().delivered.frontier(group, entry.first);
      return !workload.uses(history.topic()) ||
             std::max(frontier, history.deletable_below()) >= std::min(entry.second, history.end());
    });
  }

  Doubt unrecovered_client() {
    Doubt doubt;
    for (const auto& client : cluster_.clients) {
      const WorkloadPlan& workload = cluster_.plan.workloads[client->workload];
      if (client->finished || cluster_.now() < cluster_.begun + workload.start) continue;
      if (workload.group ? has_group_caught_up(workload, workload.group->name) : client->behind && client->behind() == 0)
        client->goes_on = true;
      // A pipeline's member may own no partition, so one of them suffices.
      const auto stands_in = [&](const auto& other) { return other->workload == client->workload && other->goes_on; };
      const bool is_exempt = workload.kind == WorkloadKind::admin || workload.kind == WorkloadKind::znodes ||
                             (workload.transactions.is_pipeline() && std::ranges::any_of(cluster_.clients, stands_in));
      if (!client->goes_on && !is_exempt) doubt = fmt::format("{} of \"{}\" makes no progress", client->name, workload.name);
    }
    return features_.groups.watch().restless() > 0 ? "a group is not stable" : doubt;
  }

  // An admin workload deletes its topics, and creates others.
  [[nodiscard]] bool is_passing_topic(const std::string& topic) const {
    return !topic.empty() && !topic.starts_with("__") && std::ranges::count(cluster_.plan.topics, topic, &TopicPlan::name) == 0;
  }

  // A waiver that names its records or its transaction cannot cover later ones, unless new transactions still get one.
  [[nodiscard]] Doubt lasting_waiver(std::size_t earlier) const {
    if (run_.model.quiet.had_data_destroyed()) return "a fault has destroyed stored data or metadata";
    for (std::size_t index = 0; const WaiverRecord& waiver : run_.checks.waivers().records()) {
      const bool is_earlier = index++ < earlier;
      const StoredSubject& scope = waiver.scope;
      const bool is_bounded = scope.offsets.to != INT64_MAX || scope.sequences.to != INT64_MAX ||
                              (scope.transaction >= 0 && is_earlier) || is_passing_topic(scope.topic);
      if (waiver.rule->basis == WaiverBasis::fault && waiver.until > cluster_.now() && !is_bounded)
        return fmt::format("the waiver {} would cover it", waiver.rule->id);
    }
    return std::nullopt;
  }

  Features& features_;
  ClusterRun& run_ = features_.run;
  Cluster& cluster_ = run_.cluster;
  EpisodeFaults faults_{run_, cluster_trigger_limit};
  InterimRead read_{run_, features_.records.checks()};
  std::map<PartitionId, std::int64_t> ends_at_heal_;
};

}  // namespace

std::function<void()> cluster_episodes(Features& features) {
  const Plan& plan = features.run.cluster.plan;
  if (!plan.applications.empty() || !has_episodes(plan.faults)) return nullptr;
  return [episodes = std::make_shared<ClusterEpisodes>(features)] { episodes->run(); };
}

}  // namespace squall::scenarios
