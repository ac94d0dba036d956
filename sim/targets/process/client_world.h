// One incarnation of a client "process": fibers and connections of the harness's own `World`, which can be paused and killed
// together.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <utility>

#include "core/runtime/linux/linux_world.h"
#include "sim/targets/launch/layout.h"

namespace squall::scenarios {

// Must not be destroyed before it `has_unwound`.
class ClientWorld final : public runtime::World {
 public:
  // Connections come from the address `source_host`, unless that is empty. Addresses are resolved by `cluster`.
  ClientWorld(runtime::LinuxWorld& host, const ClusterLayout& cluster, std::string source_host, Random random)
      : host_{host}, cluster_{cluster}, source_host_{std::move(source_host)}, random_{random} {}

  // Each fiber stops at its next wait. The kernel still serves the connections, as for a process that got SIGSTOP.
  void pause() { paused_ = !dead_; }
  void resume();
  // Closes the connections now. The fibers unwind soon after, as in a simulated crash: the youngest first, and every wait
  // throws `FiberCancelled`.
  void kill();
  [[nodiscard]] bool is_paused() const { return paused_; }
  [[nodiscard]] bool is_dead() const { return dead_; }
  [[nodiscard]] bool has_unwound() const { return dead_ && fibers_.empty() && !unwinding_; }

  [[nodiscard]] Instant now() const override { return host_.now(); }
  [[nodiscard]] WallTime wall_now() const override { return host_.wall_now(); }
  void sleep_until(Instant until) override;
  [[nodiscard]] Random fork_random(std::string_view name) override { return random_.fork(name); }
  void fill_secure_random(MutableBytes into) override { host_.fill_secure_random(into); }
  runtime::FiberId spawn(std::string_view name, runtime::FiberFunction function) override;
  [[nodiscard]] runtime::FiberId current_fiber() const override { return host_.current_fiber(); }
  void yield() override;
  void park() override { (void)park_until(end_of_time); }
  runtime::Wake park_until(Instant deadline) override;
  void unpark(runtime::FiberId fiber) override { host_.unpark(fiber); }
  void cancel(runtime::FiberId fiber) override;

  // Clients have no disk and accept no connections.
  runtime::Result<std::unique_ptr<runtime::File>> open(const std::string& /*path*/, runtime::OpenMode /*mode*/) override {
    return denied;
  }
  runtime::Result<void> create_dir(const std::string& /*path*/) override { return denied; }
  runtime::Result<void> rename(const std::string& /*from*/, const std::string& /*to*/) override { return denied; }
  runtime::Result<void> remove(const std::string& /*path*/) override { return denied; }
  runtime::Result<std::vector<runtime::DirectoryEntry>> list(const std::string& /*path*/) override { return denied; }
  runtime::Result<void> sync_dir(const std::string& /*path*/) override { return denied; }
  runtime::Result<std::unique_ptr<runtime::FileLock>> lock(const std::string& /*path*/) override { return denied; }
  runtime::Result<runtime::DiskSpace> space(const std::string& /*path*/) override { return denied; }
  runtime::Result<std::unique_ptr<runtime::Listener>> listen(const runtime::Endpoint& /*endpoint*/) override { return denied; }
  runtime::Result<std::unique_ptr<runtime::Connection>> connect(const runtime::Endpoint& endpoint, Instant deadline) override;
  std::expected<std::shared_ptr<const runtime::TlsCredentials>, std::string> load_tls(
      const runtime::TlsSettings& settings) override {
    return host_.load_tls(settings);
  }

  void emit(runtime::EventName /*name*/, runtime::EventFields /*fields*/) override {}
  runtime::Metrics& metrics() override { return host_.metrics(); }
  void charge(runtime::Cost /*cost*/, std::uint64_t /*count*/) override {}

 private:
  class ClientConnection;
  class FiberEntry;
  static constexpr std::unexpected<runtime::IoError> denied{runtime::IoError::access_denied};

  // Waits while the client is paused. If it is dead, waits for this fiber's turn to unwind, and throws.
  void hold();
  // Makes a call that may wait, and holds the fiber before and after it.
  template <class Call>
  auto held(const Call& call);
  void unwind();

  runtime::LinuxWorld& host_;
  const ClusterLayout& cluster_;
  std::string source_host_;
  Random random_;
  std::list<runtime::FiberId> fibers_;  // the oldest first
  std::list<runtime::Connection*> connections_;
  runtime::FiberId unwinder_;
  runtime::FiberId next_to_unwind_;
  bool paused_ = false;
  bool dead_ = false;
  bool unwinding_ = false;
};

}  // namespace squall::scenarios
