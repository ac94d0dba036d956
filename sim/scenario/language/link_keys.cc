// Parses [link], [destination] and [wan], and rejects faults and selectors that do not fit them.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/destination.h"
#include "sim/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view needs_link_table = "needs a [link] table; add one, which may be empty";

void parse_link_topics(Section& section, std::string_view key, LinkSpec& into) {
  const toml::node* const node = section.node(key);
  if (node == nullptr) return;
  const toml::array* const names = node->as_array();
  if (names == nullptr || names->empty() || !names->is_homogeneous(toml::node_type::string)) {
    return section.fail(key, R"(must list topics, such as ["orders"]; leave it out to mirror all of them)");
  }
  for (const toml::node& name : *names) into.topics.push_back(name.as_string()->get());
}

void parse_link_config(Section& section, LinkSpec& into) {
  constexpr auto own_keys =
      std::to_array<std::string_view>({"bootstrap.servers", "topics", "topics.pattern", "groups.pattern", "security.protocol"});
  KeyPlaces places;
  into.config = parse_config(section, "config", &places);
  for (const auto& [key, place] : places) {
    if (std::ranges::count(own_keys, key) == 0) continue;
    section.errors().report(place, section.path_of("config." + key), "is set by the simulator; remove it");
  }
}

// Why a link cannot mirror the topic; nothing if it does.
std::optional<std::string> unmirrored_topic(const Scenario& scenario, const std::string& topic) {
  if (std::ranges::count(scenario.topics, topic, &TopicSpec::name) == 0) {
    std::vector<std::string_view> names;
    for (const TopicSpec& other : scenario.topics) names.emplace_back(other.name);
    return fmt::format("there is no [[topic]] \"{}\"{}", topic, suggestion(topic, names));
  }
  const std::vector<std::string>& mirrored = scenario.link->topics;
  if (mirrored.empty() || std::ranges::count(mirrored, topic) > 0) return std::nullopt;
  return fmt::format("\"{}\" is not mirrored; add it to `topics` in [link]", topic);
}

std::optional<std::string> missing_destination_node(const Scenario& scenario, const Selector& selector) {
  using enum Selector::Kind;
  if (!scenario.link) return std::string{needs_link_table};
  const DestinationSpec& destination = scenario.link->destination;
  const auto adds_one = [](const FaultSpec& one) { return one.in_destination && one.kind == FaultKind::add_broker; };
  if (selector.kind == broker && selector.number > destination.brokers + std::ranges::count_if(scenario.faults, adds_one)) {
    return fmt::format("there is no {}; raise `brokers` in [destination]", selector.to_string());
  }
  if (selector.kind == controller && selector.number > destination.controller_count()) {
    return fmt::format("there is no {}; raise `controllers` in [destination]", selector.to_string());
  }
  if (selector.kind == rack && selector.number > destination.racks) {
    return fmt::format("there is no {}; raise `racks` in [destination]", selector.to_string());
  }
  if (selector.kind == standby_controller && destination.controller_count() < 2) {
    return "the destination has only one controller; raise `controllers` in [destination]";
  }
  if (!selector.is_replica()) return std::nullopt;
  if (selector.kind != leader && destination.brokers < 2) return "a mirror has no followers; raise `brokers` in [destination]";
  return unmirrored_topic(scenario, selector.topic);
}

// The step writes records that the history of the source's clients does not know.
std::optional<std::string> unfit_step_topic(const Scenario& scenario, const std::string& topic) {
  if (auto wrong = unmirrored_topic(scenario, topic)) return wrong;
  const auto uses_it = [&](const WorkloadSpec& one) { return one.topic == topic || one.input == topic; };
  if (std::ranges::none_of(scenario.workloads, uses_it)) return std::nullopt;
  return fmt::format("a workload uses \"{}\"; declare another [[topic]], which this step writes to", topic);
}

std::optional<std::string> unfit_link_fault(const Scenario& scenario, const FaultSpec& fault) {
  using enum FaultKind;
  if (!scenario.link && fault.kind == add_partitions) return std::nullopt;
  if (!scenario.link) return std::string{needs_link_table};
  if (fault.kind == recreate_topic || fault.kind == add_partitions) return unfit_step_topic(scenario, fault.step.topic);
  if (fault.kind == pause_link || fault.kind == resume_link) return std::nullopt;
  if (fault.every || fault.times || std::ranges::count(scenario.faults, fault.kind, &FaultSpec::kind) > 1) {
    return "can happen only once in a run";
  }
  return std::nullopt;
}

void check_link_fault(const Scenario& scenario, const FaultSpec& fault, ErrorSink& errors) {
  const std::string_view action = fault_info(fault.kind).name;
  const auto fail = [&](Place place, std::string_view key, std::string message) {
    errors.report(place, fmt::format("fault \"{}\".{}", fault.name, key), std::move(message));
  };
  if (is_link_step(fault.kind) || fault.kind == FaultKind::lose_region) {
    if (auto wrong = unfit_link_fault(scenario, fault)) fail(fault.place, action, std::move(*wrong));
  }
  for (const auto& [key, place] : fault.selector_places) {
    const std::optional<Selector>& selector = key == "from" ? fault.from : key == "to" ? fault.to : fault.node;
    if (!selector || !selector->in_destination) continue;
    if (auto wrong = missing_destination_node(scenario, *selector)) fail(place, key, std::move(*wrong));
  }
  if (is_request_fault(fault.kind) && fault.from && fault.to && fault.from->in_destination != fault.to->in_destination) {
    fail(fault.place, action, "needs clients and brokers of one cluster; use destination(...) in both `from` and `to`");
  }
  if (!fault.in_destination) return;
  if (!scenario.link) fail(fault.place, "cluster", std::string{needs_link_table});
  if (fault.kind != FaultKind::add_broker && fault.kind != FaultKind::reassign && fault.kind != FaultKind::alter_config) {
    fail(fault.place, "cluster",
         "applies only to add_broker, reassign and alter_config; other faults take a selector such as destination(any.broker)");
  }
}

void check_link_table(const Scenario& scenario, ErrorSink& errors) {
  const LinkSpec& link = *scenario.link;
  const auto fail = [&](std::string message) { errors.report(link.place, "link", std::move(message)); };
  if (scenario.clients == Clients::outside) fail("cannot be served to outside clients; remove the table");
  if (scenario.topics.empty()) fail("has nothing to mirror; add a [[topic]]");
  for (const std::string& topic : link.topics) {
    if (auto wrong = unmirrored_topic(scenario, topic)) errors.report(link.topics_place, "link.topics", std::move(*wrong));
    if (std::ranges::count(link.topics, topic) == 1) continue;
    errors.report(link.topics_place, "link.topics", fmt::format("lists \"{}\" twice; remove one", topic));
  }
}

}  // namespace

DestinationSpec::DestinationSpec() { schema::keys_of(*this).set_defaults(); }
WanSpec::WanSpec() { schema::keys_of(*this).set_defaults(); }

schema::Keys schema::keys_of(LinkSpec& spec) {
  Keys keys{"link", "[link]: a second cluster mirrors topics and group offsets of the one in [cluster], the source",
            &spec.place};
  keys.add("topics", "", R"(the topics to mirror, such as ["orders"] (default: all declared topics))")
      .keeps_place(spec.topics_place)
      .reads([&](Section& in, KeyName key) { parse_link_topics(in, key, spec); })
      .writes([&](Table& out, KeyName key) { write_list(out, key, spec.topics); });
  keys.add("config", Settings{&spec.config, nullptr}, {}, "", "the link's settings, such as { sync.interval.ms = 200 }")
      .reads([&](Section& in, KeyName) { parse_link_config(in, spec); });
  return keys;
}

schema::Keys schema::keys_of(DestinationSpec& spec) {
  Keys keys{"destination", "[destination]: the second cluster of a [link]. It has the source's hardware and settings"};
  keys.add("brokers", &spec.brokers, count(1, 9), "1", "up to 9, named destination-1 and so on");
  keys.add("controllers", &spec.controllers, count(0, 5), "0",
           "up to 5 dedicated controllers, named destination-controller-1 and so on. With 0, the first broker is the "
           "controller, or the first three of three or more are");
  keys.add("racks", &spec.racks, count(1, 9), "", "number of racks, as in [cluster] (default: none)");
  keys.add("disks", &spec.disks, count(1, 16), "", "log directories per broker, each on its own disk (default: 1)");
  keys.add("config", Settings{&spec.config, &spec.config_places}, {}, "",
           "server.properties settings that differ from those in [cluster]")
      .samples([&](const Random& link, KeyName) { sample_settings(spec.config, link.fork("destination")); });
  keys.validate = [&](Section& in) {
    refuse_own_keys(in, "config", spec.config_places);
    if (spec.racks > spec.brokers) in.fail("racks", fmt::format("must be at most {}, the number of brokers", spec.brokers));
  };
  return keys;
}

schema::Keys schema::keys_of(WanSpec& spec) {
  Keys keys{"wan", "[wan]: the network between the servers of the two clusters of a [link]"};
  keys.add("latency", &spec.latency, duration(0s, 10s), "20ms", "in each direction");
  keys.add("bandwidth", &spec.bandwidth, bytes_per_second(), "0",
           "bytes per second in each direction, shared by all connections. 0: no limit");
  return keys;
}

std::optional<LinkSpec> parse_link(Section& document) {
  LinkSpec link;
  const bool has_link = read_table(document, "link", link);
  if (read_table(document, "destination", link.destination) && !has_link)
    document.fail("destination", std::string{needs_link_table});
  if (read_table(document, "wan", link.wan) && !has_link) document.fail("wan", std::string{needs_link_table});
  return has_link ? std::optional{std::move(link)} : std::nullopt;
}

void check_link_references(const Scenario& scenario, ErrorSink& errors) {
  if (scenario.link) check_link_table(scenario, errors);
  for (const FaultSpec& fault : scenario.faults) check_link_fault(scenario, fault, errors);
  if (scenario.link && !errors.first()) check_step_references(destination_of(scenario), errors);
  if (scenario.swarm && std::ranges::count(scenario.swarm->kinds, FaultKind::lose_region) > 0) {
    errors.report({}, "swarm.faults", "\"lose_region\" can happen only once in a run; write it as a [[fault]]");
  }
}

}  // namespace squall::scenarios
