// Requests of clients that the controller decides on, as a broker hands them on (KIP-590).
#pragma once

#include "broker/control/controller_channel.h"
#include "broker/handlers/handler.h"
#include "core/protocol/messages/create_topics.h"

namespace squall::broker {

// The handler of such an API on a broker's listener. May wait. Whoever is the active controller is asked: this node by a call,
// another in an Envelope; again while there is none, or when who was asked is deposed before it has decided, for as long as the
// client waits for an answer at most. `handler` is the controller's own.
[[nodiscard]] Disposition forward_to_controller(RequestContext& context, const BrokerConfig& config, ControlPlane& control,
                                                const ApiHandler& handler);

// May wait. Creates topics automatically, with the principal and host of the client whose request names them, so that the
// broker itself needs no Create permission.
[[nodiscard]] ControllerResult<protocol::CreateTopicsResponse> create_topics_as_client(
    const RequestContext& context, ControlPlane& control, const protocol::CreateTopicsRequest& request, Instant deadline);

}  // namespace squall::broker
