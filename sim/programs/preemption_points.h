// The steps of a run at which a long computation was preempted. They depend on the processor's speed, so a replay is given
// them. A step is one run of a thread to its next stop, counted over all programs of a host.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "core/base/time.h"

namespace squall::supervisor {

class PreemptionPoints {
 public:
  PreemptionPoints() = default;
  // `recorded` is the `text()` of the run to repeat. If it is empty, each step has its usual limit.
  explicit PreemptionPoints(const std::string& recorded) {
    std::istringstream numbers{recorded};
    recorded_.assign(std::istream_iterator<std::uint64_t>{numbers}, {});
    std::ranges::sort(recorded_);
  }

  // Returns the CPU time after which the next step is preempted. A replay preempts early, because its processor may be faster.
  // The last step of the computation then does the rest.
  [[nodiscard]] Duration begin_step(Duration usual, Duration longest) {
    constexpr int margin = 6;
    ++step_;
    if (recorded_.empty()) return usual;
    if (!std::ranges::binary_search(recorded_, step_)) return margin * (longest + postponed_);
    postponed_ += usual / 2;
    return usual / 2;
  }

  void note_preemption() {
    text_ += (text_.empty() ? "" : " ") + std::to_string(step_);
    if (!std::ranges::binary_search(recorded_, step_)) recorded_.clear();  // it is another run now
  }

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::vector<std::uint64_t> recorded_;
  std::string text_;
  std::uint64_t step_ = 0;
  Duration postponed_{};
};

}  // namespace squall::supervisor
