// The keys of [[fault]] and [swarm]. The actions and their parameters are the rows of vocabulary.cc and of the features.
#include <fmt/format.h>

#include <algorithm>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/events.h"
#include "sim/scenario/language/api_errors.h"
#include "sim/scenario/language/client_apis.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/trigger_words.h"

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
    const auto report = [&, &field_key = key, &field_node = node](std::string message) {
      section.errors().report(place_of(field_node), section.path_of("where." + std::string{field_key.str()}),
                              std::move(message));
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

void parse_application_trigger(Section& section, FaultSpec& into) {
  using enum TriggerSource;
  for (const TriggerSource source : {request, response, output, write, http}) {
    const std::string_view key = trigger_source_words[static_cast<std::size_t>(source)];
    const auto text = section.text(key);
    if (!text) continue;
    into.source = source;
    into.subject = *text;
    if (source == request || source == response) parse_trigger_word(section, key, client_api_names);
    if (source == http) parse_trigger_word(section, key, http_moment_words);
    if (text->empty()) section.fail(key, R"(is empty; give a text to look for, or "any")");
    if (section.has("during")) section.fail("during", "applies only to servers; remove it");
  }
}

void parse_event(Section section, FaultSpec& into) {
  const auto sources = std::ranges::count_if(trigger_source_words, [&](std::string_view key) { return section.has(key); });
  if (sources > 1)
    section.fail(
        "",
        "has more than one of `event`, `disk`, `probe`, `request`, `response`, `output`, `write`, `http` and `log`; keep one");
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
  if (const auto text = section.text("log")) {
    into.source = TriggerSource::log;
    into.subject = *text;
    owner = "a log line";
    if (text->empty() || text->contains('\n')) section.fail("log", R"(must be a part of one line, or "any")");
  }
  parse_application_trigger(section, into);
  if (observes_applications(into.source)) {
    owner = "an application's activity";
    fields.emplace_back("application");
  }
  if (const auto since = section.fixed("since", schema::duration())) into.since = Duration{since->least()};
  into.during = static_cast<ProcessPhase>(parse_trigger_word(section, "during", process_phase_words).value_or(0));
  into.event_count = section.value("count", schema::count(1)).value_or(into.event_count);
  parse_where(section, owner, fields, into);
  section.finish();
}

std::optional<Selector> parse_selector(Section& section, const ParameterInfo& info, const FaultSpec& fault) {
  const auto text = section.text(info.name);
  if (section.has(info.name) && !text) return std::nullopt;
  const auto selector = Selector::parse(text.value_or(std::string{info.fallback}));
  if (!selector) {
    section.fail(info.name, selector.error());
    return std::nullopt;
  }
  const bool is_replica =
      selector->is_application() || (selector->kind == Selector::Kind::event_node && observes_applications(fault.source));
  if (is_replica && info.name == "node") {
    if (!can_target_application(fault.kind)) {
      section.fail(info.name,
                   "this fault cannot target an application; use crash, restart, pause, wipe, clock_jump, slow_cpu, "
                   "fiber_delay, deploy, scale or a network fault");
    }
    return *selector;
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

void parse_parameter(Section& section, const ParameterInfo& info, FaultSpec& into) {
  if (info.kind == ParameterKind::step) return;
  if (info.kind == ParameterKind::broker || info.kind == ParameterKind::client || info.kind == ParameterKind::node) {
    auto selector = parse_selector(section, info, into);
    if (const toml::node* node = section.node(info.name)) into.selector_places.emplace_back(info.name, place_of(*node));
    (info.name == "from" ? into.from : info.name == "to" ? into.to : into.node) = std::move(selector);
    return;
  }
  if (info.fallback.empty()) section.require(info.name, info.help);
  auto value = section.value(info.name, info.type);
  if (!value && !info.fallback.empty()) value = fallback_of(info);
  if (value) into.values.emplace_back(info.name, std::move(*value));
}

void check_kafka_error(Section& action, const FaultSpec& fault) {
  const auto word = [&](std::string_view key) { return fault.value(key).is_fixed() ? fault.value(key).to_string() : "any"; };
  if (!find_api_errors(word("api"), word("error"), word("effect")).empty()) return;
  action.fail(
      "", fmt::format("`squall list errors` has no row for api {}, error {} and effect {}; choose one, or use request_error",
                      word("api"), word("error"), word("effect")));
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
  if (into.kind == FaultKind::kafka_error) check_kafka_error(action, into);
  action.finish();
}

Table event_trigger_table(const FaultSpec& fault) {
  Table on;
  if (fault.source == TriggerSource::event) {
    on.word("event", runtime::to_string(fault.event));
  } else {
    on.word(trigger_source_words[static_cast<std::size_t>(fault.source)], fault.subject);
  }
  if (fault.during != ProcessPhase::any) on.word("during", process_phase_words[static_cast<std::size_t>(fault.during)]);
  if (fault.event_count != Value::fixed(1, Unit::count)) schema::write_value(on, "count", fault.event_count);
  if (fault.since > Duration{}) schema::write_value(on, "since", Value::fixed(fault.since.count(), Unit::duration));
  Table where;
  for (const auto& [field, text] : fault.where) where.raw(field, schema::toml_value(text));
  return where.empty() ? on : on.table("where", where);
}

void add_episode_key(schema::Keys& keys, FaultSpec& fault, schema::KeyName name, Unit unit, std::string_view help) {
  keys.add(name, "", help)
      .reads([&fault, unit](Section& in, schema::KeyName key) {
        if (!in.has(key)) return;
        const auto value = value_of(*in.node(key), unit);
        if (!value || !value->is_fixed() || value->least() <= 0)
          return in.fail(key,
                         unit == Unit::rate ? R"(must be a rate above 0, such as "2/s")" : "must be a whole number from 1");
        fault.values.emplace_back(key, *value);
      })
      .writes([&fault](Table& out, schema::KeyName key) {
        if (episode_setting(fault, key) > 0) schema::write_value(out, key, fault.value(key));
      });
}

void parse_swarm_faults(Section& section, std::string_view key, SwarmSpec& swarm) {
  const toml::node* node = section.node(key);
  const toml::array* array = node == nullptr ? nullptr : node->as_array();
  if (array == nullptr || array->empty()) {
    return section.fail(key, "must be an array of fault names, such as [\"pause\", \"crash\"]");
  }
  for (const toml::node& element : *array) {
    const std::string word = element.is_string() ? element.as_string()->get() : "";
    const FaultInfo* info = fault_named(word);
    if (info == nullptr) {
      section.errors().report(place_of(element), section.path_of(key),
                              fmt::format("unknown fault \"{}\"{}", word, suggestion(word, fault_names())));
      break;
    }
    if (is_operator_step(info->kind) && !is_application_step(info->kind)) {
      section.errors().report(place_of(element), section.path_of(key),
                              fmt::format("\"{}\" is an operator step; write it as a [[fault]]", word));
    }
    if (info->kind == FaultKind::lose_broker)
      section.errors().report(place_of(element), section.path_of(key), "\"lose_broker\" is permanent; write it as a [[fault]]");
    const auto needed = std::ranges::find_if(
        info->parameters, [](const auto& one) { return one.fallback.empty() && one.kind != ParameterKind::step; });
    if (needed != info->parameters.end()) {
      section.errors().report(
          place_of(element), section.path_of(key),
          fmt::format("\"{}\" cannot be used in a swarm, because its `{}` has no default; write it as a [[fault]]", word,
                      needed->name));
    }
    swarm.kinds.push_back(info->kind);
  }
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

FaultSpec::FaultSpec() { schema::keys_of(*this).set_defaults(); }
SwarmSpec::SwarmSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(FaultSpec& spec) {
  static constexpr std::string_view end_prefix = "end of ";
  Keys keys{"fault", "[[fault]]: a trigger and exactly one action from `squall list faults`", &spec.place};
  keys.add("name", &spec.name, any_text(), "", "used by `after` and in reports");
  keys.add("at", &spec.at, duration(), "", R"(triggers at this time; "launch" is before the applications start)")
      .keeps_place(spec.at_place)
      .reads([&](Section& in, KeyName key) {
        spec.at_launch = in.has(key) && in.node(key)->value_or(std::string{}) == "launch";
        if (!spec.at_launch) spec.at = in.value(key, duration()).value_or(spec.at);
      })
      .writes([&](Table& out, KeyName key) {
        const bool is_implied = spec.every && spec.at == Value::fixed(0, Unit::duration);
        if (spec.trigger == TriggerKind::at_time && !is_implied) write_value(out, key, spec.at);
        if (spec.trigger == TriggerKind::at_time && spec.at_launch) out.word(key, "launch");
      });
  keys.add("on", "",
           "triggers at the Nth matching event, such as { event = \"segment-rolled\", count = 3, where = { partition = "
           "\"orders-0\" } }. `where` takes the fields from `squall list events` and the emitting `node`. `disk` or `probe` in "
           "place of `event` counts disk calls or coverage probes; `during` limits it to \"start-up\" or \"shutdown\". "
           "`request`, `response`, `output` or `write` counts an application's activity, and `log` the log lines of server "
           "programs that contain a text. Counting starts at the time `since`")
      .reads([&](Section& in, KeyName key) {
        const toml::table* on = in.table(key);
        if (on == nullptr) return;
        spec.trigger = TriggerKind::on_event;
        parse_event(Section{*on, in.path_of(key), in.errors()}, spec);
      })
      .writes([&](Table& out, KeyName key) {
        if (spec.trigger == TriggerKind::on_event) out.table(key, event_trigger_table(spec));
      });
  keys.add("after", "", R"(triggers when another fault starts ("NAME") or ends ("end of NAME"))")
      .reads([&](Section& in, KeyName key) {
        const auto text = in.text(key);
        if (!text) return;
        spec.trigger = TriggerKind::after_fault;
        spec.after_end = text->starts_with(end_prefix);
        spec.after = text->substr(spec.after_end ? end_prefix.size() : 0);
      })
      .writes([&](Table& out, KeyName key) {
        if (spec.trigger == TriggerKind::after_fault) out.word(key, std::string{spec.after_end ? end_prefix : ""} + spec.after);
      });
  keys.add("delay", &spec.delay, duration(), "0s", "time from the trigger to the action");
  keys.add("every", &spec.every, duration(), "", "triggers repeatedly, alone or after another trigger");
  keys.add("times", &spec.times, count(), "", "maximum number of injections (default: 1, or unlimited with `every`)");
  keys.add("chance", &spec.chance, probability(), "1", "probability that a run includes the fault");
  keys.add("cluster", "", R"("destination" runs add_broker, reassign or alter_config in the destination of a [link])")
      .reads([&](Section& in, KeyName key) {
        const std::string name = in.text(key).value_or("source");
        spec.in_destination = name == "destination";
        if (!spec.in_destination && name != "source") in.fail(key, R"(must be "source" or "destination")");
      })
      .writes([&](Table& out, KeyName key) {
        if (spec.in_destination) out.word(key, "destination");
      });
  keys.add("spare_last_copy", &spec.spare_last_copy, flag(), "false",
           "a destructive fault skips a server that holds the last good copy of some data");
  add_episode_key(keys, spec, "episode", Unit::count,
                  "the number of its episode, from whose start `at` and `since` count. An episode starts when the applications "
                  "or the cluster have recovered from the one before");
  add_episode_key(keys, spec, "waiting_rate", Unit::rate, "the rate of feeds without an end while its episode only waits");
  keys.validate = [&](Section& in) {
    const int triggers = (in.has("at") ? 1 : 0) + (in.has("on") ? 1 : 0) + (in.has("after") ? 1 : 0);
    if (triggers > 1) in.fail("", "has more than one of `at`, `on` and `after`; keep one");
    if (triggers == 0 && !in.has("every")) in.fail("", "has no trigger; add `at`, `on`, `after` or `every`");
    if (spec.every && spec.every->greatest() < 1'000'000) in.fail("every", "must be at least 1ms");
    if (spec.at_launch && episode_of(spec) > 1) in.fail("episode", R"(must be 1 with at = "launch")");
    if (in.has("waiting_rate") && !in.has("episode")) in.fail("waiting_rate", "needs `episode`");
    parse_action(in, spec);
    for (const std::string_view name : fault_names()) in.know(name);  // as suggestions for an unknown key
  };
  return keys;
}

schema::Keys schema::keys_of(SwarmSpec& spec) {
  Keys keys{"swarm",
            "[swarm]: random faults with their default parameters. In a multi-node cluster they target any.server, and links "
            "from any.node to any.server"};
  keys.add("count", &spec.count, count(0, 10'000), "", "required: number of faults")
      .required("the number of faults, such as \"uniform(2, 6)\"");
  keys.add("between", &spec.between, duration(), "", "required: delay before each fault")
      .required("the delay before each fault, such as \"exponential(3s)\"");
  keys.add("kinds", &spec.kinds_on, count(1), "", "size of the random subset of `faults` that a run uses (default: all)");
  keys.add("for", &spec.lasts, duration(), "", "duration of each fault (default: the action's own)");
  keys.add("spare_last_copy", &spec.spare_last_copy, flag(), "true", "as in [[fault]]");
  keys.add("applications", &spec.application_share, probability(), "50%",
           "share of the faults that target any.application, among those that can");
  keys.add("moments", &spec.moment_share, probability(), "50%",
           "share of these that wait for the application's next commit, fetch or write");
  keys.add("faults", "", R"(required: the fault actions to sample from, such as ["pause", "crash"])")
      .reads([&](Section& in, KeyName key) { parse_swarm_faults(in, key, spec); })
      .writes([&](Table& out, KeyName key) {
        std::vector<std::string> listed;
        for (const FaultKind kind : spec.kinds) listed.emplace_back(fault_info(kind).name);
        out.words(key, listed);
      });
  return keys;
}

FaultSpec parse_fault(Section section) {
  FaultSpec fault;
  const bool has_action =
      std::ranges::any_of(fault_names(), [&](std::string_view name) { return section.raw().contains(name); });
  if (schema::keys_of(fault).read(section) && !has_action)
    section.fail("", "has no action; add one such as pause = { for = \"2s\" }");
  return fault;
}

Table action_table(const FaultSpec& fault) {
  Table action = step_table(fault.step);
  for (const ParameterInfo& parameter : fault_info(fault.kind).parameters) {
    if (parameter.kind == ParameterKind::value) {
      const Value& value = fault.value(parameter.name);
      if (parameter.fallback.empty() || value != fallback_of(parameter)) schema::write_value(action, parameter.name, value);
    } else if (parameter.kind != ParameterKind::step) {
      const auto& selector = parameter.name == "from" ? fault.from : parameter.name == "to" ? fault.to : fault.node;
      if (selector && selector->to_string() != parameter.fallback) action.word(parameter.name, selector->to_string());
    }
  }
  return action;
}

}  // namespace squall::scenarios
