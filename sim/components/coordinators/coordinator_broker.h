// A broker's coordinators and partitions. The caller plays the controller and the followers.
#pragma once

#include <fmt/format.h>

#include "broker/handlers/handler.h"
#include "broker/wiring/coordinators.h"
#include "sim/components/node/scripted_broker.h"

namespace squall::components::coordinators_search {

class Broker final : public ScriptedBroker, public broker::Coordinators {
 public:
  Broker(runtime::World& its_world, const broker::BrokerConfig& its_config)
      : ScriptedBroker{its_world, its_config, log_options(its_config.node_id)},
        Coordinators{world, config, status, applied, *this, lookup, nullptr} {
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
    follow(*published, *next, change, partitions.table());
    verifier.follow();
    published = next;
  }

  [[nodiscard]] bool awaits_full_metadata() const override { return has_stale_topics; }

  bool has_stale_topics = false;

 private:
  static log::LogManagerOptions log_options(NodeId id) {
    log::LogManagerOptions options;
    options.log_dirs = {fmt::format("/data{}", id)};
    return options;
  }

  using ScriptedBroker::ask;
  // Blocks have two ids, and every other request fails.
  Result<protocol::AllocateProducerIdsResponse> ask(const protocol::AllocateProducerIdsRequest&, Instant) override {
    if (++allocations_ % 2 == 0)
      return protocol::AllocateProducerIdsResponse{0, to_wire(protocol::ErrorCode::stale_broker_epoch), 0, 0};
    return protocol::AllocateProducerIdsResponse{0, 0, allocations_ - 1, 2};
  }
  bool confirms_leadership(const broker::Partition& partition, LeaderEpoch epoch, Instant) override {
    return partition.leads_in(epoch);
  }

  std::int64_t allocations_ = 0;
};

}  // namespace squall::components::coordinators_search
