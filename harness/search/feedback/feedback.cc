#include "harness/search/feedback/feedback.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <string_view>

#include "base/reached.h"

namespace squall::tools {
namespace {

// The line has the steps, and then pairs of a key and a time in nanoseconds, which is -1 for a probe.
constexpr std::string_view coverage_prefix = "#coverage";

template <class Number>
bool take_number(std::string_view& text, Number& number) {
  if (text.empty()) return false;
  const auto [end, error] = std::from_chars(text.data() + 1, text.data() + text.size(), number);
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return error == std::errc{};
}

}  // namespace

std::string CoverageRecorder::line() const {
  std::string text = fmt::format("{} {}", coverage_prefix, steps_);
  std::uint64_t probe = 0;
  for (const ReachedPoint* point : reached_points()) {
    // Once, a few times, or often.
    const std::uint64_t magnitude = std::min<std::uint64_t>(static_cast<std::uint64_t>(std::bit_width(point->times())) / 2, 2);
    if (point->times() > 0) text += fmt::format(" {} -1", probe * 3 + magnitude);
    ++probe;
  }
  for (const auto& [key, at] : states_) text += fmt::format(" {} {}", key, at.count());
  return text + '\n';
}

RunCoverage take_coverage(std::string& output) {
  RunCoverage coverage;
  std::string rest;
  for (std::string_view left = output; !left.empty();) {
    std::string_view line = left.substr(0, std::min(left.find('\n'), left.size() - 1) + 1);
    left.remove_prefix(line.size());
    if (!line.starts_with(coverage_prefix)) {
      rest += line;
      continue;
    }
    line.remove_prefix(coverage_prefix.size());
    if (std::uint64_t steps = 0; take_number(line, steps)) coverage.steps += steps;
    std::uint64_t key = 0;
    for (std::int64_t at = 0; take_number(line, key) && take_number(line, at);) {
      coverage.items.push_back({key, at < 0 ? std::nullopt : std::optional{Duration{at}}});
    }
  }
  output = std::move(rest);
  return coverage;
}

std::vector<CoveredItem> CoverageCounts::add(const RunCoverage& run) {
  std::vector<CoveredItem> first;
  for (const CoveredItem& item : run.items) {
    if (++counts_[item.key] > 1) continue;
    first.push_back(item);
    if (item.at) ++states_;
  }
  return first;
}

}  // namespace squall::tools
