#include "sim/world/scratch_world.h"

#include <algorithm>
#include <utility>

#include "core/base/reached.h"

namespace squall::sim {
namespace {

class ScratchFile final : public runtime::File {
 public:
  explicit ScratchFile(InodeRef inode) : inode_{std::move(inode)} {}

  runtime::Result<std::size_t> pread(MutableBytes into, std::uint64_t at) override {
    if (at >= inode_->image.size()) return 0;
    into = into.first(std::min<std::uint64_t>(into.size(), inode_->image.size() - at));
    inode_->image.read(into, at);
    return into.size();
  }
  runtime::Result<std::size_t> pwritev(std::span<const ByteView> from, std::uint64_t at) override {
    std::size_t written = 0;
    for (const ByteView part : from) {
      inode_->image.write(part, at + written, {});
      written += part.size();
    }
    return written;
  }
  runtime::Result<void> truncate(std::uint64_t length) override {
    inode_->image.truncate(length, {});
    return {};
  }
  runtime::Result<void> sync() override { return {}; }
  runtime::Result<void> preallocate(std::uint64_t /*size*/) override { return {}; }
  runtime::Result<std::uint64_t> size() override { return inode_->image.size(); }
  runtime::Result<WallTime> modified_at() override { return inode_->modified_at; }

 private:
  InodeRef inode_;
};

}  // namespace

// Long scans yield by waiting for a nanosecond.
runtime::Wake ScratchWorld::park_until(Instant deadline) {
  SQUALL_ASSERT(deadline <= now() + Duration{1}, "code in a scratch world never waits for another fiber");
  reached<"regression: a long scan yields in a scratch world">();
  return runtime::Wake::deadline;
}

void ScratchWorld::copy_directory(const std::string& path, std::string_view child) {
  if (const InodeRef directory = source_.find(path)) copy_entries(*directory, path, child);
}

void ScratchWorld::copy_entries(const Inode& directory, const std::string& path, std::string_view child) {
  names_.make_durable_path(path);
  for (const auto& [name, original] :
       power_cut_ ? source_.entries_after_power_cut(directory, random_, *power_cut_) : directory.directory->entries) {
    cost_ += 2;
    const std::string entry = path + "/" + std::string{name.text()};
    if (!original->is_directory) {
      originals_[(*names_.create_file(entry))->id] = original.get();
    } else if (name.text() == child) {
      copy_entries(*original, entry, {});
    }
  }
}

runtime::Result<std::unique_ptr<runtime::File>> ScratchWorld::open(const std::string& path, runtime::OpenMode mode) {
  using runtime::OpenMode;
  cost_ += 4;
  InodeRef inode = names_.find(path);
  if (inode && inode->is_directory) return std::unexpected{runtime::IoError::is_a_directory};
  if (inode && mode == OpenMode::create_new) return std::unexpected{runtime::IoError::already_exists};
  if (!inode && (mode == OpenMode::create || mode == OpenMode::create_new)) inode = names_.create_file(path).value_or(nullptr);
  if (!inode) return std::unexpected{runtime::IoError::not_found};
  if (const auto original = originals_.extract(inode->id)) {
    inode->modified_at = original.mapped()->modified_at;
    inode->image.copy_from(original.mapped()->image);
    cost_ += inode->image.size() / 256;
    if (power_cut_) (void)inode->image.power_cut(random_, *power_cut_);
  }
  return std::make_unique<ScratchFile>(std::move(inode));
}

runtime::Result<std::vector<runtime::DirectoryEntry>> ScratchWorld::list(const std::string& path) {
  const InodeRef found = names_.find(path);
  if (!found) return std::unexpected{runtime::IoError::not_found};
  if (!found->is_directory) return std::unexpected{runtime::IoError::not_a_directory};
  std::vector<runtime::DirectoryEntry> entries;
  for (const auto& [name, inode] : found->directory->entries)
    entries.push_back({std::string{name.text()}, inode->is_directory});
  return entries;
}

}  // namespace squall::sim
