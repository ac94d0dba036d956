// Moves the bytes of one TCP connection between a program and the simulated network. It knows no protocol.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/runtime/world.h"
#include "sim/programs/host.h"

namespace squall::scenarios {

class ByteRelay;

// Reads or changes the bytes of a relay. This base class passes them on unchanged.
class RelayLayer {
 public:
  virtual ~RelayLayer() = default;

  virtual void from_program(ByteRelay& relay, ByteView bytes);
  // Runs on a fiber of the node, and may wait.
  virtual void from_network(ByteRelay& relay, ByteView bytes);
  virtual void network_ended(ByteRelay& relay);
  // The program's end is closed. Only `prepare` may be called afterwards.
  virtual void detached() {}

  // No byte leaves or arrives until `is_ready`, and until `prepare` has succeeded. That may wait, and replace the connection.
  [[nodiscard]] virtual bool is_ready() const { return true; }
  [[nodiscard]] virtual bool prepare(runtime::World& /*world*/, std::unique_ptr<runtime::Connection>& /*connection*/) {
    return true;
  }
};

// Its fibers share its ownership. A caller must hold a reference too, because any method may call `on_detached`.
class ByteRelay : public std::enable_shared_from_this<ByteRelay> {
 public:
  // Long enough for a fault that is scheduled without a delay.
  static constexpr Duration fault_window = std::chrono::microseconds{1};

  ByteRelay(runtime::World& world, supervisor::Program& program, supervisor::ConnectionId id, std::unique_ptr<RelayLayer> layer,
            std::function<void()> on_detached);

  // For a connection that the program opens. In real time it believes that it is connected already.
  void connect(runtime::Endpoint to, supervisor::TimeMode mode);
  // For a connection to the program.
  void adopt(std::unique_ptr<runtime::Connection> connection);

  // ---- the program's side ----
  void received(ByteView bytes);
  void input_ended();
  // The queued bytes still leave.
  void closed();
  // Likewise, except for those that wait for a fault.
  void killed();

  // ---- for the layer ----
  [[nodiscard]] bool has_program() const { return program_ != nullptr; }
  void to_network(ByteView bytes, bool waits_for_fault = false);
  // Call it after a `to_network` outside `from_program`.
  void wake();
  void to_program(ByteView bytes);
  void end_output();
  // Only from `from_network`.
  void wait_for_fault() { world_->sleep_until(world_->now() + fault_window); }
  // Closes both ends, and drops the bytes that have not left.
  void close(bool is_reset);

 private:
  struct Chunk {
    ByteBuffer bytes;
    Instant leaves_at;
  };

  void start(std::move_only_function<void()> body);
  void carry(std::unique_ptr<runtime::Connection> connection);
  [[nodiscard]] bool write_queue(runtime::Connection& connection);
  void read_network(runtime::Connection& connection);
  void update_hold();
  void detach();

  runtime::World* world_;         // null once the fibers have ended
  supervisor::Program* program_;  // null once its end is closed
  supervisor::ConnectionId id_;
  std::unique_ptr<RelayLayer> layer_;
  std::function<void()> on_detached_;
  runtime::FiberId fiber_;
  std::deque<Chunk> queue_;
  std::size_t queued_bytes_ = 0;
  bool is_connected_ = false;
  bool is_held_ = false;
  bool has_input_ended_ = false;
  bool has_network_ended_ = false;
};

}  // namespace squall::scenarios
