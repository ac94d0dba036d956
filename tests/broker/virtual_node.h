// What tests with nodes in the virtual world have in common: the process of a node, and waiting for what it brings about.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/broker.h"
#include "sim/world/simulation.h"

namespace squall::broker {

struct RunningNode {
  Broker* process = nullptr;  // while it runs
  bool started = false;
};

// The process function of `node`: returns when it is asked to stop, or with what kept it from starting. `wrongs` gets what made
// it give up.
inline std::optional<StartError> serve_until_asked(sim::Node& node, runtime::World& world, BrokerConfig config,
                                                   RunningNode& running, std::vector<std::string>& wrongs) {
  Broker broker{world, std::move(config)};
  struct Published {
    RunningNode& running;
    ~Published() { running = {}; }
  };
  const Published published{running};
  running.process = &broker;
  bool stop = false;
  const runtime::FiberId main = world.current_fiber();
  if (const auto started = broker.start(); !started) {
    broker.stop();
    return started.error();
  }
  running.started = true;
  node.set_stop_handler([&] {
    stop = true;
    world.unpark(main);
  });
  world.spawn("failure-watch", [&node, &broker, &wrongs] {
    if (const auto why = broker.wait_until_failed()) wrongs.push_back(node.name() + ": " + why->message);
  });
  while (!stop) world.park();
  broker.stop();
  return std::nullopt;
}

inline void run_until(sim::Simulation& simulation, const std::function<bool()>& holds, const char* what, Duration limit) {
  const Instant end = simulation.now() + limit;
  (void)simulation.run_while([&] { return !holds(); }, end);
  EXPECT_TRUE(holds()) << what << " does not come about";
}

// Runs `talk` on a node that runs, to its end.
inline void talk_on(sim::Simulation& simulation, sim::Node& node, const std::function<void(runtime::World&)>& talk) {
  bool ended = false;
  node.spawn("talk", [&] {
    talk(node.world());
    ended = true;
  });
  run_until(simulation, [&] { return ended; }, "the end of the conversation", std::chrono::seconds{120});
}

}  // namespace squall::broker
