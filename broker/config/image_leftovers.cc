// Settings in container definitions that older Kafka releases accept or ignore.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "broker/config/config_keys.h"
#include "broker/config/image.h"
#include "broker/config/security_keys.h"

namespace squall::broker::image {
namespace {

std::set<std::string> keys_of(const SettingList& settings) {
  std::set<std::string> keys;
  for (const Property& one : settings.entries) keys.insert(one.key);
  return keys;
}

// As in Kafka 3, process.roles decides the mode.
void choose_metadata_mode(SettingList& settings) {
  if (lower_case(settings.value("zookeeper.metadata.migration.enable")) == "true") return;
  const bool has_quorum = settings.has("controller.quorum.voters") || settings.has("controller.quorum.bootstrap.servers");
  if (settings.has("process.roles") && has_quorum)
    return settings.ignore("zookeeper.connect", "process.roles selects KRaft mode");
  const std::string ensemble = settings.value("zookeeper.connect");
  if (ensemble.empty()) return;
  settings.ignore("controller.quorum.voters", "without process.roles, the broker uses ZooKeeper");
  // Without a quorum, CONTROLLER is an ordinary name.
  if (settings.value("listeners").contains("CONTROLLER:"))
    settings.set_default("controller.listener.names", "", default_origin);
  const std::size_t chroot = std::min(ensemble.find('/'), ensemble.size());
  std::vector<std::string> servers = parse_list(ensemble.substr(0, chroot));
  for (std::string& server : servers) server += server.contains(':') ? "" : ":2181";
  const std::string origin = settings.find("zookeeper.connect")->variable;
  if (!origin.empty())
    settings.set("zookeeper.connect", fmt::format("{}{}", fmt::join(servers, ","), ensemble.substr(chroot)), origin);
  if (!settings.has("node.id") && (!settings.has("broker.id") || settings.value("broker.id") == "-1")) {
    settings.warn("zookeeper.connect", "ids are not generated, so this is broker 1; with several brokers, set KAFKA_BROKER_ID");
  }
}

// Kafka 2 has these keys as an alternative to listeners.
void convert_host_and_port(Container& container) {
  SettingList& settings = container.settings;
  if (container.has_file() || settings.has("advertised.listeners") || settings.has("listeners")) return;
  const std::string host = settings.value("advertised.host.name");
  if (host.empty()) return;
  const std::string port = settings.has("port") ? settings.value("port") : "9092";
  const std::string advertised_port = settings.has("advertised.port") ? settings.value("advertised.port") : port;
  settings.set("listeners", fmt::format("PLAINTEXT://{}:{}", settings.value("host.name"), port), "KAFKA_PORT");
  settings.set("advertised.listeners", fmt::format("PLAINTEXT://{}:{}", host, advertised_port), "KAFKA_ADVERTISED_HOST_NAME");
  for (const char* key : {"host.name", "port", "advertised.host.name", "advertised.port"}) settings.erase(key);
}

// One underscore in a listener's name becomes a dot, so Kafka never finds the setting.
void ignore_split_listener_names(Container& container) {
  const ConfigValues listeners = container.listener_protocols();
  for (const auto& [listener, protocol] : listeners) {
    if (listeners.contains(listener.substr(0, listener.find('_')))) continue;
    std::string prefix = "listener.name." + listener + ".";
    std::ranges::replace(prefix, '_', '.');
    for (const std::string& key : keys_of(container.settings)) {
      if (!key.starts_with(prefix)) continue;
      const std::string general = key.substr(prefix.size());
      const bool is_covered = general == "sasl.enabled.mechanisms"
                                  ? container.settings.has(general)
                                  : container.settings.value(general) == container.settings.value(key);
      if (protocol != "plaintext" && intended_protective_key(key) && !is_covered && container.settings.value(key) != "none") {
        container.settings.errors.push_back(
            fmt::format("{}: this protection would be off; in a variable, write the underscore of {} twice", key, listener));
        container.settings.erase(key);
      }
      container.settings.ignore(key, "as in the image, an underscore in a listener's name must be written twice");
    }
  }
}

void reject_commands(Container& container) {
  const ConfigValues commands{{"BROKER_ID_COMMAND", "broker.id"},
                              {"KAFKA_BROKER_ID_COMMAND", "broker.id"},
                              {"KAFKA_NODE_ID_COMMAND", "node.id"},
                              {"KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND", "controller.quorum.voters"}};
  for (const auto& [name, key] : commands) {
    if (!container.has(name) || container.settings.has(key) || (key == "broker.id" && container.settings.has("node.id")))
      continue;
    container.settings.errors.push_back(fmt::format("{}: shell commands are not run; set {} to the result", name, key));
  }
}

}  // namespace

void resolve_leftovers(Container& container) {
  choose_metadata_mode(container.settings);
  convert_host_and_port(container);
  ignore_split_listener_names(container);
  reject_commands(container);
  container.settings.ignore("create.topics", "topics are not created at the start; use kafka-topics or automatic creation");
}

// Fewer mechanisms admit fewer clients, so the node may start with the others.
void drop_unsupported_mechanisms(Container& container) {
  SettingList& settings = container.settings;
  if (std::ranges::none_of(container.listener_protocols(), [](const auto& one) { return one.second.starts_with("sasl_"); })) {
    for (const std::string& key : keys_of(settings)) {
      const bool is_misspelt =
          find_broker_config_key(key) == nullptr && intended_protective_key(key).value_or("").starts_with("sasl.");
      if (is_misspelt) settings.ignore(key, "unknown key, and no listener uses SASL");
    }
  }
  for (const std::string& key : keys_of(settings)) {
    const std::string origin = settings.find(key)->variable;
    if (!key.ends_with("sasl.enabled.mechanisms") || origin.empty()) continue;
    std::vector<std::string> kept;
    std::vector<std::string> dropped;
    for (const std::string& name : parse_list(settings.value(key))) {
      (name == "GSSAPI" || (name.starts_with("SCRAM-") && settings.has("zookeeper.connect")) ? dropped : kept).push_back(name);
    }
    if (kept.empty() || dropped.empty()) continue;
    settings.warn(key, fmt::format("logins with {} are rejected: Kerberos is not supported, and SCRAM needs KRaft mode; use {}",
                                   fmt::join(dropped, " or "), kept.front()));
    settings.set(key, fmt::format("{}", fmt::join(kept, ",")), origin);
  }
}

}  // namespace squall::broker::image
