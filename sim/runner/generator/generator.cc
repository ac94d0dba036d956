#include "sim/runner/generator/generator.h"

#include <algorithm>
#include <array>

#include "sim/features/api/generator/api_generator.h"
#include "sim/features/compaction/generator/compaction_generator.h"
#include "sim/features/groups/generator/groups_generator.h"
#include "sim/features/link/generator/link_generator.h"
#include "sim/features/quorum/generator/quorum_generator.h"
#include "sim/features/records/generator/records_generator.h"
#include "sim/features/replication/generator/replication_generator.h"
#include "sim/features/security/generator/security_generator.h"
#include "sim/features/storage/generator/storage_generator.h"
#include "sim/features/tiered/generator/tiered_generator.h"
#include "sim/features/transactions/generator/transactions_generator.h"
#include "sim/features/zookeeper/generator/zookeeper_generator.h"
#include "sim/runner/generator/shared_parts.h"
#include "sim/scenario/language/feature_row.h"
#include "sim/search/generator/faults.h"
#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

struct Feature {
  std::string_view name;  // its decisions are below this path
  void (*add)(Draft& draft, const Choices& choices);
};

// A feature may read what those before it have added.
constexpr auto listed_features = std::to_array<Feature>({
    {"topology", add_topology},
    {"restart comparison", [](Draft& draft, const Choices&) { draft.expect.words("enforced", {"restart_matches"}); }},
    {"quorum", add_quorum},
    {"ensemble", add_ensemble},
    {"migration", add_migration},
    {"brokers", add_broker_settings},
    {"topics", add_topics},
    {"replication", add_replication},
    {"producers", add_producers},
    {"consumers", add_consumers},
    {"groups", add_groups},
    {"admin", add_admin_clients},
    {"znodes", add_znode_clients},
    {"compaction", add_compaction},
    {"transactions", add_transactions},
    {"stale replica", add_stale_replica},
    {"tiered", add_tiered_storage},
    {"patterns", add_fault_patterns},
    {"disk patterns", add_disk_patterns},
    {"stale epochs", add_stale_epoch_patterns},
    {"held messages", add_held_messages},
    {"storage faults", add_storage_faults},
    {"dense load", add_dense_load},
    {"operator", add_operator_steps},
    {"API", add_api_clients},
    {"security", add_security},
    {"link", add_link},
    {"trimming", trim_scripted},
    {"client options", add_client_options},
    {"settings", add_free_settings},
    {"large", add_large_load},
    {"existing data", add_existing_data},
});

std::span<const Feature> all_features() {
  static const std::vector<Feature> features = [] {
    std::vector<Feature> all{listed_features.begin(), listed_features.end()};
    for (const scenarios::FeatureRow* row : scenarios::feature_rows()) {
      if (row->generate != nullptr) all.push_back({row->name, row->generate});
    }
    return all;
  }();
  return features;
}

// By the value of Mode.
constexpr auto mode_names = std::to_array<std::string_view>(
    {"fuzz:single_node", "fuzz:kraft", "fuzz:zookeeper_mode", "fuzz:migration", "fuzz:ensemble"});
// By the value of Focus.
constexpr auto focus_names = std::to_array<std::string_view>(
    {"storage", "replication", "metadata", "consumer groups", "znodes", "compaction", "transactions"});

}  // namespace

std::span<const std::string_view> required_feature_names() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> all{"all",      "storage", "compaction", "transactions", "tiered",    "link",
                                      "security", "groups",  "quorum",     "replication",  "zookeeper", "large"};
    for (const Feature& feature : all_features().subspan(listed_features.size())) all.push_back(feature.name);
    return all;
  }();
  return names;
}

GeneratedScenario generate(const Recipe& recipe) {
  const Choices choices{recipe};
  Draft draft;
  // A second cluster doubles the cost of a run, so few have one.
  draft.required = recipe.required == "all" && choices.percent("has link", 3) ? "link" : recipe.required;
  draft.actions.assign(common_actions().begin(), common_actions().end());
  for (const Feature& feature : all_features()) {
    if (std::ranges::count(recipe.omitted, feature.name) == 0) feature.add(draft, choices.in(feature.name));
  }
  add_faults(draft, choices);
  add_lasting_changes(draft, choices.in("lasting changes"));
  add_hardware_settings(draft, choices.in("hardware settings"));
  add_continuations(draft, choices, recipe.continuations);
  end_load_on_hard_disks(draft);
  return finish_scenario(draft, recipe);
}

void add_feature(std::string_view name, Draft& draft, const Choices& choices) {
  std::ranges::find(all_features(), name, &Feature::name)->add(draft, choices.in(name));
}

GeneratedScenario finish_scenario(Draft& draft, const Recipe& recipe) {
  draft.run.word("seeds", std::to_string(recipe.run_seed));
  const std::string title = "Generated faults, aimed at " + std::string{focus_names[static_cast<std::size_t>(draft.focus)]};
  Table document = draft.document(title);
  return {std::string{mode_names[static_cast<std::size_t>(draft.mode)]}, write_toml(document), std::move(document)};
}

std::vector<std::string> scenario_names() {
  std::vector<std::string> names{mode_names.begin(), mode_names.end()};
  std::ranges::sort(names);
  return names;
}

std::vector<std::string_view> sampled_action_names() {
  std::vector<std::string_view> names;
  for (const std::span<const Action> actions : {common_actions(), store_actions()}) {
    for (const Action& action : actions) names.push_back(action.name);
  }
  return names;
}

Recipe mutate(const Recipe& parent, Random& random) {
  std::string prefix = "fault/";  // the same kinds of faults, with another schedule
  if (const std::uint64_t kind = random.below(5); kind < 2) {
    // Low numbers are more likely, because most scenarios have few faults.
    prefix += std::to_string(random.between(1, random.between(1, sampled_faults_max))) + "/";
  } else if (kind < 3) {
    prefix = std::string{all_features()[2 + random.below(all_features().size() - 2)].name} + "/";  // from the quorum on
  }
  Recipe child = parent;
  std::erase_if(child.resamples, [&](const Recipe::Resample& one) { return one.prefix.starts_with(prefix); });
  child.resamples.push_back({prefix, random.below(derived_seeds)});
  child.run_seed = random.below(derived_seeds);
  child.continuations.clear();
  return child;
}

}  // namespace squall::generator
