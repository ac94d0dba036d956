#include "sim/runner/scale/estimate.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

#include "sim/runner/scale/scale_down.h"
#include "sim/runner/scale/write_load.h"
#include "sim/scenario/language/hardware_keys.h"
#include "sim/scenario/language/limits.h"

namespace squall::scenarios {
namespace {

struct UnitCost {
  std::int64_t bytes = 0;
  std::int64_t ns = 0;
  std::int64_t events = 0;
};

// tests/fidelity/estimate_test.py compares these with runs. A change here changes what "auto" chooses.
namespace unit_costs {
constexpr UnitCost process{35'000'000, 10'000'000};
constexpr UnitCost server{600'000, 2'000'000, 500};
constexpr UnitCost client{120'000, 500'000, 100};
constexpr UnitCost connection{70'000, 100'000, 30};
constexpr UnitCost replica{11'000, 130'000, 60};
constexpr UnitCost idle_request{0, 20'000, 9};
constexpr UnitCost metadata_record{150, 50'000, 22};  // per server
constexpr UnitCost client_second{0, 12'000, 10};
constexpr UnitCost partition_second{0, 2'000};  // sampling, while the partition has clients
constexpr UnitCost replica_second{0, 600};      // checkpoints and retention
constexpr UnitCost uncached_event{0, 3'500};    // of the data, in a large cluster
constexpr UnitCost record{0, 1'600};
constexpr UnitCost busy_connection{2'500'000, 0};  // its buffers, once it has carried `busy_connection_bytes`
constexpr std::int64_t busy_connection_bytes = 10'000'000;
constexpr UnitCost batch{400, 0};
constexpr UnitCost buffered_byte{1, 0};             // in a producer's queue, or among the newest of a replica
constexpr std::int64_t tail_bytes = 120'000;        // of a replica, in addition to two batches
constexpr UnitCost request_transfer{0, 18'000, 7};  // to one replica or consumer, like the next three
constexpr UnitCost batch_transfer{0, 12'000, 2};
constexpr UnitCost mib_transfer{0, 1'300'000, 18};
constexpr UnitCost tracked_record{120, 500};  // per replica, of compacted topics, tables and transactions
constexpr UnitCost transaction{8'000, 700'000, 140};
constexpr UnitCost producer_id{300, 10'000};  // per replica, like the next three
constexpr UnitCost preloaded_log{25'000, 400'000, 60};
constexpr UnitCost preloaded_batch{70, 1'400};
constexpr UnitCost preloaded_segment{3'000, 100'000, 8};
constexpr UnitCost moved_batch{50, 18'000, 10};  // of preloaded data
constexpr UnitCost cleaned_batch{400, 2'000};    // likewise, per replica
constexpr UnitCost mirrored_batch{400, 30'000};  // of workloads; the checks compare it repeatedly
}  // namespace unit_costs

// What "auto" allows for the data. The cluster's own cost does not depend on the factor.
constexpr RunEstimate auto_budget{std::int64_t{1} << 30, std::chrono::seconds{60}};

constexpr auto round_factors = std::to_array<std::int64_t>(
    {1, 2, 5, 10, 20, 50, 100, 200, 500, 1'000, 2'000, 5'000, 10'000, 20'000, 50'000, 100'000, 200'000, 500'000, 1'000'000});

void add_cost(RunEstimate& total, UnitCost cost, std::int64_t count) {
  total.memory_bytes = rounded_ratio(total.memory_bytes + rounded_ratio(cost.bytes, count), 1);
  total.time = Duration{rounded_ratio(total.time.count() + rounded_ratio(cost.ns, count), 1)};
  total.events = rounded_ratio(total.events + rounded_ratio(cost.events, count), 1);
}

// A duration counts the producers that start first.
std::int64_t preloaded_bytes_of(const Scenario& scenario, const TopicSpec& topic) {
  std::map<std::int64_t, std::int64_t> bytes_by_start;
  for (const WorkloadSpec& workload : scenario.workloads) {
    if (workload.kind != WorkloadKind::produce || workload.topic != topic.name || !workload.rate) continue;
    const std::int64_t records = rounded_ratio(workload.rate->least(), topic.preload_time.count(), 1'000'000'000'000);
    std::int64_t& bytes = bytes_by_start[workload.start.least()];
    bytes = rounded_ratio(bytes + rounded_ratio(records, write_load_of(scenario, workload).stored_bytes()), 1);
  }
  return topic.preload_bytes + (bytes_by_start.empty() ? 0 : bytes_by_start.begin()->second);
}

// Added partitions count from the start.
Scenario with_added_partitions(Scenario scenario) {
  for (const FaultSpec& step : scenario.faults) {
    const auto topic = std::ranges::find(scenario.topics, step.step.topic, &TopicSpec::name);
    if (step.kind != FaultKind::add_partitions || topic == scenario.topics.end()) continue;
    std::int64_t times = step.times ? sampled_mean(*step.times) : 1;
    if (step.every) {
      const std::int64_t left = std::max<std::int64_t>(0, scenario.run.duration.count() - step.at.least());
      times = std::min(step.times ? times : INT64_MAX, 1 + left / std::max<std::int64_t>(1, sampled_mean(*step.every)));
    }
    topic->partitions = Value::fixed(topic->partitions.least() + times * sampled_mean(step.value("count")), Unit::count);
  }
  return scenario;
}

// After an unclean stop, a broker reads the last segment of each replica. The run waits for that.
Duration time_with_log_recovery(const Scenario& real) {
  const ClusterSpec& cluster = real.cluster;
  const std::int64_t rate =
      1 + static_cast<std::int64_t>(configured_profile(cluster).disk.read_bytes_per_second) * cluster.brokers;
  Duration recovery{};
  for (const TopicSpec& topic : real.topics) {
    std::int64_t segment = broker_number(cluster, "log.segment.bytes");
    for (const auto& [key, value] : topic.config) {
      if (key == "segment.bytes")
        segment = std::clamp<std::int64_t>(parse_quantity(value.to_string(), Unit::count).value_or(segment), 1, INT32_MAX);
    }
    const std::int64_t bytes = std::min(preloaded_bytes_of(real, topic), topic.partitions.least() * segment);
    recovery =
        std::min<Duration>(recovery + Duration{rounded_ratio(bytes, topic.replication * std::int64_t{1'000'000'000}, rate)},
                           std::chrono::hours{2});
  }
  Duration time = real.run.duration;
  for (const FaultSpec& fault : real.faults) {
    if (fault.kind == FaultKind::crash || fault.kind == FaultKind::power_cut)
      time = std::max(time, std::min(Duration{fault.at.least()}, real.run.duration) + recovery);
  }
  return time;
}

// The state of a large cluster does not fit in the CPU's caches. Returns the part of `work` that this slows down.
std::int64_t uncached_part(std::int64_t work, const RunEstimate& cluster) {
  constexpr std::int64_t uncached_bytes = 60'000'000;
  return rounded_ratio(work, std::min(uncached_bytes, cluster.memory_bytes - unit_costs::process.bytes), uncached_bytes);
}

// Nodes, partitions and clients, and the requests that they send without any data.
RunEstimate cluster_cost(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  const std::int64_t servers = cluster.brokers + cluster.controllers + cluster.ensemble;
  const std::int64_t run_ms = to_ms(time_with_log_recovery(scenario));
  const std::int64_t seconds = run_ms / 1'000;
  RunEstimate total;
  add_cost(total, unit_costs::process, 1);
  add_cost(total, unit_costs::server, servers);
  const auto has_group = [](const WorkloadSpec& one) { return !one.group.empty(); };
  const std::int64_t offsets_partitions =
      std::ranges::any_of(scenario.workloads, has_group) ? broker_number(cluster, "offsets.topic.num.partitions") : 0;
  add_cost(total, unit_costs::replica, offsets_partitions * std::min<std::int64_t>(3, cluster.brokers));
  std::int64_t followers = 2 * offsets_partitions;
  for (const TopicSpec& topic : scenario.topics) {
    add_cost(total, unit_costs::replica, topic.partitions.least() * topic.replication);
    add_cost(total, unit_costs::replica_second, topic.partitions.least() * topic.replication * seconds);
    if (topic.is_preloaded()) add_cost(total, unit_costs::preloaded_log, topic.partitions.least() * topic.replication);
    followers += topic.partitions.least() * (topic.replication - 1);
  }
  std::int64_t fetchers =
      std::min(followers, cluster.brokers * (cluster.brokers - 1) * broker_number(cluster, "num.replica.fetchers"));
  add_cost(total, unit_costs::connection, fetchers);
  add_cost(total, unit_costs::idle_request,
           rounded_ratio(fetchers, run_ms, broker_number(cluster, "replica.fetch.wait.max.ms")));
  for (const WorkloadSpec& workload : scenario.workloads) {
    const TopicSpec* topic = declared_topic(scenario, workload.topic);
    const std::int64_t partitions = topic == nullptr ? 1 : topic->partitions.least();
    const std::int64_t clients = workload.clients.least();
    const std::int64_t connections = clients * std::min(cluster.brokers, partitions);
    const bool reads = workload.kind == WorkloadKind::consume;
    fetchers = reads ? std::min(connections, partitions) : 0;
    add_cost(total, unit_costs::client, clients);
    add_cost(total, unit_costs::client_second, clients * seconds);
    add_cost(total, unit_costs::connection, reads ? fetchers + clients : connections);
    add_cost(total, unit_costs::partition_second, partitions * seconds);
    if (reads)
      add_cost(total, unit_costs::idle_request,
               rounded_ratio(fetchers, run_ms, 1 + to_ms(Duration{workload.max_wait.least()})));
  }
  // Each server sends heartbeats, and an idle KRaft controller writes two records per second.
  add_cost(total, unit_costs::idle_request, servers * seconds / 2);
  if (cluster.ensemble == 0) add_cost(total, unit_costs::metadata_record, 2 * servers * seconds);
  total.time += Duration{uncached_part(total.time.count(), total)};
  return total;
}

bool is_mirrored_topic(const Scenario& scenario, const TopicSpec& topic) {
  return scenario.link && (scenario.link->topics.empty() || std::ranges::count(scenario.link->topics, topic.name) > 0);
}

// Each restore of a table reads one partition from its start.
std::int64_t restored_bytes_of(const Scenario& scenario, const TopicSpec& topic, std::int64_t bytes) {
  constexpr std::int64_t client_bytes_per_ms = 1'000'000;
  const std::int64_t most =
      rounded_ratio(to_ms(scenario.run.duration), client_bytes_per_ms, std::max<std::int64_t>(1, scenario.run.scale));
  std::int64_t sum = 0;
  for (const WorkloadSpec& workload : scenario.workloads) {
    if (workload.kind != WorkloadKind::table || workload.topic != topic.name) continue;
    const std::int64_t restores =
        scenario.run.duration.count() / std::max<std::int64_t>(1, sampled_mean(workload.restore_interval));
    const std::int64_t each = std::min(most, rounded_ratio(bytes, restores, topic.partitions.least()));
    sum = rounded_ratio(sum + rounded_ratio(each, workload.clients.least()), 1);
  }
  return sum;
}

// How much of `bytes`, the topic's existing data, is copied or read at most.
std::int64_t moved_bytes_of(const Scenario& scenario, const TopicSpec& topic, std::int64_t bytes) {
  // The run does not wait for the end of a long rebuild or backfill.
  const std::int64_t seconds = (scenario.run.duration + std::chrono::minutes{2}) / std::chrono::seconds{1};
  const std::int64_t rate = 1 + broker_bytes_per_second(scenario.cluster) / std::max<std::int64_t>(1, scenario.run.scale);
  const std::int64_t readers = std::ranges::count_if(scenario.workloads, [&](const WorkloadSpec& one) {
    return one.kind == WorkloadKind::consume && one.uses(topic.name) && one.from == Value::word("earliest");
  });
  const std::int64_t leaders = std::min(scenario.cluster.brokers, topic.partitions.least());
  const std::int64_t read = std::min(rounded_ratio(bytes, readers), rounded_ratio(rate, leaders * seconds));
  std::int64_t copies = scenario.store ? 1 : 0;
  if (is_mirrored_topic(scenario, topic))
    copies += std::min<std::int64_t>(topic.replication, scenario.link->destination.brokers);
  std::int64_t rebuilt_brokers = 0;
  for (const FaultSpec& fault : scenario.faults) {
    if (fault.kind == FaultKind::wipe || fault.kind == FaultKind::replace_broker || fault.kind == FaultKind::remove_broker)
      ++rebuilt_brokers;
    if (std::ranges::count(fault.step.partitions, topic.name, &PartitionChoice::topic) > 0) ++copies;
  }
  const std::int64_t rebuilt =
      std::min(rounded_ratio(bytes, topic.replication, std::max<std::int64_t>(1, scenario.cluster.brokers)),
               rounded_ratio(std::min(rate, lowest_throttle(scenario)), seconds));
  return read + rounded_ratio(bytes, copies) + restored_bytes_of(scenario, topic, bytes) +
         rounded_ratio(rebuilt, rebuilt_brokers);
}

void add_preload_cost(RunEstimate& total, const Scenario& scaled, const TopicSpec& topic) {
  constexpr std::int64_t exact_batch_bytes = 512 << 10;
  const std::int64_t batch = scaled.run.scale == 1 ? exact_batch_bytes : typical_batch_bytes(scaled, topic);
  const std::int64_t bytes = preloaded_bytes_of(scaled, topic);
  const std::int64_t moved = moved_bytes_of(scaled, topic, bytes);
  add_cost(total, unit_costs::preloaded_batch, rounded_ratio(bytes, topic.replication, batch));
  add_cost(total, unit_costs::preloaded_segment,
           rounded_ratio(bytes, topic.replication, broker_number(scaled.cluster, "log.segment.bytes")));
  if (is_compacted_topic(scaled, topic))
    add_cost(total, unit_costs::cleaned_batch, rounded_ratio(bytes, topic.replication, batch));
  add_cost(total, unit_costs::busy_connection, std::min(moved / unit_costs::busy_connection_bytes, 2 * scaled.cluster.brokers));
  add_cost(total, unit_costs::moved_batch, moved / batch);
  add_cost(total, unit_costs::mib_transfer, moved >> 20);
}

// A producer's queue fills during a fault, and a consumer that is behind fills the buffers of its connections.
void add_backlog_cost(RunEstimate& total, const Scenario& scaled, const WorkloadSpec& writer, const TopicSpec& topic) {
  constexpr std::int64_t stall_ns_max = 30'000'000'000;
  const WriteLoad load = write_load_of(scaled, writer);
  std::int64_t stall_ns = 0;
  for (const FaultSpec& fault : scaled.faults) {
    for (const auto& [name, value] : fault.values) {
      if (name == "for" && fault.kind != FaultKind::restart && !is_operator_step(fault.kind))
        stall_ns = std::max(stall_ns, std::min(sampled_mean(value), stall_ns_max));
    }
  }
  std::int64_t room = writer.buffer_size.least() / load.stored_bytes();
  if (writer.buffer_records.least() > 0) room = std::min(room, writer.buffer_records.least());
  const std::int64_t queued = std::min(
      {load.records, rounded_ratio(load.rate, stall_ns, 1'000'000'000'000), rounded_ratio(room, writer.clients.least())});
  add_cost(total, unit_costs::buffered_byte, rounded_ratio(queued, load.stored_bytes()));
  for (const WorkloadSpec& reader : scaled.workloads) {
    if (reader.kind != WorkloadKind::consume || !reader.uses(topic.name)) continue;
    const std::int64_t processed =
        rounded_ratio(scaled.run.duration.count(), reader.clients.least(), 1 + sampled_mean(reader.work));
    const std::int64_t full_fetches =
        rounded_ratio(load.records - std::min(load.records, processed), load.stored_bytes(), 1 << 20);
    const std::int64_t connections = std::min(reader.clients.least() * scaled.cluster.brokers, topic.partitions.least());
    add_cost(total, unit_costs::busy_connection,
             std::min(full_fetches, connections / std::max<std::int64_t>(1, scaled.run.scale)));
  }
}

RunEstimate data_cost(const Scenario& scaled) {
  RunEstimate total;
  for (const WorkloadSpec& workload : scaled.workloads) {
    const TopicSpec* topic = declared_topic(scaled, workload.topic);
    if (!writes_records(workload) || topic == nullptr) continue;
    const auto reads_it = [&](const WorkloadSpec& one) { return one.kind == WorkloadKind::consume && one.uses(topic->name); };
    const std::int64_t transfers =
        topic->replication * (scaled.link ? 2 : 1) + std::ranges::count_if(scaled.workloads, reads_it);
    const WriteLoad load = write_load_of(scaled, workload);
    const std::int64_t batches = load.records / load.batch_records;
    add_cost(total, unit_costs::record, load.records);
    add_cost(total, unit_costs::batch, batches);
    const std::int64_t tails =
        std::min(rounded_ratio(load.records, load.stored_bytes()),
                 topic->partitions.least() * (unit_costs::tail_bytes + 2 * load.batch_records * load.stored_bytes()));
    add_cost(total, unit_costs::buffered_byte, tails * topic->replication);
    add_backlog_cost(total, scaled, workload, *topic);
    // It assumes as many consumers as producers. Scaling shrinks the buffers.
    const std::int64_t leaders = std::min(scaled.cluster.brokers, topic->partitions.least());
    const std::int64_t connections = leaders * (2 * workload.clients.least() + scaled.cluster.brokers);
    const std::int64_t busy = rounded_ratio(load.records, load.stored_bytes(), unit_costs::busy_connection_bytes);
    add_cost(total, unit_costs::busy_connection, std::min(busy, connections / std::max<std::int64_t>(1, scaled.run.scale)));
    // The batches that linger for one leader share a request.
    const std::int64_t lingers = scaled.run.duration.count() / std::max<std::int64_t>(1, workload.linger.least());
    const std::int64_t requests = std::clamp(rounded_ratio(lingers, leaders * workload.clients.least()),
                                             rounded_ratio(batches, leaders, topic->partitions.least()), batches);
    add_cost(total, unit_costs::request_transfer, rounded_ratio(requests, transfers));
    if (workload.kind == WorkloadKind::transactions)
      add_cost(total, unit_costs::transaction,
               load.records / std::max<std::int64_t>(1, sampled_mean(workload.transaction_size)));
    add_cost(total, unit_costs::batch_transfer, rounded_ratio(batches, transfers));
    add_cost(total, unit_costs::mib_transfer, rounded_ratio(load.records, load.stored_bytes() * transfers, 1 << 20));
    if (workload.kind != WorkloadKind::produce || is_compacted_topic(scaled, *topic)) {
      add_cost(total, unit_costs::tracked_record, rounded_ratio(load.records, topic->replication));
    }
    if (is_mirrored_topic(scaled, *topic)) {
      add_cost(total, unit_costs::mirrored_batch, batches);
      add_cost(total, unit_costs::tracked_record, load.records);
    }
    // A client's life has about as many transfers as this many batches.
    constexpr std::int64_t transfers_per_client = 30;
    if (workload.fleet > 0) add_cost(total, unit_costs::batch_transfer, rounded_ratio(load.records, transfers_per_client));
    if (workload.churn) {
      const std::int64_t ids = rounded_ratio(workload.churn->least(), scaled.run.duration.count(), 1'000'000'000'000);
      add_cost(total, unit_costs::producer_id, rounded_ratio(std::min(ids, load.records), topic->replication));
    }
  }
  for (const TopicSpec& topic : scaled.topics) {
    if (topic.is_preloaded()) add_preload_cost(total, scaled, topic);
  }
  return total;
}

std::string memory_remedy(const Scenario& real, std::int64_t factor, std::int64_t limit_bytes) {
  const std::int64_t room = limit_bytes - cluster_cost(with_added_partitions(real)).memory_bytes;
  if (room <= 0) return "lower `partitions`, `replication` or `clients`, which run.scale does not reduce";
  for (const std::int64_t larger : round_factors) {
    if (larger <= factor) continue;
    if (find_unscalable(real, larger)) break;
    // Half of the room is a margin for the estimate's error.
    if (data_cost(scale_down(real, larger)).memory_bytes > room / 2) continue;
    return fmt::format("set `scale = {}` in [run], which needs about {}", larger,
                       show_memory(estimate_run(real, larger).memory_bytes));
  }
  return "lower `preload`, `rate` or run.duration, because the workloads and bounds allow no scale that fits";
}

}  // namespace

RunEstimate estimate_run(const Scenario& real, std::int64_t factor) {
  const Scenario widest = with_added_partitions(real);
  const RunEstimate cluster = cluster_cost(widest);
  RunEstimate data = data_cost(scale_down(widest, factor));
  add_cost(data, unit_costs::uncached_event, uncached_part(data.events, cluster));
  return {cluster.memory_bytes + data.memory_bytes, cluster.time + data.time, cluster.events + data.events};
}

std::optional<LanguageError> find_unestimable(const Scenario& real) {
  for (const WorkloadSpec& workload : real.workloads) {
    if (workload.kind != WorkloadKind::produce || workload.rate || workload.records.least() > 0) continue;
    return LanguageError{real.file, workload.place, "workload",
                         "the cost of an unlimited producer is not known; set `rate` or `records`"};
  }
  return find_unscalable(real, real.run.scale);
}

std::int64_t scale_factor_of(const Scenario& real) {
  if (real.run.scale != 0) return real.run.scale;
  std::int64_t chosen = 1;
  for (const std::int64_t factor : round_factors) {
    if (find_unscalable(real, factor)) break;
    chosen = factor;
    const RunEstimate cost = data_cost(scale_down(real, factor));
    if (cost.memory_bytes <= auto_budget.memory_bytes && cost.time <= auto_budget.time) break;
  }
  return chosen;
}

std::optional<LanguageError> find_memory_shortage(const Scenario& real, std::int64_t limit_bytes, std::string_view limit_name) {
  const std::int64_t factor = scale_factor_of(real);
  const std::int64_t needed = estimate_run(real, factor).memory_bytes;
  if (needed <= limit_bytes) return std::nullopt;
  return LanguageError{real.file, real.run.scale_place, "run.scale",
                       fmt::format("the run needs about {} of memory, but {} is {}; {}", show_memory(needed), limit_name,
                                   show_memory(limit_bytes), memory_remedy(real, factor, limit_bytes))};
}

std::string show_memory(std::int64_t bytes) {
  const std::int64_t mebibytes = bytes >> 20;
  if (mebibytes < 1024) return fmt::format("{} MiB", mebibytes);
  return fmt::format("{}.{} GiB", mebibytes / 1024, mebibytes % 1024 * 10 / 1024);
}

}  // namespace squall::scenarios
