// An LD_PRELOAD library that makes a directory behave like a hung disk. While the file DIRECTORY.hung exists, every write and
// sync of a file below DIRECTORY blocks, and so does every open. DIRECTORY is the value of SQUALL_HUNG_DIRECTORY.
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <cstdarg>
#include <cstdlib>
#include <string>
#include <string_view>

namespace {

void hang_on_path(std::string_view path) {
  const char* const directory = std::getenv("SQUALL_HUNG_DIRECTORY");
  if (directory == nullptr || !(std::string{path} + "/").starts_with(std::string{directory} + "/")) return;
  const std::string flag = std::string{directory} + ".hung";
  while (access(flag.c_str(), F_OK) == 0) poll(nullptr, 0, 10);
}

void hang_on_descriptor(int fd) {
  std::array<char, 4096> path{};
  const ssize_t size = readlink(("/proc/self/fd/" + std::to_string(fd)).c_str(), path.data(), path.size());
  if (size > 0) hang_on_path({path.data(), static_cast<std::size_t>(size)});
}

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

}  // namespace

// Meson sets _FILE_OFFSET_BITS=64, so the C library's headers give `pwritev` and `open` their 64-bit symbols.
extern "C" ssize_t pwritev(int fd, const iovec* vectors, int count, off_t offset) {
  hang_on_descriptor(fd);
  return original<ssize_t(int, const iovec*, int, off_t)>("pwritev64")(fd, vectors, count, offset);
}

extern "C" int fdatasync(int fd) {
  hang_on_descriptor(fd);
  return original<int(int)>("fdatasync")(fd);
}

extern "C" int fsync(int fd) {
  hang_on_descriptor(fd);
  return original<int(int)>("fsync")(fd);
}

extern "C" int open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  hang_on_path(path);
  return original<int(const char*, int, ...)>("open64")(path, flags, mode);
}
