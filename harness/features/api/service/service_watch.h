// Runs the watches of this folder from the start of the workloads. Needs a target with an inspector.
#pragma once

#include "harness/features/api/service/exchange_watch.h"
#include "harness/features/api/service/handover_watch.h"
#include "harness/features/api/service/stability_watch.h"

namespace squall::scenarios {

class ServiceWatch {
 public:
  explicit ServiceWatch(RunContext& run) : target_{run.target}, exchanges_{run}, stability_{run}, handover_{run} {
    target_.observe_exchanges(&exchanges_);
  }
  ~ServiceWatch() { target_.observe_exchanges(nullptr); }
  ServiceWatch(const ServiceWatch&) = delete;
  ServiceWatch& operator=(const ServiceWatch&) = delete;

  void event(const runtime::ProductEvent& event) {
    exchanges_.event(event);
    stability_.event(event);
    handover_.event(event);
  }
  // About every 100 ms.
  void sample() {
    stability_.sample();
    handover_.sample();
  }

 private:
  Target& target_;
  ExchangeWatch exchanges_;
  StabilityWatch stability_;
  HandoverWatch handover_;
};

}  // namespace squall::scenarios
