// Prices for the virtual world, measured: real code runs on the real one, which counts what the virtual one would charge it
// for.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <functional>
#include <initializer_list>
#include <string>

#include "core/runtime/cost.h"
#include "core/runtime/linux/linux_world.h"
#include "sim/world/profile.h"

namespace squall::tools {

// Processor time of the calling thread.
[[nodiscard]] Duration thread_time();

// A world that logs no events.
[[nodiscard]] runtime::LinuxOptions quietly();

class CountingWorld final : public runtime::LinuxWorld {
 public:
  using Units = std::array<std::uint64_t, runtime::cost_count>;

  CountingWorld() : LinuxWorld{quietly()} { LinuxWorld::set_thread_limits({.offloading = runtime::Offloading::never}); }
  // Prices are measured on the calling thread, so all work must stay there.
  void set_thread_limits(runtime::ThreadLimits /*limits*/) override {}
  void charge(runtime::Cost cost, std::uint64_t count) override { units_[static_cast<std::size_t>(cost)] += count; }
  [[nodiscard]] const Units& units() const { return units_; }

 private:
  Units units_{};
};

struct Calibration {
  CountingWorld& world;
  std::string directory;          // for files: what the disk costs is that of its disk
  sim::HardwareProfile measured;  // what is not measured yet is as it was
  std::array<bool, runtime::cost_count> known{};

  // Sets the price of `cost`: the processor time that this thread took while `work` ran, without what it was charged for at
  // prices known by now, for each time that it was charged for `cost`. Order matters. The price stays as it was, and is not
  // known, if it was never charged for, or if nothing is left.
  void price(runtime::Cost cost, const std::function<void()>& work);
  [[nodiscard]] std::uint64_t charged(runtime::Cost cost) const { return world.units()[static_cast<std::size_t>(cost)]; }
  // May wait, for a minute at most: false.
  [[nodiscard]] bool until(const std::function<bool()>& holds) const;
};

using Calibrated = std::expected<void, std::string>;  // or what went wrong
// One after the other, until one fails.
[[nodiscard]] Calibrated in_turn(std::initializer_list<std::function<Calibrated()>> steps);

// From a fiber of the world, in this order. All may wait.
[[nodiscard]] Calibrated calibrate_machine(Calibration& calibration);  // bytes, records, disk, network
[[nodiscard]] Calibrated calibrate_brokers(Calibration& calibration);  // requests, metadata records, logs, roles
[[nodiscard]] Calibrated calibrate_znodes(Calibration& calibration);   // ZooKeeper mode

}  // namespace squall::tools
