// What the control API does on the simulator's thread. docs/reference/control.md describes the requests and replies.
#pragma once

#include "core/base/json.h"
#include "tools/squall/control/loopback_http.h"

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;
class ServeExtension;

// ---- control_commands.cc: these change the run ----
[[nodiscard]] HttpReply inject_on_request(ClusterRun& run, JsonView fault);
[[nodiscard]] HttpReply heal_on_request(ClusterRun& run, JsonView request);

// ---- control_queries.cc: these change nothing ----
[[nodiscard]] Json cluster_state_json(ClusterRun& run);
[[nodiscard]] Json impact_so_far_json(ClusterRun& run, const ImpactMeter& meter, ServeExtension& application);

}  // namespace squall::scenarios
