#include "sim/targets/process/process_endpoints.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "core/runtime/task.h"

namespace squall::scenarios {
namespace {

// The body of a complete and successful response. A server that is killed while it responds leaves a short one.
std::optional<std::string> body_of_scrape(const std::string& response) {
  constexpr std::string_view head_end = "\r\n\r\n";
  const std::size_t at = response.find(head_end);
  if (at == std::string::npos || !response.starts_with("HTTP/1.1 200 ")) return std::nullopt;
  const std::string_view head = std::string_view{response}.substr(0, at + head_end.size());
  if (!head.contains(fmt::format("\r\nContent-Length: {}\r\n", response.size() - head.size()))) return std::nullopt;
  return response.substr(head.size());
}

// Waits until the server closes the connection, or until the fiber is cancelled.
std::optional<std::string> fetch_metrics_page(runtime::World& world, const runtime::Endpoint& address) {
  const auto connection = world.connect(address, end_of_time);
  if (!connection) return std::nullopt;
  const std::string request =
      fmt::format("GET /metrics HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", runtime::to_string(address));
  if (!runtime::write_all(**connection, as_bytes(request))) return std::nullopt;
  std::string response;
  std::vector<std::uint8_t> buffer(std::size_t{64} * 1024);
  while (true) {
    const auto count = (*connection)->read(buffer);
    if (!count || *count == 0) return body_of_scrape(response);
    response += as_text(ByteView{buffer}.first(*count));
  }
}

class ProcessScrapeEndpoint final : public ScrapeEndpoint {
 public:
  ProcessScrapeEndpoint(runtime::World& world, const ProcessTarget& target, NodeIndex node, runtime::Endpoint address)
      : world_{world}, target_{target}, node_{node}, address_{std::move(address)} {}

  [[nodiscard]] bool is_discovered() const override { return target_.incarnation(node_) > 0; }

  void send_request() override {
    request_.reset();
    result_.reset();
    request_.emplace(runtime::start_task(world_, "scrape", [this] {
      const Instant sent = world_.now();
      std::optional<std::string> page = fetch_metrics_page(world_, address_);
      result_ = ScrapeResult{.page = std::move(page), .took = world_.now() - sent};
    }));
  }

  [[nodiscard]] std::optional<ScrapeResult> take_result() override { return std::exchange(result_, std::nullopt); }

 private:
  runtime::World& world_;
  const ProcessTarget& target_;
  NodeIndex node_;
  runtime::Endpoint address_;
  std::optional<ScrapeResult> result_;
  std::optional<runtime::Task<void>> request_;  // last: its fiber uses the other members
};

}  // namespace

std::unique_ptr<Scraper> make_process_scraper(MetricsRecording& recording, runtime::World& world, const ProcessTarget& target,
                                              const ClusterLayout& layout) {
  auto scraper = std::make_unique<Scraper>(recording, [&world] { return world.wall_now(); });
  for (NodeIndex index = 0; index < layout.nodes.size(); ++index) {
    const NodeLayout& node = layout.nodes[index];
    if (node.metrics_port == 0) continue;
    const runtime::Endpoint address{.host = node.host, .port = node.metrics_port};
    scraper->add_endpoint(node.name, std::make_unique<ProcessScrapeEndpoint>(world, target, index, address));
  }
  return scraper;
}

}  // namespace squall::scenarios
