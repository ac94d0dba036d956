#include "core/runtime/linux/tls/stores.h"

#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "core/base/bytes.h"
#include "core/runtime/jks.h"

namespace squall::runtime {
namespace {

struct StoreContent {
  std::vector<PrivateKeyPtr> keys;
  bool has_key = false;  // also if it was not wanted
  std::vector<CertificatePtr> certificates;
  std::vector<const X509*> issuers_only;  // in a PKCS#12 file: neither a key's own certificate nor marked as trusted
};
// The password of the key, or nothing to skip keys.
using KeyWanted = std::optional<std::string>;
using StoreStep = std::expected<void, std::string>;

constexpr std::string_view undecryptable_key = "has a private key that cannot be decrypted; check ssl.key.password";

// Only the first key must be readable, because the others may have other passwords.
StoreStep add_store_key(StoreContent& into, EVP_PKEY* key, std::string_view problem) {
  if (key != nullptr) into.keys.emplace_back(key);
  if (into.keys.empty()) return std::unexpected{std::string{problem}};
  return {};
}

// ---- PEM ----

int give_pem_password(char* into, int room, int /*writing*/, void* password) {
  const auto& text = *static_cast<const std::string*>(password);
  if (std::cmp_greater(text.size(), room)) return -1;
  std::ranges::copy(text, into);
  return static_cast<int>(text.size());
}

// A value in server.properties usually has spaces in place of line breaks, or nothing.
std::string with_pem_line_breaks(std::string_view label, std::string body) {
  constexpr std::size_t line_length = 64;
  if (!body.contains("Proc-Type:")) {
    std::erase_if(body, [](char c) { return std::string_view{" \t\r\n"}.contains(c); });
    std::string lines = "\n";
    for (std::size_t at = 0; at < body.size(); at += line_length) lines.append(body, at, line_length).append("\n");
    body = std::move(lines);
  }
  return fmt::format("-----BEGIN {0}-----{1}-----END {0}-----\n", label, body);
}

StoreStep read_pem_block(std::string_view label, const std::string& block, KeyWanted password, StoreContent& into) {
  const OpenSslPtr<BIO, BIO_free> source{BIO_new_mem_buf(block.data(), static_cast<int>(block.size()))};
  if (label.ends_with("CERTIFICATE")) {
    std::string no_password;
    CertificatePtr certificate{PEM_read_bio_X509_AUX(source.get(), nullptr, give_pem_password, &no_password)};
    if (!certificate) return std::unexpected{"has a malformed certificate: " + take_openssl_error()};
    into.certificates.push_back(std::move(certificate));
  } else if (label.ends_with("PRIVATE KEY") && password) {
    return add_store_key(into, PEM_read_bio_PrivateKey(source.get(), nullptr, give_pem_password, &*password),
                         block.contains("ENCRYPTED") ? undecryptable_key : "has a malformed private key");
  }
  return {};
}

StoreStep read_pem_store(std::string_view text, const KeyWanted& password, StoreContent& into) {
  constexpr std::string_view begin = "-----BEGIN ";
  constexpr std::string_view dashes = "-----";
  for (std::size_t at = text.find(begin); at != std::string_view::npos; at = text.find(begin)) {
    text.remove_prefix(at + begin.size());
    const std::string_view label = text.substr(0, text.find(dashes));
    text.remove_prefix(std::min(text.size(), label.size() + dashes.size()));
    const std::size_t end = text.find(fmt::format("-----END {}-----", label));
    if (end == std::string_view::npos) return std::unexpected{"has a PEM block without its END line; is the text complete?"};
    const std::string block = with_pem_line_breaks(label, std::string{text.substr(0, end)});
    if (auto read = read_pem_block(label, block, password, into); !read) return read;
    text.remove_prefix(end);
  }
  return {};
}

// ---- PKCS#12 ----

void free_pkcs12_safes(STACK_OF(PKCS7) * safes) { sk_PKCS7_pop_free(safes, PKCS7_free); }
void free_pkcs12_bags(STACK_OF(PKCS12_SAFEBAG) * bags) { sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free); }
using Pkcs12Bags = OpenSslPtr<STACK_OF(PKCS12_SAFEBAG), free_pkcs12_bags>;

// Java 8 encrypts certificates with RC2, which is in OpenSSL's legacy provider. No TLS cipher suite that we allow uses it.
bool load_legacy_ciphers() {
  static const OSSL_PROVIDER* const provider = OSSL_PROVIDER_try_load(nullptr, "legacy", 1);
  return provider != nullptr;
}

Pkcs12Bags unpack_pkcs12_safe(PKCS7* safe, const char* password) {
  if (PKCS7_type_is_data(safe)) return Pkcs12Bags{PKCS12_unpack_p7data(safe)};
  Pkcs12Bags bags{PKCS12_unpack_p7encdata(safe, password, -1)};
  if (!bags && load_legacy_ciphers()) bags.reset(PKCS12_unpack_p7encdata(safe, password, -1));
  return bags;
}

bool is_entry_of_its_own(const PKCS12_SAFEBAG* bag) {
  const OpenSslPtr<ASN1_OBJECT, ASN1_OBJECT_free> trusted_by_java{OBJ_txt2obj("2.16.840.1.113894.746875.1.1", 1)};
  return PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) != nullptr ||
         X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), trusted_by_java.get(), -1) >= 0;
}

StoreStep read_pkcs12_bag(const PKCS12_SAFEBAG* bag, const KeyWanted& password, StoreContent& into) {
  const int type = PKCS12_SAFEBAG_get_nid(bag);
  if (type == NID_certBag) {
    CertificatePtr certificate{PKCS12_SAFEBAG_get1_cert(bag)};
    if (!certificate) return std::unexpected{"has a malformed certificate"};
    if (!is_entry_of_its_own(bag)) into.issuers_only.push_back(certificate.get());
    into.certificates.push_back(std::move(certificate));
  }
  if (type != NID_keyBag && type != NID_pkcs8ShroudedKeyBag) return {};
  into.has_key = true;
  if (!password) return {};
  const OpenSslPtr<PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free> decrypted{
      type == NID_keyBag ? nullptr : PKCS12_decrypt_skey(bag, password->c_str(), -1)};
  const PKCS8_PRIV_KEY_INFO* const key = type == NID_keyBag ? PKCS12_SAFEBAG_get0_p8inf(bag) : decrypted.get();
  return add_store_key(into, key == nullptr ? nullptr : EVP_PKCS82PKEY(key), undecryptable_key);
}

StoreStep read_pkcs12_store(const TlsStore& store, const KeyWanted& key_password, StoreContent& into) {
  const unsigned char* bytes = as_bytes(store.content).data();
  const OpenSslPtr<PKCS12, PKCS12_free> file{d2i_PKCS12(nullptr, &bytes, static_cast<long>(store.content.size()))};
  if (!file) return std::unexpected{"is neither PEM nor PKCS#12 nor JKS, or is incomplete"};
  const std::string text = store.password.value_or("");
  const char* password = text.c_str();
  if (PKCS12_mac_present(file.get()) == 1 && PKCS12_verify_mac(file.get(), password, -1) != 1) {
    password = nullptr;  // the other encoding of an empty password
    if (!text.empty()) return std::unexpected{"cannot be opened: the store password is wrong, or the file is corrupt"};
    if (PKCS12_verify_mac(file.get(), nullptr, 0) != 1) {
      const std::string_view kind = store.origin.starts_with("ssl.truststore") ? "truststore" : "keystore";
      return std::unexpected{fmt::format("needs a store password; set ssl.{}.password", kind)};
    }
  }
  const OpenSslPtr<STACK_OF(PKCS7), free_pkcs12_safes> safes{PKCS12_unpack_authsafes(file.get())};
  for (int safe = 0; safe < sk_PKCS7_num(safes.get()); ++safe) {
    const Pkcs12Bags bags = unpack_pkcs12_safe(sk_PKCS7_value(safes.get(), safe), password);
    if (!bags) return std::unexpected{"cannot be decrypted: " + take_openssl_error()};
    for (int bag = 0; bag < sk_PKCS12_SAFEBAG_num(bags.get()); ++bag) {
      if (auto read = read_pkcs12_bag(sk_PKCS12_SAFEBAG_value(bags.get(), bag), key_password, into); !read) return read;
    }
  }
  return {};
}

// ---- JKS ----

StoreStep read_jks_store(const TlsStore& store, const KeyWanted& key_password, StoreContent& into) {
  const auto entries = jks::read_entries(store.content, store.password);
  if (!entries) return std::unexpected{entries.error()};
  for (const jks::Entry& entry : *entries) {
    // A key store presents the chain of its key. A trust store trusts the first certificate of each entry.
    if (key_password && !entry.protected_key) continue;
    for (const std::string_view der : entry.certificates) {
      const unsigned char* bytes = as_bytes(der).data();
      into.certificates.emplace_back(d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
      if (!into.certificates.back()) return std::unexpected{"has a malformed certificate"};
      if (!key_password) break;
    }
    if (!key_password) continue;
    std::string key = jks::decrypt_key(*entry.protected_key, *key_password);
    const unsigned char* bytes = as_bytes(key).data();
    StoreStep added =
        add_store_key(into, key.empty() ? nullptr : d2i_AutoPrivateKey(nullptr, &bytes, static_cast<long>(key.size())),
                      key_password->empty() ? "needs a store password; set ssl.keystore.password" : undecryptable_key);
    OPENSSL_cleanse(key.data(), key.size());
    if (!added) return added;
  }
  return {};
}

// ---- all formats ----

std::expected<StoreContent, std::string> read_tls_store(const TlsStore& store, const KeyWanted& key_password) {
  StoreContent content;
  const StoreStep read = store.content.starts_with(jks::magic)   ? read_jks_store(store, key_password, content)
                         : store.content.contains("-----BEGIN ") ? read_pem_store(store.content, key_password, content)
                                                                 : read_pkcs12_store(store, key_password, content);
  ERR_clear_error();
  if (!read) return std::unexpected{fmt::format("{} {}", store.origin, read.error())};
  return content;
}

// Moves the first certificate that `wanted` accepts to the end of `chain`.
template <class Predicate>
bool extend_chain(std::vector<CertificatePtr>& chain, std::vector<CertificatePtr>& others, Predicate wanted) {
  const auto found = std::ranges::find_if(others, wanted, &CertificatePtr::get);
  ERR_clear_error();
  if (found == others.end()) return false;
  chain.push_back(std::move(*found));
  others.erase(found);
  return true;
}

// Empty if the key has no certificate.
std::vector<CertificatePtr> chain_of_key(const EVP_PKEY& key, const std::vector<CertificatePtr>& certificates) {
  std::vector<CertificatePtr> others;
  for (const CertificatePtr& one : certificates) {
    if (X509_up_ref(one.get()) == 1) others.emplace_back(one.get());
  }
  std::vector<CertificatePtr> chain;
  if (!extend_chain(chain, others, [&](X509* one) { return X509_check_private_key(one, &key) == 1; })) return chain;
  // A store may also hold unrelated certificates, and a root twice.
  const auto is_next = [&](X509* one) { return X509_check_issued(one, chain.back().get()) == X509_V_OK; };
  while (!is_next(chain.back().get()) && extend_chain(chain, others, is_next)) {
  }
  return chain;
}

}  // namespace

std::expected<std::vector<KeyAndChain>, std::string> open_key_store(const TlsStore& store,
                                                                    const std::optional<std::string>& key_password) {
  auto content = read_tls_store(store, key_password.value_or(store.password.value_or("")));
  if (!content) return std::unexpected{content.error()};
  if (content->keys.empty()) return std::unexpected{store.origin + " has no private key; is it a trust store?"};
  std::vector<KeyAndChain> opened;
  for (PrivateKeyPtr& key : content->keys) {
    std::vector<CertificatePtr> chain = chain_of_key(*key, content->certificates);
    if (!chain.empty()) opened.push_back({.key = std::move(key), .chain = std::move(chain)});
    if (opened.empty()) return std::unexpected{store.origin + " has no certificate for its private key"};
  }
  return opened;
}

std::expected<std::vector<CertificatePtr>, std::string> open_trust_store(const TlsStore& store) {
  auto content = read_tls_store(store, std::nullopt);
  if (!content) return std::unexpected{content.error()};
  // In a key store that doubles as a trust store, Java does not trust the issuers in a key's chain.
  if (content->has_key) {
    std::erase_if(content->certificates,
                  [&](const CertificatePtr& one) { return std::ranges::count(content->issuers_only, one.get()) > 0; });
  }
  if (content->certificates.empty()) return std::unexpected{store.origin + " has no trusted certificate"};
  return std::move(content->certificates);
}

}  // namespace squall::runtime
