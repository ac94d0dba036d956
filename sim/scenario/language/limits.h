// Limits of a scenario as a whole. docs/reference/values.md lists them. The range of a single key is checked where the key is
// read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/base/time.h"

namespace squall::scenarios {

class ErrorSink;
class Value;
struct Scenario;
struct WorkloadSpec;

namespace limits {

inline constexpr std::size_t file_bytes = 8 << 20;
inline constexpr std::size_t properties_bytes = 1 << 20;
inline constexpr std::size_t string_bytes = 64 << 10;
inline constexpr std::size_t nesting = 16;  // of brackets, and of the parts of a dotted key
inline constexpr std::size_t items = 500'000;
inline constexpr std::size_t named_tables = 20'000;  // toml++ searches these linearly
inline constexpr std::size_t table_keys = 1'000;
inline constexpr std::size_t choices = 1'000;

inline constexpr std::size_t topics = 100'000;
inline constexpr std::size_t workloads = 1'000;
inline constexpr std::size_t applications = 32;
inline constexpr std::size_t faults = 10'000;
inline constexpr std::size_t component_operations = 2'000;
inline constexpr std::int64_t chained_faults = 500;
inline constexpr std::int64_t partitions = 2'000'000;
inline constexpr std::int64_t replicas = 6'000'000;
inline constexpr std::int64_t clients = 20'000;
inline constexpr std::int64_t injections = 1'000'000;

inline constexpr std::int64_t year_ns = 365 * 86'400'000'000'000;
inline constexpr std::int64_t time_ns = 100 * year_ns;
inline constexpr std::int64_t size_bytes = 1'000'000'000'000'000;
inline constexpr std::int64_t rate_per_second = 10'000'000;
inline constexpr std::int64_t records = 250'000'000;
inline constexpr std::int64_t produced_bytes = 250'000'000'000;
inline constexpr std::int64_t scale = 1'000'000;
inline constexpr std::int64_t buffer_bytes = 4'000'000'000;

}  // namespace limits

// Checks size and nesting in one pass. It must precede the TOML parser, which recurses on nested keys.
void check_text_limits(std::string_view text, ErrorSink& errors);

// The mean of a few samples with a fixed seed.
[[nodiscard]] std::int64_t sampled_mean(const Value& value);
// The records or operations of all the workload's clients in a run; 0 without a rate.
[[nodiscard]] std::int64_t expected_record_count(const WorkloadSpec& workload, Duration duration);

// Checks totals: partitions, clients, records, bytes and fault injections.
void check_scenario_limits(const Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
