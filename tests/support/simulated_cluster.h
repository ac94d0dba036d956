// The base of the cluster fixtures: a simulation with a client node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "sim/world/simulation.h"

namespace squall::tests {

using namespace std::chrono_literals;

class SimulatedCluster {
 public:
  explicit SimulatedCluster(std::uint64_t seed = 1);

  sim::Node& add_server(sim::NodeOptions options);
  // Restarts each server that does not run.
  void restart_all();
  // Partitions `node` from the other servers. Clients still reach it.
  void isolate(sim::Node& node);
  void heal_network() { simulation.network().heal_all(); }

  void run_for(Duration duration) { simulation.run_for(duration); }
  // Returns whether the condition holds within `limit`. It is evaluated before each step of the simulation.
  bool run_until(const std::function<bool()>& holds, Duration limit = 60s);
  // Also fails the test if it does not.
  void run_until(const std::function<bool()>& holds, const char* what, Duration limit = 60s);
  // Runs `client` to its end, as a new process of the node "client".
  void talk(const sim::ProcessFunction& client, Duration limit = 60s);
  // Starts `client` in a fiber of the node "background".
  void meanwhile(sim::ProcessFunction client);

  [[nodiscard]] std::size_t count(runtime::EventName name) { return event_counts_[name]; }

  // Fatal errors of servers, and violated invariants, such as two leaders in one epoch of Raft or ZAB.
  std::vector<std::string> failures;
  std::map<std::pair<runtime::EventName, std::int64_t>, std::uint32_t> leaders;  // by protocol and epoch
  std::vector<sim::Node*> nodes;                                                 // the servers
  sim::Simulation simulation;

 protected:
  ~SimulatedCluster() { crash_all(); }
  // Unwinds all fibers. A derived class whose members they use calls it in its destructor.
  void crash_all();

 private:
  void observe(const sim::ProductEvent& event);

  std::map<runtime::EventName, std::size_t> event_counts_;
  sim::Node& client_;
  sim::Node& background_;
};

}  // namespace squall::tests
