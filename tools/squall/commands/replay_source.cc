#include "tools/squall/commands/replay_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "core/base/text.h"
#include "reports/run/real_run_report.h"
#include "sim/runner/component_scenario.h"
#include "sim/runner/generator/generator.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/serve/input.h"
#include "sim/serve/served_run_id.h"
#include "sim/targets/hosted/program_identity.h"
#include "tools/squall/host/library.h"

namespace squall::tools {
namespace {

std::string build_difference(const BuildInfo& recorded, const BuildInfo& current) {
  if (recorded == current) return {};
  return fmt::format("the bundle was written by a different build, squall {}; this is {}; for an exact replay use {}{}",
                     recorded.to_string(), current.to_string(),
                     recorded.commit.empty() ? "the build that wrote it" : "commit " + recorded.commit,
                     recorded.source == SourceState::dirty ? " with the same uncommitted changes" : "");
}

// Stops just past the size limit, because a pipe or a device may never end.
std::expected<std::string, std::string> read_bundle_file(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string text;
  std::array<char, 4096> block{};
  while (file && text.size() <= bundle_size_limit(text)) {
    file.read(block.data(), std::ssize(block));
    text.append(block.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad()) return std::unexpected(fmt::format("cannot be read: {}", std::strerror(errno)));
  return text;
}

std::expected<ReplaySource, std::string> load_bundle(const std::string& path) {
  const auto text = read_bundle_file(path);
  if (!text) return std::unexpected(fmt::format("{}: {}", path, text.error()));
  const auto bundle = parse_bundle(*text);
  if (!bundle) return std::unexpected(fmt::format("{}: {}", path, bundle.error()));
  if (bundle->recording) {
    if (const auto valid = scenarios::check_inputs(bundle->recording->blocks); !valid) {
      return std::unexpected(fmt::format("{}: corrupt bundle: in the recorded input, {}; copy it again", path, valid.error()));
    }
  }
  auto scenario = scenarios::parse_scenario(bundle->scenario_text, path + " (scenario)", bundle->id.name,
                                            bundle->recording ? scenarios::Clients::outside : scenarios::Clients::simulated);
  if (!scenario) {
    const std::string difference = build_difference(bundle->build, this_build());
    return std::unexpected(
        fmt::format("{}; {}", scenario.error().to_string(), difference.empty() ? "the bundle may be corrupt" : difference));
  }
  if (scenario->digest != bundle->id.digest) {
    return std::unexpected(
        fmt::format("{}: corrupt bundle: its scenario has digest {}, but its id names {}; copy it again, or save the edited "
                    "scenario as a file and use `squall run`",
                    path, scenario->digest, bundle->id.digest));
  }
  if (bundle->programs) *scenario = scenarios::with_default_program(*scenario, bundle->programs->server_program);
  if (bundle->has_server_programs && scenario->cluster.programs.empty()) {
    return std::unexpected(path + ": corrupt bundle: it names no server program; copy it again");
  }
  return ReplaySource{std::move(*scenario), bundle->id, path, *bundle};
}

// Only the scenario of a plain seed can be generated again.
std::expected<ReplaySource, std::string> regenerate(const scenarios::RunId& id) {
  for (const std::string_view focus : generator::required_feature_names()) {
    const generator::GeneratedScenario generated =
        generator::generate({.seed = id.seed, .run_seed = id.seed, .required = focus});
    auto scenario = scenarios::parse_scenario(generated.text, generated.name, generated.name);
    if (scenario && scenario->name == id.name && scenario->digest == id.digest)
      return ReplaySource{std::move(*scenario), id, "", std::nullopt};
  }
  return std::unexpected(fmt::format(
      "{} is a mutated scenario, or comes from another build; use the bundle that `squall fuzz` wrote for it", id.to_string()));
}

std::expected<ReplaySource, std::string> load_id_or_bundle(const std::string& id_or_file) {
  const auto id = scenarios::RunId::parse(id_or_file);
  std::error_code ignored;
  if (id && id_or_file.ends_with(scenarios::served_id_suffix) && !std::filesystem::exists(id_or_file, ignored)) {
    return std::unexpected(
        fmt::format("{} had outside clients, so its id cannot repeat it; record a run with `squall serve --bundle FILE`, and "
                    "replay that file",
                    id_or_file));
  }
  if (id && !scenarios::real_target_of(id_or_file).empty() && !std::filesystem::exists(id_or_file, ignored)) {
    return std::unexpected(fmt::format(
        "{} ran on real processes, so it cannot be replayed or shrunk; repeat it with `{}`, or try the same seed on the "
        "simulator",
        id_or_file, scenarios::repeat_command("squall", id->name, id->seed, scenarios::real_target_option_of(id_or_file))));
  }
  if (id && std::ranges::count(generator::scenario_names(), id->name) > 0) return regenerate(*id);
  if (id && id->name.starts_with(scenarios::generated_component_prefix)) {
    const auto generated =
        scenarios::generated_component_scenario(id->name.substr(scenarios::generated_component_prefix.size()), id->seed);
    if (generated && generated->digest == id->digest) return ReplaySource{*generated, *id, "", std::nullopt};
    return std::unexpected(id_or_file + " is no run of this build; use the bundle that `squall fuzz` wrote for it");
  }
  const auto scenario = load_replayed(id_or_file);
  if (id && scenario) return ReplaySource{*scenario, *id, scenario->file, std::nullopt};
  if (std::filesystem::exists(id_or_file, ignored)) return load_bundle(id_or_file);
  return std::unexpected(id ? scenario.error() : scenario.error() + ", and no bundle file has that name");
}

}  // namespace

std::expected<ReplaySource, std::string> load_replay_source(const std::string& id_or_file) {
  const std::string_view servers = scenarios::hosted_target_of(id_or_file);
  if (std::error_code ignored; servers.empty() || std::filesystem::exists(id_or_file, ignored))
    return load_id_or_bundle(id_or_file);
  auto source = load_id_or_bundle(scenarios::without_hosted_target(id_or_file));
  if (source) source->server_programs = servers;
  return source;
}

std::expected<ReplaySource, std::string> load_run_to_change(const std::string& argument, std::string_view target,
                                                            std::string_view purpose) {
  std::error_code ignored;
  const bool is_shipped = !std::filesystem::exists(argument, ignored) && find_scenario(argument).has_value();
  if (!argument.ends_with(".toml") && !is_shipped) {
    auto source = load_replay_source(argument);
    if (!source || !source->bundle || !source->bundle->recording) return source;
    return std::unexpected(
        fmt::format("{} was written by `squall serve`; it cannot be {}, because its recorded requests fit only this run",
                    argument, purpose));
  }
  const auto scenario = load_scenario_for(target, argument);
  if (!scenario) return std::unexpected(scenario.error());
  return ReplaySource{*scenario, {scenario->name, scenario->run.first_seed, scenario->digest}, scenario->file, std::nullopt};
}

void warn_of_different_build(const ReplaySource& source) {
  if (!source.bundle || source.bundle->build == this_build()) return;
  fmt::print(stderr, "warning: {}\n", printable(build_difference(source.bundle->build, this_build())));
}

TraceCheck check_trace(const Bundle& bundle, const BuildInfo& current, std::string_view trace) {
  if (bundle.trace.empty()) return {"not-compared", "trace hash not compared: the bundle's run did not finish"};
  if (trace.empty()) return {"not-compared", "trace hash not compared: the replay was stopped early"};
  if (trace == bundle.trace) return {"matches", "trace hash matches the bundle: this is the same run"};
  const std::string differs = fmt::format("trace hash {} differs from the bundle's {}", trace, bundle.trace);
  if (bundle.build != current) return {"differs", fmt::format("{}: {}", differs, build_difference(bundle.build, current))};
  if (current.source != SourceState::clean) {
    return {"differs", fmt::format("{}: both builds are {}, so their sources may differ", differs, current.to_string())};
  }
  return {"differs",
          fmt::format("not deterministic: {} on the same clean commit {}; unless the bundle was edited, report it as a bug",
                      differs, current.commit),
          true};
}

}  // namespace squall::tools
