// Fits a generated scenario to Apache Kafka, which rejects some values that Squall accepts, and which is costly to start.
#include <algorithm>
#include <array>

#include "sim/runner/generator/program_episodes.h"
#include "sim/runner/generator/shared_parts.h"
#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

// A server that loses its only log directory exits, so disk errors are among them.
constexpr auto restarting_actions = std::to_array<std::string_view>(
    {"crash", "restart", "power_cut", "wipe", "disk_eio", "disk_fail_sync", "disk_full", "disk_capacity"});

// A boundary value is written in quotes.
std::int64_t number_in(const Table::Entry& entry) {
  return std::stoll(entry.scalar.substr(entry.scalar.starts_with('"') ? 1 : 0));
}

void clamp_setting(Table& config, std::string_view key, std::int64_t low, std::int64_t high = INT64_MAX) {
  if (const Table::Entry* const entry = config.find(key))
    config.number(key, std::clamp<std::int64_t>(number_in(*entry), low, high));
}

// Kafka's segments have at least 1 MiB, so they roll by age instead.
void roll_by_age(Table& config, const std::string& prefix) {
  const Table::Entry* const size = config.find(prefix + "segment.bytes");
  if (size == nullptr || (config.has("preallocate") && number_in(*size) == 1 << 20)) return;
  const auto age_ms = std::clamp<std::int64_t>(number_in(*size), 1500, 8000);
  const std::string age = prefix == "log." ? "log.roll.ms" : prefix + "segment.ms";
  if (!config.has(age)) config.number(age, age_ms);
  config.erase(prefix + "segment.bytes");
}

// Kafka allocates what these settings permit.
void fit_log_settings(Table& config) {
  roll_by_age(config, "");
  roll_by_age(config, "log.");
  config.erase("log.preallocate").erase("queued.max.requests");  // the internal topics have large segments
  if (config.has("preallocate")) config.number("segment.bytes", 1 << 20);
  for (const char* key : {"segment.index.bytes", "log.index.size.max.bytes"}) clamp_setting(config, key, 0, 1 << 20);
}

// Every supported release can change these while it runs.
constexpr auto dynamic_broker_settings = std::to_array<std::string_view>(
    {"log.index.interval.bytes", "log.roll.ms", "log.roll.jitter.ms", "log.segment.delete.delay.ms", "log.retention.bytes",
     "log.retention.ms", "message.max.bytes", "compression.type", "log.message.timestamp.type",
     "log.cleaner.delete.retention.ms", "log.cleaner.max.compaction.lag.ms", "log.cleaner.min.cleanable.ratio",
     "log.cleaner.backoff.ms", "log.cleaner.io.max.bytes.per.second", "max.connections", "max.connections.per.ip",
     "max.connection.creation.rate"});
// With Kafka's defaults. A change may at most double or halve a pool.
constexpr auto thread_pools = std::to_array<std::pair<std::string_view, std::int64_t>>(
    {{"num.io.threads", 8}, {"num.network.threads", 3}, {"num.replica.fetchers", 1}, {"log.cleaner.threads", 1}});

Table fit_broker_changes(Table& config, const Table& sampled, bool has_restart) {
  Table changes;
  for (const Table::Entry& entry : sampled.entries()) {
    if (std::ranges::count(dynamic_broker_settings, entry.key) > 0) changes.raw(entry.key, entry.scalar);
    const auto* const pool = std::ranges::find(thread_pools, entry.key, [](const auto& one) { return one.first; });
    if (pool == thread_pools.end() || has_restart) continue;  // a restart may set another size
    const Table::Entry* const given = config.find(entry.key);
    const std::int64_t size = given == nullptr ? pool->second : number_in(*given);
    // Each of these sizes may follow the other.
    changes.number(entry.key, number_in(entry) % 2 == 0 || size < 3 ? size + 1 : size - 1);
  }
  return changes;
}

// The step may start another release, and one setting that it lacks would cost the whole step.
void fit_restart_settings(Table& step) {
  const Table::Entry* const sampled = step.find("config");
  if (sampled == nullptr) return;
  Table kept;
  for (const Table::Entry& entry : sampled->tables.front().entries()) {
    const bool is_pool = std::ranges::count(thread_pools, entry.key, [](const auto& one) { return one.first; }) > 0;
    if (is_pool || std::ranges::count(dynamic_broker_settings, entry.key) > 0) kept.raw(entry.key, entry.scalar);
  }
  const std::string& node = step.find("node")->scalar;
  const bool reaches_all_brokers = node.contains("all.brokers") || node.contains("all.servers");
  reaches_all_brokers ? step.table("config", kept) : step.erase("config");
}

std::int64_t servers_selected(const Draft& draft, const std::string& selector) {
  if (selector.contains("client")) return 0;
  if (selector.contains("all.brokers")) return draft.brokers;
  if (selector.contains("all.controllers")) return draft.controllers;
  if (selector.contains("all.zookeepers")) return draft.ensemble;
  return selector.contains("all.") ? draft.brokers + draft.ensemble + (draft.combined ? 0 : draft.controllers) : 1;
}

}  // namespace

void fit_workloads_to_kafka(Draft& draft) {
  remove_workload(draft, "rare requests");  // it expects Squall's responses
}

void fit_settings_to_kafka(Draft& draft) {
  Table& config = draft.config;
  draft.tables.erase("cluster.broker_config");  // it puts the metadata directory inside a log directory
  roll_by_age(config, "metadata.log.");
  for (auto& [name, table] : draft.tables) roll_by_age(table, "metadata.log.");
  fit_log_settings(config);
  for (Topic& topic : draft.topics) fit_log_settings(topic.config);
  const bool has_restart = std::ranges::any_of(draft.faults, [](const Table& one) { return one.has("rolling_restart"); });
  std::erase_if(draft.faults, [&](Table& fault) {
    if (!fault.find("name")->scalar.starts_with("\"settings-")) return false;
    Table& step = fault.find("alter_config")->tables.front();
    Table& changes = step.find("config")->tables.front();
    if (!step.has("topic")) changes = fit_broker_changes(config, changes, has_restart);
    return changes.empty();
  });
  for (Table& fault : draft.faults) {
    if (Table::Entry* const step = fault.find("alter_config"))
      fit_log_settings(step->tables.front().find("config")->tables.front());
    if (Table::Entry* const step = fault.find("rolling_restart")) fit_restart_settings(step->tables.front());
  }
  // Kafka rejects it on a node that is only a broker.
  if (constexpr std::string_view auto_join = "controller.quorum.auto.join.enable"; config.has(auto_join)) {
    draft.tables["cluster.controller_config"].flag(auto_join, true);
    config.erase(auto_join);
  }
  config.erase("offsets.topic.segment.bytes").erase("transaction.state.log.segment.bytes");
  config.erase("share.coordinator.state.topic.segment.bytes");
  config.erase("group.share.initialize.retry.interval.ms");  // it must exceed the commit timeout
  config.erase("queued.max.request.bytes");                  // it must hold the largest request
  config.erase("initial.broker.registration.timeout.ms");    // a broker exits after it
  config.erase("log.cleaner.io.buffer.load.factor");
  config.erase("log.cleaner.dedupe.buffer.size");  // the sampled sizes are below the minimum of 1 MiB per thread
  // Two known bugs: longer times overflow in nanoseconds, and no cluster starts.
  clamp_setting(config, "connections.max.idle.ms", 0, std::int64_t{1} << 42U);
  clamp_setting(config, "leader.imbalance.check.interval.seconds", 0, INT32_MAX);
  clamp_setting(config, "num.recovery.threads.per.data.dir", 1, 64);  // each has a metric
  clamp_setting(config, "log.cleaner.io.buffer.size", 1024);
  clamp_setting(config, "controller.quorum.election.backoff.max.ms", 100);
  clamp_setting(config, "offsets.topic.replication.factor", 1, draft.brokers);
  if (config.has("group.consumer.session.timeout.ms"))
    config.number("group.consumer.min.session.timeout.ms", 1).number("group.consumer.min.heartbeat.interval.ms", 1);
  // Kafka creates each index file at its full size.
  if (!config.has("log.index.size.max.bytes")) config.number("log.index.size.max.bytes", 16'384);
}

void limit_restarts(const Draft& draft, std::vector<Table>& faults, const Choices& choices) {
  const bool rolls = std::ranges::any_of(faults, [](const Table& one) { return one.has("rolling_restart"); });
  limit_restarts_to(rolls ? 0 : choices.one_of("count", {1, 1, 2, 2, 3}), draft, faults);
}

void remove_restarting_actions(Draft& draft) {
  std::erase_if(draft.actions, [](const Action& one) { return std::ranges::count(restarting_actions, one.name) > 0; });
}

void limit_restarts_to(std::int64_t left, const Draft& draft, std::vector<Table>& faults) {
  for (Table& fault : faults) {
    const auto* const action = std::ranges::find_if(restarting_actions, [&](std::string_view one) { return fault.has(one); });
    if (action == restarting_actions.end()) continue;
    Table parameters = fault.find(*action)->tables.front();
    const std::string node = parameters.find("node")->scalar;
    if (const std::int64_t servers = servers_selected(draft, node); servers <= left) {
      left -= servers;
      if (servers > 0 && (fault.has("every") || fault.has("times"))) fault.number("times", 1);
      continue;
    }
    Table pause = Table{}.raw("node", node).time("for", draft.share(150));
    if (const Table::Entry* const length = parameters.find("for")) pause.raw("for", length->scalar);
    fault.erase(*action).erase("spare_last_copy").table("pause", pause);
  }
}

}  // namespace squall::generator
