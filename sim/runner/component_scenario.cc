#include "sim/runner/component_scenario.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/reached.h"
#include "sim/components/catalogue.h"
#include "sim/engine/engine_checks.h"
#include "sim/runner/gates.h"
#include "sim/scenario/language/table.h"

namespace squall::scenarios {
namespace {

const CheckInfo matches_model_check{"matches_model", CheckKind::safety, Listed::if_used,
                                    "In a component search, the server's responses and state agree with the reference model."};

RunResult component_result(const Scenario& scenario, const components::Sequence& sequence, const components::ComponentRun& run,
                           const std::optional<std::string>& assertion) {
  const auto details = std::make_shared<ComponentResult>();
  details->name = sequence.component->name;
  details->settings = sequence.settings.arguments();
  std::string transcript = details->settings;
  bool has_effect = false;
  for (const std::string& text : run.results()) {
    details->steps.push_back({sequence.operations[details->steps.size()].text(), text});
    transcript.append("\n").append(details->steps.back().operation).append("\n").append(text);
    has_effect = has_effect || !text.starts_with("skipped");
  }
  RunResult result;
  result.component = details;
  result.seed = run.seed();
  result.id = RunId{scenario.name, run.seed(), scenario.digest}.to_string();
  const XXH128_hash_t hash = XXH3_128bits(transcript.data(), transcript.size());
  result.trace = fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
  result.events = result.crossings = details->steps.size();
  for (const ReachedPoint* point : reached_points()) result.reached.emplace_back(point->name(), point->times());
  result.checks.push_back({{.compared = run.comparisons(), .violations = run.mismatch() ? 1U : 0U, .is_used = true},
                           std::string{matches_model_check.name},
                           std::string{matches_model_check.property}});
  if (assertion) result.findings.push_back({nothing_asserts_check.name, *assertion, {}, "assertion"});
  if (const auto& mismatch = run.mismatch()) {
    details->mismatch_code = mismatch->code;
    result.findings.push_back({matches_model_check.name, mismatch->what, {}, details->mismatch_code});
    result.findings.back().subject.item = mismatch->pattern;
  }
  if (!result.findings.empty()) {
    result.verdict = Verdict::failed;
    return result;
  }
  result.gates = unmet_probe_requirements(scenario.expect);
  if (!has_effect || run.comparisons() == 0) result.gates.emplace_back("no operation had a result to compare");
  if (!result.gates.empty()) result.verdict = Verdict::did_nothing;
  return result;
}

}  // namespace

std::expected<Scenario, LanguageError> generated_component_scenario(std::string_view component, std::uint64_t seed) {
  Table document;
  document.word("title", "Generated operations on one component");
  document.table("component", Table{}.word("name", component));
  document.table("run", Table{}.word("seeds", fmt::format("{0}..{0}", seed)));
  const std::string name = fmt::format("{}{}", generated_component_prefix, component);
  return parse_scenario(write_toml(document), name, name);
}

std::expected<components::Sequence, LanguageError> sequence_of(const Scenario& scenario, std::uint64_t seed) {
  SQUALL_ASSERT(scenario.component.has_value(), "the scenario has a component");
  const ComponentSpec& spec = *scenario.component;
  const auto reject = [&](const ComponentSpec::Line& line, std::string_view key, std::string message) {
    return std::unexpected(LanguageError{scenario.file, line.place, fmt::format("component.{}", key), std::move(message)});
  };
  const components::Component* component = nullptr;
  std::vector<std::string_view> names;
  for (const components::ListedComponent& one : components::all_components()) {
    if (names.emplace_back(one.component->name) == spec.name.text) component = one.component;
  }
  if (component == nullptr)
    return reject(spec.name, "name",
                  fmt::format("unknown component \"{}\"{}", spec.name.text, suggestion(spec.name.text, names)));
  const auto settings = components::parse_arguments(component->settings, spec.settings.text);
  if (!settings) return reject(spec.settings, "settings", settings.error());
  components::Sequence sequence{component, *settings, {}};
  if (spec.operations.empty()) sequence = components::generate_sequence(*component, seed);
  if (!spec.settings.text.empty()) sequence.settings = *settings;
  for (const ComponentSpec::Line& line : spec.operations) {
    auto operation = components::parse_operation(component->operations, line.text);
    if (!operation) return reject(line, fmt::format("operations[{}]", sequence.operations.size() + 1), operation.error());
    sequence.operations.push_back(*std::move(operation));
  }
  return sequence;
}

Scenario with_sequence(Scenario scenario, const components::Sequence& sequence) {
  ComponentSpec& spec = scenario.component.emplace();
  spec.name.text = sequence.component->name;
  spec.settings.text = sequence.settings.arguments();
  for (const components::Operation& operation : sequence.operations) spec.operations.push_back({operation.text(), {}});
  return scenario;
}

std::expected<RunResult, LanguageError> run_component(const Scenario& scenario, const RunnerOptions& options) {
  const auto sequence = sequence_of(scenario, options.seed);
  if (!sequence) return std::unexpected(sequence.error());
  forget_reached();
  components::ComponentRun run{*sequence, options.seed};
  if (options.on_assert)
    options.on_assert([&](const std::string& what) { return component_result(scenario, *sequence, run, what); });
  sequence->component->run(run);
  return component_result(scenario, *sequence, run, std::nullopt);
}

}  // namespace squall::scenarios
