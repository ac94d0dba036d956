#include "broker/control/log_reporter.h"

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "broker/config/config.h"
#include "broker/partition/partition_table.h"
#include "core/log/damage/damage.h"
#include "core/log/damage/damaged_start.h"
#include "core/log/recovery/committed_end.h"
#include "raft/controller/log_ranking.h"
#include "raft/metadata/unclean_recovery.h"

namespace squall::broker {
namespace {

// Limits a heartbeat to 250 kB, and the elections that it waits for.
constexpr std::size_t logs_per_heartbeat_max = 1'000;

bool needs_log_report(const raft::MetadataImage& image, raft::PartitionKey key, NodeId self) {
  const raft::PartitionImage& state = *image.find(key);
  return state.replicas.contains(self) && raft::awaits_log_comparison(image, state);
}

raft::ReplicaLog log_report_of(const Partition& partition, LeaderEpoch epoch) {
  raft::ReplicaLog report;
  report.topic_id = partition.topic_id();
  report.partition_index = partition.name().partition.value();
  report.leader_epoch = epoch.value();
  report.is_damaged = true;
  if (!partition.online()) return report;
  const log::Log& log = partition.log();
  const auto damage = log::damage_of(log);
  if (damage && damage->lacks_end(log.log_end_offset())) return report;
  report.is_damaged = !log::is_intact_after_start(log);
  report.log_end = log.log_end_offset().value();
  report.high_watermark = log::known_committed_end(log).value();
  const std::vector<log::EpochStart> epochs = log.leader_epochs();
  for (const log::EpochStart& entry : std::span{epochs}.last(std::min(epochs.size(), raft::reported_epochs_max))) {
    report.epochs.push_back({.epoch = entry.epoch.value(), .start = entry.start.value()});
  }
  return report;
}

}  // namespace

Duration unclean_recovery_timeout(const BrokerConfig& config) {
  const auto timeout_ms = config.optional_integer("squall.unclean.recovery.timeout.ms");
  return timeout_ms ? Duration{std::chrono::milliseconds{*timeout_ms}} : 2 * config.milliseconds("broker.session.timeout.ms");
}

bool LogReporter::partitions_changed(const raft::MetadataImage& image, NodeId self) {
  const std::size_t before = std::exchange(waiting_, 0);
  image.index.for_each(raft::PartitionRole::leads, no_node, [&](raft::PartitionKey key) {
    if (needs_log_report(image, key, self)) ++waiting_;
  });
  return waiting_ > 0 && waiting_ != before;
}

void LogReporter::add_logs(const raft::MetadataImage& image, const PartitionTable& table,
                           protocol::BrokerHeartbeatRequest& request) {
  const std::optional<raft::PartitionKey> first = std::exchange(resume_at_, std::nullopt);
  image.index.for_each(raft::PartitionRole::leads, no_node, [&](raft::PartitionKey key) {
    if (resume_at_ || key < first || !needs_log_report(image, key, NodeId{request.broker_id})) return;
    const PartitionRef& partition = table.find(key.topic, key.partition);
    const LeaderEpoch epoch = image.find(key)->leader_epoch;
    // A log can change until its replica has entered the leaderless epoch.
    if (partition == nullptr || (partition->online() && partition->leader_epoch() != epoch)) return;
    if (request.replica_logs.size() == logs_per_heartbeat_max) {
      resume_at_ = key;
      return;
    }
    request.replica_logs.push_back(log_report_of(*partition, epoch));
    partition->note_log_reported();
  });
}

bool LogReporter::heartbeat_succeeded(const protocol::BrokerHeartbeatRequest& request,
                                      const protocol::BrokerHeartbeatResponse& response) {
  // The heartbeat that unfences a broker ends no comparison.
  const bool was_unfenced = std::exchange(is_fenced_, response.is_fenced) && !response.is_fenced;
  if (was_unfenced) resume_at_.reset();
  return !request.replica_logs.empty() && (was_unfenced || resume_at_.has_value());
}

}  // namespace squall::broker
