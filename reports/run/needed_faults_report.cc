#include "reports/run/needed_faults_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/cluster_report.h"
#include "reports/run/json.h"
#include "sim/verdict/impact/impact.h"

namespace squall::reports {
namespace {

std::string needed_fault_text(const FailureNeeds::Fault& fault) {
  const scenarios::Firing& first = fault.first;
  std::string text{scenarios::fault_info(fault.kind).name};
  for (const auto& [word, nodes] : {std::pair{"of", &first.node}, {"from", &first.from}, {"to", &first.to}}) {
    if (!nodes->empty()) text += fmt::format(" {} {}", word, fmt::join(*nodes, ", "));
  }
  text += " at " + scenarios::show_moment(Instant{first.at});
  if (first.lasts > Duration{}) text += " for " + scenarios::show_rounded(first.lasts);
  return fault.count > 1 ? fmt::format("{} ({} times)", text, fault.count) : text;
}

std::string needed_faults_list(const std::vector<FailureNeeds::Fault>& faults) {
  constexpr std::size_t described_max = 6;
  std::vector<std::string> texts;
  std::map<std::string_view, std::int64_t> kinds;
  for (const FailureNeeds::Fault& fault : faults) {
    ++kinds[scenarios::fault_info(fault.kind).name];
    if (faults.size() <= described_max) texts.push_back(needed_fault_text(fault));
  }
  if (!texts.empty()) return printable(fmt::format("{}", fmt::join(texts, "; ")));
  for (const auto& [kind, count] : kinds) texts.push_back(fmt::format("{} {}", count, kind));
  return fmt::format("{}: {}", counted(faults.size(), "fault"), fmt::join(texts, ", "));
}

}  // namespace

FailureNeeds measured_needs(const scenarios::Scenario& scenario, const std::vector<scenarios::Firing>& firings, bool needs_each,
                            std::uint64_t seed) {
  FailureNeeds needs{.basis = needs_each || firings.empty() ? FailureNeeds::Basis::measured : FailureNeeds::Basis::upper_bound,
                     .seed = seed};
  for (const scenarios::Firing& firing : firings) {
    const auto same =
        std::ranges::find(needs.faults, firing.fault, [](const FailureNeeds::Fault& one) { return one.first.fault; });
    if (same != needs.faults.end()) {
      ++same->count;
    } else if (firing.fault < scenario.faults.size()) {
      needs.faults.push_back({scenario.faults[firing.fault].kind, scenario.faults[firing.fault].name, firing, 1});
    } else {
      return {};
    }
  }
  return needs;
}

std::string needs_text(const FailureNeeds& needs) {
  using enum FailureNeeds::Basis;
  const std::string faults = needs.faults.empty() ? "no fault" : needed_faults_list(needs.faults);
  switch (needs.basis) {
    case measured: return faults + " (measured)";
    case upper_bound: return fmt::format("at most {} (not each was tested)", faults);
    case similar_run: return fmt::format("not measured; seed {} fails the same check with {}", needs.seed, faults);
    case known_bug: return fmt::format("{} (not measured; from the known bug that it resembles)", needs.trigger);
    case unknown: break;
  }
  return "not measured; `squall shrink` tests which faults it needs";
}

Json needs_json(const FailureNeeds& needs) {
  using enum FailureNeeds::Basis;
  constexpr std::array names{"measured", "upper-bound", "similar-run", "known-bug", "unknown"};
  Json json = Json::object({{"basis", names.at(std::to_underlying(needs.basis))}});
  if (needs.basis == known_bug) json.add("trigger", needs.trigger);
  if (needs.basis == known_bug || needs.basis == unknown) return json;
  const auto fault_json = [](const FailureNeeds::Fault& fault) {
    return Json::object({{"name", fault.name},
                         {"kind", scenarios::fault_info(fault.kind).name},
                         {"at_s", scenarios::seconds_json(fault.first.at)},
                         {"count", fault.count}});
  };
  json.add({{"seed", needs.seed}, {"faults", Json::array(needs.faults, fault_json)}});
  if (!needs.scenario_file.empty()) json.add("file", needs.scenario_file);
  return json;
}

}  // namespace squall::reports
