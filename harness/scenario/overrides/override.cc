#include "harness/scenario/overrides/override.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <sstream>

#include "base/text.h"
#include "broker/config/config_keys.h"
#include "harness/scenario/language/parse.h"
#include "harness/scenario/overrides/override_config.h"
#include "harness/scenario/plan/ensemble_config.h"
#include "harness/scenario/plan/server_config.h"

namespace squall::scenarios {
namespace {

struct AppliedOverride {
  OverrideTarget target;
  const Override* source = nullptr;
};
using AppliedOverrides = std::map<std::string, AppliedOverride>;  // by path

void copy_flattened(const toml::table& from, const std::string& prefix, toml::table& into) {
  for (const auto& [key, node] : from) {
    const std::string name = prefix + std::string{key.str()};
    if (const toml::table* inner = node.as_table()) {
      copy_flattened(*inner, name + ".", into);
    } else {
      into.insert_or_assign(name, node);
    }
  }
}

// Visits each table that a file may omit, children first. The visitor gets the parent and the key.
template <class Visitor>
void visit_optional_tables(toml::table& document, Visitor visit) {
  for (const std::string_view key : {"cluster", "expect", "run"}) document.emplace<toml::table>(key);
  for (const std::string_view key : {"config", "broker_config", "controller_config", "ensemble_config", "costs"}) {
    visit(*document["cluster"].as_table(), key);
  }
  visit(*document["expect"].as_table(), "events");
  if (toml::array* topics = document["topic"].as_array()) {
    for (toml::node& topic : *topics) visit(*topic.as_table(), "config");
  }
  for (const std::string_view key : {"cluster", "expect", "run"}) visit(document, key);
}

// TOML reads an unquoted `retention.ms` as nested tables. One spelling lets an override replace it.
void flatten_config_tables(toml::node& node) {
  if (toml::array* array = node.as_array()) {
    for (toml::node& element : *array) flatten_config_tables(element);
  }
  if (!node.is_table()) return;
  for (auto&& [key, child] : *node.as_table()) {
    toml::table* table = child.as_table();
    if (table == nullptr || !key.str().ends_with("config") || fault_named(key.str()) != nullptr) {
      flatten_config_tables(child);
      continue;
    }
    toml::table flat;
    copy_flattened(*table, "", flat);
    *table = std::move(flat);
  }
}

void assign_override(const OverrideTarget& target, std::string_view value) {
  const auto parsed = parse_toml(fmt::format("value = {}", value), "");
  const toml::node* node = parsed && parsed->size() == 1 ? parsed->get("value") : nullptr;
  const bool is_typed = node != nullptr && !target.is_text && !value.contains('#') &&
                        (node->is_integer() || node->is_boolean() || node->is_array() || node->is_table());
  if (is_typed || (node != nullptr && node->is_string())) {
    target.table->insert_or_assign(target.key, *node);
  } else {
    target.table->insert_or_assign(target.key, valid_utf8(value));
  }
}

std::expected<OverrideTargets, std::string> resolve_override(toml::table& document, const Override& one) {
  std::string key{broker::trim(one.key)};
  std::erase(key, '"');
  if (key.empty() || broker::trim(one.value).empty()) return std::unexpected("write KEY=VALUE, such as acks=all");
  if (key == "title") return std::unexpected("has no effect on a run; change it in the file");
  if (key == "seeds" || key == "run.seeds") return std::unexpected("has no effect on a run; use --seeds");
  if (key == "properties" || key.starts_with("cluster.properties")) {
    return std::unexpected(
        "the properties file is read on load; override one of its settings instead, such as min.insync.replicas");
  }
  if (OverrideTargets targets = config_targets(document, key); !targets.empty()) return targets;
  return find_override_targets(document, key);
}

// Returns an earlier override of the same entry, or of an entry inside it.
const Override* replaced_override(const AppliedOverrides& applied, const OverrideTarget& target) {
  const std::string path = target.path();
  for (auto at = applied.lower_bound(path); at != applied.end() && at->first.starts_with(path); ++at) {
    if (at->first == path) return at->second.source;
    if (!target.is_config && std::string_view{".["}.contains(at->first[path.size()])) return at->second.source;
  }
  return nullptr;
}

// Returns the key of the same workload that disables `target`, unless that key is overridden too.
std::optional<std::string> disabling_key(const AppliedOverrides& applied, const OverrideTarget& target) {
  const auto is = [&](const std::string& key, std::string_view word) {
    const toml::node* node = target.table->get(key);
    return node != nullptr && !applied.contains(target.table_path + "." + key) &&
           value_of(*node, Unit::word).value_or(Value{}).to_string() == word;
  };
  if (target.key == "commit_interval" && is("commit", "manual")) return "commit";
  if (target.key == "away" && !target.table->contains("stay")) return "stay";
  return std::nullopt;
}

// Without an explicit `idempotence = true`, a producer is idempotent whenever its other settings allow it.
void relax_idempotence(const AppliedOverrides& applied) {
  for (const auto& [path, one] : applied) {
    const OverrideTarget& target = one.target;
    if ((target.key != "acks" && target.key != "in_flight") || applied.contains(target.table_path + ".idempotence")) continue;
    const auto given = (*target.table)["idempotence"];
    if (given == true || given == "true") target.table->erase("idempotence");
  }
}

std::string overridden_text(toml::table document) {
  visit_optional_tables(document, [](toml::table& parent, std::string_view key) {
    if (const toml::table* table = parent[key].as_table(); table != nullptr && table->empty()) parent.erase(key);
  });
  std::ostringstream text;
  text << toml::toml_formatter{document, toml::format_flags::none} << '\n';
  return text.str();
}

// The servers validate their settings when a run starts. A sweep should fail before its first run.
std::optional<LanguageError> server_settings_error(const Scenario& scenario) {
  const Plan plan = make_plan(scenario, scenario.run.first_seed);
  if (const auto configs = configure_servers(scenario, plan); !configs) return configs.error();
  if (const auto config = ensemble_config(scenario, plan, 1); !config) return config.error();
  return std::nullopt;
}

}  // namespace

std::expected<Scenario, std::string> with_overrides(const Scenario& scenario, std::span<const Override> overrides) {
  if (overrides.empty()) return scenario;
  const auto reject = [&](std::span<const Override> culprits, const std::string& key, const std::string& message) {
    std::vector<std::string> labels;
    for (const Override& one : culprits) labels.push_back(fmt::format("{}={}", one.key, one.value));
    const std::string place = fmt::format("{} with {}", scenario.name, fmt::join(labels, ", "));
    return std::unexpected(LanguageError{place, {}, key, message}.to_string());
  };
  auto document = parse_toml(scenario.text, scenario.file);
  if (!document) return std::unexpected(document.error().to_string());
  visit_optional_tables(*document, [](toml::table& parent, std::string_view key) { parent.emplace<toml::table>(key); });
  flatten_config_tables(*document);

  AppliedOverrides applied;
  for (const Override& one : overrides) {
    const auto targets = resolve_override(*document, one);
    if (!targets) return reject({&one, 1}, "", targets.error());
    for (const OverrideTarget& target : *targets) {
      const std::string path = target.path();
      if (const Override* earlier = replaced_override(applied, target)) {
        return reject({&one, 1}, path, fmt::format("is also set by {}; keep one of the two", earlier->key));
      }
      applied.emplace(path, AppliedOverride{target, &one});
      if (target.remove) {
        target.table->erase(target.key);
      } else {
        assign_override(target, broker::trim(one.value));
      }
    }
  }
  relax_idempotence(applied);

  auto result = parse_scenario(overridden_text(*document), scenario.file, scenario.name);
  if (const auto error = result ? server_settings_error(*result) : result.error()) {
    return reject(overrides, error->key, error->message);
  }
  for (const auto& [path, one] : applied) {
    if (const auto key = disabling_key(applied, one.target)) {
      return reject({one.source, 1}, path, fmt::format("has no effect with this workload's `{0}`; set {0} too", *key));
    }
    if (!one.target.is_config || one.target.remove) continue;
    if (const auto why = why_ineffective(*result, one.target)) return reject({one.source, 1}, "", *why);
  }
  return std::move(*result);
}

}  // namespace squall::scenarios
