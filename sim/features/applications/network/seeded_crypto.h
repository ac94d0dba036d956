// An OpenSSL library context whose random bytes come from a seed, so that keys and handshakes repeat. Its keys are not secret.
#pragma once

#include <openssl/crypto.h>
#include <openssl/provider.h>

#include <memory>
#include <string_view>

namespace squall::scenarios {

template <auto Free>
struct OpenSslFree {
  void operator()(auto* object) const { Free(object); }
};
template <class Object, auto Free>
using OpenSslPointer = std::unique_ptr<Object, OpenSslFree<Free>>;

// Asserts that an OpenSSL call without outside input has succeeded.
void require_openssl(bool has_succeeded);

// For one thread. Destroy everything that was created in its context first.
class SeededCrypto {
 public:
  SeededCrypto();

  [[nodiscard]] OSSL_LIB_CTX* context() const { return context_.get(); }
  // The following random bytes depend only on `name`.
  void restart_random(std::string_view name);

 private:
  OpenSslPointer<OSSL_LIB_CTX, OSSL_LIB_CTX_free> context_;
  OpenSslPointer<OSSL_PROVIDER, OSSL_PROVIDER_unload> algorithms_;
  OpenSslPointer<OSSL_PROVIDER, OSSL_PROVIDER_unload> random_;
};

}  // namespace squall::scenarios
