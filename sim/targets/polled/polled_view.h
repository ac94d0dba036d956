// The view of a cluster of real processes, built from requests that any client may send: Metadata and DescribeConfigs to
// brokers, DescribeQuorum to controllers, and `srvr` to ZooKeeper servers. It works for Squall and for Apache Kafka.
//
// Each address has its own fiber, so a dead, paused or isolated node delays nothing else. The view lags the cluster by about
// one polling interval. It does not know eligible leader replicas, broker epochs or reassignments in progress.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/runtime/task.h"
#include "core/runtime/world.h"
#include "sim/model/cluster_view.h"

namespace squall::client {
class Connection;
class Security;
}  // namespace squall::client

namespace squall::scenarios {

class MergedMetadata;

class PolledView final : public ClusterView {
 public:
  explicit PolledView(runtime::World& world);
  // For a world that exists only once the first node is watched.
  explicit PolledView(std::function<runtime::World&()> world);
  // Waits, unless `stop` was called.
  ~PolledView() override;
  PolledView(const PolledView&) = delete;
  PolledView(PolledView&&) = delete;
  PolledView& operator=(const PolledView&) = delete;
  PolledView& operator=(PolledView&&) = delete;

  using Credentials = std::function<std::shared_ptr<client::Security>(runtime::World&)>;
  // For a secured cluster, before the first node is watched.
  void log_in_with(Credentials credentials) { credentials_ = std::move(credentials); }
  // During a migration, the quorum has a leader before it is the controller.
  void set_zookeeper_decides(bool decides) { zookeeper_decides_ = decides; }
  // Starts to poll a node, whether or not it runs. Network faults must not block these addresses.
  void watch_server(NodeIndex node, NodeId id, std::optional<runtime::Endpoint> broker,
                    std::optional<runtime::Endpoint> controller);
  void watch_zookeeper(NodeIndex node, runtime::Endpoint address);
  // Call it with the output of a server that logs its state changes, as Apache Kafka does. The view then polls that server less
  // often while it is silent.
  void logged(NodeIndex node, std::string_view text);
  // Call it when the node's process starts or exits.
  void forget(NodeIndex node);
  // Forgets the node, and ends its polling without a wait. A machine without power would never close the connections.
  void unwatch(NodeIndex node);
  // Ends the polling, and waits for the fibers. The view keeps its last state.
  void stop();

  // Whether the node's current process has started: a broker is unfenced, a controller responds, a ZooKeeper server serves.
  [[nodiscard]] bool is_ready(NodeIndex node) const;

  [[nodiscard]] NodeId active_controller() const override;
  [[nodiscard]] std::vector<VoterView> voters() const override;
  [[nodiscard]] QuorumView polled_quorum() const override { return quorum_; }
  [[nodiscard]] Offset metadata_end() const override;
  [[nodiscard]] std::optional<PartitionView> partition(std::string_view topic, std::int32_t index) const override;
  [[nodiscard]] std::shared_ptr<const raft::MetadataImage> polled_image() const override;
  [[nodiscard]] std::optional<std::int64_t> polled_min_isr() const override { return min_isr_; }
  [[nodiscard]] ZooKeeperView polled_zookeeper(NodeIndex node) const override;

 private:
  struct Pace {
    Instant full_until = end_of_time;
    Instant last_request{};

    [[nodiscard]] bool take_turn(Instant now, Duration idle_interval);
  };
  struct Node {
    NodeId id = no_node;
    bool is_broker = false;
    bool ready = false;
    LeaderEpoch leads_quorum_in = no_epoch;
    ZooKeeperView zookeeper;
    std::optional<std::int64_t> min_isr;
    Instant next_min_isr_poll{};
    Pace metadata_pace;
    Pace quorum_pace;
  };

  // Calls `request` once per interval with an open connection, and `disconnected` when there is none. `request` returns false
  // if it got no response.
  void poll(const runtime::Endpoint& address, const std::function<bool(client::Connection&)>& request,
            const std::function<void()>& disconnected);
  [[nodiscard]] bool request_metadata(Node& node, client::Connection& connection);
  [[nodiscard]] bool request_min_isr(Node& node, client::Connection& connection);
  [[nodiscard]] bool request_quorum(Node& node, client::Connection& connection);

  std::function<runtime::World&()> world_;
  Credentials credentials_;
  std::unique_ptr<MergedMetadata> metadata_;
  std::map<NodeIndex, Node> nodes_;
  std::optional<std::int64_t> min_isr_;
  bool has_quorum_ = false;
  bool zookeeper_decides_ = false;
  QuorumView quorum_;
  std::vector<VoterView> voters_;  // as reported with `quorum_`
  Offset voters_changed_below_{0};
  LeaderEpoch quorum_epoch_ = no_epoch;  // the highest in which a leader has responded
  std::size_t partitions_ = 0;           // in the last Metadata response
  std::multimap<NodeIndex, runtime::Task<void>> tasks_;
};

}  // namespace squall::scenarios
