// The certificate authority for real clients. Its keys and certificates are the same in every run, so they protect nothing.
#pragma once

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "sim/features/applications/network/seeded_crypto.h"

namespace squall::scenarios {

inline constexpr const char* test_store_password = "squall";

struct TestIdentity {
  OpenSslPointer<EVP_PKEY, EVP_PKEY_free> key;
  OpenSslPointer<X509, X509_free> certificate;

  [[nodiscard]] std::string key_pem() const;  // PKCS#8, not encrypted
  [[nodiscard]] std::string certificate_pem() const;
};

// Certificates are valid from 1971 to 2199, which covers every clock of a run. It must outlive the identities that it issues.
class TestAuthority {
 public:
  TestAuthority();

  [[nodiscard]] SeededCrypto& crypto() { return crypto_; }
  [[nodiscard]] const TestIdentity& root() const { return root_; }
  // For 127.0.0.1, ::1 and these host names or IPv4 addresses.
  [[nodiscard]] TestIdentity issue_server(const std::vector<std::string>& hosts, bool has_expired);
  [[nodiscard]] TestIdentity issue_client(const std::string& user);
  // For a server that is also a client of other servers. `expires` is rounded down to a second.
  [[nodiscard]] TestIdentity issue_node(const std::string& user, const std::string& host, std::optional<WallTime> expires);

  // PKCS#12 files that Java reads, with `test_store_password`.
  [[nodiscard]] std::string trust_store();
  [[nodiscard]] std::string key_store(const TestIdentity& identity);

 private:
  struct Extension {
    int id;
    std::string value;
  };

  [[nodiscard]] TestIdentity issue(const std::string& name, std::vector<Extension> extensions,
                                   std::optional<WallTime> expires = {}, const std::string& variant = {});

  SeededCrypto crypto_;
  TestIdentity root_;
};

}  // namespace squall::scenarios
