// Copies a server program's real files to the simulated disks of its machine, and back. No copy takes virtual time.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/world/node.h"

namespace squall::scenarios {

// Paths are those of the simulated machine. Methods throw std::system_error if a real file cannot be written.
class DiskMirror {
 public:
  using Pages = std::map<std::uint64_t, ByteBuffer>;  // by position

  // The real file has `root` in front of its path. Only the directory `top` is mirrored; it is empty for the whole machine.
  DiskMirror(sim::Node& machine, std::string root, std::string top)
      : machine_{machine}, root_{std::move(root)}, top_{std::move(top)} {}

  // Makes the disks equal to the real files, durably. Equal files keep their unsynced changes.
  void import_all();
  // Replaces the real files.
  void export_all() const;
  // Both change only the real file.
  void flip(const std::string& path, std::uint64_t at, std::uint8_t mask) const;
  // Removes the file, or its directory, if the disks no longer have it.
  void remove_if_lost(const std::string& path) const;
  // Imports the file if only the real one exists, because the harness has written it. Null if there is none.
  sim::InodeRef find_or_import(const std::string& path);
  // The pages of the real file that differ from `image`. Its holes are not read.
  [[nodiscard]] Pages changed_pages(const std::string& path, const sim::FileImage& image) const;

 private:
  void import_entry(const std::string& path);
  void import_file(const std::string& path, sim::Inode& inode);
  void remove_entry(const std::string& path);
  void export_entry(const std::string& path, const sim::Inode& inode) const;
  [[nodiscard]] sim::NameTree& names(const std::string& path) const { return machine_.disk(path).names(); }

  sim::Node& machine_;
  std::string root_;
  std::string top_;
};

}  // namespace squall::scenarios
