#include "sim/targets/process/process_endpoints.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "core/runtime/http.h"
#include "core/runtime/task.h"

namespace squall::scenarios {
namespace {

// Waits for a complete response, or until the fiber is cancelled.
std::optional<std::string> fetch_metrics_page(runtime::World& world, const runtime::Endpoint& address) {
  auto response = world.http({.url = fmt::format("http://{}/metrics", runtime::to_string(address)),
                              .headers = {{"Connection", "close"}},
                              .connect_timeout = std::chrono::hours{1},
                              .timeout = Duration::max(),
                              .response_bytes_max = SIZE_MAX});
  if (!response || response->status != 200) return std::nullopt;
  return std::move(response->body);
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
