// One program of an application with its network, environment and output: a replica's command, or a command beside it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "sim/engine/cluster.h"
#include "sim/features/applications/network/application_network.h"
#include "sim/features/applications/programs/output_log.h"
#include "sim/programs/host.h"
#include "sim/programs/stacks.h"

namespace squall::scenarios {

class RunDriver;

// The parts of a run that all its programs use.
struct ProgramSite {
  Cluster& cluster;
  supervisor::Host& host;
  ApplicationNetwork& network;
  OutputLog& output;
  std::function<void(const ProgramProblem&)> on_problem;
  std::function<void(LanguageError)> on_start_error;  // ends the run
};

struct ProgramSlot {
  std::size_t application = 0;  // in the plan
  std::size_t replica = 0;      // from 0
  NodeIndex node = 0;
};

// Each may be empty. Only a replica's command has `on_moment`.
struct ProgramCallbacks {
  std::function<void(supervisor::Exit)> on_exit{};
  std::function<void(supervisor::OutputStream, std::string_view)> on_output{};
  OutputLog::LineObserver on_line{};
  std::function<void(std::string_view path)> on_write{};
  std::function<bool(const RequestMoment&)> on_moment{};
};

class HostedProgram final : private supervisor::ProgramListener {
 public:
  // `name` labels its output and selects its random streams.
  HostedProgram(ProgramSite& site, ProgramSlot slot, std::string name, ProgramCallbacks callbacks);

  // Empty after `ProgramSite::on_start_error`, which names the application's `key`.
  std::optional<supervisor::Launch> start(std::string_view key, const CommandWords& command, const Variables& env);
  // Does nothing if it is not running. There is no `on_exit`.
  void kill();
  void empty_scratch_folder();
  void replace_pod() { network_->replace_pod(); }
  // For a probe, whose connection does not cross the network. `on_bytes` gets an empty view when the program closes it.
  [[nodiscard]] std::optional<supervisor::ConnectionId> connect_locally(std::uint16_t port,
                                                                        std::function<void(ByteView)> on_bytes);
  void close_local(supervisor::ConnectionId connection);
  // Advances the run, and may end the program.
  [[nodiscard]] std::vector<supervisor::ThreadStack> take_stacks(RunDriver& driver);
  // These two are for a run in virtual time that has stopped for good. The run notices nothing that the program does
  // afterwards.
  [[nodiscard]] std::vector<supervisor::ThreadStack> take_stacks_in_private();
  // `debug` gets the ids of the program's stopped processes, parents first.
  void lend_to_debugger(const std::function<void(const std::vector<int>&)>& debug);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_running() const { return is_running_; }
  [[nodiscard]] bool is_listening() { return network_->is_listening(); }
  [[nodiscard]] supervisor::Program& process() { return *program_; }
  // They also apply to later starts.
  [[nodiscard]] supervisor::ThreadFaults& thread_faults() { return thread_faults_; }
  // For a finding: the last output since its last start, and its last problem.
  [[nodiscard]] std::string evidence() const;

 private:
  void output(supervisor::OutputStream stream, std::string_view text) override;
  void exited(supervisor::Exit exit) override;
  void problem(const supervisor::Problem& problem) override;
  void wrote_file(std::string_view path) override;
  void listening(std::uint16_t port, bool is_on) override {
    if (!private_timer_) network_->listening(port, is_on);
  }
  void connecting(supervisor::ConnectionId connection, supervisor::Address to) override {
    if (!private_timer_) network_->connecting(connection, to);
  }
  void received(supervisor::ConnectionId connection, ByteView bytes) override {
    if (!private_timer_ && !pass_to_local(connection, bytes)) network_->received(connection, bytes);
  }
  void input_ended(supervisor::ConnectionId connection) override {
    if (!private_timer_ && !pass_to_local(connection, {})) network_->input_ended(connection);
  }
  void closed(supervisor::ConnectionId connection) override {
    if (!private_timer_ && !pass_to_local(connection, {})) network_->closed(connection);
  }

  // `wait` lets the program run until it has printed its stacks.
  [[nodiscard]] std::vector<supervisor::ThreadStack> collect_stacks(const std::function<void()>& wait);
  // Returns false unless the connection is from `connect_locally`.
  bool pass_to_local(supervisor::ConnectionId connection, ByteView bytes);
  void note_end();
  [[nodiscard]] std::string scratch_folder() const;

  ProgramSite& site_;
  ProgramSlot slot_;
  const ApplicationSpec& spec_;
  std::string name_;
  ProgramCallbacks callbacks_;
  supervisor::ThreadFaults thread_faults_;
  std::unique_ptr<supervisor::Timer> private_timer_;  // set once the program has left the run's clock
  std::unique_ptr<supervisor::Program> program_;
  std::unique_ptr<ProgramNetwork> network_;
  std::map<supervisor::ConnectionId, std::function<void(ByteView)>> local_connections_;
  std::uint64_t starts_ = 0;
  Instant started_at_{};
  bool is_running_ = false;
  std::string last_problem_;
  std::optional<std::string> stack_dump_;  // takes the output while it is set
};

// Replaces each ${NAME} for which `find` returns a value. Other text stays, so that a shell can expand its own variables.
[[nodiscard]] std::string substitute_variables(std::string_view text,
                                               const std::function<std::optional<std::string>(const std::string&)>& find);
[[nodiscard]] inline bool is_clean_exit(supervisor::Exit exit) { return exit.code == 0 && exit.signal == 0; }
// Such as "exited with code 3".
[[nodiscard]] std::string program_exit_text(supervisor::Exit exit);

}  // namespace squall::scenarios
