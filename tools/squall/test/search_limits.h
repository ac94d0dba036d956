// The budgets of `squall test`, and what it has used of them.
#pragma once

#include <chrono>
#include <csignal>
#include <cstddef>

#include "core/base/time.h"
#include "tools/squall/host/cpu_time.h"

namespace squall::tools {

struct SearchLimits {
  std::chrono::steady_clock::time_point deadline{};
  Duration wall{};  // from the start to the deadline
  Duration cpu{};   // 0: no limit
  std::size_t jobs = 1;
  const volatile std::sig_atomic_t* stop = nullptr;

  // The share of `cpu` that is used; 0 without a limit. It is exact only near the limit.
  [[nodiscard]] double cpu_share() const;
  [[nodiscard]] Duration time_left() const { return deadline - std::chrono::steady_clock::now(); }
};

}  // namespace squall::tools
