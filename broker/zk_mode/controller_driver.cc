#include "broker/zk_mode/controller_driver.h"

#include <utility>

#include "core/runtime/cost.h"
#include "core/runtime/events.h"

namespace squall::broker {

using protocol::ErrorCode;

ControllerDriver::ControllerDriver(runtime::World& world, ControllerDriverOptions options)
    : world_{world},
      options_{std::move(options)},
      core_{options_.controller},
      news_{world},
      answered_{world},
      link_{world,
            {.node_id = options_.controller.node_id,
             .listener = options_.controller.listener,
             .life = options_.life,
             .on_znode = [this](zookeeper::ZnodeAnswered answer) { post(std::move(answer)); },
             .on_broker = [this](zookeeper::BrokerAnswered answer) { post(std::move(answer)); },
             .security = options_.security,
             .cluster_id = options_.cluster_id}} {}

ControllerDriver::~ControllerDriver() = default;

void ControllerDriver::start() {
  auto life = options_.life();
  if (life == nullptr) return;
  world_.spawn("znode-controller", [this, life = std::move(life)] { run(); });
}

void ControllerDriver::stop() {
  stopped_ = true;
  link_.stop();
  news_.tell();
  answered_.tell();
}

void ControllerDriver::opened(SessionRef session) { post(CoreLink::Opened{std::move(session)}); }

void ControllerDriver::post(Event event) {
  events_.push_back(std::move(event));
  news_.tell();
}

void ControllerDriver::run() {
  while (!stopped_) {
    const bool told = news_.wait_until(core_.next_deadline(), [this] { return stopped_ || !events_.empty(); });
    if (stopped_) return;
    Event event = zookeeper::Tick{};
    if (told) {
      event = std::move(events_.front());
      events_.pop_front();
    }
    if (std::holds_alternative<zookeeper::ZnodeAnswered>(event)) world_.charge(runtime::Cost::znode_answer, 1);
    if (stopped_) return;  // meanwhile
    carry_out(step(std::move(event)));
  }
}

zookeeper::Effects ControllerDriver::step(Event event) {
  zookeeper::ControllerObserver* const observer = options_.observer;
  if (observer == nullptr) return link_.step(core_, std::move(event));
  if (const auto* fired = std::get_if<zookeeper::WatchFired>(&event)) observer->received(*fired);
  if (const auto* asked = std::get_if<zookeeper::AlterPartitionAsked>(&event)) observer->received(*asked);
  if (const auto* asked = std::get_if<zookeeper::ControlledShutdownAsked>(&event)) observer->received(*asked);
  zookeeper::Effects effects = link_.step(core_, std::move(event));
  using enum zookeeper::ControllerActivity;
  observer->stepped(core_.cluster(), effects, !core_.is_active() ? standby : core_.is_idle() ? idle : busy);
  return effects;
}

void ControllerDriver::carry_out(zookeeper::Effects effects) {
  for (const zookeeper::PhaseReached& phase : effects.phases) tell(phase);
  for (zookeeper::Answer& answer : effects.answers) {
    const auto waiting = asks_.find(answer.tag);
    if (waiting != asks_.end()) waiting->second = std::move(answer);
  }
  if (!effects.answers.empty()) answered_.tell();
  for (const zookeeper::BrokerGone& gone : effects.gone) link_.drop(gone);
  for (zookeeper::ControlRequest& request : effects.controls) link_.send(std::move(request), core_.cluster().brokers);
  for (const zookeeper::ZnodeAsk& ask : effects.znodes) link_.send(ask);
}

void ControllerDriver::tell(const zookeeper::PhaseReached& phase) {
  const std::int64_t epoch = phase.epoch.value();
  if (phase.phase == zookeeper::Phase::elected) {
    world_.metrics().counter("squall_controller_elections_total").add();
    world_.emit(runtime::EventName::controller_elected, {{"epoch", epoch}});
  }
  world_.emit(runtime::EventName::controller_phase, {{"phase", zookeeper::to_string(phase.phase)},
                                                     {"epoch", epoch},
                                                     {"partitions", static_cast<std::int64_t>(phase.partitions)}});
  if (phase.phase == zookeeper::Phase::resigned) link_.drop_brokers();
}

// ---- asking ----

template <class Asked, class Request>
ControllerResult<typename Request::Response> ControllerDriver::wait_for(const Request& request, Instant deadline) {
  const zookeeper::AskTag tag = next_ask_;
  ++next_ask_;
  // Forgotten however the wait ends.
  struct Waiting {
    decltype(asks_)& asks;
    zookeeper::AskTag tag;
    ~Waiting() { asks.erase(tag); }
  };
  asks_.emplace(tag, std::nullopt);
  const Waiting waiting{asks_, tag};
  post(Asked{tag, request});
  const auto& answer = asks_.at(tag);
  if (!answered_.wait_until(deadline, [&] { return stopped_ || answer.has_value(); })) {
    return std::unexpected(ErrorCode::request_timed_out);
  }
  if (!answer) return std::unexpected(ErrorCode::not_controller);
  auto response = std::get<typename Request::Response>(answer->response);
  if (response.error_code == protocol::to_wire(ErrorCode::not_controller)) return std::unexpected(ErrorCode::not_controller);
  return response;
}

ControllerResult<protocol::AlterPartitionResponse> ControllerDriver::ask(const protocol::AlterPartitionRequest& request,
                                                                         Instant deadline) {
  return wait_for<zookeeper::AlterPartitionAsked>(request, deadline);
}
ControllerResult<protocol::ControlledShutdownResponse> ControllerDriver::ask(const protocol::ControlledShutdownRequest& request,
                                                                             Instant deadline) {
  return wait_for<zookeeper::ControlledShutdownAsked>(request, deadline);
}
ControllerResult<protocol::ElectLeadersResponse> ControllerDriver::ask(const protocol::ElectLeadersRequest& request,
                                                                       Instant deadline) {
  return wait_for<zookeeper::ElectLeadersAsked>(request, deadline);
}
ControllerResult<protocol::AlterPartitionReassignmentsResponse> ControllerDriver::ask(
    const protocol::AlterPartitionReassignmentsRequest& request, Instant deadline) {
  return wait_for<zookeeper::AlterReassignmentsAsked>(request, deadline);
}
ControllerResult<protocol::ListPartitionReassignmentsResponse> ControllerDriver::ask(
    const protocol::ListPartitionReassignmentsRequest& request, Instant deadline) {
  return wait_for<zookeeper::ListReassignmentsAsked>(request, deadline);
}

}  // namespace squall::broker
