// Variables, folders and defaults of Bitnami's image and Helm chart.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/environment.h"
#include "broker/config/image.h"

namespace squall::broker::image {
namespace {

// clang-format off
// The scripts' own variables, without KAFKA_. Each may come from the file that NAME_FILE names.
constexpr std::string_view script_variables[] = {
    "BROKER_PASSWORD", "BROKER_USER", "CERTIFICATE_PASSWORD", "CFG_MAX_PARTITION_FETCH_BYTES", "CFG_MAX_REQUEST_SIZE",
    "CFG_TLS_TYPE", "CLIENT_LISTENER", "CLIENT_LISTENER_NAME", "CLIENT_PASSWORDS", "CLIENT_SASL_MECHANISM", "CLIENT_USERS",
    "CLUSTER_ID", "CONTROLLER_PASSWORD", "CONTROLLER_USER", "ENABLE_KRAFT", "INITIAL_CONTROLLERS", "INTER_BROKER_PASSWORD",
    "INTER_BROKER_USER", "KRAFT_BOOTSTRAP_SCRAM_USERS", "KRAFT_CLUSTER_ID", "MIN_ID", "MOUNTED_CONF_DIR",
    "SKIP_KRAFT_STORAGE_INIT", "TLS_TRUSTSTORE_FILE", "TLS_TYPE", "VOLUME_DIR", "ZOOKEEPER_BOOTSTRAP_SCRAM_USERS",
    "ZOOKEEPER_PASSWORD", "ZOOKEEPER_PROTOCOL", "ZOOKEEPER_USER",
};
// These keys also have a variable without CFG_, which wins.
constexpr std::string_view aliased_keys[] = {
    "advertised.listeners", "auto.create.topics.enable", "broker.id", "controller.quorum.bootstrap.servers",
    "controller.quorum.voters", "default.replication.factor", "delete.topic.enable", "inter.broker.listener.name",
    "listener.security.protocol.map", "listeners", "log.dirs", "log.flush.interval.messages", "log.flush.interval.ms",
    "log.message.format.version", "log.retention.bytes", "log.retention.hours", "log.segment.bytes", "message.max.bytes",
    "node.id", "num.io.threads", "num.network.threads", "num.partitions", "num.recovery.threads.per.data.dir",
    "offsets.topic.replication.factor", "process.roles", "socket.receive.buffer.bytes", "socket.request.max.bytes",
    "socket.send.buffer.bytes", "ssl.endpoint.identification.algorithm", "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor", "zookeeper.connect", "zookeeper.connection.timeout.ms",
};
// clang-format on
constexpr auto renamed_variables = std::to_array<std::pair<const char*, const char*>>({
    {"KAFKA_LOGS_DIRS", "KAFKA_CFG_LOG_DIRS"},
    {"KAFKA_SEGMENT_BYTES", "KAFKA_CFG_LOG_SEGMENT_BYTES"},
    {"KAFKA_MAX_MESSAGE_BYTES", "KAFKA_CFG_MESSAGE_MAX_BYTES"},
    {"KAFKA_ZOOKEEPER_CONNECT_TIMEOUT_MS", "KAFKA_CFG_ZOOKEEPER_CONNECTION_TIMEOUT_MS"},
    {"KAFKA_BROKER_USER", "KAFKA_CLIENT_USERS"},
    {"KAFKA_BROKER_PASSWORD", "KAFKA_CLIENT_PASSWORDS"},
});

// The image skips an unreadable file, and so falls back to its public default password.
void read_secret_files(Container& container) {
  const auto read = [&](std::string_view suffix) {
    const std::string name = fmt::format("KAFKA_{}", suffix);
    const std::string file = name + "_FILE";
    if (container.has(file)) container.variables[name] = container.read_required(container.variable(file), file);
    container.variables.erase(file);
  };
  std::ranges::for_each(script_variables, read);
  for (const char* suffix : {"TLS_CLIENT_AUTH", "CFG_SASL_ENABLED_MECHANISMS"}) read(suffix);
  if (container.has("KAFKA_OPTS_FILE")) {
    container.settings.errors.emplace_back(
        "KAFKA_OPTS_FILE: is not read, and may restrict clients; set KAFKA_OPTS=@FILE instead");
  }
}

std::string with_protocol_underscore(std::string key) {
  // A listener that is named SASL may have `ssl.*` settings.
  constexpr std::string_view prefix = "listener.name.sasl.";
  if (key.starts_with(prefix) && find_broker_config_key(std::string_view{key}.substr(prefix.size())) != nullptr) return key;
  for (const std::string_view protocol : {"sasl.ssl.", "sasl.plaintext."}) {
    if (const std::size_t at = key.find(protocol); at != std::string::npos) key[at + protocol.find('.')] = '_';
  }
  return key;
}

}  // namespace

// Compose files mix the dialects, so a single variable is weak evidence.
bool looks_like_bitnami(const Container& container) {
  const auto has_any = [&](std::initializer_list<std::string_view> prefixes) {
    return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return container.has_prefix(prefix); });
  };
  if (has_any({"BITNAMI_", "KAFKA_CFG_LISTENERS", "KAFKA_CFG_ADVERTISED_LISTENERS", "KAFKA_CFG_PROCESS_ROLES",
               "KAFKA_CFG_ZOOKEEPER_CONNECT", "KAFKA_CLIENT_PASSWORDS", "KAFKA_CERTIFICATE_PASSWORD", "KAFKA_TLS_TYPE"}) ||
      (container.source.file.empty() && !find_bitnami_file(container, "server.properties").empty())) {
    return true;
  }
  if (has_any(
          {"CLUSTER_ID", "CONFLUENT_", "KAFKA_CONFLUENT_", "KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_CONTROLLER_LISTENER_NAMES"}))
    return false;
  return has_any(
      {"KAFKA_CFG_", "ALLOW_PLAINTEXT_LISTENER", "KAFKA_ENABLE_KRAFT", "KAFKA_KRAFT_CLUSTER_ID", "KAFKA_CLUSTER_ID_FILE"});
}

std::string find_bitnami_file(const Container& container, std::string_view name) {
  for (const std::string& folder : {container.variable("KAFKA_MOUNTED_CONF_DIR", container.path("/bitnami/kafka/config")),
                                    container.path("/opt/bitnami/kafka/conf"), container.path("/opt/bitnami/kafka/config")}) {
    if (std::string path = fmt::format("{}/{}", folder, name); container.exists(path)) return path;
  }
  return {};
}

void read_bitnami_variables(Container& container) {
  read_secret_files(container);
  for (const auto& [old_name, name] : renamed_variables) {
    if (container.has(old_name)) container.variables[name] = container.variable(old_name);
    container.variables.erase(old_name);
  }
  // The chart names the folder of the text logs in this variable.
  if (container.variable("KAFKA_LOG_DIR").ends_with("/bitnami/kafka/logs")) container.variables.erase("KAFKA_LOG_DIR");
  const bool is_mounted = container.has_file() && container.source.file.empty();
  std::vector<std::string> skipped;
  for (const auto& [name, value] : container.variables) {
    const auto key = key_of_variable(name);
    const std::string suffix = name.substr(name.find('_') + 1);
    if (!key || std::ranges::count(script_variables, suffix) > 0) continue;
    const bool is_aliased = std::ranges::count(aliased_keys, *key) > 0;
    const bool has_cfg = suffix.starts_with("CFG_");
    if (has_cfg && is_aliased && container.has("KAFKA" + suffix.substr(3))) continue;
    // A detected dialect may be wrong, so the variables of the other images then apply too.
    const bool is_foreign = !has_cfg && !is_aliased && !key->starts_with("tls.");
    if (is_mounted || (is_foreign && (container.is_dialect_named || container.has("KAFKA_CFG_" + suffix)))) {
      if (container.settings.value(*key) != value) skipped.push_back(name);
      if (is_mounted && has_cfg && key == "authorizer.class.name" && !value.empty() && !container.settings.has(*key)) {
        container.settings.errors.push_back(
            fmt::format("{}: this protection would be off; set it in {}", name, container.settings.file));
      }
    } else {
      container.set_from_variable(with_protocol_underscore(*key), name);
    }
  }
  if (skipped.empty()) return;
  container.settings.warnings.push_back(fmt::format("{}: ignored, as in Bitnami's image; use {}", fmt::join(skipped, ", "),
                                                    is_mounted ? container.settings.file : "the prefix KAFKA_CFG_"));
}

void apply_bitnami_defaults(Container& container) {
  SettingList& settings = container.settings;
  if (settings.has("zookeeper.connect") &&
      lower_case(container.variable("KAFKA_ZOOKEEPER_PROTOCOL", "plaintext")) != "plaintext") {
    settings.errors.emplace_back(
        "KAFKA_ZOOKEEPER_PROTOCOL: TLS and SASL to ZooKeeper are not supported; use KRaft mode, or set it to PLAINTEXT to "
        "accept that");
  }
  const std::string skips = lower_case(container.variable("KAFKA_SKIP_KRAFT_STORAGE_INIT"));
  if (skips == "true" || skips == "yes" || skips == "1") settings.format.reset();
  const std::string voters = settings.value("controller.quorum.voters");
  const std::string roles = settings.has("process.roles") ? settings.value("process.roles") : "broker,controller";
  if (settings.format) {
    settings.format->joins_quorum = true;
    // Nodes with random ids could not form a cluster.
    const bool has_id =
        container.has("CLUSTER_ID") || container.has("KAFKA_CLUSTER_ID") || container.has("KAFKA_KRAFT_CLUSTER_ID");
    const bool is_single = roles.contains(',') && !voters.contains(',') && !settings.has("controller.quorum.bootstrap.servers");
    if (!has_id && is_single) settings.format->cluster_id.clear();
  }
  if (container.has_file()) return;
  container.default_to_single_replicas();
  const std::string advertised = settings.value("advertised.listeners");
  if (advertised.empty() || (advertised.starts_with("PLAINTEXT:") && !advertised.contains(','))) {
    const bool votes = !voters.empty() && roles.contains("controller") && !settings.has("zookeeper.connect");
    settings.set_default("listeners", votes ? "PLAINTEXT://:9092,CONTROLLER://:9093" : "PLAINTEXT://:9092", default_origin);
  }
  const ConfigValues listeners = container.listener_protocols();
  if (listeners.contains("internal") && !listeners.contains("plaintext") && !settings.has("security.inter.broker.protocol")) {
    settings.set_default("inter.broker.listener.name", "INTERNAL", default_origin);
  }
}

}  // namespace squall::broker::image
