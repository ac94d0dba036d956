// The component search of stored ACLs and the authorizer.
#pragma once

#include "sim/components/framework/component.h"

namespace squall::components {

[[nodiscard]] const Component& acls_component();

}  // namespace squall::components
