// Sends requests to other brokers over the inter-broker listener.
//
// A broker serves the requests of one connection one at a time, and these requests wait for replication. So each call has a
// connection to itself, from a pool per destination. When all are in use, a call waits for one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/metadata_source.h"
#include "core/client/connector.h"
#include "core/runtime/wait_queue.h"

namespace squall::broker {

class BrokerChannel {
 public:
  // `purpose` is part of the client id. The references must outlive the channel, and the channel its calls.
  BrokerChannel(runtime::World& world, const BrokerConfig& config, const MetadataSource& metadata, std::string_view purpose,
                std::size_t connections_per_broker);
  BrokerChannel(const BrokerChannel&) = delete;
  BrokerChannel& operator=(const BrokerChannel&) = delete;

  // May wait. Sends `request` once, in the highest common version up to `version_max`. After a failure the request may have
  // been executed, or may still be. A broker without a known address fails at once as `disconnected`, so retries must back off.
  template <class Request>
  [[nodiscard]] client::Result<typename Request::Response> call(NodeId broker, const Request& request, Instant deadline,
                                                                std::int16_t version_max = INT16_MAX) {
    client::ResponseBody body;
    return call(broker, request, body, deadline, version_max);
  }
  // The same for a response with records, which point into `body`.
  template <class Request>
  [[nodiscard]] client::Result<typename Request::Response> call(NodeId broker, const Request& request,
                                                                client::ResponseBody& body, Instant deadline,
                                                                std::int16_t version_max = INT16_MAX) {
    Lease lease{*this, broker};
    const auto connection = lease.connect(deadline);
    if (!connection) return std::unexpected(connection.error());
    auto response = (*connection)->call(request, body, deadline, version_max);
    if (response) lease.keep_connection();
    return response;
  }

  // Fails the calls in flight to `broker`, for a caller that has learned of a new leader. Never waits.
  void disconnect(NodeId broker);
  // Fails all calls, and all later ones, as `closed`. A call that is still connecting fails within two seconds. Never waits.
  void stop();

 private:
  struct Slot {
    std::shared_ptr<client::Connection> connection;  // null: not open
    bool in_use = false;
  };
  struct Pool {
    Pool(runtime::World& world, std::size_t size) : slots(size), released{world} {}
    std::vector<Slot> slots;  // never resized
    runtime::WaitQueue released;
  };
  // The exclusive use of one slot.
  class Lease {
   public:
    Lease(BrokerChannel& channel, NodeId broker);
    ~Lease();
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;

    [[nodiscard]] client::Result<client::Connection*> connect(Instant deadline);
    // Without this call the connection is closed, because an unanswered request would block the next one.
    void keep_connection() { keeps_connection_ = true; }

   private:
    BrokerChannel& channel_;
    NodeId broker_;
    Pool& pool_;
    Slot* slot_ = nullptr;
    bool keeps_connection_ = false;
  };

  runtime::World& world_;
  const BrokerConfig& config_;
  const MetadataSource& metadata_;
  client::ConnectionOptions options_;
  client::Connector connector_{world_};
  std::size_t connections_per_broker_;
  std::map<NodeId, Pool> pools_;
  bool stopped_ = false;
};

}  // namespace squall::broker
