// A world with a private copy of some directories of a simulated disk, in which a check can run recovery code.
// It has no fibers, network or events, and its coverage probes do not count, so it does not change the simulation.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/world.h"
#include "sim/world/directory.h"

namespace squall::sim {

// A file is copied when it is first opened, so `source` must not change while this world exists.
class ScratchWorld final : public runtime::World {
 public:
  template <class T>
  using Result = runtime::Result<T>;

  // Without `power_cut`, the copy is the disk after a process crash.
  ScratchWorld(const NameTree& source, std::optional<PowerCut> power_cut, Random random, WallTime wall)
      : source_{source}, power_cut_{power_cut}, random_{random}, wall_{wall} {}

  // Copies the files of the directory `path`, and those of its subdirectory `child`.
  void copy_directory(const std::string& path, std::string_view child = {});
  [[nodiscard]] bool is_power_cut() const { return power_cut_.has_value(); }
  [[nodiscard]] const NameTree& names() const { return names_; }
  // An estimate of the CPU time used so far, in simulation steps.
  [[nodiscard]] std::uint64_t cost() const { return cost_; }

  [[nodiscard]] Instant now() const override { return {}; }
  [[nodiscard]] WallTime wall_now() const override { return wall_; }
  void sleep_until(Instant /*until*/) override {}
  [[nodiscard]] Random fork_random(std::string_view name) override { return random_.fork(name); }
  void fill_secure_random(MutableBytes into) override { random_.fill(into); }

  // Background work never starts.
  runtime::FiberId spawn(std::string_view /*name*/, runtime::FiberFunction /*function*/) override { return {}; }
  [[nodiscard]] runtime::FiberId current_fiber() const override { return {}; }
  void yield() override {}
  void park() override { (void)park_until(end_of_time); }
  runtime::Wake park_until(Instant deadline) override;
  void unpark(runtime::FiberId /*fiber*/) override {}
  void cancel(runtime::FiberId /*fiber*/) override {}

  Result<std::unique_ptr<runtime::File>> open(const std::string& path, runtime::OpenMode mode) override;
  Result<void> create_dir(const std::string& path) override { return names_.create_dir(path); }
  Result<void> rename(const std::string& from, const std::string& to) override { return names_.rename(from, to); }
  Result<void> remove(const std::string& path) override { return names_.remove(path); }
  Result<std::vector<runtime::DirectoryEntry>> list(const std::string& path) override;
  Result<void> sync_dir(const std::string& /*path*/) override { return {}; }
  Result<std::unique_ptr<runtime::FileLock>> lock(const std::string& /*path*/) override {
    return std::make_unique<runtime::FileLock>();
  }
  Result<runtime::DiskSpace> space(const std::string& /*path*/) override { return runtime::DiskSpace{plenty, plenty}; }

  Result<std::unique_ptr<runtime::Listener>> listen(const runtime::Endpoint& /*endpoint*/) override {
    return std::unexpected{runtime::IoError::unreachable};
  }
  Result<std::unique_ptr<runtime::Connection>> connect(const runtime::Endpoint& /*endpoint*/, Instant /*deadline*/) override {
    return std::unexpected{runtime::IoError::unreachable};
  }
  void emit(runtime::EventName /*name*/, runtime::EventFields /*fields*/) override {}
  runtime::Metrics& metrics() override { return metrics_; }
  void charge(runtime::Cost /*cost*/, std::uint64_t /*count*/) override {}

 private:
  static constexpr std::uint64_t plenty = std::uint64_t{1} << 40U;

  void copy_entries(const Inode& directory, const std::string& path, std::string_view child);

  ProbePause probes_;
  const NameTree& source_;
  std::optional<PowerCut> power_cut_;
  Random random_;
  WallTime wall_;
  PageCache cache_{plenty};
  NameTree names_{cache_};
  std::map<std::uint64_t, const Inode*> originals_;  // of the files that are not copied yet, by the id of the copy
  runtime::Metrics metrics_;
  std::uint64_t cost_ = 0;
};

}  // namespace squall::sim
