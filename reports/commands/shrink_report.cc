#include "reports/commands/shrink_report.h"

#include <fmt/core.h>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/diagnosis.h"
#include "reports/run/json.h"
#include "reports/run/needed_faults_report.h"
#include "sim/verdict/timeline.h"

namespace squall::reports {
namespace {

Json shrink_measure_json(const ShrinkMeasure& one) {
  if (one.size.operations > 0) return Json::object({{"lines", one.size.lines}, {"operations", one.size.operations}});
  return Json::object({{"lines", one.size.lines},
                       {"lines_of_faults_and_workloads", one.size.lines_of_faults_and_workloads},
                       {"faults", one.faults},
                       {"nodes", one.size.nodes},
                       {"virtual_s", scenarios::seconds_json(one.at)}});
}

FailureNeeds needs_of(const scenarios::Shrunk& shrunk) {
  return measured_needs(shrunk.scenario, shrunk.failure.firings, shrunk.needs_each_fault, shrunk.failure.seed);
}

}  // namespace

Json event_chain_json(const scenarios::Chain& chain) {
  const auto step_json = [](const scenarios::ChainStep& step) {
    return Json::object({{"at_s", step.kind == "operation" ? Json{} : scenarios::seconds_json(step.at)},
                         {"kind", step.kind},
                         {"node", step.node},
                         {"text", step.text}});
  };
  return Json::object({{"subject", chain.subject}, {"steps", Json::array(chain.steps, step_json)}, {"omitted", chain.omitted}});
}

std::string event_chain_text(const scenarios::Chain& chain) {
  if (chain.steps.empty()) return "no event chain: the run that records it crashed\n";
  const std::string omitted =
      chain.omitted > 0 ? fmt::format(" ({} omitted)", counted(chain.omitted, "less relevant step")) : "";
  std::string text = fmt::format("event chain of {}{}:\n", printable(chain.subject), omitted);
  for (const scenarios::ChainStep& step : chain.steps) {
    if (step.kind == "operation") {
      text += fmt::format("  {}\n", printable(step.text));
      continue;
    }
    const std::string actor = !step.node.empty() ? step.node + " " : step.kind == "fault" ? "fault " : "";
    text += fmt::format("  {:>12}  {}\n", scenarios::show_time(step.at), printable(actor + step.text));
  }
  return text;
}

std::string shrink_text(const ShrinkOutcome& outcome) {
  const scenarios::Failure& failure = outcome.shrunk.failure;
  const auto row = [](std::string_view name, auto before, auto after) {
    return fmt::format("  {:<16}{:>8} -> {}\n", name, before, after);
  };
  const auto seconds = [](Duration time) { return static_cast<double>(time.count()) / 1e9; };
  const auto tenths = [&](Duration time) { return fmt::format("{:.1f}", seconds(time)); };
  std::string text = !outcome.applications.is_null()
                         ? failure.check + " still fails\n"
                         : fmt::format("{} still fails, at {}: {}\n", failure.check, scenarios::show_time(Instant{failure.at}),
                                       printable(failure.what));
  if (!outcome.shrunk.scenario.cluster.programs.empty())
    text += fmt::format("  needs: {}\n", needs_text(needs_of(outcome.shrunk)));
  if (outcome.shrunk.scenario.component) {
    text = fmt::format("{} still fails: {}\n", failure.check, printable(failure.what));
    text += row("operations", outcome.before.size.operations, outcome.after.size.operations);
  } else {
    text += row("lines", outcome.before.size.lines, outcome.after.size.lines);
    text += row("faults", outcome.before.faults, outcome.after.faults);
    text += row("nodes", outcome.before.size.nodes, outcome.after.size.nodes);
    text += row("virtual seconds", tenths(outcome.before.at), tenths(outcome.after.at));
  }
  const char* const finished = outcome.shrunk.scenario.cluster.programs.empty()
                                   ? "nothing more can be removed"
                                   : "done; the cluster and its settings were not reduced";
  text += fmt::format("{} in {:.0f} s; {}\n", counted(outcome.runs, "run"), seconds(outcome.wall),
                      outcome.shrunk.complete ? finished : "more --seconds may shrink it further");
  if (!outcome.smaller()) text += "no smaller scenario was found\n";
  if (outcome.applications.is_null()) return text + event_chain_text(outcome.chain);
  return text + scenarios::diagnosis_text(outcome.applications["diagnosis"]) +
         scenarios::labelled_line("mode", outcome.applications["mode"].string().value_or(""));
}

std::string shrink_json(const ShrinkOutcome& outcome, const std::string& bundle_file) {
  const scenarios::Failure& failure = outcome.shrunk.failure;
  Json json = Json::object({{"verdict", outcome.smaller() ? "shrunk" : "no-smaller"},
                            {"id", outcome.id},
                            {"check", failure.check},
                            {"what", failure.what},
                            {"seed", failure.seed},
                            {"before", shrink_measure_json(outcome.before)},
                            {"after", shrink_measure_json(outcome.after)},
                            {"complete", outcome.shrunk.complete},
                            {"runs", outcome.runs},
                            {"wall_s", scenarios::seconds_json(outcome.wall)},
                            {"scenario", outcome.text},
                            {"chain", event_chain_json(outcome.chain)}});
  if (!outcome.applications.is_null())
    json.add({{"time", outcome.applications["time"]}, {"diagnosis", outcome.applications["diagnosis"]}});
  if (!outcome.shrunk.scenario.cluster.programs.empty()) json.add("needs", needs_json(needs_of(outcome.shrunk)));
  if (!bundle_file.empty()) json.add("bundle", bundle_file);
  return json.dump() + "\n";
}

}  // namespace squall::reports
