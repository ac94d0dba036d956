#include "sim/targets/sim/error_census.h"

#include <fmt/format.h>

#include "core/protocol/api.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {
namespace {

ErrorCensus* waiting_census = nullptr;

}  // namespace

ErrorCensus::ErrorCensus() { waiting_census = this; }
ErrorCensus::~ErrorCensus() { waiting_census = nullptr; }

sim::TrafficObserver& ErrorCensus::around(sim::TrafficObserver& next, sim::Simulation& simulation, const Plan& plan) {
  ErrorCensus* const census = std::exchange(waiting_census, nullptr);
  if (census == nullptr) return next;
  census->simulation_ = &simulation;
  for (const auto& server : plan.servers) census->servers_.insert(server.name);
  ExchangeTap& tap = census->tap_.emplace(next);
  tap.set_listener(census);
  return tap;
}

void ErrorCensus::answered(const Exchange& exchange) {
  const std::string& sender = simulation_->node(exchange.client).name();
  if (sender == "control") return;  // the harness's own requests depend on the target
  const ResponseSummary* summary = reader_.read(exchange);
  if (summary == nullptr) summary = reader_.read_of_coordinator(exchange);
  if (summary == nullptr) return;
  auto& codes = errors_[{exchange.api, servers_.contains(sender)}];
  for (const ResponsePart& error : summary->errors) {
    Occurrences& seen = codes[error.code];
    if (seen.count++ > 0) continue;
    seen.first =
        fmt::format("at {} from {} to {}", show_time(simulation_->now()), simulation_->node(exchange.server).name(), sender);
  }
}

Json ErrorCensus::to_json() const {
  Json apis = Json::object();
  for (const auto& [route, codes] : errors_) {
    Json errors = Json::object();
    for (const auto& [code, seen] : codes)
      errors.add(protocol::to_string(code), Json::object({{"count", seen.count}, {"first", seen.first}}));
    const std::string_view api = protocol::api_info(static_cast<std::int16_t>(route.first))->name;
    apis.add(fmt::format("{} from {}", api, route.second ? "servers" : "clients"), std::move(errors));
  }
  return apis;
}

}  // namespace squall::scenarios
