#include "sim/programs/virtual/launch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <linux/capability.h>
#include <linux/seccomp.h>
#include <linux/securebits.h>
#include <pwd.h>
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

// In memory that the new process shares with the supervisor.
struct LaunchReport {
  const char* action = "starting a process";
  int error = EAGAIN;

  void require(bool succeeded, const char* its_action) {
    if (succeeded) return;
    *this = {its_action, errno};
    _exit(1);
  }
};

// All that the new process needs. It must not allocate, because the supervisor may have other threads.
struct PreparedLaunch {
  std::string directory;
  std::string path;
  std::vector<char*> arguments;
  std::vector<char*> variables;
  bool drops_capabilities = false;
  bool has_memory_limit = false;
  std::array<runtime::UniqueFd, 3> standard_streams{};
};

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

std::map<std::string, std::string> launch_variables(const Launch& launch, const std::string& host_name, bool inherits) {
  std::map<std::string, std::string> variables = launch.variables;
  // A cache that one run writes would change the next. The mask keeps OpenSSL and its forks from using RDRAND and RDSEED.
  variables.insert({{"PWD", launch.directory},
                    {"HOSTNAME", host_name},
                    {"PYTHONDONTWRITEBYTECODE", "1"},
                    {"OPENSSL_ia32cap", "~0x4000000000000000:~0x40000"}});
  if (inherits && launch.root.empty()) variables.merge(inherited_variables());
  return variables;
}

std::expected<Executable, int> find_command(PrivateFiles& files, const FileUser& user, const Launch& launch,
                                            const std::string& search_path) {
  const std::string& name = launch.command.front();
  if (name.contains('/')) return find_executable(files, user, launch.directory, name);
  std::istringstream search{search_path};
  for (std::string directory; std::getline(search, directory, ':');) {
    if (auto found =
            find_executable(files, user, launch.directory, fmt::format("{}/{}", directory.empty() ? "." : directory, name)))
      return found;
  }
  return std::unexpected(ENOENT);
}

// The interpreter of a script, and its argument if there is one. Empty for other files.
std::vector<std::string> interpreter_of(const std::string& path) {
  std::array<char, 256> head{};
  const runtime::UniqueFd file{open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (read(file.get(), head.data(), head.size() - 1) < 2 || head[0] != '#' || head[1] != '!') return {};
  std::string line{&head[2], std::strcspn(&head[2], "\n")};
  line.erase(line.find_last_not_of(" \t") + 1).erase(0, line.find_first_not_of(" \t"));
  if (line.empty()) return {};
  const std::size_t space = line.find_first_of(" \t");
  if (space == std::string::npos) return {line};
  return {line.substr(0, space), line.substr(line.find_first_not_of(" \t", space))};
}

std::expected<Executable, int> with_image_loader(PrivateFiles& files, const FileUser& user, LoadedProgram program) {
  const std::string name = elf_interpreter_of(program.real);
  if (name.empty()) return Executable{program.real};
  const FilePointer loader = files.find(user, std::string{user.root} + '/' + name, true);
  if (loader->error != 0) return std::unexpected(loader->error);
  return Executable{.path = loader->real, .program = std::move(program)};
}

// For an image, it also adds HOME.
std::expected<std::optional<ShownUser>, std::string> launch_user(PrivateFiles& files, std::size_t layer, const Launch& launch,
                                                                 std::map<std::string, std::string>& variables) {
  if (!launch.root.empty()) {
    const auto user = find_image_user(files, layer, launch.user);
    if (!user) return std::unexpected(user.error());
    variables.emplace("HOME", user->home);
    return user->shown;
  }
  if (launch.user.empty() || geteuid() != 0) return std::nullopt;
  const passwd* const entry = getpwnam(launch.user.c_str());
  if (entry == nullptr) return std::unexpected(fmt::format("there is no user {}; name another, such as nobody", launch.user));
  return entry->pw_uid == 0 ? std::nullopt : std::optional{ShownUser{entry->pw_uid, entry->pw_gid}};
}

// The user of an image has no supplementary groups, and setting them succeeds without an effect.
std::vector<sock_filter> launch_filter(const Launch& launch) {
  std::vector<sock_filter> rules = call_filter(launch.storage);
  if (launch.root.empty()) return rules;
  rules.insert(rules.begin(), {{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)},
                               {BPF_JMP | BPF_JEQ, 1, 0, SYS_getgroups},
                               {BPF_JMP | BPF_JEQ, 0, 1, SYS_setgroups},
                               {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO}});
  return rules;
}

// Runtimes size their tables and place their memory by these limits.
void reset_inherited_state() {
  const auto limit = [](auto resource, rlim_t wanted) {
    rlimit limits{};
    getrlimit(resource, &limits);
    limits.rlim_cur = std::min(wanted, limits.rlim_max);
    if (resource == RLIMIT_NOFILE) limits.rlim_max = std::min<rlim_t>(limits.rlim_max, 1U << 20U);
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

// The supervisor checks the file permissions of a `Launch::user` itself (isolation/permissions.cc).
void keep_only_file_capabilities() {
  prctl(PR_SET_SECUREBITS, SECBIT_NOROOT);
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
  std::array<__user_cap_data_struct, 2> sets{};
  syscall(SYS_capget, &header, sets.data());
  sets[0].inheritable = sets[0].permitted & (CAP_TO_MASK(CAP_DAC_OVERRIDE) | CAP_TO_MASK(CAP_FOWNER));
  syscall(SYS_capset, &header, sets.data());
  for (const int kept : {CAP_DAC_OVERRIDE, CAP_FOWNER}) prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_RAISE, kept, 0, 0);
}

[[noreturn]] void become_program(PreparedLaunch& prepared, std::vector<sock_filter>& rules, pid_t parent,
                                 LaunchReport& report) {
  report.require(prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent, "a parent-death signal");
  report.require(chdir(prepared.directory.c_str()) == 0, "entering the working directory");
  if (prepared.drops_capabilities) keep_only_file_capabilities();
  reset_inherited_state();
  // With huge pages, the memory in use would depend on the state of the host.
  if (prepared.has_memory_limit) prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
  int number = 0;
  for (runtime::UniqueFd& stream : prepared.standard_streams) stream.reset(fcntl(stream.get(), F_DUPFD, 3));
  for (const runtime::UniqueFd& stream : prepared.standard_streams) dup2(stream.get(), number++);
  report.require(syscall(SYS_close_range, number, ~0U, 0) == 0, "close_range");
  personality(ADDR_NO_RANDOMIZE);  // see has_random_addresses
  prctl(PR_SET_PTRACER, parent);   // with Yama, a debugger that Squall starts may then attach
  report.require(ptrace(PTRACE_TRACEME, 0, 0, 0) == 0, "ptrace");
  kill(getpid(), SIGSTOP);
  report.require(prctl(PR_SET_TSC, PR_TSC_SIGSEGV) == 0, "trapping the time stamp counter");
  const sock_fprog filter{static_cast<unsigned short>(rules.size()), rules.data()};
  report.require(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) == 0,
                 "a seccomp filter");
  syscall(SYS_execve, prepared.path.c_str(), prepared.arguments.data(), prepared.variables.data());
  _exit(1);
}

void discard_process(Tracee& tracee) {
  if (!tracee.is_dying()) kill(tracee.id(), SIGKILL);
  tracee.reap();
}

// The result is stopped before its execve.
std::expected<Tracee, std::string> fork_traced(PreparedLaunch prepared, std::vector<sock_filter> rules, Duration spin_limit) {
  void* const shared = mmap(nullptr, sizeof(LaunchReport), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (shared == MAP_FAILED) return std::unexpected(missing_permission("more memory", errno));
  const std::shared_ptr<LaunchReport> report{new (shared) LaunchReport, [](LaunchReport* one) { munmap(one, sizeof *one); }};
  static_cast<void>(std::signal(SIGCHLD, SIG_DFL));  // if it is ignored, a child that fails cannot be waited for
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child == 0) become_program(prepared, rules, parent, *report);
  if (child < 0) return std::unexpected(missing_permission(report->action, errno));
  Tracee tracee{child, spin_limit};
  if (tracee.set_options() && tracee.resume(0).kind == TraceStop::Kind::call) return tracee;
  discard_process(tracee);
  return std::unexpected(missing_permission(report->action, report->error));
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

std::string missing_permission(std::string_view action, int error) {
  std::string_view remedy =
      "allow it in the container's seccomp profile, as Docker's default does, and set kernel.yama.ptrace_scope to 0 or 1";
  if (error == ENOSYS || error == EINVAL) remedy = "virtual time needs Linux 5.11 or later, without emulation";
  if (error == EAGAIN || error == ENOMEM || error == EMFILE) remedy = "free memory, or raise `ulimit -u` and `ulimit -n`";
  return fmt::format("the kernel does not allow {} ({}); {}", action, std::strerror(error), remedy);
}

std::expected<void, std::string> check_tracing() {
  auto tracee = fork_traced({"/", "", {}, {}}, {{BPF_RET | BPF_K, 0, 0, SECCOMP_RET_TRACE}}, HostOptions{}.spin_limit);
  if (!tracee) return std::unexpected(std::move(tracee.error()));
  std::expected<void, std::string> result;
  const auto require = [&result](bool succeeded, const char* action) {
    if (!succeeded && result) result = std::unexpected(missing_permission(action, errno));
  };
  char byte = 0;
  require(tracee->read(tracee->registers().rsp, &byte, 1), "process_vm_readv");
  require(tracee->write(tracee->registers().rsp, &byte, 1), "process_vm_writev");
  require(link_target(fmt::format("/proc/{}/cwd", tracee->id())) == "/", "reading /proc");
  require(runtime::UniqueFd{static_cast<int>(syscall(SYS_pidfd_open, tracee->id(), 0))}.get() >= 0, "pidfd_open");
  discard_process(*tracee);
  return result;
}

std::expected<Executable, int> find_executable(PrivateFiles& files, const FileUser& user, const std::string& directory,
                                               const std::string& name, int depth) {
  constexpr int interpreters_max = 5;
  const std::string whole = name.starts_with('/') ? std::string{user.root} + name : directory + '/' + name;
  const FilePointer file = files.find(user, whole, true);
  if (file->error != 0 || depth > interpreters_max) return std::unexpected(file->error != 0 ? file->error : ELOOP);
  if (file->type == S_IFLNK) return Executable{file->real};  // a file without a path
  if (file->type != S_IFREG || access(file->real.c_str(), X_OK) != 0) return std::unexpected(EACCES);
  // The process is named after the path, so a link stays in it if the kernel follows it to the same file.
  std::string path = file->real;
  for (const std::string& other : {files.find(user, whole, false)->real, whole}) {
    if (struct stat status{}; stat(other.c_str(), &status) == 0 && FileIdentity{status.st_dev, status.st_ino} == file->identity)
      path = other;
  }
  const std::vector<std::string> words = interpreter_of(path);
  if (words.empty())
    return files.has_image(user.layer) ? with_image_loader(files, user, {name, file->path, path}) : Executable{path};
  auto found = find_executable(files, user, directory, words.front(), depth + 1);
  if (!found) return found;
  std::vector<std::string>& first = found->first_arguments;
  if (path == name && found->path == words.front() && first.empty()) return Executable{path};
  first.insert(first.end(), words.begin() + (first.empty() ? 0 : 1), words.end());
  first.push_back(name);
  return found;
}

std::expected<LaunchedProcess, std::string> launch_traced(PrivateFiles& files, const Launch& launch,
                                                          const std::string& host_name, const HostOptions& options) {
  if (launch.command.empty()) return std::unexpected("the command is empty");
  const FileUser file_user{files.layer_of(host_name, launch), true};
  if (!launch.root.empty()) {
    if (const auto shown = files.show_image(file_user.layer, launch); !shown) return std::unexpected(shown.error());
  }
  auto variables = launch_variables(launch, host_name, options.inherits_variables);
  const auto user = launch_user(files, file_user.layer, launch, variables);
  if (!user) return std::unexpected(user.error());
  const FilePointer directory = files.find(file_user, launch.directory + "/.", true);
  if (const int error = directory->error != 0 ? directory->error : files.prepare(*directory, FileUse::open))
    return std::unexpected(fmt::format("cannot enter the directory {}: {}", launch.directory, std::strerror(error)));
  const auto cannot_run = [&launch](int error) {
    return std::unexpected(
        fmt::format("cannot run {} in {}{}: {}; check the name, PATH, the execute permission and a script's #! line{}",
                    launch.command.front(), launch.directory, launch.root.empty() ? "" : " of the image", std::strerror(error),
                    launch.root.empty() ? "" : ", and that the image has the program's dynamic loader"));
  };
  const auto command =
      find_command(files, file_user, launch, variables.contains("PATH") ? variables.at("PATH") : "/usr/bin:/bin");
  if (!command) return cannot_run(command.error());
  std::vector<std::string> words = command->first_arguments;
  words.insert(words.end(), launch.command.begin() + (words.empty() ? 0 : 1), launch.command.end());
  std::vector<std::string> assignments;
  for (const auto& [name, value] : variables) assignments.push_back(fmt::format("{}={}", name, value));
  PreparedLaunch prepared{
      directory->real,      command->path, pointers_to(words), pointers_to(assignments), user->has_value() && geteuid() == 0,
      launch.memory_max > 0};
  std::array<runtime::UniqueFd, 2> outputs;
  prepared.standard_streams[0].reset(open("/dev/null", O_RDONLY | O_CLOEXEC));
  for (std::size_t at = 0; at < outputs.size(); ++at) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return std::unexpected(missing_permission("another pipe", errno));
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    outputs[at].reset(ends[0]);
    prepared.standard_streams[at + 1].reset(ends[1]);
  }
  auto tracee = fork_traced(std::move(prepared), launch_filter(launch), options.spin_limit);
  if (!tracee) return std::unexpected(std::move(tracee.error()));
  if (tracee->execute(tracee->id(), {}))
    return LaunchedProcess{*tracee, std::move(outputs), file_user.layer, *user, command->program};
  discard_process(*tracee);
  return cannot_run(-static_cast<int>(tracee->registers().rax));
}

}  // namespace squall::supervisor
