// Owning pointers for OpenSSL's objects, and its error queue.
#pragma once

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <memory>
#include <string>

namespace squall::runtime {

template <auto release>
struct OpenSslDeleter {
  template <class Object>
  void operator()(Object* object) const {
    release(object);
  }
};
template <class Object, auto release>
using OpenSslPtr = std::unique_ptr<Object, OpenSslDeleter<release>>;

using CertificatePtr = OpenSslPtr<X509, X509_free>;
using PrivateKeyPtr = OpenSslPtr<EVP_PKEY, EVP_PKEY_free>;
using SslContextPtr = OpenSslPtr<SSL_CTX, SSL_CTX_free>;

// Returns the reason of this thread's first queued error, and empties the queue.
[[nodiscard]] inline std::string take_openssl_error() {
  const char* const reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

}  // namespace squall::runtime
