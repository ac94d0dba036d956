// Simulated nodes in either metadata mode, whose settings and disks a test changes between starts.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <map>
#include <string>
#include <vector>

#include "broker/partition/partition.h"
#include "broker/storage/format.h"
#include "broker/zookeeper/node.h"
#include "core/client/admin.h"
#include "core/client/producer.h"
#include "core/log/damage/damage.h"
#include "core/log/files.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "tests/broker/virtual_node.h"

namespace squall::broker {

using namespace std::chrono_literals;

class LossCluster : public testing::Test {
 protected:
  struct Member : RunningNode {
    ConfigValues values;
    bool needs_format = false;
  };

  LossCluster() {
    simulation_.on_event([this](const sim::ProductEvent& event) {
      const auto text = [&](std::string_view key) { return event.text(key).value_or(""); };
      if (const auto id = event.text("cluster")) cluster_id_ = *id;
      events_[std::string{to_string(event.name)}] +=
          fmt::format("{} {} {}{} {}\n", event.node_name, text("partition"), text("reason"), text("phase"), text("remedy"));
    });
    simulation_.add_node({.name = "client"}).start("client", [](runtime::World& world) { world.sleep_until(end_of_time); });
  }
  ~LossCluster() override {
    for (std::size_t i = 0; i < simulation_.node_count(); ++i) {
      if (simulation_.node(i).state() == sim::NodeState::running) simulation_.node(i).crash();
    }
  }

  void add(int id, ConfigValues values) {
    const bool has_roles = values.contains("process.roles");
    const bool is_controller = has_roles && values.at("process.roles") == "controller";
    values[has_roles ? "node.id" : "broker.id"] = std::to_string(id);
    values["listeners"] = fmt::format("{}://n{}:9092", is_controller ? "CONTROLLER" : "PLAINTEXT", id);
    values.try_emplace("log.dirs", "/a");
    members_[id].values = std::move(values);
    members_[id].needs_format = has_roles;
    simulation_.add_node({.name = fmt::format("n{}", id)}).start("node", [this, id](runtime::World& world) {
      Member& member = members_.at(id);
      auto parsed = broker_config_from(member.values);
      ASSERT_TRUE(parsed.has_value()) << parsed.error();
      if (before_start_) std::exchange(before_start_, {})(world);
      FormatOptions format;
      format.cluster_id = cluster_id_;
      ASSERT_TRUE(!std::exchange(member.needs_format, false) || format_node(world, parsed->config, format));
      const auto refused = serve_until_asked(node(id), world, std::move(parsed->config), member, failures_);
      if (refused) failures_.push_back(refused->message);
    });
  }
  // Brokers 1 and 2. In KRaft mode, node 9 is the controller.
  void start_brokers(bool uses_zookeeper, const std::string& log_dirs = "/a") {
    ConfigValues values{{"zookeeper.connect", "zk:2181"}, {"zookeeper.session.timeout.ms", "12000"}};
    if (uses_zookeeper) {
      simulation_.add_node({.name = "zk"}).start("server", [](runtime::World& world) {
        zookeeper::NodeConfig config;
        config.id = zookeeper::ServerId{1};
        config.data_dir = "/data";
        zookeeper::Node server{world, config};
        ASSERT_TRUE(server.start());
        (void)server.wait_until_failed();
      });
    } else {
      add(9, {{"process.roles", "controller"}, {"controller.quorum.voters", "9@n9:9092"}});
      values = {{"process.roles", "broker"}, {"controller.quorum.voters", "9@n9:9092"}, {"metadata.log.dir", "/m"}};
    }
    values["log.dirs"] = log_dirs;
    for (const int id : {1, 2}) add(id, values);
    wait([&] { return members_[1].started && members_[2].started; }, "the start");
    simulation_.run_for(1s);
  }

  sim::Node& node(int id) { return *simulation_.find_node(fmt::format("n{}", id)); }
  void wait(const std::function<bool()>& holds, const char* what) {
    run_until(simulation_, holds, what, 90s);
    EXPECT_THAT(failures_, testing::IsEmpty());
  }
  void stop(int id) {
    node(id).request_stop();
    wait([&] { return node(id).state() != sim::NodeState::running; }, "the shutdown");
  }
  void restart(int id) {
    node(id).restart();
    wait([&] { return members_[id].started; }, "the restart");
    simulation_.run_for(2s);
  }
  void talk(const std::function<void(runtime::World&)>& work) { talk_on(simulation_, *simulation_.find_node("client"), work); }
  static client::ClusterOptions bootstrap() {
    client::ClusterOptions options;
    options.bootstrap = {{.host = "n1", .port = 9092}, {.host = "n2", .port = 9092}};
    return options;
  }
  void create(const std::string& name, const std::vector<std::pair<std::string, std::string>>& configs = {},
              std::int16_t replicas = 2) {
    talk([&](runtime::World& world) {
      const client::NewTopic topic{.name = name, .partitions = 1, .replication_factor = replicas, .configs = configs};
      EXPECT_TRUE(client::Admin(world, bootstrap()).create_topics({&topic, 1}, world.now() + 30s).value().at(0).done());
    });
    simulation_.run_for(1s);
  }
  void produce(int count) {
    talk([&](runtime::World& world) {
      client::Producer producer{world, bootstrap(), {}};
      const ByteBuffer bytes(3);
      for (int i = 0; i < count; ++i) {
        ASSERT_TRUE(producer.send_and_wait({.topic = "orders",
                                            .partition = std::nullopt,
                                            .timestamp_ms = std::nullopt,
                                            .key = ByteView{bytes},
                                            .value = ByteView{bytes},
                                            .headers = {}}));
      }
    });
  }
  const Partition* replica(int id, const std::string& topic = "orders") {
    return members_[id].process == nullptr ? nullptr : members_[id].process->partition(topic, 0);
  }
  bool leads(int id, const std::string& topic = "orders") {
    return replica(id, topic) != nullptr && replica(id, topic)->leads();
  }
  void wait_for_full_isr() {
    const auto is_full = [&](int id) { return leads(id) && replica(id)->core().leader()->in_sync().size() == 2; };
    wait([&] { return is_full(1) || is_full(2); }, "a full ISR");
    simulation_.run_for(2s);
  }
  void expect_whole(int id, std::int64_t records) {
    ASSERT_TRUE(replica(id) != nullptr && replica(id)->online());
    EXPECT_EQ(replica(id)->log().log_end_offset().value(), records);
    EXPECT_FALSE(log::damage_of(replica(id)->log()).has_value());
  }

  std::string cluster_id_ = "MkU3OEVBNTcwNTJENDM2Qg";
  std::map<int, Member> members_;
  std::function<void(runtime::World&)> before_start_;  // runs once, on the next node that starts
  std::map<std::string, std::string> events_;          // by name, one per line
  std::vector<std::string> failures_;
  sim::Simulation simulation_{sim::SimulationOptions{.seed = 1}};
};

}  // namespace squall::broker
