// One simulated machine with a disk, for components that need a `World`.
//
//   SimulatedNode machine{run};
//   machine.run([&](runtime::World& world) {
//     Server server{world};  // recovers from the disk
//     while (const Operation* operation = run.next()) {
//       if (operation->name() == "crash") machine.stop(NodeStop::crash);
//     }
//   });
//
// Keep the model outside the function, and the server's objects on its stack: a stop unwinds it with FiberCancelled.
#pragma once

#include <cstdint>
#include <functional>

#include "sim/components/framework/component.h"
#include "sim/world/simulation.h"

namespace squall::components {

// The page cache survives a crash. A power cut keeps, drops or tears each unsynced change at random.
enum class NodeStop : std::uint8_t { crash, power_cut, power_cut_dropping_all };

class SimulatedNode {
 public:
  explicit SimulatedNode(ComponentRun& run);

  // Runs `process` in a fiber, and again on the same disk after each stop, until it returns. If one operation takes more than
  // an hour of simulated time, that is the mismatch `operation-hangs`. To skip more time, use `node().jump_clock`.
  void run(const sim::ProcessFunction& process);

  // Call it from a fiber of the process. For a clean restart, shut the server down first.
  [[noreturn]] void stop(NodeStop how);
  // Lets `calls` more disk calls change something, and stops the node just before the next one, in any fiber.
  // It stays armed across `stop`, so it can interrupt a recovery.
  void stop_after_disk_calls(std::int64_t calls, NodeStop how);
  void disarm() { calls_left_ = -1; }
  [[nodiscard]] NodeStop last_stop() const { return last_stop_; }

  [[nodiscard]] sim::Simulation& simulation() { return simulation_; }
  [[nodiscard]] sim::Node& node() { return node_; }

 private:
  void request_stop(NodeStop how);

  ComponentRun& run_;
  sim::Simulation simulation_;
  sim::Node& node_;
  std::int64_t calls_left_ = -1;
  NodeStop armed_stop_ = NodeStop::crash;
  NodeStop last_stop_ = NodeStop::crash;
};

}  // namespace squall::components
