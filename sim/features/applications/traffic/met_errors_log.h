// When each application has met each kind of error: one of Kafka's error codes, or a word of met_errors.h.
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
  void add(const std::string& application, std::string_view error, Instant now) {
    constexpr Duration resolution = std::chrono::milliseconds{100};
    std::vector<Instant>& times = times_[application][error];
    // The last time stays exact.
    if (times.size() > 1 && now - times[times.size() - 2] < resolution) times.pop_back();
    times.push_back(now);
  }

  [[nodiscard]] std::set<std::string> between(const std::string& application, Instant from, Instant until) const {
    std::set<std::string> errors;
    const auto found = times_.find(application);
    if (found == times_.end()) return errors;
    for (const auto& [error, times] : found->second) {
      const auto first = std::ranges::lower_bound(times, from);
      if (first != times.end() && *first <= until) errors.emplace(error);
    }
    return errors;
  }

 private:
  std::map<std::string, std::map<std::string_view, std::vector<Instant>>> times_;
};

}  // namespace squall::scenarios
