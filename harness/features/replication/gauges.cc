#include "harness/features/replication/gauges.h"

#include <map>
#include <utility>

#include "broker/config/config.h"
#include "harness/features/replication/cluster_bounds.h"
#include "harness/features/replication/resource_meter.h"
#include "harness/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

std::vector<std::string> topics_of(const Plan& plan) {
  std::vector<std::string> names;
  for (const TopicPlan& topic : plan.topics) names.push_back(topic.name);
  return names;
}

std::vector<std::size_t> min_isr_of_topics(const Plan& plan) {
  constexpr std::string_view key = "min.insync.replicas";
  std::vector<std::size_t> values;
  values.reserve(plan.topics.size());
  for (const TopicPlan& topic : plan.topics) {
    values.push_back(static_cast<std::size_t>(
        parse_quantity(plan.topic_value(topic.name, key, key).value_or("1"), Unit::count).value_or(1)));
  }
  return values;
}

Duration broker_session_timeout(const RunContext& run) {
  if (run.servers.empty()) return Duration::max();
  return run.servers.back().config->milliseconds(run.znodes_decide ? "zookeeper.session.timeout.ms"
                                                                   : "broker.session.timeout.ms");
}

}  // namespace

Gauges::Gauges(RunContext& run, const GroupWatch& groups)
    : run_{run},
      groups_{groups},
      health_{topics_of(run.plan), min_isr_of_topics(run.plan), broker_session_timeout(run)},
      series_{run.now()},
      acknowledged_{run.checks.tally().records_acked} {
  if (run.inspector != nullptr && run.plan.has_brokers()) {
    rebuilds_ = std::make_unique<RebuildMeter>(run);
    resources_ = std::make_unique<ResourceMeter>(run);
  }
  run.impact->measure_cluster_with([this] { return finished_ ? *finished_ : measure_last(); });
}

Gauges::~Gauges() = default;

void Gauges::finish() {
  finished_ = measure_last();
  check_resource_bounds(run_, finished_->resources);
}

ClusterImpact Gauges::measure_last() {
  ClusterImpact cluster;
  if (has_seen_metadata_ && !run_.plan.topics.empty()) cluster.replication = health_.times();
  if (rebuilds_ == nullptr) return cluster;
  if (run_.inspector != nullptr) {  // null after a failed assert
    rebuilds_->measure();
    resources_->finish();
  }
  cluster.rebuilds = rebuilds_->rebuilds();
  cluster.resources = resources_->peaks();
  return cluster;
}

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
  auto image = run_.newest_image();
  has_seen_metadata_ = has_seen_metadata_ || image != nullptr;
  health_.look(image.get(), up, run_.now());
  series_.tell("without leader", "", Joined::highest, static_cast<std::int64_t>(health_.without_leader()), run_.now());
  series_.tell("under-replicated", "", Joined::highest, static_cast<std::int64_t>(health_.under_replicated()), run_.now());
  series_.tell("below min ISR", "", Joined::highest, static_cast<std::int64_t>(health_.below_min_isr()), run_.now());
  series_.tell("without preferred leader", "", Joined::highest, static_cast<std::int64_t>(health_.without_preferred_leader()),
               run_.now());
  if (finished_) return;
  has_undecided_bound_ = check_replication_bounds(run_, health_);
  if (rebuilds_ == nullptr) return;
  rebuilds_->sample(std::move(image), series_);
  if (check_rebuild_bound(run_, *rebuilds_)) has_undecided_bound_ = true;
  if (resources_->sample(series_)) check_resource_bounds(run_, resources_->peaks());
}

}  // namespace squall::scenarios
