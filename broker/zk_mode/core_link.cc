#include "broker/zk_mode/core_link.h"

#include <fmt/format.h>

#include <algorithm>

namespace squall::broker {

CoreLink::CoreLink(runtime::World& world, Options options) : world_{world}, options_{std::move(options)} {}

CoreLink::~CoreLink() = default;

void CoreLink::stop() {
  stopped_ = true;
  senders_.clear();
}

void CoreLink::send(const zookeeper::ZnodeAsk& ask) {
  const SessionRef session = session_;
  if (session == nullptr) return;
  while (!stopped_ && session->state() == zookeeper::SessionState::connecting) {
    if (!session->wait_until_connected(end_of_time)) break;
  }
  if (stopped_) return;
  std::visit(
      [&](const auto& request) {
        using Request = std::decay_t<decltype(request)>;
        session->send(request, [this, tag = ask.tag](zookeeper::Result<Request> result) {
          if (result) {
            options_.on_znode({tag, zookeeper::ErrorCode::ok, std::move(result->response)});
          } else {
            options_.on_znode({tag, result.error().code, {}});
          }
        });
      },
      ask.request);
}

void CoreLink::send(zookeeper::ControlRequest request, const std::map<NodeId, zookeeper::LiveBroker>& brokers) {
  const std::pair key{request.broker, request.broker_epoch};
  auto sender = senders_.find(key);
  if (sender == senders_.end()) {
    const auto broker = brokers.find(request.broker);
    if (broker == brokers.end()) return;
    const auto& endpoints = broker->second.registration.endpoints;
    const auto endpoint = std::ranges::find(endpoints, options_.listener, &zookeeper::Endpoint::listener);
    auto life = endpoint == endpoints.end() ? nullptr : options_.life();
    if (life == nullptr) return;
    const client::ConnectionOptions connection{.client_id = fmt::format("controller-{}", options_.node_id),
                                               .security = options_.security,
                                               .expected = {options_.cluster_id, request.broker}};
    sender = senders_
                 .emplace(key, std::make_unique<ControlSender>(world_, std::move(life),
                                                               runtime::Endpoint{endpoint->host, endpoint->port}, connection,
                                                               options_.on_broker))
                 .first;
  }
  sender->second->send(std::move(request));
}

}  // namespace squall::broker
