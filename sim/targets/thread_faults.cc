#include "sim/targets/thread_faults.h"

#include <fmt/format.h>

#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace squall::scenarios {

AppliedFault inject_thread_fault(const FaultSpec& spec, Random& random, const std::string& node, FaultId id,
                                 supervisor::ThreadFaults& faults,
                                 std::function<void(const supervisor::DelayedThread&)> on_effect) {
  SQUALL_ASSERT(is_thread_fault(spec.kind), "other faults do not act on threads");
  const Duration lasts = spec.value("for").draw_duration(random);
  supervisor::ThreadFault& fault = faults[id] = {.seed = random.next(), .on_effect = std::move(on_effect)};
  fault.threads = spec.value("threads").draw_word(random);
  const std::string subject = fault.threads == "*" ? node : fmt::format("{} (threads {})", node, printable(fault.threads));
  std::string effect;
  if (spec.kind == FaultKind::slow_cpu) {
    const std::int64_t factor = spec.value("factor").draw(random);
    fault.slowdown_percent = factor * 100 / factor_one;
    effect = show_quantity(factor, Unit::factor) + " slower";
  } else {
    fault.delays_per_million = static_cast<std::uint32_t>(sample_count(spec, "rate", random));
    fault.delay_max = spec.value("max").draw_duration(random);
    effect = fmt::format("has some threads delayed by up to {} at {} of their calls", show(fault.delay_max),
                         show_quantity(fault.delays_per_million, Unit::probability));
  }
  return {.lasts = lasts,
          .id = id,
          .description = fmt::format("{} {} for {}", subject, effect, show(lasts)),
          .undo = [&faults, id] { faults.erase(id); }};
}

}  // namespace squall::scenarios
