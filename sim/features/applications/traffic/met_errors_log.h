// When the applications have met each kind of error: one of Kafka's error codes, or a word of met_errors.h.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::scenarios {

class MetErrorsLog {
 public:
  // `error` must be a literal.
  void add(std::string_view error, Instant now) {
    constexpr Duration resolution = std::chrono::milliseconds{100};
    std::vector<Instant>& times = times_[error];
    // The last time stays exact.
    if (times.size() > 1 && now - times[times.size() - 2] < resolution) times.pop_back();
    times.push_back(now);
  }

  [[nodiscard]] std::set<std::string> between(Instant from, Instant until) const {
    std::set<std::string> errors;
    for (const auto& [error, times] : times_) {
      const auto first = std::ranges::lower_bound(times, from);
      if (first != times.end() && *first <= until) errors.emplace(error);
    }
    return errors;
  }

 private:
  std::map<std::string_view, std::vector<Instant>> times_;
};

}  // namespace squall::scenarios
