// The keys of `[expect]` that bound the impact of a run. docs/reference/impact.md is their reference.
#pragma once

#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "harness/language/value.h"

namespace squall::scenarios {

class Section;
struct Scenario;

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
  std::int64_t expired_min = 0;  // with fewer the run is inconclusive
  // Names from application_findings.h, which change what fails `squall serve`.
  std::vector<std::string_view> allow_findings;
  std::vector<std::string_view> forbid_findings;
};

struct ImpactBoundKey {
  std::string_view name;  // also of the check that a breach fails
  std::optional<Value> ImpactBounds::* member;
  bool takes_count;
  bool takes_time;
  bool needs_consumer;
  std::string_view property;
  bool of_transactions = false;
  bool of_link = false;
};

inline constexpr std::array<ImpactBoundKey, 11> impact_bound_keys{{
    {"lost_max", &ImpactBounds::lost_max, true, false, false,
     "No more acknowledged records are lost than the scenario allows."},
    {"duplicates_max", &ImpactBounds::duplicates_max, true, false, false,
     "No more records are duplicated than the scenario allows."},
    {"expired_max", &ImpactBounds::expired_max, true, false, true,
     "Retention removes no more unread records than the scenario allows."},
    {"outage_max", &ImpactBounds::outage_max, false, true, false, "No write outage lasts longer than the scenario allows."},
    {"lag_max", &ImpactBounds::lag_max, true, true, true, "No consumer lags more than the scenario allows."},
    {"latency_p99_max", &ImpactBounds::latency_p99_max, false, true, false,
     "The p99 produce latency is no higher than the scenario allows."},
    {"torn_max", &ImpactBounds::torn_max, true, false, false, "No more transactions are torn or lost than the scenario allows.",
     true},
    {"aborted_reads_max", &ImpactBounds::aborted_reads_max, true, false, false,
     "No more records of aborted transactions are visible than the scenario allows.", true},
    {"link_lag_max", &ImpactBounds::link_lag_max, true, true, false, "The cluster link lags no more than the scenario allows.",
     false, true},
    {"failover_lost_max", &ImpactBounds::failover_lost_max, true, false, false,
     "A failover loses no more committed records than the scenario allows.", false, true},
    {"recovery_time_max", &ImpactBounds::recovery_time_max, false, true, false,
     "Clients work again at the destination as soon as the scenario requires.", false, true},
}};

// Reads these keys from `[expect]`. The workloads and `[run]` of `scenario` are parsed already: a bound that they leave
// without meaning is an error.
[[nodiscard]] ImpactBounds parse_impact_bounds(Section& expect, const Scenario& scenario);

}  // namespace squall::scenarios
