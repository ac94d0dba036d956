#include "sim/features/applications/network/relay.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/task.h"

namespace squall::scenarios {
namespace {

// In each direction. The simulated connection and the program's socket have buffers of their own.
constexpr std::size_t relay_buffer_bytes = std::size_t{1} << 20U;
constexpr std::size_t relay_read_bytes = std::size_t{64} << 10U;
constexpr Duration relay_full_recheck = std::chrono::milliseconds{1};
// A program that believes that it is connected must not wait for TCP's backoff.
constexpr Duration relay_connect_attempt = std::chrono::seconds{1};

int connect_errno(runtime::IoError error) {
  if (error == runtime::IoError::timed_out) return ETIMEDOUT;
  const bool has_answered = error == runtime::IoError::connection_refused || error == runtime::IoError::connection_reset;
  return has_answered ? ECONNREFUSED : EHOSTUNREACH;
}

}  // namespace

void RelayLayer::from_program(ByteRelay& relay, ByteView bytes) { relay.to_network(bytes); }

void RelayLayer::from_network(ByteRelay& relay, ByteView bytes) { relay.to_program(bytes); }

void RelayLayer::network_ended(ByteRelay& relay) { relay.end_output(); }

ByteRelay::ByteRelay(runtime::World& world, supervisor::Program& program, supervisor::ConnectionId id,
                     std::unique_ptr<RelayLayer> layer, std::function<void()> on_detached)
    : world_{&world}, program_{&program}, id_{id}, layer_{std::move(layer)}, on_detached_{std::move(on_detached)} {}

void ByteRelay::start(std::move_only_function<void()> body) {
  // The deleter also runs if the node is killed before the fiber starts.
  const auto finish = [self = shared_from_this()](ByteRelay* /*same*/) {
    self->world_ = nullptr;
    self->close(true);
  };
  fiber_ = world_->spawn("relay-out",
                         [owned = std::shared_ptr<ByteRelay>{this, finish}, run = std::move(body)]() mutable { run(); });
}

void ByteRelay::connect(runtime::Endpoint to, supervisor::TimeMode mode) {
  const bool is_real_time = mode == supervisor::TimeMode::real_time;
  if (is_real_time) program_->accept(id_);
  start([this, endpoint = std::move(to), is_real_time] {
    const auto attempt = [&] {
      return world_->connect(endpoint, is_real_time ? world_->now() + relay_connect_attempt : end_of_time);
    };
    auto connected = attempt();
    while (!connected && connected.error() == runtime::IoError::timed_out && is_real_time && !has_input_ended_) {
      connected = attempt();
    }
    if (has_program() && !is_real_time) {
      if (!connected) {
        program_->refuse(id_, connect_errno(connected.error()));
        return detach();
      }
      program_->accept(id_);
    }
    if (connected) carry(std::move(*connected));
  });
}

void ByteRelay::adopt(std::unique_ptr<runtime::Connection> connection) {
  start([this, accepted = std::move(connection)]() mutable { carry(std::move(accepted)); });
}

void ByteRelay::carry(std::unique_ptr<runtime::Connection> connection) {
  is_connected_ = true;
  while (!layer_->is_ready() && !has_input_ended_) world_->park();
  if (!layer_->is_ready() || !layer_->prepare(*world_, connection)) return;
  runtime::Task<void> reader = runtime::start_task(*world_, "relay-in", [&] { read_network(*connection); });
  // After a failed write the reader still delivers what has arrived.
  const bool has_sent_all = write_queue(*connection);
  if (has_sent_all) static_cast<void>(connection->end_writing());
  while (has_program() && !has_network_ended_) world_->park();
  if (has_program()) program_->close(id_, !has_sent_all);
  detach();
}

bool ByteRelay::write_queue(runtime::Connection& connection) {
  while (!queue_.empty() || !has_input_ended_) {
    if (queue_.empty() || queue_.front().leaves_at > world_->now()) {
      static_cast<void>(world_->park_until(queue_.empty() ? end_of_time : queue_.front().leaves_at));
      continue;
    }
    const ByteBuffer bytes = std::move(queue_.front().bytes);
    queue_.pop_front();
    if (!runtime::write_all(connection, bytes)) return false;
    SQUALL_ASSERT(queued_bytes_ >= bytes.size(), "each chunk is counted until it has left");
    queued_bytes_ -= bytes.size();
    update_hold();
  }
  return true;
}

void ByteRelay::read_network(runtime::Connection& connection) {
  ByteBuffer buffer(relay_read_bytes);
  while (true) {
    while (has_program() && program_->unsent(id_) >= relay_buffer_bytes) {
      world_->sleep_until(world_->now() + relay_full_recheck);
    }
    const auto count = connection.read(buffer);
    if (!count) return close(true);
    if (*count == 0) break;
    if (has_program()) layer_->from_network(*this, ByteView{buffer}.first(*count));
  }
  has_network_ended_ = true;
  if (has_program()) layer_->network_ended(*this);
  wake();
}

void ByteRelay::received(ByteView bytes) {
  if (has_program()) layer_->from_program(*this, bytes);
  wake();
}

void ByteRelay::input_ended() {
  has_input_ended_ = true;
  wake();
}

void ByteRelay::closed() {
  detach();
  if (!is_connected_ && queue_.empty()) return close(false);
  input_ended();
}

void ByteRelay::killed() {
  const auto waits = [this](const Chunk& chunk) { return world_ == nullptr || chunk.leaves_at > world_->now(); };
  queue_.erase(std::ranges::find_if(queue_, waits), queue_.end());
  closed();
}

void ByteRelay::to_network(ByteView bytes, bool waits_for_fault) {
  if (!has_program()) return;
  SQUALL_ASSERT(world_ != nullptr, "the end of the fibers closes the program's end");
  queue_.push_back({{bytes.begin(), bytes.end()}, world_->now() + (waits_for_fault ? fault_window : Duration{})});
  queued_bytes_ += bytes.size();
  update_hold();
}

void ByteRelay::to_program(ByteView bytes) {
  if (has_program() && !bytes.empty()) program_->send(id_, bytes);
}

void ByteRelay::end_output() {
  if (has_program()) program_->end_output(id_);
}

void ByteRelay::close(bool is_reset) {
  if (has_program()) program_->close(id_, is_reset);
  detach();
  if (world_ != nullptr) world_->cancel(fiber_);
}

void ByteRelay::update_hold() {
  const bool is_full = queued_bytes_ >= relay_buffer_bytes;
  if (has_program() && std::exchange(is_held_, is_full) != is_full) program_->hold(id_, is_full);
}

void ByteRelay::detach() {
  if (std::exchange(program_, nullptr) == nullptr) return;
  layer_->detached();
  on_detached_();
}

void ByteRelay::wake() {
  if (world_ != nullptr) world_->unpark(fiber_);
}

}  // namespace squall::scenarios
