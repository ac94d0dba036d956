// The generator must produce everything that a scenario can say, unless an exemption here gives the reason.
#include <fmt/format.h>
#include <fnmatch.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/config/config_keys.h"
#include "sim/features/link/keys/link_keys.h"
#include "sim/features/security/keys/security_keys.h"
#include "sim/features/tiered/keys/tiered_keys.h"
#include "sim/features/zookeeper/keys/zookeeper_keys.h"
#include "sim/runner/generator/generator.h"
#include "sim/scenario/language/client_profile.h"
#include "sim/scenario/language/key_reference.h"
#include "sim/scenario/language/keys.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/scenario/plan/step_settings.h"

namespace squall::generator::completeness {
namespace {

namespace schema = scenarios::schema;
using broker::parse_list;
using scenarios::Table;

// An item is TABLE/KEY or TABLE/KEY=VALUE. A fault's action counts as a table, and so do "broker setting", "topic setting",
// and their dynamic forms "broker change" and "topic change".
using Items = std::set<std::string>;

struct Exemption {
  std::string_view patterns;  // of items, with commas between
  std::string_view reason;
};

constexpr auto exemptions = std::to_array<Exemption>({
    {"schema/*, steady/*, run/date, fault/episode, fault/waiting_rate, "
     "application/*, readiness/*, feed/*, outcome*, security.user/*, security/user, run/time*, deploy/*, scale/*, "
     "http requests/*, stub/*, http_error/*, fault/http_error, bad_input/*, fault/bad_input, security/token_lifetime, "
     "fault/deploy, fault/scale, cluster/program*, cluster/release_version*, cluster/features*, "
     "rolling_restart/program*, "
     "rolling_restart/finalize*, kafka_error/*, fault/kafka_error",
     "needs a real program"},
    {"cluster/instance*, cluster/cores, cluster/cpu_quota, */max_map_count, memory_hog/*, fault/memory_hog",
     "the server sees crashes, and limits of its processor and page cache, which faults generate"},
    {"liveness/*, kubernetes/liveness, kubernetes/volumes*",
     "the server sees restarts, crashes and wipes, which faults generate"},
    {"*/threads", "selects the threads of a real program"},
    {"component/*", "the component searches generate their own scenarios"},
    {"swarm/*, fault/chance", "samples faults at run time, which the generator does itself"},
    {"impact bounds/*, recovery bounds/*, minimum activity/*", "changes the verdict of a run, but not the run"},
    {"*/properties", "reads other keys from a file"},
    {"consumer/mode", "has only one value"},
    {"run/scale", "reduces a scenario to a smaller one, and the servers see only that"},
    {"idle_close/*, fault/idle_close", "the server sees a reset, and connections.max.idle.ms covers the client"},
    {"*/client_id", "selects real clients; `from` selects simulated ones"},
    {"*_write/*, fault/*_write", "also corrupts files without a checksum, where no server can notice it"},
    {"request_error/api=*, response_*/api=*, message_hold/api=*", "`any` covers the other APIs"},
    {"request_delay/api=*", "connection_delay delays the requests of the other APIs"},
    {"request_error/error=*", "the broker sees only a missing request, and a fatal error stops the client"},
    {"broker setting/node.id, broker setting/broker.id, broker setting/broker.rack, */process.roles*, *listener*, "
     "*/log.dir, */log.dirs, */zookeeper.connect, */zookeeper.metadata.migration.enable*, */controller.quorum.voters, "
     "*/controller.quorum.bootstrap.servers, */remote.log.storage.system.enable*, *.impl.prefix, */super.users, "
     "*/squall.ssl.reload.interval.ms, "
     "*/security.inter.broker.protocol, */sasl.enabled.mechanisms, */sasl.mechanism.*, */sasl.jaas.config, "
     "*/squall.metrics.host",
     "the simulator derives it from the scenario's tables"},
    {"*/group.share.max.*.ms, */group.share.m??.delivery.count.limit, */group.share.m??.partition.max.record.locks",
     "only bounds what a group may set, and the share workload uses the broker's values"},
    {"*/errors.deadletterqueue.*", "the share workload creates and enables its dead-letter topic itself"},
    {"*/cordoned.log.dirs", "names directories that the simulator chooses, and `*` would prevent the creation of topics"},
    {"*.class.name, */principal.builder.class, */sasl.*.class", "names a Java class, and only Kafka's own is accepted"},
    {"*/ssl.*, */squall.ssl.kernel.enable*", "configures OpenSSL or the kernel, and the simulator has a model of TLS"},
    {"*/sasl.login.*, */sasl.oauthbearer.*, */java.security.*", "needs a token endpoint, other claims or a JAAS file"},
    {"*/rlmm.*.retention.ms", "lets the metadata of retained segments expire"},
    {"*/log.cleanup.policy=compact", "rejects the records without a key that admin clients write to their own topics"},
});

// A feature is present if the scenario has the item.
constexpr auto feature_items = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"single node", "fuzz:single_node"},
    {"KRaft", "fuzz:kraft"},
    {"ZooKeeper mode", "fuzz:zookeeper_mode"},
    {"migration", "fuzz:migration"},
    {"combined nodes", "cluster/combined"},
    {"dynamic voters", "cluster/voters=dynamic"},
    {"racks", "cluster/racks"},
    {"disks", "cluster/disks"},
    {"snapshots", "broker setting/metadata.log.max.record.bytes.between.snapshots"},
    {"existing data", "topic/preload"},
    {"retention", "topic setting/retention.bytes"},
    {"unclean elections", "topic setting/unclean.leader.election.enable=true"},
    {"groups", "consumer/group"},
    {"consumer protocol", "group member/protocol=consumer"},
    {"transactions", "workload/transactions"},
    {"compaction", "workload/table"},
    {"tiering", "store/latency"},
    {"security", "security/protocol"},
    {"link", "link/config"},
    {"corruption", "fault/bit_rot"},
    {"reassignments", "admin client/operations=reassign"},
    {"directory moves", "admin client/operations=move-replica"},
    {"record deletions", "admin client/operations=delete-records"},
    {"topic deletions", "admin client/operations=delete-topic"},
    {"setting changes", "fault/alter_config"},
    {"rolling restarts", "fault/rolling_restart"},
});

// No feature of `first` occurs with another one of `second`.
struct Conflict {
  std::string_view first;
  std::string_view second;
  std::string_view reason;
};

constexpr auto conflicts = std::to_array<Conflict>({
    {"single node, KRaft, ZooKeeper mode", "KRaft, ZooKeeper mode, migration", "a cluster has one metadata mode"},
    {"single node", "combined nodes, dynamic voters, racks, reassignments, corruption", "needs other nodes"},
    {"ZooKeeper mode, migration", "combined nodes, dynamic voters, consumer protocol, tiering, security", "needs KRaft"},
    {"ZooKeeper mode", "snapshots", "needs a metadata log"},
    {"migration", "setting changes, rolling restarts", "the scenario language allows no operator step in a migration"},
    {"corruption", "directory moves", "the fault atlas follows corrupt bytes by their file, and so not through a copy"},
});

const schema::Keys& workload_keys() {
  static scenarios::WorkloadSpec spec;
  static const schema::Keys keys = schema::keys_of_all_kinds(spec);
  return keys;
}

void add_entry(std::string_view table, const Table::Entry& entry, Items& items) {
  const std::string item = fmt::format("{}/{}", table, entry.key);
  items.insert(item);
  std::string values = entry.scalar;
  std::erase_if(values, [](char one) { return one == '"' || one == '[' || one == ']'; });
  for (const std::string& value : parse_list(values)) items.insert(fmt::format("{}={}", item, value));
}

void add_table(std::string_view name, const Table& table, Items& items) {
  for (const Table::Entry& entry : table.entries()) {
    add_entry(name, entry, items);
    if (entry.tables.empty()) continue;
    if (name == "fault") add_table(entry.key, entry.tables.front(), items);
    if (name == "cluster") add_table("cluster." + entry.key, entry.tables.front(), items);
    if (name == "topic") add_table("topic setting", entry.tables.front(), items);
    if (name != "alter_config") continue;
    add_table(table.has("topic") ? "topic change" : "broker change", entry.tables.front(), items);
    add_table(table.has("topic") ? "topic setting" : "broker setting", entry.tables.front(), items);
  }
}

void add_workload(const Table& workload, Items& items) {
  const auto is_set = [&](const scenarios::WorkloadKindInfo& one) { return workload.has(one.name); };
  const auto kinds = scenarios::all_workload_kinds();
  const auto info = std::ranges::find_if(kinds, is_set);
  ASSERT_TRUE(info != kinds.end());
  for (const schema::Key& key : workload_keys().rows) {
    if ((key.heading.kinds & schema::kinds(info->kind)) == 0) continue;
    const auto entry = std::ranges::find(workload.entries(), key.name, &Table::Entry::key);
    if (entry != workload.entries().end()) add_entry(key.heading.name, *entry, items);
  }
}

Items items_of(const GeneratedScenario& scenario) {
  Items items{scenario.name};
  for (const Table::Entry& top : scenario.document.entries()) {
    const bool has_settings = top.key.starts_with("cluster.");
    if (has_settings) items.insert("cluster/" + top.key.substr(top.key.find('.') + 1));
    for (const Table& table : top.tables)
      top.key == "workload" ? add_workload(table, items) : add_table(has_settings ? "broker setting" : top.key, table, items);
  }
  return items;
}

Recipe recipe_of(std::uint64_t seed) {
  const auto focuses = required_feature_names();
  return {.seed = seed, .run_seed = seed, .required = seed % 3 == 0 ? "all" : focuses[seed / 3 % focuses.size()]};
}

using FeaturePair = std::pair<std::string_view, std::string_view>;

// Grows on demand: a test generates scenarios until it misses nothing.
struct Census {
  static constexpr std::uint64_t seeds_max = 20'000;
  std::uint64_t seeds = 0;
  Items items;
  std::set<FeaturePair> pairs;

  // Uses `focus` if it is a value of --focus.
  bool grow(std::string_view focus = {}) {
    if (seeds == seeds_max) return false;
    Recipe recipe = recipe_of(++seeds);
    if (std::ranges::count(required_feature_names(), focus) > 0) recipe.required = focus;
    Items own = items_of(generate(recipe));
    std::vector<std::string_view> present;
    for (const auto& [feature, item] : feature_items) {
      if (!own.contains(std::string{item})) continue;
      for (const std::string_view earlier : present) pairs.emplace(earlier, feature);
      present.push_back(feature);
    }
    items.merge(own);
    return true;
  }
};

Census& census() {
  static Census shared;
  return shared;
}

// A scenario that omits a key has its default, or each value of a default that is a choice.
template <class Words>
void declare(std::string_view table, std::string_view key, const Words& words, std::string_view fallback, Items& items) {
  const bool is_choice = fallback.starts_with("choice(");
  if (!is_choice) items.insert(fmt::format("{}/{}", table, key));
  for (const auto& word : words) {
    if (is_choice ? !fallback.contains(word) : word != fallback) items.insert(fmt::format("{}/{}={}", table, key, word));
  }
}

void declare_setting(std::string_view table, const broker::ConfigKey& key, Items& items) {
  const auto words = parse_list(key.type == broker::ConfigType::boolean ? "true,false" : key.choices);
  if (key.has_effect()) declare(table, key.name, words, key.default_value.value_or(""), items);
}

template <class... Specs>
void declare_values(Items& items, Specs... specs) {
  for (const schema::Keys& keys : {workload_keys(), schema::keys_of(specs)...}) {
    for (const schema::Key& key : keys.rows) declare(key.heading.name, key.name, key.type.words, key.default_value, items);
  }
}

Items declared_items() {
  using namespace scenarios;
  Items items;
  for (const KeyTable& table : all_key_tables()) {
    for (const KeyInfo& key : table.keys) items.insert(fmt::format("{}/{}", table.name, key.name));
  }
  declare_values(items, ClusterSpec{}, TopicSpec{}, FaultSpec{}, LinkSpec{}, DestinationSpec{}, WanSpec{}, MigrationSpec{},
                 SecuritySpec{}, StoreSpec{}, RunSpec{});
  // These keys have their own parsers.
  declare("cluster", "hardware", hardware_profile_names(), "", items);
  declare("client library", "client", client_profile_names, "squall", items);
  declare("group member", "assignor", parse_list("range,roundrobin,sticky,uniform"), "", items);
  for (const FaultInfo& fault : all_faults()) {
    items.insert(fmt::format("fault/{}", fault.name));
    for (const ParameterInfo& one : fault.parameters) declare(fault.name, one.name, one.type.words, one.fallback, items);
  }
  for (const broker::ConfigKey& key : broker::broker_config_keys()) declare_setting("broker setting", key, items);
  for (const broker::ConfigKey& key : broker::dynamic_broker_config_keys()) {
    if (key.has_effect() && is_step_setting(key.name)) items.insert(fmt::format("broker change/{}", key.name));
  }
  for (const broker::TopicConfigKey& row : broker::topic_config_keys()) {
    declare_setting("topic setting", row.key, items);
    if (row.key.has_effect()) items.insert(fmt::format("topic change/{}", row.key.name));
  }
  return items;
}

bool matches(const std::string& pattern, const std::string& item) { return fnmatch(pattern.c_str(), item.c_str(), 0) == 0; }

TEST(GeneratorCompleteness, EveryKeyAndValueIsGeneratedOrExempt) {
  const Items declared = declared_items();
  Items missing = declared;
  for (const Exemption& exemption : exemptions) {
    for (const std::string& pattern : parse_list(exemption.patterns))
      std::erase_if(missing, [&](const std::string& item) { return matches(pattern, item); });
  }
  const auto is_generated = [](const std::string& item) { return census().items.contains(item); };
  do {
    std::erase_if(missing, is_generated);
  } while (!missing.empty() && census().grow());
  for (const std::string& item : missing) ADD_FAILURE() << item << " is never generated; generate it, or add an exemption";

  for (const Exemption& exemption : exemptions) {
    for (const std::string& pattern : parse_list(exemption.patterns)) {
      const auto needs_it = [&](const std::string& item) { return matches(pattern, item) && !is_generated(item); };
      EXPECT_TRUE(std::ranges::any_of(declared, needs_it)) << "remove " << pattern << " from: " << exemption.reason;
    }
  }
}

TEST(GeneratorCompleteness, EveryCompatiblePairOfFeaturesIsGenerated) {
  std::set<FeaturePair> missing;
  std::map<FeaturePair, std::string_view> excluded;
  for (std::size_t second = 0; second < feature_items.size(); ++second) {
    for (std::size_t first = 0; first < second; ++first) {
      const FeaturePair pair{feature_items[first].first, feature_items[second].first};
      for (const Conflict& conflict : conflicts) {
        if (conflict.first.contains(pair.first) && conflict.second.contains(pair.second)) excluded[pair] = conflict.reason;
      }
      if (!excluded.contains(pair)) missing.insert(pair);
    }
  }
  do {
    std::erase_if(missing, [](const FeaturePair& pair) { return census().pairs.contains(pair); });
  } while (!missing.empty() && census().grow(missing.begin()->second));
  EXPECT_THAT(missing, ::testing::IsEmpty());
  for (const auto& [pair, reason] : excluded)
    EXPECT_FALSE(census().pairs.contains(pair)) << pair.first << " has " << pair.second << ", despite: " << reason;
}

TEST(GeneratorCompleteness, TheServersAcceptTheSettingsOfEveryFocus) {
  for (std::uint64_t seed = 1; seed <= 900; ++seed) {
    const Recipe recipe = recipe_of(seed);
    SCOPED_TRACE(fmt::format("squall fuzz --focus {} --show {}", recipe.required, seed));
    const auto scenario = scenarios::parse_scenario(generate(recipe).text, "generated", "generated");
    EXPECT_TRUE(scenario) << scenario.error().to_string();
    if (!scenario) continue;
    const auto configs = scenarios::configure_servers(*scenario, scenarios::make_plan(*scenario, seed));
    EXPECT_TRUE(configs) << configs.error().to_string();
  }
}

}  // namespace
}  // namespace squall::generator::completeness
