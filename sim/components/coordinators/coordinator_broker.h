// A broker's coordinators and partitions, connected as in BrokerNode. The caller plays the controller and the followers.
#pragma once

#include <fmt/format.h>

#include "broker/control/control_plane.h"
#include "broker/control/producer_ids.h"
#include "broker/handlers/handler.h"
#include "broker/metrics/broker_metrics.h"
#include "broker/network/server.h"
#include "broker/participant/marker_writer.h"
#include "broker/participant/transaction_verifier.h"
#include "broker/transactions/transaction_service.h"
#include "core/log/log_manager.h"
#include "raft/shell/metadata_loader.h"

namespace squall::components::coordinators_search {

class Broker final : public broker::ControlPlane {
 public:
  Broker(runtime::World& its_world, broker::BrokerConfig its_config) : world{its_world}, config{std::move(its_config)} {
    for (const auto& handler :
         {api_versions_handler(config, identity, *this), produce_handler(lookup, status, *this, verifier),
          init_producer_id_handler(producer_ids, transactions), add_partitions_to_txn_handler(transactions),
          add_offsets_to_txn_handler(transactions, groups), end_txn_handler(transactions), write_txn_markers_handler(markers),
          txn_offset_commit_handler(lookup, groups, verifier), offset_commit_handler(groups), offset_fetch_handler(groups)})
      apis.add(handler);
  }

  // The broker's fibers keep `owner` alive.
  void start(const std::shared_ptr<void>& owner) {
    status.set_owner(owner);
    status.begin_start();
    const bool has_started = logs.open() && server.bind();
    SQUALL_ASSERT(has_started, "a broker starts on an empty disk");
    partitions.set_loaded(
        std::make_unique<broker::PartitionTable>(world, logs, broker::PartitionSetup{config.node_id, {}},
                                                 [this](std::string_view topic) { return applied.topic_config(topic); }));
    server.start();
    status.end_start(true);
  }

  void apply(const broker::ImageRef& next, const broker::ImageChange& change) {
    applied.set_image(next);
    partitions.table().apply(*next, change);
    groups.follow(*next, partitions.table());
    groups.topics_changed(*published, *next, change);
    transactions.follow(*next, partitions.table());
    verifier.follow();
    published = next;
  }

  [[nodiscard]] const broker::ImageRef& image() const override { return published; }
  [[nodiscard]] bool awaits_full_metadata() const override { return has_stale_topics; }

  runtime::World& world;
  broker::BrokerConfig config;
  broker::ImageRef published = std::make_shared<const raft::MetadataImage>();
  broker::BrokerMetrics metrics{world.metrics()};
  broker::NodeStatus status{world, [] {}};
  broker::AppliedMetadata applied{config};
  log::LogManager logs{world, log_options()};
  broker::LocalPartitions partitions;
  broker::PartitionLookup lookup{partitions, *this};
  protocol::Compressor compressor;
  broker::ProducerIds producer_ids{world, config.node_id, *this};
  broker::GroupService groups{world, config, status, applied, *this, compressor};
  broker::MarkerWriter markers{world, status, lookup, groups};
  broker::TransactionService transactions{
      world, config,       status,     applied,
      *this, producer_ids, compressor, [this](const auto& request) { return markers.write(request); }};
  broker::TransactionVerifier verifier{world, config, applied, *this, [this](const auto& request, std::int16_t version) {
                                         return transactions.add_partitions(request, version);
                                       }};
  broker::ApiTable apis;
  broker::NodeIdentity identity;
  std::int64_t last_connection = 0;
  bool has_stale_topics = false;
  broker::Server server{
      {world, config, metrics, status, identity.listeners, last_connection}, broker::ListenerKind::broker, apis};

 private:
  template <class Response>
  using Result = broker::ControllerResult<Response>;

  log::LogManagerOptions log_options() {
    log::LogManagerOptions options;
    options.log_dirs = {fmt::format("/data{}", config.node_id)};
    options.cluster_id = "cluster";
    options.node_id = config.node_id;
    options.config_of = [this](std::string_view topic) { return applied.topic_config(topic).log; };
    return options;
  }

  // Blocks have two ids, and every other request fails.
  Result<protocol::AllocateProducerIdsResponse> ask(const protocol::AllocateProducerIdsRequest&, Instant) override {
    if (++allocations_ % 2 == 0)
      return protocol::AllocateProducerIdsResponse{0, to_wire(protocol::ErrorCode::stale_broker_epoch), 0, 0};
    return protocol::AllocateProducerIdsResponse{0, 0, allocations_ - 1, 2};
  }
  bool confirms_leadership(const broker::Partition& partition, LeaderEpoch epoch, Instant) override {
    return partition.leads_in(epoch);
  }

  // ---- the coordinators do not depend on these ----
  bool wait_until_published(Offset, Instant) override { return false; }
  bool is_active_controller() const override { return false; }
  std::int64_t broker_epoch() const override { return -1; }
  std::int16_t kraft_version() const override { return 0; }
  Result<protocol::CreateTopicsResponse> ask(const protocol::CreateTopicsRequest&, Instant) override { return {}; }
  Result<protocol::AlterPartitionResponse> ask(const protocol::AlterPartitionRequest&, Instant) override { return {}; }
  bool forwards_requests() const override { return false; }
  Result<ByteBuffer> forward(ByteView, const broker::Principal&, ByteView, Instant) override { return {}; }
  broker::ImageRef decision_image() const override { return published; }
  void wait_until_visible(Offset, Instant) override {}
#define SQUALL_NO_DECISION(name) \
  Result<protocol::name##Response> decide(const protocol::name##Request&, Instant, Offset*) override { return {}; }
  SQUALL_CONTROLLER_REQUESTS(SQUALL_NO_DECISION)
#undef SQUALL_NO_DECISION

  std::int64_t allocations_ = 0;
};

}  // namespace squall::components::coordinators_search
