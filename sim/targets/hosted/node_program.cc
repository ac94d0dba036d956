#include "sim/targets/hosted/node_program.h"

#include <fmt/format.h>

#include <utility>

#include "sim/world/simulation.h"

namespace squall::scenarios {

NodeProgram::NodeProgram(sim::Node& machine, supervisor::Host& host, std::function<void(std::string_view)> on_output,
                         const InboundLayers* inbound)
    : machine_{machine},
      on_output_{std::move(on_output)},
      program_{host.add_program(machine.host(), hosted_ip(machine), *this)},
      network_{machine, *program_, inbound} {
  program_->use_timer(*this);
}

std::expected<supervisor::Exit, std::string> NodeProgram::run(const supervisor::Launch& launch) {
  end_.reset();
  if (auto started = program_->start(launch); !started) return std::unexpected(std::move(started.error()));
  while (!end_) {
    const Instant next = callbacks_.empty() ? end_of_time : callbacks_.begin()->first;
    if (next > now()) {
      parked_until_ = next;
      static_cast<void>(world_.park_until(next));
      parked_until_ = {};
      continue;
    }
    follow_wall_clock();
    callbacks_.extract(callbacks_.begin()).mapped()();
  }
  network_.close_all();
  return *end_;
}

void NodeProgram::after(Duration delay, std::move_only_function<void()> callback) {
  const Instant at = callbacks_.emplace(now() + delay, std::move(callback))->first;
  if (at < parked_until_) world_.unpark(fiber_);
}

// The machine's wall clock counts whole milliseconds. Its rounding must not make the program's clock go back and forth.
void NodeProgram::follow_wall_clock() {
  using std::chrono::milliseconds;
  const Duration skew = world_.wall_now() - machine_.simulation().options().wall_start -
                        std::chrono::floor<milliseconds>(now().time_since_epoch());
  if (std::chrono::abs(skew - skew_) <= milliseconds{1}) return;
  skew_ = skew;
  program_->set_clock_skew(skew);
}

void NodeProgram::problem(const supervisor::Problem& problem) {
  on_output_(fmt::format("WARN squall - {}\n", problem.what));
  if (problem.is_fatal) end_ = std::unexpected(problem.what);
}

void NodeProgram::connecting(supervisor::ConnectionId connection, supervisor::Address to) {
  std::erase_if(retries_, [this](const auto& one) { return network_.relay(one.first) == nullptr; });
  retries_[connection];
  network_.connecting(connection, to);
}

void NodeProgram::received(supervisor::ConnectionId connection, ByteView bytes) {
  if (const auto relay = network_.relay(connection)) relay->received(bytes);
  const auto retries = retries_.find(connection);
  const Duration hold = retries == retries_.end() ? Duration{} : retries->second.note(bytes, now());
  if (hold == Duration{}) return;
  program_->hold(connection, true);
  after(hold, [this, connection] { program_->hold(connection, false); });
}

void NodeProgram::input_ended(supervisor::ConnectionId connection) {
  if (const auto relay = network_.relay(connection)) relay->input_ended();
}

void NodeProgram::closed(supervisor::ConnectionId connection) {
  if (const auto relay = network_.relay(connection)) relay->closed();
}

}  // namespace squall::scenarios
