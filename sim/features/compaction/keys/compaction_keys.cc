#include "sim/features/compaction/keys/compaction_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/workload_rows.h"

namespace squall::scenarios::schema {
namespace {

constexpr Heading table_keys{"table client", "[[workload]] with `table`. No other kind of workload may use its topic",
                             kinds(WorkloadKind::table)};
constexpr std::array compaction_headings{table_keys};

constexpr auto compaction_workloads = std::to_array<WorkloadKindInfo>({
    {WorkloadKind::table, "table", "a compacted topic, which clients write as a keyed table and restore"},
});

void add_table_rate_key(Keys& keys, WorkloadSpec& spec) {
  keys.under(table_keys).add("rate", &spec.rate, rate(), "", "writes and deletes, at random intervals (default: 50/s)");
}

void add_table_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(table_keys);
  keys.add("keys", &spec.table_keys, count(), "uniform(1, 30)", "the key, sampled per write; it selects the partition")
      .per_use();
  keys.add("deletes", &spec.deletes, probability(), "20%", "probability that a write is a tombstone");
  add_record_size(keys, spec, 1 << 19);
  add_compression(keys, spec);
  add_batching(keys, spec);
  keys.add("in_flight", &spec.in_flight, count(1, 5), "5",
           "max.in.flight.requests.per.connection, at most 5: the producer is idempotent");
  add_delivery_timeout(keys, spec, "delivery.timeout.ms, and the time limit of a restore");
  keys.add("restore_interval", &spec.restore_interval, duration(1ms), "1s",
           "time between a client's restores of a random partition; sampled at each use")
      .per_use();
  add_max_bytes(keys, spec, "maximum bytes per fetch of a restore");
  keys.add("think", &spec.think, duration(), "0s", "the delay between the polls of a restore; sampled per poll").per_use();
  keys.add("transaction_size", &spec.table_transaction_size, count(0, 10'000), "0",
           "writes per transaction, sampled at each use; 0: no transactions")
      .per_use();
  keys.add("abort", &spec.table_abort, probability(), "25%", "probability that a transaction is aborted");
  keys.add("transaction_timeout", &spec.table_transaction_timeout, duration(1ms, 15min), "10s", "transaction.timeout.ms")
      .client_defaults("1m", "1m");
}

void validate_table_workload(Section& section, WorkloadSpec& workload) {
  if (workload.kind != WorkloadKind::table) return;
  for (const auto& [key, place] : workload.places) reject_if_delivery_key(section, key);
}

// The checks of other workloads expect that every record stays.
void check_table_topics(const Scenario& scenario, ErrorSink& errors) {
  for (const WorkloadSpec& workload : scenario.workloads) {
    const auto is_its_table = [&](const WorkloadSpec& one) {
      return one.kind == WorkloadKind::table && workload.uses(one.topic);
    };
    const auto is_move = [](AdminOperation operation) { return operation == AdminOperation::move_replica; };
    if (workload.kind == WorkloadKind::admin && std::ranges::all_of(workload.operations, is_move)) continue;
    const auto table = std::ranges::find_if(scenario.workloads, is_its_table);
    if (workload.kind == WorkloadKind::table || is_feature_protocol(workload.protocol) || table == scenario.workloads.end())
      continue;
    errors.report(workload.place, "workload",
                  fmt::format("\"{}\" is the topic of a table workload; use another topic", table->topic));
  }
}

}  // namespace

constinit const FeatureKeys compaction_feature_keys{
    .workload_kinds = compaction_workloads,
    .workload_headings = compaction_headings,
    .load_rows = add_table_rate_key,
    .workload_rows = add_table_keys,
    .validate_workload = validate_table_workload,
    .stage = ReferenceStage::topics,
    .check_references = check_table_topics,
};

}  // namespace squall::scenarios::schema
