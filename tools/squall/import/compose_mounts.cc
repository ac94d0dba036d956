// Turns the volumes of a service that runs from its image into the key `mounts`.
#include <fmt/format.h>

#include <algorithm>

#include "sim/features/applications/keys/image_mounts.h"
#include "tools/squall/import/compose.h"

namespace squall::imports {
namespace {

bool is_shared_volume(const ComposeVolume& volume, const std::vector<ComposeService>& services) {
  std::int64_t users = 0;
  for (const ComposeService& one : services) {
    if (one.saved_image && std::ranges::count(one.volumes, volume.source, &ComposeVolume::source) > 0) users += one.replicas;
  }
  return !volume.source.empty() && users > 1;
}

}  // namespace

std::string path_from(const std::filesystem::path& out, const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::weakly_canonical(std::filesystem::absolute(path, ignored), ignored).lexically_relative(out);
}

Variables mounts_of(const ComposeService& service, const std::vector<ComposeService>& services,
                    const std::filesystem::path& out, Imported& result) {
  Variables mounts;
  for (const ComposeVolume& volume : service.volumes) {
    const auto note = [&](NoteKind kind, const std::string& text) { result.note(kind, volume.place, text); };
    std::error_code ignored;
    if (volume.source.starts_with('/') || volume.source.starts_with('~')) {
      note(NoteKind::ignored, fmt::format("the mount of {} in {}, which is outside the project", volume.source, service.name));
    } else if (!volume.local.empty() && std::filesystem::exists(volume.local, ignored)) {
      mounts[volume.target] = path_from(out, volume.local);
      note(NoteKind::assumed, "each replica has its own copy of the mounted files, and does not change yours");
    } else if (volume.local.empty() && is_shared_volume(volume, services)) {
      mounts[volume.target] = "${SQUALL_SHARED}/volumes/" + volume.source;
      note(NoteKind::assumed, fmt::format("the shared volume {} starts empty", volume.source));
    } else {
      mounts[volume.target] = scenarios::mount_of_image;
      if (!volume.local.empty())
        note(NoteKind::assumed, fmt::format("{} does not exist, so {} gets the image's own directory at {}, or an empty one",
                                            volume.source, service.name, volume.target));
    }
  }
  return mounts;
}

}  // namespace squall::imports
