// The keys that name server programs and Kafka releases. `ProgramSet` checks the installations, before a run.
#pragma once

#include <string>
#include <string_view>

#include "sim/scenario/language/keys.h"

namespace squall::scenarios {

void add_program_keys(schema::Keys& keys, ClusterSpec& spec);
// `program` and `finalize` of a rolling_restart.
void parse_upgrade(Section& section, FaultSpec& into);
// The release to whose feature levels the step raises the cluster; empty if there is none.
[[nodiscard]] std::string finalized_release(const FaultSpec& fault);

// Whether `nodes` of a `ProgramChoice` matches a server in every run.
[[nodiscard]] bool has_servers_named(const Scenario& scenario, std::string_view nodes);

class ErrorSink;
void check_program_references(const Scenario& scenario, ErrorSink& errors);

}  // namespace squall::scenarios
