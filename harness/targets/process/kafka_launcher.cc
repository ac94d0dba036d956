#include "harness/targets/process/kafka_launcher.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <tuple>
#include <utility>

#include "broker/config/config_keys.h"
#include "harness/scenario/language/scenario.h"
#include "harness/scenario/plan/zookeeper_mode.h"
#include "harness/targets/process/kafka_installation.h"

namespace squall::scenarios {
namespace {

// Both releases have these, but leave them out of their configuration reference.
constexpr std::array<std::string_view, 2> kafka_internal_settings{"unclean.leader.election.interval.ms",
                                                                  "producer.id.expiration.check.interval.ms"};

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

// Sets what Kafka needs and Squall has a default for. The scenario's own values win.
NodeProperties kafka_properties(const NodeStart& start) {
  NodeProperties properties = start.properties;
  properties.try_emplace("offsets.topic.replication.factor",
                         std::to_string(std::min<std::int64_t>(start.plan.broker_count(), 3)));
  // The default of 128 MiB is allocated at the start.
  properties.try_emplace("log.cleaner.dedupe.buffer.size", "8388608");
  if (in_zookeeper_mode(start.plan)) {
    properties["broker.id"] = properties["node.id"];
    properties.erase("node.id");
    // The default is the session timeout, which may be shorter than ZooKeeper's start.
    properties.try_emplace("zookeeper.connection.timeout.ms", "120000");
    return properties;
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
void add_broker_identity(const NodeStart& start, const std::string& log_dirs, std::vector<LaunchFile>& files) {
  const NodeProperties identity{
      {"version", "1"}, {"cluster.id", start.cluster_id}, {"node.id", std::to_string(start.node.server->id.value())}};
  for (const std::string& directory : broker::parse_list(log_dirs)) {
    files.push_back({.path = std::filesystem::path{directory}.lexically_relative(start.node.directory) / "meta.properties",
                     .text = properties_file_text(identity)});
  }
}

class KafkaLauncher final : public Launcher {
 public:
  explicit KafkaLauncher(KafkaInstallation kafka) : kafka_{std::move(kafka)} {}

  [[nodiscard]] std::string label() const override { return "kafka-" + kafka_.version; }
  [[nodiscard]] bool is_apache_kafka() const override { return true; }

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
    for (const FaultSpec& fault : plan.faults) {
      if (fault.kind != FaultKind::rolling_restart) continue;  // Kafka itself rejects an unknown dynamic setting
      const std::string table = fmt::format("fault \"{}\".config", fault.name);
      if (auto missing = find_missing_setting(scenario, table, fault.step.config, fault.step.config_places)) return missing;
    }
    return std::nullopt;
  }

  [[nodiscard]] LaunchSteps launch_server(const NodeStart& start) const override {
    const NodeProperties properties = kafka_properties(start);
    LaunchSteps steps = launch("kafka.Kafka", "server.properties", properties);
    if (!start.needs_format) return steps;
    if (!start.node.server->is_controller) {
      add_broker_identity(start, properties.at("log.dirs"), steps.files);
      return steps;
    }
    CommandLine format = java({"kafka.tools.StorageTool", "format", "--config", "server.properties"});
    // Kafka 3.9 has only level 0 of transaction.version, and rejects the name.
    const CommandLine options =
        kafka_.major >= 4 ? storage_format_options(start) : CommandLine{"--cluster-id", start.cluster_id};
    format.insert(format.end(), options.begin(), options.end());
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

  // The rounds predict the responses of Kafka 4.4. Two also rely on Squall: on small segments, and on DescribeConfigs listing a
  // throttle that is not set.
  [[nodiscard]] std::optional<LanguageError> find_inapplicable_round(const Scenario& scenario, const Plan& plan) const {
    for (const WorkloadPlan& workload : plan.workloads) {
      const bool needs_squall = std::ranges::any_of(workload.operations, [](AdminOperation one) {
        return one == AdminOperation::test_records || one == AdminOperation::test_cluster;
      });
      if (kafka_.major >= 4 ? !needs_squall : !workload.tests_api()) continue;
      return LanguageError{
          scenario.file,
          {},
          fmt::format("workload \"{}\"", workload.name),
          fmt::format("{} cannot run on Kafka {}; remove them, or use another target",
                      kafka_.major >= 4 ? "test-records and test-cluster" : "the test-* operations", kafka_.version)};
    }
    return std::nullopt;
  }

  // Kafka would ignore such a setting silently.
  [[nodiscard]] std::optional<LanguageError> find_missing_setting(const Scenario& scenario, std::string_view table,
                                                                  const ConfigEntries& entries, const KeyPlaces& places) const {
    for (const auto& [key, value] : entries) {
      if (kafka_.settings.contains(key) || std::ranges::count(kafka_internal_settings, key) > 0) continue;
      const auto place = std::ranges::find(places, key, &KeyPlaces::value_type::first);
      return LanguageError{scenario.file, place == places.end() ? Place{} : place->second, fmt::format("{}.{}", table, key),
                           fmt::format("Kafka {} has no such setting; remove it, or use another target", kafka_.version)};
    }
    return std::nullopt;
  }

  KafkaInstallation kafka_;
};

}  // namespace

FoundLauncher find_kafka_launcher(const std::string& path) {
  auto kafka = find_kafka_installation(path);
  if (!kafka) return std::unexpected(std::move(kafka.error()));
  return std::make_shared<const KafkaLauncher>(std::move(*kafka));
}

}  // namespace squall::scenarios
