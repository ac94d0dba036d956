// Settings that no feature depends on. Each can be set at the start, by alter_config or by a rolling restart, and a topic's
// setting also through its broker default. The broker's key tables say which of these ways a key has.
#include <algorithm>
#include <array>

#include "broker/config/config_keys.h"
#include "broker/config/kafka_behavior.h"
#include "sim/runner/generator/shared_parts.h"
#include "sim/scenario/plan/step_settings.h"
#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

// Whether the setting suits the topic. Null stands for the internal topics and those of admin clients.
using Suits = bool (*)(const Draft& draft, const Topic* topic);

bool suits_any(const Draft& /*draft*/, const Topic* /*topic*/) { return true; }
bool is_compacted_topic(const Draft& /*draft*/, const Topic* topic) {
  return topic != nullptr && topic->config.has("cleanup.policy");
}
bool is_uncompacted_topic(const Draft& draft, const Topic* topic) { return !is_compacted_topic(draft, topic); }
bool is_declared_topic(const Draft& /*draft*/, const Topic* topic) { return topic != nullptr; }
// Otherwise the size limits are those of the producers' own batches.
bool may_recompress(const Draft& draft, const Topic* /*topic*/) { return draft.record_bytes == 0; }
// Transactions and tables expect their records to stay, and a tiered topic's limits depend on each other.
bool tolerates_retention(const Draft& draft, const Topic* topic) {
  return !draft.tables.contains("store") && (topic == nullptr || topic == &draft.topics.front());
}
bool has_no_heap_limit(const Draft& draft, const Topic* /*topic*/) { return !draft.cluster.has("heap"); }
bool needs_no_cleaner(const Draft& draft, const Topic* /*topic*/) { return !draft.config.has("log.cleaner.backoff.ms"); }
bool deletes_no_topic(const Draft& draft, const Topic* /*topic*/) {
  return !draft.tables.contains("link") &&
         std::ranges::none_of(draft.workloads, [](const Table& one) { return one.has("admin"); });
}

struct FreeSetting {
  std::string_view key;
  // Boundary values, with commas between. "min", "max" and "listed" come from the key's row. They replace no feature's value.
  std::string_view edges;
  Range range = Range::number;  // of further values, if `high` is not 0
  std::int64_t low = 0;
  std::int64_t high = 0;
  Suits suits = suits_any;
};

constexpr auto free_settings = std::to_array<FreeSetting>({
    {"index.interval.bytes", "min,max", Range::bytes, 0, 2048},
    {"segment.index.bytes", "max", Range::number, 24, 512},
    {"segment.bytes", "max", Range::bytes, 4096, 16'384, is_uncompacted_topic},
    {"segment.ms", "max", Range::timer, 100, 1000},
    {"segment.jitter.ms", "min", Range::timer, 0, 100},
    {"file.delete.delay.ms", "min,max", Range::timer, 0, 400},
    {"preallocate", "listed"},
    {"flush.messages", "max", Range::number, 2, 20, is_declared_topic},
    {"flush.ms", "max", Range::timer, 50, 300},
    {"retention.bytes", "-1,max", Range::bytes, 0, 16'384, tolerates_retention},
    {"retention.ms", "-1,max", Range::timer, 100, 1000, tolerates_retention},
    {"max.message.bytes", "max"},
    {.key = "compression.type", .edges = "listed", .suits = may_recompress},
    {"compression.gzip.level", "min,1,max"},
    {"compression.lz4.level", "min,max"},
    {"compression.zstd.level", "min,0,5"},
    {"message.timestamp.type", "listed"},
    {"message.timestamp.before.max.ms", "86400000,9223372036854775806"},
    {"message.timestamp.after.max.ms", "86400000,max"},
    {"cleanup.policy", "delete"},
    {"delete.retention.ms", "max"},
    {"delete.retention.ms", "", Range::timer, 100, 500, is_compacted_topic},
    {"min.compaction.lag.ms", "min"},
    {"max.compaction.lag.ms", "9223372036854775806"},
    {"max.compaction.lag.ms", "", Range::timer, 150, 400, is_compacted_topic},
    {"min.cleanable.dirty.ratio", "min,0.3"},
    {"unclean.leader.election.enable", "false"},
    {"local.retention.bytes", "min"},
    {"local.retention.ms", "min"},
    {"remote.copy.lag.bytes", "min"},
    {"remote.copy.lag.ms", "0"},
    // Settings of brokers.
    {"remote.log.manager.copier.thread.pool.size", "", Range::number, 1, 4},
    {"remote.log.manager.expiration.thread.pool.size", "", Range::number, 1, 4},
    {"remote.log.reader.threads", "", Range::number, 1, 4},
    {"remote.log.manager.copy.max.bytes.per.second", "", Range::number, 1 << 20, INT32_MAX},
    {"remote.log.manager.fetch.max.bytes.per.second", "", Range::number, 64 << 20, INT32_MAX},
    {"remote.fetch.max.wait.ms", "300"},
    {"remote.list.offsets.request.timeout.ms", "20000"},
    {"follower.fetch.last.tiered.offset.enable", "listed"},
    {"log.roll.hours", "min,max"},
    {"log.roll.jitter.hours", "min"},
    {.key = "log.retention.minutes", .edges = "-1,max", .suits = tolerates_retention},
    {.key = "log.retention.hours", .edges = "-1,max", .suits = tolerates_retention},
    {.key = "log.cleaner.enable", .edges = "listed", .suits = needs_no_cleaner},
    {"log.cleaner.threads", "", Range::number, 1, 2},
    {"log.cleaner.backoff.ms", "5000"},
    {"log.cleaner.dedupe.buffer.size", "max", Range::number, 1200, 4800, has_no_heap_limit},
    {"log.cleaner.io.buffer.size", "min", Range::number, 128, 8192},
    {"log.cleaner.io.buffer.load.factor", "0.6,max"},
    {"log.cleaner.io.max.bytes.per.second", "max", Range::number, 4 << 20, 64 << 20},
    {"log.flush.offset.checkpoint.interval.ms", "max"},
    {"log.flush.start.offset.checkpoint.interval.ms", "max"},
    {"replica.high.watermark.checkpoint.interval.ms", "max"},
    {"num.recovery.threads.per.data.dir", "max", Range::number, 1, 8},
    {"num.replica.fetchers", "", Range::number, 1, 3},
    {"num.io.threads", "", Range::number, 1, 16},
    {"num.network.threads", "", Range::number, 1, 8},
    {"squall.io.offload", "listed"},
    {"squall.max.pipelined.requests", "max"},
    {"queued.max.requests", "max"},
    {"queued.max.request.bytes", "max"},
    {"socket.request.max.bytes", "2097152,max"},
    {"max.connections", "1000"},
    {"max.connections.per.ip", "500"},
    {"max.connections.per.ip.overrides", "127.0.0.1:1"},
    {"max.connection.creation.rate", "5000"},
    {"connections.max.idle.ms", "max"},
    {"fetch.max.bytes", "max"},
    {"replica.fetch.max.bytes", "max"},
    {"replica.fetch.response.max.bytes", "max"},
    {"max.incremental.fetch.session.cache.slots", "max", Range::number, 0, 8},
    {"max.request.partition.size.limit", "max"},
    {"num.partitions", "2,3"},
    {.key = "delete.topic.enable", .edges = "listed", .suits = deletes_no_topic},
    {"leader.imbalance.check.interval.seconds", "max"},
    {"metadata.log.segment.ms", "max"},
    {"metadata.log.max.snapshot.interval.ms", "min,max"},
    {"metadata.max.retention.bytes", "-1,max"},
    {"metadata.max.retention.ms", "-1,max"},
    {"producer.id.expiration.ms", "max"},
    {"producer.id.expiration.check.interval.ms", "max"},
    {"offsets.retention.minutes", "max"},
    {"offset.metadata.max.bytes", "100,8000"},
    {"group.consumer.min.session.timeout.ms", "min"},
    {"group.consumer.max.session.timeout.ms", "120000"},
    {"group.consumer.min.heartbeat.interval.ms", "min"},
    {"group.consumer.max.heartbeat.interval.ms", "30000"},
    {"transactional.id.expiration.ms", "max"},
});

std::string sample_edge(const FreeSetting& setting, const broker::ConfigKey& row, const Choices& choices) {
  std::string edge = choices.one_of("edge", broker::parse_list(setting.edges));
  if (edge == "min") return std::to_string(row.min);
  if (edge == "max") return std::to_string(std::min(row.max, row.type == broker::ConfigType::int32 ? INT32_MAX : INT64_MAX));
  if (edge != "listed") return edge;
  return choices.one_of("word", broker::parse_list(row.choices.empty() ? "true,false" : row.choices));
}

// Settings for `topic`, or for the brokers if it is null.
Table sample_free_settings(const Draft& draft, const Topic* topic, const Choices& choices) {
  const std::int64_t percent = choices.one_of("share", {10, 25, 50});
  Table config;
  for (const FreeSetting& setting : free_settings) {
    const broker::TopicConfigKey* const topic_row = broker::find_topic_config_key(setting.key);
    if ((topic != nullptr && topic_row == nullptr) || !choices.percent(setting.key, percent)) continue;
    const bool needs_store =
        setting.key.starts_with("remote.") || setting.key.starts_with("local.") || setting.key.contains("tiered");
    if (needs_store && !draft.tables.contains("store")) continue;
    const auto suits = [&](const Topic& one) { return setting.suits(draft, &one); };
    if (!setting.suits(draft, topic) || (topic == nullptr && !std::ranges::all_of(draft.topics, suits))) continue;
    const std::string_view broker_key = topic_row != nullptr ? topic_row->synonyms.front().broker_key : setting.key;
    const broker::ConfigKey& row = topic != nullptr ? topic_row->key : *broker::find_broker_config_key(broker_key);
    const bool is_set = (topic != nullptr ? topic->config : draft.config).has(row.name);
    const Choices own = choices.in(setting.key);
    if (!is_set && !setting.edges.empty() && (setting.high == 0 || own.percent("at an edge", 35))) {
      config.word(row.name, sample_edge(setting, row, own));
    } else if (setting.high > 0) {
      draft.sample(std::array{Setting{row.name, 100, setting.range, setting.low, setting.high}}, own, config);
    }
  }
  return config;
}

void add_unset_settings(const Table& settings, Table& into) {
  for (const Table::Entry& entry : settings.entries()) {
    if (!into.has(entry.key)) into.raw(entry.key, entry.scalar);
  }
}

void add_setting_change(Draft& draft, const std::string& name, const Choices& choices) {
  const Topic* const topic = choices.percent("of a topic", 55) ? &choices.one_of("topic", draft.topics) : nullptr;
  const Table sampled = sample_free_settings(draft, topic, choices);
  Table config;
  for (const Table::Entry& entry : sampled.entries()) {
    if (topic != nullptr || scenarios::is_step_setting(entry.key)) config.raw(entry.key, entry.scalar);
  }
  if (config.empty()) return;
  Table change;
  if (topic != nullptr) change.word("topic", topic->name);
  if (topic == nullptr && choices.percent("one broker", 40)) change.number("broker", 1);
  Table step = Table{}.word("name", name).time("at", draft.duration * choices.between("at", 5, 80) / 100);
  draft.faults.push_back(step.table("alter_config", change.table("config", config)));
}

void add_kafka_emulation(Draft& draft, const Choices& choices) {
  if (choices.percent("all", 8)) draft.cluster.word("emulate", "kafka");
  if (!choices.percent("mixed", 3)) return;
  for (const broker::ConfigKey& row : broker::behavior_config_keys())
    draft.config.flag(row.name, choices.percent(row.name, 50));
}

}  // namespace

void add_free_settings(Draft& draft, const Choices& choices) {
  if (draft.has_brokers() && draft.can_inspect_servers) add_kafka_emulation(draft, choices.in("emulation"));
  if (!draft.has_brokers() || is_scripted(draft)) return;
  if (choices.percent("brokers", 25))
    add_unset_settings(sample_free_settings(draft, nullptr, choices.in("brokers")), draft.config);
  for (Topic& topic : draft.topics) {
    const Choices own = choices.in(topic.name);
    if (own.percent("present", 15)) add_unset_settings(sample_free_settings(draft, &topic, own), topic.config);
  }
  for (Table& fault : draft.faults) {
    Table::Entry* const restart = fault.find("rolling_restart");
    if (restart == nullptr || draft.tables.contains("link") || !choices.percent("by restart", 50)) continue;
    restart->tables.front().table("config", sample_free_settings(draft, nullptr, choices.in("restart")));
  }
  if (!allows_steps(draft) || !choices.percent("changes", 22)) return;
  for (std::int64_t number = choices.between("count", 1, 4); number > 0; --number) {
    const std::string name = "settings-" + std::to_string(number);
    add_setting_change(draft, name, choices.in(name));
  }
}

}  // namespace squall::generator
