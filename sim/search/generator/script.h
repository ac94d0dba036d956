// Scripted scenarios. The rare states of security, tiered storage and links need several steps in order, which independent
// faults seldom form. Most runs with such a focus are therefore small and calm, and play a random sequence of episodes.
#pragma once

#include <initializer_list>
#include <span>
#include <string_view>
#include <utility>

#include "sim/search/generator/draft.h"

namespace squall::generator {

// Whole numbers, "true" and "false" are written without quotes.
using Fields = std::initializer_list<std::pair<std::string_view, std::string_view>>;
Table& set_fields(Table& table, Fields fields);
[[nodiscard]] Table table_of(Fields fields);

// Adds the faults of one episode. Times are percentages of the draft's unit, with a little jitter. A `lasts` of 0 is left out.
// Each function returns the fault's table, which is valid until the next call.
struct Script {
  Draft& draft;
  Choices choices;
  std::string_view name;
  Duration start{};
  std::uint64_t steps = 0;

  Table& at(std::int64_t time, std::string_view action, Table parameters, std::int64_t lasts = 0);
  // `delay` counts from the end of the previous step.
  Table& then(std::int64_t delay, std::string_view action, Table parameters, std::int64_t lasts = 0);
  // Stops, pauses or isolates a server.
  Table& interrupt(std::int64_t time, std::string_view node, std::int64_t lasts);
  // Interrupts the server that emits an event, up to `times` times in the whole run.
  void interrupt_on(std::string_view event, std::int64_t count_max, std::int64_t times);
  [[nodiscard]] bool maybe(std::string_view choice) const { return choices.percent(choice, 50); }
};

struct Episode {
  std::string_view name;
  std::int64_t weight;  // 0 if it does not apply
  std::int64_t length;  // until the next episode starts, in percent of the unit
  void (*play)(Script& script);
};

[[nodiscard]] inline bool has_episodes(std::string_view required) {
  return required == "security" || required == "tiered" || required == "link";
}
[[nodiscard]] inline bool is_scripted(const Draft& draft) {
  return has_episodes(draft.required) && draft.calm && !draft.only_stops;
}

// Fills the time between `from` and `until`. No episode is played twice.
void play_episodes(Draft& draft, std::span<const Episode> episodes, Duration from, Duration until, const Choices& choices);
// Keeps a workload that a fault names.
void remove_workload(Draft& draft, const std::string& name);
// Removes the work that a scripted scenario does not need.
void trim_scripted(Draft& draft, const Choices& choices);

}  // namespace squall::generator
