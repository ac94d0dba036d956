#include "harness/targets/process/run_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace squall::scenarios {
namespace {

constexpr int removal_attempts = 100;
constexpr int removal_pause_ms = 100;

[[noreturn]] void remove_when_closed(int pipe, const std::string& path) {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) (void)std::signal(number, SIG_IGN);
  (void)setsid();  // a signal to the harness's process group must not reach it
  (void)prctl(PR_SET_NAME, "squall-cleanup");
  (void)dup2(pipe, STDIN_FILENO);
  closefrom(STDOUT_FILENO);
  char byte = 0;
  // Without a byte the harness was killed, and its servers may still be writing for a moment.
  if (TEMP_FAILURE_RETRY(read(STDIN_FILENO, &byte, 1)) != 1) (void)poll(nullptr, 0, removal_pause_ms);
  for (int attempt = 0; attempt < removal_attempts; ++attempt) {
    std::error_code error;
    std::filesystem::remove_all(path, error);
    if (!error) break;
    (void)poll(nullptr, 0, removal_pause_ms);
  }
  _exit(0);
}

}  // namespace

std::expected<std::unique_ptr<RunDirectory>, std::string> RunDirectory::create(const std::string& keep_in,
                                                                               std::string_view name, bool for_java) {
  const char* temporary = secure_getenv("TMPDIR");
  std::string parent = keep_in;
  if (parent.empty()) parent = temporary == nullptr || *temporary == '\0' ? "/tmp" : temporary;
  const auto failure = [&](const std::string& why) {
    return std::unexpected(fmt::format("cannot create a directory for the servers in {}: {}; {}", parent, why,
                                       keep_in.empty() ? "set TMPDIR to another one" : "give --keep another one"));
  };
  std::error_code error;
  std::string path = (std::filesystem::absolute(parent, error) / fmt::format("{}-XXXXXX", name)).lexically_normal().string();
  if (path.contains(',')) return failure("log.dirs cannot contain a comma");
  // Kafka reads its settings as ISO 8859-1, so it would store its data under another name, outside this directory. Escapes do
  // not help, because the JVM's encoding of file names depends on the locale.
  if (for_java && std::ranges::any_of(path, [](unsigned char byte) { return byte >= 0x80; })) {
    return failure("Apache Kafka needs a directory whose whole path is ASCII");
  }
  if (!error && !keep_in.empty()) std::filesystem::create_directories(parent, error);
  if (error) return failure(error.message());
  if (mkdtemp(path.data()) == nullptr) return failure(std::generic_category().message(errno));
  auto directory = std::make_unique<RunDirectory>(path);
  if (!keep_in.empty() || directory->start_remover()) return directory;
  const std::string why = std::generic_category().message(errno);
  std::filesystem::remove(path, error);
  return std::unexpected("cannot start the clean-up process: " + why);
}

bool RunDirectory::start_remover() {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return false;
  const runtime::UniqueFd reader{ends[0]};
  pipe_.reset(ends[1]);
  remover_ = fork();
  if (remover_ == 0) remove_when_closed(reader.get(), path_);
  return remover_ > 0;
}

RunDirectory::~RunDirectory() {
  if (remover_ <= 0) return;
  [[maybe_unused]] const ssize_t written = write(pipe_.get(), "x", 1);
  pipe_.reset();
  (void)TEMP_FAILURE_RETRY(waitpid(remover_, nullptr, 0));
}

std::expected<void, std::string> write_node_file(const std::string& path, std::string_view text) {
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path{path}.parent_path(), error);
  std::ofstream file{path, std::ios::binary | std::ios::trunc};
  if (file << text << std::flush) return {};
  return std::unexpected(fmt::format("cannot write {}: {}", path, std::generic_category().message(errno)));
}

}  // namespace squall::scenarios
