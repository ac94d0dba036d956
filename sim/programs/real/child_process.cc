#include "sim/programs/real/child_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <grp.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "core/base/text.h"
#include "sim/programs/real/keeper.h"

namespace squall::supervisor {
namespace {

constexpr std::streamoff log_tail_bytes = 16'384;

// Prepared before the fork, because the child may not allocate.
struct ExecArguments {
  const char* program = nullptr;
  std::vector<char*> command;
  std::vector<char*> environment;
  int input = -1;
  int output = -1;
  int keeper_socket = -1;
  pid_t parent = 0;
};

// Returns only on failure, with errno set.
void exec_in_child(const ChildOptions& options, const ExecArguments& arguments) {
  const pid_t parent = options.has_keeper ? getpid() : arguments.parent;
  if (options.has_keeper && !fork_under_keeper(arguments.keeper_socket, options.keeper_holds)) return;
  if (!options.directory.empty() && chdir(options.directory.c_str()) != 0) return;
  // A change of the user clears the parent-death signal, so it comes first.
  if (const auto& user = options.user) {
    if (setgroups(user->groups.size(), user->groups.data()) != 0 || setgid(user->group) != 0 || setuid(user->id) != 0) return;
  }
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent || setpgid(0, options.guard) != 0) return;
  if (options.network_namespace >= 0 && setns(options.network_namespace, CLONE_NEWNET) != 0) return;
  // A background process group would be stopped by reading the terminal.
  if ((options.guard == 0 || isatty(STDIN_FILENO) == 1) && dup2(arguments.input, STDIN_FILENO) < 0) return;
  if (arguments.output >= 0 && (dup2(arguments.output, STDOUT_FILENO) < 0 || dup2(arguments.output, STDERR_FILENO) < 0)) return;
  if (options.error_descriptor >= 0 && dup2(options.error_descriptor, STDERR_FILENO) < 0) return;
  for (const int number : {SIGINT, SIGQUIT, SIGTERM, SIGPIPE}) (void)std::signal(number, SIG_DFL);
  // A sweep limits the CPU time of its workers.
  if (rlimit cpu{}; getrlimit(RLIMIT_CPU, &cpu) == 0) {
    cpu.rlim_cur = cpu.rlim_max;
    (void)setrlimit(RLIMIT_CPU, &cpu);
  }
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  if (options.guard == 0) {
    (void)std::signal(SIGHUP, SIG_DFL);
    if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {  // before Linux 5.11
      const int limit = std::min(getdtablesize(), 1 << 16);
      for (int fd = STDERR_FILENO + 1; fd < limit; ++fd) (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
    }
  }
  execve(arguments.program, arguments.command.data(), arguments.environment.data());
}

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

std::vector<std::string> child_environment(const ChildOptions& options) {
  std::vector<std::string> entries;
  for (const char* const* entry = environ; *entry != nullptr; ++entry) {
    if (options.guard != 0 || options.has_keeper || !std::string_view{*entry}.starts_with("SQUALL_"))
      entries.emplace_back(*entry);
  }
  for (const auto& [name, value] : options.variables) {
    const std::string prefix = name + "=";
    std::erase_if(entries, [&](const std::string& entry) { return entry.starts_with(prefix); });
    entries.push_back(prefix + value);
  }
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

std::string ExitStatus::to_string() const {
  if (signal == 0) return fmt::format("exited with code {}", code);
  const char* name = sigabbrev_np(signal);
  return name == nullptr ? fmt::format("was killed by signal {}", signal) : fmt::format("was killed by SIG{}", name);
}

std::expected<ChildProcess, std::string> ChildProcess::start(const ChildOptions& options) {
  const std::string& name = options.command.front();
  const auto failure = [&](int error) {
    return std::unexpected(fmt::format("cannot run {}: {}", shell_quoted(name), std::generic_category().message(error)));
  };
  const std::string directory = options.has_keeper ? options.directory : "";
  const auto path = std::ranges::find(options.variables, "PATH", &std::pair<std::string, std::string>::first);
  const std::optional<std::string> program =
      find_executable(name, path == options.variables.end() ? nullptr : path->second.c_str(), directory);
  if (!program)
    return failure(name.contains('/') && access((std::filesystem::path{directory} / name).c_str(), F_OK) == 0 ? EACCES
                                                                                                              : ENOENT);
  const runtime::UniqueFd input{open("/dev/null", O_RDONLY | O_CLOEXEC)};
  const runtime::UniqueFd output{
      options.output.empty() ? -1 : open(options.output.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)};
  std::array<int, 2> ends{};
  if (!input || (!output && !options.output.empty()) || pipe2(ends.data(), O_CLOEXEC) != 0) return failure(errno);
  const runtime::UniqueFd error_reader{ends[0]};
  runtime::UniqueFd error_writer{ends[1]};
  ends = {-1, -1};
  if (options.has_keeper && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return failure(errno);
  const runtime::UniqueFd keeper_end{ends[0]};
  runtime::UniqueFd own_end{ends[1]};

  std::vector<std::string> words = options.command;
  std::vector<std::string> environment = child_environment(options);
  const ExecArguments arguments{.program = program->c_str(),
                                .command = null_terminated_pointers(words),
                                .environment = null_terminated_pointers(environment),
                                .input = input.get(),
                                .output = output ? output.get() : options.output_descriptor,
                                .keeper_socket = keeper_end.get(),
                                .parent = getpid()};
  const pid_t pid = fork();
  if (pid < 0) return failure(errno);
  int error = 0;
  if (pid == 0) {
    exec_in_child(options, arguments);
    error = errno;
    _exit(write(error_writer.get(), &error, sizeof error) < 0 ? 126 : 127);
  }
  ChildProcess child{pid};
  child.guard_ = options.guard;
  child.keeper_ = std::move(own_end);
  error_writer.reset();
  if (TEMP_FAILURE_RETRY(read(error_reader.get(), &error, sizeof error)) > 0) return failure(error);
  return child;
}

std::expected<ChildProcess, std::string> ChildProcess::start_guard() {
  std::array<int, 2> ends{-1, -1};
  const pid_t pid = pipe2(ends.data(), O_CLOEXEC) == 0 ? fork() : -1;
  if (pid == 0) guard_command_group(ends[0], ends[1]);
  const runtime::UniqueFd read_end{ends[0]};
  ChildProcess guard{std::max(pid, 0)};
  guard.lifeline_.reset(ends[1]);
  if (pid < 0) return std::unexpected("cannot start a process: " + std::generic_category().message(errno));
  setpgid(pid, pid);  // the group must exist before a command joins it, whichever process runs first
  return guard;
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept
    : pid_{std::exchange(other.pid_, 0)},
      guard_{other.guard_},
      lifeline_{std::move(other.lifeline_)},
      keeper_{std::move(other.keeper_)},
      status_{other.status_} {}

ChildProcess::~ChildProcess() {
  if (pid_ == 0) return;
  send(SIGKILL);
  (void)TEMP_FAILURE_RETRY(waitpid(pid_, nullptr, 0));
}

void ChildProcess::send(int signal) const {
  if (pid_ == 0) return;
  if (keeper_) {
    const auto byte = static_cast<unsigned char>(signal);
    (void)::send(keeper_.get(), &byte, 1, MSG_NOSIGNAL);
    return;
  }
  // A command may leave its guard's group, as `timeout` and `setsid` do.
  if (const pid_t group = getpgid(pid_); group != guard_) (void)kill(group == pid_ ? -pid_ : pid_, signal);
  if (guard_ != 0) (void)kill(-guard_, signal);
}

std::optional<ExitStatus> ChildProcess::exit_status() {
  if (pid_ == 0) return status_;
  siginfo_t info{};
  if (waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == 0) return std::nullopt;
  // Kills any process that it left behind. The group's id is not reused before the process is reaped.
  if (guard_ == 0) send(SIGKILL);
  (void)TEMP_FAILURE_RETRY(waitpid(std::exchange(pid_, 0), nullptr, 0));
  status_ = info.si_code == CLD_EXITED ? ExitStatus{.code = info.si_status} : ExitStatus{.signal = info.si_status};
  return status_;
}

std::optional<std::string> find_executable(const std::string& name, const char* path, const std::string& directory) {
  const auto checked = [&](const std::string& relative) -> std::optional<std::string> {
    const std::filesystem::path file = std::filesystem::path{directory} / relative;
    std::error_code error;
    if (!std::filesystem::is_regular_file(file, error) || access(file.c_str(), X_OK) != 0) return std::nullopt;
    return std::filesystem::absolute(file, error).string();
  };
  if (name.contains('/')) return checked(name);
  if (path == nullptr) path = secure_getenv("PATH");
  std::istringstream entries{std::string{path == nullptr ? "/usr/bin:/bin" : path} + ":/usr/sbin:/sbin"};
  for (std::string entry; std::getline(entries, entry, ':');) {
    if (auto found = checked(fmt::format("{}/{}", entry.empty() ? "." : entry, name))) return found;
  }
  return std::nullopt;
}

std::string last_lines_of(const std::string& path, std::size_t count) {
  std::ifstream file{path, std::ios::ate};
  file.seekg(std::max<std::streamoff>(file.tellg() - log_tail_bytes, 0));
  std::deque<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    if (!line.empty()) lines.push_back(std::move(line));
    if (lines.size() > count) lines.pop_front();
  }
  std::string text;
  for (std::string& line : lines) {
    std::ranges::replace(line, '\t', ' ');
    text += "\n  " + printable(line);
  }
  return text;
}

}  // namespace squall::supervisor
