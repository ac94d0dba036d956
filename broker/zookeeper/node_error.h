// Why a server cannot go on.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/io.h"

namespace squall::zookeeper {

struct NodeError {
  ExitCode code = ExitCode::internal_error;
  std::string message;  // names the file, what is wrong with it, and what to do
};
template <class T>
using NodeResult = std::expected<T, NodeError>;

[[nodiscard]] std::unexpected<NodeError> node_error(ExitCode code, std::string message);
// The disk refused to `verb` (read, write, …) the path.
[[nodiscard]] std::unexpected<NodeError> disk_error(std::string_view path, std::string_view verb, runtime::IoError error);
// What a file holds is not what was written to it.
[[nodiscard]] std::unexpected<NodeError> broken_file(std::string_view path, std::string_view what);

}  // namespace squall::zookeeper
