// What a failing run tells those who want a smaller one that fails likewise.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/engine/faults/firing.h"

namespace squall::scenarios {

struct Failure {
  std::uint64_t seed = 0;
  std::string check;      // of the first finding
  std::string code;       // of an assertion, its file and line
  std::string item;       // `Subject::item`
  std::string partition;  // of the subject, as `orders/0`; may be empty
  std::string what;
  Duration at{};         // since the run began
  Duration under_way{};  // since the workloads began; 0 if they had not
  std::vector<Firing> firings;
  std::vector<std::size_t> without_effect;  // indices of the firings that changed no operation
  bool forked = false;                      // the run switched seeds (--explore), so its seed alone does not repeat it
  std::string report{};                     // of a run with applications, as JSON: in real time it cannot be made again
};

// Whether both broke the same rule of the same check. Each expected event is a rule of its own, and so is each
// comparison with a model, in each direction, and each stack of a server's exception.
[[nodiscard]] inline bool same_failure(const Failure& one, const Failure& other) {
  const bool item_is_rule = one.check == "expected_events" || one.check == "matches_model" ||
                            one.check == "servers_keep_running" || one.check == "no_unexpected_exception";
  // The code of an application's exit says whether a fault came first.
  const auto is_exit = [](const Failure& failure) {
    return failure.code == "stays_down" || failure.code == "exit_without_fault";
  };
  return one.check == other.check && (one.code == other.code || (is_exit(one) && is_exit(other))) &&
         (!item_is_rule || one.item == other.item);
}

}  // namespace squall::scenarios
