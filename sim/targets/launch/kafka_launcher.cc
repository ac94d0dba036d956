#include "sim/targets/launch/kafka_launcher.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <expected>
#include <filesystem>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/config/config_keys.h"
#include "broker/config/kafka_behavior.h"
#include "sim/scenario/language/kafka_only_settings.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/program_settings.h"
#include "sim/targets/launch/kafka_download.h"
#include "sim/targets/launch/kafka_installation.h"

namespace squall::scenarios {
namespace {

// The jars decide which backend logs: Log4j 2 in a 4.x distribution, reload4j in 3.9, or slf4j-simple. All write to the
// console.
constexpr std::string_view log4j2_settings = R"(appender.console.type=Console
appender.console.name=console
appender.console.layout.type=PatternLayout
appender.console.layout.pattern=%d{HH:mm:ss.SSS} %p %c{1} - %m%n
rootLogger.level=INFO
rootLogger.appenderRef.console.ref=console
)";
constexpr std::string_view reload4j_settings = R"(log4j.rootLogger=INFO, console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d{HH:mm:ss.SSS} %p %c{1} - %m%n
)";
constexpr std::array<std::string_view, 7> kafka_system_properties{
    "-Dlog4j2.configurationFile=log4j2.properties",
    "-Dlog4j.configuration=file:log4j.properties",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
    "-Dorg.slf4j.simpleLogger.showThreadName=false",
    "-Dorg.slf4j.simpleLogger.showShortLogName=true",
    "-Djava.io.tmpdir=.",  // compression libraries unpack native code, which a killed process leaves behind
};

constexpr std::string_view storage_plugin_file = "tiered-storage.jar";

// The plug-in of Kafka's own tests stores segments in a directory that all brokers share.
void use_local_tiered_storage(const NodeStart& start, NodeProperties& properties) {
  std::erase_if(properties, [](const auto& one) { return one.first.starts_with("rsm.config."); });
  properties["remote.log.storage.manager.class.name"] = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage";
  properties["remote.log.storage.manager.impl.prefix"] = "rsm.config.";
  properties["remote.log.metadata.manager.impl.prefix"] = "rlmm.config.";
  properties["remote.log.metadata.manager.listener.name"] = "PLAINTEXT";
  properties["rsm.config.dir"] = start.cluster.store_directory;
  // Otherwise no local segment is deleted in the first 30 s.
  properties.try_emplace("log.initial.task.delay.ms", "1000");
}

bool has_share_groups(const Plan& plan) {
  return std::ranges::any_of(plan.workloads, [](const WorkloadPlan& one) { return one.other_group.has_value(); });
}

bool has_transactions(const Scenario& scenario) {
  return std::ranges::count(scenario.workloads, WorkloadKind::transactions, &WorkloadSpec::kind) > 0;
}

// Sets what Kafka needs and Squall has a default for. The scenario's own values win.
NodeProperties kafka_properties(const NodeStart& start) {
  NodeProperties properties = start.properties;
  std::erase_if(properties, [](const auto& one) { return broker::selects_kafka_behavior(one.first, one.second); });
  properties.try_emplace("offsets.topic.replication.factor",
                         std::to_string(std::min<std::int64_t>(start.plan.broker_count(), 3)));
  // The default of 128 MiB is allocated at the start.
  if (start.plan.heap == 0) properties.try_emplace("log.cleaner.dedupe.buffer.size", "8388608");
  if (start.plan.store && start.node.server->is_broker) use_local_tiered_storage(start, properties);
  // The default is the session timeout, which may be shorter than ZooKeeper's start.
  if (properties.contains("zookeeper.connect")) properties.try_emplace("zookeeper.connection.timeout.ms", "120000");
  if (!properties.contains("process.roles")) {
    properties["broker.id"] = properties["node.id"];
    properties.erase("node.id");
    if (!properties.contains("zookeeper.metadata.migration.enable")) return properties;
    properties.try_emplace("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");
  }
  properties.try_emplace("controller.listener.names", "CONTROLLER");
  const std::string controller = fmt::format("{}:{}", start.node.host, start.node.quorum_port);
  if (start.node.server->is_controller && !properties["listeners"].contains("CONTROLLER://")) {
    properties["listeners"] += ",CONTROLLER://" + controller;
  }
  if (!start.plan.is_cluster()) {
    properties.try_emplace("controller.quorum.voters", fmt::format("{}@{}", start.node.server->id, controller));
  }
  return properties;
}

// A broker takes its feature levels from the controllers and assigns its directory ids itself, so this is all that it needs of
// the storage tool, whose JVM would delay its start by seconds.
void add_broker_identity(const NodeStart& start, const NodeProperties& properties, std::vector<LaunchFile>& files) {
  const NodeProperties identity{
      {"version", "1"}, {"cluster.id", start.cluster_id}, {"node.id", std::to_string(start.node.server->id.value())}};
  std::vector<std::string> directories = broker::parse_list(properties.at("log.dirs"));
  if (properties.contains("metadata.log.dir")) directories.push_back(properties.at("metadata.log.dir"));
  for (const std::string& directory : directories) {
    files.push_back({.path = std::filesystem::path{directory}.lexically_relative(start.node.directory) / "meta.properties",
                     .text = properties_file_text(identity)});
  }
}

// The last option of a kind wins.
void set_java_heap(CommandLine& command, std::int64_t bytes) {
  const std::int64_t kib = bytes / 1024;
  command.insert(std::ranges::find(command, "-cp"), {fmt::format("-Xms{}k", kib), fmt::format("-Xmx{}k", kib)});
}

class KafkaLauncher final : public Launcher {
 public:
  explicit KafkaLauncher(KafkaInstallation kafka) : kafka_{std::move(kafka)} {}

  [[nodiscard]] std::string label() const override { return "kafka-" + kafka_.version; }
  [[nodiscard]] bool is_apache_kafka() const override { return true; }
  [[nodiscard]] bool is_kafka_with(std::string_view setting) const override { return kafka_.has_setting(setting); }
  [[nodiscard]] std::string newest_release() const override { return kafka_.version.substr(0, kafka_.version.find('.', 2)); }
  [[nodiscard]] CommandLine java_command() const override { return kafka_.java; }

  [[nodiscard]] std::optional<LanguageError> find_unsupported(const Scenario& scenario, const Plan& plan) const override {
    if (auto missing = find_missing_feature(scenario, plan)) return missing;
    if (auto missing = find_inapplicable_round(scenario, plan)) return missing;
    const ClusterSpec& cluster = scenario.cluster;
    for (const auto& [table, entries, places] :
         {std::tuple{"cluster.config", &cluster.config, &cluster.config_places},
          std::tuple{"cluster.broker_config", &cluster.broker_config, &cluster.broker_config_places},
          std::tuple{"cluster.controller_config", &cluster.controller_config, &cluster.controller_config_places}}) {
      if (auto missing = find_missing_setting(scenario, table, *entries, *places)) return missing;
    }
    for (const TopicSpec& topic : scenario.topics) {
      const std::string table = fmt::format("topic \"{}\".config", topic.name);
      if (auto missing = find_missing_topic_setting(scenario, table, topic.config, topic.config_places)) return missing;
    }
    for (const FaultSpec& fault : plan.faults) {
      if (fault.kind == FaultKind::alter_config && !fault.step.topic.empty()) {
        const std::string table = fmt::format("fault \"{}\".config", fault.name);
        if (auto missing = find_missing_topic_setting(scenario, table, fault.step.config, fault.step.config_places))
          return missing;
      }
      if (fault.kind != FaultKind::rolling_restart) continue;  // Kafka itself rejects an unknown dynamic setting
      const std::string table = fmt::format("fault \"{}\".config", fault.name);
      if (auto missing = find_missing_setting(scenario, table, fault.step.config, fault.step.config_places)) return missing;
    }
    return std::nullopt;
  }

  [[nodiscard]] LaunchSteps launch_server(const NodeStart& start) const override {
    NodeProperties properties = kafka_properties(start);
    const bool needs_plugin = start.plan.store && start.node.server->is_broker && !kafka_.has_storage_plugin;
    if (needs_plugin) properties["remote.log.storage.manager.class.path"] = storage_plugin_file;
    LaunchSteps steps = launch("kafka.Kafka", "server.properties", properties);
    // `find_unsupported` has downloaded it.
    if (needs_plugin)
      steps.files.push_back({std::string{storage_plugin_file}, download_storage_plugin(kafka_.version).value_or("")});
    if (start.plan.heap > 0) set_java_heap(steps.server, start.plan.heap);
    if (!start.needs_format) return steps;
    if (!start.node.server->is_controller) {
      add_broker_identity(start, properties, steps.files);
      return steps;
    }
    CommandLine format = java({"kafka.tools.StorageTool", "format", "--config", "server.properties"});
    // Kafka 3.9 has only level 0 of transaction.version, and rejects the name.
    const CommandLine options = storage_format_options(start, kafka_.major >= 4);
    format.insert(format.end(), options.begin(), options.end());
    // Share groups are a preview in 4.1.
    if (newest_release() == "4.1" && has_share_groups(start.plan) && !start.cluster.features.contains("share.version"))
      format.insert(format.end(), {"--feature", "share.version=1"});
    steps.setup.push_back(std::move(format));
    return steps;
  }

  [[nodiscard]] LaunchSteps launch_zookeeper(const NodeStart& start) const override {
    NodeProperties properties = start.properties;
    properties["admin.enableServer"] = "false";  // it would listen on port 8080 of every interface
    return launch("org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg", properties);
  }

 private:
  [[nodiscard]] CommandLine java(const CommandLine& arguments) const {
    CommandLine command = kafka_.java;
    // Before the user's options, which therefore win.
    command.insert(command.begin() + 1, kafka_system_properties.begin(), kafka_system_properties.end());
    command.insert(command.end(), arguments.begin(), arguments.end());
    return command;
  }

  [[nodiscard]] LaunchSteps launch(const std::string& main, const std::string& file, const NodeProperties& properties) const {
    LaunchFile logging = kafka_.major >= 4 ? LaunchFile{.path = "log4j2.properties", .text = std::string{log4j2_settings}}
                                           : LaunchFile{.path = "log4j.properties", .text = std::string{reload4j_settings}};
    return {.files = {{.path = file, .text = properties_file_text(properties)}, std::move(logging)},
            .setup = {},
            .server = java({main, file})};
  }

  [[nodiscard]] std::optional<LanguageError> find_missing_feature(const Scenario& scenario, const Plan& plan) const {
    const auto lacks = [&](std::string key, std::string_view feature, std::string_view remedy) {
      return LanguageError{
          scenario.file, {}, std::move(key), fmt::format("Kafka {} has no {}; {}", kafka_.version, feature, remedy)};
    };
    if (plan.dynamic_voters && !kafka_.is_at_least(3, 9))
      return lacks("cluster.voters", "dynamic quorum", "use Kafka 3.9 or later");
    if (has_share_groups(plan) && !kafka_.is_at_least(4, 1)) return lacks("workload", "share groups", "use Kafka 4.1 or later");
    if (plan.store && !kafka_.is_at_least(3, 6)) return lacks("store", "tiered storage", "use Kafka 3.6 or later");
    if (plan.store && !kafka_.has_storage_plugin) {
      if (const auto plugin = download_storage_plugin(kafka_.version); !plugin)
        return LanguageError{scenario.file, plan.store->place, "store", plugin.error()};
    }
    if (kafka_.major >= 4) {
      if (plan.ensemble == 0) return std::nullopt;
      return lacks("cluster", "ZooKeeper mode", "use Kafka 3.9, or a cluster with controllers");
    }
    if (plan.transaction_version.value_or(0) > 0) {
      return lacks("cluster.transaction_version", "transaction version above 0", "use Kafka 4.x, or set it to 0");
    }
    for (const WorkloadPlan& workload : plan.workloads) {
      const GroupPlan& group = workload.group ? *workload.group : workload.transactions.group;
      if (group.protocol != "consumer" || (!workload.group && !workload.transactions.is_pipeline())) continue;
      return lacks(fmt::format("workload \"{}\"", workload.name), "stable consumer group protocol (KIP-848)",
                   "use Kafka 4.x, or the protocol eager or cooperative");
    }
    return std::nullopt;
  }

  // The rounds predict the responses of Kafka 4.4. Most also rely on Squall, such as on small segments, and on DescribeConfigs
  // listing a throttle that is not set.
  [[nodiscard]] std::optional<LanguageError> find_inapplicable_round(const Scenario& scenario, const Plan& plan) const {
    for (const WorkloadPlan& workload : plan.workloads) {
      const bool needs_squall = std::ranges::any_of(workload.operations, [](AdminOperation one) {
        return is_conformance_round(one) && one != AdminOperation::test_topics && one != AdminOperation::test_groups &&
               one != AdminOperation::test_access;
      });
      if (kafka_.major >= 4 ? !needs_squall : !workload.tests_api()) continue;
      return LanguageError{
          scenario.file,
          {},
          fmt::format("workload \"{}\"", workload.name),
          fmt::format("{} cannot run on Kafka {}; remove them, or use another target",
                      kafka_.major >= 4
                          ? "test-pipelining, test-lifecycle, test-transactions, test-admin, test-records and test-cluster"
                          : "the test-* operations",
                      kafka_.version)};
    }
    return std::nullopt;
  }

  // A topic setting is as old as its broker default.
  [[nodiscard]] bool has_topic_setting(std::string_view key) const {
    if (key == "remote.log.copy.disable" || key == "remote.log.delete.on.disable") return kafka_.is_at_least(3, 9);
    const broker::TopicConfigKey* const row = broker::find_topic_config_key(key);
    return row == nullptr || row->synonyms.front().broker_key.empty() || kafka_.has_setting(row->synonyms.front().broker_key);
  }

  [[nodiscard]] std::optional<LanguageError> find_missing_topic_setting(const Scenario& scenario, std::string_view table,
                                                                        const ConfigEntries& entries,
                                                                        const KeyPlaces& places) const {
    for (const auto& [key, value] : entries) {
      if (has_topic_setting(key)) continue;
      return LanguageError{
          scenario.file, find_place(places, key, {}), fmt::format("{}.{}", table, key),
          fmt::format("Kafka {} has no such topic setting; remove it, or use a later release", kafka_.version)};
    }
    return std::nullopt;
  }

  // Kafka would ignore such a setting silently.
  [[nodiscard]] std::optional<LanguageError> find_missing_setting(const Scenario& scenario, std::string_view table,
                                                                  const ConfigEntries& entries, const KeyPlaces& places) const {
    for (const auto& [key, value] : entries) {
      if (kafka_.has_setting(key) || key.starts_with(kafka_only_prefix)) continue;
      // The transactional workloads raise their epochs with requests, before they start.
      if (key == initial_epoch_setting && table == "cluster.config" && has_transactions(scenario)) continue;
      if (broker::selects_kafka_behavior(key, value.to_string()) || key.starts_with("rlmm.config.")) continue;
      const std::string_view near =
          nearest_word(key, std::vector<std::string_view>{kafka_.settings.begin(), kafka_.settings.end()});
      const std::string remedy = near.empty() ? "remove it, or use another target" : fmt::format("did you mean \"{}\"?", near);
      const auto place = std::ranges::find(places, key, &KeyPlaces::value_type::first);
      return LanguageError{scenario.file, place == places.end() ? Place{} : place->second, fmt::format("{}.{}", table, key),
                           fmt::format("Kafka {} has no such setting; {}", kafka_.version, remedy)};
    }
    return std::nullopt;
  }

  KafkaInstallation kafka_;
};

}  // namespace

FoundLauncher find_kafka_launcher(const std::string& path) {
  const auto directory = is_kafka_version(path) ? download_kafka(path) : path;
  if (!directory) return std::unexpected(directory.error());
  auto kafka = find_kafka_installation(*directory);
  if (!kafka) return std::unexpected(std::move(kafka.error()));
  return std::make_shared<const KafkaLauncher>(std::move(*kafka));
}

}  // namespace squall::scenarios
