// The ports of the brokers, and the TCP connections of outside clients. No call blocks.
#pragma once

#include <poll.h>

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/runtime/linux/unique_fd.h"
#include "sim/features/applications/network/addresses.h"
#include "sim/features/applications/network/client_credentials.h"
#include "sim/serve/outside.h"
#include "sim/serve/serve_address.h"

namespace squall::scenarios {

class BrokerPorts {
 public:
  explicit BrokerPorts(ServeAddress address) : address_{std::move(address)} {}

  // Reserves a port for the next broker; brokers are the first nodes of a run. Port 0 chooses a free one.
  [[nodiscard]] std::expected<void, std::string> add(NodeId id, std::string name, std::uint16_t port);
  [[nodiscard]] std::span<const BrokerPort> brokers() const { return brokers_; }
  // Ends the clients' TLS here, so that inputs are plain text. The credentials must outlive the connections.
  void secure(ClientCredentials& credentials) { credentials_ = &credentials; }

  // Listens only on the ports of brokers that do not refuse connections. An error is returned once, and retried silently.
  [[nodiscard]] std::expected<void, std::string> follow(ServedCluster& cluster);
  // Appends the descriptors to poll. Pass the same entries to `handle`.
  void watch(const ServedCluster& cluster, std::vector<pollfd>& polled);
  // Appends inputs without a time. An error means that a connection could not be accepted, or failed its handshake.
  [[nodiscard]] std::expected<void, std::string> handle(std::span<const pollfd> polled, std::deque<Input>& inputs);

  void respond(std::uint64_t connection, const OutsideResponse& response);
  void disconnect(std::uint64_t connection);
  // Each connection without unread bytes reports its end at the next poll.
  void end_input();
  // Closes all connections and ports.
  void close();

 private:
  struct Port {
    runtime::UniqueFd reservation;  // bound but not listening: it keeps the port while the broker is down
    runtime::UniqueFd listener;
    bool failing = false;
    bool has_certificate_expired = false;
  };
  struct Client {
    runtime::UniqueFd socket;
    NodeIndex broker = 0;
    std::shared_ptr<TerminatedTls> tls;  // shared, so that this header needs no definition
    ByteBuffer output;
    std::size_t written = 0;  // of `output`
    bool ending = false;      // it is closed once `output` is written
  };

  [[nodiscard]] std::expected<void, std::string> accept_clients(NodeIndex broker, std::deque<Input>& inputs);
  [[nodiscard]] std::expected<void, std::string> read_client(std::uint64_t connection, std::deque<Input>& inputs);
  [[nodiscard]] std::expected<void, std::string> decrypt(std::uint64_t connection, ByteView bytes, std::deque<Input>& inputs);
  static void queue(Client& client, ByteView bytes);
  static void flush(Client& client);

  ServeAddress address_;
  std::vector<BrokerPort> brokers_;
  std::vector<Port> ports_;
  ClientCredentials* credentials_ = nullptr;
  std::map<std::uint64_t, Client> clients_;
  std::vector<std::uint64_t> watched_;  // the connections of the last `watch`
  std::uint64_t last_connection_ = 0;
  bool out_of_descriptors_ = false;  // until a connection closes
  ByteBuffer buffer_ = ByteBuffer(std::size_t{256} << 10U);
};

}  // namespace squall::scenarios
