// The client's side of SaslHandshake and SaslAuthenticate. Only `Connection` calls it.
#pragma once

#include "core/client/connection.h"
#include "core/client/security.h"

namespace squall::client {

// May wait. No other request may be sent meanwhile. Returns the session's lifetime (KIP-368), or zero if it has no end. A
// rejection is recorded in `security`.
[[nodiscard]] Result<Duration> authenticate(runtime::World& world, Connection& connection, Security& security,
                                            Instant deadline);

}  // namespace squall::client
