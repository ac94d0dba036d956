#include "sim/features/replication/resource_meter.h"

#include <algorithm>
#include <map>
#include <utility>

namespace squall::scenarios {
namespace {

void raise_peak(std::int64_t& peak, std::int64_t value) { peak = std::max(peak, value); }

void note_credits(std::vector<CreditUse>& uses, const MachineWork::Credits& bucket) {
  auto use = std::ranges::find(uses, bucket.name, &CreditUse::name);
  if (use == uses.end()) use = uses.insert(use, {std::string{bucket.name}, bucket.left_share});
  use->lowest_share = bucket.ran_out_at ? 0 : std::min(use->lowest_share, bucket.left_share);
  if (!use->ran_out) use->ran_out = bucket.ran_out_at;
}

}  // namespace

// Scaling divides the rate of churn, but keeps every long-lived producer. Those are assumed to write to all partitions.
ProducerStateSize real_producer_state(const Cluster& cluster, const ServerInspector& process) {
  const ProducerStateSize state = process.producer_state();
  const auto churns = [](const WorkloadPlan& one) { return one.churn_interval > Duration{} || one.fleet > 0; };
  if (cluster.plan.scale == 1 || std::ranges::none_of(cluster.plan.workloads, churns)) return state;
  std::map<std::string_view, std::int64_t> per_replica;
  for (const TopicPlan& topic : cluster.plan.topics) per_replica[topic.name] = cluster.healed ? 1 : 0;  // the run's own probe
  for (const WorkloadPlan& one : cluster.plan.workloads) {
    const bool has_id =
        (one.kind == WorkloadKind::produce && one.idempotence) || one.table || one.kind == WorkloadKind::transactions;
    if (has_id && !churns(one)) per_replica[one.topic] += static_cast<std::int64_t>(one.clients);
  }
  std::int64_t churned = state.entries;
  for (const ReplicaStatus& replica : process.replicas()) {
    if (const auto found = per_replica.find(replica.topic); found != per_replica.end()) churned -= found->second;
  }
  const std::int64_t entries = state.entries + std::max<std::int64_t>(0, churned) * (cluster.plan.scale - 1);
  return {state.replicas, entries, in_proportion(state.bytes, entries, state.entries)};
}

void DeviceLoad::sample(const MachineWork::Device& given, Instant now) {
  MachineWork::Device done = done_.back().work;
  const Duration queued = given.time - done.time;
  const Duration elapsed = now - done_.back().at;
  if (queued <= elapsed) {
    done = given;
  } else {
    done.bytes += in_proportion(given.bytes - done.bytes, elapsed.count(), queued.count());
    done.time += elapsed;
  }
  done_.push_back({now, done});
  while (now - done_[1].at >= window) done_.pop_front();
}

std::int64_t DeviceLoad::bytes_per_second(Duration least) const {
  return rate_per_second(done_.back().work.bytes - done_.front().work.bytes,
                         std::max(least, done_.back().at - done_.front().at));
}

std::int64_t DeviceLoad::busy_share(Duration least) const {
  return in_proportion(probability_certain, (done_.back().work.time - done_.front().work.time).count(),
                       std::max(least, done_.back().at - done_.front().at).count());
}

ResourceMeter::ResourceMeter(const Cluster& cluster)
    : cluster_{cluster}, begun_{cluster.now()}, next_load_{begun_}, next_sizes_{begun_} {
  for (const ServerNode& server : cluster.servers) {
    if (!server.plan->is_broker) continue;
    const MachineWork work = cluster.inspector->machine_work(server.node);
    brokers_.push_back(
        {server.node, {work.network_in, begun_}, {work.network_out, begun_}, {{}, begun_}, {}, work.cpu_per_core});
    for (const MachineWork::Device& disk : work.disks) brokers_.back().disks.emplace_back(disk, begun_);
    for (const Duration busy : work.disks_busy)
      brokers_.back().disks_busy.emplace_back(MachineWork::Device{.time = busy}, begun_);
    peaks_.push_back({.broker = server.plan->id.value()});
  }
}

bool ResourceMeter::sample(SeriesSet& series) {
  const Instant now = cluster_.now();
  if (now < next_load_) return false;
  next_load_ = now + std::chrono::seconds{1};
  measure_load(DeviceLoad::window);
  if (now >= next_sizes_) measure_sizes();
  constexpr std::int64_t percent = probability_certain / 100;
  constexpr std::int64_t charted_ids_min = 1'000;
  series.tell("cpu busy %", "", Joined::highest, latest_.cpu_busy_share / percent, now);
  series.tell("disk busy %", "", Joined::highest, latest_.disk_busy_share / percent, now);
  series.tell("network busy %", "", Joined::highest, latest_.network_busy_share / percent, now);
  if (latest_.producer_ids >= charted_ids_min) series.tell("producer ids", "", Joined::highest, latest_.producer_ids, now);
  return true;
}

void ResourceMeter::finish() {
  measure_load(std::min(DeviceLoad::window, cluster_.now() - begun_));
  measure_sizes();
}

void ResourceMeter::measure_load(Duration least) {
  const Instant now = cluster_.now();
  latest_.disk_busy_share = latest_.network_busy_share = latest_.cpu_busy_share = 0;
  for (std::size_t at = 0; at < brokers_.size(); ++at) {
    Broker& broker = brokers_[at];
    ResourcePeaks& peaks = peaks_[at];
    const MachineWork work = cluster_.inspector->machine_work(broker.node);
    const Duration cpu_before = std::exchange(broker.cpu_last_seen, work.cpu_per_core);
    broker.cpu_busy += work.cpu_per_core - (work.cpu_per_core >= cpu_before ? cpu_before : Duration{});
    broker.cpu.sample({.time = broker.cpu_busy}, now);
    broker.network_in.sample(work.network_in, now);
    broker.network_out.sample(work.network_out, now);
    raise_peak(peaks.network_in_bytes_per_second, broker.network_in.bytes_per_second(least));
    raise_peak(peaks.network_out_bytes_per_second, broker.network_out.bytes_per_second(least));
    peaks.network_bytes_per_second = std::max(peaks.network_in_bytes_per_second, peaks.network_out_bytes_per_second);
    const std::int64_t network_share = std::max(broker.network_in.busy_share(least), broker.network_out.busy_share(least));
    std::int64_t disk_share = 0;
    for (std::size_t disk = 0; disk < broker.disks.size(); ++disk) {
      broker.disks[disk].sample(work.disks.at(disk), now);
      raise_peak(peaks.disk_bytes_per_second, broker.disks[disk].bytes_per_second(least));
      broker.disks_busy.at(disk).sample({.time = work.disks_busy.at(disk)}, now);
      raise_peak(disk_share, broker.disks_busy[disk].busy_share(least));
    }
    for (const MachineWork::Credits& bucket : work.credits) note_credits(peaks.credits, bucket);
    for (ResourcePeaks* const into : {&peaks, &latest_}) {
      raise_peak(into->network_busy_share, network_share);
      raise_peak(into->disk_busy_share, disk_share);
      raise_peak(into->cpu_busy_share, broker.cpu.busy_share(least));
    }
  }
}

// This visits every replica and file, so it is rarer in a large cluster and in a long run.
void ResourceMeter::measure_sizes() {
  std::int64_t replicas = 0;
  latest_.producer_ids = 0;
  for (std::size_t at = 0; at < brokers_.size(); ++at) {
    ResourcePeaks& peaks = peaks_[at];
    std::int64_t bytes = 0;
    for (const DiskUse& disk : cluster_.inspector->disk_use(brokers_[at].node)) {
      bytes += disk.bytes;
      raise_peak(peaks.disk_space_share, in_proportion(probability_certain, disk.bytes, disk.capacity));
    }
    raise_peak(peaks.disk_bytes, bytes);
    const ServerInspector* const process = cluster_.inspector->server(brokers_[at].node);
    if (process == nullptr || !cluster_.target.has_process(brokers_[at].node)) continue;
    const ProducerStateSize state = real_producer_state(cluster_, *process);
    replicas += state.replicas;
    raise_peak(peaks.producer_ids, state.entries);
    raise_peak(peaks.producer_state_bytes, state.bytes);
    raise_peak(latest_.producer_ids, state.entries);
  }
  const Instant now = cluster_.now();
  next_sizes_ =
      now + std::max<Duration>({std::chrono::seconds{5}, replicas * std::chrono::milliseconds{1}, (now - begun_) / 200});
}

}  // namespace squall::scenarios
