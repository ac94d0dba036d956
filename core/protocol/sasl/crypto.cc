#include "core/protocol/sasl/crypto.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>

#include "core/base/assert.h"
#include "core/protocol/sasl/key_cache.h"

namespace squall::protocol::sasl {
namespace {

const EVP_MD* evp_of(Hash hash) { return hash == Hash::sha_256 ? EVP_sha256() : EVP_sha512(); }

// OpenSSL gives a null pointer its own meaning.
const std::uint8_t* non_null(ByteView bytes) {
  static constexpr std::uint8_t nothing = 0;
  return bytes.empty() ? &nothing : bytes.data();
}

void require_libcrypto(bool succeeded) {
  if (!succeeded) fatal(ExitCode::internal_error, "libcrypto cannot compute SHA-2; check the OpenSSL configuration");
}

using DerivedKeys = std::map<std::tuple<Hash, std::int32_t, std::string, std::string>, ByteBuffer>;
thread_local std::optional<DerivedKeys> derived_keys;  // allowed: the results of a pure function

ByteBuffer derive_key(Hash hash, std::string_view password, ByteView salt, std::int32_t iterations) {
  const int size = EVP_MD_get_size(evp_of(hash));
  ByteBuffer result(static_cast<std::size_t>(size));
  require_libcrypto(PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()), non_null(salt),
                                      static_cast<int>(salt.size()), iterations, evp_of(hash), size, result.data()) == 1);
  return result;
}

}  // namespace

std::string to_base64(ByteView bytes) {
  ByteBuffer text((((bytes.size() + 2) / 3) * 4) + 1);
  const int length = EVP_EncodeBlock(text.data(), non_null(bytes), static_cast<int>(bytes.size()));
  return std::string{as_text(text).substr(0, static_cast<std::size_t>(length))};
}

std::optional<ByteBuffer> from_base64(std::string_view text) {
  constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const std::size_t digits = std::min(text.find_first_not_of(alphabet), text.size());
  const std::string padding((4 - (digits % 4)) % 4, '=');
  if (digits % 4 == 1 || (digits != text.size() && text.substr(digits) != padding)) return std::nullopt;
  if (digits == 0) return ByteBuffer{};
  const std::string padded = std::string{text.substr(0, digits)} + padding;
  ByteBuffer bytes(padded.size() / 4 * 3);
  if (EVP_DecodeBlock(bytes.data(), as_bytes(padded).data(), static_cast<int>(padded.size())) < 0) return std::nullopt;
  bytes.resize(bytes.size() - padding.size());
  return bytes;
}

std::string to_base64url(ByteView bytes) {
  std::string text = to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

std::optional<ByteBuffer> from_base64url(std::string_view text) {
  if (text.find_first_of("+/") != std::string_view::npos) return std::nullopt;
  std::string standard{text};
  std::ranges::replace(standard, '-', '+');
  std::ranges::replace(standard, '_', '/');
  return from_base64(standard);
}

ByteBuffer digest(Hash hash, ByteView data) {
  ByteBuffer result(EVP_MAX_MD_SIZE);
  unsigned int size = 0;
  require_libcrypto(EVP_Digest(non_null(data), data.size(), result.data(), &size, evp_of(hash), nullptr) == 1);
  result.resize(size);
  return result;
}

ByteBuffer hmac(Hash hash, ByteView key, ByteView data) {
  ByteBuffer result(EVP_MAX_MD_SIZE);
  unsigned int size = 0;
  const auto key_size = static_cast<int>(key.size());
  require_libcrypto(HMAC(evp_of(hash), non_null(key), key_size, non_null(data), data.size(), result.data(), &size) != nullptr);
  result.resize(size);
  return result;
}

ByteBuffer pbkdf2(Hash hash, std::string_view password, ByteView salt, std::int32_t iterations) {
  SQUALL_ASSERT(iterations > 0, "the iteration count was checked");
  if (!derived_keys) return derive_key(hash, password, salt, iterations);
  constexpr std::size_t keys_max = 4096;
  if (derived_keys->size() == keys_max) derived_keys->clear();
  ByteBuffer& key = (*derived_keys)[{hash, iterations, std::string{password}, std::string{as_text(salt)}}];
  if (key.empty()) key = derive_key(hash, password, salt, iterations);
  return key;
}

void cache_derived_keys() {
  if (!derived_keys) derived_keys.emplace();
}

bool secrets_equal(ByteView left, ByteView right) {
  const ByteBuffer left_digest = digest(Hash::sha_256, left);
  const ByteBuffer right_digest = digest(Hash::sha_256, right);
  return CRYPTO_memcmp(left_digest.data(), right_digest.data(), left_digest.size()) == 0;
}

std::optional<std::string> pkcs12_certificates(ByteView store, const std::string& password) {
  const std::uint8_t* next = non_null(store);
  const std::unique_ptr<PKCS12, decltype(&PKCS12_free)> parsed{d2i_PKCS12(nullptr, &next, static_cast<long>(store.size())),
                                                               &PKCS12_free};
  const std::unique_ptr<BIO, decltype(&BIO_free)> pem{BIO_new(BIO_s_mem()), &BIO_free};
  STACK_OF(X509)* certificates = nullptr;
  if (parsed && pem && PKCS12_parse(parsed.get(), password.c_str(), nullptr, nullptr, &certificates) == 1) {
    for (int index = 0; index < sk_X509_num(certificates); ++index) {
      (void)PEM_write_bio_X509(pem.get(), sk_X509_value(certificates, index));
    }
    sk_X509_pop_free(certificates, X509_free);
  }
  ERR_clear_error();
  std::string text(pem ? BIO_ctrl_pending(pem.get()) : 0, '\0');
  if (text.empty() || BIO_read(pem.get(), text.data(), static_cast<int>(text.size())) <= 0) return std::nullopt;
  return text;
}

}  // namespace squall::protocol::sasl
