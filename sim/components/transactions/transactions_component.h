// The component search of the transaction coordinator's state machine (broker/transactions/core).
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& transactions_component();

}  // namespace squall::components
