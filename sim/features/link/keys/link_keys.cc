#include "sim/features/link/keys/link_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/destination.h"
#include "sim/scenario/language/fault_rows.h"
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
  if (auto wrong = scenario.link ? unmirrored_topic(scenario, topic) : std::nullopt) return wrong;
  const auto uses_it = [&](const WorkloadSpec& one) { return one.topic == topic || one.input == topic; };
  if (std::ranges::none_of(scenario.workloads, uses_it)) return std::nullopt;
  return fmt::format("a workload uses \"{}\"; declare another [[topic]]{}", topic,
                     scenario.link ? ", which this step writes to" : "");
}

std::optional<std::string> unfit_link_fault(const Scenario& scenario, const FaultSpec& fault) {
  using enum FaultKind;
  if (!scenario.link && fault.kind == add_partitions) return std::nullopt;
  if (fault.kind == recreate_topic && !scenario.applications.empty()) return unfit_step_topic(scenario, fault.step.topic);
  if (fault.kind == recreate_topic && !scenario.link) return "needs an [[application]] or a [link] table; add one";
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

namespace schema {
namespace fault_rows {
namespace {

void read_step_topic(Section& section, StepSpec& step) {
  section.require("topic", "the name of a topic");
  step.topic = section.text("topic").value_or("");
}

void add_link_faults(Faults& faults) {
  faults.add(FaultKind::create_link, "create_link", Harm::none, {operator_step, link_step},
             "an operator creates the cluster link; without this step it exists from the start", {});
  faults.add(FaultKind::pause_link, "pause_link", Harm::none, {operator_step, link_step}, "an operator pauses the cluster link",
             {});
  faults.add(FaultKind::resume_link, "resume_link", Harm::none, {operator_step, link_step},
             "an operator resumes the cluster link", {});
  faults.add(
      FaultKind::promote, "promote", Harm::none, {operator_step, link_step},
      "an operator stops the source's clients, drains and promotes the mirrors, and starts the clients at the destination", {});
  faults.add(FaultKind::fail_over, "fail_over", Harm::none, {operator_step, link_step},
             "an operator makes the mirrors writable at once, and moves the clients to the destination", {});
  faults.add(FaultKind::add_partitions, "add_partitions", Harm::none, {operator_step, link_step},
             "an operator adds partitions to a topic",
             {own_syntax("topic", "the topic; with a [link], a mirrored one that no workload uses"),
              value("count", count(1, 10'000), "1", "number of new partitions"),
              value("records", count(1, 10'000), "5", "with a [link]: records that the step then writes to each partition")},
             read_step_topic);
  faults.add(
      FaultKind::recreate_topic, "recreate_topic", Harm::none, {operator_step, link_step},
      "an operator deletes a topic, and creates it again",
      {own_syntax("topic", "a topic that applications use or a [link] mirrors, and that no simulated workload uses"),
       value("records", count(1, 10'000), "5",
             "with a [link]: records that the step writes to each partition of the old topic; the new one gets twice as many"),
       value("pause", duration(), "2s",
             "with a [link], the time between the first writes and the deletion; otherwise the time without the topic")},
      read_step_topic);
  faults.list_after(FaultKind::lose_file);
  faults.add(FaultKind::lose_region, "lose_region", Harm::unsynced, {},
             "all servers of a link's source cluster lose power, and stay off until the heal", {});
}

}  // namespace
}  // namespace fault_rows

namespace {

void read_link_tables(Section& document, Scenario& scenario) {
  LinkSpec link;
  const bool has_link = read_table(document, "link", keys_of(link));
  if (read_table(document, "destination", keys_of(link.destination)) && !has_link)
    document.fail("destination", std::string{needs_link_table});
  if (read_table(document, "wan", keys_of(link.wan)) && !has_link) document.fail("wan", std::string{needs_link_table});
  if (has_link) scenario.link = std::move(link);
}

void write_link_tables(Table& document, Scenario& scenario) {
  if (!scenario.link) return;
  document.table("link", keys_of(*scenario.link).write());
  write_unless_empty(document, "destination", keys_of(scenario.link->destination));
  write_unless_empty(document, "wan", keys_of(scenario.link->wan));
}

void sample_link_tables(Scenario& scenario, const Random& root) {
  if (!scenario.link) return;
  const Random stream = root.fork("link");
  keys_of(*scenario.link).sample(stream);
  keys_of(scenario.link->destination).sample(stream);
  keys_of(scenario.link->wan).sample(stream);
}

void describe_link_tables(std::vector<KeyTable>& tables) {
  describe_keys<LinkSpec>(tables, keys_of);
  describe_keys<DestinationSpec>(tables, keys_of);
  describe_keys<WanSpec>(tables, keys_of);
}

void check_link_references(const Scenario& scenario, ErrorSink& errors) {
  if (scenario.link) check_link_table(scenario, errors);
  for (const FaultSpec& fault : scenario.faults) check_link_fault(scenario, fault, errors);
  if (scenario.link && !errors.first()) check_step_references(destination_of(scenario), errors);
  if (scenario.swarm && std::ranges::count(scenario.swarm->kinds, FaultKind::lose_region) > 0) {
    errors.report({}, "swarm.faults", "\"lose_region\" can happen only once in a run; write it as a [[fault]]");
  }
}

}  // namespace

constinit const FeatureKeys link_feature_keys{
    .position = TablePosition::after_topics,
    .read_tables = read_link_tables,
    .write_tables = write_link_tables,
    .sample_tables = sample_link_tables,
    .describe_tables = describe_link_tables,
    .add_faults = fault_rows::add_link_faults,
    .stage = ReferenceStage::clusters,
    .check_references = check_link_references,
};

}  // namespace schema
}  // namespace squall::scenarios
