// The monitoring of one broker or controller: its collectors, its health, and the HTTP endpoint that serves both.
#pragma once

#include <expected>
#include <memory>

#include "broker/metrics/metrics_server.h"
#include "broker/monitoring/collectors.h"
#include "broker/monitoring/lag_monitor.h"

namespace squall::broker {

class NodeMonitor {
 public:
  // Does no I/O and starts no fiber.
  explicit NodeMonitor(const MonitoredNode& node);
  NodeMonitor(const NodeMonitor&) = delete;
  NodeMonitor& operator=(const NodeMonitor&) = delete;

  // May wait. Does nothing if squall.metrics.port is 0, or the endpoint is open already.
  [[nodiscard]] std::expected<void, StartError> open_endpoint();
  // May wait.
  void stop();

 private:
  [[nodiscard]] NodeHealth health() const;
  void collect(runtime::MetricPage& page);

  MonitoredNode node_;
  LagMonitor lag_{node_};
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
  std::shared_ptr<const runtime::HoldingsCounter> holdings_ =
      std::make_shared<const runtime::HoldingsCounter>([this] { return count_holdings(node_); });
  std::shared_ptr<MetricsServer> server_;  // null: none
};

}  // namespace squall::broker
