#include "sim/engine/quiet_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "raft/metadata/metadata_image.h"
#include "sim/engine/allowances.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {
namespace {

bool has_full_isr_everywhere(const raft::MetadataImage& image) {
  for (const auto& [name, topic] : image.topics) {
    for (std::size_t index = 0; index < topic->partitions.size(); ++index) {
      const raft::PartitionImage& partition = topic->partitions[index];
      if (partition.leader == no_node || partition.in_sync_replicas.size() < partition.replicas.size()) return false;
    }
  }
  return true;
}

bool is_process_stop(std::string_view kind) {
  return std::ranges::any_of(std::array{FaultKind::crash, FaultKind::restart, FaultKind::kill_client, FaultKind::power_cut},
                             [&](FaultKind one) { return fault_info(one).name == kind; });
}

std::int64_t stored_and_offered_bytes(const Cluster& cluster, const ServerNode& server) {
  std::int64_t bytes = 0;
  for (const DiskUse& disk : cluster.inspector->disk_use(server.node)) bytes += disk.bytes;
  const Duration elapsed = std::min(cluster.now() - cluster.begun, cluster.scenario.run.duration);
  for (const WorkloadPlan& one : cluster.plan.workloads) {
    if (one.interval_ns == 0) continue;
    const Duration sending = std::max(std::min(elapsed, one.stop.value_or(elapsed)) - one.start, Duration{});
    const std::int64_t records =
        std::min<std::int64_t>(sending.count() / one.interval_ns, one.records > 0 ? one.records : INT64_MAX);
    bytes += records * static_cast<std::int64_t>(one.clients) * one.record_size_max * cluster.plan.scale;
  }
  return bytes;
}

}  // namespace

QuietWatch::QuietWatch(Cluster& cluster, QuietPeriods& quiet, std::function<bool()> operator_busy)
    : cluster_{cluster}, quiet_{quiet}, operator_busy_{std::move(operator_busy)} {
  quiet_.set_probe([this] { return is_operating() || cluster_.target.fault_statistics().injected() != effects_.size(); });
}

void QuietWatch::follow_settings() {
  const std::pair load{
      std::ranges::count_if(cluster_.plan.workloads, [this](const WorkloadPlan& one) { return has_started(cluster_, one); }),
      load_.second || quiet_.had_fault(FaultKind::page_cache) || has_reconfigured(cluster_)};
  if (std::exchange(load_, load) == load && configs_ &&
      std::ranges::equal(*configs_, cluster_.servers, {}, {}, &ServerNode::config))
    return;
  if (!configs_) costs_ = cluster_.target.hardware_costs();
  configs_.emplace();
  for (const ServerNode& server : cluster_.servers) configs_->push_back(server.config);
  if (costs_ && cluster_.inspector != nullptr) quiet_.set_allowances(allowances_of(cluster_, *costs_, load.second));
}

// A fault is active at least when it is injected and whenever it has an effect.
void QuietWatch::follow_fault_statistics() {
  const std::vector<FaultEntry>& faults = cluster_.target.fault_statistics().entries();
  for (std::size_t at = 0; at < faults.size(); ++at) {
    const bool is_new = at == effects_.size();
    if (is_new) effects_.push_back(0);
    if (std::exchange(effects_[at], faults[at].effects) == faults[at].effects && !is_new) continue;
    quiet_.disturb(cluster_.now(), !is_process_stop(faults[at].kind));
  }
}

void QuietWatch::follow_load() {
  if (!costs_ || cluster_.inspector == nullptr) return;
  const Instant now = cluster_.now();
  const std::int64_t bytes_per_second_min = std::min<std::int64_t>(1'000'000, costs_->bytes_per_second / 4);
  saturation_.resize(cluster_.servers.size());
  for (std::size_t at = 0; at < saturation_.size(); ++at) {
    const ServerNode& server = cluster_.servers[at];
    const auto load = saturation_[at].sample(now, cluster_.inspector->machine_work(server.node), bytes_per_second_min,
                                             [&] { return stored_and_offered_bytes(cluster_, server); });
    if (!load.busy_device.empty()) cluster_.saturated_at = now;
    if (load.is_busy) cluster_.busy_at = now;
    if (load.busy_device == "disk" && !server.serving) quiet_.disturb(now, false);  // it is still recovering its logs
    if (!load.is_traffic) continue;
    congested_until_ = now + quiet_.allowances().settle;
    quiet_.disturb(now, true);
    if (quiet_.congestion().empty())
      quiet_.set_congestion(
          fmt::format("traffic kept the {} of {} busy for half of a 100 ms sample", load.busy_device, server.name));
  }
  if (now < congested_until_ || quiet_.congestion().empty()) return;
  quiet_.set_congestion("");
  quiet_.set_allowances(allowances_of(cluster_, *costs_, load_.second));
}

bool QuietWatch::is_healthy() const {
  for (const EnsembleNode& server : cluster_.ensemble) {
    if (!cluster_.is_up(server) || !cluster_.inspect(server)->status().serves) return false;
  }
  if (!cluster_.plan.has_brokers()) return true;
  const auto image = cluster_.newest_image();
  if (image == nullptr || !has_full_isr_everywhere(*image) || !cluster_.has_active_controller()) return false;
  const NodeId controller = cluster_.view().active_controller();
  for (const ServerNode& server : cluster_.servers) {
    if (server.absent) continue;
    const ServerInspector* process = cluster_.inspect(server);
    if (process == nullptr || !server.serving || server.dir_failed || !cluster_.is_up(server)) return false;
    if (server.plan->is_broker && !image->is_active(server.plan->id)) return false;
    if (!cluster_.znodes_decide && process->quorum_leader() != controller) return false;
  }
  return true;
}

// A Produce with acks=0 never gets a response, and a member may wait for its group for minutes.
bool QuietWatch::is_drained() const {
  return std::ranges::none_of(cluster_.inspector->open_requests(), [&](const OpenRequest& request) {
    const bool may_stay_open = request.api == "Produce" || request.api == "JoinGroup" || request.api == "SyncGroup";
    const bool exempt = may_stay_open && request.stage == OpenRequest::Stage::unanswered;
    return request.sent <= quiet_.disturbed_until() && !exempt;
  });
}

void QuietWatch::sample() {
  follow_settings();
  follow_fault_statistics();
  follow_load();
  if (is_operating()) quiet_.disturb(cluster_.now(), true);
  if (quiet_.in_aftermath(cluster_.now())) quiet_.sample(cluster_.now(), is_healthy(), is_drained());
}

}  // namespace squall::scenarios
