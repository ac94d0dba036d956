#include "tests/support/broker_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "broker/storage/format.h"
#include "broker/zookeeper/node.h"
#include "core/client/admin.h"
#include "core/client/producer.h"

namespace squall::tests {

BrokerCluster::Member& BrokerCluster::add(std::int32_t id, sim::NodeOptions machine, broker::ConfigValues values) {
  Member& added = members_[id];
  added.node = &add_server(std::move(machine));
  added.needs_format = values.contains("process.roles");
  added.format.cluster_id = cluster_id;
  added.format.ignore_formatted = true;
  values[added.needs_format ? "node.id" : "broker.id"] = std::to_string(id);
  values.try_emplace("listeners", "PLAINTEXT://" + added.node->host() + ":9092");
  values.try_emplace("log.dirs", "/data");
  added.values = std::move(values);
  return added;
}

void BrokerCluster::serve(Member& one, runtime::World& world) {
  const auto parsed = broker::broker_config_from(one.values);
  ASSERT_TRUE(parsed.has_value()) << parsed.error();
  if (one.before_start) std::exchange(one.before_start, {})(world);
  if (one.needs_format) {
    const auto formatted = broker::format_node(world, parsed->config, one.format);
    ASSERT_TRUE(formatted.has_value()) << formatted.error().message;
    one.needs_format = false;
  }
  BrokerHost host{one};
  host.on_failure = [&](const broker::StartError& error) {
    one.error = error;
    failures.push_back(one.node->name() + ": " + error.message);
  };
  (void)broker::run_node(world, parsed->config, host);
}

void BrokerCluster::start(std::int32_t id) {
  node(id).start("server", [this, id](runtime::World& world) { serve(member(id), world); });
}

void BrokerCluster::start_all() {
  for (const auto& [id, one] : members_) start(id);
}

void BrokerCluster::wait_until_started() {
  const auto has_started = [](const auto& entry) { return entry.second.started; };
  run_until([&] { return std::ranges::all_of(members_, has_started); }, "the start of all nodes");
}

std::string BrokerCluster::start_zookeeper(std::int32_t servers) {
  zookeeper::NodeConfig config;
  config.data_dir = "/data";
  for (std::int32_t id = 1; id <= servers && servers > 1; ++id) {
    config.peers.push_back({.id = zookeeper::ServerId{id}, .host = "z" + std::to_string(id)});
  }
  std::string addresses;
  for (std::int32_t id = 1; id <= servers; ++id) {
    const std::string name = "z" + std::to_string(id);
    addresses += (id == 1 ? "" : ",") + name + ":2181";
    config.id = zookeeper::ServerId{id};
    add_server({.name = name}).start("server", [config](runtime::World& world) {
      zookeeper::Node server{world, config};
      const auto started = server.start();
      EXPECT_TRUE(started.has_value()) << started.error().message;
      (void)server.wait_until_failed();
      server.stop();
    });
  }
  return addresses;
}

client::ClusterOptions BrokerCluster::bootstrap() const {
  client::ClusterOptions options;
  for (const auto& [id, one] : members_) {
    if (one.values.at("listeners").contains("PLAINTEXT")) options.bootstrap.push_back({.host = one.node->host(), .port = 9092});
  }
  return options;
}

void BrokerCluster::create_topic(const std::string& name, std::int32_t partitions, std::int16_t replicas,
                                 const std::map<std::string, std::string>& configs) {
  talk([&](runtime::World& world) {
    client::Admin admin{world, bootstrap()};
    const client::NewTopic topic{
        .name = name, .partitions = partitions, .replication_factor = replicas, .configs = {configs.begin(), configs.end()}};
    const auto created = admin.create_topics({&topic, 1}, world.now() + 30s);
    ASSERT_TRUE(created) << created.error().to_string();
    EXPECT_TRUE(created->at(0).done()) << created->at(0).message;
  });
}

void BrokerCluster::produce(const std::string& topic, int records) {
  talk([&](runtime::World& world) {
    client::Producer producer{world, bootstrap(), {}};
    for (int i = 0; i < records; ++i) {
      const std::string value = std::to_string(i);
      client::ProducerRecord record{};
      record.topic = topic;
      record.key = record.value = as_bytes(value);
      const auto sent = producer.send_and_wait(record);
      ASSERT_TRUE(sent) << sent.error().to_string();
    }
  });
}

}  // namespace squall::tests
