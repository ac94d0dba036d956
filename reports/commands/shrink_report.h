// The summary that `squall shrink` prints.
#pragma once

#include <cstddef>
#include <string>

#include "core/base/json.h"
#include "core/base/time.h"
#include "reports/chain/chain.h"
#include "sim/search/shrink/shrink.h"

namespace squall::reports {

struct ShrinkMeasure {
  scenarios::Size size;
  std::size_t faults = 0;    // injected before the check failed
  Duration at{};             // when it failed
  Duration thread_delays{};  // how long `fiber_delay` lasts, in a run with applications
};

struct ShrinkOutcome {
  std::string id;  // of the original run
  ShrinkMeasure before;
  ShrinkMeasure after;
  scenarios::Shrunk shrunk;
  std::string text;        // the shrunk scenario
  scenarios::Chain chain;  // of the shrunk run; without steps if that run crashed
  std::size_t runs = 0;
  Duration wall{};
  Json applications;  // that key of the shrunk run's report, which replaces the chain; or null

  [[nodiscard]] bool smaller() const {
    return after.size.lines < before.size.lines || after.size.nodes < before.size.nodes || after.faults < before.faults ||
           after.size.operations < before.size.operations || after.thread_delays < before.thread_delays;
  }
};

[[nodiscard]] std::string shrink_text(const ShrinkOutcome& outcome);
// `bundle_file` is empty if no bundle was written.
[[nodiscard]] std::string shrink_json(const ShrinkOutcome& outcome, const std::string& bundle_file);

[[nodiscard]] std::string event_chain_text(const scenarios::Chain& chain);
[[nodiscard]] Json event_chain_json(const scenarios::Chain& chain);

}  // namespace squall::reports
