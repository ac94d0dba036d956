#include "tools/broker/check_cluster.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <compare>
#include <cstdio>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/config/client_config.h"
#include "broker/config/quorum_addresses.h"
#include "broker/config/security_keys.h"
#include "broker/config/stored_settings.h"
#include "broker/config/unsupported_keys.h"
#include "core/base/json.h"
#include "core/base/text.h"
#include "core/client/client_properties.h"
#include "core/client/connection.h"
#include "core/log/segment/old_format.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/api_versions.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/describe_configs.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/list_config_resources.h"
#include "core/protocol/messages/list_groups.h"
#include "core/protocol/messages/list_offsets.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/linux/linux_world.h"
#include "raft/controller/feature_support.h"

namespace squall::tools {
namespace cluster_check {
namespace {

constexpr std::string_view stops = "stops";
constexpr std::string_view unchecked = "unchecked";
constexpr std::string_view ignored = "ignored";

struct Finding {
  std::string_view effect;
  std::string_view kind;
  std::string name;
  std::string message;
  auto operator<=>(const Finding&) const = default;
};

using Setting = protocol::DescribeConfigsResponse::DescribeConfigsResourceResult;

bool names_plugin(std::string_view key, const std::string& value) {
  constexpr auto keys = std::to_array<std::string_view>(
      {"authorizer.class.name", "client.quota.callback.class", "group.consumer.assignors", "metric.reporters",
       "kafka.metrics.reporters", "principal.builder.class", "replica.selector.class", "sasl.client.callback.handler.class",
       "sasl.login.callback.handler.class", "sasl.login.class", "sasl.oauthbearer.jwt.retriever.class",
       "sasl.oauthbearer.jwt.validator.class", "sasl.server.callback.handler.class", "security.providers",
       "ssl.engine.factory.class"});
  return std::ranges::count(keys, key) > 0 && std::ranges::any_of(broker::parse_list(value), [](const std::string& name) {
           return name.contains('.') && !name.starts_with("org.apache.kafka.");
         });
}

struct ListedPartition {
  std::string topic;
  Uuid topic_id;
  std::int32_t index = 0;
};

bool has_old_magic(ByteView records) {
  protocol::BatchCursor cursor{records};
  for (protocol::RecordBatchView batch; cursor.next(batch);) {
  }
  return cursor.error() == protocol::BatchError::old_magic;
}

class Checker {
 public:
  Checker(runtime::World& world, client::ConnectionOptions options) : world_{world}, options_{std::move(options)} {}

  void run(const std::vector<runtime::Endpoint>& bootstrap) {
    if (std::ranges::none_of(bootstrap, [&](const runtime::Endpoint& one) { return connect(one, to_string(one)); })) return;
    findings.clear();  // one bootstrap server is enough
    protocol::DescribeClusterRequest request;
    request.include_cluster_authorized_operations = true;
    const auto cluster = call(request, "the brokers");
    if (!cluster) return;
    // Without this permission, ListGroups omits groups and reports no error.
    constexpr std::uint32_t describe_bit = 1U << 8U;
    if ((static_cast<std::uint32_t>(cluster->cluster_authorized_operations) & describe_bit) == 0) {
      cannot_read("all groups", "the user needs the Describe permission on the cluster");
    }
    if (cluster->brokers.empty()) cannot_read("the brokers", "none is active");
    check_features();
    check_client_metrics();
    const std::vector<std::string> topics = list_topics();
    for (const auto& node : cluster->brokers) {
      const runtime::Endpoint endpoint{.host = node.host, .port = static_cast<std::uint16_t>(node.port)};
      if (!connect(endpoint, fmt::format("{} at {}", node.broker_id, to_string(endpoint)))) continue;
      ++brokers;
      check_groups();
      check_settings(std::to_string(node.broker_id), topics);
      for (const ListedPartition& partition : by_leader_[node.broker_id]) check_message_format(partition);
      by_leader_.erase(node.broker_id);
    }
    for (const auto& [leader, partitions] : by_leader_) {
      findings.insert({unchecked, "topic", partitions.front().topic,
                       fmt::format("cannot read the message format of partition {} and {} others: {}", partitions.front().index,
                                   partitions.size() - 1, leader < 0 ? "they have no leader" : "their leader is unreachable")});
    }
  }

  std::set<Finding> findings;
  std::size_t brokers = 0;

 private:
  void cannot_read(std::string_view what, std::string_view why) {
    findings.insert({unchecked, "broker", peer_, fmt::format("cannot read {}: {}", what, why)});
  }

  bool succeeded(std::int16_t code, std::string_view what) {
    if (code != 0)
      cannot_read(what,
                  client::Error{.failure = client::Failure::refused, .code = protocol::error_from_wire(code)}.to_string());
    return code == 0;
  }

  bool connect(const runtime::Endpoint& endpoint, std::string name) {
    peer_ = std::move(name);
    const auto opened = client::Connection::open(world_, endpoint, options_);
    connection_ = opened.value_or(nullptr);
    if (opened) return true;
    const std::string why = options_.security ? options_.security->explain(opened.error()) : opened.error().to_string();
    findings.insert(
        {unchecked, "broker", peer_, fmt::format("cannot connect: {}; check the address and --command-config", why)});
    return false;
  }

  template <class Request>
  std::optional<typename Request::Response> call(const Request& request, std::string_view what) {
    auto response = connection_->call(request);
    if (!response) {
      cannot_read(what, response.error().to_string());
      return std::nullopt;
    }
    if constexpr (requires { response->error_code; }) {
      if (!succeeded(response->error_code, what)) return std::nullopt;
    }
    return *std::move(response);
  }

  void check_features() {
    protocol::ApiVersionsRequest request;
    request.client_software_name = "squall";
    request.client_software_version = "1";
    const auto response = call(request, "the feature levels");
    if (!response) return;
    for (const auto& feature : response->finalized_features) {
      raft::MetadataImage image;
      image.features.set(feature.name, feature.max_version_level);
      if (!raft::unsupported_feature(image)) continue;
      findings.insert({stops, "feature", feature.name,
                       fmt::format("a Squall node does not start at level {}; change it with kafka-features.sh",
                                   feature.max_version_level)});
    }
  }

  void check_client_metrics() {
    constexpr std::int8_t client_metrics = 16;
    const auto version = connection_->versions().choose<protocol::ListConfigResourcesRequest>(INT16_MAX);
    if (!version) return;
    protocol::ListConfigResourcesRequest request;
    const auto response = call(request, "the client metrics subscriptions");
    if (!response) return;
    for (const auto& resource : response->config_resources) {
      if (resource.resource_type != client_metrics) continue;
      findings.insert({stops, "client-metrics", resource.resource_name,
                       "a Squall node collects no client metrics; delete the subscription with kafka-client-metrics.sh"});
    }
  }

  std::vector<std::string> list_topics() {
    protocol::MetadataRequest request;
    request.topics.reset();
    const auto response = call(request, "the topics");
    if (!response) return {};
    std::vector<std::string> names;
    for (const auto& topic : response->topics) {
      names.push_back(topic.name.value_or(""));
      for (const auto& partition : topic.partitions) {
        by_leader_[partition.leader_id].push_back(
            {.topic = names.back(), .topic_id = topic.topic_id, .index = partition.partition_index});
      }
      const bool is_offline =
          std::ranges::any_of(topic.partitions, [](const auto& partition) { return partition.leader_id < 0; });
      if (is_offline && topic.name == "__consumer_offsets")
        cannot_read("all groups", "a partition of __consumer_offsets has no leader");
    }
    return names;
  }

  // The formats 0 and 1 precede format 2 in a log, so its oldest records decide.
  void check_message_format(const ListedPartition& partition) {
    constexpr std::int64_t earliest = -2;
    const std::string what = fmt::format("the message format of {}-{}", partition.topic, partition.index);
    protocol::ListOffsetsRequest request;
    request.replica_id = -1;
    auto& topic = request.topics.emplace_back();
    topic.name = partition.topic;
    topic.partitions.push_back({.partition_index = partition.index, .current_leader_epoch = -1, .timestamp = earliest});
    const auto response = call(request, "the message formats");
    if (!response) return;
    if (response->topics.empty() || response->topics[0].partitions.empty()) return cannot_read(what, "the response omits it");
    const auto& start = response->topics[0].partitions[0];
    if (succeeded(start.error_code, what)) check_oldest_records(partition, start.offset, start.leader_epoch >= 0, what);
  }

  void check_oldest_records(const ListedPartition& partition, std::int64_t offset, bool has_epoch, std::string_view what) {
    protocol::FetchRequest request;
    request.max_bytes = 256 * 1024;
    auto& topic = request.topics.emplace_back();
    topic.topic = partition.topic;
    topic.topic_id = partition.topic_id;
    auto& wanted = topic.partitions.emplace_back();
    wanted.partition = partition.index;
    wanted.fetch_offset = offset;
    wanted.partition_max_bytes = request.max_bytes;
    client::ResponseBody body;
    const auto response = connection_->call(request, body);
    if (!response) return cannot_read(what, response.error().to_string());
    if (response->responses.empty() || response->responses[0].partitions.empty())
      return cannot_read(what, "the response omits it");
    const auto& result = response->responses[0].partitions[0];
    if (protocol::error_from_wire(result.error_code) == protocol::ErrorCode::topic_authorization_failed) {
      // Only format 2 has leader epochs.
      if (!has_epoch)
        cannot_read(what, "its oldest record has no leader epoch, so the user needs the Read permission on the topic");
    } else if (succeeded(result.error_code, what) && has_old_magic(result.records.bytes)) {
      findings.insert(
          {stops, "topic", partition.topic,
           fmt::format("partition {} has records in message format 0 or 1; {}", partition.index, log::old_format_remedy)});
    }
  }

  void check_groups() {
    const auto response = call(protocol::ListGroupsRequest{}, "the groups");
    if (!response) return;
    for (const auto& group : response->groups) {
      const std::string type = broker::lower_case(group.group_type);
      if (type.empty() || type == "classic" || type == "consumer" || type == "share") continue;
      const std::string_view kind = type == "streams" ? "streams-group" : "group";
      const std::string_view remedy = type == "streams" ? "restart the application with group.protocol=classic"
                                                        : "move the application to a consumer group with another id";
      findings.insert(
          {stops, kind, group.group_id,
           fmt::format("one Squall broker can stop its members (state: {}); {}, or delete the group if it is unused",
                       group.group_state, remedy)});
    }
  }

  void check_settings(const std::string& node, const std::vector<std::string>& topics) {
    protocol::DescribeConfigsRequest request;
    request.resources.push_back({static_cast<std::int8_t>(raft::ConfigResource::broker), node, std::nullopt});
    const auto response = call(request, "the settings");
    if (!response) return;
    broker::ConfigValues values;
    for (const auto& result : response->results) {
      if (!succeeded(result.error_code, "the settings")) return;
      for (const Setting& setting : result.configs) {
        values[setting.name] = setting.value.value_or("");
        check_setting(node, setting);
      }
    }
    check_mechanisms(node, values);
    const std::string plugin = "remote.log.storage.manager.class.name";
    if (values["remote.log.storage.system.enable"] != "true" || values[plugin].empty()) return;
    findings.insert({stops, "setting", plugin,
                     fmt::format("broker {}: Squall cannot run a storage plug-in; configure a built-in store", node)});
    if (!std::exchange(has_checked_topics_, true)) check_tiered_topics(topics);
  }

  void check_setting(const std::string& node, const Setting& setting) {
    constexpr std::int8_t from_file = 4;  // lower sources are dynamic, and higher ones are defaults
    if (setting.config_source > from_file) return;
    const auto add = [&](std::string_view effect, std::string_view message) {
      findings.insert({effect, "setting", setting.name, fmt::format("broker {}: {}", node, message)});
    };
    const std::string_view key = broker::key_after_listener_prefix(setting.name).value_or(setting.name);
    const std::string value = setting.value.value_or("");
    const broker::RejectedKey* const rejected = broker::find_rejected_key(key);
    if (rejected != nullptr && !value.empty() && broker::lower_case(value) != rejected->accepted_value) {
      add(stops, fmt::format("{}; remove the setting", rejected->consequence));
    } else if (names_plugin(key, value)) {
      add(stops, fmt::format("Squall cannot run the Java class {}; remove the setting", value));
    } else if (key == "delegation.token.secret.key" || key == "delegation.token.master.key") {
      add(stops, "clients cannot log in with delegation tokens; give them SCRAM users");
    } else if (key == "transaction.two.phase.commit.enable" && value == "true") {
      add(stops, "producers cannot use two-phase commit; disable it");
    } else if (setting.config_source < from_file) {
      const auto why = broker::stored_setting_warning(raft::ConfigResource::broker, setting.name, value);
      if (!why) return;
      if (key == "listeners" || key.starts_with("sasl.") || broker::is_protective_key(key)) {
        add(unchecked, "a Squall node starts only if server.properties has this dynamic value; move it there");
      } else {
        add(ignored, "dynamic setting: " + *why);
      }
    }
  }

  void check_mechanisms(const std::string& node, broker::ConfigValues& values) {
    std::string protocols = "," + broker::lower_case(values["listener.security.protocol.map"]);
    std::erase(protocols, ' ');
    for (const std::string& listener : broker::parse_list(values["listeners"])) {
      const std::string name = listener.substr(0, listener.find(':'));
      if (!protocols.contains(fmt::format(",{}:sasl_", broker::lower_case(name)))) continue;
      const std::string own = broker::listener_prefix(name) + "sasl.enabled.mechanisms";
      for (const std::string& text : broker::parse_list(values[values.contains(own) ? own : "sasl.enabled.mechanisms"])) {
        const auto mechanism = protocol::sasl::mechanism_named(text);
        if (mechanism && (!is_scram(*mechanism) || values["zookeeper.connect"].empty())) continue;
        findings.insert({stops, "listener", name,
                         fmt::format("broker {}: {} is not supported{}; move its clients to another mechanism", node, text,
                                     mechanism ? " in ZooKeeper mode" : "")});
      }
    }
  }

  void check_tiered_topics(const std::vector<std::string>& topics) {
    const std::vector<std::string> keys{"remote.storage.enable"};
    protocol::DescribeConfigsRequest request;
    for (const std::string& topic : topics)
      request.resources.push_back({static_cast<std::int8_t>(raft::ConfigResource::topic), topic, keys});
    const auto response = call(request, "the topic settings");
    if (!response) return;
    for (const auto& result : response->results) {
      if (!succeeded(result.error_code, "the settings of topic " + result.resource_name)) continue;
      if (std::ranges::none_of(result.configs,
                               [&](const Setting& one) { return one.name == keys.front() && one.value == "true"; }))
        continue;
      findings.insert({stops, "topic", result.resource_name,
                       "Squall cannot read the segments that Kafka uploaded; copy the topic with a cluster link instead"});
    }
  }

  runtime::World& world_;
  client::ConnectionOptions options_;
  std::shared_ptr<client::Connection> connection_;
  std::string peer_;
  std::map<std::int32_t, std::vector<ListedPartition>> by_leader_;  // until they are checked
  bool has_checked_topics_ = false;
};

std::expected<void, broker::StartError> report(const Checker& checker, bool json) {
  const auto stopping = std::ranges::count(checker.findings, stops, &Finding::effect);
  const auto unknown = std::ranges::count(checker.findings, unchecked, &Finding::effect);
  const bool is_ready = stopping + unknown == 0;
  if (json) {
    const auto json_of = [](const Finding& one) {
      return Json::object({{"effect", one.effect}, {"kind", one.kind}, {"name", one.name}, {"message", one.message}});
    };
    fmt::print(
        "{}\n",
        Json::object({{"ready", is_ready}, {"brokers", checker.brokers}, {"findings", Json::array(checker.findings, json_of)}})
            .dump());
  } else {
    for (const Finding& one : checker.findings)
      fmt::print("{}: {} {}: {}\n", one.effect, one.kind, printable(one.name), printable(one.message));
    if (is_ready)
      fmt::print("found nothing that would stop working (brokers checked: {}); now run --check-config on each node\n",
                 checker.brokers);
  }
  (void)std::fflush(stdout);
  if (is_ready) return {};
  return broker::cannot_start(ExitCode::check_failed,
                              stopping > 0 ? "check-cluster: the items marked 'stops' would stop working with a Squall node"
                                           : "check-cluster: the check is incomplete");
}

}  // namespace
}  // namespace cluster_check

CLI::App* add_check_cluster(CLI::App& app, CheckClusterArguments& into) {
  CLI::App* check =
      app.add_subcommand("check-cluster", "name what would stop working if Squall replaced a node of a live cluster, and exit");
  check->footer(
      "It changes nothing. The user needs Describe and DescribeConfigs on the cluster and on all topics.\n"
      "Exit codes: 0 nothing found; 1 something would stop working, or could not be checked; 2 bad usage.");
  check->add_option("--bootstrap-server", into.bootstrap_server, "the cluster, as HOST:PORT[,...]")->required();
  check->add_option("--command-config", into.command_config, "client properties: security.protocol, ssl.* and sasl.*");
  check->add_option("--timeout-ms", into.timeout_ms, "time limit of each request (default: 10000)")->check(CLI::PositiveNumber);
  check->add_flag("--json", into.json, "print JSON on standard output");
  return check;
}

std::expected<void, broker::StartError> check_cluster(const CheckClusterArguments& arguments, broker::ConfigSource source) {
  const auto bootstrap = broker::parse_bootstrap_servers(arguments.bootstrap_server);
  if (!bootstrap || bootstrap->empty())
    return broker::cannot_start(ExitCode::bad_usage, "give --bootstrap-server as HOST:PORT");
  source.file = arguments.command_config;
  if (!source.file.empty()) {
    auto text = source.read_file(source.file);
    if (!text)
      return broker::cannot_start(ExitCode::bad_usage,
                                  fmt::format("--command-config: cannot read {}: {}", source.file, text.error()));
    source.text = *std::move(text);
  }
  const auto config = broker::parse_client_config(source);
  if (!config) return broker::cannot_start(ExitCode::bad_usage, config.error());
  runtime::LinuxOptions quiet;
  quiet.least_level = runtime::EventLevel::off;
  runtime::LinuxWorld world{quiet};
  std::expected<void, broker::StartError> result;
  world.run([&] {
    const auto security = client::security_from_properties(world, config->properties, config->jaas_file);
    if (!security) {
      result = broker::cannot_start(ExitCode::bad_usage, fmt::format("{}: {}", source.file, security.error()));
      return;
    }
    const Duration timeout = std::chrono::milliseconds{arguments.timeout_ms};
    cluster_check::Checker checker{
        world,
        {.client_id = "squall-check-cluster", .setup_timeout = timeout, .request_timeout = timeout, .security = *security}};
    checker.run(*bootstrap);
    result = cluster_check::report(checker, arguments.json);
  });
  return result;
}

}  // namespace squall::tools
