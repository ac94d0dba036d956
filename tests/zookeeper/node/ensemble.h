// An ensemble in the virtual world, and clients that write to it; and what must hold whatever happens: one leader an epoch, one
// order of transactions, nothing lost that a client was told is done.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/zookeeper/client/session.h"
#include "broker/zookeeper/node.h"
#include "tests/support/simulated_cluster.h"

namespace squall::zookeeper {

using namespace std::chrono_literals;

class Ensemble : public tests::SimulatedCluster {
 public:
  explicit Ensemble(std::uint64_t seed, std::size_t servers = 3, std::function<void(NodeConfig&)> adjust = {});
  ~Ensemble() { crash_all(); }

  struct Member {
    sim::Node* machine = nullptr;
    Node* node = nullptr;  // of the process that runs
    std::optional<NodeError> failure{};
  };

  void start(std::size_t index);
  // All run that do not.
  void heal();
  [[nodiscard]] std::optional<std::size_t> leader() const;
  void run_until_all_serve();
  [[nodiscard]] SessionOptions clients() const;
  // All servers show the same state.
  void expect_agreement();

  std::map<std::int64_t, std::int64_t> transactions;  // what each is, by zxid
  std::vector<Member> members;
  std::function<void(NodeConfig&)> adjust;

 private:
  void run_node(runtime::World& world, std::size_t index);
  void note(const sim::ProductEvent& event);
  [[nodiscard]] NodeConfig config(std::size_t index) const;
};

}  // namespace squall::zookeeper
