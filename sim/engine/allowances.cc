#include "sim/engine/allowances.h"

#include <algorithm>

#include "broker/config/config.h"
#include "sim/scenario/plan/ensemble_config.h"

namespace squall::scenarios {
namespace {

constexpr Duration one_second = std::chrono::seconds{1};
constexpr Duration response_floor = std::chrono::milliseconds{50};
constexpr Duration fixed_backoff_max = std::chrono::milliseconds{1'200};  // of clients, and of a broker's heartbeats
constexpr std::int64_t partitions_judged_max = 10'000;
// Steps in sequence that each cost a sync and a round trip: for any request, and for each replica that it may wait behind.
constexpr std::int64_t steps_per_request = 30;
constexpr std::int64_t steps_per_partition = 6;
constexpr std::int64_t steps_per_admin_operation = 30;
constexpr std::int64_t syncs_per_segment_roll = 8;
constexpr std::int64_t default_segment_bytes = std::int64_t{1} << 30;
constexpr std::int64_t default_segment_ms = 604'800'000;

std::int64_t partitions_in(const Cluster& cluster) {
  std::int64_t partitions = 0;
  for (const TopicPlan& topic : cluster.plan.topics) partitions += topic.partitions;
  bool has_groups = false;
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    if (workload.kind == WorkloadKind::admin) partitions += 4 * workload.topics * static_cast<std::int64_t>(workload.clients);
    has_groups = has_groups || workload.any_group() || workload.transactions.is_pipeline() ||
                 std::ranges::count(workload.operations, AdminOperation::test_groups) > 0;
  }
  if (has_groups && !cluster.servers.empty())
    partitions += cluster.servers.front().config->integer("offsets.topic.num.partitions");
  if (cluster.plan.uses_transaction_coordinator()) partitions += cluster.plan.transaction_state_partitions();
  return partitions;
}

std::int64_t topic_number(const Plan& plan, const WorkloadPlan& workload, std::string_view key, std::string_view broker_key,
                          std::int64_t fallback) {
  const auto text = plan.topic_value(workload.topic, key, broker_key);
  return text ? std::max<std::int64_t>(1, parse_quantity(*text, Unit::count).value_or(fallback)) : fallback;
}

// Whether each record may cost a disk request.
bool is_disk_bound(const Plan& plan, const WorkloadPlan& workload) {
  return plan.page_cache || plan.topic_value(workload.topic, "flush.messages", "log.flush.interval.messages") ||
         plan.topic_value(workload.topic, "flush.ms", "log.flush.interval.ms");
}

// The shortest time between two operations of the whole workload. Zero: it is not limited.
Duration shortest_interval(const Cluster& cluster, const WorkloadPlan& workload) {
  Duration interval{workload.interval_ns};
  if (workload.schedule) {
    constexpr std::int64_t samples = 256;
    for (std::int64_t at = 0; at < samples; ++at) {
      interval = std::min(interval, workload.schedule->interval_at(cluster.scenario.run.duration / samples * at));
    }
  }
  return interval / static_cast<std::int64_t>(std::max<std::size_t>(workload.clients, 1));
}

// The time for which one operation occupies the busiest node, if that node has a replica of everything.
Duration operation_cost(const Cluster& cluster, const WorkloadPlan& workload, const HardwareCosts& costs,
                        bool may_be_disk_bound) {
  if (workload.kind == WorkloadKind::admin) return steps_per_admin_operation * (costs.disk_sync + costs.cpu_partition);
  if (workload.kind == WorkloadKind::znodes) return costs.disk_sync + 4 * costs.cpu_request;
  const std::int64_t copies = cluster.plan.replication_of(workload.topic) + std::ssize(cluster.plan.workloads);
  const std::int64_t bytes = workload.record_size_max + 100;
  const Duration transfer = one_second * bytes / costs.bytes_per_second;
  const std::int64_t segment_bytes =
      topic_number(cluster.plan, workload, "segment.bytes", "log.segment.bytes", default_segment_bytes);
  const std::int64_t segment_ms = topic_number(cluster.plan, workload, "segment.ms", "log.roll.ms", default_segment_ms);
  const std::int64_t records_in_time = segment_ms < default_segment_ms && workload.interval_ns > 0
                                           ? segment_ms * 1'000'000 / workload.interval_ns / partitions_in(cluster)
                                           : segment_bytes;
  const std::int64_t records_per_segment = std::max<std::int64_t>(1, std::min(segment_bytes / bytes, records_in_time));
  const Duration in_window = costs.round_trip * bytes / smallest_socket_buffer(cluster);
  return std::max(in_window, copies * (costs.cpu_request + costs.cpu_record + transfer)) +
         syncs_per_segment_roll * costs.disk_sync / records_per_segment +
         (may_be_disk_bound || is_disk_bound(cluster.plan, workload) ? 2 * costs.disk_sync : Duration{});
}

// The workloads and the servers' own periodic writes may use half of the busiest node.
void set_load_budget(Allowances& bounds, const Cluster& cluster, const HardwareCosts& costs, bool may_be_disk_bound) {
  constexpr std::int64_t whole = 1'000'000;
  std::int64_t used = 0;
  const auto add = [&](Duration cost, Duration interval) {
    used += cost >= interval ? whole : cost.count() * 1'000 / std::max<std::int64_t>(1, interval.count() / 1'000);
  };
  for (const std::string_view key :
       {"metadata.max.idle.interval.ms", "replica.high.watermark.checkpoint.interval.ms",
        "log.flush.offset.checkpoint.interval.ms", "log.flush.start.offset.checkpoint.interval.ms"}) {
    if (const Duration period = shortest_setting(cluster, key); period > Duration{}) add(3 * costs.disk_sync, period);
  }
  bounds.spare_permille = (whole / 2 - used) / 1'000;
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    // Each record of a transaction may need a state record and a marker too.
    const std::int64_t writes = workload.kind == WorkloadKind::transactions
                                    ? 3 * std::min<std::int64_t>(workload.transactions.size.greatest(), 100'000) + 4
                                    : 1;
    Duration& cost = bounds.operation_costs.emplace_back();
    if (workload.kind == WorkloadKind::consume) continue;
    cost = writes * operation_cost(cluster, workload, costs, may_be_disk_bound);
    if (has_started(cluster, workload)) add(cost, shortest_interval(cluster, workload));
  }
  if (used < whole / 2) bounds.operation_costs.clear();
}

// A timeout that may expire in a healthy cluster. Empty if there is none.
std::string_view tight_timeout_of(const Cluster& cluster, const Allowances& bounds, const EnsembleTimers& ensemble) {
  if (cluster.plan.ensemble > 0) {
    const bool sessions_fit = ensemble.session_shortest * 2 / 3 > ensemble.tick / 2 + 2 * bounds.response;
    if (!sessions_fit) return "the ZooKeeper session timeout";
    if (ensemble.sync_limit <= ensemble.tick + bounds.response) return "syncLimit";
  }
  if (!cluster.plan.has_brokers()) return {};
  const Duration fetch_wait = longest_setting(cluster, "replica.fetch.wait.max.ms");
  const Duration heartbeat = longest_setting(cluster, "broker.heartbeat.interval.ms");
  for (const auto& [key, needed] :
       {std::pair{"broker.session.timeout.ms", std::max(heartbeat, bounds.response) + bounds.response},
        {"controller.quorum.fetch.timeout.ms", bounds.response * 3 / 2},
        {"controller.quorum.request.timeout.ms", bounds.response},
        {"replica.socket.timeout.ms", fetch_wait + bounds.response},
        {"connections.max.idle.ms", std::max({fetch_wait, heartbeat, one_second}) + bounds.response}}) {
    if (shortest_setting(cluster, key) <= needed) return key;
  }
  return {};
}

}  // namespace

std::int64_t smallest_socket_buffer(const Cluster& cluster) {
  std::int64_t smallest = 4 << 20;  // a buffer that the kernel tunes
  const auto consider = [&](std::int64_t bytes) { smallest = bytes > 0 ? std::min(smallest, bytes) : smallest; };
  for (const ServerNode& server : cluster.servers) {
    for (const char* key : {"socket.send.buffer.bytes", "socket.receive.buffer.bytes", "replica.socket.receive.buffer.bytes"})
      consider(server.config->integer(key));
  }
  for (const WorkloadPlan& workload : cluster.plan.workloads)
    consider(workload.kind == WorkloadKind::produce ? workload.client.send_buffer : workload.client.receive_buffer);
  return smallest;
}

bool has_reconfigured(const Cluster& cluster) {
  return std::ranges::any_of(cluster.plan.faults, [&](const FaultSpec& fault) {
    return !fault.step.config.empty() &&
           std::ranges::count(cluster.target.fault_statistics().entries(), fault_info(fault.kind).name, &FaultEntry::kind) > 0;
  });
}

Duration longest_setting(const Cluster& cluster, std::string_view key) {
  constexpr std::int64_t day_ms = 86'400'000;  // keeps sums far from overflow
  std::int64_t longest = 0;
  for (const ServerNode& server : cluster.servers) longest = std::max(longest, server.config->integer(key));
  return std::chrono::milliseconds{std::min(longest, day_ms)};
}

Duration shortest_setting(const Cluster& cluster, std::string_view key) {
  std::int64_t shortest = to_ms(longest_setting(cluster, key));
  for (const ServerNode& server : cluster.servers) shortest = std::min(shortest, server.config->integer(key));
  return std::chrono::milliseconds{shortest};
}

EnsembleTimers ensemble_timers(const Cluster& cluster) {
  if (cluster.plan.ensemble == 0) return {};
  const auto config = ensemble_config(cluster.scenario, cluster.plan, 1);
  if (!config) return {};
  EnsembleTimers timers{.tick = config->tick_time,
                        .sync_limit = config->tick_time * config->sync_limit,
                        .init_limit = config->tick_time * config->init_limit,
                        .session_shortest = config->timeout_max(),
                        .session_longest = {}};
  const auto add = [&](Duration wanted) {
    const Duration negotiated = std::min(std::max(wanted, config->timeout_min()), config->timeout_max());
    timers.session_shortest = std::min(timers.session_shortest, negotiated);
    timers.session_longest = std::max(timers.session_longest, negotiated);
  };
  for (const ServerNode& server : cluster.servers) add(server.config->milliseconds("zookeeper.session.timeout.ms"));
  for (const WorkloadPlan& workload : cluster.plan.workloads) {
    if (workload.kind == WorkloadKind::znodes) add(workload.session_timeout);
  }
  return timers;
}

Allowances allowances_of(const Cluster& cluster, const HardwareCosts& costs, bool may_be_disk_bound) {
  const auto setting = [&](std::string_view key) { return longest_setting(cluster, key); };
  const Duration step = costs.disk_sync + costs.round_trip + costs.cpu_request;
  Allowances bounds;
  bounds.response = response_floor + steps_per_request * step + 2 * setting("controller.quorum.append.linger.ms") +
                    partitions_in(cluster) * (steps_per_partition * costs.disk_sync + costs.cpu_partition);
  bounds.replication = bounds.response + 2 * (setting("replica.fetch.wait.max.ms") + setting("replica.fetch.backoff.ms"));
  const Duration election = setting("controller.quorum.fetch.timeout.ms") +
                            2 * setting("controller.quorum.election.timeout.ms") +
                            setting("controller.quorum.election.backoff.max.ms");
  const EnsembleTimers ensemble = ensemble_timers(cluster);
  // ZooKeeper's connections are not inspected, so its timeouts must expire in any case.
  const Duration ensemble_wait = std::max(ensemble.session_longest, ensemble.sync_limit) + 2 * ensemble.tick;
  bounds.settle = bounds.response + fixed_backoff_max +
                  std::max({bounds.replication, election, setting("broker.heartbeat.interval.ms"), ensemble_wait});
  bounds.aftermath_max = 2 * (bounds.settle + election + setting("broker.session.timeout.ms") + ensemble.init_limit +
                              setting("replica.lag.time.max.ms") + setting("squall.shutdown.grace.ms"));
  bounds.tight_timeout = tight_timeout_of(cluster, bounds, ensemble);
  set_load_budget(bounds, cluster, costs, may_be_disk_bound);
  bounds.has_room =
      bounds.spare_permille > 0 && partitions_in(cluster) <= partitions_judged_max && bounds.tight_timeout.empty();
  return bounds;
}

}  // namespace squall::scenarios
