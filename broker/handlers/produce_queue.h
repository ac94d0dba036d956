// One connection's Produce requests from their checks to their responses. It appends the staged batches of each partition as
// one group, and waits for replication (docs/internals/pipelining.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/network/request_pipeline.h"
#include "broker/partition/topic_lookup.h"
#include "core/log/partition/append_group.h"

namespace squall::broker {

class ControlPlane;
class NodeStatus;

using ProduceResult = protocol::ProduceResponse::PartitionProduceResponse;

void reject_batch(ProduceResult& result, protocol::ErrorCode code, std::string_view message = {});
[[nodiscard]] TopicNaming produce_topic_naming(std::int16_t version);

// An appended batch of acks=all. It watches its partition, and records its result as soon as that is known, so a later leader
// change or ISR shrink cannot fail it while its response waits for earlier batches.
class UnreplicatedBatch final : private WatchLink {
 public:
  struct Append {
    PartitionRef partition;
    ProduceResult* result = nullptr;
    std::uint64_t leadership = 0;
    Offset end;  // the high watermark must reach it
    LeaderEpoch epoch;
  };

  explicit UnreplicatedBatch(Append append);

  // Records the result if the partition knows it. Returns whether the batch has one.
  bool try_complete();
  void complete(protocol::ErrorCode outcome);
  void wake_on_completion(RequestPipeline& pipeline) { waiter_ = &pipeline; }

 private:
  void notified() override;

  Append append_;
  RequestPipeline* waiter_ = nullptr;
  bool is_complete_ = false;
};

struct PendingProduce {
  struct SequenceGap {
    PartitionRef partition;
    ProduceResult* result = nullptr;
    LeaderEpoch epoch;  // in which it was found
  };

  protocol::ProduceResponse response;
  std::int16_t version = 0;
  std::int16_t acks = 0;
  Duration timeout{};
  Instant executed_at{};
  DeferredRequests::Size size;
  std::size_t memory_bytes_max = 0;  // of all requests that have used this object
  std::deque<UnreplicatedBatch> unreplicated;
  std::size_t replicated = 0;  // the length of the prefix that `poll` has found complete
  std::vector<SequenceGap> gaps;
};

// State that the connections of a node share. Idle connections hold no request objects, because they are pooled here.
struct ProduceShared {
  NodeStatus& status;
  ControlPlane& control;
  std::vector<std::unique_ptr<PendingProduce>> free_requests{};
  std::size_t free_request_bytes = 0;
  std::vector<std::unique_ptr<log::AppendGroup>> free_groups{};
  std::size_t extra_fibers = 0;
};

class ProduceQueue final : public DeferredRequests {
 public:
  ProduceQueue(std::shared_ptr<ProduceShared> shared, RequestContext& context);

  // The response has one result without an error for each partition of `request`. Its batches are then staged or rejected.
  [[nodiscard]] PendingProduce& begin(const protocol::ProduceRequest& request, std::int16_t version);
  // A batch of the request that was begun last. `bytes` must stay valid until `execute`.
  void stage(PartitionRef partition, MutableBytes bytes, const log::TransactionRules& rules, ProduceResult& result);
  // A staged batch is the first of a transaction on its partition.
  [[nodiscard]] bool opens_transaction() const { return opens_transaction_; }

  [[nodiscard]] Size newest_size() const override { return requests_.back()->size; }
  Instant execute() override;
  [[nodiscard]] bool has_synced() const override { return has_synced_; }
  [[nodiscard]] State poll(Instant now) override;
  [[nodiscard]] Instant deadline() const override;
  [[nodiscard]] Disposition finish(protocol::Writer& response) override;

 private:
  struct StagedBatch {
    PartitionRef partition;
    MutableBytes bytes;
    log::TransactionRules rules;
    PendingProduce* request = nullptr;
    ProduceResult* result = nullptr;  // null once it is rejected before the append
    std::size_t position = 0;         // in the order of arrival
  };
  struct StopLink final : WatchLink {
    RequestPipeline* pipeline = nullptr;
    void notified() override { pipeline->wake(); }
  };

  [[nodiscard]] PendingProduce& oldest() const { return *requests_[first_]; }
  [[nodiscard]] std::size_t useful_fibers();
  void append_partitions(std::size_t& next);
  void append_recompressed(StagedBatch& batch, log::AppendGroup& group);
  void append(std::span<StagedBatch> batches, log::AppendGroup& group, MutableBytes replacement);
  void count_append(const StagedBatch& batch, const log::AppendInfo& appended);
  void confirm_gaps(PendingProduce& request);
  void hint_leaders(PendingProduce& request) const;
  void remove_oldest();

  std::shared_ptr<ProduceShared> shared_;
  runtime::World& world_;
  ConnectionMetrics& metrics_;
  const ConnectionInfo& connection_;
  RequestPipeline& pipeline_;
  std::vector<std::unique_ptr<PendingProduce>> requests_;  // from `first_` on
  std::size_t first_ = 0;
  std::size_t staged_requests_ = 0;
  std::vector<StagedBatch> staged_;
  StopLink stop_link_;
  bool opens_transaction_ = false;
  bool has_synced_ = false;
};

}  // namespace squall::broker
