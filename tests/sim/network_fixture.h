// Two nodes and a network between them.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <utility>

#include "sim/world/network.h"
#include "tests/sim/fixture.h"

namespace squall::sim {

using Conn = std::unique_ptr<runtime::Connection>;

// Two nodes, "server" and "client"; links have 1 ms of latency and no jitter, the NICs carry 1 GB/s.
class NetworkTest : public testing::Test {
 protected:
  explicit NetworkTest(SimulationOptions options = quiet()) : simulation{std::move(options)} {
    HardwareProfile profile = default_profile();
    profile.network = {.bytes_per_second = 1'000'000'000, .latency = 1ms, .jitter = {}};
    server = &simulation.add_node({.name = "server", .profile = profile});
    client = &simulation.add_node({.name = "client", .profile = profile});
  }

  // Runs `serve` on the connections that the server accepts on port 9092, one after another.
  void serve(std::function<void(runtime::World&, Conn)> function) {
    server->start("server", [function](runtime::World& world) {
      auto listener = world.listen({.host = "", .port = 9092});
      while (true) {
        auto accepted = (*listener)->accept();
        if (!accepted) return;
        function(world, std::move(*accepted));
      }
    });
  }
  // Runs `use` on a connection to it.
  void use(std::function<void(runtime::World&, Conn)> function) {
    client->start("client", [this, function](runtime::World& world) {
      world.sleep_until(at(1ms));
      auto connected = world.connect(endpoint, world.now() + 10s);
      ASSERT_TRUE(connected) << to_string(connected.error());
      function(world, std::move(*connected));
      finished = true;
    });
  }
  void run(Duration duration = 60s) {
    simulation.run_for(duration);
    EXPECT_TRUE(finished) << "the client has not come to its end";
  }
  [[nodiscard]] std::uint64_t effects(FaultId fault) { return simulation.ledger().entries()[fault - 1].effects; }

  Simulation simulation;
  Node* server;
  Node* client;
  runtime::Endpoint endpoint{.host = "server", .port = 9092};
  bool finished = false;
};

}  // namespace squall::sim
