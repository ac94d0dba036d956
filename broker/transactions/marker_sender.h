// Writes the markers of prepared transactions to the leaders of their partitions, for all shards of a broker.
//
// Markers for one broker share a WriteTxnMarkers request. A marker is retried until it is committed, its topic is deleted, or
// its transaction is cancelled. When a leader changes, the marker goes to the new one without waiting for the old.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/control/broker_channel.h"
#include "broker/node/metadata_source.h"
#include "broker/node/node_status.h"
#include "broker/transactions/core/types.h"
#include "core/protocol/messages/write_txn_markers.h"
#include "core/runtime/gate.h"
#include "core/runtime/metrics.h"

namespace squall::broker {

// The coordinator of a transaction. Neither method may wait.
class MarkerOwner {
 public:
  // Nothing while it does not lead its partition of `__transaction_state`.
  [[nodiscard]] virtual std::optional<LeaderEpoch> coordinator_epoch() const = 0;
  virtual void markers_written(const std::string& id) = 0;

 protected:
  ~MarkerOwner() = default;
};

class MarkerSender {
 public:
  // Serves a request for this broker's own partitions. May wait.
  using WriteLocally = std::function<protocol::WriteTxnMarkersResponse(const protocol::WriteTxnMarkersRequest&)>;

  MarkerSender(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, const AppliedMetadata& applied,
               const MetadataSource& published, WriteLocally write_locally);

  // Never waits. `owner` is used until it is notified or calls `cancel`.
  void send(MarkerOwner& owner, const TransactionMarkers& markers);
  void cancel(const MarkerOwner& owner);
  // Call after the applied metadata has changed. Never waits.
  void route_all();
  // Waits for the sender's fibers.
  void stop();

 private:
  struct Target {
    std::string topic;
    std::int32_t partition = 0;
    NodeId routed_to = no_node;  // no_node: it waits for a leader or for the next retry
    std::uint32_t attempt = 0;
    bool done = false;
  };
  struct Job {
    std::uint64_t number = 0;
    MarkerOwner* owner = nullptr;  // null: finished or cancelled
    std::string id;
    protocol::WriteTxnMarkersRequest::WritableTxnMarker marker;  // without topics and coordinator epoch
    std::vector<Target> targets;
    std::size_t remaining = 0;
  };
  // One attempt to write one marker.
  struct Attempt {
    std::shared_ptr<Job> job;
    std::size_t index = 0;
    std::uint32_t number = 0;

    [[nodiscard]] Target& target() const { return job->targets[index]; }
    [[nodiscard]] bool is_current() const { return job->owner != nullptr && !target().done && target().attempt == number; }
  };
  struct Destination {
    std::vector<Attempt> queued;
    std::size_t fibers = 0;
    bool has_new_fiber = false;  // it has not taken the queue yet
  };

  void spawn(std::string_view name, std::move_only_function<void()> work);
  void route(const std::shared_ptr<Job>& job);
  void enqueue(NodeId broker, Attempt attempt);
  void drain(NodeId broker);
  [[nodiscard]] std::vector<Attempt> take_batch(Destination& destination, protocol::WriteTxnMarkersRequest& request);
  void settle(const std::vector<Attempt>& batch, const protocol::WriteTxnMarkersResponse& response);
  void finish_target(Job& job, Target& target);
  void finish_job(Job& job);
  void retry_later(const Attempt& attempt);
  void run_retries();

  runtime::World& world_;
  NodeId self_;
  Duration request_timeout_;
  const NodeStatus& status_;
  const AppliedMetadata& applied_;
  WriteLocally write_locally_;
  BrokerChannel channel_;
  runtime::Gauge& pending_;
  runtime::Counter& retries_;
  std::map<std::uint64_t, std::shared_ptr<Job>> jobs_;
  std::uint64_t last_job_ = 0;
  std::map<NodeId, Destination> destinations_;
  bool has_retry_fiber_ = false;
  bool has_failures_ = false;  // since the last round of retries
  runtime::WaitQueue stopping_;
  runtime::Gate gate_;
};

}  // namespace squall::broker
