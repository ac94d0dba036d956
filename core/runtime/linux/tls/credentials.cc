#include "core/runtime/linux/tls/credentials.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "core/base/quote.h"
#include "core/runtime/job.h"
#include "core/runtime/linux/tls/certificate.h"
#include "core/runtime/linux/tls/connection.h"
#include "core/runtime/linux/tls/key_choice.h"
#include "core/runtime/linux/tls/session.h"
#include "core/runtime/linux/tls/stores.h"
#include "core/runtime/linux/tls/trust_roots.h"

namespace squall::runtime {
namespace {

using ContextStep = std::expected<void, std::string>;

constexpr Duration tls_loading_time = std::chrono::milliseconds{5};

// As in Java, a version without a listed cipher suite is disabled.
ContextStep choose_tls_suites(SSL_CTX* context, const TlsSettings& settings) {
  std::string for_1_2;
  std::string for_1_3;
  for (const std::string& name : settings.cipher_suites) {
    if (name == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") continue;  // a signal that Java lists among its suites
    const std::string_view known = OPENSSL_cipher_name(name.c_str());
    if (known == "(NONE)" || name.contains("_NULL_") || name.contains("_anon_") || name.contains("_RC4_")) {
      return std::unexpected{fmt::format(
          "ssl.cipher.suites: '{}' is unknown or unsafe; use Java's names, such as TLS_AES_256_GCM_SHA384", quote(name))};
    }
    std::string& list = name.contains("_WITH_") ? for_1_2 : for_1_3;
    list.append(list.empty() ? "" : ":").append(known);
  }
  if (settings.cipher_suites.empty()) {
    for_1_2 = "ECDHE+AESGCM:ECDHE+CHACHA20:DHE+AESGCM+aRSA:DHE+CHACHA20+aRSA:!PSK";
    for_1_3 = "TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256";
  }
  const bool has_1_2 = settings.tls_1_2 && !for_1_2.empty();
  const bool has_1_3 = settings.tls_1_3 && !for_1_3.empty();
  if (!has_1_2 && !has_1_3) return std::unexpected{"ssl.cipher.suites: has no suite for a version in ssl.enabled.protocols"};
  const bool accepted = SSL_CTX_set_min_proto_version(context, has_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION) == 1 &&
                        SSL_CTX_set_max_proto_version(context, has_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION) == 1 &&
                        SSL_CTX_set_ciphersuites(context, has_1_3 ? for_1_3.c_str() : "") == 1 &&
                        (!has_1_2 || SSL_CTX_set_cipher_list(context, for_1_2.c_str()) == 1);
  if (!accepted) return std::unexpected{"ssl.cipher.suites: " + take_openssl_error()};
  return {};
}

ContextStep use_key_store(OpenSslContext& into, const TlsStore& store, const std::optional<std::string>& key_password) {
  auto keys = open_key_store(store, key_password);
  if (!keys) return std::unexpected{keys.error()};
  const KeyAndChain& first = keys->front();
  SSL_CTX* const context = into.context.get();
  bool accepted =
      SSL_CTX_use_certificate(context, first.chain.front().get()) == 1 && SSL_CTX_use_PrivateKey(context, first.key.get()) == 1;
  for (const CertificatePtr& issuer : std::span{first.chain}.subspan(1)) {
    accepted = accepted && SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, issuer.get()) == 1;
  }
  if (!accepted)
    return std::unexpected{
        fmt::format("{} has a key or certificate that OpenSSL rejects: {}", store.origin, take_openssl_error())};
  into.certificate = describe_chain(first.chain);
  if (keys->size() > 1) choose_key_by_peer(*context, *std::move(keys));
  return {};
}

ContextStep use_trust_store(SSL_CTX* context, const TlsStore& store) {
  // Clients choose a certificate by the issuers that the server names. Java rejects a list of more than 32 KiB.
  constexpr std::size_t named_issuers_max = 64;
  const auto certificates = open_trust_store(store);
  if (!certificates) return std::unexpected{certificates.error()};
  for (const CertificatePtr& certificate : *certificates) {
    const bool added = X509_STORE_add_cert(SSL_CTX_get_cert_store(context), certificate.get()) == 1 &&
                       (certificates->size() > named_issuers_max || SSL_CTX_add_client_CA(context, certificate.get()) == 1);
    if (!added)
      return std::unexpected{fmt::format("{} has a certificate that OpenSSL rejects: {}", store.origin, take_openssl_error())};
  }
  // As in Java, any certificate in the store is an anchor, even if it is not a root.
  (void)X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  return {};
}

std::optional<TlsError> shake_hands_in_memory(SSL_CTX& client_context, SSL_CTX& server_context) {
  constexpr int flights_max = 8;
  TlsSession client{client_context, "", false};
  TlsSession server{server_context, std::nullopt, false};
  ByteBuffer flight;
  int complete = 0;
  for (int turn = 0; turn < flights_max && complete < 2; ++turn) {
    TlsSession& session = turn % 2 == 0 ? client : server;
    session.input = flight;
    complete = session.shake_hands() == TlsSession::State::ready ? complete + 1 : 0;
    if (session.error()) return session.error();
    flight = std::exchange(session.output, {});
  }
  if (complete == 2) return std::nullopt;
  return TlsError{TlsFailure::protocol, "the handshake does not complete"};
}

class OpenSslCredentials final : public TlsCredentials {
 public:
  OpenSslCredentials(World& world, Core& core, OpenSslContext loaded, const TlsSettings& settings)
      : world_{world},
        core_{core},
        loaded_{std::move(loaded)},
        has_trust_store_{settings.trust_store.has_value()},
        verify_host_name_{settings.verify_host_name},
        use_kernel_{settings.use_kernel},
        key_update_bytes_{settings.key_update_bytes} {
    if (settings.checks_revocation())
      revocation_ = std::make_unique<RevocationChecker>(world, loaded_.revocation_lists, settings);
  }

  [[nodiscard]] const std::optional<TlsCertificate>& certificate() const override { return loaded_.certificate; }
  [[nodiscard]] bool has_trust_store() const override { return has_trust_store_; }

  [[nodiscard]] TlsHandshake handshake(std::unique_ptr<Connection>& connection,
                                       std::optional<std::string_view> host) const override {
    auto session = std::make_unique<TlsSession>(*loaded_.context, host, verify_host_name_);
    if (use_kernel_ && !host) session->keep_server_secret();
    auto secured = std::make_unique<TlsConnection>(world_, core_, spare_, std::move(session), key_update_bytes_);
    TlsHandshake peer = secured->shake_hands(*connection, revocation_.get());
    if (!peer) return peer;
    peer->kernel_encrypts = secured->adopt(std::move(connection), peer->cipher_suite);
    connection = std::move(secured);
    return peer;
  }

  [[nodiscard]] std::optional<TlsError> check_against(const TlsCredentials& server) const override {
    SSL_CTX& other = *dynamic_cast<const OpenSslCredentials&>(server).loaded_.context;
    return compute(world_, tls_loading_time, [&](JobCosts&) { return shake_hands_in_memory(*loaded_.context, other); });
  }

 private:
  World& world_;
  Core& core_;
  OpenSslContext loaded_;
  bool has_trust_store_;
  bool verify_host_name_;
  bool use_kernel_;
  std::uint64_t key_update_bytes_;
  std::unique_ptr<RevocationChecker> revocation_;  // null if revocation is not checked
  std::shared_ptr<TlsSpareBuffers> spare_ = std::make_shared<TlsSpareBuffers>();
};

}  // namespace

std::expected<OpenSslContext, std::string> create_openssl_context(const TlsSettings& settings) {
  ERR_clear_error();
  OpenSslContext created{.context = SslContextPtr{SSL_CTX_new(TLS_method())}, .certificate = std::nullopt};
  SSL_CTX* const context = created.context.get();
  if (context == nullptr) return std::unexpected{"OpenSSL cannot start: " + take_openssl_error()};
  TlsSession::prepare(*context);
  // Without resumption, every connection is checked against the current trust store and the clock.
  SSL_CTX_set_options(context,
                      SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_dh_auto(context, 1);
  if (settings.client_auth != ClientAuth::none) {
    // broker/config/java_tls.cc accepts the disabledAlgorithms entries that this level enforces.
    if (SSL_CTX_get_security_level(context) < 2) SSL_CTX_set_security_level(context, 2);
    const int if_absent = settings.client_auth == ClientAuth::required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | if_absent, TlsSession::on_certificate);
  }
  ContextStep step = choose_tls_suites(context, settings);
  if (step && settings.key_store) step = use_key_store(created, *settings.key_store, settings.key_password);
  if (step && settings.trust_store) step = use_trust_store(context, *settings.trust_store);
  if (!step) return std::unexpected{step.error()};
  if (const auto& file = settings.revocation_lists) {
    auto lists = parse_revocation_lists(file->content);
    if (!lists) return std::unexpected{fmt::format("{} is {}", file->origin, lists.error())};
    created.revocation_lists = *std::move(lists);
  }
  if (!settings.trust_store) {
    const TrustRoots roots = find_trust_roots();
    if (!roots.file.empty()) (void)SSL_CTX_load_verify_file(context, roots.file.c_str());
    if (!roots.directory.empty()) (void)SSL_CTX_load_verify_dir(context, roots.directory.c_str());
  }
  ERR_clear_error();
  return created;
}

std::expected<std::shared_ptr<const TlsCredentials>, std::string> load_openssl_credentials(World& world, Core& core,
                                                                                           const TlsSettings& settings) {
  auto loaded = compute(world, tls_loading_time, [&](JobCosts&) { return create_openssl_context(settings); });
  if (!loaded) return std::unexpected{loaded.error()};
  return std::make_shared<const OpenSslCredentials>(world, core, std::move(*loaded), settings);
}

}  // namespace squall::runtime
