// Whether the cluster recovered after the trigger of its harm had ended, and which feedback loop prolonged that harm.
// docs/reference/memory.md defines the loops, and reports/run/recovery_text.h has the wording.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/record/run_record.h"

namespace squall::scenarios {

struct Plan;
struct RunResult;

struct FeedbackLoop {
  enum class Kind : std::uint8_t {
    controller_storm,
    spreading_crash,
    crash_loop,
    gc_spiral,
    connection_storm,
    controller_saturation,
    page_cache,
    probe_loop,
  };

  Kind kind{};
  // These two are counted after the trigger. Their meaning depends on the kind, as `find_loop` shows.
  std::int64_t steps = 0;
  std::int64_t effects = 0;
  Obstacle resource{};  // for which the clients waited, in the last three kinds
};

struct Recovery {
  enum class State : std::uint8_t {
    recovered,
    unknown,  // the run's duration ended too soon after the trigger, or after the last harm
    lasting,
  };

  State state{};
  std::optional<Instant> trigger_ended{};  // the last fault or burst; empty if the load was steady
  Instant harm_ended{};
  Instant load_ended{};            // the end of the run's duration
  bool has_stopped = false;        // a violation ended the run before that, at `load_ended`
  bool is_trigger_recent = false;  // why the state is unknown
  std::optional<FeedbackLoop> loop{};
  // The harm includes pauses or exits that no fault scripted, or a wait for an overloaded resource, or it follows a burst
  // alone.
  bool is_by_load = false;
  Obstacle overloaded{};  // a resource for which clients waited in the last ten seconds of the load, or later
};

// Empty without harm, and unless the run has traced its waits.
[[nodiscard]] std::optional<Recovery> recovery_of(const Plan& plan, const RunResult& result);

}  // namespace squall::scenarios
