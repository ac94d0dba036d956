// Fault patterns for the routine of a deployment: new addresses, changed topics, new tokens and unexpected input.
#pragma once

#include <string_view>

#include "sim/search/aimed/episode.h"

namespace squall::scenarios::aimed {

// Its patterns run only on request, because a program may be right to stop.
inline constexpr std::string_view bad_input_family = "bad-input";

void changed_addresses(Episode& episode);
void reused_addresses(Episode& episode);
void single_replica(Episode& episode);
// It deletes records, so its runs check only that the program recovers.
void recreated_topic(Episode& episode);
void expiring_token(Episode& episode);
void repeated_input(Episode& episode);
void malformed_input(Episode& episode);
void tombstone_input(Episode& episode);
void unknown_schema_input(Episode& episode);

}  // namespace squall::scenarios::aimed
