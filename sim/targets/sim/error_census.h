// Counts the error codes in the responses on a simulated network. It changes nothing in the run.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/base/json.h"
#include "sim/features/api/service/response_reader.h"
#include "sim/scenario/plan/plan.h"
#include "sim/targets/sim/exchange_tap.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

class ErrorCensus final : private ExchangeListener {
 public:
  // It watches the next run of this process, unless that is scaled, and must outlive the run.
  ErrorCensus();
  ~ErrorCensus();
  ErrorCensus(const ErrorCensus&) = delete;
  ErrorCensus& operator=(const ErrorCensus&) = delete;

  // For the target of a new run: returns `next`, or an observer that wraps it if a census is waiting.
  [[nodiscard]] static sim::TrafficObserver& around(sim::TrafficObserver& next, sim::Simulation& simulation, const Plan& plan);
  // {"Produce from clients": {"NOT_ENOUGH_REPLICAS": {"count": 2, "first": "..."}}}. An API without errors has an empty object.
  [[nodiscard]] Json to_json() const;

 private:
  struct Occurrences {
    std::int64_t count = 0;
    std::string first;  // when and where
  };

  void answered(const Exchange& exchange) override;
  void abandoned(const Exchange& /*exchange*/) override {}
  [[nodiscard]] bool wants_large_response(const Exchange& /*exchange*/) const override { return true; }

  std::set<std::string> servers_;
  sim::Simulation* simulation_ = nullptr;
  std::optional<ExchangeTap> tap_;
  ResponseReader reader_;
  // By the API, and whether a server sent the request.
  std::map<std::pair<protocol::ApiKey, bool>, std::map<protocol::ErrorCode, Occurrences>> errors_;
};

}  // namespace squall::scenarios
