#include "harness/scenario/language/impact_bounds.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/scenario/language/admin_effect.h"
#include "harness/scenario/language/application_findings.h"
#include "harness/scenario/language/document.h"
#include "harness/scenario/language/scenario.h"

namespace squall::scenarios {
namespace {

// "80%", "500GB", "100MB/s". A number without a unit could be any of them.
std::optional<Value> resource_bound_of(std::string_view text, BoundForm form) {
  if (form == BoundForm::rate_or_share && text.ends_with("B/s")) text.remove_suffix(2);
  if (!text.ends_with('%') && !text.ends_with('B')) return std::nullopt;
  const Unit unit = text.ends_with('%') ? Unit::probability : Unit::bytes;
  const auto quantity = parse_quantity(text, unit);
  return quantity && *quantity > 0 ? std::optional{Value::fixed(*quantity, unit)} : std::nullopt;
}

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
  if (key.form == BoundForm::size_or_share || key.form == BoundForm::rate_or_share) return resource_bound_of(text, key.form);
  const bool takes_count = key.form == BoundForm::count || key.form == BoundForm::time_or_count;
  constexpr std::string_view records = " records";
  const bool says_records = text.ends_with(records);
  if (says_records) text.remove_suffix(records.size());
  if (const auto count = parse_quantity(text, Unit::count); count && takes_count) {
    const std::int64_t excluded = strict ? 1 : 0;
    return *count < excluded ? std::nullopt : std::optional{Value::fixed(*count - excluded, Unit::count)};
  }
  const auto time = parse_quantity(text, Unit::duration);
  const std::int64_t least = key.form == BoundForm::time_or_zero && !strict ? 0 : 1;
  if (!time || key.form == BoundForm::count || says_records || *time < least) return std::nullopt;
  return Value::fixed(*time, Unit::duration);
}

std::string_view impact_bound_form(const ImpactBoundKey& key) {
  if (key.member == &ImpactBounds::producer_ids_max) return "must be a number of producer ids, such as 100000";
  switch (key.form) {
    case BoundForm::count: return R"(must be a number of records, such as 0 or "<= 100")";
    case BoundForm::time: return R"(must be a time above zero, such as "< 5s")";
    case BoundForm::time_or_zero: return R"(must be a time, such as "< 10m" or "0s")";
    case BoundForm::size_or_share: return R"(must be a size such as "< 500GB", or a share of the disk such as "< 80%")";
    case BoundForm::rate_or_share: return R"(must be a rate such as "< 100MB/s", or a share of the capacity such as "< 80%")";
    case BoundForm::time_or_count: break;
  }
  return R"(must be a time such as "< 10s", or a number of records such as 1000)";
}

// What to add to the scenario before the bound measures anything; empty if nothing is missing.
std::string_view missing_for_bound(BoundSubject subject, const Scenario& scenario) {
  using enum WorkloadKind;
  const auto has = [&](WorkloadKind kind) { return std::ranges::count(scenario.workloads, kind, &WorkloadSpec::kind) > 0; };
  const auto unless = [](bool is_there, std::string_view what) { return is_there ? std::string_view{} : what; };
  const auto cuts_over = [](const FaultSpec& one) {
    return one.kind == FaultKind::promote || one.kind == FaultKind::fail_over;
  };
  constexpr std::string_view producer = R"(a [[workload]] with produce = "TOPIC")";
  constexpr std::string_view consumer = R"(a [[workload]] with consume = "TOPIC")";
  const bool has_producer = has(produce) || scenario.clients == Clients::outside;
  const bool has_other_records = has(transactions) || has(table);
  const bool has_only_requests = !has_producer && !has_other_records && !has(consume);
  const bool has_reader = has(consume) || has(table) || std::ranges::any_of(scenario.workloads, [](const WorkloadSpec& one) {
                            return one.kind == transactions && one.readers.least() > 0;
                          });
  const auto has_admin = [&](AdminEffect effect) {
    return std::ranges::any_of(scenario.workloads, [effect](const WorkloadSpec& one) {
      return one.kind == admin && std::ranges::count(one.operations, effect, admin_effect_of) > 0;
    });
  };
  switch (subject) {
    case BoundSubject::produced: return unless(has_producer, producer);
    case BoundSubject::consumed: return has(produce) ? unless(has(consume), consumer) : producer;
    case BoundSubject::writes:
      return unless(has_producer || has_other_records || (has_only_requests && (has(znodes) || has_admin(AdminEffect::change))),
                    producer);
    case BoundSubject::reads: return unless(has_reader || (has_only_requests && has_admin(AdminEffect::query)), consumer);
    case BoundSubject::transactions: return unless(has(transactions), R"(a [[workload]] with transactions = "TOPIC")");
    case BoundSubject::link: return unless(scenario.link.has_value(), "a [link] table");
    case BoundSubject::cutover:
      return scenario.link ? unless(std::ranges::any_of(scenario.faults, cuts_over), "a fail_over or promote step")
                           : "a [link] table";
    case BoundSubject::topics: return unless(!scenario.topics.empty(), "a [[topic]]");
    case BoundSubject::broker_internals: break;
  }
  return unless(scenario.cluster.brokers > 0, "brokers to [cluster]");
}

bool conflicts_with_core(const ImpactBoundKey& key, const Scenario& scenario) {
  if (key.subject == BoundSubject::link || key.subject == BoundSubject::cutover) return false;
  if (key.subject == BoundSubject::writes && scenario.clients == Clients::outside) return false;
  const bool takes_time =
      key.form == BoundForm::time || key.form == BoundForm::time_or_zero || key.form == BoundForm::time_or_count;
  return takes_time && scenario.run.core.greatest() > 0;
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
  ImpactBounds bounds;
  for (const ImpactBoundKey& key : impact_bound_keys) {
    const toml::node* const node = expect.node(key.name);
    if (node == nullptr) continue;
    bounds.*key.member = impact_bound_of(*node, key);
    if (!(bounds.*key.member)) {
      expect.fail(key.name, std::string{impact_bound_form(key)});
    } else if (const std::string_view missing = missing_for_bound(key.subject, scenario); !missing.empty()) {
      expect.fail(key.name, fmt::format("has nothing to measure; add {}, or remove this key", missing));
    } else if (conflicts_with_core(key, scenario)) {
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
