// A process that the harness started. It cannot outlive the harness: the kernel kills it, even if it is paused.
#pragma once

#include <sys/types.h>

#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {

struct ChildUser {
  uid_t id = 0;
  gid_t group = 0;
  std::vector<gid_t> groups;
};

struct ChildOptions {
  std::vector<std::string> command;
  std::string directory{};     // empty: that of the harness
  std::string output{};        // a file; standard output and standard error are appended to it
  int output_descriptor = -1;  // receives both instead; with neither, they are inherited
  int error_descriptor = -1;   // receives standard error instead
  int network_namespace = -1;  // a descriptor; -1: that of the harness
  std::vector<std::pair<std::string, std::string>> variables{};  // override the environment
  // For a user's command: the guard whose process group it joins. It also inherits all variables and open descriptors.
  pid_t guard = 0;
  // For an application: it runs under a keeper (keeper.h), and inherits all variables. Its own PATH and directory locate it.
  bool has_keeper = false;
  int keeper_holds = -1;            // a descriptor that stays open until all its processes are gone
  std::optional<ChildUser> user{};  // needs root
};

struct ExitStatus {
  int code = 0;
  int signal = 0;  // not 0 if a signal ended the process

  [[nodiscard]] bool succeeded() const { return code == 0 && signal == 0; }
  // "exited with code 2", "was killed by SIGSEGV"
  [[nodiscard]] std::string to_string() const;
};

class ChildProcess {
 public:
  // Call it on the main thread: the kernel kills the child when the calling thread ends. The child is in another process group,
  // so Ctrl-C reaches only the harness. Without a guard, it gets no input and no SQUALL_ variables, which a broker would read.
  [[nodiscard]] static std::expected<ChildProcess, std::string> start(const ChildOptions& options);
  // A guard leads a process group, and kills it when the harness exits, even by SIGKILL. It is a copy of the harness, so start
  // it while that is still small and has one thread.
  [[nodiscard]] static std::expected<ChildProcess, std::string> start_guard();
  ChildProcess(ChildProcess&& other) noexcept;
  ChildProcess& operator=(ChildProcess&&) = delete;
  ChildProcess(const ChildProcess&) = delete;
  ChildProcess& operator=(const ChildProcess&) = delete;
  // Kills the process group, and blocks until the process is gone.
  ~ChildProcess();

  // 0 once `exit_status` has returned a status. With a keeper, it is the keeper's.
  [[nodiscard]] pid_t pid() const { return pid_; }
  // To the whole process group. Does nothing once the process has exited.
  void send(int signal) const;
  // Empty while the process exists. Does not block.
  [[nodiscard]] std::optional<ExitStatus> exit_status();

 private:
  explicit ChildProcess(pid_t pid) : pid_{pid} {}

  pid_t pid_;  // 0 once the process is reaped
  pid_t guard_ = 0;
  runtime::UniqueFd lifeline_;  // of a guard: the pipe whose end it waits for
  runtime::UniqueFd keeper_;    // the socket to its keeper
  std::optional<ExitStatus> status_;
};

// The path of an executable file in PATH or an sbin directory. A name with a slash is only checked.
// `path` replaces PATH, and relative paths start at `directory`.
[[nodiscard]] std::optional<std::string> find_executable(const std::string& name, const char* path = nullptr,
                                                         const std::string& directory = {});
// The last lines of a text file, each indented and preceded by a newline.
[[nodiscard]] std::string last_lines_of(const std::string& path, std::size_t count);

}  // namespace squall::supervisor
