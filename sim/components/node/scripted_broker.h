// The logs, partitions and listener of a broker whose controller is played by a component search.
#pragma once

#include "broker/control/control_plane.h"
#include "broker/metrics/broker_metrics.h"
#include "broker/network/server.h"
#include "broker/partition/topic_lookup.h"
#include "core/log/log_manager.h"
#include "raft/shell/metadata_loader.h"

namespace squall::components {

class ScriptedBroker : public broker::ControlPlane {
 public:
  [[nodiscard]] const broker::ImageRef& image() const override { return published; }

  runtime::World& world;
  broker::BrokerConfig config;
  std::string cluster_id = "cluster";
  broker::ImageRef published = std::make_shared<const raft::MetadataImage>();
  broker::BrokerMetrics metrics{world.metrics()};
  broker::NodeStatus status{world, [] {}};
  broker::AppliedMetadata applied{config};
  log::LogManager logs;
  broker::LocalPartitions partitions;
  broker::PartitionLookup lookup{partitions, *this};
  broker::ApiTable apis;
  broker::NodeIdentity identity;
  std::int64_t last_connection = 0;
  broker::Server server{
      {world, config, metrics, status, identity.listeners, last_connection}, broker::ListenerKind::broker, apis};

 protected:
  template <class Response>
  using Result = broker::ControllerResult<Response>;

  ScriptedBroker(runtime::World& its_world, broker::BrokerConfig its_config, log::LogManagerOptions options)
      : world{its_world}, config{std::move(its_config)}, logs{world, completed(std::move(options))} {}
  ~ScriptedBroker() = default;

  // ---- a search overrides those that its subsystems depend on ----
  bool wait_until_published(Offset, Instant) override { return false; }
  bool is_active_controller() const override { return false; }
  std::int64_t broker_epoch() const override { return -1; }
  std::int16_t kraft_version() const override { return 0; }
  Result<protocol::CreateTopicsResponse> ask(const protocol::CreateTopicsRequest&, Instant) override { return {}; }
  Result<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest&, Instant) override { return {}; }
  Result<protocol::AllocateProducerIdsResponse> ask(const protocol::AllocateProducerIdsRequest&, Instant) override {
    return {};
  }
  bool forwards_requests() const override { return false; }
  Result<ByteBuffer> forward(ByteView, const broker::Principal&, ByteView, Instant) override { return {}; }
  broker::ImageRef decision_image() const override { return published; }
  void wait_until_visible(Offset, Instant) override {}
#define SQUALL_NO_DECISION(name) \
  Result<protocol::name##Response> decide(const protocol::name##Request&, Instant, Offset*) override { return {}; }
  SQUALL_CONTROLLER_REQUESTS(SQUALL_NO_DECISION)
#undef SQUALL_NO_DECISION

 private:
  log::LogManagerOptions completed(log::LogManagerOptions options) {
    options.cluster_id = cluster_id;
    options.node_id = config.node_id;
    options.config_of = [this](std::string_view topic) { return applied.topic_config(topic).log; };
    return options;
  }
};

}  // namespace squall::components
