// The files of the running program. In the portable archive, /proc/self/exe is not the program but its loader in lib/.
#pragma once

#include <filesystem>
#include <optional>
#include <string_view>

namespace squall::runtime {

// The top directory of the portable archive, if this program runs from one.
std::optional<std::filesystem::path> archive_root();

// The file that has this program's code.
std::filesystem::path program_file();

// The command that starts another program of the same installation.
std::filesystem::path installed_command(std::string_view name);

// In the archive, keeps the bundled OpenSSL from the host's modules and, unless OPENSSL_CONF is set, its configuration.
// Both belong to another version. Call it before any other use of OpenSSL.
void isolate_bundled_openssl();

}  // namespace squall::runtime
