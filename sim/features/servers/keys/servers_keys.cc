#include "sim/features/servers/keys/servers_keys.h"

#include <fmt/format.h>

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/program_keys.h"

namespace squall::scenarios::schema {
namespace {

void parse_program_choice(Section& section, std::string_view key, std::string_view nodes, ClusterSpec& into) {
  std::string program = parse_server_program(section, key);
  if (!program.empty()) into.programs.push_back({std::string{nodes}, std::move(program), place_of(*section.node(key))});
}

void add_program_keys(Keys& keys, ClusterSpec& spec) {
  keys.add(
          "program", "",
          R"(the server program that runs in virtual time: "kafka:VERSION", "kafka:PATH", "squall" or "squall:PATH". PATH is relative to )"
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
  keys.add("release_version", &spec.release_version, any_text(), "",
           R"(the Kafka release whose feature levels server programs are formatted with, such as "3.9" (default: the )"
           "newest that all first programs can run)")
      .keeps_place(spec.release_version_place);
  keys.add("features", Settings{&spec.features, &spec.features_places}, {}, "",
           "feature levels of server programs that differ from those of `release_version`, such as { group.version = 0 }");
}

// The servers know which features and levels exist.
void check_feature_levels(const ClusterSpec& cluster, ErrorSink& errors) {
  for (const auto& [feature, level] : cluster.features) {
    const auto reject = [&](std::string why) {
      errors.report(find_place(cluster.features_places, feature, {}), "cluster.features." + feature, std::move(why));
    };
    const std::string text = level.to_string();
    if (cluster.ensemble > 0 && cluster.controllers == 0) {
      reject("ZooKeeper mode has no feature levels; remove the key, or use `controllers`");
    } else if (feature == "metadata.version" || feature == "transaction.version" || feature == "kraft.version") {
      reject("has its own key in [cluster]; use `release_version`, `transaction_version` or `voters`");
    } else if (!feature.ends_with(".version") ||
               feature.find_first_not_of("abcdefghijklmnopqrstuvwxyz.") != std::string::npos) {
      reject("is not a feature; write a name such as group.version");
    } else if (text.empty() || text.size() > 4 || text.find_first_not_of("0123456789") != std::string::npos) {
      reject("must be one level, such as 0 or 1");
    }
  }
}

void check_program_references(const Scenario& scenario, ErrorSink& errors) {
  if (errors.first()) return;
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
  check_feature_levels(cluster, errors);
  if (cluster.ensemble == 0 || cluster.controllers > 0) return;
  const std::string needs_kraft = "ZooKeeper mode has no feature levels; remove the key, or use `controllers`";
  if (!cluster.release_version.empty()) errors.report(cluster.release_version_place, "cluster.release_version", needs_kraft);
  for (const FaultSpec& fault : scenario.faults) {
    if (finalized_release(fault).empty()) continue;
    errors.report(find_place(fault.step.places, "finalize", fault.place), fmt::format("fault \"{}\".finalize", fault.name),
                  needs_kraft);
  }
}

}  // namespace

constinit const FeatureKeys servers_feature_keys{
    .cluster_rows = add_program_keys,
    .check_file = check_program_references,
};

}  // namespace squall::scenarios::schema
