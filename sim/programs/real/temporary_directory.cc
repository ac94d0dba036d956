#include "sim/programs/real/temporary_directory.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>

namespace squall::supervisor {
namespace {

constexpr int removal_attempts = 100;
constexpr int removal_pause_ms = 100;

// Some programs leave read-only directories, such as Go's module cache.
void make_directories_writable(const std::string& path) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator entry{path, error}, end; !error && entry != end; entry.increment(error)) {
    if (std::filesystem::is_directory(entry->symlink_status(error))) (void)lchmod(entry->path().c_str(), S_IRWXU);
  }
}

[[noreturn]] void remove_when_closed(int socket, const std::string& path) {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) (void)std::signal(number, SIG_IGN);
  (void)setsid();  // a signal to Squall's process group must not reach it
  (void)prctl(PR_SET_NAME, "squall-cleanup");
  (void)dup2(socket, STDIN_FILENO);
  closefrom(STDOUT_FILENO);
  char byte = 0;
  // Without a byte Squall was killed, and its children may still be writing for a moment.
  if (TEMP_FAILURE_RETRY(read(STDIN_FILENO, &byte, 1)) != 1) (void)poll(nullptr, 0, removal_pause_ms);
  for (int attempt = 0; attempt < removal_attempts; ++attempt) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (!error) break;
    make_directories_writable(path);
    (void)poll(nullptr, 0, removal_pause_ms);
  }
  _exit(0);
}

}  // namespace

TemporaryDirectory::Created TemporaryDirectory::create(std::string_view name) {
  const char* variable = secure_getenv("TMPDIR");
  const std::string parent = variable == nullptr || *variable == '\0' ? "/tmp" : variable;
  std::error_code error;
  std::string path = (std::filesystem::absolute(parent, error) / fmt::format("{}-XXXXXX", name)).lexically_normal().string();
  if (!error && mkdtemp(path.data()) != nullptr) return adopt(std::move(path));
  if (!error) error = {errno, std::generic_category()};
  return std::unexpected(
      fmt::format("cannot create a directory in {}: {}; set TMPDIR to another one", parent, error.message()));
}

TemporaryDirectory::Created TemporaryDirectory::adopt(std::string path) {
  auto directory = std::make_unique<TemporaryDirectory>(std::move(path));
  std::array ends{-1, -1};
  directory->remover_ = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0 ? fork() : -1;
  if (directory->remover_ == 0) remove_when_closed(ends[0], directory->path_);
  const runtime::UniqueFd reader{ends[0]};
  directory->lease_.reset(ends[1]);
  if (directory->remover_ > 0) return directory;
  const std::string why = std::generic_category().message(errno);
  (void)rmdir(directory->path_.c_str());
  return std::unexpected("cannot start the clean-up process: " + why);
}

TemporaryDirectory::~TemporaryDirectory() {
  if (remover_ <= 0) return;
  (void)send(lease_.get(), "x", 1, MSG_NOSIGNAL);
  lease_.reset();
  (void)TEMP_FAILURE_RETRY(waitpid(remover_, nullptr, 0));
}

}  // namespace squall::supervisor
