#include "core/runtime/linux/tls/trust_roots.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <initializer_list>
#include <system_error>

namespace squall::runtime {
namespace {

std::string first_readable_path(const std::string& root, std::initializer_list<const char*> paths) {
  for (const char* path : paths) {
    if (access((root + path).c_str(), R_OK) == 0) return root + path;
  }
  return {};
}

std::string find_trust_bundle(const std::string& root) {
  std::string bundle = first_readable_path(root, {"/etc/ssl/certs/ca-certificates.crt",                 // Debian
                                                  "/etc/pki/tls/certs/ca-bundle.crt",                   // RHEL
                                                  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL, Fedora
                                                  "/etc/ssl/ca-bundle.pem",                             // SUSE
                                                  "/etc/ssl/cert.pem"});                                // Alpine
  if (!bundle.empty()) return bundle;
  std::error_code error;
  const std::filesystem::path program = std::filesystem::read_symlink(root + "/proc/self/exe", error);
  return error ? "" : first_readable_path(program.parent_path().parent_path().string(), {"/share/squall/cacert.pem"});
}

}  // namespace

TrustRoots find_trust_roots(const std::string& system_root) {
  const char* const file = std::getenv("SSL_CERT_FILE");
  const char* const directory = std::getenv("SSL_CERT_DIR");
  return {.file = file != nullptr && *file != '\0' ? first_readable_path("", {file}) : find_trust_bundle(system_root),
          .directory =
              directory != nullptr && *directory != '\0' ? directory : first_readable_path(system_root, {"/etc/ssl/certs"})};
}

}  // namespace squall::runtime
