#include "tests/zookeeper/node/ensemble.h"

#include <algorithm>
#include <set>

#include "core/runtime/events.h"

namespace squall::zookeeper {

Ensemble::Ensemble(std::uint64_t seed, std::size_t servers, std::function<void(NodeConfig&)> its_adjust)
    : SimulatedCluster{seed}, adjust{std::move(its_adjust)} {
  for (std::size_t index = 0; index < servers; ++index) {
    members.push_back({.machine = &add_server({.name = "zk" + std::to_string(index + 1)})});
  }
  simulation.on_event([this](const sim::ProductEvent& event) { note(event); });
  for (std::size_t index = 0; index < servers; ++index) start(index);
}

NodeConfig Ensemble::config(std::size_t index) const {
  NodeConfig config{.id = ServerId{static_cast<std::int64_t>(index) + 1}, .data_dir = "/data", .tick_time = 500ms};
  config.client_connections_max = 0;
  for (std::size_t i = 0; i < members.size() && members.size() > 1; ++i) {
    config.peers.push_back({.id = ServerId{static_cast<std::int64_t>(i) + 1}, .host = members[i].machine->host()});
  }
  if (adjust) adjust(config);
  return config;
}

void Ensemble::start(std::size_t index) {
  members[index].machine->start("zookeeper", [this, index](runtime::World& world) { run_node(world, index); });
}

void Ensemble::run_node(runtime::World& world, std::size_t index) {
  Member& member = members[index];
  Node node{world, config(index)};
  struct Published {
    Member& member;
    ~Published() { member.node = nullptr; }
  };
  member.failure.reset();
  if (const auto started = node.start(); !started) {
    member.failure = started.error();
    return node.stop();
  }
  member.node = &node;
  const Published published{member};
  member.machine->set_stop_handler([&node] { node.stop(); });
  member.failure = node.wait_until_failed();
  node.stop();
}

void Ensemble::heal() {
  heal_network();
  for (sim::Node* node : nodes) node->heal();
  restart_all();
}

void Ensemble::note(const sim::ProductEvent& event) {
  if (event.name != runtime::EventName::transaction_applied) return;
  const std::int64_t zxid = event.number("zxid").value_or(0);
  const std::int64_t crc = event.number("crc").value_or(0);
  const auto [known, is_new] = transactions.try_emplace(zxid, crc);
  if (!is_new && known->second != crc) failures.push_back("two transactions with the zxid " + std::to_string(zxid));
  if (is_new && std::next(known) != transactions.end())
    failures.push_back("a transaction between others that were applied before");
}

std::optional<std::size_t> Ensemble::leader() const {
  for (std::size_t index = 0; index < members.size(); ++index) {
    const Member& member = members[index];
    if (member.node == nullptr || member.machine->state() != sim::NodeState::running) continue;
    const Node::Standing standing = member.node->standing();
    if (standing.role == Node::Role::leading && standing.serves) return index;
  }
  return std::nullopt;
}

void Ensemble::run_until_all_serve() {
  run_until(
      [&] {
        return std::ranges::all_of(members, [](const Member& one) {
          return one.node != nullptr && one.machine->state() == sim::NodeState::running && one.node->standing().serves;
        });
      },
      "an ensemble in which all servers serve");
}

SessionOptions Ensemble::clients() const {
  SessionOptions options{.servers = {}, .timeout = 5s};
  for (const Member& member : members) options.servers.push_back({.host = member.machine->host(), .port = 2181});
  return options;
}

void Ensemble::expect_agreement() {
  run_until_all_serve();
  const auto same = [&] {
    std::set<std::pair<std::int64_t, std::uint32_t>> states;
    for (const Member& member : members) states.emplace(member.node->standing().applied.value(), member.node->digest());
    return states.size() == 1;
  };
  // A digest is too slow to compute at every step.
  for (const Instant end = simulation.now() + 30s; !same() && simulation.now() < end;) run_for(10ms);
  EXPECT_TRUE(same()) << "the servers have different states";
  EXPECT_EQ(failures, std::vector<std::string>{});
}

}  // namespace squall::zookeeper
