#include "core/runtime/tls.h"

#include "core/runtime/world.h"

namespace squall::runtime {

std::string_view to_string(TlsFailure failure) {
  constexpr std::array<std::string_view, tls_failure_count> names{
      "closed",    "timed-out", "too-large",  "not-tls",          "no-common-suite", "no-certificate",
      "untrusted", "expired",   "wrong-host", "rejected-by-peer", "protocol",        "revoked"};
  return names.at(static_cast<std::size_t>(failure));
}

std::expected<std::shared_ptr<const TlsCredentials>, std::string> World::load_tls(const TlsSettings& /*settings*/) {
  return std::unexpected{"TLS is not available in this runtime"};
}

TlsHandshake TlsContext::connect(std::unique_ptr<Connection>& connection, std::string_view host, Instant deadline) {
  return run(connection, host, deadline);
}

TlsHandshake TlsContext::accept(std::unique_ptr<Connection>& connection, Instant deadline) {
  return run(connection, std::nullopt, deadline);
}

TlsHandshake TlsContext::run(std::unique_ptr<Connection>& connection, std::optional<std::string_view> host, Instant deadline) {
  const std::shared_ptr<const TlsCredentials> credentials = credentials_;  // outlives a reload during the handshake
  if (!credentials) return std::unexpected{TlsError{TlsFailure::closed, "the TLS settings are not loaded yet"}};
  connection->set_deadline(deadline);
  TlsHandshake result = credentials->handshake(connection, host);
  TlsHandshakeCounts& counts = host ? connects_ : accepts_;
  if (result) {
    ++counts.completed;
    connection->set_deadline(end_of_time);
  } else {
    ++counts.failed.at(static_cast<std::size_t>(result.error().failure));
  }
  return result;
}

}  // namespace squall::runtime
