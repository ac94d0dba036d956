#include "core/runtime/linux/tls/key_choice.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

namespace squall::runtime {
namespace {

using KeyChoices = std::vector<KeyAndChain>;

// In TLS 1.2, the cipher suite names the algorithm of the server's key.
bool has_suite_for_key(const SSL* session, const EVP_PKEY* key) {
  if (SSL_is_server(session) == 0 || SSL_version(session) >= TLS1_3_VERSION) return true;
  const bool is_rsa = EVP_PKEY_is_a(key, "RSA") == 1 || EVP_PKEY_is_a(key, "RSA-PSS") == 1;
  const auto* offered = SSL_get_client_ciphers(session);
  for (int index = 0; index < sk_SSL_CIPHER_num(offered); ++index) {
    const SSL_CIPHER* suite = sk_SSL_CIPHER_value(offered, index);
    const bool fits = SSL_CIPHER_get_auth_nid(suite) == (is_rsa ? NID_auth_rsa : NID_auth_ecdsa);
    if (fits && sk_SSL_CIPHER_find(SSL_get_ciphers(session), suite) >= 0) return true;
  }
  return false;
}

bool peer_verifies_key(SSL* session, const EVP_PKEY* key) {
  const int type = EVP_PKEY_get_base_id(key);
  int signature = 0;
  for (int index = 0; SSL_get_sigalgs(session, index, &signature, nullptr, nullptr, nullptr, nullptr) > 0; ++index) {
    if (signature == type || (type == EVP_PKEY_RSA && signature == EVP_PKEY_RSA_PSS)) return has_suite_for_key(session, key);
  }
  return false;
}

int choose_session_key(SSL* session, void* choices) {
  const KeyChoices& keys = *static_cast<const KeyChoices*>(choices);
  const auto chosen =
      std::ranges::find_if(keys, [&](const KeyAndChain& one) { return peer_verifies_key(session, one.key.get()); });
  if (chosen == keys.begin() || chosen == keys.end()) return 1;
  bool accepted = SSL_use_cert_and_key(session, chosen->chain.front().get(), chosen->key.get(), nullptr, 1) == 1;
  for (const CertificatePtr& issuer : std::span{chosen->chain}.subspan(1)) {
    accepted = accepted && SSL_ctrl(session, SSL_CTRL_CHAIN_CERT, 1, issuer.get()) == 1;
  }
  return accepted ? 1 : 0;
}

void free_key_choices(void* /*context*/, void* keys, CRYPTO_EX_DATA* /*data*/, int /*index*/, long /*number*/,
                      void* /*argument*/) {
  delete static_cast<KeyChoices*>(keys);
}

}  // namespace

void choose_key_by_peer(SSL_CTX& context, std::vector<KeyAndChain> keys) {
  // The context owns the keys, because its sessions may outlive a reload of the store.
  static const int slot = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, free_key_choices);
  auto owned = std::make_unique<KeyChoices>(std::move(keys));
  if (SSL_CTX_set_ex_data(&context, slot, owned.get()) == 1) SSL_CTX_set_cert_cb(&context, choose_session_key, owned.release());
}

}  // namespace squall::runtime
