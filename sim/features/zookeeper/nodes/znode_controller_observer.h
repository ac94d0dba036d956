// The decisions of one broker's ZooKeeper-mode controller (KIP-112, KIP-380, KIP-497, KIP-841).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "broker/zookeeper/controller/controller_observer.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"

namespace squall::scenarios {

class ZnodeControllerObserver final : public zookeeper::ControllerObserver {
 public:
  ZnodeControllerObserver(CheckList& checks, NodeId controller, std::function<bool()> is_checked)
      : checks_{checks}, controller_{controller}, is_checked_{std::move(is_checked)} {}
  virtual ~ZnodeControllerObserver() = default;
  ZnodeControllerObserver(const ZnodeControllerObserver&) = delete;
  ZnodeControllerObserver& operator=(const ZnodeControllerObserver&) = delete;

  // The controller's term, or its process, has ended.
  void reset() { term_ = {}; }

  void received(const zookeeper::WatchFired& event) override;
  void received(const zookeeper::AlterPartitionAsked& event) override;
  void received(const zookeeper::ControlledShutdownAsked& event) override;
  void stepped(const zookeeper::Cluster& cluster, const zookeeper::Effects& effects,
               zookeeper::ControllerActivity activity) override;

 private:
  // The id, the epoch and the number of offline replicas of each live broker.
  using BrokerStates = std::vector<std::tuple<NodeId, zookeeper::Zxid, std::size_t>>;
  struct Term {
    zookeeper::ControllerEpoch epoch{};
    // The requests without a response.
    std::map<zookeeper::AskTag, protocol::AlterPartitionRequest> isr_requests;
    std::map<zookeeper::AskTag, protocol::ControlledShutdownRequest> shutdown_requests;
    std::set<std::string> unread_paths;  // whose children have changed
    BrokerStates brokers;                // when the partitions were last checked
  };

  void check_write(const zookeeper::Cluster& cluster, const zookeeper::SetDataRequest& write) const;
  [[nodiscard]] bool was_requested(Uuid topic, std::int32_t index, const zookeeper::LeaderAndIsr& state) const;
  void check_response(const zookeeper::Cluster& cluster, const zookeeper::Answer& answer);
  void check_epochs(const zookeeper::Cluster& cluster, const protocol::AlterPartitionResponse& response) const;
  void check_control_requests(const zookeeper::Effects& effects);
  void check_idle(const zookeeper::Cluster& cluster);

  CheckList& checks_;
  Check partition_changes_{checks_, partition_changes_valid_check};
  Check controller_decisions_{checks_, controller_decisions_valid_check};
  Check server_messages_{checks_, server_messages_valid_check};
  NodeId controller_;
  std::function<bool()> is_checked_;
  Term term_;
};

}  // namespace squall::scenarios
