#include "broker/storage/dry_run_world.h"

#include <utility>

#include "core/runtime/events.h"

namespace squall::broker {

void DryRunWorld::end_fibers() {
  while (fiber_token_.use_count() > 1) {
    for (const runtime::FiberId fiber : std::exchange(fibers_, {})) real_.cancel(fiber);
    real_.sleep_until(real_.now() + std::chrono::milliseconds{1});
  }
}

runtime::FiberId DryRunWorld::spawn(std::string_view name, runtime::FiberFunction function) {
  struct Body {
    std::shared_ptr<DryRunWorld> world;
    std::shared_ptr<bool> token;
    runtime::FiberFunction run;  // destroyed first
    void operator()() { run(); }
  };
  fibers_.push_back(real_.spawn(name, Body{weak_from_this().lock(), fiber_token_, std::move(function)}));
  return fibers_.back();
}

runtime::Result<std::unique_ptr<runtime::FileLock>> DryRunWorld::lock(const std::string& path) {
  if (real_.open(path, runtime::OpenMode::read)) return real_.lock(path);
  return std::make_unique<runtime::FileLock>();
}

runtime::Result<runtime::DiskSpace> DryRunWorld::space(const std::string& path) {
  const auto real = real_.space(path);
  if (real || real.error() != runtime::IoError::not_found) return real;
  // The directory exists only in memory.
  constexpr std::uint64_t plenty = std::uint64_t{1} << 40;
  return runtime::DiskSpace{.total_bytes = plenty, .usable_bytes = plenty};
}

void DryRunWorld::emit(runtime::EventName name, runtime::EventFields fields) {
  using runtime::EventName;
  const bool is_fault =
      name == EventName::log_dir_failed || name == EventName::log_quarantined || name == EventName::log_damaged;
  if (is_fault && faults_ == Faults::logged) real_.emit(name, fields);
}

}  // namespace squall::broker
