#include "sim/programs/virtual/launch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <linux/seccomp.h>
#include <pwd.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstring>
#include <memory>
#include <sstream>
#include <vector>

#include "sim/programs/virtual/call_table.h"

namespace squall::supervisor {
namespace {

constexpr std::array session_variables{
    "_",         "PWD",           "OLDPWD", "SHLVL",         "TERM",           "TERM_*",          "COLORTERM",
    "LS_COLORS", "COLUMNS",       "LINES",  "PS1",           "SSH_*",          "TMUX*",           "STY",
    "WINDOW*",   "XDG_SESSION_*", "DBUS_*", "GNOME_*",       "KITTY_*",        "KONSOLE_*",       "VSCODE_*",
    "GPG_TTY",   "WSL_INTEROP",   "WT_*",   "INVOCATION_ID", "JOURNAL_STREAM", "SYSTEMD_EXEC_PID"};

// In memory that the new processes share with the supervisor.
struct LaunchReport {
  enum class Failure : std::uint8_t { permission, directory, command };

  pid_t process = 0;
  Failure failure{};
  const char* action = "starting a process";
  int error = EAGAIN;
};

// All that the new processes need. They must not allocate, because the supervisor may have other threads.
struct PreparedLaunch {
  std::vector<std::string> paths;  // where the command may be
  std::vector<std::string> variables;
  std::vector<char*> argument_pointers;
  std::vector<char*> variable_pointers;
  std::string user_map;  // empty: the user stays
  std::string group_map;
  std::vector<sock_filter> filter;
  std::array<runtime::UniqueFd, 3> standard_streams;
};

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

void prepare_command(const Launch& launch, const std::string& host_name, bool inherits, PreparedLaunch& prepared) {
  std::map<std::string, std::string> variables = launch.variables;
  // A cache that one run writes would change the next. The mask keeps OpenSSL and its forks from using RDRAND and RDSEED.
  variables.insert({{"PWD", launch.directory},
                    {"HOSTNAME", host_name},
                    {"PYTHONDONTWRITEBYTECODE", "1"},
                    {"OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"}});
  if (inherits) variables.merge(inherited_variables());
  for (const auto& [name, value] : variables) prepared.variables.push_back(fmt::format("{}={}", name, value));
  prepared.variable_pointers = pointers_to(prepared.variables);
  prepared.argument_pointers = pointers_to(launch.command);
  const std::string& name = launch.command.front();
  if (name.contains('/')) return prepared.paths.push_back(name);
  std::istringstream search{variables.contains("PATH") ? variables["PATH"] : "/usr/bin:/bin"};
  for (std::string directory; std::getline(search, directory, ':');) {
    prepared.paths.push_back(fmt::format("{}/{}", directory.empty() ? "." : directory, name));
  }
}

// Runtimes size their tables and place their memory by these limits.
void reset_inherited_state() {
  const auto limit = [](auto resource, rlim_t wanted) {
    rlimit limits{};
    getrlimit(resource, &limits);
    limits.rlim_cur = std::min(wanted, limits.rlim_max);
    if (resource == RLIMIT_NOFILE) limits.rlim_max = limits.rlim_cur;
    setrlimit(resource, &limits);
  };
  limit(RLIMIT_STACK, 8U << 20U);
  limit(RLIMIT_NOFILE, 16384);
  limit(RLIMIT_CORE, 0);
  limit(RLIMIT_CPU, RLIM_INFINITY);
  limit(RLIMIT_AS, RLIM_INFINITY);
  limit(RLIMIT_DATA, RLIM_INFINITY);
  umask(022);
  setsid();
  for (int number = 1; number < NSIG; ++number) static_cast<void>(std::signal(number, SIG_DFL));
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
}

[[noreturn]] void become_program(const Namespaces& namespaces, const Launch& launch, const std::string& host_name,
                                 PreparedLaunch& prepared, LaunchReport& report) {
  const auto require = [&](bool succeeded, const char* action, LaunchReport::Failure failure = {}) {
    if (succeeded) return;
    report.failure = failure;
    report.action = action;
    report.error = errno;
    _exit(1);
  };
  require(namespaces.enter(), "entering namespaces");
  const auto process = static_cast<pid_t>(syscall(SYS_clone, CLONE_PARENT | CLONE_NEWUTS | SIGCHLD, 0, 0, 0, 0));
  require(process >= 0, "starting a process");
  if (process > 0) {
    report.process = process;
    _exit(0);
  }
  require(sethostname(host_name.data(), std::min<std::size_t>(host_name.size(), HOST_NAME_MAX)) == 0, "setting a host name");
  if (!prepared.user_map.empty()) {
    require(unshare(CLONE_NEWUSER) == 0 && map_identity(prepared.user_map, prepared.group_map), "using a user namespace");
  }
  require(chdir(launch.directory.c_str()) == 0, "", LaunchReport::Failure::directory);
  const auto path = std::ranges::find_if(prepared.paths, [](const std::string& one) {
    struct stat status{};
    errno = EISDIR;
    return access(one.c_str(), X_OK) == 0 && stat(one.c_str(), &status) == 0 && S_ISREG(status.st_mode);
  });
  require(path != prepared.paths.end(), "", LaunchReport::Failure::command);
  reset_inherited_state();
  int number = 0;
  for (runtime::UniqueFd& stream : prepared.standard_streams) stream.reset(fcntl(stream.get(), F_DUPFD, 3));
  for (const runtime::UniqueFd& stream : prepared.standard_streams) dup2(stream.get(), number++);
  syscall(SYS_close_range, number, ~0U, 0);
  require(personality(ADDR_NO_RANDOMIZE) >= 0, "turning off address randomisation");
  require(ptrace(PTRACE_TRACEME, 0, 0, 0) == 0, "ptrace");
  kill(getpid(), SIGSTOP);
  require(prctl(PR_SET_TSC, PR_TSC_SIGSEGV) == 0, "trapping the time stamp counter");
  const sock_fprog filter{static_cast<unsigned short>(prepared.filter.size()), prepared.filter.data()};
  require(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) == 0,
          "a seccomp filter");
  syscall(SYS_execve, path->c_str(), prepared.argument_pointers.data(), prepared.variable_pointers.data());
  _exit(1);
}

std::string launch_failure(const Launch& launch, const LaunchReport& report) {
  if (report.failure == LaunchReport::Failure::permission) return missing_permission(report.action, report.error);
  if (report.failure == LaunchReport::Failure::directory) {
    return fmt::format("cannot enter the directory {}: {}", launch.directory, std::strerror(report.error));
  }
  return fmt::format("cannot run {} in {}: {}; check the name, PATH, the execute permission and a script's #! line",
                     launch.command.front(), launch.directory, std::strerror(report.error));
}

}  // namespace

std::map<std::string, std::string> inherited_variables() {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::string name{text.substr(0, text.find('='))};
    const auto matches = [&name](const char* pattern) { return fnmatch(pattern, name.c_str(), 0) == 0; };
    if (name.size() < text.size() && std::ranges::none_of(session_variables, matches))
      variables[name] = text.substr(name.size() + 1);
  }
  return variables;
}

std::expected<LaunchedProcess, std::string> launch_traced(const Namespaces& namespaces, const Launch& launch,
                                                          const std::string& host_name, const HostOptions& options) {
  if (launch.command.empty()) return std::unexpected("the command is empty");
  PreparedLaunch prepared;
  prepared.filter = call_filter(launch.storage);
  prepare_command(launch, host_name, options.inherits_variables, prepared);
  if (!launch.user.empty() && geteuid() == 0) {
    const passwd* const user = getpwnam(launch.user.c_str());
    if (user == nullptr) return std::unexpected(fmt::format("there is no user {}; name another, such as nobody", launch.user));
    prepared.user_map = fmt::format("{} 0 1", user->pw_uid);
    prepared.group_map = fmt::format("{} {} 1", user->pw_gid, getegid());
  }
  std::array<runtime::UniqueFd, 2> outputs;
  prepared.standard_streams[0].reset(open("/dev/null", O_RDONLY | O_CLOEXEC));
  for (std::size_t at = 0; at < outputs.size(); ++at) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return std::unexpected(missing_permission("another pipe", errno));
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    outputs[at].reset(ends[0]);
    prepared.standard_streams[at + 1].reset(ends[1]);
  }
  void* const shared = mmap(nullptr, sizeof(LaunchReport), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return std::unexpected(missing_permission("more memory", errno));
  const std::shared_ptr<LaunchReport> report{new (shared) LaunchReport, [](LaunchReport* one) { munmap(one, sizeof *one); }};
  const pid_t starter = fork();
  if (starter == 0) become_program(namespaces, launch, host_name, prepared, *report);
  while (starter > 0 && waitpid(starter, nullptr, 0) < 0 && errno == EINTR) {
  }
  if (report->process == 0) return std::unexpected(launch_failure(launch, *report));
  Tracee tracee{report->process, options.spin_limit};
  if (tracee.set_options() && tracee.resume(0).kind == TraceStop::Kind::call) {
    if (tracee.execute(tracee.id(), {})) return LaunchedProcess{tracee, std::move(outputs)};
    report->failure = LaunchReport::Failure::command;
    report->error = -static_cast<int>(tracee.registers().rax);
  }
  if (!tracee.is_dying()) kill(tracee.id(), SIGKILL);
  tracee.reap();
  return std::unexpected(launch_failure(launch, *report));
}

}  // namespace squall::supervisor
