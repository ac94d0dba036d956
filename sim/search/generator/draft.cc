#include "sim/search/generator/draft.h"

#include <algorithm>

namespace squall::generator {

void Draft::sample(std::span<const Setting> settings, const Choices& all, Table& into) const {
  for (const Setting& setting : settings) {
    const Choices choices = all.in(setting.key);
    if (!choices.percent("changed", setting.percent)) continue;
    switch (setting.range) {
      case Range::number: into.number(setting.key, choices.scaled("value", setting.low, setting.high)); break;
      case Range::bytes: into.number(setting.key, size(choices, "value", setting.low, setting.high)); break;
      case Range::timer: into.millis(setting.key, timer(choices, "value", setting.low, setting.high)); break;
      case Range::flag: into.flag(setting.key, choices.percent("value", 50)); break;
    }
  }
}

void Draft::sample_profile(Table& workload, const Choices& choices) const {
  if (!choices.percent("real client", 20)) return;
  workload.word("client", choices.one_of("client", {"java", "librdkafka"}));
  workload.time("reconnect_backoff_max", std::min<Duration>(unit, std::chrono::seconds{1}));
}

void Draft::add_clients(Table workload, const std::string& name, const Choices& choices) {
  workloads.push_back(workload.word("name", name).time("request_timeout", timer(choices, "request timeout", 100, 500)));
  clients.push_back({"client(" + name + ")", 2});
}

Table Draft::document(std::string_view title) const {
  Table root;
  root.word("title", title).table("cluster", cluster);
  if (!config.empty()) root.table("cluster.config", config);
  if (!ensemble_config.empty()) root.table("cluster.ensemble_config", ensemble_config);
  for (const Topic& topic : topics) {
    Table table;
    table.word("name", topic.name).number("partitions", topic.partitions).number("replication", topic.replication);
    if (topic.preload_bytes > 0) table.number("preload", topic.preload_bytes);
    root.append("topic", topic.config.empty() ? table : table.table("config", topic.config));
  }
  for (const Table& workload : workloads) root.append("workload", workload);
  for (const auto& [name, table] : tables) root.table(name, table);
  for (const Table& fault : faults) root.append("fault", fault);
  root.table("expect", expect).table("run", run);
  return root;
}

}  // namespace squall::generator
