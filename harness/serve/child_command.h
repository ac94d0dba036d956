// The user's command, in a process group that does not outlive this process.
//
// A guard process leads the group and waits on a pipe. When this process ends, even by SIGKILL, the pipe closes and the guard
// kills the group.
#pragma once

#include <sys/types.h>

#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "harness/serve/extension.h"
#include "runtime/linux/unique_fd.h"

namespace squall::scenarios {

class ChildCommand {
 public:
  ChildCommand() = default;
  ~ChildCommand() { kill_group(); }
  ChildCommand(const ChildCommand&) = delete;
  ChildCommand& operator=(const ChildCommand&) = delete;

  // Forks the guard. Call it while this process is still small, and has one thread.
  [[nodiscard]] std::expected<void, std::string> prepare();
  [[nodiscard]] std::expected<void, std::string> start(std::vector<std::string> words, std::span<const ServeVariable> variables,
                                                       bool output_to_stderr);
  [[nodiscard]] bool running() const { return command_ > 0; }
  // The wait status, once, when the command has ended.
  [[nodiscard]] std::optional<int> reap();
  void signal_group(int signal) const;
  // Kills all that is left, and waits for the command.
  void kill_group();

 private:
  runtime::UniqueFd lifeline_;
  pid_t guard_ = 0;
  pid_t command_ = 0;
};

}  // namespace squall::scenarios
