// The parts of a generated scenario in which one cluster of server programs goes through many episodes.
#pragma once

#include <cstdint>
#include <vector>

#include "sim/search/generator/draft.h"

namespace squall::generator {

// Call it after the features. The workloads then last as long as the episodes.
void fit_to_episodes(Draft& draft, bool for_kafka, const Choices& choices);
// Returns `base` with the faults of one episode. The faults that the features gave to `base` are in the first, and in some
// others.
[[nodiscard]] Draft sample_episode(const Draft& base, std::int64_t number, std::int64_t restarts, const Choices& choices);
// Gives the faults their episode, names of their own, and an end.
void place_in_episode(std::vector<Table>& faults, std::int64_t number, Duration length);
// In most seeds, keeps the faults of an early episode away from the bugs in docs/reference/bugs-found.md. `choices` are those
// of `fit_to_episodes`.
void postpone_known_kafka_bugs(std::vector<Table>& faults, std::int64_t number, const Choices& choices);

// Sometimes slows down only the threads that load a Kafka broker's state, so that other faults hit the loading.
void add_slow_loading(Draft& draft, const Choices& choices);
// Stops a server at one disk call, between two steps of a change to its files.
[[nodiscard]] Table sample_crash_point(const Draft& draft, const Choices& choices);

// These two are in kafka_limits.cc.
void remove_restarting_actions(Draft& draft);
// Turns the faults that would restart more than `left` servers into pauses.
void limit_restarts_to(std::int64_t left, const Draft& draft, std::vector<Table>& faults);

}  // namespace squall::generator
