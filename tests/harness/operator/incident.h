// Builds a small scenario, runs it, and keeps the server events for assertions.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "core/runtime/events.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::scenarios {

inline const std::string kraft_mode = "controllers = 1";
inline const std::string zookeeper_mode = "ensemble = 1";

inline std::string fault_at(std::string_view time, std::string_view action) {
  return fmt::format("[[fault]]\nat = '{}'\n{}\n", time, action);
}
inline std::string fault_after(std::string_view name, std::string_view action) {
  return fmt::format("[[fault]]\nafter = 'end of {}'\n{}\n", name, action);
}

struct Incident {
  std::string cluster = kraft_mode;
  std::string topic = "replication = 3";
  std::string producer = "rate = '20/s'";
  std::string consumer{};
  std::string rest{};
  int seconds = 8;
  std::string run{};  // more keys of [run]

  [[nodiscard]] std::expected<Scenario, LanguageError> parse() const {
    return parse_scenario(fmt::format("title = 't'\n[cluster]\nbrokers = 3\nconfig.offsets.topic.num.partitions = 2\n{}\n"
                                      "[[topic]]\nname = 'orders'\n{}\n[[workload]]\nproduce = 'orders'\n{}\n"
                                      "[[workload]]\nconsume = 'orders'\n{}\n{}\n[run]\nduration = '{}s'\n{}",
                                      cluster, topic, producer, consumer, rest, seconds, run),
                          "x.toml", "x");
  }
};

struct Played : RunResult {
  explicit Played(const Incident& incident, Verdict expected = Verdict::held) {
    RunOptions options;
    options.keep_events = true;
    auto result = incident.parse();
    if (!result) throw std::runtime_error{result.error().to_string()};
    auto run = run_scenario(*result, options);
    if (!run) throw std::runtime_error{run.error().to_string()};
    static_cast<RunResult&>(*this) = std::move(*run);
    EXPECT_EQ(verdict, expected) << (findings.empty() ? "" : findings.front().what) << testing::PrintToString(gates);
  }

  // The first timeline entry that contains `text`.
  [[nodiscard]] const TimelineEntry& entry(std::string_view text) const {
    for (const TimelineEntry& one : timeline) {
      if (one.text.contains(text)) return one;
    }
    throw std::runtime_error{fmt::format("the timeline lacks \"{}\"", text)};
  }

  // The nodes that emitted the event about `subject` after the timeline entry `since`.
  [[nodiscard]] std::set<std::string> emitters(runtime::EventName name, std::string_view subject,
                                               std::string_view since) const {
    const Instant from = entry(since).at;
    std::set<std::string> names;
    for (const TracedEvent& event : traced) {
      if (event.name == name && event.at > from && event.text.contains(subject)) names.insert(nodes[event.node]);
    }
    return names;
  }

  // One point per second.
  [[nodiscard]] const std::vector<std::int64_t>& points(std::string_view name) const {
    for (const Series& one : series.all()) {
      if (one.name == name) return one.points;
    }
    throw std::runtime_error{fmt::format("there is no series \"{}\"", name)};
  }
};

}  // namespace squall::scenarios
