// Real TLS for server programs: their PEM stores, and the client's end of the sessions that a relay opens to them.
#pragma once

#include <openssl/ssl.h>

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/features/applications/network/test_authority.h"
#include "sim/features/applications/network/tls_terminator.h"
#include "sim/programs/host.h"
#include "sim/targets/launch/layout.h"
#include "sim/world/node.h"

namespace squall::scenarios {

// It must outlive its sessions.
class ServerTls {
 public:
  ServerTls(const TargetSetup& setup, const supervisor::Host& host);

  // Writes the stores, and replaces the key store whenever the harness changes its expiry, for as long as `timer` runs.
  [[nodiscard]] std::expected<void, std::string> install(sim::Node& machine, const NodeLayout& node, supervisor::Timer& timer);

  // May wait. Ends the simulated TLS of a client of `machine`, and starts a real session with the same identity, which checks
  // the server's certificate and host name. Null if the simulated handshake fails.
  [[nodiscard]] std::unique_ptr<MemoryTls> translate(sim::Node& machine, std::unique_ptr<runtime::Connection>& connection);

 private:
  [[nodiscard]] std::expected<void, std::string> write_key_store(const NodeLayout& node, std::optional<WallTime> expires);
  void follow_expiry(sim::Node& machine, const NodeLayout& node, supervisor::Timer& timer, std::optional<Instant> written);

  const TargetSetup& setup_;
  const supervisor::Host& host_;
  TestAuthority authority_;
  std::map<std::string, TestIdentity> users_;
  OpenSslPointer<SSL_CTX, SSL_CTX_free> context_;
};

}  // namespace squall::scenarios
