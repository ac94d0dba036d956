// A class data sharing archive for each Kafka installation, which saves most of a JVM's start-up time.
//
// The archive affects a run. It is therefore created in virtual time too, so that every machine gets an equivalent one.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "sim/targets/hosted/java_programs.h"

namespace squall::scenarios {

// Like `java_programs_of`, with archives from $XDG_CACHE_HOME/squall. Creating a missing one takes about 20 CPU-seconds.
[[nodiscard]] std::expected<std::vector<JavaProgram>, std::string> java_programs_with_archives(const ProgramSet& programs);

}  // namespace squall::scenarios
