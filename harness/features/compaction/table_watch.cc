#include "harness/features/compaction/table_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "client/producer.h"
#include "harness/engine/phases.h"
#include "harness/engine/workloads.h"
#include "harness/features/compaction/nodes/compaction_rules.h"
#include "harness/features/compaction/table_restorer.h"
#include "harness/targets/node_inspector.h"
#include "harness/targets/sim/observers/invariant_scope.h"
#include "harness/verdict/impact/meter.h"
#include "protocol/internal_topics.h"

namespace squall::scenarios {
namespace {

constexpr Duration table_request_time = std::chrono::seconds{5};
constexpr Duration awaited_setting_max = std::chrono::seconds{60};  // a longer lag or retention is not waited for
constexpr std::int64_t filled_segment_bytes_max = 256 << 10;
constexpr std::int64_t preload_filler_bytes_max = 1 << 20;
constexpr std::int64_t filler_record_bytes = 512;
constexpr std::int64_t filler_rounds = 16;

// Overwrites one key with about `bytes` bytes that do not compress.
void write_filler(RunContext& run, runtime::World& world, const PartitionHistory& partition, std::int64_t bytes,
                  Instant deadline) {
  client::ProducerOptions options;
  options.idempotence = false;
  options.batch_bytes = 1;
  options.request_timeout = table_request_time;
  client::Producer producer{world, run.cluster_options("filler", table_request_time), options};
  Random random = world.fork_random("filler");
  ByteBuffer value(filler_record_bytes);
  for (std::uint8_t& byte : value) byte = static_cast<std::uint8_t>(random.next());
  const client::ProducerRecord record{.topic = partition.topic(),
                                      .partition = PartitionIndex{partition.partition()},
                                      .timestamp_ms = {},
                                      .key = as_bytes("filler"),
                                      .value = ByteView{value},
                                      .headers = {}};
  while (bytes > 0 && producer.send(record)) bytes -= filler_record_bytes;
  producer.close(deadline);
}

// A cleaner holds its offset map until its pass ends. Call only in the simulator.
bool is_any_cleaner_busy(RunContext& run) {
  return std::ranges::any_of(run.servers, [&](const ServerNode& server) {
    if (run.inspect(server) == nullptr) return false;
    const auto& gauges = run.target.world(server.node).metrics().gauges();
    const auto map_bytes = gauges.find("squall_broker_cleaner_map_bytes");
    return map_bytes != gauges.end() && map_bytes->second.value > 0;
  });
}

}  // namespace

struct TableWatch::Goal {
  Duration wait{};            // for the backoff and a part of the lag and the retention
  std::int64_t throttle = 0;  // bytes per second; 0: none
  bool needs_dirty_share = true;
  std::int64_t segment_bytes = 0;
  bool horizons_pass = false;
  std::int64_t preload_filler_bytes = 0;  // the dirty bytes that outweigh the preloaded ones
  Offset end = no_offset;                 // the high watermark at the first look
  std::int64_t log_bytes = 0;             // then

  [[nodiscard]] std::int64_t filler_bytes() const {
    return segment_bytes + filler_record_bytes + preload_filler_bytes +
           (needs_dirty_share ? std::min(log_bytes, filled_segment_bytes_max) : 0);
  }
  // The time between two writes of filler. A pass reads the log up to twice, and writes it once.
  [[nodiscard]] Duration round() const {
    return wait + (throttle > 0 ? std::chrono::milliseconds{4000 * (log_bytes + filler_bytes()) / throttle} : Duration{});
  }
};

void TableWatch::start() {
  for (const WorkloadPlan& workload : run_.plan.workloads) {
    if (!workload.table) continue;
    const auto times = compaction_times(run_.plan, workload.topic);
    const bool are_times_exact = times && !steps_clocks(run_.plan);
    // Clock jumps are shorter than a day.
    const Duration retention =
        std::chrono::milliseconds{times ? std::min<std::int64_t>(times->delete_retention_ms, 86'400'000) : 0};
    const std::int64_t lag_ms = are_times_exact ? std::clamp<std::int64_t>(times->min_lag_ms - 1, 0, 86'400'000) : 0;
    const bool is_transactional = std::ranges::any_of(run_.plan.workloads, [&](const WorkloadPlan& one) {
      return one.table && one.topic == workload.topic && one.table->is_transactional();
    });
    const TableRules rules{.min_lag = std::chrono::milliseconds{lag_ms},
                           .delete_retention = are_times_exact || retention == std::chrono::days{1} ? retention : Duration{},
                           .keeps_create_time = run_.plan.keeps_create_time(workload.topic),
                           .has_retention = run_.plan.has_retention(workload.topic),
                           .is_transactional = is_transactional};
    for (const PartitionId id : table_partitions(run_, workload)) {
      if (!run_.checks.tables().has_partition(id)) partitions_.push_back({.workload = &workload, .id = id});
      run_.checks.tables().add_partition(id, rules);
    }
  }
}

void TableWatch::sample() {
  if (partitions_.empty()) return;
  const History& history = run_.checks.history();
  for (PartitionId id = 0; id < history.size(); ++id) {
    const PartitionHistory& partition = history.partition(id);
    if (partition.topic() != protocol::transaction_state_topic_name || partition.excused_until() == Instant{}) continue;
    run_.checks.tables().transactions_lost();
  }
  // A real cluster may run Kafka or an older release, whose cleaners do not wait for other replicas.
  if (run_.inspector != nullptr) return;
  for (Watched& table : partitions_) {
    const auto state = run_.view().partition(history.partition(table.id).topic(), history.partition(table.id).partition());
    if (state && state->replicas.size() == 1 && run_.plan.replication_of(table.workload->topic) == 1) continue;
    // A replica may have left and rejoined the ISR since the last sample.
    const bool has_changed = !state || std::exchange(table.partition_epoch, state->partition_epoch) != state->partition_epoch;
    const bool may_lag = has_changed || state->in_sync.size() < state->replicas.size();
    if (may_lag) run_.checks.tables().replica_lags(table.id, run_.now());
  }
}

// Empty if the settings let the cleaner rest for longer than a run should wait.
std::optional<TableWatch::Goal> TableWatch::goal_of(const WorkloadPlan& workload) const {
  const Plan& plan = run_.plan;
  const auto setting = [&](std::string_view key, std::string_view broker_key) {
    return plan.topic_value(workload.topic, key, broker_key).value_or("");
  };
  const auto times = compaction_times(plan, workload.topic);
  const std::int64_t segment_bytes =
      parse_quantity(setting("segment.bytes", "log.segment.bytes"), Unit::count).value_or(INT32_MAX);
  const std::string ratio = setting("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio");
  const bool cleans = setting("cleanup.policy", "log.cleanup.policy").contains("compact") &&
                      plan.broker_value("log.cleaner.enable") != "false" && plan.broker_value("log.cleaner.threads") != "0" &&
                      std::strtod(ratio.c_str(), nullptr) <= 0.5;
  if (!cleans || !times || segment_bytes > filled_segment_bytes_max || segment_bytes < 2 * filler_record_bytes)
    return std::nullopt;
  if (times->min_lag_ms > to_ms(awaited_setting_max) || (times->min_lag_ms > 0 && steps_clocks(plan))) return std::nullopt;
  const PreloadedRecords& preload = run_.checks.history().find(workload.topic, 0)->preload();
  const double share = ratio.empty() ? 0.5 : std::strtod(ratio.c_str(), nullptr);
  const auto preload_filler_bytes =
      static_cast<std::int64_t>(2 * share * static_cast<double>(preload.batches * preload.batch_bytes));
  const bool horizons_pass = times->delete_retention_ms <= to_ms(awaited_setting_max) && !steps_clocks(plan);
  const Duration backoff = std::chrono::milliseconds{
      parse_quantity(plan.broker_value("log.cleaner.backoff.ms").value_or(""), Unit::count).value_or(15'000)};
  const Duration delays = std::chrono::milliseconds{times->min_lag_ms + (horizons_pass ? times->delete_retention_ms : 0)};
  const std::string throttle = plan.broker_value("log.cleaner.io.max.bytes.per.second").value_or("");
  return Goal{.wait = std::max<Duration>(backoff + delays / 2, 2 * RunDriver::step),
              .throttle = parse_quantity(throttle, Unit::count).value_or(0),
              .needs_dirty_share = ratio.empty() || std::strtod(ratio.c_str(), nullptr) > 0.01,
              .segment_bytes = segment_bytes,
              .horizons_pass = horizons_pass,
              .preload_filler_bytes = preload_filler_bytes};
}

std::optional<std::string> TableWatch::find_garbage(PartitionId id, Goal& goal) const {
  const PartitionHistory& history = run_.checks.history().partition(id);
  std::optional<std::string> found;
  for (const ServerNode& server : run_.servers) {
    const ServerInspector* const process = run_.inspect(server);
    if (process == nullptr) continue;
    if (run_.atlas.was_damaged(server.plan->id, fmt::format("{}-{}", history.topic(), history.partition()))) continue;
    for (const ReplicaStatus& replica : process->replicas()) {
      if (replica.topic != history.topic() || replica.partition != history.partition()) continue;
      const std::vector<LoggedBatch> log = run_.inspector->logged_batches(server.node, replica.path, PreloadDetail::summary);
      if (goal.end == no_offset) {
        goal.end = replica.high_watermark;
        for (const LoggedBatch& batch : log) goal.log_bytes += batch.bytes;
      }
      const auto garbage =
          find_uncleaned(log, replica.log_start, std::min(goal.end, replica.high_watermark), goal.horizons_pass);
      if (garbage && !found) found = fmt::format("{} still has {} in {}", server.name, *garbage, history.name());
    }
  }
  return found;
}

// A cleaner works only when enough of a log is dirty, and never on the active segment. Each round of filler provides for both.
// The rounds get longer, and each lets a running pass finish. Otherwise the filler would lengthen every pass of a slow cleaner,
// and a marker outlasts its transaction's records by two passes or more.
void TableWatch::await_compaction(RunDriver& driver, const Watched& table) {
  constexpr std::string_view phase = "compaction catches up";
  std::optional<Goal> goal = goal_of(*table.workload);
  if (!goal || run_.inspector == nullptr || !run_.checks.tables().are_transactions_reliable(table.id)) return;
  const PartitionHistory& history = run_.checks.history().partition(table.id);
  if (goal->preload_filler_bytes > preload_filler_bytes_max) {
    return run_.impact->add_waiver(
        {{"compaction_progresses"}, history.name(), "the preloaded data keeps the log below min.cleanable.dirty.ratio"});
  }
  const Instant begun = run_.now();
  std::optional<std::string> garbage = find_garbage(table.id, *goal);
  for (std::int64_t round = 0; garbage && round < filler_rounds && !driver.stopped(); ++round) {
    const std::int64_t bytes = goal->filler_bytes();
    driver.run_control_task(phase, stop_limit, [&run = run_, &history, bytes](runtime::World& world, Instant deadline) {
      write_filler(run, world, history, bytes, deadline);
    });
    driver.run_until(phase, run_.now() + goal->round() * (1 + round), nullptr);
    driver.run_until(phase, run_.now() + stop_limit, [&] { return !is_any_cleaner_busy(run_); });
    garbage = find_garbage(table.id, *goal);
  }
  if (driver.stopped() || !run_.checks.tables().are_transactions_reliable(table.id)) return;
  run_.checks.tables().progress().expect(!garbage, run_.now(), [&] {
    return fmt::format("{}, although the log has been dirty for {} without a fault", *garbage,
                       show_rounded(run_.now() - begun));
  });
}

void TableWatch::restore_finally(RunDriver& driver, const Watched& table) {
  const auto task = [&run = run_, table](runtime::World& world, Instant deadline) {
    TableRestorer restorer{run, world, run.cluster_options("restore", table_request_time), *table.workload};
    // The second restore confirms a deleted key that the first one has returned.
    int restores = 0;
    while (restores < 2 && world.now() < deadline) {
      if (restorer.restore(table.id, true, deadline)) ++restores;
      world.sleep_until(world.now() + RunDriver::step / 2);
    }
    restorer.close();
    const PartitionHistory& history = run.checks.history().partition(table.id);
    if (restores == 2 || history.excused_until() == end_of_time) return;
    run.checks.availability().stands_still("the final restore of " + history.name(),
                                           "it does not reach the high watermark, or a transaction stays open", run.now());
  };
  driver.run_control_task("final restore", stop_limit + table.workload->table->transaction_timeout, task);
}

void TableWatch::finish(RunDriver& driver) {
  for (const Watched& table : partitions_) {
    if (run_.atlas.lost_partitions().contains(table.id)) continue;  // it may be offline
    if (!driver.stopped()) await_compaction(driver, table);
    if (!driver.stopped()) restore_finally(driver, table);
  }
  partitions_.clear();  // the replicas that lag while the cluster stops waive nothing
}

}  // namespace squall::scenarios
