#include "broker/storage/dry_run_disk.h"

#include <algorithm>
#include <utility>

namespace squall::broker {

struct DryRunDisk::Entry {
  struct Write {
    std::uint64_t at = 0;
    ByteBuffer bytes;
  };

  bool is_directory = false;
  std::string real_directory;                // empty: a new directory
  std::unique_ptr<runtime::File> real_file;  // null: a new file
  std::uint64_t real_bytes = 0;              // the prefix of the real file that is not truncated
  std::uint64_t size = 0;
  std::vector<Write> writes;  // oldest first
};

class DryRunDisk::OpenEntry final : public runtime::File {
 public:
  OpenEntry(runtime::World& real, std::shared_ptr<Entry> entry) : real_{real}, entry_{std::move(entry)} {}

  runtime::Result<std::size_t> pread(MutableBytes into, std::uint64_t at) override {
    if (at >= entry_->size) return 0;
    into = into.first(std::min<std::uint64_t>(into.size(), entry_->size - at));
    std::ranges::fill(into, std::uint8_t{0});
    if (at < entry_->real_bytes) {
      const auto read = runtime::pread_full(*entry_->real_file,
                                            into.first(std::min<std::uint64_t>(into.size(), entry_->real_bytes - at)), at);
      if (!read) return read;
    }
    for (const Entry::Write& write : entry_->writes) {
      const std::uint64_t from = std::max(at, write.at);
      const std::uint64_t to = std::min(at + into.size(), write.at + write.bytes.size());
      if (from < to)
        std::ranges::copy(ByteView{write.bytes}.subspan(from - write.at, to - from), into.subspan(from - at).begin());
    }
    return into.size();
  }
  runtime::Result<std::size_t> pwritev(std::span<const ByteView> from, std::uint64_t at) override {
    Entry::Write& write = entry_->writes.emplace_back();
    write.at = at;
    for (const ByteView part : from) write.bytes.insert(write.bytes.end(), part.begin(), part.end());
    entry_->size = std::max(entry_->size, at + write.bytes.size());
    return write.bytes.size();
  }
  runtime::Result<void> truncate(std::uint64_t size) override {
    entry_->size = size;
    entry_->real_bytes = std::min(entry_->real_bytes, size);
    for (Entry::Write& write : entry_->writes) {
      write.bytes.resize(std::min<std::uint64_t>(write.bytes.size(), size - std::min(size, write.at)));
    }
    return {};
  }
  runtime::Result<void> sync() override { return {}; }
  runtime::Result<void> preallocate(std::uint64_t /*size*/) override { return {}; }
  runtime::Result<std::uint64_t> size() override { return entry_->size; }
  runtime::Result<WallTime> modified_at() override {
    if (entry_->real_file && entry_->writes.empty()) return entry_->real_file->modified_at();
    return real_.wall_now();
  }

 private:
  runtime::World& real_;
  std::shared_ptr<Entry> entry_;
};

std::optional<std::string> DryRunDisk::real_path(const std::string& path) const {
  for (std::size_t slash = path.rfind('/'); slash != std::string::npos && slash > 0; slash = path.rfind('/', slash - 1)) {
    const auto parent = entries_.find(path.substr(0, slash));
    if (parent == entries_.end()) continue;
    if (!parent->second || parent->second->real_directory.empty()) return std::nullopt;
    return parent->second->real_directory + path.substr(slash);
  }
  return path;
}

runtime::Result<std::shared_ptr<DryRunDisk::Entry>> DryRunDisk::find(const std::string& path) {
  auto known = entries_.find(path);
  if (known == entries_.end()) {
    const auto real = real_path(path);
    if (!real) return std::unexpected(runtime::IoError::not_found);
    auto entry = std::make_shared<Entry>();
    if (auto file = real_.open(*real, runtime::OpenMode::read)) {
      const auto size = (*file)->size();
      if (!size) return std::unexpected(size.error());
      entry->real_file = std::move(*file);
      entry->real_bytes = *size;
      entry->size = *size;
    } else if (file.error() == runtime::IoError::is_a_directory) {
      entry->is_directory = true;
      entry->real_directory = *real;
    } else {
      return std::unexpected(file.error());
    }
    known = entries_.try_emplace(path, std::move(entry)).first;  // another fiber may have been faster
  }
  if (!known->second) return std::unexpected(runtime::IoError::not_found);
  return known->second;
}

runtime::Result<std::unique_ptr<runtime::File>> DryRunDisk::open(const std::string& path, runtime::OpenMode mode) {
  auto entry = find(path);
  if (entry && mode == runtime::OpenMode::create_new) return std::unexpected(runtime::IoError::already_exists);
  const bool creates = mode == runtime::OpenMode::create || mode == runtime::OpenMode::create_new;
  if (!entry && entry.error() == runtime::IoError::not_found && creates) {
    entry = std::make_shared<Entry>();
    entries_[path] = *entry;
  }
  if (!entry) return std::unexpected(entry.error());
  if ((*entry)->is_directory) return std::unexpected(runtime::IoError::is_a_directory);
  return std::make_unique<OpenEntry>(real_, std::move(*entry));
}

runtime::Result<void> DryRunDisk::create_dir(const std::string& path) {
  const auto existing = find(path);
  if (existing) return std::unexpected(runtime::IoError::already_exists);
  if (existing.error() != runtime::IoError::not_found) return std::unexpected(existing.error());
  auto entry = std::make_shared<Entry>();
  entry->is_directory = true;
  entries_[path] = std::move(entry);
  return {};
}

runtime::Result<void> DryRunDisk::rename(const std::string& from, const std::string& to) {
  const auto entry = find(from);
  if (!entry) return std::unexpected(entry.error());
  std::vector<std::pair<std::string, std::shared_ptr<Entry>>> moved{{to, *entry}};
  const std::string prefix = from + "/";
  for (auto child = entries_.lower_bound(prefix); child != entries_.end() && child->first.starts_with(prefix);) {
    moved.emplace_back(to + child->first.substr(from.size()), child->second);
    child = entries_.erase(child);
  }
  entries_[from] = nullptr;
  for (auto& [path, one] : moved) entries_[path] = std::move(one);
  return {};
}

runtime::Result<void> DryRunDisk::remove(const std::string& path) {
  const auto entry = find(path);
  if (!entry) return std::unexpected(entry.error());
  if ((*entry)->is_directory) {
    const auto children = list(path);
    if (!children) return std::unexpected(children.error());
    if (!children->empty()) return std::unexpected(runtime::IoError::not_empty);
  }
  entries_[path] = nullptr;
  return {};
}

runtime::Result<std::vector<runtime::DirectoryEntry>> DryRunDisk::list(const std::string& path) {
  const auto directory = find(path);
  if (!directory) return std::unexpected(directory.error());
  if (!(*directory)->is_directory) return std::unexpected(runtime::IoError::not_a_directory);
  std::map<std::string, bool> is_directory;  // by name
  if (!(*directory)->real_directory.empty()) {
    const auto real = real_.list((*directory)->real_directory);
    if (!real) return std::unexpected(real.error());
    for (const runtime::DirectoryEntry& child : *real) is_directory[child.name] = child.is_directory;
  }
  const std::string prefix = path + "/";
  for (auto child = entries_.lower_bound(prefix); child != entries_.end() && child->first.starts_with(prefix); ++child) {
    const std::string name = child->first.substr(prefix.size());
    if (name.contains('/')) continue;
    if (child->second) {
      is_directory[name] = child->second->is_directory;
    } else {
      is_directory.erase(name);
    }
  }
  std::vector<runtime::DirectoryEntry> children;
  children.reserve(is_directory.size());
  for (const auto& [name, kind] : is_directory) children.push_back({.name = name, .is_directory = kind});
  return children;
}

}  // namespace squall::broker
