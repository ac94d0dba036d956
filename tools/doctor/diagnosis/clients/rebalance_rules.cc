// Groups that rebalance more than deployments, scaling and scheduled runs explain.
#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/diagnosis/client_rules.h"
#include "tools/doctor/diagnosis/clients/backlog.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

// Short enough to hold only one deployment.
Points rebalance_points(const Timeline& time) {
  return time.last(std::clamp(time.seconds(time.after_earlier()), 120.0, 600.0));
}

// Replacing a member takes two eager rebalances, and up to four cooperative ones.
double routine_rebalances(const Timeline& time, const Signal& members, SeriesList clients) {
  const Points lately = rebalance_points(time);
  const double most = std::fmax(members.max(time.all()), 1);
  // A scheduled job leaves its group empty between runs.
  const bool is_job = members.min(lately) == 0 && members.share_at_least(1, lately) < 0.7;
  if (is_job) return std::max(2 * most + 2, 2.5 * most * time.seconds(lately) / 60);
  double replaced = 0;
  bool has_crash_loop = false;
  const auto by_client = by_label(clients, "client");
  for (const auto& [client, series] : by_client) {
    Signal present = time.max(series);
    for (std::size_t i = 0; i < present.values.size(); ++i) {
      if (is_known(members.values[i])) present.values[i] = or_zero(present.values[i]);
    }
    const auto stays =
        std::ranges::count_if(episodes_of(present, 1), [lately](Points stay) { return stay.end > lately.begin; });
    has_crash_loop = has_crash_loop || stays >= 4;
    if (stays > 0) replaced += (present.values[lately.begin] == 0 ? 0.5 : 0) + (present.latest() == 0 ? 0.5 : 0);
  }
  if (has_crash_loop) return 6;
  if (static_cast<double>(by_client.size()) < most) return 4 * most + 1;
  // Each member has its own client id. It keeps that if it restarts in place, which takes up to three rebalances.
  return std::max({4.0, 3 * members.median(lately) + 1, 4 * std::min(replaced, 1.5 * most) + 2});
}

// Members that exceed max.poll.interval.ms are evicted only once per interval, but their group gets nowhere.
bool rebalances_without_progress(const Timeline& time, const GroupView& group, const Backlog& backlog,
                                 const Signal& rebalances) {
  if (backlog.lagging.empty() || !backlog.since_ms) return false;
  const Points since{time.point_of(*backlog.since_ms) + 1, time.all().end};
  const double members = group.members.max({0, since.begin});
  const bool is_scaling_out = group.members.min(closing_points(time)) > members;
  return !is_scaling_out && rebalances.count_at_least(0.5, since) >= 3 && rebalances.sum(since) > members &&
         group.consumed_per_second.mean(time.recent()) < 0.7 * group.consumed_per_second.median({0, since.begin});
}

// Each rebalance waits for the session of a killed member to end, so a few of them can take up most of the time.
std::optional<Evidence> time_in_rebalances(const Timeline& time, std::vector<const Series*> states) {
  std::erase_if(states, [](const Series* one) { return !one->label("state").ends_with("Rebalance"); });
  const Points points = time.last(300);
  const double share = time.max(states).share_at_least(1, points);
  if (share < 0.7 || time.seconds(points) < 180) return std::nullopt;
  return Evidence{.text = fmt::format("It was rebalancing in {} of the latest scrapes.", percent_text(share)),
                  .metric = "squall_group_info",
                  .value = share};
}

// A deployment does not leave a busy partition unread for much longer than a session timeout.
bool was_halted(const Timeline& time, const GroupView& group) {
  const Points lately = rebalance_points(time);
  const auto stood_still = [&](const ConsumedPartition& one) {
    const Signal still = points_where(one.committed.changes(), [](double change) { return change == 0; });
    return still.max(time.earlier()) == 0 && still.sum(lately) * time.step_seconds() >= 55;
  };
  return group.lag_seconds.max(lately) >= 75 && std::ranges::any_of(group.partitions, stood_still);
}

bool has_more_rebalances(const Timeline& time, const Signal& rebalances, double routine) {
  const Points lately = rebalance_points(time);
  return rebalances.sum(lately) > routine && rebalances.count_at_least(0.5, lately) >= 3 &&
         rebalances.count_at_least(0.5, time.recent()) >= 2;
}

Candidate rebalance_storm(const Timeline& time, const Signal& rebalances, const char* metric, double members, Finding finding) {
  const Points lately = rebalance_points(time);
  const double count = or_zero(rebalances.sum(lately));
  finding.evidence = {
      {.text = fmt::format("At least {} rebalances began in {}{}.", number_text(count), duration_text(time.seconds(lately)),
                           is_known(members) ? ", with at most " + number_text(members) + " members" : ""),
       .metric = metric,
       .value = count,
       .reference = if_known(members)}};
  finding.remedy =
      "Find the member that keeps leaving in the coordinator's log. If it processes too slowly, raise "
      "max.poll.interval.ms or lower max.poll.records. If it restarts, set group.instance.id.";
  if (!finding.since_ms) finding.since_ms = time.onset(rebalances, 0.5);
  return {.finding = std::move(finding), .strength = count};
}

}  // namespace

Candidates find_rebalance_storms(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  auto counters = by_label(view.metrics.select("squall_group_rebalances_total"), "group");
  auto clients = by_label(view.metrics.select("squall_group_client_members"), "group");
  auto states = by_label(view.metrics.select("squall_group_info"), "group");
  double all_routine = 0;
  for (const auto& [name, backlog] : backlogs_of(view)) {
    const GroupView& group = view.groups.at(name);
    // Kafka has no count by group, but each change of the number of members takes a rebalance.
    const bool is_counted = counters.contains(name);
    const Signal rebalances = is_counted ? time.growth(counters[name])
                                         : points_where(group.members.changes(), [](double change) { return change != 0; });
    const double routine = routine_rebalances(time, group.members, clients[name]);
    const double members = group.members.max(time.all());
    all_routine += is_known(members) ? routine : 4 * static_cast<double>(group.partitions.size());
    const bool is_stuck = rebalances_without_progress(time, group, backlog, rebalances);
    // An autoscaler may add a member just before each scrape.
    const Signal joins = group.members.changes();
    const bool is_growing = joins.min(time.last(300)) >= 0 && joins.count_at_least(1, time.last(300)) >= 3;
    const std::optional<Evidence> waiting = is_growing ? std::nullopt : time_in_rebalances(time, states[name]);
    if (!is_stuck && !waiting &&
        !has_more_rebalances(time, rebalances,
                             was_halted(time, group) ? std::fmax(4, group.members.median(time.earlier())) : routine))
      continue;
    found.push_back(rebalance_storm(time, rebalances, is_counted ? "squall_group_rebalances_total" : "squall_group_members",
                                    members,
                                    {.subject = fmt::format("group:{}", name),
                                     .summary = fmt::format("Group {} rebalances again and again.", name),
                                     .since_ms = is_stuck ? backlog.since_ms : std::nullopt}));
    for (const ConsumedPartition* one : backlog.lagging) found.back().topics.push_back(one->key.first);
    if (waiting) found.back().finding.evidence.push_back(*waiting);
    if (is_known(group.lag_records.latest())) found.back().finding.evidence.push_back(group_lag_evidence(time, group));
  }
  const char* metric = "squall_broker_group_rebalances_total";
  const Signal all = time.growth(view.metrics.select(metric));
  if (found.empty() && counters.empty() && !view.groups.empty() && has_more_rebalances(time, all, all_routine)) {
    found.push_back(rebalance_storm(time, all, metric, unknown,
                                    {.subject = "cluster", .summary = "One or more groups rebalance again and again."}));
  }
  return found;
}

}  // namespace squall::doctor
