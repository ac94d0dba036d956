#include "tools/squall/fuzz/fuzz.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "sim/runner/component_scenario.h"
#include "sim/runner/generator/generator.h"
#include "sim/scenario/language/print.h"
#include "sim/search/feedback/corpus_file.h"
#include "sim/serve/whole_file.h"
#include "sim/targets/hosted/hosted_faults.h"
#include "tools/squall/fuzz/cluster_runs.h"
#include "tools/squall/fuzz/component_runs.h"
#include "tools/squall/fuzz/program_search.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/sweep/run_source.h"
#include "tools/squall/sweep/sweep_jobs.h"
#include "tools/squall/sweep/sweep_loop.h"
#include "tools/squall/sweep/sweep_programs.h"

namespace squall::tools {
namespace {

// Release 0.3.0 had continuations, so their name is still accepted.
constexpr auto fuzz_mechanisms =
    std::to_array<std::string_view>({"components", "corpus", "continuations", "mutations", "feature-time", "held-messages",
                                     "restart-comparison", "episodes", "upgrade", "needed-faults"});
constexpr std::uintmax_t corpus_bytes_max = 16U << 20U;
constexpr std::uint64_t last_fuzz_seed = INT64_MAX;  // a scenario file cannot name a greater one

// One empty scenario per name. It lists the generator's fault actions, so that the report can name those without an effect.
std::vector<SweepScenario> generated_scenario_groups() {
  scenarios::SwarmSpec actions;
  for (const std::string_view name : generator::sampled_action_names())
    actions.kinds.push_back(scenarios::fault_named(name)->kind);
  std::vector<SweepScenario> groups;
  for (std::string& name : generator::scenario_names()) {
    scenarios::Scenario& scenario = groups.emplace_back().scenario;
    scenario.name = std::move(name);
    scenario.swarm = actions;
  }
  return groups;
}

std::expected<scenarios::SeedRange, std::string> fuzz_seeds(const std::string& text, bool has_budget) {
  const bool open = text.empty() || text.ends_with("..");
  if (open && !has_budget) return std::unexpected("fuzz needs a limit; add --budget 10m, or a range such as --seeds 1..1000");
  const auto range =
      scenarios::parse_seed_range(fmt::format("{}{}", text.empty() ? "1.." : text, open ? std::to_string(last_fuzz_seed) : ""));
  if (!range || range->last > last_fuzz_seed) {
    return std::unexpected(
        fmt::format("--seeds: \"{}\" is not a range such as 1..200 or 5000.., with seeds up to {}", text, last_fuzz_seed));
  }
  return *range;
}

// Empty if the focus is on clusters.
std::vector<components::ListedComponent> components_in_focus(const std::string& focus) {
  std::vector<components::ListedComponent> chosen;
  for (const components::ListedComponent& one : components::all_components()) {
    if (focus == "components" || focus == fmt::format("component:{}", one.component->name)) chosen.push_back(one);
  }
  return chosen;
}

std::string component_scenario_text(const components::Component& component, std::uint64_t seed) {
  return print_scenario(
      with_sequence(scenarios::generated_component_scenario(component.name, seed).value(), generate_sequence(component, seed)));
}

// The generator's features have spaces in their names.
std::vector<std::string> omitted_features(std::vector<std::string> mechanisms) {
  for (std::string& name : mechanisms) std::ranges::replace(name, '-', ' ');
  return mechanisms;
}

bool omits_components(const FuzzArguments& arguments) {
  return arguments.no_components || std::ranges::count(arguments.without, "components") > 0;
}

bool uses_feedback(const FuzzArguments& arguments, const SweepSettings& settings, std::string_view mechanism) {
  return settings.has_budget() && !arguments.no_feedback && std::ranges::count(arguments.without, mechanism) == 0;
}

std::expected<std::vector<generator::Recipe>, std::string> load_corpus(const FuzzArguments& arguments, bool is_used) {
  const std::string& path = arguments.corpus;
  if (path.empty()) return is_used ? built_in_corpus() : std::vector<generator::Recipe>{};
  if (!is_used) return std::unexpected("it needs a budget and cluster runs, without --no-feedback or --without corpus");
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error == std::errc::no_such_file_or_directory && is_same_file(path, arguments.save_corpus)) return built_in_corpus();
  if (!error && size > corpus_bytes_max) return std::unexpected(path + " exceeds 16 MiB; keep only its first lines");
  std::ifstream file;
  if (!error) file.open(path);
  if (!file.is_open()) return std::unexpected(path + " cannot be read; create it with --save-corpus");
  auto recipes = parse_corpus(std::string{std::istreambuf_iterator<char>{file}, {}});
  if (!recipes)
    return std::unexpected(fmt::format("{}: {}; remove it, or create the file with --save-corpus", path, recipes.error()));
  return recipes;
}

// `focused` is empty if the focus is on clusters.
int run_fuzz(const FuzzArguments& arguments, SweepSettings& settings, ShardSeeds seeds,
             std::span<const components::ListedComponent> focused) {
  const SweepArguments& sweep = arguments.sweep;
  const auto reject = [&](const std::string& why) { return complain(printable(why), sweep.json, exit_usage); };
  const auto corpus = load_corpus(arguments, focused.empty() && uses_feedback(arguments, settings, "corpus"));
  if (!corpus) return reject("--corpus: " + corpus.error());
  const std::string& saved = arguments.save_corpus;
  if (!saved.empty() && !focused.empty()) return reject("--save-corpus keeps only cluster runs; use another --focus");
  if (!saved.empty() &&
      (would_overwrite(saved, sweep.results) || would_overwrite(saved, sweep.junit) || !can_be_written(saved)))
    return reject(fmt::format("--save-corpus: {} cannot be written, or is another output; name another file", saved));
  const bool has_all = arguments.focus == "all";
  Distiller distiller;
  ClusterSearch search{.focus = arguments.focus,
                       .seeds = seeds,
                       .has_budget = settings.has_budget(),
                       .mutates = uses_feedback(arguments, settings, "mutations"),
                       .divides_time = has_all && uses_feedback(arguments, settings, "feature-time"),
                       .omitted = omitted_features(arguments.without),
                       .distiller = saved.empty() ? nullptr : &distiller};
  std::vector<generator::Recipe> others;  // of another shard or focus
  for (std::size_t entry = 0; const generator::Recipe& recipe : *corpus) {
    const bool in_shard = (entry++ % settings.shard.count) + 1 == settings.shard.index;
    (in_shard && (has_all || recipe.required == arguments.focus) ? search.corpus : others).push_back(recipe);
  }
  if (!arguments.corpus.empty())
    fmt::print(stderr, "corpus: {} of {} runs are in this focus and shard\n", search.corpus.size(), corpus->size());
  ClusterRuns clusters{std::move(search)};
  const bool is_mixed = has_all && settings.has_budget() && !omits_components(arguments);
  ComponentRuns runs{is_mixed ? components::all_components() : focused, seeds, settings.has_budget(),
                     focused.empty() ? &clusters : nullptr, settings.scenarios};
  const int code = run_sweep(sweep, settings, runs);
  if (saved.empty() || code == exit_usage) return code;
  std::error_code ignored;
  const bool was_interrupted = code > 128;
  if (was_interrupted && !is_same_file(saved, arguments.corpus) && std::filesystem::exists(saved, ignored))
    return complain(printable(saved) + " is unchanged, because the search was interrupted", false, code);
  // Entries that this search did not measure are kept, so that a short search cannot empty the file that it started from.
  if (write_whole(saved, corpus_text(distiller.distil()) + corpus_text(clusters.unmeasured_corpus()) + corpus_text(others)))
    return code;
  return complain(printable(saved) + " cannot be written", false, exit_usage);
}

int show_program_scenario(ProgramScenarios& programs, std::uint64_t seed) {
  const auto generated = programs.generate(seed);
  if (!generated) return complain(printable(generated.error()), false, exit_harness);
  fmt::print("{}", generated->text);
  return exit_held;
}

int fuzz_programs(const FuzzArguments& arguments, SweepSettings& settings, ShardSeeds seeds, ProgramScenarios& programs) {
  const SweepArguments& sweep = arguments.sweep;
  // The groups have no cluster, so one generated scenario stands for all.
  const auto sample = ProgramSearch{programs, {{1, 1}, {}}, settings}.next({});
  if (!sample) return complain(printable(sample.error()), sweep.json, exit_harness);
  auto groups = std::exchange(settings.scenarios, {SweepScenario{.scenario = *(*sample)->generated, .seeds = {1, 1}}});
  if (const auto prepared = prepare_server_programs(sweep, settings); !prepared)
    return complain(printable(prepared.error()), sweep.json, exit_usage);
  settings.scenarios = std::move(groups);
  settings.measures_needed_faults = std::ranges::count(arguments.without, "needed-faults") == 0;
  for (SweepScenario& group : settings.scenarios) {
    std::erase_if(group.scenario.swarm->kinds, [](scenarios::FaultKind kind) { return !reaches_hosted_servers(kind); });
    group.scenario = programs.target().applied_to(std::move(group.scenario));
  }
  ProgramSearch search{programs, seeds, settings,
                       arguments.focus == "all" && uses_feedback(arguments, settings, "feature-time")};
  return run_sweep(sweep, settings, search);
}

}  // namespace

int fuzz_command(const FuzzArguments& arguments) {
  const SweepArguments& sweep = arguments.sweep;
  const auto reject = [&](const std::string& why) { return complain(printable(why), sweep.json, exit_usage); };
  const auto names = generator::required_feature_names();
  const std::string_view required = arguments.focus;
  const auto focused = components_in_focus(arguments.focus);
  const bool has_target = !sweep.target.empty() && sweep.target != "simulator";
  if (required == "upgrade" && !has_target)
    return reject("--focus upgrade needs a Kafka release, such as --target kafka-sim:4.4.0");
  if (focused.empty() && std::ranges::count(names, required) == 0 && required != "upgrade") {
    return reject(fmt::format("--focus: \"{}\" is not one of {}, components, or component:NAME (see `squall list components`)",
                              required, fmt::join(names, ", ")));
  }
  if (!focused.empty() && omits_components(arguments))
    return reject("--no-components or --without components leaves nothing in this --focus; remove one");
  for (const std::string& name : arguments.without) {
    if (std::ranges::count(fuzz_mechanisms, name) == 0)
      return reject(fmt::format("--without: \"{}\" is not one of {}", name, fmt::join(fuzz_mechanisms, ", ")));
  }
  std::optional<ProgramScenarios> programs;
  if (has_target || !sweep.against.empty() || !sweep.keep.empty()) {
    auto created = ProgramScenarios::create(arguments, {.required = required, .omitted = omitted_features(arguments.without)});
    if (!created) return reject(created.error());
    programs.emplace(*std::move(created));
  }
  if (arguments.show) {
    if (*arguments.show > last_fuzz_seed) return reject(fmt::format("--show: seeds go up to {}", last_fuzz_seed));
    if (programs) return show_program_scenario(*programs, *arguments.show);
    if (focused.size() > 1) return reject("--show prints one scenario; use --focus component:NAME");
    fmt::print("{}", !focused.empty() ? component_scenario_text(*focused.front().component, *arguments.show)
                                      : generator::generate({.seed = *arguments.show,
                                                             .run_seed = *arguments.show,
                                                             .required = required,
                                                             .omitted = omitted_features(arguments.without)})
                                            .text);
    return exit_held;
  }
  auto settings = common_sweep_settings(sweep);
  if (!settings) return reject(settings.error());
  const auto seeds = fuzz_seeds(sweep.seeds, settings->has_budget());
  if (!seeds) return reject(seeds.error());
  std::error_code ignored;
  if (std::filesystem::exists(sweep.out, ignored) && !std::filesystem::is_directory(sweep.out, ignored)) {
    return reject(fmt::format("--out: {} is not a directory; name another one", sweep.out));
  }
  const bool feedback = settings->has_budget() && !arguments.no_feedback;
  if (focused.empty()) settings->scenarios = generated_scenario_groups();
  settings->generated = true;
  settings->identity = fmt::format("fuzz {} {} {}", seeds->first, seeds->last, feedback);
  settings->description = "generated scenarios, seeds " + (sweep.seeds.empty() ? "1.." : sweep.seeds);
  if (required != "all") {
    settings->identity += " " + arguments.focus;
    settings->description += ", focus " + arguments.focus;
  }
  for (const std::string& name : arguments.without) settings->identity += " without " + name;
  if (programs) return fuzz_programs(arguments, *settings, {*seeds, settings->shard}, *programs);
  return run_fuzz(arguments, *settings, {*seeds, settings->shard}, focused);
}

}  // namespace squall::tools
