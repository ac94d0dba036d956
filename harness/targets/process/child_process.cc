#include "harness/targets/process/child_process.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/resource.h>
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

#include "base/text.h"
#include "runtime/linux/unique_fd.h"

namespace squall::scenarios {
namespace {

constexpr std::streamoff log_tail_bytes = 16'384;

// Prepared before the fork, because the child may not allocate.
struct ExecArguments {
  const char* program = nullptr;
  const char* directory = nullptr;
  std::vector<char*> command;
  std::vector<char*> environment;
  int input = -1;
  int output = -1;
  int network_namespace = -1;
  pid_t parent = 0;
};

// Returns only on failure, with errno set.
void exec_in_child(const ExecArguments& arguments) {
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != arguments.parent || setpgid(0, 0) != 0) return;
  if (arguments.network_namespace >= 0 && setns(arguments.network_namespace, CLONE_NEWNET) != 0) return;
  if (dup2(arguments.input, STDIN_FILENO) < 0 || dup2(arguments.output, STDOUT_FILENO) < 0) return;
  if (dup2(arguments.output, STDERR_FILENO) < 0 || chdir(arguments.directory) != 0) return;
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGPIPE}) (void)std::signal(number, SIG_DFL);
  // A sweep limits the CPU time of its workers.
  if (rlimit cpu{}; getrlimit(RLIMIT_CPU, &cpu) == 0) {
    cpu.rlim_cur = cpu.rlim_max;
    (void)setrlimit(RLIMIT_CPU, &cpu);
  }
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  (void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
  execve(arguments.program, arguments.command.data(), arguments.environment.data());
}

std::vector<char*> environment_for_servers() {
  std::vector<char*> entries;
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    if (!std::string_view{*entry}.starts_with("SQUALL_")) entries.push_back(*entry);
  }
  entries.push_back(nullptr);
  return entries;
}

}  // namespace

std::string ExitStatus::to_string() const {
  if (signal == 0) return fmt::format("exited with code {}", code);
  const char* name = sigabbrev_np(signal);
  return name == nullptr ? fmt::format("was killed by signal {}", signal) : fmt::format("was killed by SIG{}", name);
}

std::expected<ChildProcess, std::string> ChildProcess::start(const ChildOptions& options) {
  const auto failure = [&](int error) {
    return std::unexpected(fmt::format("cannot run {}: {}", options.command.front(), std::generic_category().message(error)));
  };
  const std::optional<std::string> program = find_executable(options.command.front());
  if (!program) return failure(ENOENT);
  const runtime::UniqueFd input{open("/dev/null", O_RDONLY | O_CLOEXEC)};
  const runtime::UniqueFd output{open(options.output.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)};
  std::array<int, 2> ends{};
  if (!input || !output || pipe2(ends.data(), O_CLOEXEC) != 0) return failure(errno);
  const runtime::UniqueFd error_reader{ends[0]};
  runtime::UniqueFd error_writer{ends[1]};

  std::vector<std::string> words = options.command;
  ExecArguments arguments{.program = program->c_str(),
                          .directory = options.directory.c_str(),
                          .command = {},
                          .environment = environment_for_servers(),
                          .input = input.get(),
                          .output = output.get(),
                          .network_namespace = options.network_namespace,
                          .parent = getpid()};
  for (std::string& word : words) arguments.command.push_back(word.data());
  arguments.command.push_back(nullptr);

  const pid_t pid = fork();
  if (pid < 0) return failure(errno);
  int error = 0;
  if (pid == 0) {
    exec_in_child(arguments);
    error = errno;
    _exit(write(error_writer.get(), &error, sizeof error) < 0 ? 126 : 127);
  }
  ChildProcess child{pid};
  error_writer.reset();
  if (TEMP_FAILURE_RETRY(read(error_reader.get(), &error, sizeof error)) > 0) return failure(error);
  return child;
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept : pid_{std::exchange(other.pid_, 0)}, status_{other.status_} {}

ChildProcess::~ChildProcess() {
  if (pid_ == 0) return;
  send(SIGKILL);
  (void)TEMP_FAILURE_RETRY(waitpid(pid_, nullptr, 0));
}

void ChildProcess::send(int signal) const {
  if (pid_ != 0) (void)kill(-pid_, signal);
}

std::optional<ExitStatus> ChildProcess::exit_status() {
  if (pid_ == 0) return status_;
  siginfo_t info{};
  if (waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == 0) return std::nullopt;
  send(SIGKILL);  // to any process that it left behind; the group's id is not reused before the process is reaped
  (void)TEMP_FAILURE_RETRY(waitpid(std::exchange(pid_, 0), nullptr, 0));
  status_ = info.si_code == CLD_EXITED ? ExitStatus{.code = info.si_status} : ExitStatus{.signal = info.si_status};
  return status_;
}

std::optional<std::string> find_executable(const std::string& name) {
  const auto checked = [](const std::string& path) -> std::optional<std::string> {
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error) || access(path.c_str(), X_OK) != 0) return std::nullopt;
    return std::filesystem::absolute(path, error).string();
  };
  if (name.contains('/')) return checked(name);
  const char* path = secure_getenv("PATH");
  std::istringstream directories{std::string{path == nullptr ? "/usr/bin:/bin" : path} + ":/usr/sbin:/sbin"};
  for (std::string directory; std::getline(directories, directory, ':');) {
    if (auto found = checked(fmt::format("{}/{}", directory.empty() ? "." : directory, name))) return found;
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

}  // namespace squall::scenarios
