#include <fmt/format.h>

#include <algorithm>

#include "harness/scenario/language/parse_internal.h"
#include "harness/scenario/language/profile_file.h"
#include "runtime/events.h"
#include "sim/prices.h"

namespace squall::scenarios {
namespace {

constexpr std::array<std::string_view, 2> voter_kinds{"static", "dynamic"};

// "1..200" or one number.
void parse_seeds(Section& section, RunSpec& into) {
  const toml::node* node = section.node("seeds");
  if (node == nullptr) return;
  if (const auto* number = node->as_integer(); number != nullptr && number->get() >= 0) {
    into.first_seed = into.last_seed = static_cast<std::uint64_t>(number->get());
    return;
  }
  if (const auto* text = node->as_string()) {
    if (const auto range = parse_seed_range(text->get())) {
      into.first_seed = range->first;
      into.last_seed = range->last;
      return;
    }
  }
  section.fail("seeds", "must be a range of seeds such as \"1..200\"");
}

// What makes the nodes of a scenario nodes of one cluster.
constexpr std::array<std::string_view, 12> own_keys{"process.roles",
                                                    "node.id",
                                                    "broker.id",
                                                    "listeners",
                                                    "advertised.listeners",
                                                    "log.dirs",
                                                    "log.dir",
                                                    "cluster.id",
                                                    "controller.quorum.voters",
                                                    "controller.quorum.bootstrap.servers",
                                                    "zookeeper.connect",
                                                    "zookeeper.metadata.migration.enable"};

void read_fixed_duration(Section& section, std::string_view key, Duration& into, Bounds bounds) {
  const auto value = section.value(key, Unit::duration, bounds);
  if (!value) return;
  if (value->is_fixed()) {
    into = Duration{value->least()};
  } else {
    section.fail(key, "must be a fixed time, not a distribution");
  }
}

// The fewest that there are. No draw decides whether there are any: that would be another kind of cluster.
std::int64_t read_node_count(Section& section, std::string_view key, std::int64_t least, std::int64_t most,
                             std::optional<Value>& drawn) {
  const auto count = section.value(key, Unit::count, {least, most});
  if (!count) return least;
  if (count->is_fixed()) return count->least();
  if (count->least() < 1) section.fail(key, fmt::format("must sample values from 1 to {}, such as \"choice(3, 5)\"", most));
  drawn = count;
  return count->least();
}

void parse_nodes(Section& section, ClusterSpec& into) {
  into.ensemble = read_node_count(section, "ensemble", 0, 9, into.drawn_ensemble);
  into.brokers = read_node_count(section, "brokers", into.ensemble > 0 ? 0 : 1, 64, into.drawn_brokers);
  into.controllers = read_node_count(section, "controllers", 0, 9, into.drawn_controllers);
  const std::int64_t brokers_max = into.drawn_brokers ? into.drawn_brokers->greatest() : into.brokers;
  const std::int64_t controllers_max = into.drawn_controllers ? into.drawn_controllers->greatest() : into.controllers;
  into.combined = section.flag("combined").value_or(false);
  into.racks = section.integer("racks", {1, 64}).value_or(0);
  const bool none = !section.has("controllers") || (section.raw().at("controllers").value<std::int64_t>() == 0);
  if (into.brokers == 0 && !none) {
    section.fail("controllers", "needs `brokers`, such as brokers = 3; with an ensemble the default is 0");
  } else if (into.combined && none) {
    section.fail("combined", "needs `controllers`, the number of brokers that are also controllers");
  } else if (brokers_max > 1 && none && into.ensemble == 0) {
    section.fail("brokers", "needs `controllers` for more than one broker, such as controllers = 3");
  }
  if (into.combined && controllers_max > into.brokers) {
    section.fail("controllers", fmt::format("must be at most {}, the number of brokers, if combined = true", into.brokers));
  }
  if (into.racks > into.brokers) {
    section.fail("racks", fmt::format("must be at most {}, the number of brokers", into.brokers));
  }
}

void parse_voters(Section& section, ClusterSpec& into) {
  if (const auto kind = section.value("voters", Unit::word, {}, voter_kinds)) {
    into.dynamic_voters = kind->to_string() == "dynamic";
    if (into.dynamic_voters && into.controllers == 0) section.fail("voters", "needs `controllers`, such as controllers = 3");
  }
  into.initial_voters = section.integer("initial_voters", {1, 9}).value_or(0);
  if (into.initial_voters > 0 && !into.dynamic_voters) {
    section.fail("initial_voters", "needs voters = \"dynamic\"; in a static quorum every controller is a voter");
  } else if (into.initial_voters > into.controllers) {
    section.fail("initial_voters", fmt::format("must be at most {}, the number of controllers", into.controllers));
  }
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

// TOML reads an unquoted `retention.ms` as nested tables. Joins their keys again.
void flatten_config(Section section, const std::string& prefix, std::map<std::string, const toml::node*>& into) {
  for (const auto& [key, node] : section.raw()) {
    const std::string name = prefix + std::string{key.str()};
    if (const toml::table* nested = node.as_table(); nested != nullptr && !nested->empty()) {
      flatten_config(Section{*nested, section.path_of(key.str()), section.errors()}, name + ".", into);
    } else if (!into.emplace(name, &node).second) {
      section.fail(key.str(), "is set twice, with and without quotes; remove one");
    }
  }
}

}  // namespace

void refuse_own_keys(Section& section, std::string_view name, const std::vector<std::pair<std::string, Place>>& places) {
  for (const auto& [key, place] : places) {
    if (std::ranges::find(own_keys, key) == own_keys.end()) continue;
    section.errors().report(place, section.path_of(fmt::format("{}.{}", name, key)),
                            "is set by the simulator for each node; remove it");
  }
}

KeyPlaces key_places(const Section& section) {
  KeyPlaces places;
  for (const auto& [key, node] : section.raw()) places.emplace_back(key.str(), place_of(node));
  return places;
}

Place find_place(const KeyPlaces& places, std::string_view key, Place fallback) {
  const auto found = std::ranges::find(places, key, &KeyPlaces::value_type::first);
  return found == places.end() ? fallback : found->second;
}

ConfigEntries parse_config(Section& owner, std::string_view name, std::vector<std::pair<std::string, Place>>* places) {
  ConfigEntries entries;
  const toml::table* table = owner.table(name);
  if (table == nullptr) return entries;
  std::map<std::string, const toml::node*> settings;
  flatten_config(Section{*table, owner.path_of(name), owner.errors()}, "", settings);
  for (const auto& [key, node] : settings) {
    auto value = value_of(*node, Unit::word);
    if (!value) {
      owner.errors().report(place_of(*node), owner.path_of(fmt::format("{}.{}", name, key)), value.error());
      continue;
    }
    entries.emplace_back(key, std::move(*value));
    if (places != nullptr) places->emplace_back(key, place_of(*node));
  }
  return entries;
}

// Not drawn: what is compared is to cost the same in every run.
ConfigEntries parse_costs(Section& owner) {
  ConfigEntries costs;
  const toml::table* table = owner.table("costs");
  if (table == nullptr) return costs;
  std::vector<std::string_view> names;
  for (const sim::PriceInfo& price : sim::all_prices()) names.push_back(price.name);
  Section section{*table, owner.path_of("costs"), owner.errors()};
  for (const std::string_view name : names) {
    Duration price{-1};
    read_fixed_duration(section, name, price, {0, 1'000'000'000'000});
    if (price >= Duration{0}) costs.emplace_back(std::string{name}, Value::fixed(price.count(), Unit::duration));
  }
  section.finish();
  return costs;
}

void parse_cluster(Section section, ClusterSpec& into) {
  parse_nodes(section, into);
  parse_voters(section, into);
  into.first_broker_id = section.integer("first_broker_id", {0, 1}).value_or(1);
  parse_hardware(section, into);
  section.read("disks", Unit::count, into.disks, {1, 16});
  into.log_dir_depth = section.integer("log_dir_depth", {0, 8}).value_or(0);
  section.read("disk_size", Unit::bytes, into.disk_size, {1 << 20, INT64_MAX});
  section.read("transaction_version", Unit::count, into.transaction_version, {0, 2});
  if (into.transaction_version && into.transaction_version->least() > 0 && into.ensemble > 0 && into.controllers == 0) {
    section.fail("transaction_version", "must be 0 in ZooKeeper mode; omit it, or use `controllers` instead of `ensemble`");
  }
  section.read("page_cache", Unit::bytes, into.page_cache, {1 << 16, INT64_MAX});
  section.read("clock_skew", Unit::duration, into.clock_skew);
  into.config = parse_config(section, "config", &into.config_places);
  into.broker_config = parse_config(section, "broker_config", &into.broker_config_places);
  into.controller_config = parse_config(section, "controller_config", &into.controller_config_places);
  into.ensemble_config = parse_config(section, "ensemble_config", &into.ensemble_config_places);
  if (!into.ensemble_config.empty() && into.ensemble == 0) {
    section.fail("ensemble_config", "needs `ensemble`, such as ensemble = 3");
  }
  refuse_own_keys(section, "config", into.config_places);
  refuse_own_keys(section, "broker_config", into.broker_config_places);
  refuse_own_keys(section, "controller_config", into.controller_config_places);
  section.finish();
}

TopicSpec parse_topic(Section section) {
  TopicSpec topic;
  topic.place = section.place();
  section.require("name", "the name of the topic");
  topic.name = section.text("name").value_or("");
  section.read("partitions", Unit::count, topic.partitions, {1, 10'000});
  topic.replication = section.integer("replication", {1, 64}).value_or(1);
  if (const toml::node* replication = section.node("replication")) topic.replication_place = place_of(*replication);
  topic.config = parse_config(section, "config", &topic.config_places);
  if (const toml::node* preload = section.node("preload")) {
    topic.preload_place = place_of(*preload);
    const auto time = parse_quantity(preload->value_or(std::string{}), Unit::duration);
    const auto bytes = value_of(*preload, Unit::bytes);
    if (time && *time >= 0) {
      topic.preload_time = Duration{*time};
    } else if (bytes && bytes->is_fixed() && bytes->least() >= 0 && !preload->value_or(std::string{}).contains('/')) {
      topic.preload_bytes = bytes->least();
    } else {
      section.fail("preload", R"(must be one size, such as "500GB", or one duration, such as "7d")");
    }
  }
  section.finish();
  return topic;
}

MigrationSpec parse_migration(Section section) {
  MigrationSpec migration;
  migration.place = section.place();
  section.read("at", Unit::duration, migration.at, {0, INT64_MAX});
  section.read("back_at", Unit::duration, migration.back_at, {0, INT64_MAX});
  if (const toml::node* at = section.node("at")) migration.at_place = place_of(*at);
  if (const toml::node* back = section.node("back_at")) migration.back_place = place_of(*back);
  section.finish();
  return migration;
}

void parse_expect(Section section, ExpectSpec& into) {
  const auto bound = [&](std::string_view key, std::optional<Value>& target, char sign = '<') {
    const toml::node* node = section.node(key);
    if (node == nullptr) return;
    std::string text = node->is_string() ? node->as_string()->get() : "";
    if (text.starts_with(sign)) text.erase(0, 1);
    auto value = node->is_string() ? Value::parse(text, Unit::duration) : value_of(*node, Unit::duration);
    if (!value || !value->is_fixed()) {
      section.fail(key, value ? fmt::format("must be a fixed bound such as \"{} 5s\"", sign) : value.error());
      return;
    }
    target = std::move(*value);
  };
  bound("available_after_heal", into.available_after_heal);
  bound("produce_latency_max", into.produce_latency_max);
  bound("unavailable_max", into.unavailable_max);
  bound("controller_failover", into.controller_failover);
  bound("produce_latency_min", into.produce_latency_min, '>');
  bound("unavailable_min", into.unavailable_min, '>');
  if (const toml::table* events = section.table("events")) {
    parse_expected_events(Section{*events, "expect.events", section.errors()}, into.events);
  }
  bound("full_isr_after_heal", into.full_isr_after_heal);
  bound("groups_settle_after_heal", into.groups_settle_after_heal);
  bound("migrated_after_heal", into.migrated_after_heal);
  into.acked_min = section.integer("acked_min", {0, INT64_MAX}).value_or(into.acked_min);
  into.read_min = section.integer("read_min", {0, INT64_MAX}).value_or(into.read_min);
  into.faults_min = section.integer("faults_min", {0, INT64_MAX}).value_or(into.faults_min);
  into.committed_min = section.integer("committed_min", {0, INT64_MAX}).value_or(into.committed_min);
  into.uploads_min = section.integer("uploads_min", {0, INT64_MAX}).value_or(into.uploads_min);
  into.remote_reads_min = section.integer("remote_reads_min", {0, INT64_MAX}).value_or(into.remote_reads_min);
  into.operations_min = section.integer("operations_min", {0, INT64_MAX}).value_or(into.operations_min);
  const auto names = [&](std::string_view key, std::vector<std::string>& list, std::string_view form) {
    const toml::node* node = section.node(key);
    if (node == nullptr) return;
    if (const toml::array* array = node->as_array()) {
      for (const toml::node& item : *array) list.push_back(item.value_or(std::string{}));
    }
    if (!node->is_array() || std::ranges::count(list, "") > 0) section.fail(key, fmt::format("must be {}", form));
  };
  if (section.raw()["enforced"].is_boolean()) {
    into.enforces_all = section.flag("enforced").value_or(false);
  } else {
    names("enforced", into.enforced, "true, false, or a list of names from `squall list checks`");
  }
  names("waivers", into.waivers, "a list of waiver rule ids");
  into.places = key_places(section);
  section.finish();
}

void parse_run(Section section, RunSpec& into) {
  read_fixed_duration(section, "duration", into.duration, {1'000'000, INT64_MAX});
  read_fixed_duration(section, "heal", into.heal, {1'000'000, INT64_MAX});
  section.read("core", Unit::probability, into.core);
  if (const toml::node* scale = section.node("scale")) {
    into.scale_place = place_of(*scale);
    const auto factor = value_of(*scale, Unit::count);
    if (scale->value_or(std::string{}) == "auto") {
      into.scale = 0;
    } else if (factor && factor->is_fixed() && factor->least() >= 1 && factor->least() <= 1'000'000) {
      into.scale = factor->least();
    } else {
      section.fail("scale", R"(must be "auto", or a whole number from 1 to 1000000)");
    }
  }
  parse_seeds(section, into);
  section.finish();
}

}  // namespace squall::scenarios
