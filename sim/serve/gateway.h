// Carries the requests of outside clients over the simulated network, and their responses back.
//
// A connection enters the simulation with its first whole request, whose `client.id` chooses the node that it starts from.
// Everything here is deterministic.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "sim/features/applications/network/kafka_conversation.h"
#include "sim/model/history.h"
#include "sim/serve/outside.h"
#include "sim/serve/outside_nodes.h"

namespace squall::scenarios {

struct OutsideTraffic {
  std::uint64_t connections = 0;
  std::uint64_t requests = 0;
  std::uint64_t request_bytes = 0;
  std::uint64_t response_bytes = 0;
};

// Must outlive the run, whose fibers refer to it.
class Gateway {
 public:
  Gateway(Cluster& run, History& history, OutsideNodes& nodes, Outside& outside,
          std::span<const std::unique_ptr<ServeExtension>> extensions)
      : run_{run}, history_{history}, nodes_{nodes}, outside_{outside}, extensions_{extensions} {}

  // Input for a connection that has ended is ignored: the client may not have noticed yet.
  // `user` is the common name of the client's certificate, if it has one.
  void open(std::uint64_t connection, NodeIndex broker, std::string_view user);
  void receive(std::uint64_t connection, ByteView bytes);
  void close(std::uint64_t connection);
  void close_all();

  [[nodiscard]] bool is_congested(std::uint64_t connection) const;
  [[nodiscard]] bool has_unconfirmed_writes() const;
  // By the name of the client's node.
  [[nodiscard]] const std::map<std::string, OutsideTraffic>& traffic() const { return traffic_; }

 private:
  struct Relay;
  using RelayPointer = std::shared_ptr<Relay>;

  [[nodiscard]] RelayPointer find(std::uint64_t connection) const;
  void accept_request(const RelayPointer& relay, const KafkaConversation::RequestPointer& request);
  void start_fiber(const RelayPointer& relay, NodeIndex node);
  void forward_requests(Relay& relay, runtime::World& world);
  void forward_responses(Relay& relay, runtime::Connection& connection);
  void deliver(Relay& relay, ByteView frame);
  void warn(const ClientMistake& mistake);
  void end(Relay& relay);

  Cluster& run_;
  History& history_;
  OutsideNodes& nodes_;
  Outside& outside_;
  std::span<const std::unique_ptr<ServeExtension>> extensions_;
  std::map<std::uint64_t, RelayPointer> relays_;  // those that have not ended
  std::map<std::string, OutsideTraffic> traffic_;
};

}  // namespace squall::scenarios
