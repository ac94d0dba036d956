// Starts the first process of a program, in the same state every time.
#pragma once

#include <array>
#include <expected>
#include <map>
#include <string>

#include "core/runtime/linux/unique_fd.h"
#include "sim/programs/host.h"
#include "sim/programs/virtual/isolation/image_loader.h"
#include "sim/programs/virtual/isolation/private_files.h"
#include "sim/programs/virtual/isolation/shown_user.h"
#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {

// This process's variables, without those that differ between two terminals.
[[nodiscard]] std::map<std::string, std::string> inherited_variables();

// "the kernel does not allow ACTION (reason); remedy"
[[nodiscard]] std::string missing_permission(std::string_view action, int error);
// Tries on a child process what virtual time needs from the kernel.
[[nodiscard]] std::expected<void, std::string> check_tracing();

// The kernel would give a script's real path to its interpreter, and would not find an interpreter in a private directory.
struct Executable {
  std::string path;                            // for execve
  std::vector<std::string> first_arguments{};  // if not empty, they replace the first argument
  LoadedProgram program{};                     // if it is set, `path` is its loader
};
// The error is an errno value.
[[nodiscard]] std::expected<Executable, int> find_executable(PrivateFiles& files, const FileUser& user,
                                                             const std::string& directory, const std::string& name,
                                                             int depth = 0);

struct LaunchedProcess {
  Tracee tracee;                             // it has returned from execve
  std::array<runtime::UniqueFd, 2> outputs;  // by `OutputStream`
  std::size_t file_layer = 0;
  std::optional<ShownUser> user;
  LoadedProgram program;
};

[[nodiscard]] std::expected<LaunchedProcess, std::string> launch_traced(PrivateFiles& files, const Launch& launch,
                                                                        const std::string& host_name,
                                                                        const HostOptions& options);

}  // namespace squall::supervisor
