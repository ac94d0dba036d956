// Kernel TLS for the sending side of a server's TLS 1.3 session with AES-GCM (Documentation/networking/tls.rst in Linux).
// The kernel then encrypts what is written to the socket, so sendfile works. Received records still go through OpenSSL.
#pragma once

#include <optional>
#include <string_view>

#include "core/base/bytes.h"

namespace squall::runtime {

// The argument of setsockopt(TLS_TX) for a session that has sent no record under `secret` yet (RFC 8446, section 7.3).
// Nothing for other cipher suites.
[[nodiscard]] std::optional<ByteBuffer> kernel_tls_parameters(std::string_view cipher_suite, ByteView secret);

// False if the suite or the kernel has no support. The socket then works as before.
[[nodiscard]] bool start_kernel_tls(int socket, std::string_view cipher_suite, ByteView secret);

}  // namespace squall::runtime
