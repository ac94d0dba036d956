// An unmodified program as the process of a simulated machine.
//
// The program gets its turns in the machine's main fiber, by the machine's clocks. A pause therefore stops it, a clock fault
// changes its time, and a crash, which unwinds the fiber, kills it.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/programs/host.h"
#include "sim/targets/hosted/busy_retries.h"
#include "sim/targets/hosted/server_network.h"
#include "sim/world/node.h"

namespace squall::scenarios {

// Create it on the stack of the main fiber.
class NodeProgram final : public supervisor::Timer, private supervisor::ProgramListener {
 public:
  // `on_output` gets both streams, and must not wait.
  NodeProgram(sim::Node& machine, supervisor::Host& host, std::function<void(std::string_view)> on_output,
              const InboundLayers* inbound = nullptr);

  // Waits until the command has exited. The error says why the supervisor cannot run it.
  [[nodiscard]] std::expected<supervisor::Exit, std::string> run(const supervisor::Launch& launch);
  [[nodiscard]] supervisor::Program& process() { return *program_; }

  [[nodiscard]] Instant now() const override { return machine_.local_now(); }
  // The callback runs within `run`.
  void after(Duration delay, std::move_only_function<void()> callback) override;

 private:
  void follow_wall_clock();

  void output(supervisor::OutputStream /*stream*/, std::string_view text) override { on_output_(text); }
  void exited(supervisor::Exit exit) override { end_ = exit; }
  void problem(const supervisor::Problem& problem) override;
  void listening(std::uint16_t port, bool is_open) override { network_.listening(port, is_open); }
  void connecting(supervisor::ConnectionId connection, supervisor::Address to) override;
  void received(supervisor::ConnectionId connection, ByteView bytes) override;
  void input_ended(supervisor::ConnectionId connection) override;
  void closed(supervisor::ConnectionId connection) override;

  sim::Node& machine_;
  runtime::World& world_ = machine_.world();
  runtime::FiberId fiber_ = world_.current_fiber();
  std::function<void(std::string_view)> on_output_;
  std::multimap<Instant, std::move_only_function<void()>> callbacks_;
  std::map<supervisor::ConnectionId, BusyRetries> retries_;
  Instant parked_until_{};
  Duration skew_{};
  std::optional<std::expected<supervisor::Exit, std::string>> end_;
  std::unique_ptr<supervisor::Program> program_;
  ServerNetwork network_;
};

}  // namespace squall::scenarios
