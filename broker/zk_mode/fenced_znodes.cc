#include "broker/zk_mode/fenced_znodes.h"

#include "broker/zk_mode/migration/migration_znodes.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::broker {

using ZnodeError = zookeeper::ErrorCode;

// The epoch first: who takes over after that changes it.
std::expected<std::int32_t, zookeeper::Error> FencedZnodes::guard(Instant deadline) {
  const auto epoch = session_.call(zookeeper::GetDataRequest{.path = std::string{zookeeper::controller_epoch_path}}, deadline);
  if (!epoch) return std::unexpected(epoch.error());
  const auto controller = session_.call(zookeeper::GetDataRequest{.path = std::string{zookeeper::controller_path}}, deadline);
  if (!controller && controller.error().code != ZnodeError::no_node) return std::unexpected(controller.error());
  if (controller && quorum_epoch_of(controller->response.data.value_or(ByteBuffer{}))) {
    return std::unexpected(zookeeper::Error{.code = ZnodeError::no_auth});
  }
  return epoch->response.stat.version;
}

zookeeper::Result<zookeeper::MultiRequest> FencedZnodes::call(zookeeper::MultiRequest request, Instant deadline) {
  request.operations.insert(request.operations.begin(), zookeeper::CheckRequest{});
  while (true) {
    const auto version = guard(deadline);
    if (!version) return std::unexpected(version.error());
    request.operations.front() =
        zookeeper::CheckRequest{.path = std::string{zookeeper::controller_epoch_path}, .version = *version};
    auto done = session_.call(request, deadline);
    if (!done || done->response.results.empty()) return done;
    const auto* const refused = std::get_if<zookeeper::ErrorResult>(&done->response.results.front());
    if (refused != nullptr && refused->error != ZnodeError::ok) continue;  // there is another controller
    done->response.results.erase(done->response.results.begin());
    return done;
  }
}

}  // namespace squall::broker
