#include "broker/config/local_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/passive_keys.h"
#include "broker/config/security_keys.h"
#include "broker/config/stored_settings.h"
#include "core/base/quote.h"
#include "raft/metadata/record_version.h"

namespace squall::broker {
namespace {

std::optional<std::string> check_cordon_change(const SettingChange& change, const raft::MetadataImage& image,
                                               const BrokerConfig& config) {
  if (trim(change.value).empty()) return std::nullopt;
  if (!config.is_broker || parse_integer(change.broker) != config.node_id.value()) return "send the request to that broker";
  if (!raft::MetadataVersion::of(image).has_cordoned_directories()) {
    return "needs metadata.version 4.3-IV0 or later; raise it with kafka-features.sh";
  }
  const std::string before = change.appends ? dynamic_value(change.key, image, config).value_or("") : "";
  return check_cordoned_dirs(
      before.empty() || before == change.value ? std::string{change.value} : fmt::format("{},{}", before, change.value),
      config);
}

std::optional<std::string> check_pool_size(const SettingChange& change, const raft::MetadataImage& image,
                                           const BrokerConfig& config) {
  const ConfigValues& own = image.config_of(raft::ConfigResource::broker, std::string{change.broker});
  const auto current =
      parse_integer(dynamic_value(change.key, own, image.config_of(raft::ConfigResource::broker, ""), config).value_or(""));
  const auto wanted = parse_integer(change.value);
  if (!current || !wanted || (*wanted >= *current / 2 && *wanted <= *current * 2)) return std::nullopt;
  return fmt::format("must be from half to twice the current value, {}", *current);
}

std::optional<std::string> check_listener_closure(const SettingChange& change, const BrokerConfig& config) {
  if (key_after_listener_prefix(change.key) != "max.connections" || parse_integer(change.value) != 0) return std::nullopt;
  const bool knows_listeners =
      change.broker.empty() ? config.is_broker : parse_integer(change.broker) == config.node_id.value();
  if (!knows_listeners) return "send a limit of 0 to a broker that it applies to";
  const std::array<std::string_view, 3> needed{change.listener, config.inter_broker_listener, config.controller_listener_name};
  for (const std::string_view name : needed) {
    if (change.key == listener_prefix(name) + "max.connections")
      return "0 would block other nodes, or the client that could undo it";
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> check_on_node(const SettingChange& change, const raft::MetadataImage& image,
                                         const BrokerConfig& config) {
  const ConfigKey* const row = find_passive_broker_key(change.key);
  const bool is_per_broker = change.key == cordoned_dirs_key || (row != nullptr && row->name.starts_with("sasl."));
  if (is_per_broker && change.broker.empty()) return "can be set only for one broker; give its id";
  if (change.key == cordoned_dirs_key) return check_cordon_change(change, image, config);
  if (change.key == "num.replica.fetchers" || change.key == "num.recovery.threads.per.data.dir")
    return check_pool_size(change, image, config);
  return check_listener_closure(change, config);
}

std::optional<std::string> check_cordoned_dirs(std::string_view value, const BrokerConfig& config) {
  if (trim(value) == "*") return std::nullopt;
  if (auto wrong = check_passive_value(*find_broker_config_key(cordoned_dirs_key), value)) return wrong;
  const std::vector<std::string> known = written_log_dirs(config);
  for (const std::string& dir : parse_list(value)) {
    if (std::ranges::count(known, dir) == 0)
      return fmt::format("'{}' is no entry of log.dirs; list such entries, or only *", quote(dir));
  }
  return std::nullopt;
}

}  // namespace squall::broker
