#include "tools/squall/commands/trial.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sstream>

#include "base/assert.h"
#include "base/text.h"
#include "harness/search/shrink/chain_subject.h"
#include "harness/targets/sim/run_scenario.h"
#include "harness/verdict/phase_names.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::tools {
namespace {

using scenarios::Failure;
using scenarios::Firing;

// The run under way: a failed assert is told of without a context.
struct Told {
  sim::Simulation* simulation = nullptr;
  Instant begun{};  // 0: the workloads have not begun
  // For each firing, the size of the fault ledger after it.
  std::vector<std::size_t> ledger_sizes;
};
Told told;

// A firing owns the ledger entries since the one before it.
void say_firings_without_effect(const std::vector<sim::FaultEntry>& ledger) {
  std::size_t entry = 0;
  for (std::size_t firing = 0; firing < told.ledger_sizes.size(); ++firing) {
    bool has_effect = entry == told.ledger_sizes[firing];  // unknown
    for (; entry < std::min(told.ledger_sizes[firing], ledger.size()); ++entry)
      has_effect = has_effect || ledger[entry].effects > 0;
    if (!has_effect) fmt::print("idle {}\n", firing);
  }
}

void say_failed(const scenarios::Finding& finding) {
  const Duration under_way = told.begun == Instant{} ? Duration{} : finding.at - told.begun;
  fmt::print("failed {} {} {}\n{}\n{}\n{}\n{}\n", finding.check, finding.at.time_since_epoch().count(), under_way.count(),
             finding.code, printable(finding.subject.item), partition_name_of(finding.subject), printable(finding.what));
}

void say_assert(std::string_view what, std::string_view file, int line) {
  if (told.simulation != nullptr) {
    say_firings_without_effect(told.simulation->ledger().entries());
    const std::string place = fmt::format("{}:{}", file, line);
    say_failed({"nothing_asserts", fmt::format("{} ({})", what, place), told.simulation->now(), place});
  }
  std::fflush(stdout);
  std::_Exit(exit_failed);
}

std::string names_text(const std::vector<std::string>& names) {
  return names.empty() ? "-" : fmt::format("{}", fmt::join(names, ","));
}

std::vector<std::string> read_names(const std::string& text) {
  std::vector<std::string> names;
  std::istringstream all{text == "-" ? "" : text};
  for (std::string name; std::getline(all, name, ',');) names.push_back(name);
  return names;
}

}  // namespace

int run_trial(const scenarios::Scenario& scenario, std::uint64_t seed, const std::vector<scenarios::Branch>& branches,
              std::optional<Duration> until) {
  told = {};
  set_failure_handler(say_assert);
  scenarios::RunOptions options;
  options.seed = seed;
  options.branches = branches;
  options.until = until;
  options.ready = [](sim::Simulation& simulation) { told.simulation = &simulation; };
  options.progress = [&](const scenarios::Progress& progress) {
    if (progress.phase == scenarios::load_phase) told.begun = progress.until - scenario.run.duration;
  };
  options.on_fault = [](const Firing& firing) {
    told.ledger_sizes.push_back(told.simulation->ledger().injected());
    fmt::print("fired {} {} {} {} {} {}\n", firing.fault, firing.at.count(), firing.lasts.count(), names_text(firing.node),
               names_text(firing.from), names_text(firing.to));
  };
  const auto result = scenarios::run_scenario(scenario, options);
  if (!result || result->findings.empty()) return exit_held;
  say_firings_without_effect(result->faults);
  say_failed(result->findings.front());
  return exit_failed;
}

std::optional<Failure> read_trial(const std::string& said, std::uint64_t seed) {
  Failure failure;
  failure.seed = seed;
  std::istringstream lines{said};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words{line};
    std::string kind;
    std::int64_t at = 0;
    std::int64_t length = 0;
    words >> kind;
    if (kind == "fired") {
      Firing firing;
      std::string node;
      std::string from;
      std::string to;
      words >> firing.fault >> at >> length >> node >> from >> to;
      firing.at = Duration{at};
      firing.lasts = Duration{length};
      firing.node = read_names(node);
      firing.from = read_names(from);
      firing.to = read_names(to);
      failure.firings.push_back(std::move(firing));
    } else if (kind == "idle") {
      words >> failure.without_effect.emplace_back();
    } else if (kind == "failed") {
      words >> failure.check >> at >> length;
      for (std::string* text : {&failure.code, &failure.item, &failure.partition, &failure.what}) std::getline(lines, *text);
      failure.at = Duration{at};
      failure.under_way = Duration{length};
      return failure;
    }
  }
  return std::nullopt;
}

}  // namespace squall::tools
