// More records for little more CPU time, and the large runs. A run's cost follows its requests, so the batches get fuller
// or larger while their number stays about the same.
#include <algorithm>
#include <array>

#include "sim/runner/generator/shared_parts.h"
#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

// With these keys, a group takes time for each record.
constexpr auto per_record_keys = std::to_array<std::string_view>({"work", "partition_work", "poll_records", "poison"});

// Multiplies a positive number, the count of a rate, or the upper bound of a distribution.
void multiply_value(Table& table, std::string_view key, std::int64_t factor) {
  Table::Entry* const entry = table.find(key);
  if (entry == nullptr || entry->scalar.contains('-')) return;
  std::string& text = entry->scalar;
  const std::size_t start = text.find_first_of("0123456789", text.contains(',') ? text.rfind(',') : 0);
  if (start == std::string::npos) return;
  std::size_t length = 0;
  const std::int64_t value = std::stoll(text.substr(start), &length);
  if (value <= INT32_MAX / factor) text.replace(start, length, std::to_string(value * factor));
}

// Multiplies the sizes and byte rates that limit the producers' records, also in nested tables.
void multiply_limits(Table& table, std::int64_t factor) {
  for (const Table::Entry& entry : table.entries()) {
    const std::string& key = entry.key;
    for (Table& nested : table.find(key)->tables) multiply_limits(nested, factor);
    if (key.starts_with("metadata.") || key.contains("index") || key.contains(".min.")) continue;
    if (key.contains("byte") || key.contains("throttle") || key.ends_with("_size") || key.ends_with("part.size") ||
        key == "bandwidth")
      multiply_value(table, key, factor);
  }
}

bool has_plain_producer(Draft& draft, const Topic& topic) {
  return std::ranges::any_of(
      draft.workloads, [&](Table& one) { return one.has("produce") && one.find("produce")->scalar == '"' + topic.name + '"'; });
}

void enlarge_batches(Draft& draft, const Choices& choices) {
  const bool has_more_records = choices.percent("more records", 50);
  const std::int64_t factor = has_more_records ? choices.scaled("factor", 8, 40) : choices.scaled("factor", 16, 400);
  multiply_limits(draft.config, factor);
  for (auto& [name, table] : draft.tables) {
    if (name != "store") multiply_limits(table, factor);
  }
  for (Table& fault : draft.faults) multiply_limits(fault, factor);
  for (Topic& topic : draft.topics) {
    if (has_plain_producer(draft, topic)) multiply_limits(topic.config, factor);
  }
  for (Table& workload : draft.workloads) {
    if (!workload.has("produce") && !workload.has("consume")) continue;
    multiply_limits(workload, factor);
    if (!workload.has("produce") || !has_more_records) continue;
    multiply_value(workload, "rate", factor);
    workload.word("record_size", "uniform(40, 80)").time("linger", draft.share(25)).erase("rate_changes").erase("churn");
  }
}

void add_many_clients(Draft& draft, const Choices& choices) {
  draft.config.erase("group.max.size").erase("group.consumer.max.size");
  for (Table& workload : draft.workloads) {
    if (!workload.has("admin") && !workload.has("table")) multiply_value(workload, "clients", choices.between("factor", 3, 5));
  }
}

}  // namespace

void add_dense_load(Draft& draft, const Choices& choices) {
  const auto is_slow_group = [](const Table& one) {
    return one.has("group") && std::ranges::any_of(per_record_keys, [&](std::string_view key) { return one.has(key); });
  };
  if (!draft.has_brokers() || is_scripted(draft) || draft.record_bytes > 0 || draft.hardware == "hdd-1g") return;
  if (std::ranges::any_of(draft.workloads, is_slow_group) || !choices.percent("present", 80)) return;
  // The checks of a calm run need headroom, which they estimate by records.
  const std::int64_t factor = choices.between("factor", 3, draft.calm ? 4 : 9);
  Table& producer = draft.workloads.front();
  multiply_value(producer, "rate", factor);
  producer.word("record_size", "uniform(40, " + std::to_string(choices.scaled("record size", 40, 600 / factor)) + ")");
  producer.number("batch_size", 1024).time("linger", draft.timer(choices, "linger", 15, 50));
  draft.produced_bytes *= factor;
}

// With tiny segments, a few records per second can keep a hard disk fully busy, and a follower then never catches up.
// A run does not shed its load under a bound in [expect], so the producers stop halfway through the time for recovery.
void end_load_on_hard_disks(Draft& draft) {
  if (draft.hardware != "hdd-1g" || !draft.expect.has("full_isr_after_heal")) return;
  for (Table& workload : draft.workloads) {
    const bool writes = workload.has("produce") || (workload.has("transactions") && !workload.has("input"));
    if (writes && !workload.has("stop")) workload.time("stop", draft.duration + std::chrono::seconds{20} + (draft.unit * 20));
  }
}

void add_large_load(Draft& draft, const Choices& choices) {
  if (draft.required != "large") return;
  for (Table& workload : draft.workloads) {
    // A reader that starts again and again would take most of the time.
    if (workload.has("rewind")) workload.time("think", draft.share(10));
    if (!workload.has("group")) continue;
    for (const std::string_view key : per_record_keys) workload.erase(key);
  }
  multiply_value(draft.config, "message.max.bytes", 64);
  draft.config.erase("offsets.topic.segment.bytes");  // a group's record grows with its members and partitions
  if (draft.brokers > 5) return;                      // the topology is the large part
  switch (choices.between("part", 0, 5)) {
    case 0: add_many_clients(draft, choices); break;
    case 1:
    case 2: draft.topics.front().partitions = choices.scaled("partitions", 17, 140); break;
    default: enlarge_batches(draft, choices); break;
  }
}

// Existing data gives recovery, retention, lookups and new replicas many segments to work on.
void add_existing_data(Draft& draft, const Choices& choices) {
  const bool is_large = draft.required == "large";
  if (!draft.has_brokers() || draft.record_bytes > 0 || !choices.percent("present", is_large ? 50 : 8)) return;
  Topic& topic = draft.topics.front();
  const Table::Entry* const segment = topic.config.find("segment.bytes");
  if (segment == nullptr || segment->scalar.starts_with('"')) return;
  const std::int64_t bytes = std::stoll(segment->scalar) * choices.scaled("segments", 3, is_large ? 150 : 20);
  topic.preload_bytes = std::min<std::int64_t>(bytes, 16 << 20);
}

}  // namespace squall::generator
