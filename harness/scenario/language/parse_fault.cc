#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/reached.h"
#include "harness/scenario/language/client_apis.h"
#include "harness/scenario/language/parse_internal.h"
#include "harness/scenario/language/trigger_words.h"
#include "runtime/events.h"

namespace squall::scenarios {
namespace {

std::vector<std::string_view> event_names() {
  std::vector<std::string_view> names;
  for (const runtime::EventName event : runtime::all_events()) names.push_back(runtime::to_string(event));
  return names;
}

// The index of the key's value among `words`. Empty if the key is absent, or wrong (then reported).
std::optional<std::size_t> parse_trigger_word(Section& section, std::string_view key, std::span<const std::string_view> words) {
  const auto text = section.text(key);
  if (!text) return std::nullopt;
  const auto found = std::ranges::find(words, *text);
  if (found != words.end()) return static_cast<std::size_t>(found - words.begin());
  section.fail(key, fmt::format("unknown value \"{}\"{}", *text, suggestion(*text, words)));
  return std::nullopt;
}

void parse_probe(Section& section, FaultSpec& into) {
  into.subject = section.text("probe").value_or(std::string{any_subject});
  const auto matches = [&](const ReachedPoint* probe) { return std::string_view{probe->name()}.contains(into.subject); };
  if (into.subject == any_subject || std::ranges::any_of(reached_points(), matches)) return;
  section.fail("probe", fmt::format("no coverage probe has \"{}\" in its name; use \"any\", or an area such as \"quorum:\"",
                                    into.subject));
}

// `owner` names what has the `fields`. If it is empty, it is unknown and any field is accepted.
void parse_where(Section& section, std::string_view owner, std::span<const std::string_view> fields, FaultSpec& into) {
  const toml::table* where = section.table("where");
  if (where == nullptr) return;
  for (const auto& [key, node] : *where) {
    const auto report = [&, &key = key, &node = node](std::string message) {
      section.errors().report(place_of(node), section.path_of("where." + std::string{key.str()}), std::move(message));
    };
    if (!owner.empty() && std::ranges::find(fields, key.str()) == fields.end()) {
      report(fmt::format("{} has no such field{}", owner, suggestion(key.str(), fields)));
      continue;
    }
    const auto value = value_of(node, Unit::word);
    if (!value) {
      report(value.error());
      continue;
    }
    const std::string text = value->to_string();
    const bool names_file = into.source == TriggerSource::disk && key.str() == "file";
    if (names_file && std::ranges::find(file_kind_words, text) == file_kind_words.end()) {
      report(fmt::format("unknown kind of file \"{}\"{}", text, suggestion(text, file_kind_words)));
    }
    into.where.emplace_back(std::string{key.str()}, text);
  }
}

void parse_event(Section section, FaultSpec& into) {
  const int sources = (section.has("event") ? 1 : 0) + (section.has("disk") ? 1 : 0) + (section.has("probe") ? 1 : 0);
  if (sources > 1) section.fail("", "has more than one of `event`, `disk` and `probe`; keep one");
  if (sources == 0) section.require("event", "the name of a server event from `squall list events`");
  std::string owner;
  std::vector<std::string_view> fields{"node"};
  if (const auto name = section.text("event")) {
    if (const auto event = runtime::event_named(*name)) {
      into.event = *event;
      owner = "the event " + *name;
      for (const std::string_view field : runtime::fields_of(*event)) fields.push_back(field);
    } else {
      section.fail("event", fmt::format("unknown event \"{}\"{}", *name, suggestion(*name, event_names())));
    }
  }
  if (const auto call = parse_trigger_word(section, "disk", disk_call_words)) {
    into.source = TriggerSource::disk;
    into.subject = disk_call_words[*call];
    owner = "a disk call";
    fields.emplace_back("file");
  }
  if (section.node("probe") != nullptr) {
    into.source = TriggerSource::probe;
    owner = "a probe";
    parse_probe(section, into);
  }
  into.during = static_cast<ProcessPhase>(parse_trigger_word(section, "during", process_phase_words).value_or(0));
  section.read("count", Unit::count, into.event_count, {1, INT64_MAX});
  parse_where(section, owner, fields, into);
  section.finish();
}

void parse_trigger(Section& section, FaultSpec& into) {
  const int triggers = (section.has("at") ? 1 : 0) + (section.has("on") ? 1 : 0) + (section.has("after") ? 1 : 0);
  if (triggers > 1) section.fail("", "has more than one of `at`, `on` and `after`; keep one");
  if (triggers == 0 && !section.has("every")) section.fail("", "has no trigger; add `at`, `on`, `after` or `every`");
  section.read("at", Unit::duration, into.at, {0, INT64_MAX});
  if (const toml::node* at = section.node("at")) into.at_place = place_of(*at);
  if (const toml::table* on = section.table("on")) {
    into.trigger = TriggerKind::on_event;
    parse_event(Section{*on, section.path_of("on"), section.errors()}, into);
  }
  if (const auto after = section.text("after")) {
    into.trigger = TriggerKind::after_fault;
    into.after = *after;
    if (into.after.starts_with("end of ")) {
      into.after.erase(0, 7);
      into.after_end = true;
    }
  }
  section.read("delay", Unit::duration, into.delay, {0, INT64_MAX});
  section.read("every", Unit::duration, into.every, {0, INT64_MAX});
  if (into.every && into.every->greatest() < 1'000'000) section.fail("every", "must be at least 1ms");
  section.read("times", Unit::count, into.times, {0, INT64_MAX});
  section.read("chance", Unit::probability, into.chance);
  into.spare_last_copy = section.flag("spare_last_copy").value_or(false);
}

std::optional<Selector> parse_selector(Section& section, const ParameterInfo& info, const FaultSpec& fault) {
  const auto text = section.text(info.name);
  if (section.has(info.name) && !text) return std::nullopt;
  const auto selector = Selector::parse(text.value_or(std::string{info.fallback}));
  if (!selector) {
    section.fail(info.name, selector.error());
    return std::nullopt;
  }
  if (selector->kind == Selector::Kind::event_node) {  // the trigger counts only nodes that the fault can target
    if (fault.trigger != TriggerKind::on_event) {
      section.fail(info.name, "\"event.node\" needs an `on` trigger; add one, or use a selector such as any.broker");
    } else if (is_operator_step(fault.kind) || is_voter_change(fault.kind)) {
      section.fail(info.name, "an operator cannot target \"event.node\"; use a selector such as any.broker or any.controller");
    }
    return *selector;
  }
  if (info.kind == ParameterKind::broker && !selector->is_server()) {
    section.fail(info.name,
                 fmt::format("\"{}\" may select a client, but this fault targets servers; use a selector such as any.broker",
                             selector->to_string()));
  }
  if (info.kind == ParameterKind::client && !selector->is_client()) {
    section.fail(info.name,
                 fmt::format("\"{}\" may select a server, but this fault targets clients; use a selector such as any.client",
                             selector->to_string()));
  }
  return *selector;
}

Bounds parameter_bounds(const ParameterInfo& info, FaultKind kind) {
  constexpr std::int64_t million = 1'000'000;
  constexpr std::int64_t millisecond = million;
  if (info.name == "by" && !is_request_fault(kind)) return {};
  if (info.name == "nth") return {1, INT64_MAX};
  if (info.name == "ppm") return {1 - million, INT64_MAX};  // a clock never stands still
  if (info.name == "factor") return {factor_one, 10'000 * factor_one};
  if (info.name == "up" || info.name == "down") return {millisecond, INT64_MAX};
  if (info.name == "rounds") return {1, 1'000};
  if (kind == FaultKind::add_partitions && info.name == "count") return {1, 100};
  if (info.name == "records") return {1, 10'000};
  if (info.name == "flips") return {1, million};
  return {0, INT64_MAX};
}

void parse_parameter(Section& section, const ParameterInfo& info, FaultSpec& into) {
  if (info.kind == ParameterKind::step) return;
  if (info.kind == ParameterKind::broker || info.kind == ParameterKind::client || info.kind == ParameterKind::node) {
    auto selector = parse_selector(section, info, into);
    if (const toml::node* node = section.node(info.name)) into.selector_places.emplace_back(info.name, place_of(*node));
    (info.name == "from" ? into.from : info.name == "to" ? into.to : into.node) = std::move(selector);
    return;
  }
  auto words = info.kind == ParameterKind::flag ? std::span<const std::string_view>{truths} : info.words;
  if (info.name == "error") words = injectable_error_names();
  if (info.fallback.empty()) section.require(info.name, info.help);
  auto value = section.value(info.name, info.unit, parameter_bounds(info, into.kind), words);
  if (!value && !info.fallback.empty()) {
    auto fallback = Value::parse(info.fallback, info.unit, words);
    SQUALL_ASSERT(fallback.has_value(), "the defaults in the table of faults are valid");
    value = std::move(*fallback);
  }
  if (value) into.values.emplace_back(info.name, std::move(*value));
}

void parse_action(Section& section, FaultSpec& into) {
  const FaultInfo* chosen = nullptr;
  for (const std::string_view name : fault_names()) {
    if (!section.raw().contains(name)) continue;
    section.know(name);
    if (chosen != nullptr) {
      return section.fail(
          name, fmt::format("this [[fault]] already has the action \"{}\"; write one [[fault]] per action", chosen->name));
    }
    chosen = fault_named(name);
  }
  if (chosen == nullptr) return;  // a misspelt one is reported as an unknown key; none at all below
  into.kind = chosen->kind;
  const toml::table* table = section.table(chosen->name);
  if (table == nullptr) return;
  Section action{*table, section.path_of(chosen->name), section.errors()};
  for (const ParameterInfo& parameter : chosen->parameters) parse_parameter(action, parameter, into);
  if (is_operator_step(into.kind)) parse_step(action, into);
  action.finish();
}

// A key that is neither known nor a fault: say what it may have meant, keys and faults alike.
void finish_fault(Section& section) {
  bool any_action = false;
  for (const std::string_view name : fault_names()) any_action = any_action || section.raw().contains(name);
  for (const std::string_view name : fault_names()) section.know(name);
  bool unknown = false;
  constexpr std::array<std::string_view, 9> others{"name",  "at",    "on",     "after",          "delay",
                                                   "every", "times", "chance", "spare_last_copy"};
  for (const auto& [key, node] : section.raw()) {
    unknown = unknown || (fault_named(key.str()) == nullptr && std::ranges::find(others, key.str()) == others.end());
  }
  section.finish();
  if (!any_action && !unknown) section.fail("", "has no action; add one such as pause = { for = \"2s\" }");
}

}  // namespace

const Value& FaultSpec::value(std::string_view parameter) const {
  const auto found = std::ranges::find(values, parameter, &std::pair<std::string_view, Value>::first);
  SQUALL_ASSERT(found != values.end(), "a fault is asked only for parameters of its kind");
  return found->second;
}

void apply_served_defaults(FaultSpec& fault) {
  if (fault.kind != FaultKind::request_delay || !fault.selector_places.empty()) return;
  const bool between_brokers = std::ranges::any_of(
      fault.values, [](const auto& one) { return one.first == "api" && one.second == Value::word("WriteTxnMarkers"); });
  fault.node.emplace().kind = between_brokers ? Selector::Kind::all_brokers : Selector::Kind::all_clients;
}

FaultSpec parse_fault(Section section) {
  FaultSpec fault;
  fault.place = section.place();
  fault.name = section.text("name").value_or("");
  parse_trigger(section, fault);
  parse_action(section, fault);
  finish_fault(section);
  return fault;
}

SwarmSpec parse_swarm(Section section) {
  SwarmSpec swarm;
  section.require("count", "the number of faults, such as \"uniform(2, 6)\"");
  section.require("between", "the delay before each fault, such as \"exponential(3s)\"");
  section.read("count", Unit::count, swarm.count, {0, 10'000});
  section.read("between", Unit::duration, swarm.between, {0, INT64_MAX});
  section.read("kinds", Unit::count, swarm.kinds_on, {1, INT64_MAX});
  section.read("for", Unit::duration, swarm.lasts, {0, INT64_MAX});
  swarm.spare_last_copy = section.flag("spare_last_copy").value_or(true);
  const toml::node* node = section.node("faults");
  const toml::array* array = node == nullptr ? nullptr : node->as_array();
  if (array == nullptr || array->empty()) {
    section.fail("faults", "must be an array of fault names, such as [\"pause\", \"crash\"]");
  } else {
    for (const toml::node& element : *array) {
      const std::string word = element.is_string() ? element.as_string()->get() : "";
      const FaultInfo* info = fault_named(word);
      if (info == nullptr) {
        section.errors().report(place_of(element), section.path_of("faults"),
                                fmt::format("unknown fault \"{}\"{}", word, suggestion(word, fault_names())));
        break;
      }
      if (is_operator_step(info->kind)) {
        section.errors().report(place_of(element), section.path_of("faults"),
                                fmt::format("\"{}\" is an operator step; write it as a [[fault]]", word));
      }
      const auto needed = std::ranges::find_if(info->parameters, [](const auto& one) { return one.fallback.empty(); });
      if (needed != info->parameters.end()) {
        section.errors().report(
            place_of(element), section.path_of("faults"),
            fmt::format("\"{}\" cannot be used in a swarm, because its `{}` has no default; write it as a [[fault]]", word,
                        needed->name));
      }
      swarm.kinds.push_back(info->kind);
    }
  }
  section.finish();
  return swarm;
}

}  // namespace squall::scenarios
