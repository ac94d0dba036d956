#include "broker/zookeeper/node_error.h"

#include <fmt/format.h>

namespace squall::zookeeper {

std::unexpected<NodeError> node_error(ExitCode code, std::string message) {
  return std::unexpected(NodeError{.code = code, .message = std::move(message)});
}

std::unexpected<NodeError> disk_error(std::string_view path, std::string_view verb, runtime::IoError error) {
  return node_error(ExitCode::storage_failed,
                    fmt::format("{}: cannot {} it: {}; check the disk, then restart the server", path, verb, to_string(error)));
}

std::unexpected<NodeError> broken_file(std::string_view path, std::string_view what) {
  return node_error(ExitCode::corrupt_metadata,
                    fmt::format("{}: {}; if the other servers have a quorum, move all files but myid out of dataDir and "
                                "restart: this server will resync from them; otherwise restore dataDir from a backup",
                                path, what));
}

}  // namespace squall::zookeeper
