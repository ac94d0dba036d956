// The keys of `[expect]` that bound the impact of a run. docs/reference/impact.md is their reference.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "sim/scenario/language/value.h"

namespace squall::scenarios {

// Each is a fixed value, and includes its limit.
struct ImpactBounds {
  std::optional<Value> lost_max;
  std::optional<Value> duplicates_max;
  std::optional<Value> expired_max;
  std::optional<Value> outage_max;
  std::optional<Value> lag_max;  // a time or a count
  std::optional<Value> latency_p99_max;
  std::optional<Value> torn_max;
  std::optional<Value> aborted_reads_max;
  std::optional<Value> link_lag_max;  // a time or a count
  std::optional<Value> failover_lost_max;
  std::optional<Value> recovery_time_max;
  std::optional<Value> read_outage_max;
  std::optional<Value> skipped_max;
  std::optional<Value> under_replicated_max;
  std::optional<Value> below_min_isr_max;
  std::optional<Value> leader_imbalance_max;
  std::optional<Value> rebuild_max;
  std::optional<Value> disk_space_max;    // bytes or a share
  std::optional<Value> disk_load_max;     // bytes per second or a share
  std::optional<Value> network_load_max;  // bytes per second or a share
  std::optional<Value> producer_ids_max;
  std::optional<Value> heap_max;  // bytes or a share
  std::optional<Value> commit_gap_max;
  std::int64_t expired_min = 0;   // with fewer the run is inconclusive
  std::int64_t requests_min = 1;  // likewise, if it has real clients
  // Names from application_findings.h, which change what fails a run with real clients.
  std::vector<std::string_view> allow_findings;
  std::vector<std::string_view> forbid_findings;
};

enum class BoundForm : std::uint8_t { count, time, time_or_zero, time_or_count, size_or_share, rate_or_share };

// What a scenario must have for a bound to measure anything. `broker_internals` also needs a target that inspects nodes.
enum class BoundSubject : std::uint8_t {
  produced,
  consumed,
  writes,
  reads,
  groups,
  transactions,
  link,
  cutover,
  topics,
  broker_internals
};

struct ImpactBoundKey {
  std::string_view name;  // also of the check that a breach fails
  std::optional<Value> ImpactBounds::* member;
  BoundForm form;
  BoundSubject subject;
  std::string_view property;
  std::string_view help;
};

inline constexpr std::array<ImpactBoundKey, 23> impact_bound_keys{{
    {"lost_max", &ImpactBounds::lost_max, BoundForm::count, BoundSubject::produced,
     "No more acknowledged records are lost than the scenario allows.",
     "lost acknowledged records; checked when a loss is detected, or for acks = 0 and corruption at the final read"},
    {"duplicates_max", &ImpactBounds::duplicates_max, BoundForm::count, BoundSubject::produced,
     "No more records are duplicated than the scenario allows.", "duplicated records; checked when a copy is read"},
    {"expired_max", &ImpactBounds::expired_max, BoundForm::count, BoundSubject::consumed,
     "Retention removes no more unread records than the scenario allows.",
     "records that retention removed before they were read; checked when a consumer skips them or stops"},
    {"outage_max", &ImpactBounds::outage_max, BoundForm::time, BoundSubject::writes,
     "No write outage lasts longer than the scenario allows.", R"(longest write outage, such as "< 5s"; checked every 100 ms)"},
    {"lag_max", &ImpactBounds::lag_max, BoundForm::time_or_count, BoundSubject::consumed,
     "No consumer lags more than the scenario allows.", "consumer lag, as a time or a record count; checked every 100 ms"},
    {"latency_p99_max", &ImpactBounds::latency_p99_max, BoundForm::time, BoundSubject::writes,
     "The p99 produce latency is no higher than the scenario allows.",
     "p99 produce latency; checked when the producers have finished"},
    {"torn_max", &ImpactBounds::torn_max, BoundForm::count, BoundSubject::transactions,
     "No more transactions are torn or lost than the scenario allows.",
     "transactions that are partly visible, or committed and invisible; checked at the final read"},
    {"aborted_reads_max", &ImpactBounds::aborted_reads_max, BoundForm::count, BoundSubject::transactions,
     "No more records of aborted transactions are visible than the scenario allows.",
     "visible records of aborted transactions; checked at the final read"},
    {"link_lag_max", &ImpactBounds::link_lag_max, BoundForm::time_or_count, BoundSubject::link,
     "The cluster link lags no more than the scenario allows.",
     "lag of a cluster link, as a time or a record count; checked every 100 ms"},
    {"failover_lost_max", &ImpactBounds::failover_lost_max, BoundForm::count, BoundSubject::cutover,
     "A failover loses no more committed records than the scenario allows.",
     "committed records of the source that the destination lacks; checked when a failover ends"},
    {"recovery_time_max", &ImpactBounds::recovery_time_max, BoundForm::time, BoundSubject::cutover,
     "Clients work again at the destination as soon as the scenario requires.",
     "time from the region loss, or else from the start of the failover or promotion, until all moved clients work; checked "
     "every 100 ms"},
    {"read_outage_max", &ImpactBounds::read_outage_max, BoundForm::time, BoundSubject::reads,
     "No read outage lasts longer than the scenario allows.", "longest read outage; checked while it lasts"},
    {"commit_gap_max", &ImpactBounds::commit_gap_max, BoundForm::time, BoundSubject::groups,
     "No group goes without commits for longer than the scenario allows.",
     "longest time that a group has uncommitted records and commits nothing, which includes its commit interval; checked while "
     "it lasts"},
    {"skipped_max", &ImpactBounds::skipped_max, BoundForm::count, BoundSubject::consumed,
     "Offset resets and delivery limits skip no more records than the scenario allows.",
     "records that offset resets skipped, or that a share group gave up without a dead letter"},
    {"under_replicated_max", &ImpactBounds::under_replicated_max, BoundForm::time_or_zero, BoundSubject::topics,
     "No partition is under-replicated for longer than the scenario allows.",
     "longest time that a partition is under-replicated; the run continues until it is known"},
    {"below_min_isr_max", &ImpactBounds::below_min_isr_max, BoundForm::time_or_zero, BoundSubject::topics,
     "No partition is below its minimum ISR for longer than the scenario allows.",
     R"(longest time that a partition is below min.insync.replicas; "0s" allows none)"},
    {"leader_imbalance_max", &ImpactBounds::leader_imbalance_max, BoundForm::time_or_zero, BoundSubject::topics,
     "Leaders are imbalanced for no longer than the scenario allows.",
     "time until all partitions have their preferred leaders again; the run continues until it is known"},
    {"rebuild_max", &ImpactBounds::rebuild_max, BoundForm::time, BoundSubject::broker_internals,
     "No rebuild takes longer than the scenario allows.",
     "time that a running broker needs to catch up; the run continues until it is known; simulator only"},
    {"disk_space_max", &ImpactBounds::disk_space_max, BoundForm::size_or_share, BoundSubject::broker_internals,
     "No broker uses more disk space than the scenario allows.",
     R"(disk space of a broker, such as "500GB", or of its fullest disk, such as "80%"; simulator only)"},
    {"disk_load_max", &ImpactBounds::disk_load_max, BoundForm::rate_or_share, BoundSubject::broker_internals,
     "No disk is busier than the scenario allows.",
     R"(load of a broker's disk over 10 s, such as "200MB/s" or "80%"; simulator only)"},
    {"network_load_max", &ImpactBounds::network_load_max, BoundForm::rate_or_share, BoundSubject::broker_internals,
     "No broker's network interface is busier than the scenario allows.",
     R"(traffic of a broker in one direction over 10 s, such as "1GB/s" or "80%"; simulator only)"},
    {"producer_ids_max", &ImpactBounds::producer_ids_max, BoundForm::count, BoundSubject::broker_internals,
     "No broker keeps the state of more producers than the scenario allows.",
     "producer ids that a broker keeps, summed over its replicas; simulator only"},
    {"heap_max", &ImpactBounds::heap_max, BoundForm::size_or_share, BoundSubject::broker_internals,
     "No server keeps more in its heap than the scenario allows.",
     R"(live heap of a server, such as "4GB", or its share of `cluster.heap`, such as "70%"; simulator only)"},
}};

}  // namespace squall::scenarios
