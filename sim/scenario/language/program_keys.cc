#include "sim/scenario/language/program_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "sim/scenario/language/document.h"

namespace squall::scenarios {
namespace {

// Empty if the key is absent or wrong.
std::string parse_server_program(Section& section, std::string_view key) {
  const std::optional<std::string> text = section.text(key);
  if (!text) return {};
  const auto has_path = [&](std::string_view kind) { return text->starts_with(kind) && text->size() > kind.size(); };
  if (!text->contains('\0') && (*text == "squall" || has_path("squall:") || has_path("kafka:"))) return *text;
  section.fail(key, R"(must be "kafka:PATH", "squall" or "squall:PATH")");
  return {};
}

void parse_program_choice(Section& section, std::string_view key, std::string_view nodes, ClusterSpec& into) {
  std::string program = parse_server_program(section, key);
  if (!program.empty()) into.programs.push_back({std::string{nodes}, std::move(program), place_of(*section.node(key))});
}

// The keys that `cluster.programs` may have.
std::vector<std::string> program_choice_names(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  std::vector<std::string> names;
  const auto add = [&](std::string_view role, std::string_view noun, std::int64_t count) {
    if (count > 0) names.emplace_back(role);
    for (std::int64_t number = 1; number <= count; ++number) names.push_back(fmt::format("{}-{}", noun, number));
  };
  add("brokers", "broker", cluster.brokers + count_own_faults(scenario.faults, FaultKind::add_broker));
  add("controllers", "controller", cluster.dedicated_controllers() ? cluster.controllers : 0);
  add("zookeeper", "zookeeper", cluster.ensemble);
  return names;
}

}  // namespace

void add_program_keys(schema::Keys& keys, ClusterSpec& spec) {
  using schema::KeyName;
  keys.add("program", "",
           R"(the server program that runs in virtual time: "kafka:PATH", "squall" or "squall:PATH". PATH is relative to )"
           "the scenario file, and may use environment variables as ${NAME} (default: the simulated broker)")
      .reads([&](Section& in, KeyName key) { parse_program_choice(in, key, "", spec); })
      .writes([&](Table& out, KeyName key) {
        for (const ProgramChoice& choice : spec.programs) {
          if (choice.nodes.empty()) out.word(key, choice.program);
        }
      });
  keys.add("programs", "",
           R"(exceptions to `program`, such as { broker-2 = "squall" }. A key is a server's name, `brokers`, )"
           "`controllers` (dedicated ones) or `zookeeper`")
      .reads([&](Section& in, KeyName key) {
        const toml::table* table = in.table(key);
        if (table == nullptr) return;
        Section choices{*table, in.path_of(key), in.errors()};
        for (const auto& [nodes, value] : *table) {
          if (nodes.empty()) in.fail(key, "has an empty key; name a server, such as broker-1");
          parse_program_choice(choices, nodes.str(), nodes.str(), spec);
        }
      })
      .writes([&](Table& out, KeyName key) {
        Table choices;
        for (const ProgramChoice& choice : spec.programs) {
          if (!choice.nodes.empty()) choices.word(choice.nodes, choice.program);
        }
        if (!choices.empty()) out.table(key, choices);
      });
  keys.add("release_version", &spec.release_version, schema::any_text(), "",
           R"(the Kafka release whose feature levels server programs are formatted with, such as "3.9" (default: the )"
           "newest that all first programs can run)")
      .keeps_place(spec.release_version_place);
}

void parse_upgrade(Section& section, FaultSpec& into) {
  into.step.program = parse_server_program(section, "program");
  // As a number, 4.10 would be 4.1.
  if (section.text("finalize") && finalized_release(into).empty() && into.value("finalize") != Value::word("none"))
    section.fail("finalize", R"(must be one Kafka release, such as "4.4")");
}

std::string finalized_release(const FaultSpec& fault) {
  if (fault.kind != FaultKind::rolling_restart) return {};
  const Value& release = fault.value("finalize");
  return !release.is_fixed() || release == Value::word("none") ? "" : release.to_string();
}

bool has_servers_named(const Scenario& scenario, std::string_view nodes) {
  return nodes.empty() || std::ranges::count(program_choice_names(scenario), nodes) > 0;
}

void check_program_references(const Scenario& scenario, ErrorSink& errors) {
  const ClusterSpec& cluster = scenario.cluster;
  for (const ProgramChoice& choice : cluster.programs) {
    if (has_servers_named(scenario, choice.nodes)) continue;
    const std::vector<std::string> names = program_choice_names(scenario);
    const std::vector<std::string_view> words{names.begin(), names.end()};
    return errors.report(choice.place, "cluster.programs." + choice.nodes,
                         choice.nodes.starts_with("controller") && !cluster.dedicated_controllers()
                             ? "the cluster has no dedicated controllers; a combined node counts as a broker"
                             : "the cluster has no such server" + suggestion(choice.nodes, words));
  }
  if (cluster.ensemble == 0 || cluster.controllers > 0) return;
  const std::string needs_kraft = "ZooKeeper mode has no feature levels; remove the key, or use `controllers`";
  if (!cluster.release_version.empty()) errors.report(cluster.release_version_place, "cluster.release_version", needs_kraft);
  for (const FaultSpec& fault : scenario.faults) {
    if (finalized_release(fault).empty()) continue;
    errors.report(find_place(fault.step.places, "finalize", fault.place), fmt::format("fault \"{}\".finalize", fault.name),
                  needs_kraft);
  }
}

}  // namespace squall::scenarios
