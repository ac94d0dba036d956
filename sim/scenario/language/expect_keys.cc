// The keys of [expect].
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "sim/scenario/language/admin_effect.h"
#include "sim/scenario/language/application_findings.h"
#include "sim/scenario/language/feature_keys.h"
#include "sim/scenario/language/parse_internal.h"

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
  if (key.member == &ImpactBounds::heap_max) return R"(must be a size such as "< 4GB", or a share of the heap such as "< 70%")";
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
  const auto has_group = [](const WorkloadSpec& one) {
    return (!one.group.empty() && !schema::is_feature_protocol(one.protocol)) || !one.input.empty();
  };
  const auto cuts_over = [](const FaultSpec& one) {
    return one.kind == FaultKind::promote || one.kind == FaultKind::fail_over;
  };
  constexpr std::string_view producer = R"(a [[workload]] with produce = "TOPIC")";
  constexpr std::string_view consumer = R"(a [[workload]] with consume = "TOPIC")";
  const bool has_producer = has(produce) || scenario.has_real_clients();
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
  if (scenario.has_real_clients() && (subject == BoundSubject::consumed || subject == BoundSubject::reads)) return {};
  switch (subject) {
    case BoundSubject::produced: return unless(has_producer, producer);
    case BoundSubject::consumed: return has(produce) ? unless(has(consume), consumer) : producer;
    case BoundSubject::writes:
      return unless(has_producer || has_other_records || (has_only_requests && (has(znodes) || has_admin(AdminEffect::change))),
                    producer);
    case BoundSubject::reads: return unless(has_reader || (has_only_requests && has_admin(AdminEffect::query)), consumer);
    case BoundSubject::groups:
      return unless(scenario.has_real_clients() || std::ranges::any_of(scenario.workloads, has_group),
                    R"(a [[workload]] with group = "NAME")");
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

// "3", "2..5", ">= 2" or "<= 5", into bounds.
bool read_count_bounds(std::string_view text, std::int64_t& least, std::int64_t& most) {
  const auto number = [](std::string_view part) { return parse_quantity(part, Unit::count); };
  const auto skip = [](std::string_view part) { return part.substr(std::min(part.find_first_not_of(' '), part.size())); };
  std::string_view low = text;
  std::string_view high = text;
  if (text.starts_with(">=")) {
    low = skip(text.substr(2));
    high = "";
  } else if (text.starts_with("<=")) {
    low = "";
    high = skip(text.substr(2));
  } else if (const std::size_t dots = text.find(".."); dots != std::string_view::npos) {
    low = text.substr(0, dots);
    high = text.substr(dots + 2);
  }
  const auto first = number(low.empty() ? "0" : low);
  if (!first) return false;
  least = *first;
  if (high.empty()) return true;
  const auto last = number(high);
  if (last) most = *last;
  return last && least <= most;
}

void parse_expected_events(Section section, std::vector<EventExpectation>& into) {
  std::vector<std::string_view> names;
  for (const runtime::EventName event : runtime::all_events()) names.push_back(runtime::to_string(event));
  for (const auto& [key, node] : section.raw()) {
    section.know(key.str());
    const auto event = runtime::event_named(key.str());
    if (!event) {
      section.fail(key.str(), fmt::format("unknown event \"{}\"{}", key.str(), suggestion(key.str(), names)));
      continue;
    }
    EventExpectation expected{.event = *event};
    const std::string text = node.is_string()    ? node.as_string()->get()
                             : node.is_integer() ? fmt::format("{}", node.as_integer()->get())
                                                 : "";
    if (text.empty() || !read_count_bounds(text, expected.least, expected.most)) {
      section.fail(key.str(), "must be a count or a range, such as \">= 2\", \"<= 5\" or \"2..5\"");
    }
    into.push_back(expected);
  }
}

std::string bounds_text(const EventExpectation& expected) {
  if (expected.least == expected.most) return fmt::format("{}", expected.least);
  if (expected.most == INT64_MAX) return fmt::format("\">= {}\"", expected.least);
  return expected.least == 0 ? fmt::format("\"<= {}\"", expected.most)
                             : fmt::format("\"{}..{}\"", expected.least, expected.most);
}

std::vector<std::string> parse_name_list(Section& section, std::string_view key, std::string_view form) {
  std::vector<std::string> list;
  const toml::node* node = section.node(key);
  if (node == nullptr) return list;
  if (const toml::array* array = node->as_array()) {
    for (const toml::node& item : *array) list.push_back(item.value_or(std::string{}));
  }
  if (!node->is_array() || std::ranges::count(list, "") > 0) section.fail(key, fmt::format("must be {}", form));
  return list;
}

std::vector<std::string> parse_probe_names(Section& section, std::string_view key) {
  std::vector<std::string> names = parse_name_list(section, key, "a list of coverage probe names");
  if (names.empty()) return names;
  std::vector<std::string_view> known(all_probes().size());
  std::ranges::transform(all_probes(), known.begin(), &ReachedPoint::name);
  std::ranges::sort(known);
  for (const std::string& name : names) {
    if (name.empty() || std::ranges::count(known, name) > 0) continue;
    const auto longer = std::ranges::find_if(known, [&](std::string_view one) { return one.contains(name); });
    const std::string_view similar = longer != known.end() ? *longer : nearest_word(name, known);
    const std::string advice = similar.empty() ? "`squall run --json` lists the probes under \"reached\""
                                               : fmt::format("did you mean \"{}\"?", similar);
    section.fail(key, fmt::format("\"{}\" is not a coverage probe; {}", name, advice));
    break;
  }
  return names;
}

}  // namespace

void check_impact_bounds(Section expect, const Scenario& scenario) {
  const ImpactBounds& bounds = scenario.expect.impact;
  for (const ImpactBoundKey& key : impact_bound_keys) {
    if (!(bounds.*key.member)) continue;
    if (const std::string_view missing = missing_for_bound(key.subject, scenario); !missing.empty()) {
      expect.fail(key.name, fmt::format("has nothing to measure; add {}, or remove this key", missing));
    } else if (key.member == &ImpactBounds::heap_max && scenario.cluster.limits.heap == 0) {
      expect.fail(key.name, "has nothing to measure; add cluster.heap, or remove this key");
    } else if (conflicts_with_core(key, scenario)) {
      expect.fail(key.name, "would count the server that run.core isolates as an incident; remove one of the two keys");
    }
  }
  for (const std::string_view name : bounds.forbid_findings) {
    if (std::ranges::count(bounds.allow_findings, name) == 0) continue;
    expect.fail("forbid_findings", fmt::format("{} is in allow_findings too; remove it from one of the two lists", name));
  }
}

ExpectSpec::ExpectSpec() { schema::keys_of(*this).set_defaults(); }

namespace schema {
namespace {

constexpr Heading impact_keys{"impact bounds",
                              "[expect]: limits on what clients experience. A breach fails the check with the key's name"};
constexpr Heading recovery_keys{"recovery bounds",
                                R"([expect]: limits on recovery and availability, with times such as "< 10s")"};
constexpr Heading activity_keys{
    "minimum activity",
    "[expect]: a run that misses one of these is inconclusive. The simulator's own probe writes do not count"};

void add_time_bound(Keys& keys, KeyName name, char sign, std::optional<Value>& bound, std::string_view help) {
  keys.add(name, "", help)
      .reads([&bound, sign](Section& in, KeyName key) {
        const toml::node* node = in.node(key);
        if (node == nullptr) return;
        std::string text = node->value_or(std::string{});
        if (text.starts_with(sign)) text.erase(0, 1);
        const auto value = node->is_string() ? Value::parse(text, Unit::duration) : value_of(*node, Unit::duration);
        if (!value) return in.fail(key, value.error());
        if (!value->is_fixed()) return in.fail(key, fmt::format("must be a fixed bound such as \"{} 5s\"", sign));
        bound = *value;
      })
      .writes([&bound, sign](Table& out, KeyName key) {
        if (bound) out.word(key, fmt::format("{} {}", sign, bound->to_string()));
      });
}

void add_impact_bound(Keys& keys, const ImpactBoundKey& row, std::optional<Value>& bound) {
  keys.add(row.name, "", row.help)
      .reads([&](Section& in, KeyName key) {
        if (!in.has(key)) return;
        bound = impact_bound_of(*in.node(key), row);
        if (!bound) in.fail(key, std::string{impact_bound_form(row)});
      })
      .writes([&](Table& out, KeyName key) {
        if (bound) out.word(key, "<= " + bound->to_string());
      });
}

void add_findings(Keys& keys, KeyName name, std::vector<std::string_view>& list, std::string_view help) {
  keys.add(name, "", help)
      .reads([&](Section& in, KeyName key) { list = parse_finding_names(in, key); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, {list.begin(), list.end()}); });
}

}  // namespace

Keys keys_of(ExpectSpec& spec) {
  Keys keys{{impact_keys, recovery_keys, activity_keys}};
  keys.under(recovery_keys);
  add_time_bound(keys, "available_after_heal", '<', spec.available_after_heal,
                 "time until every partition accepts and returns a write (default: run.heal)");
  add_time_bound(keys, "full_isr_after_heal", '<', spec.full_isr_after_heal,
                 "time until all brokers are unfenced and each partition has had a leader and a full ISR (default: "
                 "replica.lag.time.max.ms + broker.session.timeout.ms, or + the ZooKeeper session and one tick)");
  add_time_bound(keys, "groups_settle_after_heal", '<', spec.groups_settle_after_heal,
                 "time until every consumer group is in one generation with all partitions assigned (default: derived from the "
                 "group's timeouts)");
  add_time_bound(keys, "migrated_after_heal", '<', spec.migrated_after_heal,
                 R"(time until the migration or rollback ends; "0s": before the heal (default: 2 minutes))");
  add_time_bound(keys, "produce_latency_max", '<', spec.produce_latency_max, "latency of one batch, in every acks mode");
  add_time_bound(keys, "unavailable_max", '<', spec.unavailable_max, "time between two acknowledgements of a workload");
  add_time_bound(keys, "controller_failover", '<', spec.controller_failover,
                 "time without a running active controller, sampled every 100 ms");
  keys.under(activity_keys);
  add_time_bound(keys, "produce_latency_min", '>', spec.produce_latency_min, R"(longest produce latency, such as "> 2s")");
  add_time_bound(keys, "unavailable_min", '>', spec.unavailable_min, "longest time between two acknowledgements");
  keys.under(impact_keys);
  for (const ImpactBoundKey& row : impact_bound_keys) add_impact_bound(keys, row, spec.impact.*row.member);
  add_findings(keys, "allow_findings", spec.impact.allow_findings,
               R"(findings about real clients that do not fail the run, such as ["retry_duplicates"])");
  add_findings(keys, "forbid_findings", spec.impact.forbid_findings,
               R"(warnings about real clients that fail the run too, such as ["offset_rewind"])");
  keys.under(activity_keys);
  keys.add("requests_min", &spec.impact.requests_min, count(), "1",
           "Kafka requests of real clients; only with applications or `squall serve`");
  keys.add("expired_min", &spec.impact.expired_min, count(), "0", "records that retention removed before they were read");
  keys.under(recovery_keys);
  keys.add("events", "",
           "event counts from workload start to the heal, such as { controller-elected = \">= 2\", isr-shrunk = 0 }; also \"<= "
           "5\" or \"2..5\". Too many fail the run; too few make it inconclusive")
      .reads([&](Section& in, KeyName key) {
        if (const toml::table* table = in.table(key))
          parse_expected_events({*table, in.path_of(key), in.errors()}, spec.events);
      })
      .writes([&](Table& out, KeyName key) {
        Table table;
        for (const EventExpectation& one : spec.events) table.raw(runtime::to_string(one.event), bounds_text(one));
        if (!table.empty()) out.table(key, table);
      });
  keys.under(activity_keys);
  keys.add("acked_min", &spec.acked_min, count(), "1", "records acknowledged, if there is a producer");
  keys.add("read_min", &spec.read_min, count(), "1", "records read, if there is a consumer");
  keys.add("faults_min", &spec.faults_min, count(), "", "faults that had an effect (default: 1 if there are faults)");
  keys.add("committed_min", &spec.committed_min, count(), "1", "transactions committed, if there is such a workload");
  keys.add("uploads_min", &spec.uploads_min, count(), "1", "segments copied to the object store, if there is a [store]");
  keys.add("remote_reads_min", &spec.remote_reads_min, count(), "1",
           "fetches served from the object store, if there is a [store]; the final read counts");
  keys.add("operations_min", &spec.operations_min, count(), "0",
           "successful admin or znode operations; at least 1 if there is such a workload");
  keys.add("enforced", "false",
           "true: faults must not wholly waive any safety check. A list of check names: each must enforce at least one "
           "comparison")
      .reads([&](Section& in, KeyName key) {
        if (in.has(key) && in.node(key)->is_boolean()) {
          spec.enforces_all = in.flag(key).value_or(false);
        } else {
          spec.enforced = parse_name_list(in, key, "true, false, or a list of names from `squall list checks`");
        }
      })
      .writes([&](Table& out, KeyName key) {
        if (spec.enforces_all) out.flag(key, true);
        write_list(out, key, spec.enforced);
      });
  keys.add("waivers", "", "a list of waiver rule ids; each rule must be opened at least once")
      .reads([&](Section& in, KeyName key) { spec.waivers = parse_name_list(in, key, "a list of waiver rule ids"); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.waivers); });
  keys.add("reached", "", "a list of coverage probe names; the run must hit each at least once")
      .reads([&](Section& in, KeyName key) { spec.reached = parse_probe_names(in, key); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.reached); });
  keys.validate = [&](Section& in) { spec.places = key_places(in); };
  return keys;
}

}  // namespace schema
}  // namespace squall::scenarios
