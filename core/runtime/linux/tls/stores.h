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

// Uses the first key of a store that has several.
[[nodiscard]] std::expected<KeyAndChain, std::string> open_key_store(const TlsStore& store,
                                                                     const std::optional<std::string>& key_password);
// Returns at least one certificate.
[[nodiscard]] std::expected<std::vector<CertificatePtr>, std::string> open_trust_store(const TlsStore& store);

}  // namespace squall::runtime
