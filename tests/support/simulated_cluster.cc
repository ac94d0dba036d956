#include "tests/support/simulated_cluster.h"

#include <gtest/gtest.h>

#include "core/runtime/events.h"

namespace squall::tests {

SimulatedCluster::SimulatedCluster(std::uint64_t seed)
    : simulation{{.seed = seed}},
      client_{simulation.add_node({.name = "client"})},
      background_{simulation.add_node({.name = "background"})} {
  simulation.on_event([this](const sim::ProductEvent& event) { observe(event); });
  background_.start("background", [](runtime::World& world) { world.sleep_until(end_of_time); });
}

void SimulatedCluster::observe(const sim::ProductEvent& event) {
  using runtime::EventName;
  ++event_counts_[event.name];
  const bool leads_raft = event.name == EventName::quorum_role_changed && event.text("role") == "leader";
  const bool leads_zab =
      event.name == EventName::zab_role_changed && event.text("role") == "leading" && event.number("serves") == 1;
  if (!leads_raft && !leads_zab) return;
  const std::int64_t epoch = event.number("epoch").value_or(-1);
  const auto known = leaders.try_emplace({event.name, epoch}, event.node).first;
  if (known->second != event.node) failures.push_back("two leaders in epoch " + std::to_string(epoch));
}

sim::Node& SimulatedCluster::add_server(sim::NodeOptions options) {
  return *nodes.emplace_back(&simulation.add_node(std::move(options)));
}

void SimulatedCluster::restart_all() {
  for (sim::Node* node : nodes) {
    if (node->state() != sim::NodeState::running) node->restart();
  }
}

void SimulatedCluster::crash_all() {
  for (std::size_t index = 0; index < simulation.node_count(); ++index) simulation.node(index).crash();
}

void SimulatedCluster::isolate(sim::Node& node) {
  for (sim::Node* other : nodes) {
    if (other != &node) simulation.network().partition(node, *other);
  }
}

bool SimulatedCluster::run_until(const std::function<bool()>& holds, Duration limit) {
  simulation.run_while([&] { return !holds(); }, simulation.now() + limit);
  return holds();
}

void SimulatedCluster::run_until(const std::function<bool()>& holds, const char* what, Duration limit) {
  EXPECT_TRUE(run_until(holds, limit)) << "timed out waiting for: " << what;
}

void SimulatedCluster::talk(const sim::ProcessFunction& client, Duration limit) {
  bool has_ended = false;
  client_.crash();  // the previous process may still be exiting
  client_.start("client", [&](runtime::World& world) {
    client(world);
    has_ended = true;
  });
  run_until([&] { return has_ended; }, "the end of the client", limit);
  if (!has_ended) client_.crash();
}

void SimulatedCluster::meanwhile(sim::ProcessFunction client) {
  background_.spawn("client", [this, client = std::move(client)] { client(background_.world()); });
}

}  // namespace squall::tests
