#include "sim/features/applications/images/image_cache.h"

#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <utility>

#include "sim/features/applications/images/image_members.h"
#include "sim/features/applications/images/layer_writer.h"

namespace squall::images {
namespace {

// An image may hold secrets, so only its user can enter the cache.
std::filesystem::path create_image_cache() {
  const char* const chosen = std::getenv("XDG_CACHE_HOME");  // allowed: the place of the cache does not affect a run
  const char* const home = std::getenv("HOME");              // allowed: the same
  const bool is_chosen = chosen != nullptr && *chosen == '/';
  if (!is_chosen && (home == nullptr || *home != '/'))
    throw ImageError{"there is no cache directory for its files; set XDG_CACHE_HOME to an absolute path"};
  const auto folder = (is_chosen ? std::filesystem::path{chosen} : std::filesystem::path{home} / ".cache") / "squall/images";
  if (std::filesystem::create_directories(folder)) std::filesystem::permissions(folder, std::filesystem::perms::owner_all);
  return std::filesystem::canonical(folder);
}

void write_image_layers(const SavedImage& image, const std::filesystem::path& root) {
  const ImageMembers members{image.file};
  LayerWriter writer{root};
  for (std::size_t number = 1; const ImageLayer& layer : image.layers) {
    try {
      members.decompress(layer.member, [&](const ByteSource& tar) {
        if (writer.apply(tar) != layer.digest) throw ImageError{"it does not match its digest; save the image again"};
      });
    } catch (const ImageError& error) {
      throw ImageError{fmt::format("layer {} of {}: {}", number, image.layers.size(), error.what())};
    }
    ++number;
  }
  writer.add_mount_points();
}

std::string unpack_into_cache(const SavedImage& image) {
  StreamDigest digest;
  for (const ImageLayer& layer : image.layers) digest.add(layer.digest);
  std::string root = create_image_cache() / ("v1-" + digest.finish());
  if (std::filesystem::exists(root)) return root;
  const std::string lock_path = root + ".lock";
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> lock{std::fopen(lock_path.c_str(), "ae"), std::fclose};
  if (lock == nullptr || TEMP_FAILURE_RETRY(flock(fileno(lock.get()), LOCK_EX)) != 0)
    throw std::filesystem::filesystem_error{"lock", lock_path, {errno, std::generic_category()}};
  if (std::filesystem::exists(root)) return root;
  const std::string partial = root + ".partial";
  std::filesystem::remove_all(partial);  // of a process that was killed
  std::filesystem::create_directory(partial);
  std::filesystem::permissions(partial, static_cast<std::filesystem::perms>(0755));
  try {
    write_image_layers(image, partial);
  } catch (...) {
    std::error_code ignored;
    std::filesystem::remove_all(partial, ignored);
    throw;
  }
  syncfs(fileno(lock.get()));  // a power loss must not leave empty files under the final name
  std::filesystem::rename(partial, root);
  return root;
}

}  // namespace

std::expected<const UnpackedImage*, std::string> unpack_image(const std::string& reference) {
  static std::map<std::string, UnpackedImage> known;
  if (const auto found = known.find(reference); found != known.end()) return &found->second;
  const auto image = find_saved_image(reference);
  if (!image) return std::unexpected(image.error());
  try {
    return &known.emplace(reference, UnpackedImage{*image, unpack_into_cache(*image)}).first->second;
  } catch (const ImageError& error) {
    return std::unexpected(fmt::format("{}: {}", image->file, error.what()));
  } catch (const std::filesystem::filesystem_error& error) {
    return std::unexpected(fmt::format("{}: cannot write {}: {}; free some space, or set XDG_CACHE_HOME to another directory",
                                       image->file, error.path1().string(), error.code().message()));
  }
}

}  // namespace squall::images
