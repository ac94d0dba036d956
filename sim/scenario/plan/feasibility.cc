#include "sim/scenario/plan/feasibility.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "broker/config/topic_config.h"
#include "sim/scenario/language/kafka_only_settings.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/scenario/plan/step_settings.h"

namespace squall::scenarios {
namespace {

struct Obstacle {
  std::string key;
  std::string message;
};

// A broker rejects a record without a key. The checks of a link and of a pipeline expect that every produced record stays.
constexpr auto no_compaction =
    R"x(a compacted topic needs keys; set keys = "uniform(1, 1000)" on each producer, use a `table` workload (required )x"
    R"(with a link), or use the cleanup policy "delete" (required for a pipeline's input))";
bool lists_compaction(const std::string& policy) { return std::ranges::count(broker::parse_list(policy), "compact") > 0; }

std::optional<Obstacle> group_obstacle(const Plan& plan, const GroupPlan& group, const broker::BrokerConfig& config) {
  const bool classic = group.protocol != "consumer";
  if (!classic && in_zookeeper_mode(plan) && (!plan.migration || plan.migration->back_at)) {
    return Obstacle{"protocol", fmt::format(R"(the "consumer" group protocol (KIP-848) needs KRaft; {}, or use "cooperative")",
                                            plan.migration ? "remove `back_at` from [migration]"
                                                           : "replace `ensemble` with `controllers` in [cluster]")};
  }
  for (const FaultSpec& fault : plan.faults) {
    // A rolling restart may lift the limits below.
    if (std::ranges::any_of(fault.step.config, [](const auto& one) { return one.first.starts_with("group."); })) return {};
  }
  const Duration least = config.milliseconds("group.min.session.timeout.ms");
  const Duration most = config.milliseconds("group.max.session.timeout.ms");
  const Duration session = std::chrono::milliseconds{to_ms(group.session_timeout)};
  if (classic && (session < least || session > most)) {
    return Obstacle{
        "session_timeout",
        fmt::format("the brokers accept {} to {}, not {}; change it, or set group.{}.session.timeout.ms in [cluster] config",
                    show(least), show(most), show(session), session < least ? "min" : "max")};
  }
  std::int64_t members = 0;
  for (const WorkloadPlan& other : plan.workloads) {
    if (!other.group || other.group->name != group.name) continue;
    if ((other.group->protocol != "consumer") != classic) return {};  // either limit may apply to a mixed group
    if (!other.stop) members += static_cast<std::int64_t>(other.clients);
  }
  const std::string_view limit = classic ? "group.max.size" : "group.consumer.max.size";
  if (members <= config.integer(limit)) return {};
  return Obstacle{"clients", fmt::format("the group has {} members, but {} is {}; raise it, or use fewer clients", members,
                                         limit, config.integer(limit))};
}

std::optional<Obstacle> workload_obstacle(const Plan& plan, const WorkloadPlan& workload, const broker::BrokerConfig& config) {
  if (workload.group) return group_obstacle(plan, *workload.group, config);
  if (workload.other_group) {
    std::int64_t members = 0;
    for (const WorkloadPlan& other : plan.workloads) {
      if (other.other_group && other.other_group->name == workload.other_group->name && !other.stop)
        members += static_cast<std::int64_t>(other.clients);
    }
    if (const std::int64_t most = config.integer("group.share.max.size"); members > most)
      return Obstacle{"clients",
                      fmt::format("the group has {} members, but group.share.max.size is {}; raise it, or use fewer clients",
                                  members, most)};
  }
  const TransactionPlan& own = workload.transactions;
  if (const Duration most = config.milliseconds("transaction.max.timeout.ms"); own.timeout > most) {
    return Obstacle{
        "transaction_timeout",
        fmt::format("the brokers accept at most {}; lower it, or set transaction.max.timeout.ms in [cluster] config",
                    show(most))};
  }
  return own.is_pipeline() ? group_obstacle(plan, own.group, config) : std::nullopt;
}

// A restart cannot change these settings.
bool is_only_dynamic(std::string_view key) {
  return broker::find_dynamic_broker_config_key(key) != nullptr &&
         (key == "min.insync.replicas" || key.ends_with(".throttled.rate"));
}

std::optional<std::string> dynamic_setting_error(const StepSpec& step, const std::string& key, const std::string& value) {
  std::vector<std::string_view> names;
  if (!step.topic.empty()) {
    if (broker::find_topic_config_key(key) != nullptr) return broker::check_topic_config(key, value);
    for (const broker::TopicConfigKey& row : broker::topic_config_keys()) names.push_back(row.key.name);
    return "no such topic setting" + suggestion(key, names);
  }
  if (key == "min.insync.replicas" && step.broker > 0) return "cannot be set for one broker; remove `broker`";
  if (is_step_setting(key)) return broker::check_value(*broker::find_dynamic_broker_config_key(key), value);
  if (broker::find_dynamic_broker_config_key(key) != nullptr)
    return "is dynamic, but the checks cannot follow its change during a run; put it in the `config` of a rolling_restart";
  if (broker::find_topic_config_key(key) != nullptr) return "can only be changed per topic; name the `topic`";
  if (broker::find_broker_config_key(key) != nullptr) return "needs a restart; put it in the `config` of a rolling_restart";
  for (const broker::ConfigKey& row : broker::dynamic_broker_config_keys()) {
    if (is_step_setting(row.name)) names.push_back(row.name);
  }
  return "no such dynamic broker setting" + suggestion(key, names);
}

bool runs_only_apache_kafka(const Scenario& scenario) {
  const auto is_squall = [](const auto& one) { return one.program.starts_with("squall"); };
  return !scenario.cluster.programs.empty() && std::ranges::none_of(scenario.cluster.programs, is_squall) &&
         std::ranges::none_of(scenario.faults, is_squall, &FaultSpec::step);
}

std::optional<std::string> static_setting_error(const Scenario& scenario, const std::string& key, const std::string& value) {
  if (is_only_dynamic(key)) return "is a dynamic setting; use an alter_config step";
  if (key == "offsets.topic.num.partitions") return "cannot change in a running cluster; set it in [cluster] config";
  if (const broker::ConfigKey* row = broker::find_broker_config_key(key)) return broker::check_value(*row, value);
  if (kafka_only_setting(std::string{kafka_only_prefix} + key)) {
    if (runs_only_apache_kafka(scenario)) return std::nullopt;
    return "only Apache Kafka applies this setting; remove it, or run all servers on kafka-sim:PATH";
  }
  const std::string_view near = broker::nearest_broker_config_key(key);
  return near.empty() ? "no such broker setting" : fmt::format("no such broker setting; did you mean \"{}\"?", near);
}

// The offsets topic is created when the first group starts, with at most one replica per broker.
std::optional<Obstacle> removal_obstacle(const Plan& plan, const broker::BrokerConfig& config) {
  const auto creates_it = [](const WorkloadPlan& one) {
    return (one.any_group() || one.transactions.is_pipeline()) && one.start == Duration{};
  };
  // `config` has a factor that is already capped at the brokers that are left.
  constexpr std::string_view key = "offsets.topic.replication.factor";
  std::int64_t factor = config.integer(key);
  if (const auto text = plan.broker_value(key)) std::from_chars(text->data(), text->data() + text->size(), factor);
  const std::int64_t needed = std::min(plan.broker_count(), factor);
  const std::int64_t left =
      std::ranges::count_if(plan.servers, &ServerPlan::is_broker) - count_own_faults(plan.faults, FaultKind::remove_broker);
  if (left >= needed || std::ranges::none_of(plan.workloads, creates_it)) return {};
  return Obstacle{
      "remove_broker",
      fmt::format("leaves {} of the {} brokers that {} needs; add a broker first, or lower offsets.topic.replication.factor",
                  left, needed, offsets_topic)};
}

std::optional<Obstacle> step_obstacle(const Scenario& scenario, const Plan& plan, const FaultSpec& fault,
                                      const broker::BrokerConfig& config) {
  if (fault.kind == FaultKind::remove_broker) return removal_obstacle(plan, config);
  const bool restarts = fault.kind == FaultKind::rolling_restart;
  for (const auto& [key, value] : fault.step.config) {
    if (key.ends_with("cleanup.policy") && lists_compaction(value.to_string()) && !plan.is_table(fault.step.topic) &&
        !plan.has_keyed_producers(fault.step.topic)) {
      return Obstacle{key, no_compaction};
    }
    auto wrong = restarts ? static_setting_error(scenario, key, value.to_string())
                          : dynamic_setting_error(fault.step, key, value.to_string());
    if (wrong) return Obstacle{key, std::move(*wrong)};
  }
  if (!restarts) return {};
  const auto changed = with_settings(config, fault.step.config);
  return changed ? std::nullopt : std::optional{Obstacle{"config", changed.error()}};
}

}  // namespace

std::optional<LanguageError> find_impossible_setting(const Scenario& scenario, const Plan& plan,
                                                     std::span<const broker::BrokerConfig> configs) {
  if (configs.empty()) return {};
  for (const TopicSpec& topic : scenario.topics) {
    if (!plan.is_first_cluster()) break;  // the source's workloads write the mirrors
    if (plan.is_table(topic.name) || plan.is_outside_topic(topic.name) || plan.has_keyed_producers(topic.name)) continue;
    const auto writes_unique_keys = [&](const WorkloadPlan& one) {
      return one.kind == WorkloadKind::transactions && one.topic == topic.name;
    };
    if (std::ranges::any_of(plan.workloads, writes_unique_keys)) continue;
    if (!lists_compaction(plan.topic_value(topic.name, "cleanup.policy", "log.cleanup.policy").value_or(""))) continue;
    return LanguageError{scenario.file, find_place(topic.config_places, "cleanup.policy", topic.place),
                         fmt::format("topic \"{}\".config.cleanup.policy", topic.name), no_compaction};
  }
  for (const WorkloadPlan& workload : plan.workloads) {
    // A member that stops need not ever join: the scenario may be about a misconfigured client.
    if (workload.stop) continue;
    if (const auto obstacle = workload_obstacle(plan, workload, configs.front())) {
      const WorkloadSpec& spec = scenario.workloads[workload.index];
      return LanguageError{scenario.file, find_place(spec.places, obstacle->key, spec.place),
                           fmt::format("workload[{}].{}", workload.index + 1, obstacle->key), obstacle->message};
    }
  }
  for (const FaultSpec& fault : plan.faults) {
    if (fault.targets_destination()) continue;
    if (auto error = find_impossible_step(scenario, plan, fault, configs.front())) return error;
  }
  return {};
}

std::optional<LanguageError> find_impossible_step(const Scenario& scenario, const Plan& plan, const FaultSpec& fault,
                                                  const broker::BrokerConfig& config) {
  const auto obstacle = step_obstacle(scenario, plan, fault, config);
  if (!obstacle) return {};
  return LanguageError{scenario.file, find_place(fault.step.config_places, obstacle->key, fault.place),
                       fmt::format("fault \"{}\".{}", fault.name, obstacle->key), obstacle->message};
}

}  // namespace squall::scenarios
