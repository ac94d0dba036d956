#include "harness/runner/gauges.h"

#include <map>
#include <utility>

#include "harness/impact/meter.h"

namespace squall::scenarios {
namespace {

std::vector<std::string> topics_of(const Plan& plan) {
  std::vector<std::string> names;
  for (const TopicPlan& topic : plan.topics) names.push_back(topic.name);
  return names;
}

}  // namespace

Gauges::Gauges(RunContext& run, const GroupWatch& groups)
    : run_{run},
      groups_{groups},
      health_{topics_of(run.plan)},
      series_{run.now()},
      acknowledged_{run.checks.tally().records_acked} {}

void Gauges::sample() {
  const std::uint64_t acknowledged = run_.checks.tally().records_acked;
  const std::uint64_t more = acknowledged - std::exchange(acknowledged_, acknowledged);
  series_.tell("acknowledged", "", Joined::summed, static_cast<std::int64_t>(more), run_.now());
  look_at_partitions();
  if (groups_.has_groups()) series_.tell("rebalancing", "", Joined::highest, groups_.restless(), run_.now());
  run_.impact->sample(series_);
}

void Gauges::look_at_partitions() {
  std::vector<NodeId> up;
  for (const ServerNode& server : run_.servers) {
    if (run_.is_up(server) && server.serving) up.push_back(server.plan->id);
  }
  health_.look(run_.newest_image().get(), up, run_.now());
  series_.tell("without leader", "", Joined::highest, static_cast<std::int64_t>(health_.without_leader()), run_.now());
  series_.tell("under-replicated", "", Joined::highest, static_cast<std::int64_t>(health_.under_replicated()), run_.now());
}

}  // namespace squall::scenarios
