// The failures of repeated samples, summarised as blind spots.
#pragma once

#include <deque>
#include <vector>

#include "tools/doctor/model/observation.h"

namespace squall::doctor {

struct SampleFailure {
  BlindSpot spot;
  bool is_transient = false;  // normal during a leader change, so it counts only in the latest sample
};

class FailureLog {
 public:
  void add_round(TimeMs time_ms, std::vector<SampleFailure> failures);
  void drop_before(TimeMs time_ms);
  // Returns one entry for each thing that was not seen, with the latest reason.
  [[nodiscard]] std::vector<BlindSpot> blind_spots() const;

 private:
  struct Round {
    TimeMs time_ms = 0;
    std::vector<SampleFailure> failures;
  };
  std::deque<Round> rounds_;
};

}  // namespace squall::doctor
