// Applies the layers of an image to a directory.
//
// Invariant: nothing outside the directory is read or changed. Each path is resolved as if the directory were "/", and its last
// name is never followed. No other process may change the directory meanwhile.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <utility>

#include "sim/features/applications/images/archive_stream.h"

namespace squall::images {

inline constexpr std::int64_t image_bytes_max = std::int64_t{32} << 30U;
inline constexpr std::int64_t image_entries_max = 1'000'000;

// The methods throw ImageError and std::filesystem::filesystem_error.
// All files belong to the caller, who can read and write them. Devices and set-id bits are left out.
class LayerWriter {
 public:
  explicit LayerWriter(std::filesystem::path root) : root_{std::move(root)} {}

  // `tar` is not compressed. Returns its SHA-256.
  [[nodiscard]] std::string apply(const ByteSource& tar);
  // Adds the directories and files that a container engine provides.
  void add_mount_points();

 private:
  // The real path of a directory of the image, which it creates if necessary.
  [[nodiscard]] std::filesystem::path directory_at(const std::filesystem::path& path);
  [[nodiscard]] std::filesystem::path place_of(const std::filesystem::path& name);
  void apply_entry(ArchiveStream& stream, archive_entry* entry);
  void create_entry(ArchiveStream& stream, archive_entry* entry, const std::filesystem::path& place);
  void remove_lower_layers(const std::filesystem::path& place);

  std::filesystem::path root_;
  std::set<std::string> in_layer_;  // the real paths that the current layer has used
  std::int64_t entries_ = 0;
  std::int64_t file_bytes_ = 0;
  std::int64_t stream_bytes_ = 0;
};

}  // namespace squall::images
