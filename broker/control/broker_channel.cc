#include "broker/control/broker_channel.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/partition/topic_lookup.h"

namespace squall::broker {

BrokerChannel::BrokerChannel(runtime::World& world, const BrokerConfig& config, const MetadataSource& metadata,
                             std::string_view purpose, std::size_t connections_per_broker)
    : world_{world}, config_{config}, metadata_{metadata}, connections_per_broker_{connections_per_broker} {
  options_.client_id = fmt::format("broker-{}-{}", config.node_id, purpose);
  options_.security = config.inter_broker_security;
  options_.setup_timeout = std::chrono::seconds{2};
}

void BrokerChannel::disconnect(NodeId broker) {
  const auto pool = pools_.find(broker);
  if (pool == pools_.end()) return;
  for (const Slot& slot : pool->second.slots) {
    if (slot.connection != nullptr) slot.connection->close();
  }
}

void BrokerChannel::stop() {
  stopped_ = true;
  connector_.cancel();
  for (auto& [broker, pool] : pools_) {
    disconnect(broker);
    pool.released.wake_all();
  }
}

BrokerChannel::Lease::Lease(BrokerChannel& channel, NodeId broker)
    : channel_{channel},
      broker_{broker},
      pool_{channel.pools_.try_emplace(broker, channel.world_, channel.connections_per_broker_).first->second} {}

BrokerChannel::Lease::~Lease() {
  if (slot_ == nullptr) return;
  if (!keeps_connection_) slot_->connection.reset();
  slot_->in_use = false;
  (void)pool_.released.wake_one();
}

client::Result<client::Connection*> BrokerChannel::Lease::connect(Instant deadline) {
  const auto failed = [](client::Failure failure, std::string_view detail) {
    return std::unexpected(client::Error{.failure = failure, .detail = detail});
  };
  while (slot_ == nullptr) {
    if (channel_.stopped_) return failed(client::Failure::closed, "the broker is stopping");
    if (const auto idle = std::ranges::find(pool_.slots, false, &Slot::in_use); idle != pool_.slots.end()) {
      slot_ = &*idle;
      slot_->in_use = true;
    } else if (pool_.released.wait(deadline) == runtime::Wake::deadline) {
      return failed(client::Failure::timed_out, "all connections are in use");
    }
  }
  const BrokerImage* broker = channel_.metadata_.image()->brokers.get(broker_);
  const BrokerEndpointImage* address =
      broker == nullptr ? nullptr : endpoint_of(*broker, channel_.config_.inter_broker_listener);
  if (address == nullptr) return failed(client::Failure::disconnected, "the broker has no known address");
  const runtime::Endpoint endpoint{address->host, address->port};
  if (const auto& open = slot_->connection;
      open != nullptr && !open->broken() && open->endpoint().port == endpoint.port && open->endpoint().host == endpoint.host) {
    return open.get();
  }
  slot_->connection.reset();
  client::ConnectionOptions options = channel_.options_;
  options.expected = {channel_.config_.cluster_id, broker_};
  auto opened = channel_.connector_.open(endpoint, options, deadline);
  if (!opened) return std::unexpected(opened.error());
  if (channel_.stopped_) return failed(client::Failure::closed, "the broker is stopping");
  slot_->connection = std::move(*opened);
  return slot_->connection.get();
}

}  // namespace squall::broker
