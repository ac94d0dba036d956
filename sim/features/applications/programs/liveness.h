// Runs the liveness probe of one replica, as a kubelet does. It judges nothing, and does not stop the process itself.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "sim/engine/pod_rules.h"
#include "sim/features/applications/programs/hosted_program.h"

namespace squall::scenarios {

class LivenessProbe {
 public:
  // `program` and `env` must outlive it. `on_result` follows each probe; after `must_stop`, the probes end until `start`.
  LivenessProbe(ProgramSite& site, ProgramSlot slot, HostedProgram& program, const Variables& env,
                std::function<void(bool must_stop)> on_result);

  // Both do nothing if the application has no probe.
  void start();
  void cancel();

  // These describe the present or the last process.
  [[nodiscard]] const ProbeResults& results() const { return results_; }
  // When the first of the latest equal results was asked for.
  [[nodiscard]] Instant streak_began() const { return streak_began_; }
  // Such as "GET /health returned 503".
  [[nodiscard]] const std::string& last_failure() const { return last_failure_; }

 private:
  void schedule(Instant time);
  void probe();
  void send_request(std::uint16_t port);
  void read_response(ByteView bytes);
  // An empty `failure` is a success.
  void finish(std::string failure);
  void end_attempt();

  ProgramSite& site_;
  const ApplicationSpec& spec_;
  HostedProgram& program_;
  const Variables& env_;
  std::function<void(bool must_stop)> on_result_;
  std::unique_ptr<HostedProgram> command_;  // null without `liveness.command`
  std::optional<supervisor::ConnectionId> connection_;
  std::string response_;
  ProbeResults results_;
  std::string last_failure_;
  std::uint64_t attempt_ = 0;  // a timer of another attempt does nothing
  Instant started_{};
  Instant asked_{};
  Instant streak_began_{};
};

}  // namespace squall::scenarios
