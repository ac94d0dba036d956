// Java's JKS store format, which OpenSSL does not read. Errors continue the name of the store, and contain no secret.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace squall::runtime::jks {

inline constexpr std::string_view magic = "\xFE\xED\xFE\xED";

// The views point into the store's content.
struct Entry {
  std::optional<std::string_view> protected_key;  // a trusted certificate has none
  std::vector<std::string_view> certificates;     // DER; a key's own certificate is first
};

// As in Java, the checksum is verified only if there is a password.
[[nodiscard]] std::expected<std::vector<Entry>, std::string> read_entries(std::string_view content,
                                                                          const std::optional<std::string>& password);
// Returns PKCS#8 DER. Empty if the password is wrong or the key is corrupt.
[[nodiscard]] std::string decrypt_key(std::string_view protected_key, const std::string& password);

}  // namespace squall::runtime::jks
