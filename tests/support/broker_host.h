// Hosts `run_node` on a simulated node. It needs no GoogleTest.
#pragma once

#include <functional>
#include <optional>

#include "broker/run_node.h"
#include "sim/world/node.h"

namespace squall::tests {

struct BrokerStatus {
  sim::Node* node = nullptr;
  broker::Broker* process = nullptr;  // null while none runs
  bool started = false;               // it serves clients, and is not stopping
};

class BrokerHost final : public broker::NodeHost {
 public:
  using Result = std::expected<void, broker::StartError>;

  explicit BrokerHost(BrokerStatus& status) : status_{status}, world_{status.node->world()} {
    status.node->set_stop_handler([this] { request_stop(); });
  }

  void wait_for_stop() override {
    waiter_ = world_.current_fiber();
    while (!is_stopping_) world_.park();
    waiter_.reset();
  }
  void request_stop() override {
    is_stopping_ = true;
    status_.started = false;
    if (waiter_) world_.unpark(*waiter_);
  }
  void attach(broker::Broker& broker) override { status_.process = &broker; }
  void detach() override { status_ = {.node = status_.node}; }
  Result before_start() override { return prepare ? prepare() : Result{}; }
  void started() override { status_.started = !is_stopping_; }
  void failed(const broker::StartError& error) override {
    if (on_failure) on_failure(error);
  }

  std::function<Result()> prepare;
  std::function<void(const broker::StartError&)> on_failure;

 private:
  BrokerStatus& status_;
  runtime::World& world_;
  std::optional<runtime::FiberId> waiter_;
  bool is_stopping_ = false;
};

}  // namespace squall::tests
