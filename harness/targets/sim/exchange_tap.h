// Pairs the Kafka requests and responses on simulated connections, and reports each pair to a listener.
#pragma once

#include <cstdint>
#include <memory>

#include "harness/targets/exchange.h"
#include "harness/targets/sim/request_faults.h"
#include "sim/traffic.h"

namespace squall::scenarios {

class ExchangeTap final : public sim::TrafficObserver {
 public:
  // Passes all traffic on to `next`, and ignores the connections that `next` ignores.
  explicit ExchangeTap(sim::TrafficObserver& next, RequestFaults* faults = nullptr) : next_{next}, faults_{faults} {}

  // Null: nothing is reported.
  void set_listener(ExchangeListener* listener) { listener_ = listener; }
  std::unique_ptr<sim::ConnectionObserver> connected(std::uint32_t from, std::uint32_t to) override;

 private:
  class Tapped;

  sim::TrafficObserver& next_;
  RequestFaults* faults_;
  ExchangeListener* listener_ = nullptr;
};

}  // namespace squall::scenarios
