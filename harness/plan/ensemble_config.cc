#include "harness/plan/ensemble_config.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "harness/plan/server_config.h"
#include "harness/targets/sim/hardware.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view ensemble_mount = "/data";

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
    {"maxClientCnxns", 0, [](zookeeper::NodeConfig& config, std::int32_t count) { config.client_connections_max = count; }},
});

LanguageError ensemble_error(const Scenario& scenario, const std::string& key, std::string message) {
  const auto& places = scenario.cluster.ensemble_config_places;
  const auto place = std::ranges::find(places, key, &std::pair<std::string, Place>::first);
  return {scenario.file, place == places.end() ? Place{} : place->second, "cluster.ensemble_config." + key, std::move(message)};
}

// The process of a server: starts it, serves until it is asked to stop or cannot go on.
class EnsembleProcess {
 public:
  EnsembleProcess(RunContext& run, std::size_t index, runtime::World& world, const zookeeper::NodeConfig& config)
      : run_{run}, index_{index}, world_{world}, server_{world, config} {
    run_.ensemble[index_].server = &server_;
  }
  ~EnsembleProcess() { run_.ensemble[index_].server = nullptr; }
  EnsembleProcess(const EnsembleProcess&) = delete;
  EnsembleProcess& operator=(const EnsembleProcess&) = delete;

  void serve() {
    const sim::Node& node = *run_.ensemble[index_].node;
    main_ = world_.current_fiber();
    run_.ensemble[index_].node->set_stop_handler([this] {
      asked_ = true;
      server_.stop();
      stopped_ = true;
      world_.unpark(main_);
    });
    const auto started = server_.start();
    if (!started && !asked_) {
      run_.timeline.add(run_.now(), EntryKind::event, "did not start: " + started.error().message, node.name());
      return server_.stop();
    }
    const auto why = server_.wait_until_failed();
    if (!why || asked_) {
      while (!stopped_) world_.park();
      return;
    }
    run_.timeline.add(run_.now(), EntryKind::event, "gave up: " + why->message, node.name());
    server_.stop();
  }

 private:
  RunContext& run_;
  std::size_t index_;
  runtime::World& world_;
  runtime::FiberId main_;
  bool asked_ = false;  // to stop
  bool stopped_ = false;
  zookeeper::Node server_;
};

void supervise_ensemble(RunContext& run, std::size_t index) {
  run.simulation.after(supervisor_delay, [&run, index] {
    const EnsembleNode& one = run.ensemble[index];
    if (one.wanted && one.node->state() == sim::NodeState::off) one.node->restart();
  });
}

sim::NodeOptions ensemble_options(const RunContext& run, std::int64_t number) {
  sim::NodeOptions options{.name = fmt::format("zookeeper-{}", number), .host = {}};
  options.profile = hardware_of(run.scenario.cluster);
  if (run.plan.page_cache) options.profile.page_cache_bytes = static_cast<std::uint64_t>(*run.plan.page_cache);
  if (run.plan.disk_size) options.profile.disk.capacity_bytes = static_cast<std::uint64_t>(*run.plan.disk_size);
  options.disks.push_back({.mount = std::string{ensemble_mount}});
  options.clock.skew = run.plan.clock_skew;
  return options;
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
      return std::unexpected(ensemble_error(scenario, key, fmt::format("\"{}\" is no number from {} up", text, found->least)));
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

std::expected<void, LanguageError> build_ensemble(RunContext& run) {
  run.ensemble.reserve(static_cast<std::size_t>(run.plan.ensemble));
  for (std::int64_t number = 1; number <= run.plan.ensemble; ++number) {
    const auto config = ensemble_config(run.scenario, run.plan, number);
    if (!config) return std::unexpected(config.error());
    const std::size_t index = run.ensemble.size();
    run.ensemble.push_back({.node = &run.simulation.add_node(ensemble_options(run, number))});
    run.ensemble.back().node->start("zookeeper", [&run, index, config = *config](runtime::World& world) {
      {
        EnsembleProcess process{run, index, world, config};
        process.serve();
      }
      supervise_ensemble(run, index);
    });
  }
  return {};
}

EnsembleNode* ensemble_at(RunContext& run, const sim::Node& node) {
  const auto found = std::ranges::find(run.ensemble, &node, [](const auto& one) -> const sim::Node* { return one.node; });
  return found == run.ensemble.end() ? nullptr : &*found;
}

std::vector<runtime::Endpoint> ensemble_endpoints(const RunContext& run) {
  std::vector<runtime::Endpoint> endpoints;
  for (const EnsembleNode& one : run.ensemble) endpoints.push_back({.host = one.node->host(), .port = zookeeper_port});
  return endpoints;
}

const EnsembleNode* ensemble_leader(const RunContext& run) {
  const EnsembleNode* leader = nullptr;
  zookeeper::Epoch newest{};
  for (const EnsembleNode& one : run.ensemble) {
    if (!one.is_up()) continue;
    const zookeeper::Node::Standing standing = one.server->standing();
    const bool leads = standing.serves && standing.role == zookeeper::Node::Role::leading;
    if (!leads || (leader != nullptr && standing.epoch < newest)) continue;
    leader = &one;
    newest = standing.epoch;
  }
  return leader;
}

}  // namespace squall::scenarios
