// Where a node is between start and stop, and whether it has failed. Any subsystem may read it or report a fatal error; only
// the composition root advances it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "broker/node/fetch_watch.h"
#include "broker/node/start_error.h"
#include "core/runtime/wait_queue.h"

namespace squall::broker {

class NodeStatus {
 public:
  // `on_failure` runs after each call of `fail`, and must not wait.
  NodeStatus(runtime::World& world, std::function<void()> on_failure);

  [[nodiscard]] bool is_starting() const { return starting_; }
  // The start succeeded. Stays true during the stop.
  [[nodiscard]] bool has_started() const { return started_; }
  // True from the stop request on, including the controlled shutdown.
  [[nodiscard]] bool is_stop_requested() const { return stop_requested_; }
  // True after the controlled shutdown: long polls and background fibers must end.
  [[nodiscard]] bool is_stopping() const { return stopping_; }
  // Notified when `is_stopping` becomes true.
  [[nodiscard]] WatchList& stop_watchers() { return stop_watchers_; }

  // Reports a fatal error and aborts a start in progress. The first error is kept.
  void fail(std::string reason, ExitCode code = ExitCode::storage_failed);
  [[nodiscard]] const std::optional<StartError>& failure() const { return failure_; }
  // The result of a start that a failure or a stop request interrupted.
  [[nodiscard]] std::unexpected<StartError> start_aborted() const;

  // Keeps all subsystems alive. Every fiber holds one, because a crashed node unwinds its fibers in any order.
  [[nodiscard]] std::shared_ptr<void> keep_alive() const;

  // ---- for the composition root ----
  void set_owner(std::weak_ptr<void> owner) { owner_ = std::move(owner); }
  void begin_start();
  void end_start(bool succeeded);
  void wait_until_start_ended();
  // False if a stop was already requested.
  [[nodiscard]] bool request_stop();
  void begin_stop();
  void end_stop();
  // Waits for a failure, or returns nothing when the node stops without one.
  [[nodiscard]] std::optional<StartError> wait_until_failed();

 private:
  std::function<void()> on_failure_;
  std::weak_ptr<void> owner_;
  bool starting_ = false;
  bool started_ = false;
  bool stop_requested_ = false;
  bool stopping_ = false;
  std::optional<StartError> failure_;
  WatchList stop_watchers_;
  runtime::WaitQueue start_waiters_;
  runtime::WaitQueue failure_waiters_;
};

}  // namespace squall::broker
