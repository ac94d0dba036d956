// Runs a scenario in steps, and measures the state of broker-1 and of its link to client-1 in between.
#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>

#include "sim/engine/cluster_run.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {

struct SteppedRun {
  ClusterRun& run;
  sim::Simulation& simulation;
  sim::Node& broker = *simulation.find_node("broker-1");
  sim::Node& client = *simulation.find_node("client-1");
  sim::Link& link = simulation.network().link(client, broker);
  sim::Disk& disk = *broker.disks().front();

  void advance_to(Duration time) const { (void)run.cluster.target.run_until(run.cluster.begun + time, {}); }
  [[nodiscard]] static bool is_stopped(const sim::Node& node) {
    return node.state() != sim::NodeState::running || node.paused();
  }
  // Runs `measure` on the node. It must return within half a second.
  [[nodiscard]] std::int64_t on(sim::Node& node, const std::function<std::int64_t(runtime::World&)>& measure) const {
    const auto value = std::make_shared<std::int64_t>(-1);
    node.spawn("measure", [&node, value, measure] { *value = measure(node.world()); });
    advance_to(simulation.now() - run.cluster.begun + std::chrono::milliseconds{500});
    return *value;
  }
};

// `settings` are top-level keys, and `faults` is the contents of an array. No check may fail.
inline void run_in_steps(std::string_view settings, std::string_view faults,
                         const std::function<void(const SteppedRun&)>& steps, std::uint64_t seed = 1) {
  const std::string text = fmt::format(R"(title = "composition"
topic = [{{ name = "orders" }}]
workload = [{{ produce = "orders", rate = "2/s" }}]
run = {{ duration = "60s" }}
fault = [{}]
{})",
                                       faults, settings);
  const auto scenario = parse_scenario(text, "composition.toml", "composition");
  ASSERT_TRUE(scenario) << scenario.error().to_string();
  sim::Simulation* simulation = nullptr;
  bool has_stepped = false;
  RunOptions options;
  options.seed = seed;
  options.ready = [&](sim::Simulation& created) { simulation = &created; };
  options.serve = [&](ClusterRun& run, ImpactMeter&) {
    steps({.run = run, .simulation = *simulation});
    has_stepped = true;
  };
  const auto result = run_scenario(*scenario, options);
  ASSERT_TRUE(result) << result.error().to_string();
  EXPECT_TRUE(has_stepped);
  for (const Finding& finding : result->findings) ADD_FAILURE() << finding.check << ": " << finding.what;
}

}  // namespace squall::scenarios
