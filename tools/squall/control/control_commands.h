// What the control API does on the simulator's thread. docs/reference/control.md describes the requests and replies.
#pragma once

#include "base/json.h"
#include "tools/squall/control/loopback_http.h"

namespace squall::scenarios {

class ActiveRun;
class ServeExtension;

// ---- control_commands.cc: these change the run ----
[[nodiscard]] HttpReply inject_on_request(ActiveRun& run, JsonView fault);
[[nodiscard]] HttpReply heal_on_request(ActiveRun& run, JsonView request);

// ---- control_queries.cc: these change nothing ----
[[nodiscard]] Json cluster_state_json(ActiveRun& run);
[[nodiscard]] Json impact_so_far_json(ActiveRun& run, ServeExtension& application);

}  // namespace squall::scenarios
