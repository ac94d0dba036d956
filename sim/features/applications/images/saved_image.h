// The container images in a file of `docker save`, or in an OCI layout, which is a directory or a tar archive.
#pragma once

#include <expected>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace squall::images {

// Virtual time runs no other.
inline constexpr std::string_view image_platform = "linux/amd64";

struct ImageLayer {
  std::string member;  // of the saved file
  std::string digest;  // the SHA-256 of its decompressed content, in hexadecimal
};

struct SavedImage {
  std::string file;
  std::vector<std::string> names{};  // as `normal_image_name` returns them
  std::string platform{};            // for any other than `image_platform`, the members below may be empty
  std::string id{};                  // the SHA-256 of its parsed configuration
  std::vector<ImageLayer> layers{};  // the lowest comes first
  std::vector<std::string> entrypoint{};
  std::vector<std::string> command{};
  std::map<std::string, std::string> env{};
  std::string working_directory{};
  std::string user{};
  std::string stop_signal{};
  std::vector<std::string> health_test{};  // as in a compose file
};

// Such as "redis:latest" for "docker.io/library/redis". It drops a digest.
[[nodiscard]] std::string normal_image_name(std::string_view name);
// Whether the path is an OCI layout or an archive. It reads only the first bytes.
[[nodiscard]] bool looks_like_saved_image(const std::string& path);
// An image without a repository in its name is named after the file. An error has the path and the remedy.
[[nodiscard]] std::expected<std::vector<SavedImage>, std::string> read_saved_images(const std::string& path);
// `reference` is PATH, or PATH#NAME for one of several images. The result is for `image_platform`.
[[nodiscard]] std::expected<SavedImage, std::string> find_saved_image(const std::string& reference);

}  // namespace squall::images
