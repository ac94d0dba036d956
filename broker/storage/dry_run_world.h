// A world in which code can open and recover log directories without changing them. Time and fibers are those of the real
// world. Files are a DryRunDisk. There is no network, and metrics and events are discarded.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "broker/storage/dry_run_disk.h"
#include "core/runtime/world.h"

namespace squall::broker {

// If a `shared_ptr` owns it, its fibers keep it alive: those of a killed simulated node are unwound in any order.
class DryRunWorld final : public runtime::World, public std::enable_shared_from_this<DryRunWorld> {
 public:
  // Whether the events that report storage faults reach the real world.
  enum class Faults : std::uint8_t { silent, logged };

  DryRunWorld(runtime::World& real, Faults faults) : real_{real}, faults_{faults}, disk_{real} {}

  // May wait. Cancels the fibers that were spawned here and waits for them. Call it before this world is destroyed.
  void end_fibers();

  [[nodiscard]] Instant now() const override { return real_.now(); }
  [[nodiscard]] WallTime wall_now() const override { return real_.wall_now(); }
  void sleep_until(Instant until) override { real_.sleep_until(until); }
  [[nodiscard]] Random fork_random(std::string_view name) override { return real_.fork_random(name); }
  void fill_secure_random(MutableBytes into) override { real_.fill_secure_random(into); }

  runtime::FiberId spawn(std::string_view name, runtime::FiberFunction function) override;
  [[nodiscard]] runtime::FiberId current_fiber() const override { return real_.current_fiber(); }
  void yield() override { real_.yield(); }
  void park() override { real_.park(); }
  runtime::Wake park_until(Instant deadline) override { return real_.park_until(deadline); }
  void unpark(runtime::FiberId fiber) override { real_.unpark(fiber); }
  void cancel(runtime::FiberId fiber) override { real_.cancel(fiber); }

  runtime::Result<std::unique_ptr<runtime::File>> open(const std::string& path, runtime::OpenMode mode) override {
    return disk_.open(path, mode);
  }
  runtime::Result<void> create_dir(const std::string& path) override { return disk_.create_dir(path); }
  runtime::Result<void> rename(const std::string& from, const std::string& to) override { return disk_.rename(from, to); }
  runtime::Result<void> remove(const std::string& path) override { return disk_.remove(path); }
  runtime::Result<std::vector<runtime::DirectoryEntry>> list(const std::string& path) override { return disk_.list(path); }
  runtime::Result<void> sync_dir(const std::string& /*path*/) override { return {}; }
  // Takes the real lock if its file exists, so that a directory in use is reported and not read.
  runtime::Result<std::unique_ptr<runtime::FileLock>> lock(const std::string& path) override;
  runtime::Result<runtime::DiskSpace> space(const std::string& path) override;

  runtime::Result<std::unique_ptr<runtime::Listener>> listen(const runtime::Endpoint& /*endpoint*/) override {
    return std::unexpected(runtime::IoError::unreachable);
  }
  runtime::Result<std::unique_ptr<runtime::Connection>> connect(const runtime::Endpoint& /*endpoint*/,
                                                                Instant /*deadline*/) override {
    return std::unexpected(runtime::IoError::unreachable);
  }

  void emit(runtime::EventName name, runtime::EventFields fields) override;
  runtime::Metrics& metrics() override { return metrics_; }
  void charge(runtime::Cost cost, std::uint64_t count) override { real_.charge(cost, count); }

 private:
  runtime::World& real_;
  Faults faults_;
  DryRunDisk disk_;
  runtime::Metrics metrics_;
  std::vector<runtime::FiberId> fibers_;
  std::shared_ptr<bool> fiber_token_ = std::make_shared<bool>();  // each fiber holds a copy until it is destroyed
};

}  // namespace squall::broker
