// Brokers, KRaft controllers and ZooKeeper servers in a simulation. Brokers listen on port 9092.
#pragma once

#include <optional>

#include "broker/storage/format_options.h"
#include "core/client/cluster.h"
#include "core/client/connection.h"
#include "tests/support/broker_host.h"
#include "tests/support/simulated_cluster.h"

namespace squall::tests {

class BrokerCluster : public SimulatedCluster {
 public:
  // A broker or controller. Changes apply at its next start.
  struct Member : BrokerStatus {
    broker::ConfigValues values;
    broker::FormatOptions format;
    bool needs_format = false;
    sim::ProcessFunction before_start;        // runs once
    std::optional<broker::StartError> error;  // the last fatal one
  };

  using SimulatedCluster::SimulatedCluster;
  ~BrokerCluster() { crash_all(); }

  // Does not start the node. If `values` has `process.roles`, its first start formats it with `cluster_id`.
  Member& add(std::int32_t id, sim::NodeOptions machine, broker::ConfigValues values);
  void start(std::int32_t id);
  void start_all();
  void wait_until_started();
  // Starts the servers "z1", "z2", ..., and returns the value for `zookeeper.connect`.
  std::string start_zookeeper(std::int32_t servers);

  Member& member(std::int32_t id) { return members_.at(id); }
  sim::Node& node(std::int32_t id) { return *member(id).node; }
  sim::Node& node(const std::string& name) { return *simulation.find_node(name); }
  [[nodiscard]] const broker::Broker* process(std::int32_t id) const { return members_.at(id).process; }

  [[nodiscard]] client::ClusterOptions bootstrap() const;
  void create_topic(const std::string& name, std::int32_t partitions, std::int16_t replicas,
                    const std::map<std::string, std::string>& configs = {});
  // Sends the records with acks=all, and waits for each.
  void produce(const std::string& topic, int records);

  // Sends one request on a new connection.
  template <class Request>
  static std::optional<typename Request::Response> ask(runtime::World& world, const runtime::Endpoint& at,
                                                       const Request& request, Duration timeout = 10s) {
    client::ConnectionOptions options;
    options.request_timeout = timeout;
    auto connection = client::Connection::open(world, at, options, world.now() + timeout);
    if (!connection) return std::nullopt;
    auto response = (*connection)->call(request, world.now() + timeout);
    (*connection)->close();
    if (!response) return std::nullopt;
    return *std::move(response);
  }

  std::string cluster_id = "MkU3OEVBNTcwNTJENDM2Qg";

 protected:
  std::map<std::int32_t, Member> members_;

 private:
  void serve(Member& one, runtime::World& world);
};

}  // namespace squall::tests
