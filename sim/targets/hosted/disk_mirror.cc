#include "sim/targets/hosted/disk_mirror.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <functional>
#include <set>
#include <system_error>

#include "core/runtime/linux/unique_fd.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

constexpr std::uint64_t mirrored_page_bytes = 4096;

std::set<std::string> paths_in(const std::string& path, const sim::Inode& directory) {
  std::set<std::string> paths;
  for (const auto& entry : directory.directory->entries) paths.insert(path + '/' + std::string{entry.first.text()});
  return paths;
}

void recount_space(sim::Disk& disk) {
  disk.name_removed();
  static_cast<void>(disk.used_bytes());
}

// Skips pages of zeros. A sparse image has no others after its last chunk.
void for_each_data_page(const sim::FileImage& image, const std::function<void(off_t, ByteView)>& visit) {
  const bool is_sparse = image.allocated() < image.size();
  const std::uint64_t end =
      is_sparse ? std::min(image.size(), image.residency_end() * sim::PageCache::chunk_bytes) : image.size();
  const ByteBuffer zeros(mirrored_page_bytes);
  ByteBuffer page(mirrored_page_bytes);
  for (std::uint64_t at = 0; at < end; at += page.size()) {
    image.read(page, at);
    if (page != zeros) visit(static_cast<off_t>(at), ByteView{page}.first(std::min(page.size(), end - at)));
  }
}

}  // namespace

DiskMirror::Pages DiskMirror::changed_pages(const std::string& path, const sim::FileImage& image) const {
  const runtime::UniqueFd file{open((root_ + path).c_str(), O_RDONLY | O_CLOEXEC)};
  Pages pages;
  ByteBuffer real(mirrored_page_bytes);
  ByteBuffer simulated(mirrored_page_bytes);
  for (off_t at = 0; (at = lseek(file.get(), at, SEEK_DATA)) >= 0; at += std::ssize(real)) {
    const ssize_t count = pread(file.get(), real.data(), real.size(), at);
    if (count <= 0) break;
    image.read(simulated, static_cast<std::uint64_t>(at));
    if (!std::equal(real.begin(), real.begin() + count, simulated.begin()))
      pages[static_cast<std::uint64_t>(at)].assign(real.begin(), real.begin() + count);
  }
  return pages;
}

void DiskMirror::import_all() {
  for (const auto& disk : machine_.disks()) std::filesystem::create_directories(root_ + disk->mount());
  import_entry(top_);
  for (const auto& disk : machine_.disks()) recount_space(*disk);
}

sim::InodeRef DiskMirror::find_or_import(const std::string& path) {
  if (sim::InodeRef known = names(path).find(path)) return known;
  if (access((root_ + path).c_str(), F_OK) != 0) return nullptr;
  import_entry(path);
  recount_space(machine_.disk(path));
  return names(path).find(path);
}

void DiskMirror::import_entry(const std::string& path) {
  const auto status = std::filesystem::symlink_status(root_ + path);
  sim::NameTree& tree = names(path);
  const std::uint64_t before = tree.mark();
  const sim::InodeRef known = tree.find(path);
  if (known && !(known->is_directory ? is_directory(status) : is_regular_file(status))) remove_entry(path);
  if (is_directory(status)) static_cast<void>(tree.create_dir(path));
  if (is_regular_file(status)) static_cast<void>(tree.create_file(path));
  if (tree.mark() != before) tree.commit(tree.mark());

  const sim::InodeRef inode = tree.find(path);
  if (inode == nullptr) return;
  if (inode != known) inode->modified_at = machine_.clock().wall(machine_.simulation().now());
  if (!inode->is_directory) return import_file(path, *inode);
  std::set<std::string> children = paths_in(path, *inode);
  for (const auto& entry : std::filesystem::directory_iterator{root_ + path})
    children.insert(path + '/' + entry.path().filename().string());
  for (const std::string& child : children) import_entry(child);
}

void DiskMirror::import_file(const std::string& path, sim::Inode& inode) {
  const Instant now = machine_.simulation().now();
  sim::FileImage& image = inode.image;
  const std::uint64_t before = image.mark();
  image.truncate(std::filesystem::file_size(root_ + path), now);
  Pages pages = changed_pages(path, image);
  const runtime::UniqueFd file{open((root_ + path).c_str(), O_RDONLY | O_CLOEXEC)};
  for_each_data_page(image, [&](off_t at, ByteView page) {
    if (lseek(file.get(), at, SEEK_DATA) != at) pages[static_cast<std::uint64_t>(at)].resize(page.size());  // a real hole
  });
  for (const auto& [at, bytes] : pages) image.write(bytes, at, now);
  // A power cut must not tear these writes, because the program did not make them.
  if (image.mark() != before) image.commit(image.mark());
}

void DiskMirror::remove_entry(const std::string& path) {
  for (const std::string& child : paths_in(path, *names(path).find(path))) remove_entry(child);
  static_cast<void>(names(path).remove(path));
}

// A call in progress may not have reached the real file yet.
void DiskMirror::flip(const std::string& path, std::uint64_t at, std::uint8_t mask) const {
  const runtime::UniqueFd file{open((root_ + path).c_str(), O_RDWR | O_CLOEXEC)};
  std::uint8_t byte = 0;
  if (!file || pread(file.get(), &byte, 1, static_cast<off_t>(at)) != 1) return;
  byte ^= mask;
  if (pwrite(file.get(), &byte, 1, static_cast<off_t>(at)) != 1) throw std::system_error{errno, std::generic_category(), path};
}

void DiskMirror::remove_if_lost(const std::string& path) const {
  if (names(path).find(path) != nullptr) return;
  const std::string directory = path.substr(0, path.rfind('/'));
  std::filesystem::remove_all(root_ + (names(path).find(directory) == nullptr ? directory : path));
}

void DiskMirror::export_all() const {
  std::filesystem::remove_all(root_ + top_);
  for (const auto& disk : machine_.disks()) {
    if (const sim::InodeRef mount = disk->names().find(disk->mount())) export_entry(disk->mount(), *mount);
  }
}

void DiskMirror::export_entry(const std::string& path, const sim::Inode& inode) const {
  if (inode.is_directory) {
    std::filesystem::create_directories(root_ + path);
    for (const auto& [name, child] : inode.directory->entries) export_entry(path + '/' + std::string{name.text()}, *child);
    return;
  }
  const auto require = [&](bool succeeded) {
    if (!succeeded) throw std::system_error{errno, std::generic_category(), path};
  };
  const runtime::UniqueFd file{open((root_ + path).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644)};
  require(file && ftruncate(file.get(), static_cast<off_t>(inode.image.size())) == 0);
  for_each_data_page(inode.image, [&](off_t at, ByteView page) {
    require(pwrite(file.get(), page.data(), page.size(), at) == std::ssize(page));
  });
}

}  // namespace squall::scenarios
