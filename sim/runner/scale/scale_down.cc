#include "sim/runner/scale/scale_down.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <set>

#include "broker/config/config_keys.h"
#include "broker/config/kafka_behavior.h"
#include "core/base/assert.h"
#include "sim/model/payload.h"
#include "sim/runner/scale/write_load.h"
#include "sim/scenario/language/limits.h"

namespace squall::scenarios {
namespace {

// A setting that counts bytes or records of topic data. Limits on one batch or request are not listed, because a record keeps
// its size. Neither are the settings of internal topics.
struct ScaledSetting {
  std::string_view key;
  std::int64_t batches_min = 0;  // the value must hold this many of the largest batch
  std::int64_t min = 1;
};

constexpr std::string_view upload_part_key = "rsm.config.storage.s3.multipart.upload.part.size";
constexpr std::int64_t upload_part_default = 8 << 20;
constexpr std::array link_fetch_defaults{std::pair{"fetch.max.bytes", 32 << 20},
                                         std::pair{"max.partition.fetch.bytes", 8 << 20}};

constexpr auto scaled_settings = std::to_array<ScaledSetting>({
    {"log.segment.bytes", 1, 4096},
    {"segment.bytes", 1, 256},
    {"log.retention.bytes"},
    {"retention.bytes"},
    {"log.local.retention.bytes"},
    {"local.retention.bytes"},
    {"log.remote.copy.lag.bytes"},
    {"remote.copy.lag.bytes"},
    {"log.index.interval.bytes"},
    {"index.interval.bytes"},
    {"log.flush.interval.messages"},
    {"flush.messages"},
    {"fetch.max.bytes", 1, 1024},
    {"max.partition.fetch.bytes", 1, 1024},
    {"replica.fetch.max.bytes"},
    {"replica.fetch.response.max.bytes", 1, 256},
    {"replica.fetch.min.bytes"},
    {"queued.max.request.bytes", 16, 1 << 20},
    {"leader.replication.throttled.rate"},
    {"follower.replication.throttled.rate"},
    {"replica.alter.log.dirs.io.max.bytes.per.second"},
    {"log.cleaner.io.max.bytes.per.second"},
    {"squall.log.scrub.bytes.per.second"},
    {"remote.log.manager.copy.max.bytes.per.second"},
    {"remote.log.manager.fetch.max.bytes.per.second"},
    {"squall.remote.cache.bytes", 64, 1 << 16},
    {"squall.remote.read.ahead.bytes", 4},
    {"squall.remote.block.bytes", 1},
    {upload_part_key, 0, 1024},
});

const Value* find_entry(const ConfigEntries& entries, std::string_view key) {
  const auto found = std::ranges::find(entries, key, &ConfigEntries::value_type::first);
  return found == entries.end() ? nullptr : &found->second;
}

// Applies `change` to a fixed value, or to each argument of a distribution.
Value transformed(const Value& value, const std::function<std::int64_t(std::int64_t)>& change) {
  if (value.is_fixed()) return Value::fixed(change(value.least()), value.unit());
  const std::string text = value.to_string();
  const std::size_t open = text.find('(');
  std::vector<std::string> parts = broker::parse_list(text.substr(open + 1, text.size() - open - 2));
  for (std::string& part : parts) {
    const std::int64_t changed = change(parse_quantity(part, value.unit()).value_or(0));
    part = write_quantity(std::min(changed, limits::year_ns), value.unit());
  }
  auto result = Value::parse(fmt::format("{}({})", text.substr(0, open), fmt::join(parts, ", ")), value.unit());
  SQUALL_ASSERT(result.has_value(), "a monotonic change keeps a distribution valid");
  return std::move(*result);
}

// Tables and transactions have a rate even if the scenario gives none.
std::optional<Value> effective_rate(const WorkloadSpec& workload) {
  if (workload.rate || workload.kind == WorkloadKind::produce) return workload.rate;
  return Value::fixed(workload.kind == WorkloadKind::table ? 50'000 : 10'000, Unit::rate);
}

class Scaler {
 public:
  Scaler(const Scenario& real, std::int64_t factor) : real_{real}, scaled_{real}, factor_{factor} {}

  Scenario run() && {
    scaled_.run.scale = factor_;
    if (factor_ == 1) return std::move(scaled_);
    for (WorkloadSpec& workload : scaled_.workloads) {
      if (writes_records(workload)) scale_writes(workload);
    }
    for (TopicSpec& topic : scaled_.topics) {
      if (const std::int64_t bytes = typical_batch_bytes(scaled_, topic); bytes > 0) {
        typical_batches_.insert(bytes);
        batch_bytes_ = std::max(batch_bytes_, bytes);
      }
      topic.preload_bytes = divided(topic.preload_bytes);
    }
    for (WorkloadSpec& workload : scaled_.workloads) scale_reads(workload);
    scale_servers();
    for (FaultSpec& fault : scaled_.faults) {
      fault.step.unscaled_config = fault.step.config;
      scale_settings(fault.step.config);
      for (auto& [name, value] : fault.values) {
        if (name == "throttle") divide(value);
      }
    }
    widen_throttle_window();
    return std::move(scaled_);
  }

 private:
  // Zero, negative values and INT64_MAX mean "none" or "no limit".
  [[nodiscard]] std::int64_t divided(std::int64_t value, std::int64_t min = 1) const {
    if (value <= 0 || value == INT64_MAX) return value;
    return std::max(rounded_ratio(value, 1, factor_), std::min(min, value));
  }
  void divide(Value& value, std::int64_t min = 1) const {
    value = transformed(value, [&](std::int64_t one) { return divided(one, min); });
  }
  void multiply(Value& value, std::int64_t max = limits::year_ns) const {
    value = transformed(value, [&](std::int64_t one) { return std::min(rounded_ratio(one, factor_), max); });
  }

  // A fetch may end in a partial batch, which counts against throttles and is sent again. With room for only a few batches that
  // would be a large share, so the limit is raised until it is just above a whole number of them.
  [[nodiscard]] std::int64_t partition_fetch_bytes(std::int64_t real_bytes) const {
    std::int64_t bytes = divided(real_bytes, batch_bytes_);
    const auto is_wasteful = [&](std::int64_t batch) { return bytes % batch > bytes / 50; };
    while (bytes < real_bytes && std::ranges::any_of(typical_batches_, is_wasteful)) bytes += 1 + bytes / 200;
    return std::min(bytes, real_bytes);
  }

  void scale_writes(WorkloadSpec& workload) {
    workload.rate = effective_rate(workload);
    const WriteLoad before = write_load_of(real_, workload);
    workload.unscaled_batch_records = 1 + workload.batch_size.least() / before.stored_bytes();
    if (workload.rate) divide(*workload.rate);
    for (RateChange& change : workload.rate_changes) change.to = divided(change.to);
    if (workload.churn) divide(*workload.churn);
    workload.fleet = divided(workload.fleet);
    for (Value* value : {&workload.records, &workload.buffer_records, &workload.request_size}) divide(*value);
    // With room for only a few records, the first one for a failed broker would block the producer.
    constexpr std::int64_t buffered_records_min = 4;
    divide(workload.buffer_size, buffered_records_min * before.stored_bytes());
    workload.batch_size =
        Value::fixed(batch_header_size + divided(workload.batch_size.least() - batch_header_size), Unit::bytes);
    scale_keys(workload);
    // Fewer records share a batch header. Their values give up the difference, so that the log grows at the right rate.
    const std::int64_t excess = write_load_of(real_, workload).stored_bytes() - before.stored_bytes();
    // The shorter records must not fit more often into a batch.
    if (const std::int64_t fitting = (workload.batch_size.least() - batch_header_size) / before.record_bytes; excess > 0) {
      const std::int64_t record_bytes = std::max<std::int64_t>(before.record_bytes - excess, payload_bytes_min);
      workload.batch_size = Value::fixed(batch_header_size + fitting * record_bytes + record_bytes / 2, Unit::bytes);
    }
    workload.record_size = transformed(
        workload.record_size, [&](std::int64_t bytes) { return std::max<std::int64_t>(bytes - excess, payload_bytes_min); });
    const WriteLoad after = write_load_of(real_, workload);
    batch_bytes_ = std::max(batch_bytes_, after.batch_bytes_max);
    // The quota counts whole requests.
    const auto request_bytes = [](const WriteLoad& load) {
      constexpr std::int64_t request_framing = 70;
      return load.stored_bytes() + request_framing / load.batch_records;
    };
    for (auto& [key, value] : workload.quota) {
      if (key != "producer_byte_rate") continue;
      value = Value::fixed(divided(rounded_ratio(value.least(), request_bytes(after), request_bytes(before))), value.unit());
    }
  }

  // A compacted topic's size follows its keys. Enough of them stay to reach every partition.
  void scale_keys(WorkloadSpec& workload) const {
    const TopicSpec* topic = declared_topic(real_, workload.topic);
    if (topic == nullptr || !is_compacted_topic(real_, *topic)) return;
    for (Value* keys : {&workload.keys, &workload.table_keys}) {
      if (keys->shape() == Value::Shape::choice) continue;
      const std::int64_t first = keys->least();
      *keys =
          transformed(*keys, [&](std::int64_t key) { return first + divided(key - first, 10 * topic->partitions.least()); });
    }
  }

  void scale_reads(WorkloadSpec& workload) const {
    for (auto& [key, value] : workload.quota) {
      if (key == "consumer_byte_rate") divide(value);
    }
    // A transaction keeps its size, its poll and its duration; there are fewer of them.
    if (workload.kind != WorkloadKind::consume && workload.kind != WorkloadKind::table) return;
    divide(workload.min_bytes);
    workload.max_bytes = transformed(workload.max_bytes, [&](std::int64_t bytes) { return partition_fetch_bytes(bytes); });
    divide(workload.fetch_size, batch_bytes_);
    divide(workload.poll_records);
    multiply(workload.work);
    for (auto& [index, work] : workload.partition_work) multiply(work);
    multiply(workload.poison, probability_certain);
  }

  [[nodiscard]] const Value* broker_setting(std::string_view key) const {
    const Value* value = find_entry(real_.cluster.broker_config, key);
    return value != nullptr ? value : find_entry(real_.cluster.config, key);
  }

  void scale_servers() {
    ClusterSpec& cluster = scaled_.cluster;
    for (const ScaledSetting& setting : scaled_settings) {
      const broker::ConfigKey* key = broker::find_broker_config_key(setting.key);
      if (key == nullptr || broker_setting(setting.key) != nullptr) continue;
      if (setting.key.contains("remote") && !scaled_.store) continue;
      if (cluster.emulate == "kafka" && broker::selects_kafka_behavior(setting.key, "0")) continue;
      // Clients limit their own fetches, and the final read needs large ones.
      if (setting.key == "fetch.max.bytes") continue;
      const std::int64_t fallback = broker::parse_integer(key->default_value.value_or("")).value_or(0);
      if (divided(fallback) != fallback) cluster.config.emplace_back(setting.key, Value::word(std::to_string(fallback)));
    }
    if (scaled_.store && broker_setting(upload_part_key) == nullptr) {
      cluster.broker_config.emplace_back(upload_part_key, Value::word(std::to_string(upload_part_default)));
    }
    for (ConfigEntries* entries : {&cluster.config, &cluster.broker_config, &cluster.controller_config}) {
      scale_settings(*entries);
    }
    for (TopicSpec& topic : scaled_.topics) scale_settings(topic.config);
    if (!scaled_.link) return;
    for (const auto& [key, bytes] : link_fetch_defaults) {
      if (find_entry(scaled_.link->config, key) == nullptr)
        scaled_.link->config.emplace_back(key, Value::word(std::to_string(bytes)));
    }
    scale_settings(scaled_.link->config);
    scale_settings(scaled_.link->destination.config);
  }

  // A throttle forgets an overdraft that is longer than its window. A fetch has at least one batch, however large the factor.
  void widen_throttle_window() {
    constexpr std::string_view key = "replication.quota.window.num";
    const std::int64_t burst = fetch_round_bytes(scaled_);
    const std::int64_t samples = broker_number(real_.cluster, key);
    const std::int64_t needed =
        3 * burst / lowest_throttle(scaled_) / broker_number(real_.cluster, "replication.quota.window.size.seconds");
    // An exact run may overdraw too, and that is kept.
    const std::int64_t proportional = rounded_ratio(burst, samples * factor_, fetch_round_bytes(real_));
    const std::int64_t wanted = std::min<std::int64_t>({needed, proportional, INT32_MAX});
    if (wanted <= samples) return;
    std::erase_if(scaled_.cluster.broker_config, [&](const auto& entry) { return entry.first == key; });
    scaled_.cluster.broker_config.emplace_back(key, Value::word(std::to_string(wanted)));
  }

  // An invalid value stays, for the broker to reject.
  void scale_settings(ConfigEntries& entries) const {
    for (auto& [key, value] : entries) {
      const auto* setting = std::ranges::find(scaled_settings, key, &ScaledSetting::key);
      if (setting == scaled_settings.end()) continue;
      const std::string text = value.to_string();
      const broker::TopicConfigKey* topic_key = broker::find_topic_config_key(key);
      const broker::ConfigKey* row = topic_key != nullptr ? &topic_key->key : broker::find_broker_config_key(key);
      if (row != nullptr && broker::check_value(*row, text)) continue;
      const bool is_decimal = row != nullptr && row->type == broker::ConfigType::decimal;
      const auto number = is_decimal ? broker::scaled_decimal(text, 0) : broker::parse_integer(text);
      if (!number) continue;
      const std::int64_t min = std::max(setting->min, setting->batches_min * batch_bytes_);
      value = Value::word(
          std::to_string(key == "replica.fetch.max.bytes" ? partition_fetch_bytes(*number) : divided(*number, min)));
    }
  }

  const Scenario& real_;
  Scenario scaled_;
  std::int64_t factor_;
  std::int64_t batch_bytes_ = 256;          // the largest scaled batch
  std::set<std::int64_t> typical_batches_;  // their sizes, over all topics
};

std::int64_t tenth_of(std::int64_t amount) { return std::max<std::int64_t>(1, amount / 10); }

// The largest factor that a workload allows, and the reason.
struct FactorLimit {
  std::int64_t factor = INT64_MAX;
  std::string_view reason{};
};

FactorLimit factor_limit_of(const Scenario& real, WorkloadSpec workload) {
  if (std::ranges::any_of(workload.operations, is_conformance_round)) {
    return {1, "tests exact limits of the API"};
  }
  if (workload.fleet > 0 && (real.cluster.limits.heap > 0 || real.cluster.limits.open_files > 0))
    return {1, "would open too few connections to test `heap` or `open_files`"};
  if (workload.kind == WorkloadKind::consume) {
    std::int64_t work = sampled_mean(workload.work);
    for (const auto& [index, own] : workload.partition_work) work = std::max(work, sampled_mean(own));
    const std::int64_t poll = workload.poll_records.least();
    if (workload.group.empty()) return {};
    if (workload.think.greatest() > 0) return {poll, "would read more than `poll_records` after each `think`"};
    if (work == 0) return {};
    return {std::max(poll, workload.max_poll_interval.least() / 2 / work),
            "would spend most of `max_poll_interval` on one simulated record"};
  }
  workload.rate = effective_rate(workload);
  FactorLimit limit;
  if (!writes_records(workload)) return limit;
  const auto keep_ten = [&](std::int64_t amount, std::string_view reason) {
    if (amount > 0 && tenth_of(amount) < limit.factor) limit = {tenth_of(amount), reason};
  };
  // Rates are whole numbers per 1,000 s.
  const WriteLoad load = write_load_of(real, workload);
  keep_ten(std::min(load.records, load.rate), "would send too few records to measure");
  keep_ten(workload.records.least(), "would have too few `records` for each client");
  // Each client commits once at its start and once after the heal, whatever its rate.
  if (workload.kind == WorkloadKind::transactions) {
    const std::int64_t transactions = load.records / std::max<std::int64_t>(1, sampled_mean(workload.transaction_size));
    keep_ten(transactions / std::max<std::int64_t>(1, workload.clients.least()),
             "would have too few transactions for each client");
  }
  if (workload.churn) keep_ten(workload.churn->least(), "would have too little `churn` to measure");
  return limit;
}

// A bound must not pass or fail because of the factor.
std::optional<std::string> find_unscalable_bound(const ImpactBounds& bounds, std::int64_t factor) {
  if (factor <= 1) return std::nullopt;
  if (bounds.latency_p99_max) return "scaling distorts latencies; remove expect.latency_p99_max, or use an exact run";
  for (const auto& [name, bound] : {std::pair{"lag_max", bounds.lag_max}, std::pair{"link_lag_max", bounds.link_lag_max}}) {
    if (!bound || bound->unit() != Unit::count || factor <= tenth_of(bound->least())) continue;
    return fmt::format("at scale {}, expect.{} is less than 10 simulated records; use a scale of at most {}, or give a time",
                       factor, name, tenth_of(bound->least()));
  }
  return std::nullopt;
}

}  // namespace

std::int64_t lowest_throttle(const Scenario& scenario) {
  std::int64_t lowest = INT64_MAX;
  const auto consider = [&](std::int64_t rate) { lowest = rate > 0 ? std::min(lowest, rate) : lowest; };
  for (const FaultSpec& fault : scenario.faults) {
    for (const auto& [key, value] : fault.step.config) {
      if (key.ends_with(".throttled.rate")) consider(broker::parse_integer(value.to_string()).value_or(0));
    }
    for (const auto& [name, value] : fault.values) {
      if (name == "throttle") consider(sampled_mean(value));
    }
  }
  return lowest;
}

std::int64_t fetch_round_bytes(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  std::int64_t replicas = 0;
  for (const TopicSpec& topic : scenario.topics) replicas += topic.partitions.least() * topic.replication;
  const std::int64_t brokers = std::max<std::int64_t>(cluster.brokers, 2);
  const std::int64_t fetchers = (brokers - 1) * broker_number(cluster, "num.replica.fetchers");
  return std::min(rounded_ratio(replicas / brokers + 1, broker_number(cluster, "replica.fetch.max.bytes")),
                  rounded_ratio(fetchers, broker_number(cluster, "replica.fetch.response.max.bytes")));
}

Scenario scale_down(const Scenario& real, std::int64_t factor) {
  SQUALL_ASSERT(factor >= 1 && !real.swarm, "the scenario is frozen, and \"auto\" is resolved");
  return Scaler{real, factor}.run();
}

std::optional<LanguageError> find_unscalable(const Scenario& real, std::int64_t factor) {
  if (auto message = find_unscalable_bound(real.expect.impact, factor)) {
    return LanguageError{real.file, real.run.scale_place, "run.scale", std::move(*message)};
  }
  for (const WorkloadSpec& workload : real.workloads) {
    const FactorLimit limit = factor_limit_of(real, workload);
    if (factor <= std::max<std::int64_t>(limit.factor, 1)) continue;
    return LanguageError{real.file, real.run.scale_place, "run.scale",
                         fmt::format("at scale {}, workload \"{}\" {}; use a scale of at most {}, or change the workload",
                                     factor, workload.name, limit.reason, limit.factor)};
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
