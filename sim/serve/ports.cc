#include "sim/serve/ports.h"

#include <fmt/format.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "sim/engine/cluster_run.h"
#include "sim/features/applications/network/tls_terminator.h"
#include "sim/programs/real/loopback.h"

namespace squall::scenarios {
namespace {

// A client that leaves this much unread is not read from either.
constexpr std::size_t unread_responses_max = std::size_t{16} << 20U;

std::string broker_port_error(const ServeAddress& address, const BrokerPort& broker, int error) {
  return fmt::format("{} cannot listen on {}:{}: {}", broker.name, address.listen, broker.port, std::strerror(error));
}

bool socket_would_block() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

std::expected<void, std::string> BrokerPorts::add(NodeId id, std::string name, std::uint16_t port) {
  BrokerPort broker{id, std::move(name), port, address_.advertised};
  const auto failure = [&](int error) {
    std::string text = broker_port_error(address_, broker, error);
    if (error == EADDRNOTAVAIL) {
      text += "; give --listen an address of this machine, or 0.0.0.0";
    } else if (port != 0) {
      text += "; choose another --port, or omit it to use free ports";
    }
    return std::unexpected(text);
  };
  auto reservation = supervisor::bind_ipv4(address_.listen_ip, broker.port, false);
  if (!reservation) return failure(reservation.error());
  auto listener = supervisor::bind_ipv4(address_.listen_ip, broker.port, true);
  if (!listener) return failure(listener.error());
  ports_.push_back({.reservation = std::move(*reservation), .listener = std::move(*listener)});
  brokers_.push_back(std::move(broker));
  return {};
}

std::expected<void, std::string> BrokerPorts::follow(ServedCluster& cluster) {
  for (NodeIndex broker = 0; broker < ports_.size(); ++broker) {
    Port& port = ports_[broker];
    const Cluster& run = cluster.run().cluster;
    port.has_certificate_expired = run.servers[broker].certificate_expires.value_or(end_of_time) <= run.now();
    if (cluster.refuses_connections(broker)) {
      port.listener.reset();
    } else if (!port.listener) {
      auto listener = supervisor::bind_ipv4(address_.listen_ip, brokers_[broker].port, true);
      const bool was_failing = std::exchange(port.failing, !listener);
      if (listener) {
        port.listener = std::move(*listener);
      } else if (!was_failing) {
        return std::unexpected(broker_port_error(address_, brokers_[broker], listener.error()));
      }
    }
  }
  return {};
}

void BrokerPorts::watch(const ServedCluster& cluster, std::vector<pollfd>& polled) {
  for (const Port& port : ports_) polled.push_back({out_of_descriptors_ ? -1 : port.listener.get(), POLLIN, 0});
  watched_.clear();
  for (const auto& [connection, client] : clients_) {
    const bool reads = client.ending || (client.output.size() < unread_responses_max && !cluster.is_congested(connection));
    const int events = (reads ? POLLIN : 0) | (client.output.empty() ? 0 : POLLOUT);
    polled.push_back({client.socket.get(), static_cast<std::int16_t>(events), 0});
    watched_.push_back(connection);
  }
}

std::expected<void, std::string> BrokerPorts::handle(std::span<const pollfd> polled, std::deque<Input>& inputs) {
  for (std::size_t at = 0; at < watched_.size(); ++at) {
    const int events = polled[ports_.size() + at].revents;
    if (events == 0) continue;
    Client& client = clients_.at(watched_[at]);
    flush(client);
    if (client.ending && client.output.empty()) {
      disconnect(watched_[at]);
    } else if (events != POLLOUT) {
      if (auto read = read_client(watched_[at], inputs); !read) return read;
    }
  }
  for (NodeIndex broker = 0; broker < ports_.size(); ++broker) {
    if (polled[broker].revents == 0) continue;
    if (auto accepted = accept_clients(broker, inputs); !accepted) return accepted;
  }
  return {};
}

std::expected<void, std::string> BrokerPorts::accept_clients(NodeIndex broker, std::deque<Input>& inputs) {
  while (true) {
    runtime::UniqueFd socket = supervisor::accept_loopback(ports_[broker].listener.get());
    if (!socket) {
      if (errno != EMFILE && errno != ENFILE) return {};
      out_of_descriptors_ = !clients_.empty();
      return std::unexpected("new connections wait, because too many files are open; raise `ulimit -n`");
    }
    Client& client = clients_[++last_connection_];
    client.socket = std::move(socket);
    client.broker = broker;
    if (credentials_ != nullptr) client.tls = credentials_->accept(ports_[broker].has_certificate_expired);
    if (!client.tls) inputs.push_back({.kind = InputKind::open, .connection = last_connection_, .broker = broker});
  }
}

// The connection opens after its handshake, when the user is known.
std::expected<void, std::string> BrokerPorts::decrypt(std::uint64_t connection, ByteView bytes, std::deque<Input>& inputs) {
  Client& client = clients_.at(connection);
  if (client.ending) return {};
  const bool was_open = client.tls->user().has_value();
  TerminatedTls::Received received = client.tls->receive(bytes);
  queue(client, client.tls->take_output());
  if (const std::optional<std::string>& user = client.tls->user(); user && !was_open) {
    inputs.push_back(
        {.kind = InputKind::open, .connection = connection, .broker = client.broker, .data = {user->begin(), user->end()}});
  }
  if (!received.plain.empty())
    inputs.push_back({.kind = InputKind::bytes, .connection = connection, .data = std::move(received.plain)});
  if (received.has_ended) {
    inputs.push_back({.kind = InputKind::close, .connection = connection});
    disconnect(connection);
  }
  if (received.mistake) return std::unexpected(received.mistake->warning());
  return {};
}

std::expected<void, std::string> BrokerPorts::read_client(std::uint64_t connection, std::deque<Input>& inputs) {
  const ssize_t count = recv(clients_.at(connection).socket.get(), buffer_.data(), buffer_.size(), 0);
  if (count > 0) {
    if (clients_.at(connection).tls) return decrypt(connection, {buffer_.data(), static_cast<std::size_t>(count)}, inputs);
    inputs.push_back({.kind = InputKind::bytes, .connection = connection, .data = {buffer_.data(), buffer_.data() + count}});
  } else if (count == 0 || !socket_would_block()) {
    inputs.push_back({.kind = InputKind::close, .connection = connection});
    clients_.erase(connection);
    out_of_descriptors_ = false;
  }
  return {};
}

void BrokerPorts::queue(Client& client, ByteView bytes) {
  client.output.insert(client.output.end(), bytes.begin(), bytes.end());
  flush(client);
}

// After a failure the output is dropped. The next read reports the end of the connection.
void BrokerPorts::flush(Client& client) {
  while (client.written < client.output.size()) {
    const ByteView rest = ByteView{client.output}.subspan(client.written);
    const ssize_t count = send(client.socket.get(), rest.data(), rest.size(), MSG_NOSIGNAL);
    if (count < 0 && socket_would_block()) return;
    if (count < 0) break;
    client.written += static_cast<std::size_t>(count);
  }
  client.output.clear();
  client.written = 0;
}

void BrokerPorts::respond(std::uint64_t connection, const OutsideResponse& response) {
  const auto found = clients_.find(connection);
  if (found == clients_.end()) return;
  const std::optional<ByteBuffer> changed = with_loopback_addresses(response.request.frame, response.frame, brokers_);
  const ByteBuffer bytes = with_frame_size(changed ? ByteView{*changed} : response.frame);
  Client& client = found->second;
  if (!client.tls) return queue(client, bytes);
  client.tls->send(bytes);
  queue(client, client.tls->take_output());
}

void BrokerPorts::disconnect(std::uint64_t connection) {
  const auto found = clients_.find(connection);
  if (found == clients_.end()) return;
  Client& client = found->second;
  if (!std::exchange(client.ending, true) && client.tls) {
    client.tls->shut_down();
    queue(client, client.tls->take_output());
  }
  if (!client.output.empty()) return;
  clients_.erase(found);
  out_of_descriptors_ = false;
}

void BrokerPorts::end_input() {
  for (const auto& [connection, client] : clients_) {
    int unread = 0;
    if (ioctl(client.socket.get(), FIONREAD, &unread) != 0 || unread == 0) shutdown(client.socket.get(), SHUT_RD);
  }
}

void BrokerPorts::close() {
  clients_.clear();
  ports_.clear();
}

}  // namespace squall::scenarios
