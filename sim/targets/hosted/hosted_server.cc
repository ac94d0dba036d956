#include "sim/targets/hosted/hosted_server.h"

#include <fmt/format.h>

#include <csignal>
#include <memory>

#include "core/base/text.h"
#include "core/runtime/deadline.h"
#include "core/runtime/stack_change.h"
#include "sim/programs/stacks.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/targets/hosted/server_tls.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {

HostedServer::HostedServer(const HostedCluster& cluster, sim::Node& machine, const NodeLayout& layout, const Launcher& launcher)
    : cluster_{cluster},
      machine_{machine},
      layout_{layout},
      next_launcher_{&launcher},
      files_{cluster.setup, cluster.layout, machine.index(), layout, cluster.host.outer_path("")} {}

bool HostedServer::is_starting() const {
  return machine_.state() == sim::NodeState::running ? !ready_ && !stop_requested_ : !start_failure_.empty();
}

bool HostedServer::request_thread_dump() {
  const std::vector<int> ids = server_process_ != nullptr ? server_process_->process_ids() : std::vector<int>{};
  if (ids.empty() || machine_.state() != sim::NodeState::running ||
      supervisor::runtime_of(ids.front()) != supervisor::LanguageRuntime::java)
    return false;
  thread_faults_.clear();
  server_process_->signal_process(ids.front(), SIGQUIT);
  return true;
}

void HostedServer::run_process() {
  stop_requested_ = ready_ = false;
  trial_.process_started(machine_.simulation().now(), machine_.simulation().ledger(), launcher_ != next_launcher_);
  launcher_ = next_launcher_;
  // Polls at the full rate would be most of the requests of a long run.
  const Plan& plan = cluster_.setup.plan;
  const bool paces_polls = launcher_->is_apache_kafka() && plan.applications.empty() && has_episodes(plan.faults);
  const auto on_output = [this, paces_polls](std::string_view text) {
    log_.append(text);
    if (paces_polls) cluster_.view.logged(machine_.index(), text);
  };
  NodeProgram program{machine_, cluster_.host, on_output, &cluster_.inbound};
  bool runs_server = false;
  // A set-up command is left to finish, and then the server is not started.
  machine_.set_stop_handler([&] {
    stop_requested_ = true;
    if (runs_server) program.process().signal(SIGTERM);
  });

  if (const Duration wait = earliest_start_ - machine_.simulation().now(); wait > Duration{})
    runtime::sleep_for(machine_.world(), wait);
  auto steps = files_.prepare(*launcher_);
  if (steps) steps = cluster_.log_levels.apply(*steps, *launcher_, cluster_.host.outer_path(layout_.directory));
  if (!steps) return cluster_.abort(fmt::format("{}: {}", layout_.name, steps.error()));
  if (ServerTls* const tls = cluster_.inbound.tls) {
    if (const auto installed = tls->install(machine_, layout_, program); !installed) return cluster_.abort(installed.error());
  }
  log_.begin_process(cluster_.host.outer_path(layout_.log_file()));
  for (const CommandLine& command : steps->setup) {
    const auto status = run_command(program, command);
    if (!status) return;
    if (!status->succeeded()) return report_exit(*status);
  }
  files_.commands_succeeded();
  if (stop_requested_) return report_exit({});

  runs_server = true;
  disks_.load();
  watch_node(cluster_.view, machine_.index(), layout_, plan);
  server_process_ = &program.process();
  const auto unwatch = [this](PolledView* view) {
    view->unwatch(machine_.index());
    server_process_ = nullptr;
  };
  const std::unique_ptr<PolledView, decltype(unwatch)> watching{&cluster_.view, unwatch};  // a crash unwinds this fiber
  watch_readiness(program);
  if (const auto status = run_command(program, steps->server, &disks_)) report_exit(*status);
}

std::optional<supervisor::ExitStatus> HostedServer::run_command(NodeProgram& program, const CommandLine& command,
                                                                supervisor::Storage* storage) {
  const auto exit =
      program.run({.command = adapt_java_command(cluster_.java, *launcher_, command),
                   .directory = layout_.directory,
                   .variables = {{"TZ", "UTC"},
#if defined(SQUALL_ASAN)
                                 // The leak check needs ptrace, so it would fail each exit of this build's broker.
                                 {"LSAN_OPTIONS", "detect_leaks=0"}
#endif
                   },
                   .seed = machine_.simulation().fork_random(fmt::format("{} command {}", layout_.name, ++commands_)).next(),
                   .storage = storage,
                   .thread_faults = &thread_faults_});
  if (exit) return supervisor::ExitStatus{exit->code, exit->signal};
  cluster_.abort(fmt::format("{} cannot run in virtual time: {}", layout_.name, exit.error()));
  return std::nullopt;
}

void HostedServer::watch_readiness(NodeProgram& program) {
  if (stop_requested_) return;
  if (!cluster_.view.is_ready(machine_.index())) {
    return program.after(std::chrono::milliseconds{10}, [this, &program] { watch_readiness(program); });
  }
  ready_ = was_ever_ready_ = true;
  start_failure_.clear();
  files_.became_ready();
  if (layout_.server != nullptr) cluster_.setup.processes.started_serving(machine_.index());
}

void HostedServer::report_exit(const supervisor::ExitStatus& status) {
  constexpr std::size_t lines_of_first_failure = 15;
  ProcessListener& listener = cluster_.setup.processes;
  const NodeIndex node = machine_.index();
  if (layout_.server != nullptr) listener.stopped_serving(node);
  const std::string reason = log_.exit_reason(status.to_string());
  if (!was_ever_ready_ && !stop_requested_ && machine_.simulation().ledger().injected() == 0) {
    if (cluster_.observer.first_start_failed()) return;
    return cluster_.abort(fmt::format("{} {}; its log ends with:{}", layout_.name,
                                      printable(log_.exit_reason(status.to_string() + " before it was ready")),
                                      log_.last_lines(lines_of_first_failure)));
  }
  if (is_crash_signal(status.signal) || launcher_->is_assertion_exit(status.code)) {
    return cluster_.setup.on_violation("nothing_asserts", fmt::format("{} {}", layout_.name, reason));
  }
  if (trial_.process_exited(machine_.simulation().now(), machine_.simulation().ledger(),
                            !stop_requested_ && !launcher_->is_corrupt_metadata_exit(status.code))) {
    return cluster_.setup.on_violation("steps_finish",
                                       fmt::format("{} cannot start with {}: it {}", layout_.name, launcher_->label(), reason));
  }
  // A JVM reports SIGTERM in its exit code. A stop may abort a start in any way.
  const bool stopped_cleanly = status.succeeded() || status.signal == SIGTERM || status.code == 128 + SIGTERM;
  if (stop_requested_ && ready_ && !stopped_cleanly)
    cluster_.observer.exited_by_itself(node, "failed in its controlled shutdown: it " + reason, true);
  if (!stop_requested_) cluster_.observer.exited_by_itself(node, reason, ready_);
  if (!stop_requested_ && ready_) {
    listener.fatal_error(node, reason);
  } else if (!stop_requested_) {
    start_failure_ = reason;
    // A JVM starts in no virtual time, so a crash loop would cost several times the CPU time that it does on a real machine.
    if (launcher_->is_apache_kafka()) earliest_start_ = machine_.simulation().now() + std::chrono::seconds{3};
    const bool is_corrupt = launcher_->is_corrupt_metadata_exit(status.code);
    if (is_corrupt) files_.found_corrupt_metadata();
    listener.start_failed(node, reason, is_corrupt);
  }
  listener.exited(node);
}

}  // namespace squall::scenarios
