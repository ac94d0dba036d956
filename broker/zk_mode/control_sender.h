// What the controller of this node has to tell one broker, in one of its lives: one request after the other, each again until
// it is answered.
//
// Dropping the last handle ends it: what is still queued is not sent any more. Never waits for that.
#pragma once

#include <functional>
#include <memory>

#include "broker/zookeeper/controller/effects.h"
#include "core/client/connection.h"
#include "core/runtime/gate.h"
#include "core/runtime/world.h"

namespace squall::broker {

class ControlSender {
 public:
  using OnAnswer = std::function<void(zookeeper::BrokerAnswered)>;  // must not wait

  // `life` is held until its fiber has ended.
  ControlSender(runtime::World& world, std::shared_ptr<void> life, runtime::Endpoint broker, client::ConnectionOptions options,
                OnAnswer on_answer);
  ~ControlSender();
  ControlSender(const ControlSender&) = delete;
  ControlSender& operator=(const ControlSender&) = delete;

  void send(zookeeper::ControlRequest request);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace squall::broker
