#include "tests/harness/targets/in_process_target.h"

#include <algorithm>
#include <utility>

#include "broker/broker.h"
#include "core/base/assert.h"
#include "core/runtime/deadline.h"

namespace squall::scenarios {
namespace {

constexpr Duration poll_interval = std::chrono::milliseconds{5};

}  // namespace

InProcessTarget::InProcessTarget(runtime::World& world, std::string log_directory)
    : world_{world}, log_directory_{std::move(log_directory)} {
  const auto listener = world.listen({"127.0.0.1", 0});
  SQUALL_ASSERT(listener.has_value(), "a loopback port is free");
  endpoint_ = (*listener)->local();
  (*listener)->close();
  view_.watch_server(0, NodeId{1}, endpoint_, std::nullopt);
}

void InProcessTarget::shut_down() {
  view_.stop();
  for (const runtime::FiberId timer : timers_) world_.cancel(timer);
  for (NodeIndex node = 0; node < processes_.size(); ++node) request_stop(node);
  while (std::ranges::any_of(processes_, &Process::running)) runtime::sleep_for(world_, poll_interval);
  for (const runtime::FiberId timer : timers_) world_.cancel(timer);
}

void InProcessTarget::after(Duration delay, std::move_only_function<void()> callback) {
  timers_.push_back(world_.spawn("timer", [&world = world_, delay, callback = std::move(callback)]() mutable {
    runtime::sleep_for(world, delay);
    callback();
  }));
}

RunOutcome InProcessTarget::run_until(Instant limit, const std::function<bool()>& done) {
  while (!stopped_ && now() < limit && !(done && done())) runtime::sleep_for(world_, poll_interval);
  return RunOutcome::returned;
}

NodeIndex InProcessTarget::add_node(const NodeSpec& spec) {
  SQUALL_ASSERT(spec.role == NodeRole::client || processes_.empty(), "this target runs a single broker");
  processes_.emplace_back();
  return static_cast<NodeIndex>(processes_.size() - 1);
}

void InProcessTarget::run_broker(NodeIndex node) {
  if (before_broker_restart && incarnation(node) > 1) before_broker_restart();
  ProcessListener& listener = setup_->processes;
  broker::ConfigValues values = listener.launching(node).config->given();
  values["listeners"] = "PLAINTEXT://127.0.0.1:" + std::to_string(endpoint_.port);
  values["log.dirs"] = log_directory_;
  broker::Broker broker{world_, broker::broker_config_from(values)->config};
  bool stopped = false;
  processes_[node].on_stop = [&] {
    broker.stop();
    stopped = true;
  };
  if (const auto started = broker.start()) {
    listener.started_serving(node);
  } else {
    listener.start_failed(node, started.error().message, false);
    request_stop(node);
  }
  while (!stopped) runtime::sleep_for(world_, poll_interval);
  listener.stopped_serving(node);
  listener.exited(node);
}

void InProcessTarget::start_server(NodeIndex node) {
  processes_[node].main = [this, node](runtime::World&) { run_broker(node); };
  restart(node);
}

void InProcessTarget::start_client(NodeIndex node, std::string_view, std::function<void(runtime::World&)> main,
                                   std::function<void()> on_stop) {
  processes_[node].main = std::move(main);
  processes_[node].on_stop = std::move(on_stop);
  restart(node);
}

void InProcessTarget::restart(NodeIndex node) {
  Process& process = processes_[node];
  process.running = true;
  process.stopping = false;
  ++process.starts;
  process.fiber = world_.spawn("process", [this, &process] {
    try {
      process.main(world_);
    } catch (const runtime::FiberCancelled&) {
      // `request_stop` cancelled it.
    }
    process.running = false;
  });
}

void InProcessTarget::request_stop(NodeIndex node) {
  Process& process = processes_[node];
  if (!process.running || std::exchange(process.stopping, true)) return;
  if (process.on_stop) {
    world_.spawn("stop", process.on_stop);
  } else {
    world_.cancel(process.fiber);
  }
}

}  // namespace squall::scenarios
