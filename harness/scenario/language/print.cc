#include "harness/scenario/language/print.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/json.h"
#include "harness/scenario/language/client_profile.h"
#include "harness/scenario/language/settings.h"
#include "harness/scenario/language/trigger_words.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

std::string toml_string(std::string_view text) { return Json{text}.dump(); }

bool is_bare_key(std::string_view key) {
  return !key.empty() && std::ranges::all_of(key, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-';
  });
}

std::string key_text(std::string_view key) { return is_bare_key(key) ? std::string{key} : toml_string(key); }

// A number or a truth needs no quotes, unless a number would come back as another text.
std::string word_text(std::string_view text) {
  if (text == "true" || text == "false") return std::string{text};
  const bool digits =
      !text.empty() && text.size() <= 18 && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
  return digits && (text.size() == 1 || text[0] != '0') ? std::string{text} : toml_string(text);
}

std::string value_text(const Value& value) { return word_text(value.to_string()); }

// The lines of one table, or the members of an inline one.
class Lines {
 public:
  void add(std::string_view key, std::string text) { lines_.push_back(fmt::format("{} = {}", key_text(key), text)); }
  void add(std::string_view key, const Value& value, const Value& fallback) {
    if (value != fallback) add(key, value_text(value));
  }
  void add(std::string_view key, const std::optional<Value>& value) {
    if (value) add(key, value_text(*value));
  }
  void add(std::string_view key, std::int64_t number, std::int64_t fallback) {
    if (number != fallback) add(key, fmt::format("{}", number));
  }
  void add(std::string_view key, const ConfigEntries& entries) {
    Lines members;
    for (const auto& [name, value] : entries) members.add(name, value_text(value));
    if (!entries.empty()) add(key, members.inline_table());
  }

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  [[nodiscard]] std::string inline_table() const {
    return lines_.empty() ? "{}" : fmt::format("{{ {} }}", fmt::join(lines_, ", "));
  }
  [[nodiscard]] std::string table(std::string_view header) const {
    return fmt::format("\n{}\n{}\n", header, fmt::join(lines_, "\n"));
  }

 private:
  std::vector<std::string> lines_;
};

std::string cluster_text(const ClusterSpec& cluster) {
  const ClusterSpec defaults;
  Lines lines;
  const auto nodes = [&](std::string_view key, std::int64_t count, const std::optional<Value>& drawn, std::int64_t fallback) {
    lines.add(key, drawn);
    if (!drawn) lines.add(key, count, fallback);
  };
  nodes("ensemble", cluster.ensemble, cluster.drawn_ensemble, defaults.ensemble);
  nodes("brokers", cluster.brokers, cluster.drawn_brokers, cluster.ensemble > 0 ? 0 : defaults.brokers);
  nodes("controllers", cluster.controllers, cluster.drawn_controllers, defaults.controllers);
  if (cluster.combined) lines.add("combined", "true");
  if (cluster.dynamic_voters) lines.add("voters", "\"dynamic\"");
  lines.add("initial_voters", cluster.initial_voters, defaults.initial_voters);
  lines.add("first_broker_id", cluster.first_broker_id, defaults.first_broker_id);
  lines.add("racks", cluster.racks, defaults.racks);
  if (cluster.hardware != defaults.hardware) lines.add("hardware", toml_string(cluster.hardware));
  lines.add("costs", cluster.costs);
  lines.add("shared_cores", cluster.shared_cores, defaults.shared_cores);
  lines.add("disks", cluster.disks, defaults.disks);
  lines.add("log_dir_depth", cluster.log_dir_depth, defaults.log_dir_depth);
  lines.add("disk_size", cluster.disk_size);
  lines.add("transaction_version", cluster.transaction_version);
  lines.add("page_cache", cluster.page_cache);
  lines.add("clock_skew", cluster.clock_skew);
  lines.add("config", cluster.config);
  lines.add("broker_config", cluster.broker_config);
  lines.add("controller_config", cluster.controller_config);
  lines.add("ensemble_config", cluster.ensemble_config);
  return lines.empty() ? "" : lines.table("[cluster]");
}

std::string topic_text(const TopicSpec& topic) {
  const TopicSpec defaults;
  Lines lines;
  lines.add("name", toml_string(topic.name));
  lines.add("partitions", topic.partitions, defaults.partitions);
  lines.add("replication", topic.replication, defaults.replication);
  if (topic.preload_bytes > 0) lines.add("preload", toml_string(write_quantity(topic.preload_bytes, Unit::bytes)));
  if (topic.preload_time > Duration{})
    lines.add("preload", toml_string(write_quantity(topic.preload_time.count(), Unit::duration)));
  lines.add("config", topic.config);
  return lines.table("[[topic]]");
}

// `operations` of a workload.
template <class Operation>
std::string operations_text(const std::vector<Operation>& operations, std::span<const std::string_view> known) {
  std::vector<std::string> names;
  for (const Operation one : operations) names.push_back(toml_string(known[static_cast<std::size_t>(one)]));
  return fmt::format("[{}]", fmt::join(names, ", "));
}

void add_rack(std::int64_t rack, Lines& lines) {
  if (rack > 0) lines.add("rack", fmt::format("\"rack-{}\"", rack));
}

void add_load(const WorkloadSpec& workload, Lines& lines) {
  std::vector<std::string> changes;
  for (const RateChange& change : workload.rate_changes) {
    Lines members;
    members.add("at", Value::fixed(change.at.count(), Unit::duration));
    members.add("to", Value::fixed(change.to, Unit::rate));
    members.add("over", Value::fixed(change.over.count(), Unit::duration), Value::fixed(0, Unit::duration));
    changes.push_back(members.inline_table());
  }
  if (!changes.empty()) lines.add("rate_changes", fmt::format("[{}]", fmt::join(changes, ", ")));
  Lines work;
  for (const auto& [partition, time] : workload.partition_work) work.add(std::to_string(partition), time);
  if (!work.empty()) lines.add("partition_work", work.inline_table());
}

void add_step(const StepSpec& step, Lines& lines) {
  add_rack(step.rack, lines);
  std::vector<std::string> names;
  for (const auto& [topic, index] : step.partitions)
    names.push_back(toml_string(index ? fmt::format("{}/{}", topic, *index) : topic));
  if (!names.empty()) lines.add("partition", names.size() == 1 ? names.front() : fmt::format("[{}]", fmt::join(names, ", ")));
  if (!step.replicas.empty()) lines.add("to", fmt::format("[{}]", fmt::join(step.replicas, ", ")));
  if (!step.topic.empty()) lines.add("topic", toml_string(step.topic));
  lines.add("broker", step.broker, 0);
  lines.add("config", step.config);
}

std::string workload_text(const WorkloadSpec& workload) {
  constexpr auto kinds = std::to_array<std::string_view>({"produce", "consume", "admin", "znodes", "table", "transactions"});
  const std::string_view kind = kinds[static_cast<std::size_t>(workload.kind)];
  Lines lines;
  std::vector<std::string> topics{toml_string(workload.topic)};
  for (const std::string& topic : workload.more_topics) topics.push_back(toml_string(topic));
  lines.add(kind, topics.size() == 1 ? topics.front() : fmt::format("[{}]", fmt::join(topics, ", ")));
  if (workload.client != ClientProfile::squall) {
    lines.add("client", toml_string(client_profile_names[static_cast<std::size_t>(workload.client)]));
  }
  const bool named = !workload.name.empty() && workload.name != fmt::format("{} {}", kind, workload.topic);
  if (named) lines.add("name", toml_string(workload.name));
  if (workload.kind == WorkloadKind::admin) {
    lines.add("operations", operations_text(workload.operations, admin_operation_names()));
  }
  const bool some = workload.kind == WorkloadKind::znodes && workload.znode_operations != default_znode_operations();
  if (some) lines.add("operations", operations_text(workload.znode_operations, znode_operation_names()));
  if (!workload.group.empty()) lines.add("group", toml_string(workload.group));
  if (!workload.input.empty()) lines.add("input", toml_string(workload.input));
  if (!workload.user.empty()) lines.add("user", toml_string(workload.user));
  lines.add("quota", workload.quota);
  lines.add("rate", workload.rate);
  lines.add("churn", workload.churn);
  add_load(workload, lines);
  add_rack(workload.rack, lines);
  lines.add("stop", workload.stop);
  for (const WorkloadSetting& setting : workload_settings()) {
    if (setting.belongs_to(workload.kind)) lines.add(setting.key, workload.*setting.member, setting.fallback(workload));
  }
  return lines.table("[[workload]]");
}

void add_trigger(const FaultSpec& fault, Lines& lines) {
  const FaultSpec defaults;
  switch (fault.trigger) {
    case TriggerKind::at_time:
      if (!fault.every || fault.at != defaults.at) lines.add("at", value_text(fault.at));
      break;
    case TriggerKind::on_event: {
      Lines event;
      if (fault.source == TriggerSource::event) {
        event.add("event", toml_string(runtime::to_string(fault.event)));
      } else {
        event.add(fault.source == TriggerSource::disk ? "disk" : "probe", toml_string(fault.subject));
      }
      if (fault.during != ProcessPhase::any) {
        event.add("during", toml_string(process_phase_words[static_cast<std::size_t>(fault.during)]));
      }
      event.add("count", fault.event_count, defaults.event_count);
      Lines where;
      for (const auto& [field, text] : fault.where) where.add(field, word_text(text));
      if (!where.empty()) event.add("where", where.inline_table());
      lines.add("on", event.inline_table());
      break;
    }
    case TriggerKind::after_fault: lines.add("after", toml_string((fault.after_end ? "end of " : "") + fault.after)); break;
  }
  lines.add("delay", fault.delay, defaults.delay);
  lines.add("every", fault.every);
  lines.add("times", fault.times);
  lines.add("chance", fault.chance, defaults.chance);
  if (fault.spare_last_copy) lines.add("spare_last_copy", "true");
}

std::string fault_text(const FaultSpec& fault, std::size_t number) {
  const FaultInfo& info = fault_info(fault.kind);
  Lines lines;
  if (!fault.name.empty() && fault.name != fmt::format("{}#{}", info.name, number)) lines.add("name", toml_string(fault.name));
  add_trigger(fault, lines);
  Lines action;
  add_step(fault.step, action);
  for (const ParameterInfo& parameter : info.parameters) {
    if (parameter.kind == ParameterKind::step) continue;
    if (parameter.kind == ParameterKind::value || parameter.kind == ParameterKind::flag) {
      const Value& value = fault.value(parameter.name);
      if (parameter.fallback.empty() || value != fallback_of(parameter)) action.add(parameter.name, value_text(value));
      continue;
    }
    const auto& selector = parameter.name == "from" ? fault.from : parameter.name == "to" ? fault.to : fault.node;
    if (selector && selector->to_string() != parameter.fallback) action.add(parameter.name, toml_string(selector->to_string()));
  }
  lines.add(info.name, action.inline_table());
  return lines.table("[[fault]]");
}

std::string swarm_text(const SwarmSpec& swarm) {
  Lines lines;
  lines.add("count", value_text(swarm.count));
  lines.add("between", value_text(swarm.between));
  lines.add("kinds", swarm.kinds_on);
  lines.add("for", swarm.lasts);
  if (!swarm.spare_last_copy) lines.add("spare_last_copy", "false");
  std::vector<std::string> names;
  for (const FaultKind kind : swarm.kinds) names.push_back(toml_string(fault_info(kind).name));
  lines.add("faults", fmt::format("[{}]", fmt::join(names, ", ")));
  return lines.table("[swarm]");
}

std::string link_tables_text(const LinkSpec& link) {
  Lines lines;
  std::vector<std::string> names;
  for (const std::string& topic : link.topics) names.push_back(toml_string(topic));
  if (!names.empty()) lines.add("topics", fmt::format("[{}]", fmt::join(names, ", ")));
  lines.add("config", link.config);
  Lines destination;
  destination.add("brokers", link.destination.brokers, DestinationSpec{}.brokers);
  destination.add("controllers", link.destination.controllers, DestinationSpec{}.controllers);
  destination.add("config", link.destination.config);
  Lines wan;
  wan.add("latency", link.wan.latency, WanSpec{}.latency);
  wan.add("bandwidth", link.wan.bandwidth, WanSpec{}.bandwidth);
  return (lines.empty() ? "\n[link]\n" : lines.table("[link]")) +
         (destination.empty() ? "" : destination.table("[destination]")) + (wan.empty() ? "" : wan.table("[wan]"));
}

std::string migration_text(const MigrationSpec& migration) {
  Lines lines;
  lines.add("at", migration.at, MigrationSpec{}.at);
  lines.add("back_at", migration.back_at);
  return lines.empty() ? "\n[migration]\n" : lines.table("[migration]");
}

std::string security_text(const SecuritySpec& security) {
  Lines lines;
  lines.add("protocol", toml_string(security.protocol));
  if (security.uses_sasl()) lines.add("mechanism", toml_string(security.mechanism));
  return lines.table("[security]");
}

std::string store_text(const StoreSpec& store) {
  const StoreSpec defaults;
  Lines lines;
  lines.add("latency", store.latency, defaults.latency);
  lines.add("bandwidth", store.bandwidth, defaults.bandwidth);
  lines.add("page_size", store.page_size, defaults.page_size);
  return lines.empty() ? "\n[store]\n" : lines.table("[store]");
}

std::string bounds_text(const EventExpectation& expected) {
  if (expected.least == expected.most) return fmt::format("{}", expected.least);
  if (expected.most == INT64_MAX) return fmt::format("\">= {}\"", expected.least);
  return expected.least == 0 ? fmt::format("\"<= {}\"", expected.most)
                             : fmt::format("\"{}..{}\"", expected.least, expected.most);
}

std::string expect_text(const ExpectSpec& expect) {
  const ExpectSpec defaults;
  Lines lines;
  const auto bound = [&](std::string_view key, const std::optional<Value>& value, char sign = '<') {
    if (value) lines.add(key, fmt::format("\"{} {}\"", sign, value->to_string()));
  };
  bound("available_after_heal", expect.available_after_heal);
  bound("full_isr_after_heal", expect.full_isr_after_heal);
  bound("groups_settle_after_heal", expect.groups_settle_after_heal);
  bound("migrated_after_heal", expect.migrated_after_heal);
  bound("produce_latency_max", expect.produce_latency_max);
  bound("unavailable_max", expect.unavailable_max);
  bound("controller_failover", expect.controller_failover);
  bound("produce_latency_min", expect.produce_latency_min, '>');
  bound("unavailable_min", expect.unavailable_min, '>');
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (const auto& value = expect.impact.*key.member) lines.add(key.name, fmt::format("\"<= {}\"", value->to_string()));
  }
  const auto findings = [&](std::string_view key, const std::vector<std::string_view>& names) {
    if (!names.empty()) lines.add(key, fmt::format("[\"{}\"]", fmt::join(names, "\", \"")));
  };
  findings("allow_findings", expect.impact.allow_findings);
  findings("forbid_findings", expect.impact.forbid_findings);
  lines.add("expired_min", expect.impact.expired_min, defaults.impact.expired_min);
  Lines events;
  for (const EventExpectation& one : expect.events) events.add(runtime::to_string(one.event), bounds_text(one));
  if (!events.empty()) lines.add("events", events.inline_table());
  lines.add("acked_min", expect.acked_min, defaults.acked_min);
  lines.add("read_min", expect.read_min, defaults.read_min);
  lines.add("faults_min", expect.faults_min, defaults.faults_min);
  lines.add("committed_min", expect.committed_min, defaults.committed_min);
  lines.add("uploads_min", expect.uploads_min, defaults.uploads_min);
  lines.add("remote_reads_min", expect.remote_reads_min, defaults.remote_reads_min);
  lines.add("operations_min", expect.operations_min, defaults.operations_min);
  if (expect.enforces_all) lines.add("enforced", "true");
  findings("enforced", {expect.enforced.begin(), expect.enforced.end()});
  findings("waivers", {expect.waivers.begin(), expect.waivers.end()});
  return lines.empty() ? "" : lines.table("[expect]");
}

std::string run_text(const RunSpec& run) {
  const RunSpec defaults;
  Lines lines;
  if (run.duration != defaults.duration)
    lines.add("duration", toml_string(write_quantity(run.duration.count(), Unit::duration)));
  if (run.heal != defaults.heal) lines.add("heal", toml_string(write_quantity(run.heal.count(), Unit::duration)));
  lines.add("core", run.core, defaults.core);
  if (run.scale != defaults.scale) lines.add("scale", run.scale == 0 ? toml_string("auto") : std::to_string(run.scale));
  if (run.first_seed != run.last_seed) {
    lines.add("seeds", fmt::format("\"{}..{}\"", run.first_seed, run.last_seed));
  } else if (run.first_seed != defaults.first_seed) {
    lines.add("seeds", word_text(fmt::format("{}", run.first_seed)));
  }
  return lines.empty() ? "" : lines.table("[run]");
}

}  // namespace

std::string print_scenario(const Scenario& scenario) {
  std::string text = fmt::format("title = {}\n", toml_string(scenario.title)) + cluster_text(scenario.cluster);
  if (scenario.security) text += security_text(*scenario.security);
  if (scenario.store) text += store_text(*scenario.store);
  for (const TopicSpec& topic : scenario.topics) text += topic_text(topic);
  if (scenario.link) text += link_tables_text(*scenario.link);
  for (const WorkloadSpec& workload : scenario.workloads) text += workload_text(workload);
  for (std::size_t at = 0; at < scenario.faults.size(); ++at) text += fault_text(scenario.faults[at], at + 1);
  if (scenario.swarm) text += swarm_text(*scenario.swarm);
  if (scenario.migration) text += migration_text(*scenario.migration);
  return text + expect_text(scenario.expect) + run_text(scenario.run);
}

}  // namespace squall::scenarios
