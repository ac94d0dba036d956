#include "sim/targets/hosted/server_files.h"

#include <filesystem>
#include <fstream>
#include <system_error>

namespace squall::scenarios {
namespace {

std::string outer_data_path(const supervisor::Host& host, const NodeLayout& server, const std::string& path) {
  return host.outer_path(server.data_directory() + (std::filesystem::path{"/"} / path).lexically_normal().string());
}

}  // namespace

std::optional<std::vector<std::string>> list_server_files(const supervisor::Host& host, const NodeLayout& server,
                                                          const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  std::filesystem::directory_iterator at{outer_data_path(host, server, directory), error};
  for (; !error && at != decltype(at){}; at.increment(error)) names.push_back(at->path().filename());
  if (error && error != std::errc::no_such_file_or_directory) return std::nullopt;
  return names;
}

std::optional<std::string> read_server_file(const supervisor::Host& host, const NodeLayout& server, const std::string& path) {
  const std::string outer = outer_data_path(host, server, path);
  std::error_code error;
  const auto size = std::filesystem::file_size(outer, error);
  if (error) return std::nullopt;
  std::string bytes(size, '\0');
  std::ifstream file{outer, std::ios::binary};
  if (!file.read(bytes.data(), static_cast<std::streamsize>(size))) return std::nullopt;
  return bytes;
}

}  // namespace squall::scenarios
