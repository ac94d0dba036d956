// Finds the system's certificate authorities. The paths compiled into OpenSSL and libcurl are not used, because those of a
// bundled library do not exist on the user's machine.
#pragma once

#include <string>

namespace squall::runtime {

// Each is empty if there is none.
struct TrustRoots {
  std::string file{};       // a PEM bundle
  std::string directory{};  // of certificates named by hash; may be a list with colons
};

// As in OpenSSL, SSL_CERT_FILE and SSL_CERT_DIR each replace only their own default. All other paths are below `system_root`.
[[nodiscard]] TrustRoots find_trust_roots(const std::string& system_root = "");

}  // namespace squall::runtime
