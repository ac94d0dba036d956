#include "reports/run/delay_lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <ranges>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/base/sort.h"
#include "core/base/text.h"
#include "sim/verdict/impact/impact.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {

std::vector<std::string> delay_lines(const supervisor::RecordedDelays& all, Instant until) {
  using supervisor::RecordedDelay;
  constexpr std::size_t lines_max = 6;
  std::map<std::tuple<std::string_view, std::string_view, bool>, const RecordedDelay*> last;
  for (const RecordedDelay& one : all) {
    if (one.at <= until) last[{one.node, one.thread.name, one.thread.place.empty()}] = &one;
  }
  std::vector<const RecordedDelay*> delays;
  std::ranges::copy(last | std::views::values, std::back_inserter(delays));
  stable_sort_by(delays, [](const RecordedDelay* one) { return std::pair{!one->thread.place.empty(), one->at}; });
  delays.erase(delays.begin(), delays.end() - static_cast<std::ptrdiff_t>(std::min(delays.size(), lines_max)));
  stable_sort_by(delays, [](const RecordedDelay* one) { return one->at; });
  std::vector<std::string> lines;
  lines.reserve(delays.size());
  for (const RecordedDelay* delay : delays) {
    const supervisor::DelayedThread& thread = delay->thread;
    lines.push_back(fmt::format("{} {}: thread \"{}\" for {}{}{}", show_time(delay->at), delay->node, printable(thread.name),
                                show_rounded(thread.length), thread.place.empty() ? "" : " at ", printable(thread.place)));
  }
  return lines;
}

}  // namespace squall::scenarios
