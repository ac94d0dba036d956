// Simulated nodes in either metadata mode, whose settings and disks a test changes between starts.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <map>
#include <string>
#include <vector>

#include "broker/partition/partition.h"
#include "core/client/admin.h"
#include "core/log/damage/damage.h"
#include "core/log/files.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "tests/support/broker_cluster.h"

namespace squall::broker {

using namespace std::chrono_literals;

class LossCluster : public testing::Test, public tests::BrokerCluster {
 protected:
  LossCluster() {
    simulation.on_event([this](const sim::ProductEvent& event) {
      const auto text = [&](std::string_view key) { return event.text(key).value_or(""); };
      if (const auto id = event.text("cluster")) cluster_id = *id;
      events_[std::string{to_string(event.name)}] +=
          fmt::format("{} {} {}{} {}\n", event.node_name, text("partition"), text("reason"), text("phase"), text("remedy"));
    });
  }
  ~LossCluster() override { crash_all(); }

  void start_node(int id, ConfigValues values) {
    const bool is_controller = values.contains("process.roles") && values.at("process.roles") == "controller";
    if (is_controller) values["listeners"] = fmt::format("CONTROLLER://n{}:9092", id);
    values.try_emplace("log.dirs", "/a");
    add(id, {.name = fmt::format("n{}", id)}, std::move(values));
    start(id);
  }
  // Brokers 1 and 2. In KRaft mode, node 9 is the controller.
  void start_brokers(bool uses_zookeeper, const std::string& log_dirs = "/a") {
    ConfigValues values;
    if (uses_zookeeper) {
      values = {{"zookeeper.connect", start_zookeeper(1)}, {"zookeeper.session.timeout.ms", "12000"}};
    } else {
      start_node(9, {{"process.roles", "controller"}, {"controller.quorum.voters", "9@n9:9092"}});
      values = {{"process.roles", "broker"}, {"controller.quorum.voters", "9@n9:9092"}, {"metadata.log.dir", "/m"}};
    }
    values["log.dirs"] = log_dirs;
    for (const int id : {1, 2}) start_node(id, values);
    wait([&] { return members_[1].started && members_[2].started; }, "the start");
    simulation.run_for(1s);
  }

  void wait(const std::function<bool()>& holds, const char* what) {
    run_until(holds, what, 90s);
    EXPECT_THAT(failures, testing::IsEmpty());
  }
  void stop(int id) {
    node(id).request_stop();
    wait([&] { return node(id).state() != sim::NodeState::running; }, "the shutdown");
  }
  void restart(int id) {
    node(id).restart();
    wait([&] { return members_[id].started; }, "the restart");
    simulation.run_for(2s);
  }
  void create(const std::string& name, const std::map<std::string, std::string>& configs = {}, std::int16_t replicas = 2) {
    create_topic(name, 1, replicas, configs);
    run_for(1s);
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
    simulation.run_for(2s);
  }
  void expect_whole(int id, std::int64_t records) {
    ASSERT_TRUE(replica(id) != nullptr && replica(id)->online());
    EXPECT_EQ(replica(id)->log().log_end_offset().value(), records);
    EXPECT_FALSE(log::damage_of(replica(id)->log()).has_value());
  }

  std::map<std::string, std::string> events_;  // by name, one per line
};

}  // namespace squall::broker
