// Starts the first process of a program, in the same state every time.
#pragma once

#include <array>
#include <expected>
#include <map>
#include <string>

#include "core/runtime/linux/unique_fd.h"
#include "sim/programs/host.h"
#include "sim/programs/virtual/namespaces.h"
#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {

// This process's variables, without those that differ between two terminals.
[[nodiscard]] std::map<std::string, std::string> inherited_variables();

struct LaunchedProcess {
  Tracee tracee;                             // it has returned from execve
  std::array<runtime::UniqueFd, 2> outputs;  // by `OutputStream`
};

[[nodiscard]] std::expected<LaunchedProcess, std::string> launch_traced(const Namespaces& namespaces, const Launch& launch,
                                                                        const std::string& host_name,
                                                                        const HostOptions& options);

}  // namespace squall::supervisor
