#include "sim/targets/scrape/simulated_endpoints.h"

#include <string>
#include <utility>

#include "broker/metrics/metrics_text.h"

namespace squall::scenarios {
namespace {

class SimulatedScrapeEndpoint final : public ScrapeEndpoint {
 public:
  SimulatedScrapeEndpoint(sim::Simulation& simulation, std::string name) : simulation_{simulation}, name_{std::move(name)} {}

  [[nodiscard]] bool is_discovered() const override {
    const sim::Node* node = simulation_.find_node(name_);
    return node != nullptr && node->incarnation() > 0;
  }

  void send_request() override { sent_ = simulation_.now(); }

  [[nodiscard]] std::optional<ScrapeResult> take_result() override {
    sim::Node& node = *simulation_.find_node(name_);
    const bool is_running = node.state() == sim::NodeState::running;
    if (!node.powered() || (is_running && node.frozen())) return std::nullopt;
    ScrapeResult result{.page = std::nullopt, .took = simulation_.now() - sent_};
    if (!is_running) return result;
    // A process that has not created its server has not opened its endpoint.
    std::string page = broker::metrics_text(node.world().metrics());
    if (page.contains("\nsquall_node_info{")) result.page = std::move(page);
    return result;
  }

 private:
  sim::Simulation& simulation_;
  std::string name_;
  Instant sent_;
};

}  // namespace

std::unique_ptr<Scraper> make_simulation_scraper(MetricsRecording& recording, sim::Simulation& simulation, const Plan& plan) {
  auto scraper = std::make_unique<Scraper>(recording, [&simulation] {
    return simulation.options().wall_start + std::chrono::floor<std::chrono::milliseconds>(simulation.now().time_since_epoch());
  });
  for (const ServerPlan& server : plan.servers) {
    scraper->add_endpoint(server.name, std::make_unique<SimulatedScrapeEndpoint>(simulation, server.name));
  }
  for (std::int64_t id = 1; id <= plan.ensemble; ++id) {
    const std::string name = "zookeeper-" + std::to_string(id);
    scraper->add_endpoint(name, std::make_unique<SimulatedScrapeEndpoint>(simulation, name));
  }
  return scraper;
}

}  // namespace squall::scenarios
