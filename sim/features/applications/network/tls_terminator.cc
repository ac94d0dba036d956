#include "sim/features/applications/network/tls_terminator.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <array>
#include <utility>

#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {
namespace {

std::string certificate_user(const X509* certificate) {
  std::array<char, ub_common_name + 1> name{};
  if (certificate != nullptr)
    X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName, name.data(), name.size());
  return name.data();
}

}  // namespace

TlsTerminator::TlsTerminator(const SecuritySpec& security, const std::vector<std::string>& hosts)
    : security_{security},
      valid_{authority_.issue_server(hosts, false)},
      expired_{authority_.issue_server(hosts, true)},
      context_{SSL_CTX_new_ex(authority_.crypto().context(), nullptr, TLS_server_method())} {
  SSL_CTX* const context = context_.get();
  // A session ticket would contain the host's time.
  require_openssl(context != nullptr && SSL_CTX_set_num_tickets(context, 0) == 1 &&
                  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
  if (security.uses_sasl()) return;
  X509* const root = authority_.root().certificate.get();
  require_openssl(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), root) == 1 && SSL_CTX_add_client_CA(context, root) == 1);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
}

std::unique_ptr<TerminatedTls> TlsTerminator::accept(bool has_certificate_expired) {
  return std::make_unique<TerminatedTls>(context_.get(), has_certificate_expired ? expired_ : valid_, security_);
}

TerminatedTls::TerminatedTls(SSL_CTX* context, const TestIdentity& identity, const SecuritySpec& security)
    : MemoryTls{context, &identity}, security_{security} {
  SSL_set_accept_state(ssl());
}

TerminatedTls::Received TerminatedTls::receive(ByteView bytes) {
  Received received;
  if (bytes.empty()) return received;
  if (!std::exchange(has_received_, true) && bytes.front() != SSL3_RT_HANDSHAKE) {
    received.has_ended = true;
    received.mistake = {"it connected without TLS, but the brokers require it", protocol_remedy(&security_)};
    return received;
  }
  received.has_ended = !decrypt(bytes, received.plain);
  if (is_established() && !user_) user_ = certificate_user(SSL_get0_peer_certificate(ssl()));
  if (received.has_ended && !user_) received.mistake = handshake_mistake();
  ERR_clear_error();
  return received;
}

std::optional<ClientMistake> TerminatedTls::handshake_mistake() const {
  const auto error = ERR_peek_error();
  // The client has given up, or is right to reject an expired certificate.
  if (error == 0 || X509_cmp_current_time(X509_get0_notAfter(SSL_get_certificate(ssl()))) < 0) return std::nullopt;
  const int reason = ERR_GET_REASON(error);
  if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE || SSL_get_verify_result(ssl()) != X509_V_OK) {
    return ClientMistake{"it sent no client certificate that the brokers trust",
                         "use $KAFKA_SSL_CERTIFICATE_LOCATION and $KAFKA_SSL_KEY_LOCATION, or $KAFKA_SSL_KEYSTORE_LOCATION"};
  }
  const char* const text = ERR_reason_error_string(error);
  return ClientMistake{fmt::format("it failed the TLS handshake with a broker ({})", text == nullptr ? "no reason" : text),
                       "trust $KAFKA_SSL_CA_LOCATION or $KAFKA_SSL_TRUSTSTORE_LOCATION, and allow TLS 1.2 or 1.3 with ECDSA"};
}

MemoryTls::MemoryTls(SSL_CTX* context, const TestIdentity* identity) : ssl_{SSL_new(context)} {
  require_openssl(ssl_ && (identity == nullptr ||
                           SSL_use_cert_and_key(ssl(), identity->certificate.get(), identity->key.get(), nullptr, 1) == 1));
  SSL_set_bio(ssl(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
}

bool MemoryTls::decrypt(ByteView bytes, ByteBuffer& plain) {
  std::size_t count = 0;
  require_openssl(bytes.empty() || BIO_write_ex(SSL_get_rbio(ssl()), bytes.data(), bytes.size(), &count) == 1);
  ERR_clear_error();
  int status = is_established_ ? 1 : SSL_do_handshake(ssl());
  is_established_ = status == 1;
  while (status == 1) {
    const std::size_t before = plain.size();
    plain.resize(before + SSL3_RT_MAX_PLAIN_LENGTH);
    status = SSL_read_ex(ssl(), plain.data() + before, SSL3_RT_MAX_PLAIN_LENGTH, &count);
    plain.resize(before + (status == 1 ? count : 0));
  }
  return SSL_get_error(ssl(), status) == SSL_ERROR_WANT_READ;
}

// A write fails only on a connection whose end `decrypt` has reported.
void MemoryTls::send(ByteView plain) {
  std::size_t count = 0;
  if (SSL_write_ex(ssl(), plain.data(), plain.size(), &count) != 1) ERR_clear_error();
}

void MemoryTls::shut_down() {
  if (SSL_shutdown(ssl()) < 0) ERR_clear_error();
}

ByteBuffer MemoryTls::take_output() {
  BIO* const output = SSL_get_wbio(ssl());
  ByteBuffer bytes(BIO_ctrl_pending(output));
  std::size_t count = 0;
  require_openssl(bytes.empty() || BIO_read_ex(output, bytes.data(), bytes.size(), &count) == 1);
  return bytes;
}

}  // namespace squall::scenarios
