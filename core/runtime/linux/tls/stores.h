// Opens PEM, JKS and PKCS#12 stores. An error starts with the store's origin and contains no secret.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/linux/tls/openssl.h"
#include "core/runtime/tls.h"

namespace squall::runtime {

struct KeyAndChain {
  PrivateKeyPtr key;
  std::vector<CertificatePtr> chain;  // the key's certificate, then its issuers
};

// Returns at least one key, in the order of the store. After the first, it omits those that cannot be used.
[[nodiscard]] std::expected<std::vector<KeyAndChain>, std::string> open_key_store(
    const TlsStore& store, const std::optional<std::string>& key_password);
// Returns at least one certificate.
[[nodiscard]] std::expected<std::vector<CertificatePtr>, std::string> open_trust_store(const TlsStore& store);

}  // namespace squall::runtime
