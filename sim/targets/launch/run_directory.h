// The directory that holds the settings, logs and data of one run on real processes.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "sim/programs/real/temporary_directory.h"

namespace squall::scenarios {

class RunDirectory {
 public:
  // Creates a new directory in `keep_in`, or a temporary one in $TMPDIR if that is empty. The process must have no other
  // threads. With `for_java`, a path that is not ASCII is rejected.
  [[nodiscard]] static std::expected<std::unique_ptr<RunDirectory>, std::string> create(const std::string& keep_in,
                                                                                        std::string_view name, bool for_java);
  explicit RunDirectory(std::string path) : path_{std::move(path)} {}

  // Absolute.
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
  std::unique_ptr<supervisor::TemporaryDirectory> temporary_;  // null if it is kept
};

// Creates missing parent directories, and replaces the file.
[[nodiscard]] std::expected<void, std::string> write_node_file(const std::string& path, std::string_view text);

}  // namespace squall::scenarios
