// The HTTP endpoint of a node (`squall.metrics.port`): GET /metrics, /healthz and /readyz, one request a connection.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>

#include "core/runtime/gate.h"
#include "core/runtime/io.h"
#include "core/runtime/world.h"

namespace squall::broker {

struct NodeHealth {
  bool is_live = true;
  std::string not_ready{};  // the reason; empty if the node is ready
};

class MetricsServer : public std::enable_shared_from_this<MetricsServer> {
 public:
  using Health = std::function<NodeHealth()>;  // never waits; not called after `stop`

  // May wait.
  [[nodiscard]] static runtime::Result<std::shared_ptr<MetricsServer>> open(runtime::World& world,
                                                                            const runtime::Endpoint& endpoint, Health health);
  MetricsServer(runtime::World& world, std::unique_ptr<runtime::Listener> listener, Health health);
  [[nodiscard]] runtime::Endpoint local() const { return listener_->local(); }
  // May wait. Closes the open connections.
  void stop();

 private:
  // What a fiber of the server holds while it lives.
  struct Life {
    std::shared_ptr<MetricsServer> server;
    runtime::Gate::Inside inside;
  };

  struct Response {
    std::string_view status;
    std::string body;
  };

  void start();
  void watch_machine();
  [[nodiscard]] Response respond(std::string_view method, std::string_view path);
  void accept();
  void answer(runtime::Connection& connection);

  runtime::World& world_;
  std::unique_ptr<runtime::Listener> listener_;
  Health health_;
  std::list<runtime::Connection*> connections_;
  std::size_t responses_in_flight_ = 0;
  runtime::FiberId watcher_;
  runtime::Gate gate_;
};

}  // namespace squall::broker
