#include "sim/targets/launch/run_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace squall::scenarios {

std::expected<std::unique_ptr<RunDirectory>, std::string> RunDirectory::create(const std::string& keep_in,
                                                                               std::string_view name, bool for_java) {
  const char* temporary = secure_getenv("TMPDIR");
  std::string parent = keep_in;
  if (parent.empty()) parent = temporary == nullptr || *temporary == '\0' ? "/tmp" : temporary;
  const auto failure = [&](const std::string& why) {
    return std::unexpected(fmt::format("cannot create a directory for the servers in {}: {}; {}", parent, why,
                                       keep_in.empty() ? "set TMPDIR to another one" : "give --keep another one"));
  };
  std::error_code error;
  std::string path = (std::filesystem::absolute(parent, error) / fmt::format("{}-XXXXXX", name)).lexically_normal().string();
  if (path.contains(',')) return failure("log.dirs cannot contain a comma");
  // Kafka reads its settings as ISO 8859-1, so it would store its data under another name, outside this directory. Escapes do
  // not help, because the JVM's encoding of file names depends on the locale.
  if (for_java && std::ranges::any_of(path, [](unsigned char byte) { return byte >= 0x80; })) {
    return failure("Apache Kafka needs a directory whose whole path is ASCII");
  }
  if (!error && !keep_in.empty()) std::filesystem::create_directories(parent, error);
  if (error) return failure(error.message());
  if (mkdtemp(path.data()) == nullptr) return failure(std::generic_category().message(errno));
  auto directory = std::make_unique<RunDirectory>(path);
  if (!keep_in.empty()) return directory;
  auto adopted = supervisor::TemporaryDirectory::adopt(path);
  if (!adopted) return std::unexpected(adopted.error());
  directory->temporary_ = std::move(*adopted);
  return directory;
}

std::expected<void, std::string> write_node_file(const std::string& path, std::string_view text) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path{path}.parent_path(), error);
  std::ofstream file{path, std::ios::binary | std::ios::trunc};
  if (file << text << std::flush) return {};
  return std::unexpected(fmt::format("cannot write {}: {}", path, std::generic_category().message(errno)));
}

}  // namespace squall::scenarios
