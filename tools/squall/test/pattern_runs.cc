#include "tools/squall/test/pattern_runs.h"

#include <algorithm>
#include <set>
#include <vector>

#include "reports/database/reader.h"
#include "sim/scenario/language/application_findings.h"
#include "sim/search/aimed/pattern_goals.h"
#include "tools/squall/test/fault_search.h"

namespace squall::tools {
namespace {

// Kafka itself drops the records, and a consumer's position may then lie beyond the end of the new topic.
void check_only_recovery(scenarios::Scenario& scenario) {
  using enum scenarios::FindingKind;
  scenario.outcomes.clear();
  for (scenarios::ApplicationSpec& application : scenario.applications) application.check.clear();
  scenarios::ImpactBounds& bounds = scenario.expect.impact;
  for (const scenarios::FindingKind kind : {records_skipped, commit_past_fetched, writes_abandoned, records_resent}) {
    std::erase(bounds.forbid_findings, info_of(kind).name);
    if (std::ranges::count(bounds.allow_findings, info_of(kind).name) == 0) bounds.allow_findings.push_back(info_of(kind).name);
  }
}

bool met_a_goal(const std::string& pattern, const std::vector<const scenarios::FaultSpec*>& faults, JsonView errors_met) {
  const std::vector<std::string_view> goals = scenarios::goals_of(pattern);
  const auto is_goal = [&](JsonView error) { return std::ranges::count(goals, error.string()) > 0; };
  return goals.empty() || std::ranges::any_of(faults, [&](const scenarios::FaultSpec* fault) {
           return std::ranges::any_of(errors_met[fault->name].elements(), is_goal);
         });
}

}  // namespace

void apply_needs(const scenarios::RunNeeds& needs, scenarios::Scenario& scenario) {
  if (needs.token_lifetime > Duration{} && scenario.security) scenario.security->token_lifetime = needs.token_lifetime;
  if (!needs.deletes_records) return;
  check_only_recovery(scenario);
  // Otherwise the program's next request would create the topic again, before the operator does.
  constexpr std::string_view auto_create = "auto.create.topics.enable";
  if (std::ranges::none_of(scenario.cluster.config, [&](const auto& one) { return one.first == auto_create; }))
    scenario.cluster.config.emplace_back(auto_create, scenarios::Value::word("false"));
}

// A pattern needs an effect of its first fault or, if that only adds latency, of its second. Any fault of that kind will do.
bool was_tested(const std::string& pattern, const std::string& application, const scenarios::Scenario& scenario, JsonView run) {
  std::set<std::string> idle;
  for (const JsonView fault : run["applications"]["idle_faults"].elements()) idle.insert(reports::text_of(fault, "name"));
  std::vector<const scenarios::FaultSpec*> faults;
  for (const scenarios::FaultSpec& fault : scenario.faults) {
    if (pattern_of(fault) == pattern && !fault.name.ends_with(scenarios::setup_fault_suffix)) faults.push_back(&fault);
  }
  if (faults.empty()) return pattern == "backlog";
  const scenarios::FaultKind kind = faults[faults.size() > 1 && faults[0]->kind == scenarios::FaultKind::latency ? 1 : 0]->kind;
  return std::ranges::any_of(faults, [&](const auto* one) { return one->kind == kind && !idle.contains(one->name); }) &&
         met_a_goal(pattern, faults, run["applications"]["errors_met"][application]);
}

}  // namespace squall::tools
