#include "tools/squall/sweep/sweep_variants.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string_view>
#include <utility>

#include "reports/database/reader.h"
#include "sim/runner/component_scenario.h"
#include "sim/scenario/overrides/override.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/process/target_choice.h"
#include "sim/targets/sim/run_scenario.h"

namespace squall::tools {
namespace {

using Combination = std::vector<scenarios::Override>;

std::string without_padding(std::string_view text) {
  const std::size_t first = text.find_first_not_of(' ');
  return first == std::string_view::npos ? "" : std::string{text.substr(first, text.find_last_not_of(' ') - first + 1)};
}

// Splits at commas outside parentheses, brackets, braces and double quotes.
std::expected<std::vector<std::string>, std::string> varied_values(std::string_view text) {
  std::vector<std::string> values(1);
  int depth = 0;
  bool quoted = false;
  bool escaped = false;
  for (const char c : text) {
    if (c == '"' && !escaped) quoted = !quoted;
    escaped = quoted && !escaped && c == '\\';
    if (!quoted && std::string_view{"([{"}.contains(c)) ++depth;
    if (!quoted && std::string_view{")]}"}.contains(c) && --depth < 0) break;
    if (c == ',' && depth == 0 && !quoted) {
      values.emplace_back();
    } else {
      values.back() += c;
    }
  }
  if (depth != 0 || quoted) return std::unexpected("has unbalanced parentheses, brackets or quotes");
  for (std::string& value : values) {
    value = without_padding(value);
    if (value.empty()) return std::unexpected("has an empty value; write KEY=a,b,c");
  }
  return values;
}

std::expected<std::vector<Combination>, std::string> varied_combinations(const std::vector<std::string>& flags) {
  std::vector<Combination> combinations(1);
  for (const std::string& flag : flags) {
    const auto wrong = [&](std::string_view why) { return std::unexpected(fmt::format("--vary: \"{}\" {}", flag, why)); };
    const std::size_t equals = flag.find('=');
    const std::string key = without_padding(flag.substr(0, equals));
    if (equals == std::string::npos || key.empty()) return wrong("is not KEY=a,b,c, such as acks=1,all");
    if (std::ranges::count(combinations.front(), key, &scenarios::Override::key) > 0) {
      return wrong("repeats a key; list all its values in one --vary");
    }
    const auto values = varied_values(flag.substr(equals + 1));
    if (!values) return wrong(values.error());
    if (const std::size_t count = combinations.size() * values->size(); count > variants_max) {
      return wrong(fmt::format("makes {} combinations, and the limit is {}; use fewer values", count, variants_max));
    }
    std::vector<Combination> extended;
    for (const Combination& combination : combinations) {
      for (const std::string& value : *values) extended.emplace_back(combination).push_back({key, value});
    }
    combinations = std::move(extended);
  }
  return combinations;
}

std::string combination_label(const Combination& combination) {
  std::string label;
  for (const auto& [key, value] : combination) label += fmt::format("{}{}={}", label.empty() ? "" : ",", key, value);
  return label;
}

std::expected<SweepScenario, std::string> make_variant(const scenarios::Scenario& base, const Combination& combination,
                                                       std::optional<scenarios::SeedRange> seeds, const std::string& program) {
  auto scenario = scenarios::with_overrides(base, combination);
  if (!scenario) return std::unexpected(scenario.error());
  if (!program.empty() && scenarios::default_program_of(*scenario) != scenarios::default_program_of(base)) {
    return std::unexpected("--target would replace the varied cluster.program; remove one");
  }
  *scenario = scenarios::with_default_program(*scenario, program);
  scenario->properties_file = base.properties_file;
  scenario->client_files = base.client_files;
  scenario->name = fmt::format("{}[{}]", base.name, combination_label(combination));
  const scenarios::SeedRange range = seeds.value_or(scenarios::SeedRange{scenario->run.first_seed, scenario->run.last_seed});
  if (range.last - range.first == UINT64_MAX) return std::unexpected(scenario->name + ": too many seeds; use a smaller range");
  // Broker and topic settings are checked when the cluster is built, so build it and stop at time 0.
  scenarios::RunOptions options;
  options.seed = range.first;
  options.until = Duration{0};
  if (scenario->component) {
    if (const auto sequence = sequence_of(*scenario, options.seed); !sequence)
      return std::unexpected(sequence.error().to_string());
  } else if (!scenario->cluster.programs.empty()) {
    if (const auto possible = scenarios::check_target({}, *scenario, options.seed); !possible)
      return std::unexpected(scenario->name + ": " + possible.error().to_string());
  } else if (const auto built = scenarios::run_scenario(*scenario, options); !built)
    return std::unexpected(scenario->name + ": " + built.error().to_string());
  Json settings = Json::object();
  for (const auto& [key, value] : combination) settings.add(key, value);
  return SweepScenario{std::move(*scenario), range, SweepVariant{base.name, reports::json_line(settings)}};
}

}  // namespace

std::expected<std::vector<SweepScenario>, std::string> sweep_variants(const std::vector<SweepScenario>& bases,
                                                                      const std::vector<std::string>& flags,
                                                                      std::optional<scenarios::SeedRange> seeds,
                                                                      const std::string& program) {
  const auto combinations = varied_combinations(flags);
  if (!combinations) return std::unexpected(combinations.error());
  std::vector<SweepScenario> variants;
  for (const SweepScenario& base : bases) {
    std::map<std::string, std::string> labels;  // by digest
    for (const Combination& combination : *combinations) {
      const std::string label = combination_label(combination);
      auto variant = make_variant(base.scenario, combination, seeds, program);
      if (!variant) return std::unexpected("--vary: " + variant.error());
      if (const auto [earlier, is_new] = labels.try_emplace(variant->scenario.digest, label); !is_new) {
        return std::unexpected(fmt::format("--vary: {} and {} give the same scenario; remove one", earlier->second, label));
      }
      variants.push_back(std::move(*variant));
    }
  }
  return variants;
}

}  // namespace squall::tools
