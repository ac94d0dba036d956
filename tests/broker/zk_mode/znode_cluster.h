// A cluster in ZooKeeper mode in the virtual world: servers of an ensemble, and brokers.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "broker/broker.h"
#include "broker/zookeeper/node.h"
#include "core/client/admin.h"
#include "core/client/producer.h"
#include "sim/world/simulation.h"
#include "tests/broker/virtual_node.h"

namespace squall::broker {

using namespace std::chrono_literals;

class ZnodeCluster {
 public:
  // Servers "z1", ... and brokers "b0", ...: started. The cluster's znodes stand below `chroot`.
  ZnodeCluster(std::int32_t servers, std::int32_t brokers, ConfigValues config = {}, const std::string& chroot = {});
  ~ZnodeCluster();

  sim::Node& node(const std::string& name) { return *simulation.find_node(name); }
  [[nodiscard]] const Broker* process(std::int32_t id) const;
  void run_until(const std::function<bool()>& holds, const char* what, Duration limit = 60s) {
    broker::run_until(simulation, holds, what, limit);
  }
  // All brokers that run have begun to serve.
  void wait_until_started();
  // The one that runs and says that it is the controller; -1: none.
  [[nodiscard]] std::int32_t controller() const;

  // ---- the client's machine ----
  void talk(const std::function<void(runtime::World&)>& talk) { talk_on(simulation, *client_, talk); }
  [[nodiscard]] client::ClusterOptions bootstrap() const;
  void create_topic(const std::string& name, std::int32_t partitions, std::int16_t replication,
                    std::map<std::string, std::string> configs = {});
  // Sends `count` records with acks=all, and waits for each.
  void produce(const std::string& topic, int count);
  // How many records the leaders of the topic have committed; all in-sync replicas must agree.
  [[nodiscard]] std::int64_t committed(const std::string& topic) const;

  std::vector<std::string> phases;  // that controllers have told, in order
  sim::Simulation simulation;
  std::vector<std::string> wrongs;

 private:
  struct Member : RunningNode {
    ConfigValues values;
  };
  void serve_znodes(std::int32_t id, runtime::World& world);
  void serve(std::int32_t id, runtime::World& world);

  std::int32_t servers_;
  std::map<std::int32_t, Member> members_;
  sim::Node* client_ = nullptr;
};

}  // namespace squall::broker
