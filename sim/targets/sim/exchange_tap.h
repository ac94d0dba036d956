// Pairs the Kafka requests and responses on simulated connections, and reports each pair to a listener.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>

#include "sim/targets/exchange.h"
#include "sim/targets/sim/request_faults.h"
#include "sim/world/traffic.h"

namespace squall::scenarios {

// Must outlive its connections.
class ExchangeTap final : public sim::TrafficObserver {
 public:
  // Passes all traffic on to `next`, and ignores the connections that `next` ignores.
  explicit ExchangeTap(sim::TrafficObserver& next, RequestFaults* faults = nullptr) : next_{next}, faults_{faults} {}

  // The listener gets the requests to the nodes from `first_server` up to that of the next listener. Null: none is reported.
  void set_listener(ExchangeListener* listener, NodeIndex first_server = 0) { listeners_[first_server] = listener; }
  std::unique_ptr<sim::ConnectionObserver> connected(std::uint32_t from, std::uint32_t to) override;

  // Whether a request that was sent before `time` may still take effect on `server`, even if its sender has closed the
  // connection. Only the oldest request without a response on each connection counts.
  [[nodiscard]] bool has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) const;

 private:
  class Tapped;

  sim::TrafficObserver& next_;
  RequestFaults* faults_;
  std::map<NodeIndex, ExchangeListener*> listeners_{{0, nullptr}};
  std::list<const Tapped*> connections_;
  std::uint64_t connection_count_ = 0;
};

}  // namespace squall::scenarios
