// The patterns that change the cluster, the group or the network while a client is between two steps of the protocol.
#pragma once

#include <string_view>

#include "sim/search/aimed/episode.h"

namespace squall::scenarios::aimed {

// It changes a setting of the cluster, and so affects every program with transactions.
inline constexpr std::string_view id_expiry_pattern = "expired-transactional-id";

void thread_delays(Episode& episode);
void thread_delays_at_restart(Episode& episode);
void repeated_resets(Episode& episode);
void overlapping_rebalances(Episode& episode);
void restart_in_outage(Episode& episode);
void restart_in_rebalance(Episode& episode);
void leader_moves_at_start(Episode& episode);
void expired_transactional_id(Episode& episode);

}  // namespace squall::scenarios::aimed
