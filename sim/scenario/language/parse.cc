#include "sim/scenario/language/parse.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/syntax_remedy.h"
#include "sim/world/profile.h"

namespace squall::scenarios {
namespace {

void read_workload(Section& section, Scenario& scenario) {
  for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
    if (feature->read_own_workload != nullptr && feature->read_own_workload(section, scenario)) return;
  }
  scenario.workloads.push_back(parse_workload(section));
}

void read_feature_tables(Section& document, Scenario& scenario, bool before_faults) {
  for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
    if (feature->read_tables != nullptr && feature->is_read_before_faults() == before_faults)
      feature->read_tables(document, scenario);
  }
}

void parse_document(const toml::table& table, Scenario& scenario, ErrorSink& errors) {
  Section document{table, "", errors};
  scenario.title = document.text("title").value_or("");
  const auto read_optional = [&](std::string_view key, auto& spec) {
    if (document.table(key) != nullptr) read_table(document, key, schema::keys_of(spec.emplace()));
  };
  read_table(document, "cluster", schema::keys_of(scenario.cluster));
  for (const Section& section : sections_of(document, "topic")) schema::keys_of(scenario.topics.emplace_back()).read(section);
  for (Section& section : sections_of(document, "workload")) read_workload(section, scenario);
  read_feature_tables(document, scenario, /*before_faults=*/true);
  for (const Section& section : sections_of(document, "fault")) scenario.faults.push_back(parse_fault(section));
  if (scenario.has_real_clients()) std::ranges::for_each(scenario.faults, apply_served_defaults);
  read_optional("swarm", scenario.swarm);
  read_feature_tables(document, scenario, /*before_faults=*/false);
  read_optional("component", scenario.component);
  if (scenario.component) check_component_scenario(document, scenario);
  read_table(document, "run", schema::keys_of(scenario.run));
  if (read_table(document, "expect", schema::keys_of(scenario.expect)))
    check_impact_bounds({*document.table("expect"), "expect", errors}, scenario);
  document.finish();
  // Last: what is missing stands at the start of the file, and would hide every other error, a misspelt title among them.
  if (!errors.first()) document.require("title", "a one-line description of the scenario");
}

// Returns the number of keys below `node`. An array counts as one, and each of its tables is checked separately.
std::size_t check_key_counts(const toml::node& node, ErrorSink& errors) {
  if (const toml::array* array = node.as_array()) {
    for (const toml::node& element : *array) check_key_counts(element, errors);
  }
  if (!node.is_table()) return 1;
  std::size_t keys = 0;
  for (const auto& [key, child] : *node.as_table()) keys += check_key_counts(child, errors);
  if (keys <= limits::table_keys) return std::max<std::size_t>(keys, 1);
  errors.report(place_of(node), "", fmt::format("the table exceeds the limit of {} keys; remove some", limits::table_keys));
  return 1;
}

void check_table_counts(const toml::table& document, ErrorSink& errors) {
  for (const auto& [key, limit] : {std::pair{"topic", limits::topics}, std::pair{"workload", limits::workloads},
                                   std::pair{"fault", limits::faults}, std::pair{"application", limits::applications}}) {
    const toml::array* array = document[key].as_array();
    if (array == nullptr || array->size() <= limit) continue;
    errors.report(place_of((*array)[limit]), key,
                  fmt::format("the scenario exceeds the limit of {} {}s; use fewer", limit, key));
  }
  check_key_counts(document, errors);
}

}  // namespace

std::vector<Section> sections_of(Section& document, std::string_view key) {
  ErrorSink& errors = document.errors();
  const toml::node* node = document.node(key);
  if (node == nullptr) return {};
  const toml::array* array = node->as_array();
  if (array != nullptr && array->empty()) return {};
  if (array == nullptr || !array->is_homogeneous(toml::node_type::table)) {
    errors.report(place_of(*node), std::string{key}, fmt::format("write each one as its own table: [[{}]]", key));
    return {};
  }
  std::vector<Section> sections;
  sections.reserve(array->size());
  for (std::size_t at = 0; at < array->size(); ++at) {
    sections.emplace_back(*(*array)[at].as_table(), fmt::format("{}[{}]", key, at + 1), errors);
  }
  return sections;
}

bool read_table(Section& document, std::string_view key, const schema::Keys& keys) {
  const toml::table* table = document.table(key);
  if (table != nullptr) keys.read(Section{*table, std::string{key}, document.errors()});
  return table != nullptr;
}

std::span<const std::string_view> hardware_profile_names() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> list;
    for (const sim::HardwareProfile& profile : sim::all_profiles()) list.push_back(profile.name);
    return list;
  }();
  return names;
}

std::expected<toml::table, LanguageError> parse_toml(std::string_view text, const std::string& file) {
  ErrorSink errors{file};
  check_text_limits(text, errors);
  if (errors.first()) return std::unexpected(*errors.first());
  try {
    toml::table document = toml::parse(text, file);
    check_table_counts(document, errors);
    if (errors.first()) return std::unexpected(*errors.first());
    return document;
  } catch (const toml::parse_error& error) {
    const Place place{error.source().begin.line, error.source().begin.column};
    return std::unexpected(LanguageError{file, place, "", std::string{error.description()} + syntax_remedy(text, place)});
  }
}

KnownKeys known_keys(const toml::table& document) {
  KnownKeys keys;
  ErrorSink ignored{"", &keys};
  Scenario scenario;
  parse_document(document, scenario, ignored);
  return keys;
}

std::expected<Scenario, LanguageError> parse_scenario(std::string_view text, std::string file, std::string name,
                                                      Clients clients) {
  auto document = parse_toml(text, file);
  if (!document) return std::unexpected(document.error());
  ErrorSink errors{file};
  Scenario scenario;
  scenario.file = file;
  scenario.text = text;
  scenario.clients = clients;
  scenario.name = std::move(name);
  scenario.digest = fmt::format("{:08x}", XXH3_64bits(text.data(), text.size()) >> 32);
  errors.collect([&] {
    convert_setting_units(*document, errors);
    parse_document(*document, scenario, errors);
    // Checking references takes more than linear time, so a scenario past the limits skips it.
    ErrorSink exceeded{file};
    check_scenario_limits(scenario, exceeded);
    const auto& limit = exceeded.first();
    if (limit && !errors.first()) errors.report(limit->place, limit->key, limit->message);
    if (limit) return;
    check_references(scenario, errors);
    for (const schema::FeatureKeys* feature : schema::all_feature_keys()) {
      if (feature->check_file != nullptr) feature->check_file(scenario, errors);
    }
  });
  if (errors.first()) return std::unexpected(*errors.first());
  return scenario;
}

}  // namespace squall::scenarios
