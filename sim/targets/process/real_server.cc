#include "sim/targets/process/real_server.h"

#include <fmt/format.h>

#include <csignal>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/deadline.h"
#include "sim/targets/process/reserved_port.h"

namespace squall::scenarios {
namespace {

constexpr Duration server_poll_interval = std::chrono::milliseconds{10};
constexpr std::size_t server_log_lines = 15;

}  // namespace

void RealServer::restart() {
  SQUALL_ASSERT(state_ == ProcessState::stopped, "a node runs one process");
  state_ = ProcessState::running;
  ++incarnation_;
  stop_requested_ = ready_ = false;
}

// A set-up command is left to finish, and then the server is not started.
void RealServer::request_stop() {
  if (state_ == ProcessState::stopped || std::exchange(stop_requested_, true)) return;
  if (child_ && runs_server_) child_->send(SIGTERM);
}

void RealServer::kill() {
  state_ = ProcessState::stopped;
  if (child_) child_->send(SIGKILL);
  cluster_.view.forget(index_);
}

void RealServer::pause() {
  if (state_ != ProcessState::running) return;
  state_ = ProcessState::paused;
  if (child_) child_->send(SIGSTOP);
}

void RealServer::resume() {
  if (state_ != ProcessState::paused) return;
  state_ = ProcessState::running;
  if (child_) child_->send(SIGCONT);
}

std::string RealServer::log_tail() const {
  const std::string lines = supervisor::last_lines_of(layout_.log_file(), server_log_lines);
  return lines.empty() ? "its log is empty" : "its log ends with:" + lines;
}

void RealServer::supervise() {
  while (true) {
    const bool is_due = state_ == ProcessState::running && supervised_ != incarnation_;
    if (is_due && (was_ever_ready_ || cluster_.may_boot(layout_))) {
      supervised_ = incarnation_;
      run_incarnation();
    } else {
      runtime::sleep_for(cluster_.world, server_poll_interval);
    }
  }
}

void RealServer::run_incarnation() {
  const auto steps = files_.prepare(cluster_.launcher);
  if (!steps) return cluster_.abort(fmt::format("{}: {}", layout_.name, steps.error()));
  for (const CommandLine& command : steps->setup) {
    const std::optional<supervisor::ExitStatus> status = run_command(command, false);
    if (!status || !is_current()) return;
    if (!status->succeeded()) return report_exit(*status);
  }
  files_.commands_succeeded();
  if (stop_requested_) return report_exit({});
  const std::optional<supervisor::ExitStatus> status = run_command(steps->server, true);
  if (status && is_current()) report_exit(*status);
}

std::optional<supervisor::ExitStatus> RealServer::run_command(const CommandLine& command, bool is_server) {
  auto child = supervisor::ChildProcess::start({.command = command,
                                                .directory = layout_.directory,
                                                .output = layout_.log_file(),
                                                .network_namespace = network_namespace_});
  if (!child) {
    cluster_.abort(fmt::format("{}: {}", layout_.name, child.error()));
    return std::nullopt;
  }
  supervisor::ChildProcess& process = child_.emplace(std::move(*child));
  runs_server_ = is_server;
  if (state_ == ProcessState::paused) process.send(SIGSTOP);
  cluster_.view.forget(index_);
  std::optional<supervisor::ExitStatus> status = process.exit_status();
  for (; !status; status = process.exit_status()) {
    if (is_server && !ready_ && is_current() && !stop_requested_ && cluster_.view.is_ready(index_)) {
      ready_ = was_ever_ready_ = true;
      start_failure_.clear();
      files_.became_ready();
      if (layout_.server != nullptr) cluster_.setup.processes.started_serving(index_);
    }
    runtime::sleep_for(cluster_.world, server_poll_interval);
  }
  child_.reset();
  cluster_.view.forget(index_);
  return status;
}

void RealServer::report_exit(const supervisor::ExitStatus& status) {
  ProcessListener& listener = cluster_.setup.processes;
  state_ = ProcessState::stopped;
  if (layout_.server != nullptr) listener.stopped_serving(index_);
  std::string reason = status.to_string();
  if (const std::string last = supervisor::last_lines_of(layout_.log_file(), 1); !last.empty()) {
    reason += "; its last log line is: " + last.substr(last.find_first_not_of("\n "));
  }
  if (is_crash_signal(status.signal) || cluster_.launcher.is_assertion_exit(status.code)) {
    if (was_ever_ready_) return cluster_.setup.on_violation("nothing_asserts", fmt::format("{} {}", layout_.name, reason));
    report_failed_start(status, reason);
  } else if (!stop_requested_ && ready_) {
    listener.fatal_error(index_, reason);
  } else if (!stop_requested_) {
    report_failed_start(status, reason);
  }
  listener.exited(index_);
}

// A later start may fail for a good reason, such as a ZooKeeper session that has not expired. The supervisor retries it.
void RealServer::report_failed_start(const supervisor::ExitStatus& status, const std::string& reason) {
  for (const std::uint16_t port : {layout_.client_port, layout_.quorum_port, layout_.election_port, layout_.metrics_port}) {
    if (network_namespace_ >= 0 || port == 0 || !is_loopback_port_taken(port)) continue;
    return cluster_.abort(
        fmt::format("{} cannot start, because another program listens on {}:{}; stop it, or run again to get "
                    "other ports",
                    layout_.name, layout_.host, port));
  }
  if (!was_ever_ready_) {
    return cluster_.abort(fmt::format("{} {} before it was ready; {}", layout_.name, status.to_string(), log_tail()));
  }
  start_failure_ = reason;
  const bool is_corrupt = cluster_.launcher.is_corrupt_metadata_exit(status.code);
  if (is_corrupt) files_.found_corrupt_metadata();
  cluster_.setup.processes.start_failed(index_, reason, is_corrupt);
}

}  // namespace squall::scenarios
