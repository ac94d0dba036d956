#include "sim/scenario/plan/ensemble_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace squall::scenarios {
namespace {

struct EnsembleKey {
  std::string_view name;
  std::int32_t least;  // as in zoo.cfg
  void (*set)(zookeeper::NodeConfig&, std::int32_t);
};
constexpr auto ensemble_keys = std::to_array<EnsembleKey>({
    {"tickTime", 1, [](zookeeper::NodeConfig& config, std::int32_t ms) { config.tick_time = std::chrono::milliseconds{ms}; }},
    {"initLimit", 1, [](zookeeper::NodeConfig& config, std::int32_t ticks) { config.init_limit = ticks; }},
    {"syncLimit", 1, [](zookeeper::NodeConfig& config, std::int32_t ticks) { config.sync_limit = ticks; }},
    {"minSessionTimeout", 1,
     [](zookeeper::NodeConfig& config, std::int32_t ms) { config.session_timeout_min = std::chrono::milliseconds{ms}; }},
    {"maxSessionTimeout", 1,
     [](zookeeper::NodeConfig& config, std::int32_t ms) { config.session_timeout_max = std::chrono::milliseconds{ms}; }},
    {"snapCount", 2, [](zookeeper::NodeConfig& config, std::int32_t count) { config.snap_count = count; }},
    {"autopurge.snapRetainCount", 1,
     [](zookeeper::NodeConfig& config, std::int32_t count) { config.snap_retain_count = count; }},
    {"maxClientCnxns", 0, [](zookeeper::NodeConfig& config, std::int32_t count) { config.client_connections_max = count; }},
});

LanguageError ensemble_error(const Scenario& scenario, const std::string& key, std::string message) {
  const auto& places = scenario.cluster.ensemble_config_places;
  const auto place = std::ranges::find(places, key, &std::pair<std::string, Place>::first);
  return {scenario.file, place == places.end() ? Place{} : place->second, "cluster.ensemble_config." + key, std::move(message)};
}

}  // namespace

std::expected<zookeeper::NodeConfig, LanguageError> ensemble_config(const Scenario& scenario, const Plan& plan,
                                                                    std::int64_t number) {
  zookeeper::NodeConfig config;
  for (const auto& [key, text] : plan.ensemble_config) {
    const auto found = std::ranges::find(ensemble_keys, key, &EnsembleKey::name);
    if (found == ensemble_keys.end()) {
      std::vector<std::string_view> names;
      for (const EnsembleKey& known : ensemble_keys) names.push_back(known.name);
      return std::unexpected(ensemble_error(scenario, key, "no such key" + suggestion(key, names)));
    }
    const auto value = parse_quantity(text, Unit::count);
    if (!value || *value < found->least || *value > INT32_MAX) {
      return std::unexpected(
          ensemble_error(scenario, key, fmt::format("\"{}\" is not an integer of at least {}", text, found->least)));
    }
    found->set(config, static_cast<std::int32_t>(*value));
  }
  config.id = zookeeper::ServerId{number};
  for (std::int64_t peer = 1; peer <= plan.ensemble; ++peer) {
    config.peers.push_back({.id = zookeeper::ServerId{peer}, .host = fmt::format("zookeeper-{}", peer)});
  }
  config.client = {.host = fmt::format("zookeeper-{}", number), .port = zookeeper_port};
  config.data_dir = std::string{ensemble_mount} + "/zookeeper";
  return config;
}

}  // namespace squall::scenarios
