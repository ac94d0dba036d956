// The Linux namespaces of one run: its own process ids, no network but loopback, and copy-on-write directories in memory.
//
// They keep runs apart and repeatable. They are no defence against a hostile program.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {

inline constexpr std::string_view virtual_run_directory = "/run/squall";

[[nodiscard]] bool is_within(std::string_view path, std::string_view directory);
// "the kernel does not allow ACTION (reason); remedy"
[[nodiscard]] std::string missing_permission(std::string_view action, int error);
// A copy of a descriptor of the process `pidfd`.
[[nodiscard]] runtime::UniqueFd copy_descriptor(int pidfd, int number);
// For a process that has just entered a new user namespace. The texts are lines of uid_map and gid_map.
[[nodiscard]] bool map_identity(const std::string& user, const std::string& group);

class Namespaces {
 public:
  [[nodiscard]] static std::expected<std::unique_ptr<Namespaces>, std::string> create(
      std::vector<std::string> private_directories, const std::map<std::string, std::string>& mounts);
  // The kernel kills all processes in them, as it does when this process ends.
  ~Namespaces();

  // Moves the calling process into them; only its children get the new process ids. Async-signal-safe.
  [[nodiscard]] bool enter() const;
  [[nodiscard]] std::string outer_path(std::string_view path) const { return root_ + std::string{path}; }
  // Resolvers and runtimes look for the machine's own address among its interfaces.
  void add_address(std::uint32_t ip) const;
  // Whether a change to this file ends with the run.
  [[nodiscard]] bool is_private(std::string_view path) const;
  // Connects a program's Unix stream socket, and returns the other end.
  [[nodiscard]] runtime::UniqueFd pair_with(int socket) const;

 private:
  Namespaces() = default;

  pid_t init_ = 0;
  int kinds_ = 0;  // CLONE_NEW flags
  runtime::UniqueFd init_handle_;
  runtime::UniqueFd lifeline_;  // the init process exits when this closes
  runtime::UniqueFd listener_;
  std::string root_;
  std::vector<std::string> private_directories_;
};

}  // namespace squall::supervisor
