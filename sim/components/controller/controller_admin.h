// The controller's rules for configuration edits, feature levels, controller registrations and replica placement.
#pragma once

#include "sim/components/controller/controller_pair.h"

namespace squall::components::controller_search {

// An outdated node lacks transaction.version 2 and the levels of metadata.version above 29.
[[nodiscard]] raft::SupportedFeatures features_of(bool outdated);

// Returns false for an operation of another kind.
bool apply_admin_operation(ComponentRun& run, Model& model, ControllerPair& pair, const Operation& operation);

// Active brokers come first, and use every rack before any rack is repeated.
[[nodiscard]] bool is_well_placed(const Model& model, const Ids& replicas);

}  // namespace squall::components::controller_search
