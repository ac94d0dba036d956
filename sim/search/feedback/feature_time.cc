#include "sim/search/feedback/feature_time.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/reached.h"
#include "sim/runner/generator/generator.h"

namespace squall::tools {
namespace {

constexpr std::uint64_t estimated_run_cost = 30'000;

// A probe belongs to the feature that starts its name, or to the one listed for its prefix.
constexpr auto features_by_probe_prefix = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"access", "security"},
    {"broker", "replication"},
    {"cleaner", "compaction"},
    {"controller", "replication"},
    {"ensemble", "zookeeper"},
    {"log", "storage"},
    {"metadata", "quorum"},
    {"mirror", "link"},
    {"object store", "tiered"},
    {"quotas", "security"},
    {"znode", "zookeeper"},
});

bool probe_belongs_to(std::string_view probe, std::string_view feature) {
  return probe.starts_with(feature) || std::ranges::any_of(features_by_probe_prefix, [&](const auto& row) {
           return row.second == feature && probe.starts_with(row.first);
         });
}

}  // namespace

FeatureTime::FeatureTime() {
  for (const std::string_view feature : generator::required_feature_names()) {
    accounts_.push_back({feature});
    for (std::size_t index = 0; index < reached_points().size(); ++index) {
      if (probe_belongs_to(reached_points()[index]->name(), feature))
        accounts_.back().probes.push_back({CoveredItem::Kind::probe, index});
    }
  }
}

std::string_view FeatureTime::next(const CoverageCounts& counts) {
  // The unit of the weights is a hundredth of an unreached probe.
  constexpr std::uint64_t mixed_weight = 4000;
  constexpr std::uint64_t least_weight = 500;
  constexpr std::uint64_t greatest_weight = 1500;  // some probes may be out of reach
  Account& chosen = *std::ranges::min_element(accounts_, {}, [&](const Account& account) {
    std::uint64_t weight = least_weight;
    for (const CoveredItem& probe : account.probes) weight += 100 / (1 + counts.runs_with(probe));
    return (account.cost + estimated_run_cost) / (account.feature == "all" ? mixed_weight : std::min(weight, greatest_weight));
  });
  chosen.cost += estimated_run_cost;
  return chosen.feature;
}

void FeatureTime::ended(std::string_view feature, std::uint64_t cost) {
  Account& account = *std::ranges::find(accounts_, feature, &Account::feature);
  account.cost = account.cost + cost - estimated_run_cost;
}

}  // namespace squall::tools
