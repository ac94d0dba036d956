#include "core/runtime/linux/tls/session.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>

#include "core/base/assert.h"
#include "core/base/quote.h"
#include "core/runtime/linux/tls/certificate.h"

namespace squall::runtime {
namespace {

// A peer could otherwise fill memory with the alerts that refuse its renegotiations.
constexpr std::size_t unsent_tls_bytes_max = 2 * tls_handshake_bytes_max;

TlsError certificate_problem(int code, const X509& certificate, std::string_view host) {
  const std::string named = fmt::format("the certificate '{}'", quote(java_name_of(*X509_get_subject_name(&certificate))));
  switch (code) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return {TlsFailure::expired,
              fmt::format("{} expired at {}", named, certificate_time_text(*X509_get0_notAfter(&certificate)))};
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return {TlsFailure::expired, fmt::format("{} is not valid before {}; check the clocks", named,
                                               certificate_time_text(*X509_get0_notBefore(&certificate)))};
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return {TlsFailure::wrong_host,
              fmt::format("{} is not for the host '{}'; its alternative names are [{}]", named, quote(host),
                          quote(fmt::format("{}", fmt::join(alternative_names_of(certificate), ", "))))};
    case X509_V_ERR_INVALID_PURPOSE:
      return {TlsFailure::untrusted,
              named + " is not for this use; a node's extended key usage needs serverAuth and clientAuth"};
    default:
      return {TlsFailure::untrusted,
              fmt::format("{} from the issuer '{}' is not trusted: {}", named,
                          quote(java_name_of(*X509_get_issuer_name(&certificate))), X509_verify_cert_error_string(code))};
  }
}

}  // namespace

BIO_METHOD* TlsSession::memory_method() {
  static BIO_METHOD* const method = [] {
    BIO_METHOD* const created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "session buffers");
    BIO_meth_set_read_ex(created, [](BIO* bio, char* into, std::size_t wanted, std::size_t* count) {
      ByteView& from = static_cast<TlsSession*>(BIO_get_data(bio))->input;
      BIO_clear_retry_flags(bio);
      *count = std::min(wanted, from.size());
      if (*count == 0) {
        BIO_set_retry_read(bio);
        return 0;
      }
      std::memcpy(into, from.data(), *count);
      from = from.subspan(*count);
      return 1;
    });
    BIO_meth_set_write_ex(created, [](BIO* bio, const char* from, std::size_t size, std::size_t* count) {
      auto& session = *static_cast<TlsSession*>(BIO_get_data(bio));
      if (session.output.size() > unsent_tls_bytes_max) return 0;
      const ByteView bytes = as_bytes({from, size});
      session.sink_->insert(session.sink_->end(), bytes.begin(), bytes.end());
      *count = size;
      return 1;
    });
    BIO_meth_set_ctrl(created, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return created;
  }();
  return method;
}

void TlsSession::prepare(SSL_CTX& context) { SSL_CTX_set_keylog_callback(&context, on_secret); }

int TlsSession::on_certificate(int is_valid, X509_STORE_CTX* chain) {
  if (is_valid == 1) return 1;
  const auto* const ssl = static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(chain, SSL_get_ex_data_X509_STORE_CTX_idx()));
  auto& session = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
  if (const X509* const certificate = X509_STORE_CTX_get_current_cert(chain)) {
    session.certificate_error_ = certificate_problem(X509_STORE_CTX_get_error(chain), *certificate, session.host_);
  }
  return 0;
}

// The line is "LABEL CLIENT_RANDOM SECRET", in hex.
void TlsSession::on_secret(const SSL* ssl, const char* line) {
  auto& session = *static_cast<TlsSession*>(SSL_get_app_data(ssl));
  if (!session.keeps_secret_ || !std::string_view{line}.starts_with("SERVER_TRAFFIC_SECRET_0 ")) return;
  ByteBuffer& secret = session.server_secret_;
  secret.resize(EVP_MAX_MD_SIZE);
  std::size_t size = 0;
  const bool parsed = OPENSSL_hexstr2buf_ex(secret.data(), secret.size(), &size, std::strrchr(line, ' ') + 1, '\0') == 1;
  secret.resize(parsed ? size : 0);
}

TlsSession::TlsSession(SSL_CTX& context, std::optional<std::string_view> host, bool verify_host)
    : ssl_{SSL_new(&context)}, host_{host.value_or("")} {
  BIO* const bio = BIO_new(memory_method());
  SQUALL_ASSERT(ssl_ != nullptr && bio != nullptr, "OpenSSL can allocate a session");
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
  if (!host) {
    SSL_set_accept_state(ssl_.get());
    return;
  }
  SSL_set_connect_state(ssl_.get());
  SSL_set_verify(ssl_.get(), SSL_VERIFY_PEER, on_certificate);
  const OpenSslPtr<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> address{a2i_IPADDRESS(host_.c_str())};
  if (!address && !host_.empty())
    (void)SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host_.data());
  if (!verify_host) return;
  X509_VERIFY_PARAM* const checks = SSL_get0_param(ssl_.get());
  // OpenSSL would take an empty name as "any host", and a leading dot as "any subdomain".
  const bool is_set =
      address ? X509_VERIFY_PARAM_set1_ip_asc(checks, host_.c_str()) == 1
              : !host_.empty() && host_.front() != '.' && X509_VERIFY_PARAM_set1_host(checks, host_.data(), host_.size()) == 1;
  if (!is_set) error_ = TlsError{TlsFailure::wrong_host, fmt::format("'{}' is no host name", quote(host_))};
}

TlsSession::~TlsSession() { OPENSSL_cleanse(server_secret_.data(), server_secret_.size()); }

TlsError TlsSession::classify(unsigned long code) const {
  if (certificate_error_) return *certificate_error_;
  const int reason = ERR_GET_LIB(code) == ERR_LIB_SSL ? ERR_GET_REASON(code) : 0;
  switch (reason) {
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return {TlsFailure::no_certificate, "the client sent no certificate, and ssl.client.auth is required"};
    case SSL_R_NO_SHARED_CIPHER: return {TlsFailure::no_common_suite, "no cipher suite in common; check ssl.cipher.suites"};
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW: return {TlsFailure::no_common_suite, "no TLS version in common; check ssl.enabled.protocols"};
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_UNKNOWN_PROTOCOL:
    case SSL_R_HTTP_REQUEST:
    case SSL_R_HTTPS_PROXY_REQUEST: return {TlsFailure::not_tls, "the peer does not speak TLS; check its security.protocol"};
    case SSL_R_EXCESSIVE_MESSAGE_SIZE: return {TlsFailure::too_large, "the peer sent an oversized handshake message"};
    default: break;
  }
  if (reason <= SSL_AD_REASON_OFFSET) return {TlsFailure::protocol, take_openssl_error()};
  const int alert = reason - SSL_AD_REASON_OFFSET;
  const std::string_view name =
      alert == SSL_AD_CERTIFICATE_REQUIRED ? "certificate required" : SSL_alert_desc_string_long(alert);
  return {TlsFailure::rejected_by_peer, fmt::format("the peer rejected the connection with the TLS alert '{}'", name)};
}

TlsSession::State TlsSession::state_after(int result) {
  const int outcome = SSL_get_error(ssl_.get(), result);
  if (outcome == SSL_ERROR_WANT_READ) return State::needs_input;
  if (outcome == SSL_ERROR_ZERO_RETURN) return State::ended;
  error_ = classify(ERR_peek_error());
  ERR_clear_error();
  return State::failed;
}

TlsSession::State TlsSession::shake_hands() {
  if (error_) return State::failed;
  ERR_clear_error();
  const int result = SSL_do_handshake(ssl_.get());
  return result == 1 ? State::ready : state_after(result);
}

TlsSession::State TlsSession::decrypt(MutableBytes into, std::size_t& count) {
  if (error_) return State::failed;
  if (ERR_peek_error() != 0) ERR_clear_error();
  while (!input.empty() || decrypted_bytes() > 0) {
    if (into.empty()) return State::ready;
    std::size_t got = 0;
    if (SSL_read_ex(ssl_.get(), into.data(), into.size(), &got) != 1) return state_after(0);
    count += got;
    into = into.subspan(got);
  }
  return State::needs_input;
}

bool TlsSession::encrypt(ByteView plain, ByteBuffer& records) {
  if (error_) return false;
  if (ERR_peek_error() != 0) ERR_clear_error();
  records.insert(records.end(), output.begin(), output.end());
  output.clear();
  sink_ = &records;
  std::size_t count = 0;
  const bool written = SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &count) == 1;
  sink_ = &output;
  if (!written) error_ = classify(ERR_peek_error());
  return written;
}

bool TlsSession::update_key() {
  if (error_ || SSL_version(ssl_.get()) != TLS1_3_VERSION) return false;
  // The peer is not asked to follow: it counts its own bytes, and one with kernel TLS could not.
  const bool is_scheduled = SSL_key_update(ssl_.get(), SSL_KEY_UPDATE_NOT_REQUESTED) == 1;
  ERR_clear_error();
  return is_scheduled;
}

std::vector<X509*> TlsSession::verified_chain() const {
  const STACK_OF(X509)* const verified = SSL_get0_verified_chain(ssl_.get());
  std::vector<X509*> chain(static_cast<std::size_t>(std::max(sk_X509_num(verified), 0)));
  for (std::size_t index = 0; index < chain.size(); ++index) chain[index] = sk_X509_value(verified, static_cast<int>(index));
  return chain;
}

void TlsSession::shut_down() {
  if (error_) return;
  (void)SSL_shutdown(ssl_.get());
  ERR_clear_error();
}

TlsPeer TlsSession::peer() const {
  TlsPeer peer{.protocol = SSL_get_version(ssl_.get()),
               .cipher_suite = SSL_CIPHER_standard_name(SSL_get_current_cipher(ssl_.get()))};
  if (const X509* const certificate = SSL_get0_peer_certificate(ssl_.get())) {
    SQUALL_ASSERT(SSL_get_verify_result(ssl_.get()) == X509_V_OK, "an invalid certificate fails the handshake");
    peer.subject = java_name_of(*X509_get_subject_name(certificate));
  }
  return peer;
}

std::size_t TlsSession::decrypted_bytes() const { return static_cast<std::size_t>(SSL_pending(ssl_.get())); }

bool TlsSession::owes_reply() const { return !output.empty() || SSL_get_key_update_type(ssl_.get()) != SSL_KEY_UPDATE_NONE; }

}  // namespace squall::runtime
