// A directory that a small child process removes once a socket closes. So it is also removed after Squall is killed.
#pragma once

#include <sys/types.h>

#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {

class TemporaryDirectory {
 public:
  using Created = std::expected<std::unique_ptr<TemporaryDirectory>, std::string>;

  // For both, the process must have no other threads. This one creates $TMPDIR/NAME-XXXXXX.
  [[nodiscard]] static Created create(std::string_view name);
  // Takes over an empty directory.
  [[nodiscard]] static Created adopt(std::string path);

  explicit TemporaryDirectory(std::string path) : path_{std::move(path)} {}
  // Blocks until the directory is gone.
  ~TemporaryDirectory();
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }
  // If Squall is killed, the removal waits for every process that holds a copy of this descriptor.
  [[nodiscard]] int lease() const { return lease_.get(); }

 private:
  std::string path_;
  runtime::UniqueFd lease_;
  pid_t remover_ = 0;
};

}  // namespace squall::supervisor
