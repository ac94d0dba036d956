// One OpenSSL session on memory buffers. It makes no system call and never waits, so any thread may run it, one at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/runtime/linux/tls/openssl.h"
#include "core/runtime/tls.h"

namespace squall::runtime {

// The most plaintext that one record holds.
inline constexpr std::size_t tls_record_bytes_max = std::size_t{16} * 1024;

class TlsSession {
 public:
  enum class State : std::uint8_t { ready, needs_input, ended, failed };

  // Installs the callbacks that sessions need.
  static void prepare(SSL_CTX& context);
  [[nodiscard]] static int on_certificate(int is_valid, X509_STORE_CTX* chain);

  // A client's `host` goes into the handshake (SNI).
  TlsSession(SSL_CTX& context, std::optional<std::string_view> host, bool verify_host);
  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Ciphertext from the peer. Calls consume it from the front, and need more only when it is empty.
  ByteView input;
  // Ciphertext for the peer that calls other than `encrypt` have produced: handshake messages and alerts.
  ByteBuffer output;

  // Advances the handshake. `ready` means that it is complete.
  State shake_hands();
  // Decrypts until `into` is full (`ready`) or another state is reached. Adds the bytes produced to `count`. `input` may lie
  // inside `into`, at least one record's length after its start.
  State decrypt(MutableBytes into, std::size_t& count);
  // Appends `output`, and then the records for `plain`, to `records`. False if the session has failed.
  [[nodiscard]] bool encrypt(ByteView plain, ByteBuffer& records);
  // Makes the next `encrypt` switch to a new key. False if that is not possible now, or ever, as in TLS 1.2.
  [[nodiscard]] bool update_key();
  // Puts close_notify into `output`.
  void shut_down();

  // Set once a call has failed.
  [[nodiscard]] const std::optional<TlsError>& error() const { return error_; }
  // After the handshake.
  [[nodiscard]] TlsPeer peer() const;
  // From the peer's certificate to the trust anchor. The session owns them.
  [[nodiscard]] std::vector<X509*> verified_chain() const;
  [[nodiscard]] std::size_t decrypted_bytes() const;
  // Whether the peer's messages need a reply, such as a key update.
  [[nodiscard]] bool owes_reply() const;

  // For kernel TLS. Call it before the handshake; afterwards `server_secret` is the first TLS 1.3 traffic secret.
  void keep_server_secret() { keeps_secret_ = true; }
  [[nodiscard]] ByteView server_secret() const { return server_secret_; }

 private:
  static BIO_METHOD* memory_method();
  static void on_secret(const SSL* ssl, const char* line);
  State state_after(int result);
  [[nodiscard]] TlsError classify(unsigned long code) const;

  OpenSslPtr<SSL, SSL_free> ssl_;
  std::string host_;
  ByteBuffer* sink_ = &output;
  std::optional<TlsError> error_;
  std::optional<TlsError> certificate_error_;
  bool keeps_secret_ = false;
  ByteBuffer server_secret_;
};

}  // namespace squall::runtime
