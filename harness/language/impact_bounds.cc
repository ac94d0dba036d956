#include "harness/language/impact_bounds.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/language/application_findings.h"
#include "harness/language/document.h"
#include "harness/language/scenario.h"

namespace squall::scenarios {
namespace {

// 100, "100", "<= 100", "< 100 records", "< 5s".
std::optional<Value> impact_bound_of(const toml::node& node, const ImpactBoundKey& key) {
  const std::string whole = node.is_integer() ? fmt::to_string(node.as_integer()->get()) : node.value_or(std::string{});
  std::string_view text = whole;
  const auto skip = [&](std::string_view prefix) {
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    const bool found = text.starts_with(prefix);
    if (found) text.remove_prefix(prefix.size());
    return found;
  };
  const bool strict = !skip("<=") && !skip("≤") && skip("<");
  constexpr std::string_view records = " records";
  const bool says_records = text.ends_with(records);
  if (says_records) text.remove_suffix(records.size());
  if (const auto count = parse_quantity(text, Unit::count); count && key.takes_count) {
    const std::int64_t excluded = strict ? 1 : 0;
    return *count < excluded ? std::nullopt : std::optional{Value::fixed(*count - excluded, Unit::count)};
  }
  const auto time = parse_quantity(text, Unit::duration);
  if (!time || !key.takes_time || says_records || *time <= 0) return std::nullopt;
  return Value::fixed(*time, Unit::duration);
}

std::string_view impact_bound_form(const ImpactBoundKey& key) {
  if (!key.takes_time) return "must be a number of records, such as 0 or \"<= 100\"";
  if (!key.takes_count) return "must be a time above zero, such as \"< 5s\"";
  return "must be a time such as \"< 10s\", or a number of records such as 1000";
}

std::vector<std::string_view> parse_finding_names(Section& expect, std::string_view key) {
  std::vector<std::string_view> names;
  const toml::node* const node = expect.node(key);
  if (node == nullptr) return names;
  std::vector<std::string_view> known;
  for (const FindingKindInfo& kind : finding_kinds) known.push_back(kind.name);
  if (const toml::array* const list = node->as_array()) {
    for (const toml::node& item : *list) {
      const auto found = std::ranges::find(known, item.value_or(std::string_view{}));
      if (found != known.end()) names.push_back(*found);
    }
    if (names.size() == list->size()) return names;
  }
  expect.fail(key, fmt::format("must be a list of these names: {}", fmt::join(known, ", ")));
  return {};
}

}  // namespace

ImpactBounds parse_impact_bounds(Section& expect, const Scenario& scenario) {
  const auto has = [&](WorkloadKind kind) { return std::ranges::count(scenario.workloads, kind, &WorkloadSpec::kind) > 0; };
  ImpactBounds bounds;
  for (const ImpactBoundKey& key : impact_bound_keys) {
    const toml::node* const node = expect.node(key.name);
    if (node == nullptr) continue;
    bounds.*key.member = impact_bound_of(*node, key);
    if (!(bounds.*key.member)) {
      expect.fail(key.name, std::string{impact_bound_form(key)});
    } else if (key.of_link) {
      const auto moves = [](const FaultSpec& one) {
        return one.kind == FaultKind::promote || one.kind == FaultKind::fail_over;
      };
      if (!scenario.link) expect.fail(key.name, "has nothing to measure; add a [link] table, or remove this key");
      if (!scenario.link || key.member == &ImpactBounds::link_lag_max || std::ranges::any_of(scenario.faults, moves)) continue;
      expect.fail(key.name, "has nothing to measure; add a fail_over or promote step, or remove this key");
    } else if (key.of_transactions) {
      if (has(WorkloadKind::transactions)) continue;
      expect.fail(key.name, "has nothing to measure; add a [[workload]] with transactions = \"TOPIC\", or remove this key");
    } else if (scenario.clients == Clients::outside && !key.needs_consumer) {
      continue;  // measured on the outside producers
    } else if (!has(WorkloadKind::produce) || (key.needs_consumer && !has(WorkloadKind::consume))) {
      expect.fail(key.name, fmt::format("has nothing to measure; add a [[workload]] with {} = \"TOPIC\", or remove this key",
                                        has(WorkloadKind::produce) ? "consume" : "produce"));
    } else if (key.takes_time && scenario.run.core.greatest() > 0) {
      expect.fail(key.name, "would count the server that run.core isolates as an incident; remove one of the two keys");
    }
  }
  bounds.expired_min = expect.integer("expired_min", {0, INT64_MAX}).value_or(0);
  bounds.allow_findings = parse_finding_names(expect, "allow_findings");
  bounds.forbid_findings = parse_finding_names(expect, "forbid_findings");
  for (const std::string_view name : bounds.forbid_findings) {
    if (std::ranges::count(bounds.allow_findings, name) == 0) continue;
    expect.fail("forbid_findings", fmt::format("{} is in allow_findings too; remove it from one of the two lists", name));
  }
  return bounds;
}

}  // namespace squall::scenarios
