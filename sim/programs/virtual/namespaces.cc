#include "sim/programs/virtual/namespaces.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <mntent.h>
#include <net/if.h>
#include <netinet/in.h>
#include <pwd.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <functional>
#include <set>

namespace squall::supervisor {
namespace {

// The descriptors of the init process.
constexpr int init_lifeline = 0;
constexpr int init_listener = 1;
constexpr int init_ip_socket = 2;
constexpr int init_first_directory = 3;

constexpr sockaddr_un pairing_address{.sun_family = AF_UNIX, .sun_path = {0, 's', 'q', 'u', 'a', 'l', 'l'}};

// Runs in the init process, which must not allocate: the parent may have had other threads.
struct SetUpStep {
  std::function<bool()> run;
  std::string_view action{};  // empty: it may fail
  std::string makes_private{};
};
using SetUpSteps = std::vector<SetUpStep>;

bool write_proc_file(const char* path, std::string_view text) {
  const runtime::UniqueFd file{open(path, O_WRONLY | O_CLOEXEC)};
  return file && write(file.get(), text.data(), text.size()) == std::ssize(text);
}

bool open_run_network() {
  ifreq loopback{};
  std::strcpy(loopback.ifr_name, "lo");
  loopback.ifr_flags = IFF_UP;
  return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0) == init_listener &&
         bind(init_listener, reinterpret_cast<const sockaddr*>(&pairing_address), sizeof pairing_address) == 0 &&
         listen(init_listener, 1) == 0 && socket(AF_INET, SOCK_DGRAM, 0) == init_ip_socket &&
         ioctl(init_ip_socket, SIOCSIFFLAGS, &loopback) == 0;
}

// An overlay would hide the file systems that are mounted within its directory.
std::vector<std::string> directories_to_overlay(std::vector<std::string> wanted) {
  wanted.insert(wanted.end(), {"/tmp", "/var/tmp", "/dev/shm"});
  std::set<std::string> usable;
  for (const std::string& directory : wanted) {
    std::error_code error;
    if (std::filesystem::is_directory(directory, error)) usable.insert(std::filesystem::canonical(directory, error));
  }
  if (FILE* const mounts = setmntent("/proc/self/mounts", "re")) {
    while (const mntent* const entry = getmntent(mounts)) {
      std::erase_if(usable, [&](const std::string& one) { return one != entry->mnt_dir && is_within(entry->mnt_dir, one); });
    }
    endmntent(mounts);
  }
  return {usable.begin(), usable.end()};  // a parent comes first
}

void add_directory_steps(SetUpSteps& steps, const std::filesystem::path& directory, mode_t mode = 0755) {
  std::filesystem::path partial;
  for (const auto& part : directory) {
    partial /= part;
    steps.push_back({[partial, mode = partial == directory ? mode : 0755] { return mkdir(partial.c_str(), mode) == 0; }});
  }
}

// The new /run has the host's top-level directories and links, but none of the sockets of the host's services.
void add_run_steps(SetUpSteps& steps) {
  steps.push_back(
      {[] { return mount("squall", "/run", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755") == 0; }, "mounting a tmpfs", "/run"});
  add_directory_steps(steps, "/run/.squall");
  add_directory_steps(steps, virtual_run_directory, 0777);
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator{"/run", error}) {
    if (entry.is_symlink(error)) {
      steps.push_back(
          {[link = entry.path(), to = read_symlink(entry, error)] { return symlink(to.c_str(), link.c_str()) == 0; }});
    } else if (entry.is_directory(error)) {
      add_directory_steps(steps, entry.path());
    }
  }
}

void add_overlay_steps(SetUpSteps& steps, const std::string& directory, int descriptor, bool is_unprivileged) {
  const std::string layers = fmt::format("/run/.squall/{}", descriptor);
  struct stat status{};
  stat(directory.c_str(), &status);
  add_directory_steps(steps, layers + "/upper", status.st_mode);
  add_directory_steps(steps, layers + "/work");
  if (is_within(directory, "/run")) add_directory_steps(steps, directory);
  const std::string options = fmt::format("lowerdir=/proc/self/fd/{0},upperdir={1}/upper,workdir={1}/work{2}", descriptor,
                                          layers, is_unprivileged ? ",userxattr" : "");
  steps.push_back({[=] { return mount("squall", directory.c_str(), "overlay", 0, options.c_str()) == 0; }, {}, directory});
}

SetUpSteps set_up_steps(const std::vector<std::string>& overlays, const std::map<std::string, std::string>& mounts,
                        bool is_unprivileged) {
  SetUpSteps steps;
  if (is_unprivileged) {
    steps.push_back({std::bind_front(map_identity, fmt::format("{0} {0} 1", geteuid()), fmt::format("{0} {0} 1", getegid())),
                     "using a user namespace"});
  }
  steps.push_back({[] { return syscall(SYS_close_range, init_lifeline + 1, ~0U, 0) == 0; }, "close_range"});
  steps.push_back({[] { return personality(ADDR_NO_RANDOMIZE) >= 0; }, "turning off address randomisation"});
  steps.push_back({open_run_network, "using a network namespace"});
  steps.push_back({[] { return mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0; }, "using a mount namespace"});
  steps.push_back(
      {[] { return mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, nullptr) == 0; }, "mounting /proc"});
  for (const std::string& directory : overlays) {
    steps.push_back({[directory] { return open(directory.c_str(), O_PATH) >= 0; }, "opening a working directory"});
  }
  for (const auto& mounted : mounts) {
    steps.push_back(
        {[outside = mounted.second] { return open(outside.c_str(), O_PATH) >= 0; }, "opening a program's directory"});
  }
  add_run_steps(steps);
  int descriptor = init_first_directory;
  for (const std::string& directory : overlays) add_overlay_steps(steps, directory, descriptor++, is_unprivileged);
  for (const auto& mounted : mounts) {
    add_directory_steps(steps, mounted.first);
    steps.push_back({[inside = mounted.first, outside = fmt::format("/proc/self/fd/{}", descriptor++)] {
                       return mount(outside.c_str(), inside.c_str(), nullptr, MS_BIND | MS_REC, nullptr) == 0;
                     },
                     "a bind mount"});
  }
  // A JVM examines the files of all other JVMs when it starts.
  if (const passwd* const user = getpwuid(geteuid())) {
    const std::string jvm_files = fmt::format("/tmp/hsperfdata_{}", user->pw_name);
    add_directory_steps(steps, jvm_files);
    steps.push_back({[jvm_files] { return mount("squall", jvm_files.c_str(), "tmpfs", 0, "mode=755") == 0; }, {}, jvm_files});
  }
  return steps;
}

// Sends the errno value of each step. Afterwards it only holds the namespaces; the kernel reaps its orphans.
[[noreturn]] void run_init(const SetUpSteps& steps, int lifeline) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_NAME, "squall-init");
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  static_cast<void>(std::signal(SIGCHLD, SIG_IGN));
  dup2(lifeline, init_lifeline);
  umask(0);
  for (const SetUpStep& step : steps) {
    const int error = step.run() ? 0 : errno;
    if (write(init_lifeline, &error, sizeof error) < 0 || (error != 0 && !step.action.empty())) _exit(1);
  }
  char nothing = 0;
  _exit(read(init_lifeline, &nothing, 1) == 0 ? 0 : 1);
}

}  // namespace

bool is_within(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) && (path.size() == directory.size() || directory == "/" || path[directory.size()] == '/');
}

std::string missing_permission(std::string_view action, int error) {
  std::string_view remedy =
      "in Docker, add --security-opt for seccomp=unconfined, apparmor=unconfined and systempaths=unconfined; on Ubuntu, set "
      "the "
      "sysctl kernel.apparmor_restrict_unprivileged_userns=0; kernel.yama.ptrace_scope must be 0 or 1";
  if (error == ENOSYS || error == EINVAL) remedy = "virtual time needs Linux 5.11 or later, without emulation";
  if (error == ENOSPC) remedy = "raise the sysctl user.max_user_namespaces and the other user.max_*_namespaces";
  if (error == EAGAIN || error == ENOMEM || error == EMFILE) remedy = "free memory, or raise `ulimit -u` and `ulimit -n`";
  return fmt::format("the kernel does not allow {} ({}); {}", action, std::strerror(error), remedy);
}

runtime::UniqueFd copy_descriptor(int pidfd, int number) {
  return runtime::UniqueFd{static_cast<int>(syscall(SYS_pidfd_getfd, pidfd, number, 0))};
}

bool map_identity(const std::string& user, const std::string& group) {
  return write_proc_file("/proc/self/setgroups", "deny") && write_proc_file("/proc/self/uid_map", user) &&
         write_proc_file("/proc/self/gid_map", group);
}

std::expected<std::unique_ptr<Namespaces>, std::string> Namespaces::create(std::vector<std::string> private_directories,
                                                                           const std::map<std::string, std::string>& mounts) {
  const std::vector<std::string> overlays = directories_to_overlay(std::move(private_directories));
  std::unique_ptr<Namespaces> made{new Namespaces};
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return std::unexpected(missing_permission("another socket", errno));
  }
  made->lifeline_.reset(ends[0]);
  runtime::UniqueFd other_end{ends[1]};
  SetUpSteps steps;
  // In a user namespace, root would lose its access to the files of other users.
  for (const int user_kind : {0, CLONE_NEWUSER}) {
    steps = set_up_steps(overlays, mounts, user_kind != 0);
    made->kinds_ = user_kind | CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWNET | CLONE_NEWIPC;
    made->init_ = static_cast<pid_t>(syscall(SYS_clone, made->kinds_ | SIGCHLD, 0, 0, 0, 0));
    if (made->init_ == 0) run_init(steps, other_end.get());
    if (made->init_ > 0) break;
  }
  if (made->init_ < 0) return std::unexpected(missing_permission("creating namespaces", errno));
  other_end.reset();
  for (const SetUpStep& step : steps) {
    int error = EPIPE;
    while (recv(made->lifeline_.get(), &error, sizeof error, MSG_WAITALL) < 0 && errno == EINTR) {
    }
    if (error != 0 && !step.action.empty()) return std::unexpected(missing_permission(step.action, error));
    if (error == 0 && !step.makes_private.empty()) made->private_directories_.push_back(step.makes_private);
  }
  made->root_ = fmt::format("/proc/{}/root", made->init_);
  made->init_handle_.reset(static_cast<int>(syscall(SYS_pidfd_open, made->init_, 0)));
  if (made->init_handle_) made->listener_ = copy_descriptor(made->init_handle_.get(), init_listener);
  if (!made->listener_) return std::unexpected(missing_permission("pidfd_getfd", errno));
  return made;
}

Namespaces::~Namespaces() {
  if (init_ <= 0) return;
  kill(init_, SIGKILL);
  while (waitpid(init_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

bool Namespaces::enter() const { return setns(init_handle_.get(), kinds_) == 0; }

void Namespaces::add_address(std::uint32_t ip) const {
  const runtime::UniqueFd socket = copy_descriptor(init_handle_.get(), init_ip_socket);
  const auto configure = [&](unsigned long command, std::uint32_t value) {
    ifreq request{};
    fmt::format("lo:{:x}", ip).copy(request.ifr_name, IFNAMSIZ - 1);
    request.ifr_addr = std::bit_cast<sockaddr>(sockaddr_in{AF_INET, 0, {htonl(value)}, {}});
    ioctl(socket.get(), command, &request);
  };
  configure(SIOCSIFADDR, ip);
  configure(SIOCSIFNETMASK, UINT32_MAX);
}

bool Namespaces::is_private(std::string_view path) const {
  return std::ranges::any_of(private_directories_, std::bind_front(is_within, path));
}

runtime::UniqueFd Namespaces::pair_with(int socket) const {
  if (connect(socket, reinterpret_cast<const sockaddr*>(&pairing_address), sizeof pairing_address) != 0) return {};
  return runtime::UniqueFd{accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)};
}

}  // namespace squall::supervisor
