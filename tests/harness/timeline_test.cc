// What the timeline keeps of a run, and which of it the text report shows.
#include "sim/verdict/timeline.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/runtime/events.h"
#include "reports/run/report.h"

namespace squall::scenarios {
namespace {

using runtime::EventName;
using testing::HasSubstr;
using testing::Not;

class TimelineTest : public testing::Test {
 protected:
  void phase(std::string text) { timeline_.add(next(), EntryKind::phase, std::move(text)); }
  void fault(std::string text) { timeline_.add(next(), EntryKind::fault, std::move(text)); }
  void events(EventName name, std::string_view node, int count = 1) {
    for (int i = 0; i < count; ++i) timeline_.event({.at = next(), .node = 0, .node_name = node, .name = name, .fields = {}});
  }

  // The lines of the timeline in the text report.
  std::vector<std::string> shown(bool verbose = false) const {
    RunResult result;
    result.timeline = timeline_.entries();
    const std::string report = text_report(Scenario{}, result, {.wall_seconds = 0, .verbose = verbose, .command = "squall"});
    const std::size_t begin = report.find('\n', report.find("timeline (")) + 1;
    std::istringstream text{report.substr(begin, report.find("\n\nactivity") + 1 - begin)};
    std::vector<std::string> lines;
    for (std::string line; std::getline(text, line);) lines.push_back(line);
    return lines;
  }

  Timeline timeline_{false};

 private:
  Instant next() { return now_ += std::chrono::milliseconds{1}; }

  Instant now_{};
};

TEST_F(TimelineTest, ShowsEveryEventIfThereIsRoom) {
  events(EventName::node_started, "a");
  phase("begin");
  events(EventName::topic_created, "a", 50);
  const std::vector<std::string> lines = shown();
  EXPECT_EQ(lines.size(), 52U);
  EXPECT_THAT(lines, Not(testing::Contains(HasSubstr("more event"))));
}

TEST_F(TimelineTest, EarlyEventsTakeNoRoomFromLaterFaults) {
  events(EventName::node_started, "early", 1'000);
  phase("begin");
  fault("crash");
  events(EventName::topic_created, "late", 100);
  events(EventName::isr_shrunk, "late");
  events(EventName::node_started, "late");
  const std::vector<std::string> lines = shown();
  EXPECT_LE(lines.size(), 60U);
  const auto crash = std::ranges::find_if(lines, [](const std::string& line) { return line.contains("crash"); });
  ASSERT_NE(crash, lines.end());
  const std::vector<std::string> before{lines.begin(), crash};
  const std::vector<std::string> after{crash, lines.end()};
  ASSERT_GE(before.size(), 2U);
  EXPECT_THAT(before[before.size() - 2], testing::EndsWith(fmt::format("… {} more events", 1'000 - (before.size() - 2))));
  EXPECT_THAT(before.back(), HasSubstr("begin"));
  EXPECT_THAT(after, testing::Contains(HasSubstr("late: isr-shrunk")));
  EXPECT_THAT(after, testing::Contains(HasSubstr("late: node-started")));
  EXPECT_THAT(after.back(), testing::EndsWith(fmt::format("… {} more events", 102 - (after.size() - 2))));
}

TEST_F(TimelineTest, EveryFaultShowsItsWeightiestEventsHoweverManyThereAre) {
  constexpr int faults = 100;
  for (int i = 0; i < faults; ++i) {
    fault("crash");
    events(EventName::topic_created, "a", 5);
    events(EventName::isr_shrunk, "a");
    events(EventName::node_started, "a");
  }
  const std::vector<std::string> lines = shown();
  ASSERT_EQ(lines.size(), 4U * faults);
  for (std::size_t at = 0; at < lines.size(); at += 4) {
    EXPECT_THAT(lines[at], HasSubstr("crash"));
    EXPECT_THAT(lines[at + 1], HasSubstr("isr-shrunk"));
    EXPECT_THAT(lines[at + 2], HasSubstr("node-started"));
    EXPECT_THAT(lines[at + 3], HasSubstr("… 5 more events"));
  }
}

TEST_F(TimelineTest, VerboseShowsAllThatIsKeptAndCountsTheRest) {
  events(EventName::node_started, "a", Timeline::events_kept + 7);
  fault("crash");
  events(EventName::node_started, "b", Timeline::recent_kept + 1);
  const std::vector<std::string> lines = shown(true);
  ASSERT_EQ(lines.size(), Timeline::events_kept + Timeline::recent_kept + 3);
  EXPECT_THAT(lines[Timeline::events_kept], HasSubstr("… 7 more events"));
  EXPECT_THAT(lines[Timeline::events_kept + 2], HasSubstr("b: node-started"));
  EXPECT_THAT(lines.back(), testing::EndsWith("… 1 more event"));
}

}  // namespace
}  // namespace squall::scenarios
