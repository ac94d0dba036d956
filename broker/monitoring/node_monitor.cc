#include "broker/monitoring/node_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "broker/config/config_keys.h"
#include "broker/config/stored_settings.h"

namespace squall::broker {
namespace {

// The settings that a diagnosis or a model of the cluster depends on.
constexpr std::string_view exported_settings[] = {
    "auto.create.topics.enable",
    "auto.leader.rebalance.enable",
    "broker.heartbeat.interval.ms",
    "broker.session.timeout.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.timeout.ms",
    "default.replication.factor",
    "follower.replication.throttled.rate",
    "leader.replication.throttled.rate",
    "min.insync.replicas",
    "num.replica.fetchers",
    "offsets.topic.replication.factor",
    "replica.lag.time.max.ms",
    "transaction.max.timeout.ms",
    "transaction.state.log.min.isr",
    "transaction.state.log.replication.factor",
    "unclean.leader.election.enable",
    "zookeeper.session.timeout.ms",
};

void collect_settings(const MonitoredNode& node, runtime::MetricPage& page) {
  const MetadataImage& image = node.applied.image();
  for (const std::string_view key : exported_settings) {
    const ConfigKey* const dynamic = find_dynamic_broker_config_key(key);
    const auto text =
        dynamic == nullptr || !dynamic->has_effect()
            ? node.config.text(key)
            : dynamic_value(key, node_settings(image, node.config), image.config_of(ConfigResource::broker, ""), node.config);
    if (!text) continue;
    const std::int64_t value = parse_integer(*text).value_or(parse_boolean(*text).value_or(false) ? 1 : 0);
    page.family("squall_broker_setting").add(runtime::Labels{}.with("name", key), value == log::unlimited ? -1 : value);
  }
}

void collect_identity(const MonitoredNode& node, runtime::MetricPage& page) {
  const BrokerConfig& config = node.config;
  const std::vector<ListenerState>& listeners = node.identity.listeners;
  const std::string endpoint =
      listeners.empty() ? "" : runtime::to_string({listeners.front().advertised_host, listeners.front().advertised_port});
  const std::string_view of_broker = config.is_controller && !config.uses_znodes() ? "broker,controller" : "broker";
  page.family("squall_node_info")
      .add(runtime::Labels{}
               .with("node_id", config.node_id.value())
               .with("roles", config.is_broker ? of_broker : "controller")
               .with("rack", config.rack.value_or(""))
               .with("cluster_id", node.identity.cluster_id)
               .with("metadata_mode", config.uses_znodes() ? "zookeeper" : "kraft")
               .with("endpoint", endpoint),
           1);
}

void collect_old_transactions(const MonitoredNode& node, runtime::MetricPage& page) {
  constexpr Duration age_min = std::chrono::seconds{10};
  constexpr std::size_t exported_max = 20;
  const WallTime now = node.world.metrics().machine().wall_now;
  std::vector<std::pair<Duration, std::string_view>> old;
  node.transactions.for_each_open([&](const std::string& id, const TransactionMetadata& transaction) {
    const Duration age = now - wall_time_ms(transaction.start_ms);
    if (transaction.start_ms >= 0 && age >= age_min) old.emplace_back(age, id);
  });
  std::ranges::sort(old, std::greater{});
  std::set<std::string> exported;
  for (const auto& [age, id] : old) {
    if (exported.size() < exported_max && exported.insert(runtime::label_value(id)).second)
      page.family("squall_transaction_open_age_seconds").add(runtime::Labels{}.with("transactional_id", id), age);
  }
}

}  // namespace

NodeMonitor::NodeMonitor(const MonitoredNode& node)
    : node_{node}, collector_{node.world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {
  node.world.declare_holdings(holdings_);
  runtime::Metrics& metrics = node.world.metrics();
  if (node.config.is_broker) {
    for (const std::string& dir : node.config.log_dirs) metrics.watch_directory(dir);
  }
  if (!node.config.metadata_log_dir.empty()) metrics.watch_directory(node.config.metadata_log_dir);
}

std::expected<void, StartError> NodeMonitor::open_endpoint() {
  const auto port = static_cast<std::uint16_t>(node_.config.integer("squall.metrics.port"));
  if (port == 0 || server_ != nullptr) return {};
  const runtime::Endpoint endpoint{*node_.config.text("squall.metrics.host"), port};
  // On a simulated crash the server's fibers may outlive the node, but they do not run again.
  auto server = MetricsServer::open(node_.world, endpoint, [this] { return health(); });
  if (!server) {
    return cannot_start(ExitCode::bad_usage, fmt::format("cannot listen on {} for the metrics: {}; change squall.metrics.port",
                                                         to_string(endpoint), runtime::to_string(server.error())));
  }
  server_ = std::move(*server);
  if (node_.config.is_broker) lag_.start();
  return {};
}

void NodeMonitor::stop() {
  if (server_ == nullptr) return;
  lag_.stop();
  server_->stop();
}

// A broker stays ready without a controller, because it still serves its partitions.
NodeHealth NodeMonitor::health() const {
  const NodeStatus& status = node_.status;
  if (status.failure()) return {.is_live = false, .not_ready = "failed: " + status.failure()->message};
  if (status.is_stop_requested()) return {.not_ready = "stopping"};
  if (!status.has_started()) return {.not_ready = "starting"};
  if (node_.config.is_broker) return {.not_ready = node_.control.image()->is_active(node_.config.node_id) ? "" : "fenced"};
  return {.not_ready = node_.control.standing()->leader == no_node ? "the metadata quorum has no known leader" : ""};
}

void NodeMonitor::collect(runtime::MetricPage& page) {
  runtime::Metrics& metrics = node_.world.metrics();
  collect_identity(node_, page);
  page.set("squall_node_ready", health().not_ready.empty());
  collect_settings(node_, page);
  collect_control_plane(node_, page);
  node_.metrics.collect(page, node_.config.is_broker);
  if (!node_.config.is_broker) return;
  collect_partitions(node_, page);
  node_.metrics.traffic.collect(page, metrics.machine().now);
  collect_groups(node_, lag_, page);
  collect_old_transactions(node_, page);
  // Their owners start late, or on demand.
  for (const std::string_view name :
       {"squall_broker_cleaner_map_bytes", "squall_broker_cleaner_uncleanable_partitions", "squall_broker_scrub_unrepaired"}) {
    (void)metrics.gauge(name);
  }
}

}  // namespace squall::broker
