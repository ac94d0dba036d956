#include "sim/search/shrink/component_shrink.h"

#include <utility>

#include "sim/components/framework/sequence_shrinker.h"
#include "sim/runner/component_scenario.h"

namespace squall::scenarios {

Shrunk shrink_component(Shrunk shrunk, Trials& trials) {
  const std::uint64_t seed = shrunk.failure.seed;
  const auto has_time = [&] { return trials.spent() < 1; };
  const auto still_fails = [&](const components::Sequence& candidate) {
    const Trial trial{with_sequence(shrunk.scenario, candidate), seed, std::nullopt};
    const std::optional<Failure> failure = trials.run({trial}, shrunk.failure, Trials::Wanted::all).front();
    if (failure) shrunk.failure = *failure;
    return failure.has_value();
  };
  const auto smallest = components::shrink_sequence(sequence_of(shrunk.scenario, seed).value(), still_fails, has_time);
  return {with_sequence(std::move(shrunk.scenario), smallest), std::move(shrunk.failure), has_time()};
}

}  // namespace squall::scenarios
