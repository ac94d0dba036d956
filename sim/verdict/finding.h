// A comparison that failed. It is a violation, or a permitted anomaly if a waiver covers it.
#pragma once

#include <string>
#include <string_view>

#include "core/base/time.h"
#include "sim/verdict/subject.h"

namespace squall::scenarios {

struct Finding {
  std::string_view check;
  std::string what;  // for people; no code reads it
  Instant at;
  std::string_view code{};  // a literal that tells the ways in which one check can fail apart
  StoredSubject subject{};
  std::string cluster{};  // empty for the scenario's first cluster
};

}  // namespace squall::scenarios
