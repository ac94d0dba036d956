// Dynamic changes of key stores and trust stores. Only the node that uses a store can read it, so that node checks the change
// before the controller stores it. Kafka's admin client sends the request there. The checks of broker/config/local_checks.h run
// at the same point.
#pragma once

#include "broker/control/control_plane.h"
#include "broker/network/api_table.h"
#include "broker/security/tls/node_tls.h"

namespace squall::broker {

// Puts that check before the handler of AlterConfigs or IncrementalAlterConfigs. Any other handler is returned as it is.
[[nodiscard]] ApiHandler with_tls_update_check(ApiHandler handler, const BrokerConfig& config, ControlPlane& control,
                                               NodeTls& tls);

}  // namespace squall::broker
