#include "sim/runner/generator/program_generator.h"

#include <algorithm>
#include <utility>

#include "sim/runner/generator/log_triggers.h"
#include "sim/runner/generator/program_episodes.h"
#include "sim/runner/generator/shared_parts.h"
#include "sim/search/generator/faults.h"

namespace squall::generator {
namespace {

// The others need Squall's promises, a larger cluster, or a view into the servers.
constexpr auto features_of_programs = std::to_array<std::string_view>(
    {"quorum",        "ensemble",   "migration",  "brokers",        "topics",        "replication", "producers", "consumers",
     "groups",        "admin",      "compaction", "transactions",   "stale replica", "tiered",      "patterns",  "stale epochs",
     "held messages", "dense load", "security",   "client options", "settings",      "share"});
// A scenario has at most one of these, and only if it is required.
constexpr auto exclusive_features = std::to_array<std::string_view>({"security", "tiered", "share", "upgrade"});

// A scenario that every target accepts. One more key or fault then shows whether the target accepts that.
Draft probe_draft() {
  Draft draft;
  draft.unit = std::chrono::seconds{1};
  draft.cluster.number("brokers", draft.brokers = 3).number("controllers", draft.controllers = 1);
  draft.topics.push_back({.name = "orders", .replication = 3});
  draft.workloads.push_back(Table{}.word("produce", "orders").word("name", "writers"));
  draft.servers.push_back({"any.broker"});
  draft.clients.push_back({"client(writers)"});
  return draft;
}

std::string probe_with_fault(const Table& fault) {
  Draft draft = probe_draft();
  draft.faults.push_back(fault);
  return write_toml(draft.document("probe"));
}

std::string probe_with_cluster(Table cluster) {
  Draft draft = probe_draft();
  draft.cluster = cluster.number("brokers", draft.brokers);
  return write_toml(draft.document("probe"));
}

void sample_program_nodes(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::kraft) {
    draft.cluster.number("brokers", draft.brokers = draft.mode == Mode::migration ? 2 : 3)
        .number("ensemble", draft.ensemble = 1);
    if (draft.mode == Mode::migration) draft.cluster.number("controllers", draft.controllers = 1);
    return;
  }
  const bool on_metadata = draft.focus == Focus::metadata;
  draft.combined = choices.percent("combined", on_metadata ? 70 : 45);
  draft.controllers = draft.combined || on_metadata ? 3 : 1;
  draft.brokers = draft.combined ? 3 : on_metadata ? 2 : choices.one_of("brokers", {2, 2, 2, 3, 3, 3, 3, 3, 3, 4});
  draft.cluster.number("brokers", draft.brokers).number("controllers", draft.controllers);
  if (draft.combined) draft.cluster.flag("combined", true);
}

// The start of a program costs more than many seconds of its work. So a run has few servers, and is long and full of faults.
void add_program_topology(Draft& draft, bool has_zookeeper, bool has_episodes, const Choices& choices) {
  using std::chrono::seconds;
  const std::string_view required = draft.required;
  const bool is_free = required == "all" || required == "zookeeper" || std::ranges::count(exclusive_features, required) > 0;
  const auto weight = [&](std::string_view name, std::int64_t usual) { return is_free || required == name ? usual : 0; };
  draft.focus = choices.weighted<Focus>("focus", {{Focus::replication, weight("replication", 6)},
                                                  {Focus::metadata, weight("quorum", 3)},
                                                  {Focus::groups, weight("groups", 5)},
                                                  {Focus::transactions, weight("transactions", 5)},
                                                  {Focus::compaction, required == "tiered" ? 0 : weight("compaction", 3)}});
  const bool needs_kraft = required == "quorum" || std::ranges::count(exclusive_features, required) > 0;
  if (required == "zookeeper" || (has_zookeeper && !needs_kraft && choices.percent("ZooKeeper", 20)))
    draft.mode = !has_episodes && choices.percent("migration", 70) ? Mode::migration : Mode::zookeeper_mode;
  sample_program_nodes(draft, choices);
  // Older releases have neither feature on several disks.
  if (required != "tiered" && draft.mode != Mode::migration && choices.percent("disks", 30))
    draft.cluster.number("disks", draft.disks = 2);
  if (choices.percent("racks", 15)) draft.cluster.number("racks", draft.racks = 2);
  if (choices.percent("skew", 10)) draft.cluster.word("clock_skew", "uniform(-20s, 20s)");
  draft.unit = seconds{has_episodes ? 2 : choices.one_of("unit", {2, 2, 2, 3})};
  draft.duration = seconds{has_episodes ? 10 : choices.between("duration", 30, 40)};
  draft.sampled_faults_min = has_episodes ? 16 : 8;
  draft.has_late_requests = draft.focus == Focus::transactions && choices.percent("late requests", 35);
  const Duration heal = seconds{150};  // a clock may jump back by two minutes
  draft.run.time("duration", draft.duration).time("heal", heal);
  draft.expect.number("faults_min", 0).word("full_isr_after_heal", "< " + time_text(heal));
  draft.timeouts.push_back(draft.unit);
  draft.servers.push_back({"any.server", 6});
  draft.servers.push_back({"all.servers", 1});
  for (const char* call : {"write", "sync"}) draft.transitions.push_back({{call, {}, 60, "disk"}, 4});
  for (const char* call : {"rename", "truncate", "delete", "create"}) draft.transitions.push_back({{call, {}, 12, "disk"}, 2});
}

// A search has few runs, so more of them get a step.
void add_frequent_steps(Draft& draft, const Choices& choices) {
  if (draft.required == "upgrade") return;  // its restarts cost enough
  const std::size_t before = draft.faults.size();
  for (std::uint64_t attempt = 0; attempt < 3 && draft.faults.size() == before; ++attempt)
    add_operator_steps(draft, choices.in("operator", attempt));
}

}  // namespace

ProgramGenerator::ProgramGenerator(TargetCheck check, KafkaRelease kafka)
    : check_{std::move(check)},
      kafka_{std::move(kafka)},
      has_zookeeper_{!rejection_of(probe_with_cluster(Table{}.number("ensemble", 1)))},
      has_dynamic_voters_{!rejection_of(probe_with_cluster(Table{}.number("controllers", 1).word("voters", "dynamic")))},
      has_new_protocols_{!rejection_of(probe_with_cluster(Table{}.number("controllers", 1).number("transaction_version", 2)))} {
}

bool ProgramGenerator::can_download(std::string_view feature) {
  const auto [entry, is_new] = accepted_.try_emplace("download for " + std::string{feature});
  if (!is_new) return entry->second;
  if (feature == "tiered") {
    const Table document = probe_draft().document("probe").table("store", Table{}.number("page_size", 1));
    return entry->second = !rejection_of(write_toml(document));
  }
  return entry->second = std::ranges::none_of(earlier_programs(kafka_), [this](const std::string& program) {
           const Table programs = Table{}.word("brokers", program).word("controllers", program);
           return rejection_of(probe_with_cluster(Table{}.number("controllers", 1).table("programs", programs))).has_value();
         });
}

bool ProgramGenerator::supports(std::string_view feature) {
  if (feature == "zookeeper") return has_zookeeper_;
  if (feature == "tiered") return for_kafka_ && can_download(feature);
  if (feature == "share") return !for_kafka_ || !scenarios::is_release_before(kafka_.name, "4.1");
  if (feature == "upgrade") return kafka_.has_upgrades() && can_download(feature);
  return std::ranges::count(program_feature_names, feature) > 0;
}

bool ProgramGenerator::draws_unasked(std::string_view feature, const Recipe& recipe) {
  if (feature == "tiered" && kafka_.program.empty()) return false;  // only a version permits downloads
  return std::ranges::count(recipe.omitted, feature) == 0 && supports(feature);
}

std::string_view ProgramGenerator::sample_feature(const Recipe& recipe, const Choices& choices) {
  if (recipe.required != "all") return recipe.required;
  std::vector<Weighted<std::string_view>> features{{"all", 6}};
  for (const std::string_view one : exclusive_features) {
    if (draws_unasked(one, recipe)) features.push_back({one, 1});
  }
  return choices.weighted("feature", features);
}

std::string ProgramGenerator::add_cluster(Draft& draft, const Recipe& recipe, bool has_episodes, const Choices& choices) const {
  add_program_topology(draft, has_zookeeper_, has_episodes, choices);
  if (draft.required == "upgrade") return add_upgrade(draft, kafka_, choices.in("upgrade"));
  if (draft.mode != Mode::kraft) return kafka_.name;
  draft.dynamic_voters = has_dynamic_voters_ && draft.controllers >= 3 && choices.percent("dynamic voters", 45);
  if (!for_kafka_ || std::ranges::count(recipe.omitted, "levels") > 0) return kafka_.name;
  const bool is_plain = !draft.dynamic_voters && std::ranges::count(exclusive_features, draft.required) == 0;
  if (is_plain && !has_episodes && choices.percent("old levels", 50))
    return add_old_levels(draft, kafka_, choices.in("levels"));
  // The default of this feature changed in 4.1.
  if (!scenarios::is_release_before(kafka_.name, "4.0") && choices.percent("other ELR level", 25))
    draft.cluster.table("features", Table{}.number("eligible.leader.replicas.version", kafka_.name == "4.0" ? 1 : 0));
  return kafka_.name;
}

std::optional<scenarios::LanguageError> ProgramGenerator::rejection_of(const std::string& text) const {
  const auto scenario = scenarios::parse_scenario(text, "generated", "generated");
  if (!scenario) return scenario.error();
  const auto checked = check_(*scenario);
  return checked ? std::nullopt : std::optional{checked.error()};
}

void ProgramGenerator::remove_rejected_transitions(Draft& draft) {
  std::erase_if(draft.transitions, [this](const Weighted<Transition>& one) {
    const Table on = Table{}.word(one.value.source, one.value.subject);
    const auto [entry, is_new] = accepted_.try_emplace(write_toml(on));
    const Table pause = Table{}.word("node", "any.broker").word("for", "1s");
    if (is_new) entry->second = !rejection_of(probe_with_fault(Table{}.table("on", on).table("pause", pause)));
    return !entry->second;
  });
}

void ProgramGenerator::remove_rejected_actions(Draft& draft, const Choices& choices) {
  const Draft probe = probe_draft();
  std::erase_if(draft.actions, [&](const Action& action) {
    const auto [entry, is_new] = accepted_.try_emplace(std::string{action.name});
    if (!is_new) return !entry->second;
    const Table parameters = action.parameters({probe, choices, "any.broker", probe.unit});
    entry->second = !rejection_of(probe_with_fault(Table{}.word("at", "1s").table(action.name, parameters)));
    return !entry->second;
  });
}

// A fault that follows a removed one is rejected in the next round.
std::expected<void, std::string> ProgramGenerator::remove_rejected_parts(Table& document) const {
  while (const auto error = rejection_of(write_toml(document))) {
    scenarios::KeyPath path = path_at(document, error->place);
    if (!path.empty() && path.front().key == "fault") {
      path.resize(1);
    } else if ((path.size() == 2 && path.front().key.ends_with("config")) ||
               (path.size() == 3 && path.front().key == "topic")) {
      // One setting.
    } else if (error->key.starts_with("expect.") && document.find("expect")->tables.front().has(error->key.substr(7))) {
      path = {{"expect"}, {error->key.substr(7)}};
    } else {
      return std::unexpected(error->to_string());
    }
    document.erase_at(path);
  }
  return {};
}

std::expected<void, std::string> ProgramGenerator::add_episodes(Draft& draft, std::int64_t count,
                                                                const Choices& choices) const {
  std::vector<Table> all;
  for (std::int64_t number = 1; number <= count; ++number) {
    const Choices own = choices.in("episode", static_cast<std::uint64_t>(number));
    // The start and warm-up of a JVM cost more than the rest of an episode.
    const auto restarts = for_kafka_ ? own.weighted<std::int64_t>("restarts", {{0, 56}, {1, 40}, {3, 4}}) : INT64_MAX;
    Draft episode = sample_episode(draft, number, restarts, own);
    if (for_kafka_) add_slow_loading(episode, own.in("slow loading"));
    if (for_kafka_) fit_settings_to_kafka(episode);
    if (for_kafka_) postpone_known_kafka_bugs(episode.faults, number, choices.in("episodes"));
    Table document = episode.document("episode");
    if (auto removed = remove_rejected_parts(document); !removed) return removed;
    if (!document.has("fault")) continue;
    std::vector<Table>& faults = document.find("fault")->tables;
    place_in_episode(faults, number, episode.duration);
    if (for_kafka_) limit_restarts_to(restarts, episode, faults);
    all.insert(all.end(), faults.begin(), faults.end());
  }
  draft.faults = std::move(all);
  draft.run.time("duration", std::chrono::hours{1});  // the last episode ends the fault phase
  return {};
}

std::expected<GeneratedScenario, std::string> ProgramGenerator::generate(const Recipe& recipe, std::int64_t episodes) {
  const Choices choices{recipe};
  const Recipe of_probes;  // their results must not depend on which seed comes first
  Draft draft;
  draft.required = sample_feature(recipe, choices);
  // An upgrade and a migration happen once, and only the end of a run shows whether a share group has finished.
  const bool has_episodes = episodes > 0 && draft.required != "upgrade" && draft.required != "share" &&
                            !choices.percent("fresh start", draft.required == "zookeeper" ? 60 : 30);
  draft.can_inspect_servers = false;
  draft.actions.assign(common_actions().begin(), common_actions().end());
  const std::string first_release = add_cluster(draft, recipe, has_episodes, choices.in("topology"));
  draft.has_new_protocols = has_new_protocols_ && (!for_kafka_ || !scenarios::is_release_before(first_release, "4.0"));
  for (const std::string_view feature : features_of_programs) {
    const bool is_wanted = feature == draft.required || std::ranges::count(exclusive_features, feature) == 0;
    if (is_wanted && std::ranges::count(recipe.omitted, feature) == 0) add_feature(feature, draft, choices);
  }
  if (for_kafka_) add_log_transitions(draft);
  has_episodes ? fit_to_episodes(draft, for_kafka_, choices.in("episodes")) : add_frequent_steps(draft, choices);
  for (Table& workload : draft.workloads) {
    if (workload.has("transactions") && !has_episodes)
      workload.word("rate", draft.rate(12));  // cheap, compared with the starts
  }
  if (for_kafka_) fit_to_release(draft, first_release);
  if (for_kafka_) fit_workloads_to_kafka(draft);
  remove_rejected_actions(draft, Choices{of_probes});
  remove_rejected_transitions(draft);
  if (has_episodes) {
    if (auto added = add_episodes(draft, episodes, choices); !added) return std::unexpected(std::move(added.error()));
  } else {
    // A new cluster creates its internal topics in the first moments.
    if (choices.percent("has a crash point", 50)) draft.faults.push_back(sample_crash_point(draft, choices.in("crash point")));
    add_faults(draft, choices);
    if (for_kafka_ && choices.percent("hits a start", 50))
      draft.faults.push_back(sample_start_fault(draft, choices.in("start")));
    if (for_kafka_) add_slow_loading(draft, choices.in("slow loading"));
  }
  if (for_kafka_) fit_settings_to_kafka(draft);
  GeneratedScenario generated = finish_scenario(draft, recipe);
  if (auto removed = remove_rejected_parts(generated.document); !removed) return std::unexpected(std::move(removed.error()));
  if (Table::Entry* const faults = generated.document.find("fault"); for_kafka_ && !has_episodes && faults != nullptr)
    limit_restarts(draft, faults->tables, choices.in("restarts"));
  generated.text = write_toml(generated.document);
  return generated;
}

}  // namespace squall::generator
