// A cluster in ZooKeeper mode in the virtual world: servers of an ensemble, and brokers.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/zookeeper/node.h"
#include "core/client/admin.h"
#include "core/client/producer.h"
#include "core/runtime/events.h"
#include "tests/support/broker_cluster.h"

namespace squall::broker {

using namespace std::chrono_literals;

class ZnodeCluster : public tests::BrokerCluster {
 public:
  // Servers "z1", ... and brokers "b0", ...: started. The cluster's znodes stand below `chroot`.
  ZnodeCluster(std::int32_t servers, std::int32_t brokers, ConfigValues config = {}, const std::string& chroot = {}) {
    simulation.on_event([this](const sim::ProductEvent& event) {
      if (event.name == runtime::EventName::controller_phase) phases.emplace_back(event.text("phase").value_or(""));
    });
    config["zookeeper.connect"] = start_zookeeper(servers) + chroot;
    config.try_emplace("zookeeper.session.timeout.ms", "6000");
    for (std::int32_t id = 0; id < brokers; ++id) add(id, {.name = "b" + std::to_string(id)}, config);
    start_all();
  }
  ~ZnodeCluster() { crash_all(); }

  // The one that runs and says that it is the controller; -1: none.
  [[nodiscard]] std::int32_t controller() const {
    for (const auto& [id, one] : members_) {
      if (one.process == nullptr) continue;
      const auto standing = one.process->standing();
      if (standing && standing->is_active_controller) return id;
    }
    return -1;
  }
  // How many records the leaders of the topic have committed.
  [[nodiscard]] std::int64_t committed(const std::string& topic) const {
    std::map<std::int32_t, std::int64_t> by_partition;
    for (const auto& [id, one] : members_) {
      if (one.process == nullptr) continue;
      for (const Broker::ReplicaStanding& replica : one.process->replicas()) {
        if (replica.topic == topic && replica.leads) by_partition[replica.partition] = replica.high_watermark.value();
      }
    }
    std::int64_t sum = 0;
    for (const auto& [partition, end] : by_partition) sum += end;
    return sum;
  }

  std::vector<std::string> phases;  // that controllers have told, in order
};

}  // namespace squall::broker
