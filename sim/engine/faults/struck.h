// What faults strike, in the words of who runs a cluster: kinds of files, of nodes, and of links between them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/plan/plan.h"
#include "sim/verdict/fault_statistics.h"

namespace squall::scenarios {

// Of a server's file, by its path: "log segment", "index", "quorum state", …
[[nodiscard]] std::string_view kind_of_file(std::string_view path);

// Fills in `struck` of the faults that struck no files: a "broker", or for a link "broker-controller". Its effects may be 0.
void name_struck(std::vector<FaultEntry>& faults, const Plan& plan);

// What all faults of one kind did to one kind of thing.
struct StruckKind {
  std::string fault;
  std::string what;  // empty: those that struck nothing
  std::int64_t injected = 0;
  std::int64_t changed = 0;  // of those, how many changed something there
  std::int64_t effects = 0;
};
// By fault, then by what it struck.
[[nodiscard]] std::vector<StruckKind> sum_up(const std::vector<FaultEntry>& faults);

}  // namespace squall::scenarios
