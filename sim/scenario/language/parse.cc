#include "sim/scenario/language/parse.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/kafka_settings.h"
#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/program_keys.h"
#include "sim/scenario/language/syntax_remedy.h"
#include "sim/world/profile.h"

namespace squall::scenarios {
namespace {

template <class Function>
void for_each_table(Section& document, std::string_view key, ErrorSink& errors, Function&& function) {
  const toml::node* node = document.node(key);
  if (node == nullptr) return;
  const toml::array* array = node->as_array();
  if (array != nullptr && array->empty()) return;
  if (array == nullptr || !array->is_homogeneous(toml::node_type::table)) {
    errors.report(place_of(*node), std::string{key}, fmt::format("write each one as its own table: [[{}]]", key));
    return;
  }
  for (std::size_t at = 0; at < array->size(); ++at) {
    function(Section{*(*array)[at].as_table(), fmt::format("{}[{}]", key, at + 1), errors});
  }
}

void parse_document(const toml::table& table, Scenario& scenario, ErrorSink& errors) {
  Section document{table, "", errors};
  scenario.title = document.text("title").value_or("");
  const auto read_optional = [&](std::string_view key, auto& spec) {
    if (document.table(key) != nullptr) read_table(document, key, spec.emplace());
  };
  read_table(document, "cluster", scenario.cluster);
  for_each_table(document, "topic", errors,
                 [&](Section section) { schema::keys_of(scenario.topics.emplace_back()).read(section); });
  for_each_table(document, "workload", errors, [&](Section section) {
    if (!section.raw().contains("feed")) return scenario.workloads.push_back(parse_workload(section));
    schema::keys_of(scenario.feeds.emplace_back()).read(section);
  });
  for_each_table(document, "outcome", errors,
                 [&](Section section) { schema::keys_of(scenario.outcomes.emplace_back()).read(section); });
  for_each_table(document, "application", errors,
                 [&](const Section& section) { schema::keys_of(scenario.applications.emplace_back()).read(section); });
  if (scenario.clients != Clients::outside) {
    scenario.clients = scenario.applications.empty() ? Clients::simulated : Clients::applications;
  }
  for_each_table(document, "fault", errors, [&](Section section) { scenario.faults.push_back(parse_fault(section)); });
  if (scenario.has_real_clients()) std::ranges::for_each(scenario.faults, apply_served_defaults);
  read_optional("swarm", scenario.swarm);
  scenario.link = parse_link(document);
  read_optional("migration", scenario.migration);
  read_optional("security", scenario.security);
  read_optional("store", scenario.store);
  read_optional("component", scenario.component);
  if (scenario.component) check_component_scenario(document, scenario);
  read_table(document, "run", scenario.run);
  if (read_table(document, "expect", scenario.expect))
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
    if (!limit) check_references(scenario, errors);
    if (!limit) check_security_references(scenario, errors);
    if (!limit && !errors.first()) check_program_references(scenario, errors);
    if (!limit && !errors.first()) check_feed_references(scenario, errors);
    if (!limit && !errors.first()) check_outcome_references(scenario, errors);
    if (limit && !errors.first()) errors.report(limit->place, limit->key, limit->message);
  });
  if (errors.first()) return std::unexpected(*errors.first());
  return scenario;
}

}  // namespace squall::scenarios
