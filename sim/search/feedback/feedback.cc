#include "sim/search/feedback/feedback.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/base/reached.h"

namespace squall::tools {
namespace {

// The line has the steps, and then a word for each item: its kind and number.
constexpr std::string_view coverage_prefix = "#coverage ";

std::string_view take_coverage_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(field.size() + 1, text.size()));
  return field;
}

std::uint64_t take_coverage_number(std::string_view& text, char separator) {
  const std::string_view field = take_coverage_field(text, separator);
  std::uint64_t number = 0;
  std::from_chars(field.data(), field.data() + field.size(), number);
  return number;
}

CoveredItem decode_item(std::string_view word) {
  CoveredItem item{.kind = static_cast<CoveredItem::Kind>(word.front())};
  word.remove_prefix(1);
  item.number = take_coverage_number(word, ' ');
  return item;
}

}  // namespace

std::uint64_t CoveredItem::worth() const {
  switch (kind) {
    case Kind::probe: return 20;
    case Kind::probe_count:
    case Kind::block: return 2;
    case Kind::state: break;
  }
  return 1;
}

void CoverageRecorder::state(const scenarios::ReachedState& state) { states_.insert(state.number); }

std::string CoverageRecorder::line(const std::vector<std::uint64_t>& blocks) const {
  std::string text = fmt::format("{}{}", coverage_prefix, steps_);
  std::uint64_t probe = 0;
  for (const ReachedPoint* point : reached_points()) {
    if (point->times() > 0) text += fmt::format(" p{}", probe);
    if (point->times() > 1) text += fmt::format(" c{}", (probe * 2) + (point->times() < 8 ? 0 : 1));
    ++probe;
  }
  for (const std::uint64_t number : states_) text += fmt::format(" s{}", number);
  for (const std::uint64_t block : blocks) text += " b" + std::to_string(block);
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
    line = take_coverage_field(line, '\n').substr(coverage_prefix.size());
    coverage.steps += take_coverage_number(line, ' ');
    while (line.size() > 1) coverage.items.push_back(decode_item(take_coverage_field(line, ' ')));
  }
  output = std::move(rest);
  return coverage;
}

std::vector<CoveredItem> CoverageCounts::add(const RunCoverage& run) {
  std::vector<CoveredItem> first;
  for (const CoveredItem& item : run.items) {
    if (++counts_[item.key()] > 1) continue;
    first.push_back(item);
    if (item.kind == CoveredItem::Kind::state) ++states_;
  }
  return first;
}

std::uint64_t CoverageCounts::runs_with(const CoveredItem& item) const {
  const auto found = counts_.find(item.key());
  return found == counts_.end() ? 0 : found->second;
}

}  // namespace squall::tools
