// The directory that holds the settings, logs and data of one run on real processes.
#pragma once

#include <sys/types.h>

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/linux/unique_fd.h"

namespace squall::scenarios {

// A temporary directory is removed by a small child process, which waits until the harness closes a pipe. So it is also removed
// after the harness is killed.
class RunDirectory {
 public:
  // Creates a new directory in `keep_in`, or a temporary one in $TMPDIR if that is empty. The process must have no other
  // threads. With `for_java`, a path that is not ASCII is rejected.
  [[nodiscard]] static std::expected<std::unique_ptr<RunDirectory>, std::string> create(const std::string& keep_in,
                                                                                        std::string_view name, bool for_java);
  explicit RunDirectory(std::string path) : path_{std::move(path)} {}
  // Blocks until a temporary directory is gone.
  ~RunDirectory();
  RunDirectory(const RunDirectory&) = delete;
  RunDirectory& operator=(const RunDirectory&) = delete;

  // Absolute.
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  [[nodiscard]] bool start_remover();

  std::string path_;
  runtime::UniqueFd pipe_;
  pid_t remover_ = 0;
};

// Creates missing parent directories, and replaces the file.
[[nodiscard]] std::expected<void, std::string> write_node_file(const std::string& path, std::string_view text);

}  // namespace squall::scenarios
