#include "harness/serve/child_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "base/text.h"

namespace squall::scenarios {
namespace {

[[noreturn]] void guard_command_group(int lifeline, int write_end) {
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  if (setpgid(0, 0) != 0) _exit(1);
  close(write_end);
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (stream != lifeline) close(stream);
  }
  char byte = 0;
  while (read(lifeline, &byte, 1) < 0 && errno == EINTR) {
  }
  kill(0, SIGKILL);
  _exit(1);
}

std::vector<std::string> command_environment(std::span<const ServeVariable> variables) {
  std::vector<std::string> entries;
  for (const char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text{*entry};
    if (std::ranges::count(variables, text.substr(0, text.find('=')), &ServeVariable::first) == 0) entries.emplace_back(text);
  }
  for (const auto& [name, value] : variables) entries.push_back(fmt::format("{}={}", name, value));
  return entries;
}

std::vector<char*> null_terminated_pointers(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  pointers.reserve(strings.size() + 1);
  for (std::string& text : strings) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

std::expected<void, std::string> ChildCommand::prepare() {
  const auto failure = [] { return std::unexpected(fmt::format("cannot start a process: {}", std::strerror(errno))); };
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return failure();
  const runtime::UniqueFd read_end{ends[0]};
  lifeline_.reset(ends[1]);
  const pid_t guard = fork();
  if (guard < 0) return failure();
  if (guard == 0) guard_command_group(ends[0], ends[1]);
  guard_ = guard;
  setpgid(guard, guard);  // the group must exist before the command joins it, whichever process runs first
  return {};
}

std::expected<void, std::string> ChildCommand::start(std::vector<std::string> words, std::span<const ServeVariable> variables,
                                                     bool output_to_stderr) {
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  sigset_t defaults = none;
  for (const int signal : {SIGINT, SIGTERM, SIGPIPE}) sigaddset(&defaults, signal);
  posix_spawnattr_setsigdefault(&attributes, &defaults);
  posix_spawnattr_setpgroup(&attributes, guard_);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  // A background process group would be stopped by reading the terminal.
  if (isatty(STDIN_FILENO) == 1) posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  if (output_to_stderr) posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
  std::vector<std::string> environment = command_environment(variables);
  pid_t command = 0;
  const int error = posix_spawnp(&command, words.front().c_str(), &actions, &attributes, null_terminated_pointers(words).data(),
                                 null_terminated_pointers(environment).data());
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) return std::unexpected(fmt::format("cannot run {}: {}", shell_quoted(words.front()), std::strerror(error)));
  command_ = command;
  return {};
}

std::optional<int> ChildCommand::reap() {
  int status = 0;
  if (!running() || waitpid(command_, &status, WNOHANG) != command_) return std::nullopt;
  command_ = 0;
  return status;
}

// The command itself is signalled too if it has left the group, as `timeout` and `setsid` do.
void ChildCommand::signal_group(int signal) const {
  if (running() && getpgid(command_) != guard_) kill(getpgid(command_) == command_ ? -command_ : command_, signal);
  if (guard_ > 0) kill(-guard_, signal);
}

void ChildCommand::kill_group() {
  signal_group(SIGKILL);
  for (const pid_t child : {std::exchange(command_, 0), std::exchange(guard_, 0)}) {
    if (child > 0) waitpid(child, nullptr, 0);
  }
}

}  // namespace squall::scenarios
