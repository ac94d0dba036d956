#include "tools/squall/commands/step_back.h"

#include <fmt/format.h>

#include "harness/targets/sim/run_scenario.h"
#include "runtime/events.h"
#include "tools/squall/commands/trials.h"

namespace squall::tools {
namespace {

constexpr std::chrono::minutes time_to_fail{10};

// How many such events there are in the run before `until`.
std::uint64_t count_events(const scenarios::Scenario& scenario, scenarios::RunOptions options, runtime::EventName event,
                           Duration until) {
  std::uint64_t count = 0;
  options.until = until - Duration{1};  // what fails may be an assert
  options.on_event = [&](const sim::ProductEvent& one) { count += one.name == event ? 1 : 0; };
  (void)scenarios::run_scenario(scenario, options);
  return count;
}

}  // namespace

std::expected<EarlierStop, std::string> step_back(const scenarios::Scenario& scenario, const scenarios::RunOptions& start,
                                                  const std::string& back) {
  const auto event = runtime::event_named(back);
  const auto time = scenarios::parse_quantity(back, scenarios::Unit::duration);
  if (!event && (!time || *time < 0)) {
    return std::unexpected(fmt::format("\"{}\" is neither a time such as 2s nor an event; see `squall list events`", back));
  }
  // In a process of its own: a failed assert ends it.
  ProcessTrials trials{time_to_fail};
  const auto failure = trials.fail(scenario, start.seed, start.branches);
  if (!failure) {
    return std::unexpected(trials.death().empty()
                               ? "the run fails no check, so there is no failure to stop before"
                               : fmt::format("the run {}; stop it before that with --until", trials.death()));
  }
  if (event) {
    const std::uint64_t count = count_events(scenario, start, *event, failure->at);
    if (count == 0) return std::unexpected(fmt::format("no {} event occurs before the run fails", back));
    return EarlierStop{failure->at, event, count};
  }
  if (Duration{*time} >= failure->at) {
    return std::unexpected(fmt::format("the run fails at {}; give a shorter time", scenarios::show_time(Instant{failure->at})));
  }
  return EarlierStop{failure->at - Duration{*time}, std::nullopt, 1};
}

}  // namespace squall::tools
