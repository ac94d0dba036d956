// An ensemble of one server, a broker that is the controller on it, and whoever else speaks to them, all in this process.
#include <fmt/format.h>

#include <memory>
#include <string>

#include "broker/broker.h"
#include "broker/zookeeper/client/session.h"
#include "broker/zookeeper/node.h"
#include "core/client/connection.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/update_metadata.h"
#include "tools/squall/calibrate/calibration.h"

namespace squall::tools {
namespace {

using runtime::Cost;

constexpr std::string_view loopback = "127.0.0.1";
constexpr std::int32_t znode_partitions = 500;
constexpr std::int32_t told_partitions = 5'000;

class ZnodeCalibration {
 public:
  explicit ZnodeCalibration(Calibration& calibration)
      : calibration_{calibration},
        world_{calibration.world},
        server_{world_, {.client = {.host = std::string{loopback}, .port = 0}, .data_dir = calibration.directory + "/znodes"}} {
  }
  ~ZnodeCalibration() {
    connection_ = nullptr;
    if (broker_ != nullptr) broker_->stop();
    if (session_ != nullptr) (void)session_->close(world_.now() + std::chrono::seconds{1});
    server_.stop();
  }
  ZnodeCalibration(const ZnodeCalibration&) = delete;
  ZnodeCalibration& operator=(const ZnodeCalibration&) = delete;

  Calibrated run() {
    return in_turn({[&] { return start(); }, [&] { return price_reads(); }, [&] { return start_broker(); },
                    [&] { return price_telling(); }, [&] { return price_takeover(); }});
  }

 private:
  Calibrated start() {
    if (const auto started = server_.start(); !started) return std::unexpected(started.error().message);
    session_ = std::make_unique<zookeeper::Session>(world_, zookeeper::SessionOptions{.servers = {server_.client_endpoint()}});
    if (session_->wait_until_connected(world_.now() + std::chrono::seconds{20})) return {};
    return std::unexpected("the single-node ZooKeeper ensemble did not start");
  }

  // As the controller reads them: several are under way.
  Calibrated price_reads() {
    constexpr int count = 20'000;
    const auto answered = std::make_shared<int>(0);  // answers may come after all that is waited for
    calibration_.price(Cost::ensemble_message, [&] {
      for (int i = 0; i < count; ++i) {
        session_->send(zookeeper::GetDataRequest{.path = "/zookeeper"},
                       [answered](const auto& result) { *answered += result ? 1 : 0; });
      }
      (void)calibration_.until([&] { return *answered == count; });
    });
    if (*answered != count) return std::unexpected("znodes cannot be read");
    return {};
  }

  Calibrated start_broker() {
    const runtime::Endpoint ensemble = server_.client_endpoint();
    const auto config = broker::broker_config_from({{"broker.id", "7"},
                                                    {"zookeeper.connect", fmt::format("{}:{}", loopback, ensemble.port)},
                                                    {"listeners", fmt::format("PLAINTEXT://{}:0", loopback)},
                                                    {"controlled.shutdown.enable", "false"},
                                                    {"log.dirs", calibration_.directory + "/znode-broker"}});
    if (!config) return std::unexpected(config.error());
    broker_ = std::make_unique<broker::Broker>(world_, config->config);
    if (const auto started = broker_->start(); !started) return std::unexpected(started.error().message);
    auto connection = client::Connection::open(world_, broker_->endpoints().at(0), {});
    if (!connection) return std::unexpected("a broker in ZooKeeper mode does not respond");
    connection_ = std::move(*connection);
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = "znodes";
    topic.num_partitions = znode_partitions;
    topic.replication_factor = 1;
    const auto made = connection_->call(request);
    const auto leads_all = [&] { return broker_->replicas().size() == static_cast<std::size_t>(znode_partitions); };
    if (made && made->topics.at(0).error_code == 0 && calibration_.until(leads_all)) return {};
    return std::unexpected("topic creation failed in ZooKeeper mode");
  }

  // What a controller would say of partitions of others, by the next epoch of each: this fiber stands for the one that says it.
  Calibrated price_telling() {
    const runtime::Endpoint endpoint = broker_->endpoints().at(0);
    protocol::UpdateMetadataRequest request;
    request.controller_id = 7;
    request.controller_epoch = 1;
    auto& broker = request.live_brokers.emplace_back();
    broker.id = 7;
    broker.endpoints.push_back({endpoint.port, endpoint.host, "PLAINTEXT", 0});
    auto& topic = request.topic_states.emplace_back();
    topic.topic_name = "elsewhere";
    topic.topic_id = Uuid{3'000, 1};
    for (std::int32_t index = 0; index < told_partitions; ++index) {
      auto& partition = topic.partition_states.emplace_back();
      partition.partition_index = index;
      partition.leader = 8;
      partition.isr = partition.replicas = {8, 9, 10};
    }
    bool taken = true;
    calibration_.price(Cost::told_partition, [&] {
      for (std::int32_t epoch = 1; epoch <= 10; ++epoch) {
        for (auto& partition : topic.partition_states) partition.leader_epoch = partition.zk_version = epoch;
        world_.charge(Cost::told_partition, told_partitions);
        const auto answer = connection_->call(request);
        taken = taken && answer && answer->error_code == 0;
      }
    });
    if (!taken) return std::unexpected("a broker rejected an UpdateMetadata request");
    return {};
  }

  // The controller loses its znode, and becomes the controller again.
  Calibrated price_takeover() {
    const std::uint64_t read = calibration_.charged(Cost::znode_answer) + znode_partitions;
    // LeaderAndIsr and UpdateMetadata, by who says them and by who hears them.
    const std::uint64_t told = calibration_.charged(Cost::told_partition) + 4 * znode_partitions;
    bool done = false;
    calibration_.price(Cost::znode_answer, [&] {
      (void)session_->call(zookeeper::DeleteRequest{.path = "/controller"});
      done = calibration_.until([&] {
        return calibration_.charged(Cost::znode_answer) >= read && calibration_.charged(Cost::told_partition) >= told;
      });
      world_.sleep_until(world_.now() + std::chrono::milliseconds{100});
    });
    if (!done) return std::unexpected("no new controller was elected");
    return {};
  }

  Calibration& calibration_;
  CountingWorld& world_;
  zookeeper::Node server_;
  std::unique_ptr<zookeeper::Session> session_;
  std::unique_ptr<broker::Broker> broker_;
  std::shared_ptr<client::Connection> connection_;
};

}  // namespace

Calibrated calibrate_znodes(Calibration& calibration) { return ZnodeCalibration{calibration}.run(); }

}  // namespace squall::tools
