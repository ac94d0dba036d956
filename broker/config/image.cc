#include "broker/config/image.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "broker/config/config_keys.h"
#include "broker/config/environment.h"

namespace squall::broker::image {
namespace {

Dialect detect_dialect(const Container& container) {
  if (looks_like_bitnami(container)) return Dialect::bitnami;
  // Only confluent-local starts without a metadata mode, or knows PLAINTEXT_HOST without a protocol map.
  const bool lacks_map =
      !container.has("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP") &&
      (container.variable("KAFKA_ADVERTISED_LISTENERS") + container.variable("KAFKA_LISTENERS")).contains("PLAINTEXT_HOST:");
  const bool lacks_mode = !container.has("KAFKA_PROCESS_ROLES") && container.has_prefix("KAFKA_REST_");
  const bool has_file =
      !container.source.file.empty() || container.exists(container.path("/mnt/shared/config/server.properties"));
  if (has_file) return Dialect::apache;
  if ((lacks_map || lacks_mode) && !container.has("KAFKA_ZOOKEEPER_CONNECT")) return Dialect::confluent_local;
  return container.has_prefix("KAFKA_CONFLUENT_") || container.has_prefix("CONFLUENT_") ? Dialect::confluent : Dialect::apache;
}

void choose_dialect(Container& container) {
  constexpr auto names = std::to_array<std::string_view>({"apache", "confluent", "confluent-local", "bitnami", "none"});
  const auto* const named = std::ranges::find(names, container.variable("SQUALL_KAFKA_IMAGE"));
  container.is_dialect_named = named != names.end();
  container.dialect = container.is_dialect_named ? static_cast<Dialect>(named - names.begin()) : detect_dialect(container);
  if (!container.is_dialect_named && container.has("SQUALL_KAFKA_IMAGE")) {
    container.settings.errors.emplace_back("SQUALL_KAFKA_IMAGE: must be apache, confluent, confluent-local, bitnami or none");
  }
}

void read_server_properties(Container& container) {
  const ConfigSource& source = container.source;
  std::string mounted;
  if (container.dialect == Dialect::apache) mounted = container.path("/mnt/shared/config/server.properties");
  if (container.dialect == Dialect::bitnami) mounted = find_bitnami_file(container, "server.properties");
  if (source.file.empty() && !mounted.empty() && container.exists(mounted)) {
    container.settings.add_file(mounted, container.read_required(mounted, "mounted configuration"), source);
  } else {
    container.settings.add_file(source.file, source.text, source);
  }
}

// Kubernetes and Docker links add variables for every service whose name starts with "kafka".
void remove_service_links(ConfigValues& variables) {
  std::erase_if(variables, [](const auto& entry) {
    const auto& [name, value] = entry;
    const auto key = key_of_variable(name);
    if (!key || find_broker_config_key(*key) != nullptr) return false;
    return name.ends_with("_SERVICE_HOST") || name.contains("_SERVICE_PORT") ||
           (name.contains("_PORT") && (value.starts_with("tcp://") || name.contains("_TCP") || name.contains("_UDP")));
  });
}

void read_apache_variables(Container& container) {
  for (const auto& [name, value] : container.variables) {
    const auto key = key_of_variable(name);
    if (!key || key == "cluster.id" || key == "initial.controllers" || key == "data.dirs") continue;
    if (container.dialect == Dialect::none) {
      container.settings.set(*key, value, name);
    } else if (container.is_dialect_named && name.starts_with("KAFKA_CFG_")) {
      container.settings.warnings.push_back(name + ": ignored, as in this image; remove CFG_ from the name");
    } else {
      container.set_from_variable(*key, name);
    }
  }
}

// Existing data comes first, and then a mounted volume, so that a wrong guess of the image cannot lose data.
std::string find_data_volume(const Container& container) {
  constexpr auto others =
      std::to_array<std::string_view>({"/bitnami/kafka/data", "/tmp/kafka-logs", "/tmp/kraft-combined-logs"});
  std::string standard = container.path("/var/lib/kafka/data");
  if (container.exists(standard + "/meta.properties")) return standard;
  for (const std::string_view directory : others) {
    if (container.exists(container.path(directory) + "/meta.properties")) return container.path(directory);
  }
  const auto mounts = container.read(container.path("/proc/self/mountinfo"));
  if (!mounts) return container.dialect == Dialect::bitnami ? container.path(others.front()) : standard;
  for (const std::string_view directory : others) {
    for (std::string_view point = directory; !point.empty() && point != "/tmp"; point = point.substr(0, point.rfind('/'))) {
      // The mount point is the field before the options.
      if (mounts->contains(fmt::format(" {} rw", point))) return container.path(directory);
    }
  }
  return standard;
}

// Outside a container, the images' directories are not writable, so Kafka's default stays.
void default_log_directory(Container& container) {
  if (container.settings.has("log.dir") || !(container.has("SQUALL_DATA_DIR") || container.has("SQUALL_IMAGE_ROOT"))) return;
  constexpr std::string_view standard = "/var/lib/kafka/data";
  const std::string named = container.variable("SQUALL_DATA_DIR", standard);
  const bool is_standard = named == standard || named == container.path(standard);
  container.settings.set_default("log.dirs", is_standard ? find_data_volume(container) : named, default_origin);
}

// A node must not start empty because another source has replaced the variable that names its data.
void reject_abandoned_data(Container& container) {
  const auto is_formatted = [&](std::string_view list) {
    return std::ranges::any_of(parse_list(list),
                               [&](const std::string& one) { return container.exists(one + "/meta.properties"); });
  };
  const Property* const chosen = container.settings.find("log.dirs");
  if (chosen != nullptr && ((chosen->line == 0 && chosen->variable.empty()) || is_formatted(chosen->value))) return;
  for (const auto& [name, value] : container.source.environment) {
    if (key_of_variable(name) != "log.dirs" || !is_formatted(value)) continue;
    container.settings.errors.push_back(
        name + ": names existing data, but another variable or a mounted file replaces it; remove one of them");
  }
}

void plan_format(Container& container) {
  AutomaticFormat format{.cluster_id = container.variable("CLUSTER_ID")};
  format.only_if_new = format.cluster_id.empty();
  if (format.only_if_new && container.dialect == Dialect::none) return;
  if (format.only_if_new)
    format.cluster_id = container.variable("KAFKA_CLUSTER_ID", container.variable("KAFKA_KRAFT_CLUSTER_ID"));
  if (format.cluster_id.empty()) {
    // With --config, a lost disk must not look like a new node.
    if (!container.source.file.empty()) return;
    format.cluster_id = container.dialect == Dialect::confluent_local ? "4L6g3nShT-eMCtK--X86sw" : apache_cluster_id;
  }
  // Compose lists keep the quotes around a value.
  std::erase_if(format.cluster_id, [](char letter) { return letter == '"' || letter == '\''; });
  format.initial_controllers = container.variable("KAFKA_INITIAL_CONTROLLERS");
  container.settings.format = std::move(format);
}

}  // namespace

std::string Container::variable(std::string_view name, std::string_view fallback) const {
  const auto found = variables.find(name);
  return found == variables.end() || found->second.empty() ? std::string{fallback} : found->second;
}

bool Container::has_prefix(std::string_view prefix) const {
  const auto found = variables.lower_bound(prefix);
  return found != variables.end() && found->first.starts_with(prefix);
}

std::expected<std::string, std::string> Container::read(const std::string& file) const {
  if (!source.read_file) return std::unexpected("files are not available here");
  return source.read_file(file);
}

bool Container::exists(const std::string& file) const {
  const auto content = read(file);
  const auto failed_with = [&](int code) { return content.error() == std::strerror(code); };
  return content || failed_with(EACCES) || failed_with(EISDIR) || failed_with(EIO);
}

std::string Container::read_required(const std::string& file, std::string_view origin) {
  const auto content = read(file);
  if (content) return content->substr(0, content->find_last_not_of('\n') + 1);
  settings.errors.push_back(fmt::format("{}: cannot read {}: {}; mount a readable file there", origin, file, content.error()));
  return {};
}

ConfigValues Container::listener_protocols() const {
  ConfigValues protocols;
  for (const std::string& entry :
       parse_list(lower_case(settings.value("listeners") + "," + settings.value("controller.listener.names")))) {
    const std::string name = entry.substr(0, entry.find(':'));
    protocols[name] = name;
  }
  for (const std::string& entry : parse_list(lower_case(settings.value("listener.security.protocol.map")))) {
    const auto found = protocols.find(trim(std::string_view{entry}.substr(0, entry.find(':'))));
    if (found != protocols.end()) found->second = trim(std::string_view{entry}.substr(entry.find(':') + 1));
  }
  return protocols;
}

bool Container::uses_tls() const {
  return std::ranges::any_of(listener_protocols(), [](const auto& entry) { return entry.second.ends_with("ssl"); });
}

void Container::set_from_variable(const std::string& key, const std::string& name) {
  const std::string raw = variable(name);
  const ConfigKey* const row = find_broker_config_key(key);
  if (row == nullptr) return settings.set(key, raw, name);
  const auto value = unescape_property_value(raw);
  if (!value)
    return settings.errors.push_back(name + ": '\\u' needs four hexadecimal digits after it; write a backslash twice");
  const bool needs_value = key == "listeners" || key == "advertised.listeners" || key == "log.dirs" || key == "process.roles" ||
                           key == "inter.broker.listener.name" || key == "listener.security.protocol.map";
  if (trim(*value).empty() && (needs_value || (!key.ends_with("client.auth") && check_value(*row, "")))) return;
  settings.set(key, *value, name);
  for (std::size_t at = raw.find('\\'); at != std::string::npos && at + 1 < raw.size(); at = raw.find('\\', at + 2)) {
    if (std::string_view{"\\ \r\n"}.contains(raw[at + 1]) || raw.contains("-----BEGIN ")) continue;
    return settings.warn(key, "a backslash starts an escape, as in the image; write it twice to keep it");
  }
}

void Container::default_to_single_replicas() {
  for (const char* key :
       {"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr"}) {
    settings.set_default(key, "1", default_origin);
  }
}

SettingList read_settings(const ConfigSource& source) {
  Container container{.source = source, .variables = source.environment};
  remove_service_links(container.variables);
  choose_dialect(container);
  const bool is_bitnami = container.dialect == Dialect::bitnami;
  read_server_properties(container);
  (is_bitnami ? read_bitnami_variables : read_apache_variables)(container);
  for (const auto& [key, value] : source.overrides) container.settings.entries.push_back({key, std::string{trim(value)}, 0});
  default_log_directory(container);
  plan_format(container);
  if (container.dialect == Dialect::none) return std::move(container.settings);
  reject_abandoned_data(container);
  resolve_leftovers(container);
  if (container.dialect == Dialect::confluent_local) apply_confluent_local_defaults(container);
  if (is_bitnami) apply_bitnami_defaults(container);
  apply_apache_listeners(container);
  apply_named_stores(container);
  if (is_bitnami) {
    apply_bitnami_tls(container);
    apply_bitnami_sasl(container);
  }
  drop_unsupported_mechanisms(container);
  return std::move(container.settings);
}

}  // namespace squall::broker::image
