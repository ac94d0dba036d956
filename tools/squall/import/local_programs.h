// Finds the programs of this machine that can run in place of a service's container.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tools/squall/import/compose.h"

namespace squall::imports {

struct LocalProgram {
  std::vector<std::string> command{};  // a guess if `obstacle` is set
  std::string obstacle{};              // why it cannot run
  std::filesystem::path directory{};
  Variables env{};
  // These are for the stock servers.
  std::string replaced_image{};
  std::vector<std::string> setup{};
  std::string user{};
  std::string ready_output{};
  std::string stop_signal{};
  std::int64_t port = 0;
  std::vector<std::string> dropped{};           // the variables and files that have no effect
  std::vector<std::string> unplaced_volumes{};  // their paths, which no variable names
};

[[nodiscard]] LocalProgram find_local_program(const ComposeService& service);
// Leaves the variables in a command of the form `sh -c LINE` to the shell.
[[nodiscard]] std::vector<std::string> with_shell_variables(std::vector<std::string> command);
// Whether the program of a command, or the first one of its shell line, is on this machine.
[[nodiscard]] bool can_run_here(const std::vector<std::string>& command, const std::filesystem::path& directory);

}  // namespace squall::imports
