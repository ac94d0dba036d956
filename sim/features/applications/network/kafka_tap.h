// The layer of a relay to a broker. It ends the program's TLS, reports requests and responses, and replaces the brokers'
// addresses with those that the program can reach.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "sim/features/applications/network/addresses.h"
#include "sim/features/applications/network/application_network.h"
#include "sim/features/applications/network/kafka_conversation.h"
#include "sim/features/applications/network/relay.h"
#include "sim/features/applications/traffic/traffic_source.h"

namespace squall::scenarios {

class ClientCredentials;
struct ServerNode;

// The tap uses these only while the program's end is open.
struct KafkaTapOptions {
  ClusterRun& run;
  const ServerNode& broker;
  std::span<const BrokerPort> addresses;
  ClientCredentials* credentials;  // null without a [security] table
  TrafficWatch* traffic;           // null if the program is not monitored
  TrafficConnectionId connection;
  TrafficSource source;
  std::function<bool(const RequestMoment&)> on_moment;  // may be empty
  std::function<void(const ClientMistake&)> on_mistake;
};

[[nodiscard]] std::unique_ptr<RelayLayer> make_kafka_tap(KafkaTapOptions options);

}  // namespace squall::scenarios
