// Ends the TLS connections of real clients in memory, because the simulator's TLS has no cryptography.
//
// The same bytes from the clients, in the same order, give the same bytes back.
#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "sim/features/applications/network/kafka_conversation.h"
#include "sim/features/applications/network/test_authority.h"

namespace squall::scenarios {

// Either side of one connection, whose bytes the caller carries.
class MemoryTls {
 public:
  // `identity` may be null.
  MemoryTls(SSL_CTX* context, const TestIdentity* identity);

  [[nodiscard]] SSL* ssl() const { return ssl_.get(); }
  [[nodiscard]] bool is_established() const { return is_established_; }
  // Advances the handshake, and appends to `plain`. False if the connection has ended; OpenSSL's error queue then has the
  // cause.
  [[nodiscard]] bool decrypt(ByteView bytes, ByteBuffer& plain);
  void send(ByteView plain);
  // Sends the alert that ends the stream.
  void shut_down();
  // The bytes for the peer.
  [[nodiscard]] ByteBuffer take_output();

 private:
  OpenSslPointer<SSL, SSL_free> ssl_;
  bool is_established_ = false;
};

// The server's side of one connection.
class TerminatedTls : public MemoryTls {
 public:
  struct Received {
    ByteBuffer plain;
    bool has_ended = false;  // close the connection after `take_output`
    std::optional<ClientMistake> mistake;
  };

  TerminatedTls(SSL_CTX* context, const TestIdentity& identity, const SecuritySpec& security);

  [[nodiscard]] Received receive(ByteView bytes);

  // Set once the handshake is complete: the user that the client's certificate names, or "" without a certificate.
  [[nodiscard]] const std::optional<std::string>& user() const { return user_; }

 private:
  [[nodiscard]] std::optional<ClientMistake> handshake_mistake() const;

  const SecuritySpec& security_;
  std::optional<std::string> user_;
  bool has_received_ = false;
};

// It and `security` must outlive its connections.
class TlsTerminator {
 public:
  TlsTerminator(const SecuritySpec& security, const std::vector<std::string>& hosts);

  [[nodiscard]] TestAuthority& authority() { return authority_; }
  [[nodiscard]] std::unique_ptr<TerminatedTls> accept(bool has_certificate_expired);

 private:
  const SecuritySpec& security_;
  TestAuthority authority_;
  TestIdentity valid_;
  TestIdentity expired_;
  OpenSslPointer<SSL_CTX, SSL_CTX_free> context_;
};

}  // namespace squall::scenarios
