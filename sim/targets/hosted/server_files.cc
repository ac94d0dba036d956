#include "sim/targets/hosted/server_files.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace squall::scenarios {
namespace {

std::string outer_data_path(const supervisor::Host& host, const NodeLayout& server, const std::string& path) {
  return host.outer_path(server.data_directory() + (std::filesystem::path{"/"} / path).lexically_normal().string());
}

std::optional<std::string> read_outer_file(const std::string& outer) {
  std::error_code error;
  const auto size = std::filesystem::file_size(outer, error);
  if (error) return std::nullopt;
  std::string bytes(size, '\0');
  std::ifstream file{outer, std::ios::binary};
  if (!file.read(bytes.data(), static_cast<std::streamsize>(size))) return std::nullopt;
  return bytes;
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
  return read_outer_file(outer_data_path(host, server, path));
}

std::vector<std::string> list_store_files(const supervisor::Host& host, const ClusterLayout& cluster) {
  const std::filesystem::path root = host.outer_path(cluster.store_directory);
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at{root, error}; !error && at != decltype(at){}; at.increment(error)) {
    if (at->path().extension() == ".log") paths.push_back(at->path().lexically_relative(root));
  }
  std::ranges::sort(paths);
  return paths;
}

std::optional<std::string> read_store_file(const supervisor::Host& host, const ClusterLayout& cluster,
                                           const std::string& path) {
  return read_outer_file(host.outer_path(cluster.store_directory + "/" + path));
}

}  // namespace squall::scenarios
