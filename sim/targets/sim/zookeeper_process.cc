#include "sim/targets/sim/zookeeper_process.h"

#include "broker/zookeeper/node.h"
#include "core/base/assert.h"
#include "sim/features/zookeeper/nodes/zab_observer.h"
#include "sim/scenario/plan/ensemble_config.h"

namespace squall::scenarios {
namespace {

ZooKeeperStatus::Role zookeeper_role(zookeeper::Node::Role role) {
  if (role == zookeeper::Node::Role::looking) return ZooKeeperStatus::Role::looking;
  return role == zookeeper::Node::Role::leading ? ZooKeeperStatus::Role::leading : ZooKeeperStatus::Role::following;
}

class ZooKeeperProcess final : public ZooKeeperInspector {
 public:
  ZooKeeperProcess(SimulatedZooKeeper& server, runtime::World& world, const zookeeper::NodeConfig& config)
      : server_{server}, world_{world}, zookeeper_{world, config, server.observer} {
    if (server_.observer != nullptr) server_.observer->process_started(config.data_dir);
    server_.inspector = this;
  }
  ~ZooKeeperProcess() override { server_.inspector = nullptr; }
  ZooKeeperProcess(const ZooKeeperProcess&) = delete;
  ZooKeeperProcess& operator=(const ZooKeeperProcess&) = delete;

  void serve(sim::Node& node, ProcessListener& listener) {
    main_ = world_.current_fiber();
    node.set_stop_handler([this] {
      stop_requested_ = true;
      zookeeper_.stop();
      stopped_ = true;
      world_.unpark(main_);
    });
    const auto started = zookeeper_.start();
    if (!started && !stop_requested_) {
      listener.start_failed(node.index(), started.error().message, false);
      return zookeeper_.stop();
    }
    const auto error = zookeeper_.wait_until_failed();
    if (!error || stop_requested_) {
      while (!stopped_) world_.park();
      return;
    }
    listener.fatal_error(node.index(), error->message);
    zookeeper_.stop();
  }

  [[nodiscard]] ZooKeeperStatus status() const override {
    const zookeeper::Node::Standing known = zookeeper_.standing();
    return {.role = zookeeper_role(known.role),
            .serves = known.serves,
            .leader = known.leader.value(),
            .epoch = known.epoch.value(),
            .applied = known.applied,
            .sessions = known.sessions,
            .connections = known.connections,
            .znodes = known.znodes};
  }
  [[nodiscard]] std::uint32_t digest() const override { return zookeeper_.digest(); }

 private:
  SimulatedZooKeeper& server_;
  runtime::World& world_;
  runtime::FiberId main_;
  bool stop_requested_ = false;
  bool stopped_ = false;
  zookeeper::Node zookeeper_;
};

}  // namespace

void run_zookeeper_process(const TargetSetup& setup, SimulatedZooKeeper& server, sim::Node& node, runtime::World& world) {
  const auto config = ensemble_config(setup.scenario, setup.plan, server.id);
  SQUALL_ASSERT(config.has_value(), "the configuration is validated before a server is started");
  ZooKeeperProcess{server, world, *config}.serve(node, setup.processes);
}

}  // namespace squall::scenarios
