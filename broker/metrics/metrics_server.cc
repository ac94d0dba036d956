#include "broker/metrics/metrics_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "broker/metrics/metrics_text.h"
#include "core/base/assert.h"
#include "core/runtime/deadline.h"

namespace squall::broker {
namespace {

constexpr Duration scrape_patience = std::chrono::seconds{2};
constexpr Duration scrape_write_timeout = std::chrono::seconds{30};
constexpr std::size_t scrapes_in_flight_max = 16;  // each holds a whole page

}  // namespace

runtime::Result<std::shared_ptr<MetricsServer>> MetricsServer::open(runtime::World& world, const runtime::Endpoint& endpoint,
                                                                    Health health) {
  auto listener = world.listen(endpoint);
  if (!listener) return std::unexpected(listener.error());
  (*listener)->set_priority(runtime::AcceptPriority::highest);
  auto server = std::make_shared<MetricsServer>(world, std::move(*listener), std::move(health));
  server->start();
  return server;
}

MetricsServer::MetricsServer(runtime::World& world, std::unique_ptr<runtime::Listener> listener, Health health)
    : world_{world}, listener_{std::move(listener)}, health_{std::move(health)}, gate_{world} {}

void MetricsServer::start() {
  auto inside = gate_.enter();
  SQUALL_ASSERT(inside.has_value(), "the gate of a new server is open");
  world_.spawn("metrics-accept", [life = Life{shared_from_this(), std::move(*inside)}] { life.server->accept(); });
  watcher_ =
      world_.spawn("metrics-machine", [life = Life{shared_from_this(), *gate_.enter()}] { life.server->watch_machine(); });
}

void MetricsServer::stop() {
  listener_->close();
  world_.cancel(watcher_);
  for (runtime::Connection* connection : connections_) connection->close();
  gate_.close_and_wait();
}

void MetricsServer::accept() {
  while (true) {
    auto connection = listener_->accept();
    if (!connection) {
      if (connection.error() == runtime::IoError::closed) return;
      runtime::sleep_for(world_, std::chrono::milliseconds{50});
      continue;
    }
    auto inside = gate_.enter();
    if (!inside) return;
    world_.spawn("metrics", [life = Life{shared_from_this(), std::move(*inside)}, socket = std::move(*connection)] {
      life.server->answer(*socket);
    });
  }
}

// Measures the disks here, because a scrape must not wait for one. The short sleeps make an idle event loop notice a pause.
void MetricsServer::watch_machine() {
  constexpr int ticks_per_second = 10;
  while (true) {
    for (runtime::DiskMetrics& disk : world_.metrics().disks()) {
      const auto space = world_.space(disk.directory);
      disk.space = space ? std::optional{*space} : std::nullopt;
    }
    for (int tick = 0; tick < ticks_per_second; ++tick) {
      runtime::sleep_for(world_, Duration{std::chrono::seconds{1}} / ticks_per_second);
    }
  }
}

MetricsServer::Response MetricsServer::respond(std::string_view method, std::string_view path) {
  constexpr std::string_view ok = "200 OK";
  constexpr std::string_view unavailable = "503 Service Unavailable";
  if (method != "GET" && method != "HEAD") return {"405 Method Not Allowed", "use GET\n"};
  if (path == "/metrics" || path == "/") {
    if (responses_in_flight_ >= scrapes_in_flight_max) return {unavailable, "too many scrapes are in flight; try again\n"};
    return {ok, metrics_text(world_.metrics())};
  }
  if (path != "/healthz" && path != "/readyz") return {"404 Not Found", "look at /metrics, /healthz or /readyz\n"};
  const NodeHealth health = health_();
  if (path == "/healthz" ? health.is_live : health.not_ready.empty()) return {ok, "ok\n"};
  return {unavailable, health.not_ready + "\n"};
}

void MetricsServer::answer(runtime::Connection& connection) {
  // Undone however the fiber ends.
  struct Listed {
    MetricsServer& server;
    std::list<runtime::Connection*>::iterator place;
    std::size_t responses = 0;
    ~Listed() {
      server.connections_.erase(place);
      server.responses_in_flight_ -= responses;
    }
  };
  if (gate_.closed()) return;
  Listed listed{*this, connections_.insert(connections_.end(), &connection)};
  connection.set_deadline(runtime::deadline_in(world_, scrape_patience));
  std::array<std::uint8_t, 8192> bytes{};
  std::size_t used = 0;
  std::string_view request;
  while (!request.contains("\r\n\r\n") && used < bytes.size()) {
    const auto got = connection.read(MutableBytes{bytes}.subspan(used));
    if (!got || *got == 0) return;
    used += *got;
    request = as_text(ByteView{bytes}.first(used));
  }
  const std::string_view method = request.substr(0, request.find(' '));
  const std::string_view target = request.substr(std::min(method.size() + 1, request.size()));
  const Response response = respond(method, target.substr(0, target.find_first_of(" ?\r")));
  responses_in_flight_ += ++listed.responses;
  const std::string head = fmt::format(
      "HTTP/1.1 {}\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: {}\r\nAllow: GET, HEAD\r\n"
      "Connection: close\r\n\r\n",
      response.status, response.body.size());
  const std::array<ByteView, 2> parts{as_bytes(head), as_bytes(response.body)};
  connection.set_deadline(runtime::deadline_in(world_, scrape_write_timeout));
  if (runtime::write_all(connection, std::span{parts}.first(method == "HEAD" ? 1 : 2))) (void)connection.end_writing();
  connection.close();
}

}  // namespace squall::broker
