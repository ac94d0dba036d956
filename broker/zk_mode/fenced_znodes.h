// The znodes, for what brokers write into them on behalf of clients: only for as long as a broker is the controller. Once the
// controllers of a quorum have taken over (KIP-866), a topic that is written here would be known to nobody.
//
// Each write is a multi that first checks the version of /controller_epoch, as it stood when a broker was the controller.
#pragma once

#include <cstdint>
#include <expected>
#include <type_traits>
#include <utility>

#include "broker/zk_mode/session_keeper.h"

namespace squall::broker {

class FencedZnodes {
 public:
  template <class Request>
  static constexpr bool is_read =
      std::is_same_v<Request, zookeeper::GetDataRequest> || std::is_same_v<Request, zookeeper::ExistsRequest> ||
      std::is_same_v<Request, zookeeper::GetChildrenRequest> || std::is_same_v<Request, zookeeper::SyncRequest>;

  explicit FencedZnodes(SessionKeeper& session) : session_{session} {}

  // As SessionKeeper::call. A write is refused with `no_auth` when it is not a broker's any more.
  template <class Request>
    requires is_read<Request>
  [[nodiscard]] zookeeper::Result<Request> call(const Request& request, Instant deadline) {
    return session_.call(request, deadline);
  }
  [[nodiscard]] zookeeper::Result<zookeeper::MultiRequest> call(zookeeper::MultiRequest request, Instant deadline);
  // Of a single write nobody wants to know more than whether it was done.
  template <class Request>
    requires(!is_read<Request>)
  [[nodiscard]] std::expected<void, zookeeper::Error> call(const Request& request, Instant deadline) {
    const auto done = call(zookeeper::MultiRequest{.operations = {request}}, deadline);
    if (!done) return std::unexpected(done.error());
    const zookeeper::ErrorCode error = done->response.error();
    if (error != zookeeper::ErrorCode::ok) return std::unexpected(zookeeper::Error{.code = error});
    return {};
  }

 private:
  // The version of /controller_epoch.
  [[nodiscard]] std::expected<std::int32_t, zookeeper::Error> guard(Instant deadline);

  SessionKeeper& session_;
};

}  // namespace squall::broker
