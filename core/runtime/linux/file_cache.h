// The descriptors of open files. When they exceed the budget, idle ones are closed, and reopened by path at their next use.
//
// Users of a `File` see no difference, apart from the wait:
// - Renames of the file or of a directory above it are followed. They must go through `rename`, and must not reach the file by
//   another symbolic link than the open did.
// - A file that is removed or replaced keeps its descriptor until its handle is destroyed.
// - A written file is synced before it is closed, because Linux may forget a write-back error once no descriptor is left.
//   A failure is reported by every later `sync`.
// - A file that another process removed or replaced while it was closed fails with `not_found`.
//
// All calls for one file go to one pool, which starts them in order. So its close has at least started when it is reopened.
// Invariant: a pinned file keeps its descriptor.
// Invariant: no file is opened while its path is being renamed or removed.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/io.h"
#include "core/runtime/linux/descriptor_budget.h"
#include "core/runtime/linux/threads.h"
#include "core/runtime/linux/unique_fd.h"
#include "core/runtime/metrics.h"
#include "core/runtime/scheduler.h"

namespace squall::runtime {

class FileCache;

// The state of one file handle. It must not outlive its cache.
class CachedFile : public std::enable_shared_from_this<CachedFile> {
 public:
  CachedFile(FileCache& cache, std::string path, int flags);
  ~CachedFile();
  CachedFile(const CachedFile&) = delete;
  CachedFile& operator=(const CachedFile&) = delete;

  // -1 while the file is evicted. Valid across a wait only while it is pinned.
  [[nodiscard]] int fd() const { return fd_.get(); }
  // Call before a sync. Returns the error of the sync at an earlier eviction, if there was one.
  [[nodiscard]] Result<void> begin_sync() {
    dirty_ = false;
    return evicted_sync_;
  }

 private:
  friend class FileCache;
  using Paths = std::multimap<std::string, CachedFile*, std::less<>>;

  // Runs on a helper thread.
  Result<UniqueFd> open_descriptor(const std::string& path);

  FileCache& cache_;
  Offload& pool_;
  UniqueFd fd_;
  std::uint32_t pins_ = 0;
  bool referenced_ = false;  // used since the eviction scan last passed it
  bool dirty_ = false;       // changed since the last sync began
  bool opening_ = false;
  int flags_;
  std::optional<Paths::iterator> path_;                       // empty once the file has no name
  std::optional<std::list<CachedFile*>::iterator> position_;  // set while it has both a name and a descriptor
  std::optional<std::pair<dev_t, ino_t>> identity_;           // set by the first open
  std::future<Result<void>> eviction_;                        // of a dirty file, until it is reopened
  Result<void> evicted_sync_;
};

class FileCache {
 public:
  FileCache(Scheduler& scheduler, Threads& threads, const DescriptorBudget& budget, Metrics& metrics)
      : scheduler_{scheduler}, threads_{threads}, budget_{budget}, metrics_{metrics} {}

  enum class Access : std::uint8_t { read, write };

  // Keeps a descriptor open for one call. A fiber must not pin a second file, or wait for a peer, while it holds one.
  class Pin {
   public:
    Pin(CachedFile& file, Access access) : file_{&file}, access_{access} {
      ++file.pins_;
      ++file.cache_.pins_;
      file.referenced_ = true;
    }
    Pin(Pin&& other) noexcept : file_{std::exchange(other.file_, nullptr)}, access_{other.access_} {}
    Pin& operator=(Pin&&) = delete;
    ~Pin() {
      if (file_ == nullptr) return;
      if (access_ == Access::write) file_->dirty_ = true;
      --file_->pins_;
      --file_->cache_.pins_;
      if (!file_->cache_.slot_waiters_.empty()) file_->cache_.wake_slot_waiter();
    }

   private:
    CachedFile* file_;
    Access access_;
  };

  // All of these may wait. `pin` waits only if the file is evicted.
  [[nodiscard]] Result<std::shared_ptr<CachedFile>> open(const std::string& path, int flags);
  [[nodiscard]] Result<Pin> pin(CachedFile& file, Access access) {
    if (!file.fd_) [[unlikely]] {
      if (auto opened = ensure_open(file); !opened) return std::unexpected{opened.error()};
    }
    return Result<Pin>{std::in_place, file, access};
  }
  // `system_call` does the work, on a helper thread.
  using NameCall = std::function<Result<void>()>;
  [[nodiscard]] Result<void> rename(const std::string& from, const std::string& to, const NameCall& system_call);
  [[nodiscard]] Result<void> remove(const std::string& path, const NameCall& system_call);

  // Never waits. Starts to close idle files until the rest fit the budget.
  void trim();
  // Includes those that are being opened or closed.
  [[nodiscard]] std::size_t descriptors() const { return held_ + closing_->load(); }

 private:
  friend class CachedFile;
  using Waiters = std::list<FiberId>;
  using Files = std::vector<std::shared_ptr<CachedFile>>;

  struct NameChange {
    std::string from;    // empty for a removal
    std::string target;  // the file with this name loses it
  };

  Result<void> ensure_open(CachedFile& file);
  Result<void> open_now(CachedFile& file);
  [[nodiscard]] bool make_room();
  [[nodiscard]] bool evict_one();
  void close_later(CachedFile& file, bool sync_first);

  Result<void> change_name(const NameChange& change, const NameCall& system_call);
  void apply(const NameChange& change);
  void forget_name(CachedFile& file);
  [[nodiscard]] bool is_changing(std::string_view path) const;
  [[nodiscard]] Files files_under(const std::string& path) const;

  void wait_in(Waiters& waiters);
  void wake_slot_waiter();
  void wake_name_waiters();

  Scheduler& scheduler_;
  Threads& threads_;
  const DescriptorBudget& budget_;
  Metrics& metrics_;
  CachedFile::Paths paths_;
  std::list<CachedFile*> evictable_;  // in the order of the second-chance scan
  std::list<NameChange> changes_;     // in flight
  std::size_t held_ = 0;              // descriptors that are open or being opened
  std::size_t pins_ = 0;
  std::shared_ptr<std::atomic<std::size_t>> closing_ = std::make_shared<std::atomic<std::size_t>>(0);  // shared with helpers
  Waiters slot_waiters_;                                                                               // for a pin to end
  Waiters name_waiters_;  // for an open or a name change to end
};

}  // namespace squall::runtime
