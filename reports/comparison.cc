#include "reports/comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"

namespace squall::reports {
namespace {

using Spread = std::pair<std::string_view, double ComparedPhase::*>;
constexpr std::array spreads{Spread{"median", &ComparedPhase::median_s}, Spread{"99 %", &ComparedPhase::p99_s},
                             Spread{"worst", &ComparedPhase::worst_s}};

std::string show_seconds(double seconds) {
  if (seconds <= 0) return "-";
  return seconds < 1 ? fmt::format("{:.1f} ms", seconds * 1'000) : fmt::format("{:.2f} s", seconds);
}

}  // namespace

ComparedPhase compared_phase(std::string_view name, std::vector<double> seconds) {
  SQUALL_ASSERT(!seconds.empty(), "something was measured");
  std::ranges::sort(seconds);
  const auto percentile = [&](std::size_t percent) { return seconds[(seconds.size() * percent + 99) / 100 - 1]; };
  return {std::string{name}, percentile(50), percentile(99), seconds.back()};
}

std::string comparison_table(std::span<const ComparedPoint> points) {
  std::string text;
  std::string_view fault;
  for (const ComparedPoint& point : points) {
    if (point.fault != fault) {
      fault = point.fault;
      text += fmt::format("{}{:<31}", text.empty() ? "" : "\n", fault);
      for (const ComparedPhase& phase : point.phases) text += fmt::format("{:>12}", phase.name);
      text += '\n';
    }
    const std::array names{fmt::format("{}, {} brokers", point.plane, point.brokers),
                           fmt::format("{} partitions", point.partitions),
                           fmt::format("{} topic{}", point.topics, point.topics == 1 ? "" : "s")};
    for (std::size_t line = 0; line < spreads.size(); ++line) {
      const auto& [spread, member] = spreads[line];
      text += fmt::format("  {:<23}{:<6}", names[line], spread);
      for (const ComparedPhase& phase : point.phases) text += fmt::format("{:>12}", show_seconds(phase.*member));
      text += '\n';
    }
    if (point.false_elections > 0) {
      text += fmt::format("  in {} of {} runs a controller was replaced that lived\n", point.false_elections, point.runs);
    }
  }
  return text;
}

std::string comparison_csv(std::span<const ComparedPoint> points) {
  std::string text = "plane,fault,brokers,partitions,topics,runs,false_elections,phase,median_s,p99_s,worst_s\n";
  for (const ComparedPoint& point : points) {
    for (const ComparedPhase& phase : point.phases) {
      text += fmt::format("{},{},{},{},{},{},{},{},{:.6f},{:.6f},{:.6f}\n", point.plane, point.fault, point.brokers,
                          point.partitions, point.topics, point.runs, point.false_elections, phase.name, phase.median_s,
                          phase.p99_s, phase.worst_s);
    }
  }
  return text;
}

// The page reads what anybody else would.
std::string comparison_page(std::span<const ComparedPoint> points) {
  std::string page = comparison_template;
  constexpr std::string_view mark = "@DATA@";
  const std::size_t at = page.find(mark);
  SQUALL_ASSERT(at != std::string::npos, "the page has a place for its data");
  return page.replace(at, mark.size(), comparison_csv(points));
}

}  // namespace squall::reports
