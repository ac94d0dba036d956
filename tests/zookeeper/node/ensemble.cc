#include "tests/zookeeper/node/ensemble.h"

#include <algorithm>
#include <set>

#include "core/runtime/events.h"

namespace squall::zookeeper {

Ensemble::Ensemble(std::uint64_t seed, std::size_t servers, std::function<void(NodeConfig&)> its_adjust)
    : adjust{std::move(its_adjust)}, simulation{sim::SimulationOptions{.seed = seed}} {
  for (std::size_t index = 0; index < servers; ++index) {
    members.push_back({.machine = &simulation.add_node({.name = "zk" + std::to_string(index + 1)})});
  }
  client_machine = &simulation.add_node({.name = "clients"});
  simulation.on_event([this](const sim::ProductEvent& event) { note(event); });
  for (std::size_t index = 0; index < servers; ++index) start(index);
  client_machine->start("clients", [](runtime::World& world) { world.sleep_until(end_of_time); });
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
  simulation.network().heal_all();
  for (Member& member : members) {
    for (const auto& disk : member.machine->disks()) disk->heal();
    if (member.machine->state() != sim::NodeState::running) {
      member.machine->restart();
    } else if (member.machine->paused()) {
      member.machine->resume();
    }
  }
}

void Ensemble::note(const sim::ProductEvent& event) {
  if (event.name == runtime::EventName::zab_role_changed && event.text("role") == "leading" && event.number("serves") == 1) {
    const std::int64_t epoch = event.number("epoch").value_or(0);
    const auto [known, is_new] = leaders.try_emplace(epoch, event.node);
    if (!is_new && known->second != event.node) wrongs.push_back("two leaders in epoch " + std::to_string(epoch));
  }
  if (event.name != runtime::EventName::transaction_applied) return;
  const std::int64_t zxid = event.number("zxid").value_or(0);
  const std::int64_t crc = event.number("crc").value_or(0);
  const auto [known, is_new] = transactions.try_emplace(zxid, crc);
  if (!is_new && known->second != crc) wrongs.push_back("two transactions with the zxid " + std::to_string(zxid));
  if (is_new && std::next(known) != transactions.end())
    wrongs.push_back("a transaction between others that were applied before");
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

void Ensemble::run_until(const std::function<bool()>& holds, const char* what, Duration limit) {
  const Instant end = simulation.now() + limit;
  while (!holds() && simulation.now() < end) simulation.run_for(10ms);
  ASSERT_TRUE(holds()) << what << " does not come about";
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

void Ensemble::run_client(const std::function<void(runtime::World&)>& client, Duration limit) {
  bool done = false;
  client_machine->spawn("client", [&] {
    client(client_machine->world());
    done = true;
  });
  run_until([&] { return done; }, "the end of a client", limit);
}

void Ensemble::expect_agreement() {
  run_until_all_serve();
  const auto same = [&] {
    std::set<std::pair<std::int64_t, std::uint32_t>> states;
    for (const Member& member : members) states.emplace(member.node->standing().applied.value(), member.node->digest());
    return states.size() == 1;
  };
  run_until(same, "one state on all servers", 30s);
  EXPECT_EQ(wrongs, std::vector<std::string>{});
}

}  // namespace squall::zookeeper
