// The part of `PrivateFiles` for a machine with a `Launch::root`. All its files are private and in its own layer, apart from
// the kernel's and the run's directory.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "sim/programs/virtual/isolation/private_files.h"

namespace squall::supervisor {

std::string OriginalDirectory::path_of(std::string_view name) const {
  const auto found = mounts.find(name);
  return found != mounts.end() ? found->second : (path + (path == "/" ? "" : "/")).append(name);
}

std::string PrivateFiles::absent_directory() const { return store() + "/absent"; }

std::expected<void, std::string> PrivateFiles::show_image(std::size_t layer, const Launch& launch) {
  if (!has_image(layer)) {
    layers_[layer].image = launch.root;
    layers_[layer].root = add_root(layer, "", launch.root);
    chmod(add_root(layer, "/dev/shm", absent_directory())->stored.c_str(), ACCESSPERMS | S_ISVTX);
    std::map<std::string, std::string> mounts = launch.mounts;
    for (auto& [inside, outside] : mounts) {
      if (const FilePointer own = find({.layer = layer}, inside, true); outside.empty() && own->needs_copy())
        outside = own->real;
    }
    for (const auto& [inside, outside] : mounts) {
      if (const int error = add_mount(layer, inside, outside))
        return std::unexpected(
            fmt::format("cannot mount at {} in the image: {}; choose another path", inside, std::strerror(error)));
    }
  }
  if (const auto directory = create_directories(layer, launch.directory); !directory)
    return std::unexpected(
        fmt::format("cannot create {} in the image: {}", launch.directory, std::strerror(directory.error())));
  return {};
}

// NOLINTNEXTLINE(misc-no-recursion): the length of the path limits it
std::expected<FilePointer, int> PrivateFiles::create_directories(std::size_t layer, const std::string& path) {
  FilePointer file = find({.layer = layer}, path, true);
  if (file->error == ENOENT && file->parent == nullptr) {
    if (const auto above = create_directories(layer, file->path.substr(0, file->path.rfind('/'))); !above) return above;
    file = find({.layer = layer}, path, true);
  }
  if (file->error == ENOENT && file->parent != nullptr && file->is_private()) {
    if (const int error = copy_up(*file->parent, true)) return std::unexpected(error);
    if (mkdir(file->stored.c_str(), 0) != 0 || chmod(file->stored.c_str(), 0755) != 0) return std::unexpected(errno);
    examine(*file);
    file->original = &(originals_[file->identity] = {absent_directory()});
    directories_.clear();
  }
  if (file->type != S_IFDIR) return std::unexpected(file->error != 0 ? file->error : ENOTDIR);
  if (const int error = copy_up(*file, true)) return std::unexpected(error);
  return file;
}

int PrivateFiles::add_mount(std::size_t layer, const std::string& inside, const std::string& outside) {
  if (outside.empty()) {
    const auto directory = create_directories(layer, inside);
    return directory ? 0 : directory.error();
  }
  // A mount follows a link at its place, such as /etc/localtime.
  const FilePointer old = find({.layer = layer}, inside, true);
  const std::string path = old->error == 0 ? old->path : inside;
  const std::string name = path.substr(path.rfind('/') + 1);
  const auto parent = create_directories(layer, path.substr(0, path.rfind('/')));
  if (!parent) return parent.error();
  OriginalDirectory* const original = (*parent)->original;
  if (name.empty() || original == nullptr || is_kernel_path(path)) return EINVAL;
  directories_.clear();
  if (is_within(outside, virtual_run_directory)) {
    original->copied_names.insert(name);
    return symlink(outside.c_str(), fmt::format("{}/{}", (*parent)->stored, name).c_str()) == 0 ? 0 : errno;
  }
  original->mounts[name] = outside;
  layers_[layer].mounts[outside] = fmt::format("{}/{}", (*parent)->path, name);
  return 0;
}

FilePointer PrivateFiles::entry_beside_image(const FileUser& user, const std::string& path, bool is_last) {
  if (path == "/dev/shm") return root_in(user.layer, path);
  // The second holds the files of system_files.h.
  if (path != virtual_run_directory && !(path.starts_with("/run/.machine-") && path.rfind('/') == std::strlen("/run")))
    return nullptr;
  return child_of({}, root_in(0, "/run"), std::string_view{path}.substr(path.rfind('/') + 1), is_last);
}

std::string PrivateFiles::shown_path(std::size_t layer, std::string real) const {
  if (!has_image(layer) || is_within(real, store())) return shown_path(std::move(real));
  const Layer& own = layers_[layer];
  if (is_within(real, own.image)) return real == own.image ? "/" : real.substr(own.image.size());
  // The innermost mount comes last.
  for (auto mount = own.mounts.rbegin(); mount != own.mounts.rend(); ++mount) {
    if (is_within(real, mount->first)) return mount->second + real.substr(mount->first.size());
  }
  return real;
}

bool PrivateFiles::is_private(std::size_t layer, std::string_view path) const {
  return has_image(layer) ? path.starts_with('/') && !is_kernel_path(path) : is_private(path);
}

std::string PrivateFiles::input_path(std::size_t layer, const std::string& path, const std::string& real) const {
  if (!has_image(layer)) return path;
  return is_within(real, layers_[layer].image) || is_within(real, store()) ? "" : real;
}

}  // namespace squall::supervisor
