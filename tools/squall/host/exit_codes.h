// The exit codes of `squall`, and how a command reports the error that it exits with.
#pragma once

#include <string>

namespace squall::tools {

inline constexpr int exit_held = 0;     // passed
inline constexpr int exit_failed = 1;   // a check failed, or the run was inconclusive
inline constexpr int exit_usage = 2;    // bad usage or scenario
inline constexpr int exit_harness = 3;  // internal error

// Prints one line on standard error or, with `json`, one object {"verdict":"error",...} on standard output. `id` names the run
// concerned, if any. Returns `code`.
int complain(const std::string& what, bool json, int code, const std::string& id = {});

}  // namespace squall::tools
