// The process of a share group's member: it polls, works, acknowledges, and may come and go.
#pragma once

#include "sim/engine/cluster.h"
#include "sim/features/share/share_group.h"
#include "sim/scenario/language/feature_row.h"

namespace squall::scenarios::share {

void run_share_member(const FeatureSetup& setup, ShareGroup& group, ClientNode& node, runtime::World& world);

}  // namespace squall::scenarios::share
