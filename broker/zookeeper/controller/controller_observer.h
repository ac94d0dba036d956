// Receives the steps of a broker's ZooKeeper-mode controller, so that a test can check invariants at each decision.
// A broker has no observer in production. No method may wait or change the controller.
#pragma once

#include "broker/zookeeper/controller/cluster.h"
#include "broker/zookeeper/controller/effects.h"

namespace squall::zookeeper {

enum class ControllerActivity : std::uint8_t { standby, busy, idle };

class ControllerObserver {
 public:
  // Called before the step that handles the event.
  virtual void received(const WatchFired& event) = 0;
  virtual void received(const AlterPartitionAsked& event) = 0;
  virtual void received(const ControlledShutdownAsked& event) = 0;
  // `cluster` is the controller's state after the step. The effects have not been carried out yet.
  virtual void stepped(const Cluster& cluster, const Effects& effects, ControllerActivity activity) = 0;

 protected:
  ~ControllerObserver() = default;
};

}  // namespace squall::zookeeper
