// The servers' memory in the text and the JSON of a run.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <tuple>
#include <utility>

#include "core/base/plural.h"
#include "reports/run/cluster_report.h"
#include "reports/run/json.h"
#include "sim/verdict/impact/impact.h"

namespace squall::scenarios {
namespace {

std::string heap_holders_text(const MemoryUse& use) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> texts;
  for (const HeapShare& one : use.holders | std::views::take(named_max)) {
    if (100 * one.bytes >= use.live_bytes)
      texts.push_back(fmt::format("{} {}%", one.holder, in_proportion(100, one.bytes, use.live_bytes)));
  }
  return fmt::format("{}", fmt::join(texts, ", "));
}

std::string memory_outcome_text(const MemoryUse& use) {
  const std::string_view what = use.exits > 0 ? "ran out of memory" : "had long collections";
  if (use.outcome == MemoryOutcome::recovered)
    return fmt::format("{} {} until {}, and then recovered", use.node, what, show_moment(use.last_harm.value_or(Instant{})));
  if (use.outcome == MemoryOutcome::while_loaded) return fmt::format("{} {} for as long as the load lasted", use.node, what);
  return fmt::format("{} did NOT recover: after the load and the faults had ended, it still {}{}", use.node, what,
                     use.exits > 0 ? ", because each start loads the same state again" : "");
}

}  // namespace

std::vector<ReportRow> memory_rows(const ClusterImpact& cluster) {
  if (cluster.memory.empty()) return {};
  const auto worst = [&](auto figure) -> const MemoryUse& { return *std::ranges::max_element(cluster.memory, {}, figure); };
  std::vector<ReportRow> rows;
  if (const MemoryUse& fullest = worst(&MemoryUse::live_bytes); fullest.heap_bytes > 0) {
    rows.push_back({"peak heap",
                    {fmt::format("{} of {} live on {}: {}", show_size(fullest.live_bytes), show_size(fullest.heap_bytes),
                                 fullest.node, heap_holders_text(fullest))}});
  }
  if (const MemoryUse& slowest = worst(&MemoryUse::paused); slowest.collections > 0) {
    rows.push_back({"GC pauses",
                    {fmt::format("{} in {} on {}, {} of them full; longest {} (estimates)", show_rounded(slowest.paused),
                                 counted(slowest.collections, "collection"), slowest.node, slowest.full_collections,
                                 show_rounded(slowest.longest_pause))}});
  }
  std::vector<std::string> exits;
  for (const MemoryUse& one : cluster.memory) {
    if (one.exits > 0) exits.push_back(fmt::format("{} of {}", counted(one.exits, "exit"), one.node));
  }
  if (!exits.empty()) rows.push_back({"out of memory", {fmt::format("{}", fmt::join(exits, ", "))}});
  const MemoryUse& last = worst([](const MemoryUse& one) { return std::tuple{one.outcome, one.exits, one.last_harm}; });
  if (last.outcome != MemoryOutcome::none) rows.push_back({"memory recovery", {memory_outcome_text(last)}});
  return rows;
}

Json memory_use_json(const MemoryUse& use) {
  constexpr std::array outcomes{"none", "recovered", "while-loaded", "lasting"};
  Json holders = Json::object();
  for (const HeapShare& one : use.holders) holders.add(one.holder, one.bytes);
  const auto of_heap = [&](Json figure) { return use.heap_bytes > 0 ? std::move(figure) : Json{}; };
  return Json::object({{"node", use.node},
                       {"heap_bytes", of_heap(use.heap_bytes)},
                       {"live_bytes", of_heap(use.live_bytes)},
                       {"holders", of_heap(std::move(holders))},
                       {"collections", of_heap(use.collections)},
                       {"full_collections", of_heap(use.full_collections)},
                       {"paused_s", of_heap(seconds_json(use.paused))},
                       {"longest_pause_s", of_heap(seconds_json(use.longest_pause))},
                       {"exits", use.exits},
                       {"outcome", outcomes.at(std::to_underlying(use.outcome))}});
}

}  // namespace squall::scenarios
