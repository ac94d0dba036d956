// The values that name server programs and Kafka releases. `ProgramSet` checks the installations, before a run.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {

// Empty if the key is absent or wrong.
[[nodiscard]] std::string parse_server_program(Section& section, std::string_view key);
// `program` and `finalize` of a rolling_restart.
void parse_upgrade(Section& section, FaultSpec& into);
// The release to whose feature levels the step raises the cluster; empty if there is none.
[[nodiscard]] std::string finalized_release(const FaultSpec& fault);

// Whether `nodes` of a `ProgramChoice` matches a server in every run.
[[nodiscard]] bool has_servers_named(const Scenario& scenario, std::string_view nodes);
// The keys that `cluster.programs` may have.
[[nodiscard]] std::vector<std::string> program_choice_names(const Scenario& scenario);

}  // namespace squall::scenarios
