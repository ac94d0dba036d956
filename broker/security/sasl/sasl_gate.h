// The gate of a connection to a SASL listener. It connects a SaslSession and a mechanism to the wire, the log and the metrics.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "broker/config/sasl_settings.h"
#include "broker/network/connection_gate.h"
#include "broker/security/sasl/key_source.h"
#include "core/protocol/sasl/scram.h"

namespace squall::broker {

// Returns a user's current credential. Never waits.
using ScramLookup =
    std::function<std::optional<protocol::sasl::ScramCredential>(const std::string& user, protocol::sasl::Mechanism mechanism)>;

// What the connections of one listener share.
struct SaslListener {
  struct Logins {
    std::uint64_t succeeded = 0;
    std::uint64_t reauthenticated = 0;
    std::uint64_t failed = 0;
  };

  const SaslSettings& node;
  const ListenerSasl& settings;
  const ScramLookup& scram;
  std::unique_ptr<KeySource> keys{};  // null unless it verifies tokens

  std::map<std::string_view, Logins> logins{};  // by mechanism, or "none" before a handshake
  std::uint64_t expired_sessions = 0;
  std::int64_t unauthenticated_connections = 0;
};

// Both references outlive the gate.
[[nodiscard]] std::unique_ptr<ConnectionGate> create_sasl_gate(runtime::World& world, SaslListener& listener,
                                                               ConnectionInfo& connection);

}  // namespace squall::broker
