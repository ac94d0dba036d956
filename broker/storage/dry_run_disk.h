// A copy-on-write view of a world's files: reads see the real files and all changes, and the changes stay in memory.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/world.h"

namespace squall::broker {

// The calls are those of World. It is more lenient than a file system: it checks no permissions and no parent directories.
class DryRunDisk {
 public:
  explicit DryRunDisk(runtime::World& real) : real_{real} {}

  runtime::Result<std::unique_ptr<runtime::File>> open(const std::string& path, runtime::OpenMode mode);
  runtime::Result<void> create_dir(const std::string& path);
  runtime::Result<void> rename(const std::string& from, const std::string& to);
  runtime::Result<void> remove(const std::string& path);
  runtime::Result<std::vector<runtime::DirectoryEntry>> list(const std::string& path);

 private:
  struct Entry;
  class OpenEntry;

  // Where `path`, which is not in `entries_`, is on the real disk. Nothing if it is below a new or removed directory.
  [[nodiscard]] std::optional<std::string> real_path(const std::string& path) const;
  // Adds the entry to `entries_` when it is first used.
  runtime::Result<std::shared_ptr<Entry>> find(const std::string& path);

  runtime::World& real_;
  std::map<std::string, std::shared_ptr<Entry>> entries_;  // by path; null: removed
};

}  // namespace squall::broker
