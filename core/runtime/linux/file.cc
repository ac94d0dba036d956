#include "core/runtime/linux/file.h"

#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <vector>

#include "core/runtime/linux/errors.h"
#include "core/runtime/linux/iovecs.h"

namespace squall::runtime {
namespace {

constexpr std::uint64_t page_bytes = 4096;
constexpr std::uint64_t readahead_bytes = std::uint64_t{128} * 1024;

// With more dirty pages than the disk can take the kernel holds up who writes, by up to 200 ms a call; a file system does so
// while it commits its journal. After a write that took so long the next ones are left to helpers for a while.
constexpr Duration slow_write = std::chrono::milliseconds{10};
constexpr Duration slow_writes_last = std::chrono::seconds{1};

// cachestat(2), Linux 6.5: how much of a range the page cache holds. Newer than the C library.
constexpr long cachestat_number = 451;
struct CacheRange {
  std::uint64_t offset;
  std::uint64_t length;
};
struct CacheState {
  std::uint64_t cached_pages;
  std::uint64_t others[4];
};

// Waits until the range is in the page cache. After a failure, a plain read finds the error.
bool load_without_copy(int fd, std::uint64_t at, std::uint64_t length) {
  static const UniqueFd sink{::open("/dev/null", O_WRONLY | O_CLOEXEC)};
  auto offset = static_cast<off_t>(at);
  const auto end = static_cast<off_t>(at + length);
  while (offset < end) {
    const ssize_t count =
        uninterrupted([&] { return ::sendfile(sink.get(), fd, &offset, static_cast<std::size_t>(end - offset)); });
    if (count <= 0) return count == 0;
  }
  return true;
}

}  // namespace

int open_flags(OpenMode mode) {
  switch (mode) {
    case OpenMode::read: return O_RDONLY | O_CLOEXEC;
    case OpenMode::read_write: return O_RDWR | O_CLOEXEC;
    case OpenMode::create: return O_RDWR | O_CREAT | O_CLOEXEC;
    case OpenMode::create_new: return O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC;
  }
  return O_RDONLY | O_CLOEXEC;
}

Result<std::unique_ptr<File>> open_file(Core& core, const std::string& path, OpenMode mode) {
  auto file = core.files.open(path, open_flags(mode));
  if (!file) return std::unexpected{file.error()};
  return std::make_unique<LinuxFile>(core, std::move(*file), core.threads.disk_of(path));
}

Result<std::size_t> LinuxFile::pread(MutableBytes into, std::uint64_t at) {
  if (into.empty()) return std::size_t{0};
  core_.breathe();
  const auto pinned = pin();
  if (!pinned) return std::unexpected{pinned.error()};
  into = into.first(std::min(into.size(), call_bytes_max));
  const iovec vector{.iov_base = into.data(), .iov_len = into.size()};
  const auto offset = static_cast<off_t>(at);
  ssize_t count = uninterrupted([&] { return preadv2(fd(), &vector, 1, offset, RWF_NOWAIT); });
  if (count > 0) return static_cast<std::size_t>(count);
  // 0 need not be the end of the file: Linux 5.9 and 5.10 answer it in its midst, too (readv(2), BUGS).
  if (count < 0 && errno != EAGAIN && errno != EOPNOTSUPP && errno != ENOSYS) return last_error();
  const bool is_cold = count < 0 && errno == EAGAIN;
  const auto read = [&]() -> Result<std::size_t> {
    count = uninterrupted([&] { return ::pread(fd(), into.data(), into.size(), offset); });
    if (count < 0) return last_error();
    return static_cast<std::size_t>(count);
  };
  if (!is_cold) return queue_.blocking.run(read);
  const auto got = core_.run_timed(queue_.blocking, disk_, disk_.cold_reads, read);
  if (got) core_.metrics.count_cold_read(disk_, core_.scheduler.current(), *got);
  return got;
}

Result<std::size_t> LinuxFile::pwritev(std::span<const ByteView> from, std::uint64_t at) {
  Iovecs vectors{from};
  if (vectors.bytes() == 0) return std::size_t{0};
  core_.breathe();
  const auto pinned = pin(FileCache::Access::write);
  if (!pinned) return std::unexpected{pinned.error()};
  Duration took{};
  const Instant called = core_.clock.now();
  const Duration estimate = OffloadPolicy::copy_time(vectors.bytes());
  const bool by_helper = core_.threads.write_may_block(queue_, called) || core_.threads.should_offload(estimate);
  const auto write = [&]() -> Result<std::size_t> {
    const Instant begun = by_helper ? core_.clock.now() : called;
    const ssize_t count = uninterrupted(
        [&] { return ::pwritev(fd(), vectors.data(), static_cast<int>(vectors.count()), static_cast<off_t>(at)); });
    if (count < 0) return last_error();
    took = core_.clock.now() - begun;
    if (count == 0) return std::unexpected{IoError::no_space};
    return static_cast<std::size_t>(count);
  };
  auto written = by_helper ? core_.run_timed(queue_.writes, disk_, disk_.writes, write, estimate, OnCancel::defer) : write();
  if (!by_helper) disk_.writes.observe(took);
  if (written) disk_.written_bytes += *written;
  if (took >= slow_write) queue_.slow_until = core_.clock.now() + slow_writes_last;
  return written;
}

Result<void> LinuxFile::sync() {
  const auto pinned = pin();
  if (!pinned) return std::unexpected{pinned.error()};
  if (auto earlier = file_->begin_sync(); !earlier) return earlier;
  return core_.run_timed(queue_.blocking, disk_, disk_.syncs,
                         [this] { return checked(uninterrupted([this] { return fdatasync(fd()); })); });
}

Result<void> LinuxFile::truncate(std::uint64_t size) {
  const auto pinned = pin(FileCache::Access::write);
  if (!pinned) return std::unexpected{pinned.error()};
  // Callers empty each file that they create. On ext4 that costs as much as the creation.
  struct stat status{};
  if (size == 0 && fstat(fd(), &status) == 0 && status.st_size == 0 && status.st_blocks == 0) return {};
  return queue_.blocking.run([&] { return checked(uninterrupted([&] { return ftruncate(fd(), static_cast<off_t>(size)); })); });
}

Result<void> LinuxFile::preallocate(std::uint64_t size) {
  const auto pinned = pin(FileCache::Access::write);
  if (!pinned) return std::unexpected{pinned.error()};
  return queue_.blocking.run([&]() -> Result<void> {
    const int result = uninterrupted([&] { return fallocate(fd(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size)); });
    if (result == 0 || errno == EOPNOTSUPP || errno == ENOSYS) return {};
    return last_error();
  });
}

Result<std::uint64_t> LinuxFile::size() {
  const auto pinned = pin();
  if (!pinned) return std::unexpected{pinned.error()};
  struct stat status{};
  if (fstat(fd(), &status) != 0) return last_error();
  return static_cast<std::uint64_t>(status.st_size);
}

Result<WallTime> LinuxFile::modified_at() {
  const auto pinned = pin();
  if (!pinned) return std::unexpected{pinned.error()};
  struct stat status{};
  if (fstat(fd(), &status) != 0) return last_error();
  return wall_time_ms(std::int64_t{status.st_mtim.tv_sec} * 1000 + status.st_mtim.tv_nsec / 1'000'000);
}

bool LinuxFile::byte_cached(std::uint64_t at) const {
  char byte = 0;
  const iovec vector{.iov_base = &byte, .iov_len = 1};
  return uninterrupted([&] { return preadv2(fd(), &vector, 1, static_cast<off_t>(at), RWF_NOWAIT); }) >= 0;
}

// A page whose read is still under way counts as cached for cachestat, but a read of it would wait: reading ahead fills in
// order, so the last byte tells. It is probed last: a miss starts a one-page read, which ends the kernel's sequential
// read-ahead.
bool LinuxFile::cached(std::uint64_t at, std::uint64_t length) const {
  const std::uint64_t end = at + length;
  if (length == 1) return byte_cached(at);
  CacheRange range{.offset = at, .length = length};
  CacheState state{};
  if (cachestat_sees_ && syscall(cachestat_number, fd(), &range, &state, 0) == 0)
    return state.cached_pages >= (end - 1) / page_bytes - at / page_bytes + 1 && byte_cached(end - 1);
  return probes_cached(at, end) && byte_cached(end - 1);
}

// Samples one byte in each stretch that is read ahead in one go.
bool LinuxFile::probes_cached(std::uint64_t at, std::uint64_t end) const {
  for (std::uint64_t probe = at; probe < end; probe += readahead_bytes) {
    if (!byte_cached(probe)) return false;
  }
  return true;
}

Result<void> LinuxFile::warm(std::uint64_t at, std::uint64_t length) {
  if (length == 0) return {};
  const auto pinned = pin();
  if (!pinned) return std::unexpected{pinned.error()};
  if (cached(at, length)) return {};
  // A file system without RWF_NOWAIT, such as tmpfs, cannot tell what is cached. Its reads are not counted as cold.
  const bool is_cold = byte_cached(at) || (errno != EOPNOTSUPP && errno != ENOSYS);
  if (is_cold) core_.metrics.count_cold_read(disk_, core_.scheduler.current(), length);
  const auto read = [&]() -> Result<void> {
    if (load_without_copy(fd(), at, length)) return {};
    std::vector<char> buffer(std::min(length, readahead_bytes));
    for (std::uint64_t done = 0; done < length;) {  // reading is what waits until the pages have arrived
      const auto offset = static_cast<off_t>(at + done);
      const auto wanted = static_cast<std::size_t>(std::min<std::uint64_t>(buffer.size(), length - done));
      const ssize_t count = uninterrupted([&] { return ::pread(fd(), buffer.data(), wanted, offset); });
      if (count < 0) return last_error();
      if (count == 0) break;
      done += static_cast<std::uint64_t>(count);
    }
    return {};
  };
  const auto warmed = is_cold ? core_.run_timed(queue_.blocking, disk_, disk_.cold_reads, read) : queue_.blocking.run(read);
  if (warmed && !cached(at, length) && probes_cached(at, at + length)) cachestat_sees_ = false;
  return warmed;
}

}  // namespace squall::runtime
