#include "core/runtime/linux/mounted_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <utility>

#include "core/runtime/linux/detached_pool.h"
#include "core/runtime/linux/directory.h"
#include "core/runtime/linux/errors.h"
#include "core/runtime/linux/file.h"

namespace squall::runtime {
namespace {

constexpr std::size_t mount_threads_max = 32;
// The timeout applies to each call, so a slow mount must be able to move this much within it.
constexpr std::size_t mount_call_bytes_max = std::size_t{256} << 10;

// A file shares it with its calls, so the number cannot be reused while an abandoned call still has it.
class MountedDescriptor {
 public:
  MountedDescriptor(int fd, DetachedPool::Poster post) : fd_{fd}, post_{std::move(post)} {}
  ~MountedDescriptor() {
    post_([fd = fd_] { ::close(fd); });
  }
  MountedDescriptor(const MountedDescriptor&) = delete;
  MountedDescriptor& operator=(const MountedDescriptor&) = delete;

  [[nodiscard]] int get() const { return fd_; }

 private:
  int fd_;
  DetachedPool::Poster post_;
};

class MountedFile final : public File {
 public:
  MountedFile(DetachedPool& pool, DescriptorBudget& budget, std::shared_ptr<MountedDescriptor> fd)
      : pool_{pool}, claim_{budget}, fd_{std::move(fd)} {}

  Result<std::size_t> pread(MutableBytes into, std::uint64_t at) override {
    const auto read = pool_.run([fd = fd_, wanted = std::min(into.size(), mount_call_bytes_max), at]() -> Result<ByteBuffer> {
      ByteBuffer bytes(wanted);
      const ssize_t count = uninterrupted([&] { return ::pread(fd->get(), bytes.data(), wanted, static_cast<off_t>(at)); });
      if (count < 0) return last_error();
      bytes.resize(static_cast<std::size_t>(count));
      return bytes;
    });
    if (!read) return std::unexpected{read.error()};
    if (!read->empty()) std::memcpy(into.data(), read->data(), read->size());
    return read->size();
  }

  Result<std::size_t> pwritev(std::span<const ByteView> from, std::uint64_t at) override {
    std::string copy;
    for (const ByteView part : from) copy += as_text(part).substr(0, mount_call_bytes_max - copy.size());
    if (copy.empty()) return std::size_t{0};
    return pool_.run([fd = fd_, bytes = std::move(copy), at]() mutable -> Result<std::size_t> {
      const iovec vector{.iov_base = bytes.data(), .iov_len = bytes.size()};
      const ssize_t count = uninterrupted([&] { return ::pwritev(fd->get(), &vector, 1, static_cast<off_t>(at)); });
      if (count < 0) return last_error();
      if (count == 0) return std::unexpected{IoError::no_space};
      return static_cast<std::size_t>(count);
    });
  }

  Result<void> sync() override {
    return pool_.run([fd = fd_] {
      auto synced = checked(uninterrupted([&] { return fdatasync(fd->get()); }));
      (void)posix_fadvise(fd->get(), 0, 0, POSIX_FADV_DONTNEED);
      return synced;
    });
  }

  Result<void> truncate(std::uint64_t bytes) override {
    return pool_.run(
        [fd = fd_, bytes] { return checked(uninterrupted([&] { return ftruncate(fd->get(), static_cast<off_t>(bytes)); })); });
  }

  Result<void> preallocate(std::uint64_t /*size*/) override { return {}; }  // only a hint

  Result<std::uint64_t> size() override {
    const auto found = status();
    if (!found) return std::unexpected{found.error()};
    return static_cast<std::uint64_t>(found->st_size);
  }

  Result<WallTime> modified_at() override {
    const auto found = status();
    if (!found) return std::unexpected{found.error()};
    return wall_time_ms(std::int64_t{found->st_mtim.tv_sec} * 1000 + found->st_mtim.tv_nsec / 1'000'000);
  }

 private:
  Result<struct stat> status() {
    return pool_.run([fd = fd_]() -> Result<struct stat> {
      struct stat found{};
      if (fstat(fd->get(), &found) != 0) return last_error();
      if (S_ISDIR(found.st_mode)) return std::unexpected{IoError::is_a_directory};
      return found;
    });
  }

  DetachedPool& pool_;
  DescriptorBudget::Claim claim_;
  std::shared_ptr<MountedDescriptor> fd_;
};

class MountedFiles final : public RemoteFiles {
 public:
  MountedFiles(Core& core, Duration timeout) : core_{core}, pool_{core, "sq-store", mount_threads_max, timeout} {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override {
    const DescriptorBudget::Claim opening{core_.descriptors};
    core_.files.trim();
    auto opened = pool_.run([name = path, mode, post = pool_.poster()]() -> Result<std::shared_ptr<MountedDescriptor>> {
      const int fd = uninterrupted([&] { return ::open(name.c_str(), open_flags(mode), 0644); });
      if (fd < 0) return last_error();
      return std::make_shared<MountedDescriptor>(fd, post);
    });
    if (!opened) return std::unexpected{opened.error()};
    return std::make_unique<MountedFile>(pool_, core_.descriptors, *std::move(opened));
  }

  Result<void> create_dir(const std::string& path) override {
    return pool_.run([name = path] { return checked(::mkdir(name.c_str(), 0755)); });
  }
  Result<void> rename(const std::string& from, const std::string& to) override {
    return pool_.run([source = from, target = to] { return checked(std::rename(source.c_str(), target.c_str())); });
  }
  Result<void> remove(const std::string& path) override {
    return pool_.run([name = path] { return unlink_or_rmdir(name); });
  }
  Result<std::vector<DirectoryEntry>> list(const std::string& path) override {
    return pool_.run([name = path] { return read_directory(name); });
  }
  Result<void> sync_dir(const std::string& path) override {
    return pool_.run([name = path] { return fsync_directory(name); });
  }

 private:
  Core& core_;
  DetachedPool pool_;
};

}  // namespace

std::unique_ptr<RemoteFiles> create_mounted_files(Core& core, Duration timeout) {
  return std::make_unique<MountedFiles>(core, timeout);
}

}  // namespace squall::runtime
