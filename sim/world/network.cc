#include "sim/world/network.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "sim/world/node_world.h"
#include "sim/world/simulation.h"
#include "sim/world/socket.h"

namespace squall::sim {

using runtime::IoError;
using runtime::Result;

namespace {

// Small writes pass the receiver's NIC in turns of about this much.
constexpr std::uint64_t nic_turn_bytes = 64 * 1024;
// A NIC that is behind by less than this passes bytes on at once: its backlog still grows, but an event is saved.
constexpr Duration nic_slack = std::chrono::microseconds{2};
constexpr std::uint32_t connect_attempts_max = 7;

// A packet waits for the rest of each flow's current packet.
Duration wait_behind_flows(const Channel& nic, Instant now) {
  std::uint64_t bytes = 0;
  for (const Flow* flow : nic.flows) {
    const auto time_left = static_cast<double>(std::max(flow->ends_at - now, Duration{}).count());
    bytes += static_cast<std::uint64_t>(time_left * flow->bytes_per_ns) % packet_bytes;
  }
  return nic.time_for(bytes);
}

}  // namespace

Network::Network(Simulation& simulation, NetworkOptions options)
    : simulation_{simulation}, options_{options}, shares_{simulation.scheduler()} {}

Network::~Network() = default;

Link& Network::link(const Node& from, const Node& to) {
  const std::size_t least = std::max(from.index(), to.index()) + std::size_t{1};
  if (links_.size() < least) links_.resize(least);
  auto& row = links_[from.index()];
  if (row.size() < least) row.resize(least);
  auto& link = row[to.index()];
  if (!link) {
    const NetworkProfile& left = from.options().profile.network;
    const NetworkProfile& right = to.options().profile.network;
    const bool loopback = &from == &to;
    link =
        std::make_unique<Link>(link_random(from, to), loopback ? options_.loopback_latency : (left.latency + right.latency) / 2,
                               loopback ? Duration{} : (left.jitter + right.jitter) / 2);
  }
  return *link;
}

Instant Network::now() const { return simulation_.now(); }

Random Network::link_random(const Node& from, const Node& to) const {
  return simulation_.fork_random(fmt::format("link {} -> {}", from.name(), to.name()));
}

void Network::reseed() {
  for (std::size_t from = 0; from < links_.size(); ++from) {
    for (std::size_t to = 0; to < links_[from].size(); ++to) {
      Link* link = links_[from][to].get();
      if (link != nullptr) link->random = link_random(simulation_.node(from), simulation_.node(to));
    }
  }
}

std::size_t Network::open_streams() const {
  return static_cast<std::size_t>(std::ranges::count_if(streams_, [](const auto& stream) { return stream != nullptr; }));
}

void Network::probe(const NodeWorld& world, runtime::MachineMetrics& machine) const {
  machine.round_trips.clear();
  machine.send_queue_bytes = 0;
  for (const auto& stream : streams_) {
    if (stream == nullptr || stream->sides[0].node == stream->sides[1].node) continue;
    const std::size_t side = stream->sides[0].world == &world ? 0 : 1;
    if (stream->sides[side].world != &world || stream->sides[side].handle == nullptr) continue;
    Duration round_trip{};
    for (std::size_t way = 0; way < 2; ++way) {
      const Link& path = *stream->pipes[way].link;
      round_trip += stream->sides[way].node->nic_out().backlog(now()) + path.bandwidth.backlog(now()) + path.latency +
                    path.jitter + stream->sides[1 - way].node->nic_in().backlog(now());
      for (const Channel* nic : {&stream->sides[way].node->nic_out(), &stream->sides[1 - way].node->nic_in()})
        round_trip += wait_behind_flows(*nic, now());
      // The window of a connection that waits for bandwidth stands in the bottleneck's queue.
      if (const Pipe& pipe = stream->pipes[way]; pipe.flow.bottleneck != nullptr) {
        const auto queued = static_cast<double>(std::min(pipe.window.size(), pipe.unsent()));
        round_trip += Duration{static_cast<std::int64_t>(queued / pipe.flow.bytes_per_ns)};
      }
    }
    machine.round_trips.push_back(round_trip);
    machine.send_queue_bytes += stream->pipes[side].written - stream->pipes[side].delivered;
  }
}

// ---- listening and connecting ----

ListenerState* Network::listener_at(const Node& node, std::uint16_t port) const {
  for (const auto& listener : listeners_) {
    if (listener->port == port && &listener->world->node() == &node) return listener.get();
  }
  return nullptr;
}

Result<std::unique_ptr<runtime::Listener>> Network::listen(NodeWorld& world, const runtime::Endpoint& endpoint) {
  const Node& node = world.node();
  std::uint16_t port = endpoint.port;
  if (port == 0) {
    do {
      port = next_port_++;
      if (next_port_ < 32'768) next_port_ = 32'768;
    } while (listener_at(node, port) != nullptr);
  } else if (listener_at(node, port) != nullptr) {
    return std::unexpected{world.failed(Crossing::listen, IoError::address_in_use)};
  }
  const std::size_t backlog = world.node().options().listen_backlog.value_or(options_.listen_backlog);
  listeners_.push_back(std::make_unique<ListenerState>(world, port, backlog));
  world.record(Crossing::listen, port, 0);
  const bool any = endpoint.host.empty() || endpoint.host == "0.0.0.0";
  return std::make_unique<SimListener>(*this, *listeners_.back(),
                                       runtime::Endpoint{.host = any ? node.host() : endpoint.host, .port = port});
}

void Network::forget(ListenerState& listener) {
  simulation_.scheduler().wake(listener.acceptor);
  for (Stream* stream : listener.backlog) {
    schedule_end(*stream, 1, PipeEnd::reset);
    stream->leave(1);
    if (stream->sides[0].gone) release(*stream);
  }
  std::erase_if(listeners_, [&](const auto& each) { return each.get() == &listener; });
}

Node* Network::resolve(const NodeWorld& world, const runtime::Endpoint& endpoint) const {
  const std::string& host = endpoint.host;
  if (host.empty() || host == "localhost" || host == "127.0.0.1" || host == "0.0.0.0") return &world.node();
  for (std::size_t i = 0; i < simulation_.node_count(); ++i) {
    Node& node = simulation_.node(i);
    if (node.host() == host || node.name() == host) return &node;
  }
  return nullptr;
}

Stream& Network::open_stream(NodeWorld& client, Node& server, ListenerState& listener) {
  if (free_streams_.empty()) {
    free_streams_.push_back(static_cast<std::uint32_t>(streams_.size()));
    streams_.emplace_back();
  }
  const std::uint32_t slot = free_streams_.back();
  free_streams_.pop_back();
  streams_[slot] = std::make_unique<Stream>();
  Stream& stream = *streams_[slot];
  stream.serial = next_serial_++;
  stream.slot = slot;
  for (std::size_t side = 0; side < 2; ++side) {
    stream.pipes[side].flow.event_a = slot * std::uint64_t{2} + side;
    stream.pipes[side].flow.event_b = stream.serial;
  }
  Node& node = client.node();
  stream.pipes[0].link = &link(node, server);
  stream.pipes[1].link = &link(server, node);
  stream.sides[0].node = &node;
  stream.sides[0].world = &client;
  stream.sides[0].local = {.host = node.host(), .port = static_cast<std::uint16_t>(32'768 + stream.serial % 28'000)};
  stream.sides[1].node = &server;
  stream.sides[1].world = listener.world;
  stream.sides[1].local = {.host = server.host(), .port = listener.port};
  if (observer_ != nullptr) stream.observer = observer_->connected(node.index(), server.index());
  if (stream_hook_) stream_hook_(stream);
  listener.backlog.push_back(&stream);
  simulation_.scheduler().wake(listener.acceptor);
  return stream;
}

// One attempt of a connect that reached a machine which answers: connected, refused, or (value null) no answer.
Result<std::unique_ptr<runtime::Connection>> Network::knock(NodeWorld& world, Node& server, const Node& named,
                                                            std::uint16_t port, Instant limit) {
  ListenerState* listener = listener_at(server, port);
  const Instant answered = simulation_.now() + link(server, world.node()).draw_latency();
  if (listener == nullptr) {
    world.wait_full(std::min(answered, limit));
    return std::unexpected{IoError::connection_refused};
  }
  if (listener->backlog.size() >= listener->limit) return nullptr;
  Stream& stream = open_stream(world, server, *listener);
  stream.pipes[1].last_arrival = answered;
  stream.connector = world.current_fiber();
  if (&named != &server) stream.intended = &named;
  auto connection = std::make_unique<SimConnection>(*this, world, stream, 0);
  const std::uint64_t serial = stream.serial;
  world.wait_full(std::min(answered, limit));
  if (answered > limit) return std::unexpected{IoError::timed_out};
  if (stream.sides[0].reset) return std::unexpected{IoError::connection_reset};
  world.record(Crossing::connect, serial, 0);
  return connection;
}

// One attempt of a connect, which the network may drop. The value is null if there is no response.
Result<std::unique_ptr<runtime::Connection>> Network::send_syn(NodeWorld& world, Node& server, const Node& named,
                                                               std::uint16_t port, Instant limit) {
  Link& out = link(world.node(), server);
  Link& back = link(server, world.node());
  for (const Link* way : {&out, &back}) {
    if (way->partition() != PartitionKind::refuse) continue;
    simulation_.hit(way->blocks);
    world.wait_full(std::min(simulation_.now() + out.latency, limit));
    return std::unexpected{IoError::connection_refused};
  }
  const bool lost = sample_loss(out);
  simulation_.hit(out.blocks);
  if (lost || out.blocked()) return nullptr;
  world.wait_full(std::min(simulation_.now() + out.draw_latency(), limit));
  if (simulation_.now() >= limit) return std::unexpected{IoError::timed_out};
  simulation_.hit(back.blocks);
  if (!server.powered() || back.blocked()) return nullptr;
  return knock(world, server, named, port, limit);
}

Result<std::unique_ptr<runtime::Connection>> Network::connect(NodeWorld& world, const runtime::Endpoint& endpoint,
                                                              Instant deadline) {
  const auto fail = [&world](IoError error) { return std::unexpected{world.failed(Crossing::connect, error)}; };
  if (!world.has_descriptor()) return fail(IoError::too_many_open);
  const Node* const named = resolve(world, endpoint);
  if (named == nullptr && endpoint.host != silent_host) return fail(IoError::name_not_resolved);
  const Instant limit = world.node().clock().to_world(deadline);
  if (const auto found = suffer_look_up_faults(world, limit); !found) return fail(found.error());
  const std::optional<AddressBook::Address> address = named == nullptr ? std::nullopt : look_up(world.node(), *named);
  if (named != nullptr && !address) {
    world.wait_full(std::min(now() + world.node().options().profile.network.latency * 2, limit));
    return fail(IoError::name_not_resolved);
  }
  Duration retry = options_.connect_retry_first;
  for (std::uint32_t attempt = 0; attempt < connect_attempts_max; ++attempt, retry *= 2) {
    const Instant next = simulation_.now() + retry;
    if (Node* const server = address ? holder_of(*address) : nullptr) {
      auto connection = send_syn(world, *server, *named, endpoint.port, limit);
      if (!connection) return fail(connection.error());
      if (*connection) return connection;
    }
    world.wait_full(std::min(next, limit));
    if (simulation_.now() >= limit) return fail(IoError::timed_out);
  }
  return fail(IoError::timed_out);
}

// ---- sending ----

Duration Network::retransmission_delay(Link& link) {
  Duration delay = options_.retransmit_first;
  Duration step = delay;
  const auto drops = [&](const auto& loss) { return link.random.chance(loss.effect, 1'000'000); };
  while (std::ranges::any_of(link.losses, drops) && delay < options_.give_up_after) {
    step = std::min(step * 2, options_.retransmit_max);
    delay += step;
  }
  return delay;
}

void Network::consumed(Stream& stream, std::size_t side, std::uint64_t count) {
  Pipe& pipe = stream.pipes[1 - side];
  pipe.read += count;
  if (is_blocked(stream, side)) {
    hit_blocking_fault(stream, side);
  } else {
    acknowledge(stream, 1 - side);
  }
}

void Network::acknowledge(Stream& stream, std::size_t direction) {
  Pipe& pipe = stream.pipes[direction];
  pipe.acked = pipe.read;
  // A writer that waits is woken for a good piece of room, not for each byte.
  if (pipe.writer && room(stream, direction) >= options_.socket_buffer_bytes / 4) simulation_.scheduler().wake(pipe.writer);
}

void Network::shut_writing(Stream& stream, std::size_t side) {
  if (stream.pipes[side].corked > 0) sent(stream, side, 0);
  stream.sides[side].write_shut = true;
  simulation_.scheduler().wake(stream.pipes[side].writer);
  schedule_end(stream, side, PipeEnd::finished);
}

// The end travels behind the bytes that were sent before it.
void Network::schedule_end(Stream& stream, std::size_t side, PipeEnd end) {
  Pipe& pipe = stream.pipes[side];
  if (pipe.end == PipeEnd::reset || stream.sides[1 - side].gone) return;
  pipe.end = end;
  if (end == PipeEnd::reset && pipe.unsent() > initial_window_bytes) {  // a reset does not wait for the send queue
    pipe.transfers.clear();
    pipe.piece = {};
    shares_.stop(pipe.flow);
    shares_.update();
  }
  pipe.last_arrival = pipe.end_arrival = std::max(simulation_.now() + pipe.link->draw_latency(), pipe.last_arrival);
  if (pipe.held) return;
  if (is_blocked(stream, side)) {
    hold(stream, side);
  } else {
    arm_next(stream, side);
  }
}

void Network::close_side(Stream& stream, std::size_t side) {
  const bool unread = stream.pipes[1 - side].unread() > 0;
  stream.sides[side].handle = nullptr;
  if (stream.sides[1 - side].gone) {
    release(stream);
    return;
  }
  if (!stream.sides[side].reset) {
    if (unread) {
      schedule_end(stream, side, PipeEnd::reset);
    } else if (!stream.sides[side].write_shut) {
      shut_writing(stream, side);
    }
  }
  stream.leave(side);
}

void Network::abort_side(Stream& stream, std::size_t side, bool silently) {
  if (silently) return reset_side(stream, side);
  if (!std::exchange(stream.sides[side].reset, true)) schedule_end(stream, side, PipeEnd::reset);
}

void Network::release(Stream& stream) {
  const std::uint32_t slot = stream.slot;
  for (Pipe& pipe : stream.pipes) drop_undelivered(pipe);
  streams_[slot].reset();
  free_streams_.push_back(slot);
}

// ---- arriving ----

Stream* Network::find(const Event& event) const {
  Stream* stream = streams_[event.a / 2].get();
  return stream != nullptr && stream->serial == event.b ? stream : nullptr;
}

void Network::arm(Stream& stream, std::size_t direction, Instant at) {
  Pipe& pipe = stream.pipes[direction];
  at = std::max(at, simulation_.now());
  if (at >= pipe.armed_at) return;
  pipe.armed_at = at;
  simulation_.scheduler().push(at, EventKind::pipe_arrival, stream.slot * std::uint64_t{2} + direction, stream.serial);
}

void Network::arm_next(Stream& stream, std::size_t direction) {
  const Pipe& pipe = stream.pipes[direction];
  if (pipe.staged > pipe.delivered) {
    arm(stream, direction, pipe.staged_until);
  } else if (!pipe.segments.empty()) {
    arm(stream, direction, pipe.segments.front().arrival);
  } else if (pipe.end != pipe.seen && pipe.transfers.empty()) {
    arm(stream, direction, pipe.end_arrival);
  }
}

void Network::on_arrival(const Event& event) {
  Stream* stream = find(event);
  const std::size_t direction = event.a % 2;
  if (stream == nullptr || stream->pipes[direction].armed_at != simulation_.now()) return;
  stream->pipes[direction].armed_at = end_of_time;
  if (!stream->pipes[direction].held) deliver(*stream, direction);
}

void Network::hit_blocking_fault(const Stream& stream, std::size_t direction) {
  simulation_.hit(stream.forgotten);
  simulation_.hit(stream.pipes[direction].link->blocks);
}

void Network::hold(Stream& stream, std::size_t direction) {
  Pipe& pipe = stream.pipes[direction];
  pipe.held = true;
  pipe.held_since = simulation_.now();
  if (is_blocked(stream, direction)) hit_blocking_fault(stream, direction);
  simulation_.scheduler().push(simulation_.now() + options_.give_up_after, EventKind::pipe_give_up,
                               stream.slot * std::uint64_t{2} + direction, stream.serial);
}

void Network::on_give_up(const Event& event) {
  Stream* stream = find(event);
  if (stream == nullptr) return;
  const std::size_t direction = event.a % 2;
  const Pipe& pipe = stream->pipes[direction];
  if (pipe.held && pipe.held_since + options_.give_up_after == simulation_.now()) reset_side(*stream, direction);
}

void Network::deliver(Stream& stream, std::size_t direction) {
  Pipe& pipe = stream.pipes[direction];
  StreamSide& receiver = stream.sides[1 - direction];
  const Instant now = simulation_.now();
  if (is_blocked(stream, direction) || !receiver.node->powered()) {
    hold(stream, direction);
    return;
  }
  if (pipe.staged == pipe.delivered) {
    std::uint64_t count = 0;
    while (!pipe.segments.empty() && pipe.segments.front().arrival <= now && count < nic_turn_bytes) {
      pipe.staged = pipe.segments.front().end;
      count += pipe.segments.front().nic_bytes;
      pipe.segments.pop_front();
    }
    pipe.staged_until = count == 0 ? now : receiver.node->nic_in().take(now, count);
    if (pipe.staged_until <= now + nic_slack) pipe.staged_until = now;
  }
  if (pipe.staged_until > now) {
    arm(stream, direction, pipe.staged_until);
    return;
  }
  const std::uint64_t count = pipe.staged - pipe.delivered;
  if (!pipe.file_ranges.empty() && !receiver.gone) {
    if (receiver.handle != nullptr) receiver.handle->deferred().fill_if_rewritten(pipe);
    pipe.reread_file_ranges();
  }
  pipe.delivered = pipe.staged;
  if (receiver.gone) {  // nobody reads here any more: the kernel answers
    if (count > 0) schedule_end(stream, 1 - direction, PipeEnd::reset);
    pipe.bytes.clear();
    pipe.file_ranges.clear();
    drop_undelivered(pipe);
    pipe.written = pipe.departed = pipe.delivered;
    pipe.corked = 0;
    return;
  }
  if (count > 0) simulation_.scheduler().wake(pipe.reader);
  if (!pipe.under_way()) return;
  deliver_end(stream, direction);
  arm_next(stream, direction);
}

void Network::deliver_end(Stream& stream, std::size_t direction) {
  Pipe& pipe = stream.pipes[direction];
  if (pipe.end == pipe.seen || !pipe.segments.empty() || pipe.staged != pipe.delivered) return;
  if (!pipe.transfers.empty() || pipe.end_arrival > simulation_.now()) return;
  pipe.seen = pipe.end;
  if (pipe.seen == PipeEnd::reset) {
    reset_side(stream, 1 - direction);
  } else {
    simulation_.scheduler().wake(pipe.reader);
  }
}

// What was delivered can still be read; what the side has sent and is still under way is lost.
void Network::reset_side(Stream& stream, std::size_t side) {
  StreamSide& own = stream.sides[side];
  if (own.gone) return;
  own.reset = true;
  Pipe& out = stream.pipes[side];
  drop_undelivered(out);
  simulation_.scheduler().wake(stream.pipes[1 - side].reader);
  simulation_.scheduler().wake(out.writer);
}

void Network::reset_both(Stream& stream) {
  for (std::size_t side = 0; side < 2; ++side) reset_side(stream, side);
}

}  // namespace squall::sim
