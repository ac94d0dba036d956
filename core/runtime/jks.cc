#include "core/runtime/jks.h"

#include <openssl/pkcs12.h>
#include <openssl/sha.h>

#include <array>
#include <cstdint>
#include <memory>

#include "core/base/bytes.h"

namespace squall::runtime::jks {
namespace {

constexpr std::size_t digest_bytes = SHA_DIGEST_LENGTH;

// SHA-1 of the password in UTF-16BE, followed by `data`.
std::string keyed_digest(const std::string& password, std::string_view data) {
  int size = 0;
  unsigned char* const wide = OPENSSL_utf82uni(password.data(), static_cast<int>(password.size()), nullptr, &size);
  std::string input;
  if (wide != nullptr) input = as_text(ByteView{wide, static_cast<std::size_t>(size) - 2});  // without the terminator
  OPENSSL_clear_free(wide, static_cast<std::size_t>(size));
  input += data;
  std::array<std::uint8_t, digest_bytes> digest{};
  SHA1(as_bytes(input).data(), input.size(), digest.data());
  OPENSSL_cleanse(input.data(), input.size());
  return std::string{as_text(digest)};
}

// Reads big-endian fields. After the end, all of them are empty or 0.
struct Fields {
  std::string_view rest;
  bool is_truncated = false;

  std::string_view bytes(std::size_t count) {
    is_truncated = is_truncated || count > rest.size();
    const std::string_view taken = rest.substr(0, is_truncated ? 0 : count);
    rest.remove_prefix(taken.size());
    return taken;
  }
  std::size_t number(std::size_t width) {
    std::size_t value = 0;
    for (const char byte : bytes(width)) value = value << 8U | static_cast<unsigned char>(byte);
    return value;
  }
  std::string_view sized(std::size_t width) { return bytes(number(width)); }
};

}  // namespace

std::expected<std::vector<Entry>, std::string> read_entries(std::string_view content,
                                                            const std::optional<std::string>& password) {
  constexpr std::size_t key_tag = 1;
  constexpr std::size_t certificate_tag = 2;
  constexpr const char* corrupt = "is a corrupt or incomplete JKS store; copy it again as a binary file";
  Fields fields{content};
  fields.bytes(magic.size());
  const std::size_t version = fields.number(4);
  if (version != 1 && version != 2) return std::unexpected{corrupt};
  std::vector<Entry> entries;
  for (std::size_t left = fields.number(4); left > 0; --left) {
    const std::size_t tag = fields.number(4);
    if (tag != key_tag && tag != certificate_tag) return std::unexpected{corrupt};
    fields.sized(2);  // alias
    fields.bytes(8);  // creation time
    Entry& entry = entries.emplace_back();
    if (tag == key_tag) entry.protected_key = fields.sized(4);
    for (std::size_t count = tag == key_tag ? fields.number(4) : 1; count > 0; --count) {
      if (version == 2) fields.sized(2);  // certificate type
      if (entry.certificates.emplace_back(fields.sized(4)).empty()) return std::unexpected{corrupt};
    }
  }
  const std::string_view covered = content.substr(0, content.size() - fields.rest.size());
  const std::string_view checksum = fields.bytes(digest_bytes);
  if (fields.is_truncated) return std::unexpected{corrupt};
  // The phrase is a constant of the format.
  if (password && checksum != keyed_digest(*password, std::string{"Mighty Aphrodite"}.append(covered))) {
    return std::unexpected{"cannot be opened: the store password is wrong, or the file is corrupt"};
  }
  return entries;
}

// The payload is a salt, the PKCS#8 key XORed with a chain of digests, and a digest of the key.
std::string decrypt_key(std::string_view protected_key, const std::string& password) {
  const unsigned char* bytes = as_bytes(protected_key).data();
  const std::unique_ptr<X509_SIG, decltype(&X509_SIG_free)> envelope{
      d2i_X509_SIG(nullptr, &bytes, static_cast<long>(protected_key.size())), X509_SIG_free};
  if (!envelope) return {};
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(envelope.get(), nullptr, &octets);
  const std::string_view payload =
      as_text(ByteView{ASN1_STRING_get0_data(octets), static_cast<std::size_t>(ASN1_STRING_length(octets))});
  if (payload.size() <= 2 * digest_bytes) return {};
  std::string pad{payload.substr(0, digest_bytes)};
  std::string plain{payload.substr(digest_bytes, payload.size() - 2 * digest_bytes)};
  for (std::size_t at = 0; at < plain.size(); ++at) {
    if (at % digest_bytes == 0) pad = keyed_digest(password, pad);
    plain[at] = static_cast<char>(plain[at] ^ pad[at % digest_bytes]);
  }
  if (!payload.ends_with(keyed_digest(password, plain))) return {};
  return plain;
}

}  // namespace squall::runtime::jks
