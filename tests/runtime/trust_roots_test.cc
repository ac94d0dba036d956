#include "core/runtime/linux/tls/trust_roots.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace squall::runtime {
namespace {

TEST(TrustRoots, VariablesPrecedeEachDistributionsBundleAndTheProgramsOwn) {
  std::string root = testing::TempDir() + "squall-trust-XXXXXX";
  ASSERT_NE(mkdtemp(root.data()), nullptr);
  const auto unset_variables = [] {
    for (const char* name : {"SSL_CERT_FILE", "SSL_CERT_DIR"}) unsetenv(name);
  };
  unset_variables();
  std::filesystem::create_directories(root + "/proc/self");
  std::filesystem::create_symlink(root + "/opt/bin/squall", root + "/proc/self/exe");
  EXPECT_EQ(find_trust_roots(root).file + find_trust_roots(root).directory, "");
  for (const char* name : {"/opt/share/squall/cacert.pem", "/etc/ssl/cert.pem", "/etc/ssl/ca-bundle.pem",
                           "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/certs/ca-certificates.crt"}) {
    std::filesystem::create_directories(std::filesystem::path{root + name}.parent_path());
    std::ofstream{root + name} << "certificates";
    EXPECT_EQ(find_trust_roots(root).file, root + name);
  }
  EXPECT_EQ(find_trust_roots(root).directory, root + "/etc/ssl/certs");
  setenv("SSL_CERT_DIR", "/a:/b", 1);
  EXPECT_EQ(find_trust_roots(root).directory, "/a:/b");
  setenv("SSL_CERT_FILE", (root + "/etc/ssl/cert.pem").c_str(), 1);
  EXPECT_EQ(find_trust_roots(root).file, root + "/etc/ssl/cert.pem");
  setenv("SSL_CERT_FILE", (root + "/absent").c_str(), 1);
  EXPECT_EQ(find_trust_roots(root).file, "");
  unset_variables();
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace squall::runtime
