// Each operation writes one configuration, and predicts whether it is valid and what it means.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components::tools_search {

[[nodiscard]] std::vector<OperationKind> config_operations();
void apply_config_operation(ComponentRun& run, const Operation& operation);

}  // namespace squall::components::tools_search
