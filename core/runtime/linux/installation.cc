#include "core/runtime/linux/installation.h"

#include <openssl/crypto.h>
#include <openssl/provider.h>

#include <cstdlib>
#include <system_error>

namespace squall::runtime {
namespace {

constexpr const char* own_executable_link = "/proc/self/exe";

std::filesystem::path own_executable() {
  std::error_code error;
  return std::filesystem::read_symlink(own_executable_link, error);
}

}  // namespace

std::optional<std::filesystem::path> archive_root() {
  const std::filesystem::path folder = own_executable().parent_path();
  std::error_code error;
  if (folder.filename() != "lib" || !std::filesystem::exists(folder.parent_path() / "share/squall/platform.json", error)) {
    return std::nullopt;
  }
  return folder.parent_path();
}

std::filesystem::path program_file() {
  const auto root = archive_root();
  return root ? *root / "libexec" / own_executable().filename() : own_executable_link;
}

std::filesystem::path installed_command(std::string_view name) {
  const auto root = archive_root();
  return (root ? *root / "bin" : own_executable().parent_path()) / name;
}

void isolate_bundled_openssl() {
  const auto root = archive_root();
  if (!root) return;
  if (std::getenv("OPENSSL_CONF") == nullptr) (void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  (void)OSSL_PROVIDER_set_default_search_path(nullptr, (*root / "lib/ossl-modules").c_str());
}

}  // namespace squall::runtime
