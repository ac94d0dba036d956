// What this broker asks of the control plane for itself, whichever that is.
#pragma once

#include "broker/broker_state.h"
#include "broker/control/controller_channel.h"
#include "broker/zk_mode/znode_plane.h"

namespace squall::broker {

// May wait, until `deadline`.
template <class Request>
[[nodiscard]] ControllerResult<typename Request::Response> ask_controller(BrokerState& broker, ControllerChannel* channel,
                                                                          const Request& request, Instant deadline) {
  if (broker.znodes() != nullptr && !broker.znodes()->is_led_by_quorum()) return broker.znodes()->submit(request, deadline);
  return channel->ask(request, deadline);
}

}  // namespace squall::broker
