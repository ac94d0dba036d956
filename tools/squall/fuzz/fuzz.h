// `squall fuzz`: a sweep of generated scenarios (docs/reference/fuzz.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/squall/sweep/sweep.h"

namespace squall::tools {

struct FuzzArguments {
  SweepArguments sweep;  // without scenarios, variants and `explore`
  bool no_components = false;
  bool no_feedback = false;
  std::string focus = "all";
  std::vector<std::string> without;  // mechanisms
  std::string corpus;                // a file; empty: the built-in one
  std::string save_corpus;
  std::optional<std::uint64_t> show;  // print the scenario of this seed, and run nothing
};

// Returns the exit codes of `sweep_command`.
[[nodiscard]] int fuzz_command(const FuzzArguments& arguments);

}  // namespace squall::tools
