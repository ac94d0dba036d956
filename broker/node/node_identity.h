// How the rest of the cluster knows this process. The start fills it in; it does not change afterwards.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/listener_kind.h"
#include "core/base/uuid.h"
#include "core/runtime/io.h"

namespace squall::broker {

struct ListenerState {
  ListenerKind kind = ListenerKind::broker;
  ListenerConfig config;
  runtime::Endpoint local;
  // What clients of this listener are told to connect to.
  std::string advertised_host;
  std::uint16_t advertised_port = 0;
};

struct NodeIdentity {
  std::string cluster_id;
  Uuid incarnation;                      // of this process, for the controller
  std::vector<ListenerState> listeners;  // bound, in the order of `listeners`; those of the broker role first
};

}  // namespace squall::broker
