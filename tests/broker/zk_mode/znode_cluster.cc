#include "tests/broker/zk_mode/znode_cluster.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

ZnodeCluster::ZnodeCluster(std::int32_t servers, std::int32_t brokers, ConfigValues config, const std::string& chroot)
    : simulation{sim::SimulationOptions{.seed = 1}}, servers_{servers} {
  simulation.on_event([this](const sim::ProductEvent& event) {
    if (event.name == runtime::EventName::controller_phase) phases.emplace_back(event.text("phase").value_or(""));
  });
  client_ = &simulation.add_node({.name = "client"});
  client_->start("client", [](runtime::World& world) { world.sleep_until(end_of_time); });
  std::string ensemble;
  for (std::int32_t id = 1; id <= servers; ++id) {
    ensemble += fmt::format("{}z{}:2181", id == 1 ? "" : ",", id);
    simulation.add_node({.name = fmt::format("z{}", id)}).start("server", [this, id](runtime::World& world) {
      serve_znodes(id, world);
    });
  }
  for (std::int32_t id = 0; id < brokers; ++id) {
    Member& member = members_[id];
    member.values = config;
    member.values["broker.id"] = std::to_string(id);
    member.values["zookeeper.connect"] = ensemble + chroot;
    member.values.try_emplace("zookeeper.session.timeout.ms", "6000");
    member.values["listeners"] = fmt::format("PLAINTEXT://b{}:9092", id);
    member.values.try_emplace("log.dirs", "/data");
    simulation.add_node({.name = fmt::format("b{}", id)}).start("broker", [this, id](runtime::World& world) {
      serve(id, world);
    });
  }
}

// What still runs uses what is destroyed before the simulation.
ZnodeCluster::~ZnodeCluster() {
  for (std::size_t i = 0; i < simulation.node_count(); ++i) {
    if (simulation.node(i).state() == sim::NodeState::running) simulation.node(i).crash();
  }
}

void ZnodeCluster::serve_znodes(std::int32_t id, runtime::World& world) {
  zookeeper::NodeConfig config;
  config.id = zookeeper::ServerId{id};
  config.data_dir = "/data";
  for (std::int32_t peer = 1; peer <= servers_ && servers_ > 1; ++peer) {
    config.peers.push_back({.id = zookeeper::ServerId{peer}, .host = fmt::format("z{}", peer)});
  }
  zookeeper::Node server{world, config};
  const auto started = server.start();
  if (!started) wrongs.push_back(fmt::format("z{}: {}", id, started.error().message));
  (void)server.wait_until_failed();
  server.stop();
}

void ZnodeCluster::serve(std::int32_t id, runtime::World& world) {
  Member& member = members_.at(id);
  auto parsed = broker_config_from(member.values);
  ASSERT_TRUE(parsed.has_value()) << parsed.error();
  const auto refused = serve_until_asked(node(fmt::format("b{}", id)), world, std::move(parsed->config), member, wrongs);
  if (refused) wrongs.push_back(fmt::format("b{}: {}", id, refused->message));
}

const Broker* ZnodeCluster::process(std::int32_t id) const { return members_.at(id).process; }

void ZnodeCluster::wait_until_started() {
  const auto has_started = [](const auto& member) { return member.second.started; };
  run_until([&] { return std::ranges::all_of(members_, has_started); }, "the start of all brokers");
}

std::int32_t ZnodeCluster::controller() const {
  for (const auto& [id, member] : members_) {
    if (member.process == nullptr) continue;
    const auto standing = member.process->standing();
    if (standing && standing->is_active_controller) return id;
  }
  return -1;
}

client::ClusterOptions ZnodeCluster::bootstrap() const {
  client::ClusterOptions options;
  for (const auto& [id, member] : members_) {
    options.bootstrap.push_back({.host = fmt::format("b{}", id), .port = 9092});
  }
  return options;
}

void ZnodeCluster::create_topic(const std::string& name, std::int32_t partitions, std::int16_t replication,
                                std::map<std::string, std::string> configs) {
  talk([&](runtime::World& world) {
    client::Admin admin{world, bootstrap()};
    client::NewTopic topic{.name = name, .partitions = partitions, .replication_factor = replication, .configs = {}};
    for (const auto& [key, value] : configs) topic.configs.emplace_back(key, value);
    const auto created = admin.create_topics({&topic, 1}, world.now() + 30s);
    ASSERT_TRUE(created) << created.error().to_string();
    EXPECT_TRUE(created->at(0).done()) << created->at(0).message;
  });
}

void ZnodeCluster::produce(const std::string& topic, int count) {
  talk([&](runtime::World& world) {
    client::Producer producer{world, bootstrap(), {}};
    for (int i = 0; i < count; ++i) {
      const std::string value = std::to_string(i);
      const auto sent = producer.send_and_wait({.topic = topic,
                                                .partition = std::nullopt,
                                                .timestamp_ms = std::nullopt,
                                                .key = as_bytes(value),
                                                .value = as_bytes(value),
                                                .headers = {}});
      ASSERT_TRUE(sent) << sent.error().to_string();
    }
  });
}

std::int64_t ZnodeCluster::committed(const std::string& topic) const {
  std::map<std::int32_t, std::int64_t> by_partition;
  for (const auto& [id, member] : members_) {
    if (member.process == nullptr) continue;
    for (const Broker::ReplicaStanding& replica : member.process->replicas()) {
      if (replica.topic == topic && replica.leads) by_partition[replica.partition] = replica.high_watermark.value();
    }
  }
  std::int64_t sum = 0;
  for (const auto& [partition, end] : by_partition) sum += end;
  return sum;
}

}  // namespace squall::broker
