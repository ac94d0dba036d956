// Tells the simulator which bytes of a scaled run are data (sim/world/data_scale.h): the record batches of the declared topics,
// in Produce requests, Fetch responses and segment files.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "core/base/uuid.h"
#include "core/runtime/product_event.h"
#include "sim/scenario/plan/plan.h"
#include "sim/world/data_scale.h"
#include "sim/world/traffic.h"

namespace squall::scenarios {

// Must outlive the simulation.
class DataMeter final : public sim::TrafficObserver {
 public:
  // Passes all traffic on to `next`, and ignores the connections that `next` ignores.
  DataMeter(const Plan& plan, sim::TrafficObserver& next);
  DataMeter(const DataMeter&) = delete;
  DataMeter& operator=(const DataMeter&) = delete;

  [[nodiscard]] sim::DataScale& scale() { return scale_; }
  // Learns topic ids.
  void event(const runtime::ProductEvent& event);
  std::unique_ptr<sim::ConnectionObserver> connected(std::uint32_t from, std::uint32_t to) override;

 private:
  class Metered;
  [[nodiscard]] bool is_data(std::string_view topic, Uuid id) const { return ids_.contains(id) || topics_.contains(topic); }
  [[nodiscard]] bool is_data_file(std::string_view path) const;

  sim::TrafficObserver& next_;
  sim::DataScale scale_;
  std::set<std::string, std::less<>> topics_;
  std::set<Uuid> ids_;
};

}  // namespace squall::scenarios
