// TLS credentials on OpenSSL.
#pragma once

#include <expected>
#include <memory>
#include <string>

#include "core/runtime/linux/core.h"
#include "core/runtime/linux/tls/openssl.h"
#include "core/runtime/linux/tls/revocation.h"
#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::runtime {

struct OpenSslContext {
  SslContextPtr context;
  std::optional<TlsCertificate> certificate;
  RevocationLists revocation_lists{};
};

// Pure CPU work, apart from reading the system's certificate authorities if `settings` has no trust store.
[[nodiscard]] std::expected<OpenSslContext, std::string> create_openssl_context(const TlsSettings& settings);

// May wait. `world` and `core` outlive the result and its connections.
[[nodiscard]] std::expected<std::shared_ptr<const TlsCredentials>, std::string> load_openssl_credentials(
    World& world, Core& core, const TlsSettings& settings);

}  // namespace squall::runtime
