#include "core/runtime/linux/file_cache.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/runtime/linux/errors.h"

namespace squall::runtime {
namespace {

constexpr int close_pauses_max = 20;

// Runs a function however the scope ends, which includes the cancellation of the fiber.
template <class Function>
class AtScopeEnd {
 public:
  explicit AtScopeEnd(Function function) : function_{std::move(function)} {}
  AtScopeEnd(const AtScopeEnd&) = delete;
  AtScopeEnd& operator=(const AtScopeEnd&) = delete;
  ~AtScopeEnd() { function_(); }

 private:
  Function function_;
};

// Drops repeated and trailing slashes, and "." components.
std::string cache_key_of(std::string_view path) {
  if (!path.contains("//") && !path.contains("/./") && !path.ends_with('/')) return std::string{path};
  std::string key;
  key.reserve(path.size());
  for (const char letter : path) {
    if (letter == '/' && key.ends_with("/.")) key.pop_back();
    if (letter != '/' || !key.ends_with('/')) key.push_back(letter);
  }
  if (key.size() > 1 && key.ends_with('/')) key.pop_back();
  return key;
}

bool is_at_or_under(std::string_view path, std::string_view root) {
  return !root.empty() && path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

}  // namespace

CachedFile::CachedFile(FileCache& cache, std::string path, int flags)
    : cache_{cache},
      pool_{cache.threads_.disk_of(path).blocking},
      flags_{flags},
      path_{cache.paths_.emplace(std::move(path), this)} {}

CachedFile::~CachedFile() {
  SQUALL_ASSERT(pins_ == 0, "a file outlives the calls that use it");
  // Closing a file that has a name and was only read needs no disk access, so it is not worth a thread switch.
  if (fd_ && path_ && (flags_ & O_ACCMODE) == O_RDONLY) {
    const DiskQueue& disk = cache_.threads_.disk_of((*path_)->first);
    const Instant now = cache_.metrics_.machine().loop_woke_at.value_or(Instant{});
    if (!disk.metrics.directory.empty() && !cache_.threads_.write_may_block(disk, now)) {
      fd_.reset();
      --cache_.held_;
    }
  }
  cache_.forget_name(*this);
  if (fd_) cache_.close_later(*this, false);
  cache_.wake_slot_waiter();
}

Result<UniqueFd> CachedFile::open_descriptor(const std::string& path) {
  if (eviction_.valid()) {
    const Result<void> synced = eviction_.get();
    if (evicted_sync_) evicted_sync_ = synced;
  }
  const auto open_with = [&](int flags) { return UniqueFd{uninterrupted([&] { return ::open(path.c_str(), flags, 0644); })}; };
  // Otherwise a read from the page cache updates the access time, and may wait for the journal. Only the owner may set it.
  // A creation sets it afterwards, because a mount that maps users could create the file and then reject the flag.
  const bool creates = (flags_ & O_CREAT) != 0;
  UniqueFd opened = open_with(creates ? flags_ : flags_ | O_NOATIME);
  if (!opened && errno == EPERM) opened = open_with(flags_);
  if (!opened) return last_error();
  if (creates) (void)fcntl(opened.get(), F_SETFL, O_NOATIME);
  struct stat status{};
  if (fstat(opened.get(), &status) != 0) return last_error();
  if (S_ISDIR(status.st_mode)) return std::unexpected{IoError::is_a_directory};  // open(2) permits it for reading
  const std::pair identity{status.st_dev, status.st_ino};
  if (identity_ && *identity_ != identity) return std::unexpected{IoError::not_found};
  identity_ = identity;
  flags_ &= ~(O_CREAT | O_EXCL);
  return opened;
}

// ---- opening and closing ----

Result<std::shared_ptr<CachedFile>> FileCache::open(const std::string& path, int flags) {
  std::string key = cache_key_of(path);
  // The handle is registered only when it can be opened at once: until then it must not follow a rename.
  const AtScopeEnd pass_on{[this] { wake_slot_waiter(); }};
  while (true) {
    if (is_changing(key)) {
      wait_in(name_waiters_);
    } else if (make_room()) {
      break;
    } else {
      wait_in(slot_waiters_);
    }
  }
  auto file = std::make_shared<CachedFile>(*this, std::move(key), flags);
  if (auto opened = open_now(*file); !opened) return std::unexpected{opened.error()};
  return file;
}

Result<void> FileCache::ensure_open(CachedFile& file) {
  const AtScopeEnd pass_on{[this] { wake_slot_waiter(); }};
  while (!file.fd_) {
    if (!file.path_) return std::unexpected{IoError::not_found};
    if (file.opening_ || is_changing((*file.path_)->first)) {
      wait_in(name_waiters_);
    } else if (make_room()) {
      metrics_.counter("squall_file_reopens_total").add();
      return open_now(file);
    } else {
      wait_in(slot_waiters_);
    }
  }
  return {};
}

Result<void> FileCache::open_now(CachedFile& file) {
  if (!file.path_) return std::unexpected{IoError::not_found};
  const std::string& path = (*file.path_)->first;
  const Pin pinned{file, Access::read};
  file.opening_ = true;
  ++held_;
  const AtScopeEnd finish{[&] {
    file.opening_ = false;
    if (!file.fd_) --held_;
    wake_name_waiters();
  }};
  for (int pauses = 0;;) {
    auto opened = file.pool_.run([&] { return file.open_descriptor(path); });
    if (opened) {
      file.fd_ = std::move(*opened);
      file.position_ = evictable_.insert(evictable_.end(), &file);
      return {};
    }
    // The budget does not see descriptors that other code in the process opens, nor the system-wide limit.
    if (opened.error() != IoError::too_many_open) return std::unexpected{opened.error()};
    if (evict_one()) continue;
    // Another directory's threads may still be closing what was evicted.
    if (closing_->load() == 0 || ++pauses > close_pauses_max) return std::unexpected{opened.error()};
    (void)file.pool_.run([] { return usleep(1000); });
  }
}

// False if the caller must wait for a pin to end. Without pins a wait would gain nothing, so the budget is exceeded instead.
bool FileCache::make_room() {
  const std::size_t most = budget_.files_max();
  while (held_ >= most) {
    if (!evict_one()) return pins_ == 0;
  }
  return true;
}

void FileCache::trim() {
  const std::size_t most = budget_.files_max();
  while (held_ > most && evict_one()) {
  }
}

bool FileCache::evict_one() {
  for (std::size_t steps = 2 * evictable_.size(); steps > 0; --steps) {
    CachedFile& file = *evictable_.front();
    if (file.pins_ > 0 || std::exchange(file.referenced_, false)) {
      evictable_.splice(evictable_.end(), evictable_, evictable_.begin());
      continue;
    }
    evictable_.pop_front();
    file.position_.reset();
    close_later(file, std::exchange(file.dirty_, false));
    return true;
  }
  return false;
}

// Even without a sync this is a helper's work: the last close of a removed file frees its blocks.
void FileCache::close_later(CachedFile& file, bool sync_first) {
  std::optional<std::promise<Result<void>>> synced;
  if (sync_first) file.eviction_ = synced.emplace().get_future();
  --held_;
  ++*closing_;
  file.pool_.post([fd = std::move(file.fd_), synced = std::move(synced), closing = closing_]() mutable {
    if (synced) synced->set_value(checked(uninterrupted([&] { return fdatasync(fd.get()); })));
    fd.reset();
    --*closing;
  });
}

// ---- names ----

Result<void> FileCache::rename(const std::string& from, const std::string& to, const NameCall& system_call) {
  return change_name({.from = cache_key_of(from), .target = cache_key_of(to)}, system_call);
}

Result<void> FileCache::remove(const std::string& path, const NameCall& system_call) {
  return change_name({.from = {}, .target = cache_key_of(path)}, system_call);
}

Result<void> FileCache::change_name(const NameChange& change, const NameCall& system_call) {
  const auto overlaps = [&](const NameChange& other) {
    const auto touches = [&](std::string_view path) {
      return is_at_or_under(path, change.from) || is_at_or_under(path, change.target);
    };
    return touches(other.from) || touches(other.target);
  };
  while (is_changing(change.from) || is_changing(change.target) || std::ranges::any_of(changes_, overlaps)) {
    wait_in(name_waiters_);
  }
  const auto registered = changes_.insert(changes_.end(), change);
  const AtScopeEnd unregister{[&] {
    changes_.erase(registered);
    wake_name_waiters();
  }};
  const Files moved = files_under(change.from);
  const Files replaced = files_under(change.target);
  const auto is_opening = [](const auto& file) { return file->opening_; };
  while (std::ranges::any_of(moved, is_opening) || std::ranges::any_of(replaced, is_opening)) wait_in(name_waiters_);

  std::vector<Pin> pins;
  for (const auto& file : replaced) {
    if (!file->identity_ || !file->path_ || (*file->path_)->first != change.target) continue;
    if (!file->fd_) {
      (void)make_room();
      // A file that cannot be reopened must not prevent its own removal. Its handle fails from then on.
      if (!open_now(*file)) continue;
    }
    pins.emplace_back(*file, Access::read);
  }
  bool changed = false;
  const AtScopeEnd record{[&] {
    if (changed && change.from != change.target) apply(change);
  }};
  return threads_.disk_of(change.target).blocking.run([&] {
    auto result = system_call();
    changed = result.has_value();
    return result;
  });
}

void FileCache::apply(const NameChange& change) {
  for (const auto& file : files_under(change.target)) forget_name(*file);
  for (const auto& file : files_under(change.from)) {
    if (!file->path_) continue;
    auto entry = paths_.extract(*file->path_);
    entry.key().replace(0, change.from.size(), change.target);
    file->path_ = paths_.insert(std::move(entry));
  }
}

// A file without a name cannot be reopened, so it is never evicted.
void FileCache::forget_name(CachedFile& file) {
  if (file.path_) paths_.erase(*file.path_);
  if (file.position_) evictable_.erase(*file.position_);
  file.path_.reset();
  file.position_.reset();
}

bool FileCache::is_changing(std::string_view path) const {
  return std::ranges::any_of(changes_, [&](const NameChange& change) {
    return is_at_or_under(path, change.from) || is_at_or_under(path, change.target);
  });
}

FileCache::Files FileCache::files_under(const std::string& path) const {
  Files files;
  if (path.empty()) return files;
  for (auto [at, end] = paths_.equal_range(path); at != end; ++at) files.push_back(at->second->shared_from_this());
  const std::string prefix = path + "/";
  for (auto at = paths_.lower_bound(prefix); at != paths_.end() && at->first.starts_with(prefix); ++at) {
    files.push_back(at->second->shared_from_this());
  }
  return files;
}

// ---- waiting ----

void FileCache::wait_in(Waiters& waiters) {
  // This fiber may have been woken for a free slot that it now leaves unused.
  if (&waiters != &slot_waiters_) wake_slot_waiter();
  const auto position = waiters.insert(waiters.end(), scheduler_.current());
  const AtScopeEnd leave{[&] { waiters.erase(position); }};
  scheduler_.park();
}

// The woken fiber stays first in the list until it runs. It wakes the next one when it has finished its open.
void FileCache::wake_slot_waiter() {
  if (!slot_waiters_.empty()) scheduler_.unpark(slot_waiters_.front());
}

void FileCache::wake_name_waiters() {
  for (const FiberId waiter : name_waiters_) scheduler_.unpark(waiter);
}

}  // namespace squall::runtime
