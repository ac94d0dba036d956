// A real controller, a real broker and clients of theirs, all in this process, over 127.0.0.1. Other brokers are no more than
// registered: so metadata can change of which nobody here has a replica.
#include <fmt/format.h>

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "broker/broker.h"
#include "broker/storage/format.h"
#include "core/client/connection.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/describe_cluster.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/record_batch_builder.h"
#include "raft/controller/decision.h"
#include "tools/squall/calibrate/calibration.h"

namespace squall::tools {
namespace {

using runtime::Cost;
using ConnectionRef = std::shared_ptr<client::Connection>;

constexpr std::string_view here = "127.0.0.1";
constexpr std::int32_t partitions_apart = 5'000;  // of each topic that nobody has a replica of
constexpr std::int32_t partitions_held = 500;     // by the broker

template <class Request>
std::expected<typename Request::Response, std::string> ask(const ConnectionRef& connection, const Request& request) {
  auto answer = connection->call(request);
  if (!answer) return std::unexpected(fmt::format("a node does not respond: {}", answer.error().detail));
  return std::move(*answer);
}

std::expected<ConnectionRef, std::string> connected_to(Calibration& calibration, const runtime::Endpoint& endpoint) {
  auto connection = client::Connection::open(calibration.world, endpoint, {});
  if (!connection)
    return std::unexpected(fmt::format("cannot connect to a node in this process: {}", connection.error().detail));
  return std::move(*connection);
}

class QuorumCalibration {
 public:
  explicit QuorumCalibration(Calibration& calibration) : calibration_{calibration}, world_{calibration.world} {}
  ~QuorumCalibration() {
    for (const auto& node : {broker_.get(), controller_.get()}) {
      if (node != nullptr) node->stop();
    }
  }
  QuorumCalibration(const QuorumCalibration&) = delete;
  QuorumCalibration& operator=(const QuorumCalibration&) = delete;

  Calibrated run() {
    return in_turn({[&] { return start_controller(); }, [&] { return price_requests(); }, [&] { return price_metadata(); },
                    [&] { return price_roles(); }, [&] { return price_partitions(); }, [&] { return price_logs(); }});
  }

 private:
  using Node = std::unique_ptr<broker::Broker>;

  std::expected<Node, std::string> start(broker::ConfigValues values) {
    values.insert({{"controller.listener.names", "CONTROLLER"},
                   {"controller.quorum.voters", fmt::format("100@{}:{}", here, port_)},
                   {"log.dirs", fmt::format("{}/node-{}", calibration_.directory, values.at("node.id"))},
                   {"broker.session.timeout.ms", "600000"},
                   {"controlled.shutdown.enable", "false"}});
    const auto config = broker::broker_config_from(values);
    if (!config) return std::unexpected(config.error());
    if (cluster_.empty()) cluster_ = broker::new_cluster_id(world_);
    const auto formatted = broker::format_node(world_, config->config, {.cluster_id = cluster_});
    if (!formatted) return std::unexpected(formatted.error().message);
    auto node = std::make_unique<broker::Broker>(world_, config->config);
    if (const auto started = node->start(); !started) {
      node->stop();
      return std::unexpected(started.error().message);
    }
    return node;
  }

  Calibrated start_controller() {
    {
      const auto probe = world_.listen({.host = std::string{here}, .port = 0});
      if (!probe) return std::unexpected("cannot listen on 127.0.0.1");
      port_ = (*probe)->local().port;
    }
    auto node = start(
        {{"process.roles", "controller"}, {"node.id", "100"}, {"listeners", fmt::format("CONTROLLER://{}:{}", here, port_)}});
    if (!node) return std::unexpected(node.error());
    controller_ = std::move(*node);
    auto connection = connected_to(calibration_, {.host = std::string{here}, .port = port_});
    if (!connection) return std::unexpected(connection.error());
    to_controller_ = std::move(*connection);
    return {};
  }

  Calibrated price_requests() {
    bool answered = true;
    protocol::DescribeClusterRequest request;
    request.endpoint_type = 2;  // controllers
    const auto ask_often = [&](int count) {
      for (int i = 0; i < count; ++i) answered = answered && ask(to_controller_, request).has_value();
    };
    ask_often(200);  // until everything is warm
    calibration_.price(Cost::request, [&] { ask_often(5'000); });
    calibration_.price(Cost::connection, [&] {
      for (int i = 0; i < 300; ++i) answered = answered && connected_to(calibration_, to_controller_->endpoint()).has_value();
    });
    if (!answered) return std::unexpected("the controller does not respond");
    return {};
  }

  // ---- brokers that are no more than registered ----

  Calibrated admit(std::int32_t id) {
    protocol::BrokerRegistrationRequest request;
    request.broker_id = id;
    request.cluster_id = cluster_;
    request.incarnation_id = Uuid{1'000, static_cast<std::uint64_t>(id)};
    request.listeners.push_back({.name = "PLAINTEXT", .host = std::string{here}, .port = 1, .security_protocol = 0});
    for (const auto& [name, levels] : raft::supported_features()) {
      request.features.push_back({.name = name, .min_supported_version = levels.min, .max_supported_version = levels.max});
    }
    request.log_dirs = {Uuid{2'000, static_cast<std::uint64_t>(id)}};
    const auto answer = ask(to_controller_, request);
    if (!answer) return std::unexpected(answer.error());
    if (answer->error_code != 0)
      return std::unexpected(fmt::format("broker registration failed: error {}", answer->error_code));
    epochs_[id] = answer->broker_epoch;
    return heartbeat(id, false);
  }

  Calibrated heartbeat(std::int32_t id, bool fenced) {
    protocol::BrokerHeartbeatRequest request;
    request.broker_id = id;
    request.broker_epoch = epochs_.at(id);
    request.current_metadata_offset = request.broker_epoch;
    request.want_fence = fenced;
    const auto answer = ask(to_controller_, request);
    if (!answer) return std::unexpected(answer.error());
    if (answer->error_code != 0 || answer->is_fenced != fenced)
      return std::unexpected("a heartbeat did not fence or unfence the broker");
    return {};
  }

  std::expected<Uuid, std::string> create(const std::string& name, std::int32_t partitions,
                                          const std::vector<std::int32_t>& replicas) {
    protocol::CreateTopicsRequest request;
    auto& topic = request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = -1;
    topic.replication_factor = -1;
    for (std::int32_t index = 0; index < partitions; ++index) topic.assignments.push_back({index, replicas});
    const auto answer = ask(to_controller_, request);
    if (!answer) return std::unexpected(answer.error());
    if (answer->topics.at(0).error_code != 0)
      return std::unexpected("topic creation failed: " + answer->topics[0].error_message.value_or(""));
    return answer->topics[0].topic_id;
  }

  // A failover of partitions that nobody here has: the controller decides and replays, and the node's own image follows.
  Calibrated price_metadata() {
    for (const std::int32_t id : {2, 3, 4}) {
      if (auto admitted = admit(id); !admitted) return admitted;
    }
    for (const std::string name : {"far", "away"}) {
      if (const auto made = create(name, partitions_apart, {2, 3, 4}); !made) return std::unexpected(made.error());
    }
    Calibrated done;
    calibration_.price(Cost::metadata_record, [&] {
      done = in_turn({[&] { return heartbeat(2, true); }, [&] { return heartbeat(3, true); }});
      world_.sleep_until(world_.now() + std::chrono::milliseconds{100});
    });
    return done;
  }

  // ---- the broker ----

  Calibrated start_broker() {
    auto node = start({{"process.roles", "broker"}, {"node.id", "1"}, {"listeners", fmt::format("PLAINTEXT://{}:0", here)}});
    if (!node) return std::unexpected(node.error());
    broker_ = std::move(*node);
    auto connection = connected_to(calibration_, broker_->endpoints().at(0));
    if (!connection) return std::unexpected(connection.error());
    to_broker_ = std::move(*connection);
    return {};
  }

  // While `work` runs, and until so many replicas of the broker have begun a role, and some time to finish that.
  Calibrated until_roles_begin(std::uint64_t count, const std::function<Calibrated()>& work) {
    const std::uint64_t wanted = calibration_.charged(Cost::replica_role) + count;
    if (auto done = work(); !done) return done;
    if (!calibration_.until([&] { return calibration_.charged(Cost::replica_role) >= wanted; })) {
      return std::unexpected("a broker did not become leader or follower of its partitions");
    }
    world_.sleep_until(world_.now() + std::chrono::milliseconds{100});
    return {};
  }

  // First it follows a broker that is not there, then it leads in its place. No partition has a record yet, nor files.
  Calibrated price_roles() {
    const auto follow = [&]() -> Calibrated {
      const auto made = create("held", partitions_held, {5, 1});
      if (!made) return std::unexpected(made.error());
      topic_ = *made;
      return {};
    };
    auto done = in_turn(
        {[&] { return start_broker(); }, [&] { return admit(5); }, [&] { return until_roles_begin(partitions_held, follow); }});
    if (!done) return done;
    calibration_.price(Cost::replica_role,
                       [&] { done = until_roles_begin(partitions_held, [&] { return heartbeat(5, true); }); });
    return done;
  }

  // Fetches of everything that it leads, from where it ends.
  Calibrated price_partitions() {
    protocol::FetchRequest request;
    request.max_wait_ms = 0;
    request.session_epoch = -1;
    auto& topic = request.topics.emplace_back();
    topic.topic_id = topic_;
    for (std::int32_t index = 0; index < partitions_held; ++index) {
      auto& partition = topic.partitions.emplace_back();
      partition.partition = index;
      partition.partition_max_bytes = 1 << 20;
    }
    Calibrated done;
    calibration_.price(Cost::partition, [&] {
      for (int round = 0; done && round < 20; ++round) {
        const auto answer = ask(to_broker_, request);
        if (!answer) done = std::unexpected(answer.error());
      }
    });
    return done;
  }

  // The first record of each partition, with which it gets its files. What it takes to append that one is in the price.
  Calibrated price_logs() {
    protocol::RecordBatchBuilder builder;
    builder.start({});
    builder.append(to_ms(world_.wall_now()), std::nullopt, as_bytes("first"));
    const MutableBytes batch = builder.finish();
    protocol::ProduceRequest request;
    request.acks = 1;
    request.timeout_ms = 30'000;
    auto& topic = request.topic_data.emplace_back();
    topic.topic_id = topic_;
    for (std::int32_t index = 0; index < partitions_held; ++index) {
      topic.partition_data.push_back({index, protocol::Records::of(batch)});
    }
    std::expected<protocol::ProduceResponse, std::string> answer;
    calibration_.price(Cost::opened_log, [&] { answer = ask(to_broker_, request); });
    if (!answer) return std::unexpected(answer.error());
    for (const auto& written : answer->responses.at(0).partition_responses) {
      if (written.error_code != 0)
        return std::unexpected(fmt::format("a produce request failed: error {}", written.error_code));
    }
    return {};
  }

  Calibration& calibration_;
  CountingWorld& world_;
  std::string cluster_;
  std::uint16_t port_ = 0;
  Node controller_;
  Node broker_;
  ConnectionRef to_controller_;
  ConnectionRef to_broker_;
  std::map<std::int32_t, std::int64_t> epochs_;
  Uuid topic_;
};

}  // namespace

Calibrated calibrate_brokers(Calibration& calibration) { return QuorumCalibration{calibration}.run(); }

}  // namespace squall::tools
