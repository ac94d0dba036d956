#include "broker/node/node_status.h"

#include <utility>

namespace squall::broker {

NodeStatus::NodeStatus(runtime::World& world, std::function<void()> on_failure)
    : on_failure_{std::move(on_failure)}, start_waiters_{world}, failure_waiters_{world} {}

void NodeStatus::fail(std::string reason, ExitCode code) {
  if (!failure_) failure_ = StartError{code, std::move(reason)};
  failure_waiters_.wake_all();
  on_failure_();
}

std::unexpected<StartError> NodeStatus::start_aborted() const {
  return std::unexpected(failure_.value_or(StartError{ExitCode::not_admitted, "stopped before the node joined its cluster"}));
}

std::shared_ptr<void> NodeStatus::keep_alive() const {
  auto owner = owner_.lock();
  SQUALL_ASSERT(owner != nullptr, "fibers are started only while the node exists");
  return owner;
}

void NodeStatus::begin_start() {
  SQUALL_ASSERT(!starting_ && !started_, "a broker is started once");
  starting_ = true;
}

void NodeStatus::end_start(bool succeeded) {
  starting_ = false;
  started_ = succeeded;
  start_waiters_.wake_all();
}

void NodeStatus::wait_until_start_ended() {
  while (starting_) (void)start_waiters_.wait();
}

bool NodeStatus::request_stop() { return !std::exchange(stop_requested_, true); }

void NodeStatus::begin_stop() {
  SQUALL_ASSERT(stop_requested_ && !starting_, "a stop begins after the start has ended");
  stopping_ = true;
  stop_watchers_.notify();
}

void NodeStatus::end_stop() { failure_waiters_.wake_all(); }

std::optional<StartError> NodeStatus::wait_until_failed() {
  while (!failure_ && !stopping_) (void)failure_waiters_.wait();
  return failure_;
}

}  // namespace squall::broker
