// TLS on a Connection. The Linux runtime uses OpenSSL. The simulator models identity, trust, expiry and cost, without
// cryptography (docs/reference/tls.md).
//
//   TlsContext context{*world.load_tls(settings)};
//   auto peer = context.connect(connection, "broker-1.example", deadline);  // `connection` now encrypts
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/io.h"

namespace squall::runtime {

// The content of a key store or trust store. PEM and PKCS#12 are told apart by the content.
struct TlsStore {
  std::string origin;  // for error messages, such as "ssl.keystore.location '/etc/kafka/broker.p12'"
  std::string content;
  std::optional<std::string> password{};
  bool operator==(const TlsStore&) const = default;
};

enum class ClientAuth : std::uint8_t { none, requested, required };

// A sender changes its key after this much plaintext, as Java does. One that cannot ends the connection after twice as much,
// which is still within the limit of AES-GCM (RFC 8446, section 5.5).
inline constexpr std::uint64_t tls_key_update_bytes = std::uint64_t{1} << 37U;

// Holds secrets: never print it.
struct TlsSettings {
  std::optional<TlsStore> key_store{};        // a private key and its certificate chain; a server needs one
  std::optional<std::string> key_password{};  // unset: the key store's password
  std::optional<TlsStore> trust_store{};      // unset: the system's certificate authorities
  bool tls_1_2 = true;
  bool tls_1_3 = true;
  std::vector<std::string> cipher_suites{};    // Java (IANA) names; empty: the defaults
  ClientAuth client_auth = ClientAuth::none;   // as a server
  bool verify_host_name = true;                // as a client
  bool use_kernel = false;                     // let the kernel encrypt if it can, so that send_file copies nothing
  std::optional<TlsStore> revocation_lists{};  // PEM or DER
  bool fetch_revocation_lists = false;         // from the distribution points of the peer's certificates
  bool revocation_leaf_only = false;
  std::uint64_t key_update_bytes = tls_key_update_bytes;

  [[nodiscard]] bool checks_revocation() const { return revocation_lists || fetch_revocation_lists; }
  bool operator==(const TlsSettings&) const = default;
};

struct TlsCertificate {
  std::string subject;                           // RFC 2253, as Java's X500Principal prints it
  std::vector<std::string> alternative_names{};  // "DNS:host" and "IP:address"
  WallTime not_before{};                         // the latest start in its chain
  WallTime not_after{};                          // the earliest expiry in its chain
};

struct TlsPeer {
  std::optional<std::string> subject{};  // of the verified certificate; a client may have none
  std::string protocol{};                // "TLSv1.3"
  std::string cipher_suite{};            // its Java name
  bool kernel_encrypts = false;
};

enum class TlsFailure : std::uint8_t {
  closed,            // the connection ended or failed
  timed_out,         // the deadline passed
  too_large,         // the peer sent more than `tls_handshake_bytes_max`
  not_tls,           // the peer speaks another protocol
  no_common_suite,   // or no common version
  no_certificate,    // the client has none, and one is required
  untrusted,         // the peer's certificate has no chain to the trust store, or is not for this use
  expired,           // or is not valid yet
  wrong_host,        // the server's certificate is for another host
  rejected_by_peer,  // it sent an alert
  protocol,          // any other violation
  revoked,           // a certificate of the peer is on a revocation list
};
inline constexpr std::size_t tls_failure_count = 12;
inline constexpr std::size_t tls_handshake_bytes_max = std::size_t{128} * 1024;

// For events and metric labels, such as "wrong-host".
[[nodiscard]] std::string_view to_string(TlsFailure failure);

struct TlsError {
  TlsFailure failure = TlsFailure::protocol;
  std::string message;  // one line; it may quote the peer's certificate, escaped
};

using TlsHandshake = std::expected<TlsPeer, TlsError>;

// Keys, trust and options that `World::load_tls` has loaded. Immutable, and only for connections of that World.
class TlsCredentials {
 public:
  virtual ~TlsCredentials() = default;
  // Nothing without a key store.
  [[nodiscard]] virtual const std::optional<TlsCertificate>& certificate() const = 0;
  [[nodiscard]] virtual bool has_trust_store() const = 0;
  // May wait. Runs the handshake on a connection that has carried no bytes, as a client of `host` or else as a server. On
  // success `connection` becomes one that encrypts and owns the old one. On failure it stays, and can only be closed.
  [[nodiscard]] virtual TlsHandshake handshake(std::unique_ptr<Connection>& connection,
                                               std::optional<std::string_view> host) const = 0;
  // May wait. Checks without a network that this client and `server` accept each other. Host names are not checked.
  [[nodiscard]] virtual std::optional<TlsError> check_against(const TlsCredentials& server) const = 0;
};

struct TlsHandshakeCounts {
  std::uint64_t completed = 0;
  std::array<std::uint64_t, tls_failure_count> failed{};
};

// The current credentials of a listener or a client. Replacing them affects only later handshakes.
class TlsContext {
 public:
  TlsContext() = default;
  explicit TlsContext(std::shared_ptr<const TlsCredentials> credentials) : credentials_{std::move(credentials)} {}

  void replace(std::shared_ptr<const TlsCredentials> credentials) { credentials_ = std::move(credentials); }
  // Null until there are any; handshakes fail until then.
  [[nodiscard]] const std::shared_ptr<const TlsCredentials>& credentials() const { return credentials_; }

  // Both may wait, until `deadline` or until another fiber closes the connection. See `TlsCredentials::handshake`. Afterwards
  // the connection has no deadline. `host` is the name or address that was dialled.
  [[nodiscard]] TlsHandshake connect(std::unique_ptr<Connection>& connection, std::string_view host, Instant deadline);
  [[nodiscard]] TlsHandshake accept(std::unique_ptr<Connection>& connection, Instant deadline);

  [[nodiscard]] const TlsHandshakeCounts& connects() const { return connects_; }
  [[nodiscard]] const TlsHandshakeCounts& accepts() const { return accepts_; }

 private:
  TlsHandshake run(std::unique_ptr<Connection>& connection, std::optional<std::string_view> host, Instant deadline);

  std::shared_ptr<const TlsCredentials> credentials_;
  TlsHandshakeCounts connects_;
  TlsHandshakeCounts accepts_;
};

}  // namespace squall::runtime
