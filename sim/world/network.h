// The virtual network: byte streams between nodes, and everything that can go wrong with them.
//
// What it models. Each directed pair of nodes is a link with a base latency and exponential jitter from the link's own stream
// of draws; bytes of one connection direction keep their order, connections overtake each other. Connections share NICs
// and limited links fairly (fair_share.h), and each sends one window per round trip (tcp_window.h). A writer waits when too
// much lies between its call and the reader's. Reads and writes may be short.
//
// The fault model: what each does, and what the product must survive.
//   latency, jitter   slower links. Time-outs must be measured, not assumed; nothing may depend on a fast answer.
//   loss              segments arrive late by TCP's retransmission time-outs (200 ms, doubling), never out of order or twice.
//                     Head-of-line blocking: a pipeline stalls as a whole. The congestion window shrinks.
//   random reset      a segment is replaced by a reset of its connection, both ways; what was under way is lost. The sender
//                     cannot know what had arrived: retries must be idempotent or say so.
//   partition         black hole: nothing passes; what is sent meanwhile arrives after the heal, late. After `give_up_after`
//                     without an answer the sender's side fails with a reset. refuse: connections are reset, new ones refused.
//                     One-way: data passes in the other direction, but its sender learns of no progress and its buffer fills.
//   flapping          a partition that comes and goes.
//   clogging          what is under way stands still for a while, then arrives at once; connections stay up.
//   delay, stall      of one direction of one connection, from any byte on: a frame may stop halfway, and a request may arrive
//                     after its retry on a newer connection. A stall also blocks the writer, like a peer that stops reading.
//   name look-ups     slow, failing, or with a first address that does not respond.
//   new address       a node's old address is silent or belongs to another node, and its name resolves late.
//   send_file         the bytes are read when they arrive, so a truncation or overwrite after the call changes them.
//   bandwidth limit   on a link or on a node's NIC: queues grow, latency with them; replication and clients compete.
//   connect           refused (no listener, the machine is up), black hole (partition, power off, backlog full: the caller
//                     waits for its deadline), reset while it waits in the backlog.
//   forgotten         a firewall or a NAT between the two has dropped its state: the connection is silent for ever, and either
//                     side learns of it only by its own time-outs. New ones work.
//   peer closes       half-close: the other direction goes on. Full close: bytes that still arrive there are answered by a
//                     reset, one round trip later.
//   peer crashes      process: reset. Machine: silence, until it is back and answers old connections with resets; a connection
//                     that sends nothing stays half-open for ever.
//   peer pauses       its kernel goes on accepting bytes until the buffers are full, and connections until the backlog is.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/random.h"
#include "core/base/time.h"
#include "core/runtime/io.h"
#include "core/runtime/metrics.h"
#include "sim/world/address_book.h"
#include "sim/world/data_scale.h"
#include "sim/world/fair_share.h"
#include "sim/world/ledger.h"
#include "sim/world/link.h"
#include "sim/world/scheduler.h"
#include "sim/world/stream.h"
#include "sim/world/traffic.h"

namespace squall::sim {

class ListenerState;
class Node;
class NodeWorld;
class Simulation;

struct NetworkOptions {
  std::uint64_t socket_buffer_bytes = 512 * 1024;  // unread in one direction, or two windows if that is more
  std::size_t listen_backlog = 128;
  Duration loopback_latency = std::chrono::microseconds{15};
  Duration retransmit_first = std::chrono::milliseconds{200};  // doubles each time
  Duration retransmit_max = std::chrono::seconds{120};
  Duration connect_retry_first = std::chrono::seconds{1};  // of an unanswered attempt; doubles each time
  Duration give_up_after = std::chrono::minutes{15};       // of unanswered retransmissions
};

enum class Ways : std::uint8_t { both, one };  // one: only what `from` sends to `to`
enum class Traffic : std::uint8_t { both, incoming, outgoing };

// What programs see of an address of the network: 198.19.0.1 and up, a range for tests (RFC 2544).
[[nodiscard]] constexpr std::uint32_t ip_of(AddressBook::Address address) { return 0xC613'0001 + address; }
[[nodiscard]] constexpr std::optional<AddressBook::Address> address_with_ip(std::uint32_t ip) {
  return ip >= ip_of(0) && ip >> 16U == ip_of(0) >> 16U ? std::optional{ip - ip_of(0)} : std::nullopt;
}

// A host name for an address that no node has. A connection to it gets no response.
inline constexpr std::string_view silent_host = "silent.invalid";

class Network {
 public:
  Network(Simulation& simulation, NetworkOptions options);
  ~Network();

  // ---- faults; each returns its entry in the ledger, by which `Simulation::end_fault` ends it ----
  FaultId partition(Node& from, Node& to, PartitionKind kind = PartitionKind::black_hole, Ways ways = Ways::both);
  // Down for `down`, up for `up`, and again, until `until`; ends up.
  FaultId flap(Node& from, Node& to, Duration down, Duration up, Instant until, Ways ways = Ways::both);
  FaultId clog(Node& from, Node& to, Duration duration, Ways ways = Ways::both);
  // Clogs the links between the node and all others, from `from` until `until`.
  FaultId clog_node(Node& node, Instant from, Instant until, Traffic traffic);
  FaultId add_loss(Node& from, Node& to, std::uint32_t per_million, Ways ways = Ways::both);
  FaultId set_resets(Node& from, Node& to, std::uint32_t per_million, Ways ways = Ways::both);
  FaultId add_latency(Node& from, Node& to, Duration latency, Duration jitter, Ways ways = Ways::both);
  FaultId limit_bandwidth(Node& from, Node& to, std::uint64_t bytes_per_second, Ways ways = Ways::both);  // 0: no limit
  // Resets every connection between the two, now.
  FaultId reset_connections(Node& from, Node& to);
  void reset_connections(Node& from, Node& to, FaultId fault);  // as a part of it
  // `server` closes each connection from `client` on which it was the last to write, at least `idle` ago.
  FaultId close_idle_connections(Node& client, Node& server, Duration idle);
  // Every connection between the two goes silent, now, until `heal_all` resets it.
  FaultId forget_connections(Node& from, Node& to);
  // Holds a write, and all later ones in its direction, until the returned function is called. A `ConnectionObserver` calls it
  // from `written`, with those bytes. Returns nothing if that direction is already held. Costs O(connections).
  [[nodiscard]] std::function<void()> hold_write(ByteView bytes);

  // Lifts partitions, flapping and clogging between the two; `heal_all` lifts every network fault everywhere, NIC limits and
  // slow links included.
  void heal(Node& from, Node& to, Ways ways = Ways::both);
  void heal_all();

  // ---- addresses (network_addresses.cc); a heal changes none of this ----
  // For a node without a process. Connections that miss it from now on count as effects of `fault`.
  void move(Node& node, AddressBook::MoveOptions options, FaultId fault);
  void publish(const Node& node);
  [[nodiscard]] const AddressBook& addresses() const { return addresses_; }
  // For a program that connects to an address itself: the host name of the node that has it now, or `silent_host`.
  [[nodiscard]] std::string host_at(AddressBook::Address address);
  // The host names that this node connects to always lead to their nodes.
  void bypass_names(std::uint32_t node) { bypassing_names_.insert(node); }
  // Both observers may be called on a fiber, and must not wait.
  void on_name_change(std::function<void(const Node&)> observer) { name_observers_.push_back(std::move(observer)); }
  void on_process_end(std::function<void(Node&)> observer) { exit_observer_ = std::move(observer); }

  // Of connections that are made from now on. One at most, who outlives the network; null: nobody.
  void observe_traffic(TrafficObserver* observer) { observer_ = observer; }
  // Called for each new connection, after the traffic observer. It may wrap the stream's observer.
  void on_stream_opened(std::function<void(Stream&)> hook) { stream_hook_ = std::move(hook); }
  // The observer says which bytes are data. `scale` must outlive the network.
  void scale_data(const DataScale& scale) { scale_ = &scale; }

  [[nodiscard]] Link& link(const Node& from, const Node& to);
  [[nodiscard]] std::size_t open_streams() const;
  // Null where a slot is free.
  [[nodiscard]] const std::vector<std::unique_ptr<Stream>>& streams() const { return streams_; }
  // Null if no packet or fault has used the link yet.
  [[nodiscard]] const Link* find_link(std::uint32_t from, std::uint32_t to) const {
    return from < links_.size() && to < links_[from].size() ? links_[from][to].get() : nullptr;
  }
  // Sets the round-trip times and the send queue of the connections of `world`.
  void probe(const NodeWorld& world, runtime::MachineMetrics& machine) const;
  [[nodiscard]] bool is_listening(const Node& node, std::uint16_t port) const { return listener_at(node, port) != nullptr; }

  // ---- for worlds: from a fiber, may wait ----
  runtime::Result<std::unique_ptr<runtime::Listener>> listen(NodeWorld& world, const runtime::Endpoint& endpoint);
  runtime::Result<std::unique_ptr<runtime::Connection>> connect(NodeWorld& world, const runtime::Endpoint& endpoint,
                                                                Instant deadline);

  // ---- for connections ----
  [[nodiscard]] const NetworkOptions& options() const { return options_; }
  // How many bytes the side may write now.
  [[nodiscard]] std::uint64_t room(const Stream& stream, std::size_t side) const {
    const Pipe& pipe = stream.pipes[side];
    const std::uint64_t held = pipe.written + pipe.corked - pipe.acked;
    const std::uint64_t most = std::max(options_.socket_buffer_bytes, 2 * pipe.window.size());
    return pipe.stalled || held >= most ? 0 : most - held;
  }
  // How many of `count` bytes the side writes now. A fault may stall the pipe after them.
  [[nodiscard]] std::uint64_t admit(Stream& stream, std::size_t side, std::uint64_t count, Instant now) {
    return now < connection_faults_until_ ? stall_within(stream, side, count) : count;
  }
  // Call with the bytes of each write, before `sent`.
  void note_write(Stream& stream, std::size_t side, ByteView bytes, Instant now) {
    if (now < connection_faults_until_ && side == 0) delay_request(stream, bytes);
  }
  // The side has put `count` bytes into its pipe: sends them on their way, behind what was corked.
  void sent(Stream& stream, std::size_t side, std::uint64_t count);
  // In a scaled run, starts to send the padding of data that the side is about to read from a file, as sendfile overlaps both.
  void send_ahead(Stream& stream, std::size_t side, std::uint64_t data_bytes);
  static void set_buffers(Stream& stream, std::size_t side, runtime::SocketBuffers buffers);
  // The side has taken `count` bytes out of the other's pipe.
  void consumed(Stream& stream, std::size_t side, std::uint64_t count);
  void shut_writing(Stream& stream, std::size_t side);
  // The side's handle goes away: finishes its direction, or resets if it left bytes unread.
  void close_side(Stream& stream, std::size_t side);
  // Call before `close_side`, to end the connection with a reset, or silently as after a timeout.
  void abort_side(Stream& stream, std::size_t side, bool silently);
  [[nodiscard]] static bool is_blocked_either_way(const Stream& stream) {
    return is_blocked(stream, 0) || is_blocked(stream, 1);
  }

  // ---- for nodes ----
  // The process is gone: its connections are reset (its machine is up) or fall silent, its listeners vanish.
  void process_gone(NodeWorld& world, bool silently);
  // Call after `process_gone`.
  void process_ended(Node& node) const {
    if (exit_observer_) exit_observer_(node);
  }
  // Some node has a connection_delay or connection_stall until then.
  void expect_connection_faults(Instant until);
  // Ends the delays and stalls of the node's connections.
  void release_connections(const Node& node);
  // Every link draws anew, from the simulation's seed as it is now.
  void reseed();
  // The machine answers again.
  void powered_on(Node& node);
  void rate_changed(Channel& channel);
  void on_transmit(const Event& event);
  void on_arrival(const Event& event);
  void on_give_up(const Event& event);
  void forget(ListenerState& listener);

 private:
  friend class SimListener;
  FaultId inject_on_links(std::string_view kind, Node& from, Node& to, Ways ways);
  void add_block(Link& link, PartitionKind kind, FaultId fault);
  void remove_block(Link& link, FaultId fault);
  // Whether a fault drops the packet that is sent now.
  [[nodiscard]] bool sample_loss(Link& link);
  // The arrival of the `count` bytes that just left, or of the last of them. Without a delay it is `arrival`.
  [[nodiscard]] Instant delay_segment(Stream& stream, std::size_t side, std::uint64_t count, Instant arrival);
  void delay_request(Stream& stream, ByteView bytes);
  [[nodiscard]] std::uint64_t stall_within(Stream& stream, std::size_t side, std::uint64_t count);
  void end_stall(Pipe& pipe);
  runtime::Result<void> suffer_look_up_faults(NodeWorld& world, Instant limit);
  struct Flapping {
    Duration down{};
    Duration up{};
    Instant until;
    Ways ways = Ways::both;
    FaultId fault = 0;
  };
  void flap_step(Node& from, Node& to, const Flapping& flapping, bool down);
  template <class Change>
  void for_links(Node& from, Node& to, Ways ways, Change change);
  void reset_streams_on(const Link& link, FaultId fault);
  // Held bytes go on: at once, or with the sender's next retransmission.
  void unblock(Link& link, bool at_once = false);
  void release_held(Stream& stream, std::size_t direction, bool at_once);
  runtime::Result<std::unique_ptr<runtime::Connection>> send_syn(NodeWorld& world, Node& server, const Node& named,
                                                                 std::uint16_t port, Instant limit);
  runtime::Result<std::unique_ptr<runtime::Connection>> knock(NodeWorld& world, Node& server, const Node& named,
                                                              std::uint16_t port, Instant limit);

  // Nothing that the stream sends in this direction passes now.
  [[nodiscard]] static bool is_blocked(const Stream& stream, std::size_t direction) {
    return stream.forgotten != 0 || stream.pipes[direction].link->blocked();
  }
  void hit_blocking_fault(const Stream& stream, std::size_t direction);
  [[nodiscard]] Instant now() const;
  [[nodiscard]] Random link_random(const Node& from, const Node& to) const;
  [[nodiscard]] Node* resolve(const NodeWorld& world, const runtime::Endpoint& endpoint) const;
  // Empty if the node's name does not resolve.
  [[nodiscard]] std::optional<AddressBook::Address> look_up(const Node& client, const Node& server);
  // Null if no node has the address.
  [[nodiscard]] Node* holder_of(AddressBook::Address address);
  void hit_move_of(std::optional<std::uint32_t> node);
  [[nodiscard]] ListenerState* listener_at(const Node& node, std::uint16_t port) const;
  Stream& open_stream(NodeWorld& client, Node& server, ListenerState& listener);
  void release(Stream& stream);
  [[nodiscard]] Stream* find(const Event& event) const;

  void enqueue(Stream& stream, std::size_t side, Pipe::Transfer transfer);
  void start_piece(Stream& stream, std::size_t side);
  void finish_piece(Stream& stream, std::size_t side);
  [[nodiscard]] Instant suffer_loss(Stream& stream, std::size_t side, Instant arrival);
  // The next `count` bytes have left the sender.
  void depart(Stream& stream, std::size_t side, std::uint64_t count, Instant arrival, std::uint64_t nic_bytes);
  void drop_undelivered(Pipe& pipe);

  void arm(Stream& stream, std::size_t direction, Instant at);
  void arm_next(Stream& stream, std::size_t direction);
  void schedule_end(Stream& stream, std::size_t side, PipeEnd end);
  void hold(Stream& stream, std::size_t direction);
  void deliver(Stream& stream, std::size_t direction);
  void deliver_end(Stream& stream, std::size_t direction);
  // Both sides fail at once, as when a middlebox resets the connection.
  void reset_both(Stream& stream);
  void reset_side(Stream& stream, std::size_t side);
  void acknowledge(Stream& stream, std::size_t direction);
  [[nodiscard]] Duration retransmission_delay(Link& link);
  [[nodiscard]] Duration until_retransmission(Duration held_for) const;

  Simulation& simulation_;
  NetworkOptions options_;
  TrafficObserver* observer_ = nullptr;
  std::function<void(Stream&)> stream_hook_;
  const DataScale* scale_ = nullptr;
  FairShare shares_;
  std::vector<std::vector<std::unique_ptr<Link>>> links_;  // by from, to
  std::vector<std::unique_ptr<Stream>> streams_;           // by slot; null: free
  std::vector<std::uint32_t> free_streams_;
  std::vector<std::unique_ptr<ListenerState>> listeners_;
  static constexpr AddressBook::Address first_new_address = 32'768;
  static constexpr AddressBook::Address new_addresses = 32'000;
  AddressBook addresses_{first_new_address, new_addresses};
  std::map<std::uint32_t, FaultId> last_moves_;  // by node
  std::set<std::uint32_t> bypassing_names_;
  std::vector<std::function<void(const Node&)>> name_observers_;
  std::function<void(Node&)> exit_observer_;
  Instant connection_faults_until_;
  std::uint64_t heals_ = 0;
  std::uint64_t next_serial_ = 1;
  std::uint16_t next_port_ = 32'768;
};

}  // namespace squall::sim
