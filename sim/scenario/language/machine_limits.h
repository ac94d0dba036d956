// The limits of a server's machine or container, in an operator's terms. A number is 0 unless the scenario sets it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::sim {
struct HardwareProfile;
}

namespace squall::scenarios {

struct MachineLimits {
  static constexpr std::int64_t outside_heap = std::int64_t{256} << 20;  // a JVM's code, stacks and direct buffers
  static constexpr std::int64_t usual_cores = 4;

  std::string instance;  // "none", or one of `instance_type_names`
  std::int64_t heap = 0;
  std::int64_t memory = 0;
  std::int64_t cores = 0;
  std::int64_t cpu_quota = 0;  // in thousandths of a core
  std::int64_t open_files = 0;
  Duration start_time{};

  // Kafka's start script gives 1 GiB.
  [[nodiscard]] std::int64_t heap_or_default() const { return heap > 0 ? heap : std::int64_t{1} << 30; }
  // These two include the instance type.
  [[nodiscard]] std::int64_t machine_memory() const;
  [[nodiscard]] std::optional<std::int64_t> usable_cores() const;
  // The keys that are set, such as "cluster.heap".
  [[nodiscard]] std::vector<std::string> given_keys() const;

  // Sets the cores, the page cache and the instance type's bandwidths.
  void apply_to(sim::HardwareProfile& profile) const;
  // Call it when the profile has all its costs.
  void apply_quota_to(sim::HardwareProfile& profile) const;
};

// The first is "none".
[[nodiscard]] std::vector<std::string_view> instance_type_names();

}  // namespace squall::scenarios
