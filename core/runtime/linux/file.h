// Buffered files. Reads are tried without blocking first, and go to a thread when the page cache has not got the bytes. Writes
// land in the page cache, inline unless they are large or might block. Everything else goes to the threads of the directory.
#pragma once

#include <memory>
#include <string>

#include "core/runtime/io.h"
#include "core/runtime/linux/core.h"
#include "core/runtime/linux/file_cache.h"

namespace squall::runtime {

class LinuxFile final : public File {
 public:
  LinuxFile(Core& core, std::shared_ptr<CachedFile> file, DiskQueue& queue)
      : core_{core}, file_{std::move(file)}, queue_{queue}, disk_{queue.metrics} {}

  Result<std::size_t> pread(MutableBytes into, std::uint64_t at) override;
  Result<std::size_t> pwritev(std::span<const ByteView> from, std::uint64_t at) override;
  Result<void> sync() override;
  Result<void> truncate(std::uint64_t size) override;
  Result<void> preallocate(std::uint64_t size) override;
  Result<std::uint64_t> size() override;
  Result<WallTime> modified_at() override;

  // May wait, if the descriptor has been evicted. `fd` is valid while the pin lives.
  [[nodiscard]] Result<FileCache::Pin> pin(FileCache::Access access = FileCache::Access::read) {
    return core_.files.pin(*file_, access);
  }
  [[nodiscard]] int fd() const { return file_->fd(); }
  Result<void> warm(std::uint64_t at, std::uint64_t length) override;

 private:
  [[nodiscard]] bool cached(std::uint64_t at, std::uint64_t length) const;
  [[nodiscard]] bool probes_cached(std::uint64_t at, std::uint64_t end) const;
  [[nodiscard]] bool byte_cached(std::uint64_t at) const;

  Core& core_;
  std::shared_ptr<CachedFile> file_;
  DiskQueue& queue_;
  DiskMetrics& disk_;
  bool cachestat_sees_ = true;  // a stacked file system keeps its pages where cachestat does not look
};

[[nodiscard]] int open_flags(OpenMode mode);
Result<std::unique_ptr<File>> open_file(Core& core, const std::string& path, OpenMode mode);

}  // namespace squall::runtime
