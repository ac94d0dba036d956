// How a client secures its connections: TLS, SASL, or both. Put it into `ConnectionOptions::security`.
//
//   options.security = std::make_shared<Security>(tls, SaslLogin{.mechanism = Mechanism::plain, .user = "a", .password = "b"});
//
// Share one between the connections of a client, on one thread: it caches the token and the derived SCRAM key.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/client/error.h"
#include "core/client/sasl_login.h"
#include "core/protocol/sasl/scram.h"
#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::client {

// The detail of the `disconnected` error of a connection whose TLS handshake failed.
inline constexpr std::string_view tls_handshake_failed = "the TLS handshake failed";

class TokenSource;

class Security {
 public:
  // Either may be absent.
  Security(std::shared_ptr<runtime::TlsContext> tls, std::optional<SaslLogin> login);

  [[nodiscard]] runtime::TlsContext* tls() const { return tls_.get(); }
  // Null without SASL. A login in progress keeps its own reference.
  [[nodiscard]] const std::shared_ptr<const SaslLogin>& login() const { return login_; }
  // Takes effect at the next authentication or re-authentication.
  void replace_login(SaslLogin login);

  // May wait. An endpoint's token is cached, and refreshed in the background (token_source.h).
  [[nodiscard]] std::expected<std::string, std::string> token(runtime::World& world, const SaslLogin& login);
  // May wait.
  [[nodiscard]] ByteBuffer salted_password(runtime::World& world, const SaslLogin& login,
                                           const protocol::sasl::ScramParameters& parameters);

  // Records why a connection could not be secured, and logs it at most once in ten seconds.
  void note_failure(runtime::World& world, const runtime::Endpoint& peer, std::string reason);
  // The recorded reason if `error` is a failure of TLS or SASL, else its own text. Call it before the next wait.
  [[nodiscard]] std::string explain(const Error& error) const;

 private:
  struct CachedKey {
    protocol::sasl::ScramParameters parameters;
    ByteBuffer salted_password;
  };

  std::shared_ptr<runtime::TlsContext> tls_;
  std::shared_ptr<const SaslLogin> login_;
  std::shared_ptr<TokenSource> tokens_;
  std::optional<CachedKey> key_;
  std::string last_failure_;
  Instant log_failures_from_ = Instant::min();
};

// Whether the peer rejected the client's mechanism or credentials, or the client had none.
[[nodiscard]] bool is_authentication_failure(const Error& error);

}  // namespace squall::client
