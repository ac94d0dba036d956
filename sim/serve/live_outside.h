// The host side of `squall serve`: it paces the simulation, turns sockets, signals and control calls into inputs, records
// them, and runs the user's command.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/programs/real/child_process.h"
#include "sim/programs/real/pacer.h"
#include "sim/programs/real/temporary_directory.h"
#include "sim/scenario/plan/plan.h"
#include "sim/serve/control_queue.h"
#include "sim/serve/ports.h"
#include "sim/serve/session.h"

namespace squall::scenarios {

struct LiveOptions {
  std::vector<std::string> command;  // may be empty
  bool command_output_to_stderr = false;
  ServeAddress address;
  std::uint16_t first_port = 0;     // 0: free ports
  std::optional<Duration> timeout;  // on the wall clock, from when the cluster is ready
  std::uint64_t memory_limit_bytes = 0;
  std::size_t recording_bytes_max = 0;  // 0: nothing is recorded
  std::string ready_file;
};

class LiveOutside final : public Outside {
 public:
  // The extensions must outlive it.
  LiveOutside(LiveOptions options, const ServeExtensions& extensions) : options_{std::move(options)}, extensions_{extensions} {}
  ~LiveOutside() override { release(); }
  LiveOutside(const LiveOutside&) = delete;
  LiveOutside& operator=(const LiveOutside&) = delete;

  // Takes over SIGINT, SIGTERM and SIGCHLD, binds the ports and opens the extensions. Call it before any thread starts.
  [[nodiscard]] std::expected<void, std::string> open(const Plan& plan);

  void start_serving(ServedCluster& cluster) override;
  void stop_serving() override;
  [[nodiscard]] Instant wait(Instant now, Instant limit) override;
  [[nodiscard]] std::optional<Input> take(Instant now) override;
  void respond(std::uint64_t connection, const OutsideResponse& response) override { ports_.respond(connection, response); }
  void disconnect(std::uint64_t connection) override { ports_.disconnect(connection); }
  void reply(const std::string& text) override;
  void warn(std::string_view message) override;

  // ---- after the run ----
  // Why the command could not be started, or the ready file not be written. Empty if all went well.
  [[nodiscard]] const std::string& start_error() const { return start_error_; }
  // What a replay cannot know: the ports, the command's exit code and the lag.
  [[nodiscard]] ExtensionReport report() const;
  // Empty if nothing was recorded, or the recording outgrew its limit.
  [[nodiscard]] std::optional<ByteBuffer> finish_recording();

 private:
  using Clock = std::chrono::steady_clock;

  [[nodiscard]] std::expected<void, std::string> create_credentials(const Plan& plan);
  [[nodiscard]] std::expected<void, std::string> announce(Cluster& run);
  void poll_host(Duration timeout);
  void handle_signals();
  void handle_control_calls();
  void check_limits(Clock::time_point host);
  // Returns whether serving may end: the brokers have read all that was sent with acks=0, or have had their time for it.
  [[nodiscard]] bool drain_writes(Clock::time_point host);
  // Ends the command, if there is one, and then serving. `failure` is reported if the command was still running.
  void begin_stop(std::string failure, int signal);
  void record(const Input& input);
  void release();

  LiveOptions options_;
  const ServeExtensions& extensions_;
  std::size_t open_extensions_ = 0;
  std::vector<ServeVariable> variables_;
  runtime::UniqueFd signals_;
  std::optional<supervisor::ChildProcess> guard_;
  std::optional<supervisor::ChildProcess> command_;  // while it runs
  ControlQueue control_;
  std::unique_ptr<supervisor::TemporaryDirectory> credentials_directory_;
  std::unique_ptr<ClientCredentials> credentials_;  // with a [security] table
  BrokerPorts ports_{options_.address};
  ServedCluster* cluster_ = nullptr;
  supervisor::Pacer pacer_;
  std::vector<pollfd> polled_;

  std::deque<Input> inputs_;                 // all have the same time
  std::deque<ControlQueue::Call> commands_;  // those of `inputs_`
  std::optional<InputWriter> recording_;
  Instant horizon_{};  // the end of the last slice
  bool stop_taken_ = false;

  Clock::time_point ready_at_;
  Clock::time_point last_poll_;
  Clock::time_point next_memory_check_;
  Clock::time_point next_lag_warning_;
  std::optional<Clock::time_point> stop_at_;
  std::optional<Instant> drain_began_;
  Clock::time_point last_drained_;
  std::string failure_;
  std::string start_error_;
  std::optional<int> exit_code_;
  std::set<std::string, std::less<>> warnings_;
};

}  // namespace squall::scenarios
