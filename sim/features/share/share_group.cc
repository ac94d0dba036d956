#include "sim/features/share/share_group.h"

#include <algorithm>

#include "core/base/crc32c.h"
#include "sim/engine/cluster.h"
#include "sim/features/share/keys/share_keys.h"
#include "sim/model/cluster_model.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios::share {

std::uint32_t checksum_of(ByteView value) { return crc32c(value); }

ShareGroup::ShareGroup(Cluster& cluster, ClusterModel& model, CheckList& checks, ImpactMeter& impact, const WorkloadPlan& first)
    : cluster_{cluster},
      model_{model},
      checks_{checks},
      impact_{impact},
      first_{first},
      name_{first.other_group.value_or(GroupPlan{}).name} {}

const std::string& ShareGroup::dead_letter_topic() const { return first_.parts.get<ShareSpec>().dead_letters; }

bool ShareGroup::uses(std::string_view topic) const {
  return std::ranges::any_of(cluster_.plan.workloads, [&](const WorkloadPlan& one) {
    return one.other_group && one.other_group->name == name_ && one.uses(topic);
  });
}

std::optional<std::int64_t> ShareGroup::first_offset(const client::TopicPartition& partition) const {
  if (!first_.from_earliest) return std::nullopt;
  const PartitionHistory* const history = model_.history.find(partition.topic, partition.partition.value());
  return first_.reads_preload || history == nullptr ? 0 : history->preload().end();
}

ShareHistory& ShareGroup::history(const client::TopicPartition& partition) {
  if (const auto known = histories_.find(partition); known != histories_.end()) return known->second;
  const PartitionHistory& records =
      model_.history.partition(model_.history.partition_id(partition.topic, partition.partition.value()));
  const auto limit = parse_quantity(cluster_.plan.broker_value("group.share.delivery.count.limit").value_or("5"), Unit::count);
  const bool has_hidden_records = first_.client.reads_committed || cluster_.plan.may_be_compacted(partition.topic);
  const ShareHistory::Settings settings{name_, limit.value_or(5), first_offset(partition), has_hidden_records,
                                        [this](Instant from) { return model_.quiet.covers(from); }};
  return histories_.try_emplace(partition, checks_, records, settings, totals_).first->second;
}

void ShareGroup::acquired(const client::TopicPartition& partition, const Acquisition& acquisition) {
  const std::int64_t before = totals_.redelivered;
  history(partition).acquired(acquisition);
  impact_.consumer(first_).add_redelivered(totals_.redelivered - before);
}

void ShareGroup::report_progress(const client::TopicPartition& partition) {
  const ShareHistory& known = history(partition);
  if (const auto position = known.position()) impact_.consumer(first_).progressed(partition, *position, known.finished_ahead());
}

void ShareGroup::saw_start(const client::TopicPartition& partition, std::int64_t start) {
  const PartitionId id = model_.history.partition_id(partition.topic, partition.partition.value());
  const PartitionHistory& records = model_.history.partition(id);
  // Without server events, a deletion is known only at the end, when the log is read.
  const bool may_be_deleted = cluster_.inspector == nullptr && cluster_.plan.has_retention(partition.topic);
  history(partition).saw_start(
      start,
      may_be_deleted ? start : std::max({records.highest_log_start(), records.deletable_below(), impact_.log_start(id)}));
  report_progress(partition);
}

}  // namespace squall::scenarios::share
