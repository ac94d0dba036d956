// Pure CPU work that a World may move off the logic thread: checksums, compression, validation, key derivation.
//
//   const auto crc = compute(world, estimated_time(Cost::checksummed_byte, bytes.size()), [&](JobCosts& costs) {
//     costs.charge(Cost::checksummed_byte, bytes.size());
//     return crc32c(bytes);
//   });
//
// A job may run on another thread while other fibers run. It may use the caller's stack and buffers that no other fiber changes
// or frees meanwhile. It must not call the World, hit a coverage probe, count a metric, block or throw.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include "core/base/time.h"
#include "core/runtime/cost.h"
#include "core/runtime/world.h"

namespace squall::runtime {

// The work that a job did. It replaces `World::charge` inside the job.
class JobCosts {
 public:
  void charge(Cost cost, std::uint64_t count);
  // Calls `visit(cost, count)` once for each cost that was charged.
  template <class Visit>
  void for_each(Visit visit) const {
    for (std::size_t index = 0; index < size_; ++index) visit(costs_[index], counts_[index]);
  }

 private:
  static constexpr std::size_t kinds_max = 6;
  std::array<std::uint64_t, kinds_max> counts_{};
  std::array<Cost, kinds_max> costs_{};
  std::uint8_t size_ = 0;
};

class Job {
 public:
  virtual void run(JobCosts& costs) = 0;

 protected:
  ~Job() = default;
};

// Rough CPU time on a current core. It only decides whether a job is worth a thread switch.
[[nodiscard]] constexpr Duration estimated_time(Cost cost, std::uint64_t count) {
  const auto units = static_cast<std::int64_t>(count);
  switch (cost) {
    case Cost::checksummed_byte: return Duration{units / 16};
    case Cost::decompressed_byte: return Duration{units};
    case Cost::compressed_byte: return Duration{units * 4};
    case Cost::record: return Duration{units * 30};
    default: return std::chrono::microseconds{units};
  }
}

// May wait. Returns `work(costs)`; see `World::run_job`.
template <class Work>
auto compute(World& world, Duration estimate, Work work) {
  using Value = std::invoke_result_t<Work&, JobCosts&>;
  struct Call final : Job {
    explicit Call(Work& called) : work{called} {}
    void run(JobCosts& costs) override { value.emplace(work(costs)); }
    Work& work;
    std::optional<Value> value;
  };
  Call call{work};
  world.run_job(call, estimate);
  return std::move(call.value).value();
}

}  // namespace squall::runtime
