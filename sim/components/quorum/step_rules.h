// Predicts one step of a quorum member from its previous state and its disk (KIP-595, KIP-630, KIP-853, KIP-996).
#pragma once

#include "sim/components/framework/component.h"
#include "sim/components/quorum/cluster.h"

namespace squall::components::quorum_search {

// `node` has the state after the step, and the disk from before it.
void check_step(ComponentRun& run, const raft::testing::Node& node, const raft::Quorum& before, const raft::Event& event,
                const raft::Effects& effects);

}  // namespace squall::components::quorum_search
