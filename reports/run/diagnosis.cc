#include "reports/run/diagnosis.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>
#include <vector>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "reports/run/delay_lines.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/programs/gaps.h"
#include "sim/verdict/catalogue.h"
#include "sim/verdict/injected_faults.h"

namespace squall::scenarios {
namespace {

struct FindingAdvice {
  std::string what;
  std::string cause;
  std::string fix;
  Instant since{};  // earlier output is unrelated
  bool is_guess = false;
};

const OutcomeProblem* outcome_problem_of(const Finding& finding, const RunResult& result) {
  if (!result.applications || !result.applications->outcomes) return nullptr;
  for (const OutcomeSummary& outcome : result.applications->outcomes->declared) {
    for (const OutcomeProblem& one : outcome.problems) {
      if (one.check == finding.check && one.code == finding.code && outcome.name == finding.subject.item) return &one;
    }
  }
  return nullptr;
}

// Whether such a finding in the traffic of the service is the mistake that leads to this fate.
bool explains_fate(const ApplicationFinding& finding, InputFate::Kind fate) {
  using enum FindingKind;
  using Fate = InputFate::Kind;
  const bool is_redelivered =
      fate == Fate::redelivered || fate == Fate::redelivered_after_exit || fate == Fate::redelivered_after_pause;
  switch (finding.kind) {
    case acknowledged_records_lost:
    case sequence_skipped:
    case no_progress: return fate < Fate::aborted_copy && finding.level == FindingLevel::error;
    case writes_abandoned:
      return fate == Fate::dropped_near_fault || fate == Fate::request_not_stored || fate == Fate::call_not_stored;
    case commit_past_fetched:
    case records_skipped: return fate == Fate::skipped;
    case commit_outside_transaction: return is_redelivered || fate == Fate::transaction_not_repeated;
    case commit_off_by_one: return is_redelivered;
    case poll_interval_exceeded:
    case offset_rewind: return fate == Fate::redelivered;
    case retry_duplicates: return fate == Fate::written_again;
    case aborted_records_read: return fate == Fate::aborted_copy;
    case reordered_by_retry: return fate == Fate::overtaken;
    default: return false;
  }
}

FindingAdvice advice_on(const Finding& finding, const RunResult& result, const ApplicationsResult& programs) {
  if (result.hosted != nullptr && !judges_applications(finding.check)) {
    return {finding.what, "A check of the servers failed. This does not show a bug in the application.",
            "Replay the bundle with --keep, and read the servers' logs."};
  }
  if (!judges_applications(finding.check)) {
    return {finding.what, "A check of Squall's simulated cluster failed. This does not show a bug in the application.",
            "Unless the scenario's own settings or bounds explain it, report it as a bug in Squall, with the bundle."};
  }
  if (const OutcomeProblem* const problem = outcome_problem_of(finding, result)) {
    const Instant first_input = problem->inputs.empty() ? Instant{} : problem->inputs.front().at.value_or(Instant{});
    const FateText why = problem_text(*problem, result);
    return {problem->what, why.cause, why.fix, first_input - std::chrono::seconds{10}, why.is_guess};
  }
  if (programs.traffic) {
    for (const ApplicationFinding& one : programs.traffic->findings) {
      if (info_of(one.kind).name != finding.check) continue;
      return {finding.what +
                  (one.evidence.empty() || finding.what.contains(one.evidence.front()) ? "" : "; " + one.evidence.front()),
              std::string{cause_of(one)}, std::string{usual_fix_of(one)}};
    }
  }
  const std::string cause = finding.code == "out_of_memory" ? "Its processes used more memory than its limit." : "";
  return {finding.what, cause, std::string{application_remedy(finding.check, finding.code)}};
}

std::vector<std::string> last_output_lines(const ApplicationsResult& programs, bool only_errors, Instant since = {}) {
  constexpr std::size_t lines_max = 8;
  // The last lines are the likeliest to have the reason, anywhere in them.
  constexpr std::size_t whole_lines = 3;
  constexpr std::size_t whole_width_max = 2'000;
  constexpr std::size_t width_max = 400;
  // A database logs its shutdown last. Its lines count only if it has failed.
  std::set<std::string> quiet;
  for (const ReplicaResult& one : programs.replicas) {
    const bool has_worked =
        std::ranges::all_of(one.runs, [](const ProgramRun& run) { return run.ready && run.end != ProgramRun::End::exited; });
    if (one.is_service && one.requests == 0 && has_worked &&
        std::ranges::count(programs.http, one.application, &HttpCounts::application) == 0)
      quiet.insert(one.node);
  }
  std::vector<std::string> lines;
  for (const OutputLine& line : programs.output | std::views::reverse) {
    if (lines.size() == lines_max || line.at < since) break;
    if (quiet.contains(line.node)) continue;
    if (only_errors && line.stream != supervisor::OutputStream::error) continue;
    lines.insert(lines.begin(),
                 fmt::format("{} {}: {}", show_time(line.at), line.node,
                             without_middle(line.text, lines.size() < whole_lines ? whole_width_max : width_max)));
  }
  return lines;
}

std::vector<std::string> last_delay_lines(const ApplicationsResult& programs, Instant until) {
  supervisor::RecordedDelays all;
  for (const ReplicaResult& replica : programs.replicas) std::ranges::copy(replica.delays, std::back_inserter(all));
  return delay_lines(all, until);
}

std::string labelled_lines(std::string_view label, JsonView lines) {
  std::string text;
  for (const JsonView line : lines.elements()) text += labelled_line(text.empty() ? label : "", line.string().value_or(""));
  return text;
}

// The innermost frames show the wait, and the outermost ones the program's own code.
std::string stacks_text(JsonView stacks) {
  constexpr std::size_t inner_frames = 7;
  constexpr std::size_t outer_frames = 3;
  constexpr std::size_t width_max = 200;
  const std::vector<JsonView> threads = stacks.elements();
  const auto is_native = [](JsonView one) { return one["thread"].string().value_or("").starts_with("native"); };
  // After the language's own stacks, the first native one is enough.
  const auto own = static_cast<std::size_t>(std::ranges::find_if(threads, is_native) - threads.begin());
  const std::size_t threads_max = own > 0 && own < 6 ? own + 1 : 6;
  std::string text;
  for (const JsonView one : threads | std::views::take(threads_max)) {
    text += labelled_line(text.empty() ? "stacks" : "",
                          fmt::format("{}, {}:", one["node"].string().value_or(""), one["thread"].string().value_or("")));
    const std::vector<JsonView> frames = one["frames"].elements();
    for (std::size_t at = 0; at < frames.size(); ++at) {
      const bool is_shown = at < inner_frames || at + outer_frames >= frames.size();
      if (is_shown || at == inner_frames)
        text +=
            labelled_line("", fmt::format("  {}", is_shown ? frames[at].string().value_or("").substr(0, width_max) : "..."));
    }
  }
  if (threads.size() > threads_max)
    text += labelled_line("", fmt::format("and {} more, in the page and the JSON", threads.size() - threads_max));
  return text;
}

}  // namespace

Json stacks_json(const ApplicationsResult& programs) {
  Json stacks = Json::array();
  for (const ReplicaResult& replica : programs.replicas) {
    for (const supervisor::ThreadStack& one : replica.stacks)
      stacks.push_back(Json::object({{"node", replica.node}, {"thread", one.thread}, {"frames", Json::array(one.frames)}}));
  }
  return stacks;
}

std::string read_stacks_text(const RunResult& result, bool is_whole) {
  constexpr std::size_t frames_max = 16;
  if (result.verdict != Verdict::interrupted) return {};
  std::string text;
  for (const ReplicaResult& replica : result.applications->replicas) {
    for (const supervisor::ThreadStack& one : replica.stacks) {
      text += printable(fmt::format("stack of {}, {}", replica.node, one.thread)) + "\n";
      const std::size_t shown = is_whole ? one.frames.size() : std::min(one.frames.size(), frames_max);
      for (const std::string& frame : one.frames | std::views::take(shown)) text += "  " + printable(frame) + "\n";
      if (shown < one.frames.size()) text += fmt::format("  and {} outer frames: --details\n", one.frames.size() - shown);
    }
  }
  return text.empty() ? text : text + "\n";
}

FateText problem_text(const OutcomeProblem& problem, const RunResult& result) {
  const InputFate& fate = problem.fate;
  SQUALL_ASSERT(result.applications, "only a run with applications has outcomes");
  const auto& traffic = result.applications->traffic;
  const auto is_evidence = [&](const ApplicationFinding& one) {
    const std::string& application = one.source.application;
    return explains_fate(one, fate.kind) &&
           (fate.services.empty() || fate.services.contains(application) || fate.next_writers.contains(application));
  };
  if (!traffic || std::ranges::none_of(traffic->findings, is_evidence)) return fate_text(fate, result.timeline);
  const ApplicationFinding& found = *std::ranges::find_if(traffic->findings, is_evidence);
  const std::string evidence = fmt::format("{} Seen in {}: {}", cause_of(found), culprit_of(found),
                                           printable(found.evidence.empty() ? describe(found) : found.evidence.front()));
  // The traffic settles which of two services is at fault.
  const bool is_of_writer = fate.next_writers.contains(found.source.application) && problem.code == "missing";
  const std::string cause = is_of_writer ? printable(found.source.application) + " never stored it in the next place"
                                         : fate_text(fate, result.timeline).cause;
  return {fmt::format("{}. {}", cause, evidence), std::string{usual_fix_of(found)}};
}

FateText first_finding_cause(const RunResult& result) {
  SQUALL_ASSERT(result.applications && !result.findings.empty(), "only a failed run with applications has a diagnosis");
  FindingAdvice advice = advice_on(result.findings.front(), result, *result.applications);
  return {std::move(advice.cause), std::move(advice.fix), advice.is_guess};
}

std::string finding_text(const Finding& finding, const RunResult& result) {
  const OutcomeProblem* const problem = outcome_problem_of(finding, result);
  if (problem == nullptr) return finding.what;
  const FateText why = problem_text(*problem, result);
  return fmt::format("{}. Likely cause: {}. Usual fix: {}", finding.what, why.cause, why.fix);
}

const InputDelay* slowest_input_of(const RunResult& result) {
  if (!result.applications || !result.applications->outcomes) return nullptr;
  const InputDelay* slowest = nullptr;
  for (const OutcomeSummary& one : result.applications->outcomes->declared) {
    if (one.slowest && (slowest == nullptr || one.slowest->total > slowest->total)) slowest = &*one.slowest;
  }
  return slowest;
}

bool judges_applications(std::string_view check) {
  const CheckInfo* const info = find_check(check);
  return (info != nullptr && info->file.contains("features/applications")) ||
         std::ranges::count(finding_kinds, check, &FindingKindInfo::name) > 0 ||
         std::ranges::count(impact_bound_keys, check, &ImpactBoundKey::name) > 0;
}

std::string finding_explanation(std::string_view name) {
  for (std::size_t index = 0; index < finding_kinds.size(); ++index) {
    const auto kind = static_cast<FindingKind>(index);
    if (info_of(kind).name == name) return fmt::format("{} {}", cause_of(kind), usual_fix_of(kind));
  }
  return {};
}

std::string labelled_line(std::string_view label, std::string_view text) {
  return text.empty() ? "" : fmt::format("  {:<12} {}\n", label, printable(text));
}

std::string virtual_time_doubt(const RunResult& result) {
  if (!result.applications || result.applications->mode != supervisor::TimeMode::virtual_time ||
      !injected_faults(result.timeline).empty())
    return "";
  if (!result.findings.empty() && !judges_applications(result.findings.front().check)) return "";
  const auto has_results = [](const OutcomeSummary& one) { return one.results > 0; };
  const bool has_worked =
      result.applications->outcomes && std::ranges::any_of(result.applications->outcomes->declared, has_results);
  std::vector<std::string> gaps;
  for (const supervisor::EmulationGap& gap : supervisor::emulation_gaps) {
    const bool can_explain =
        gap.effect == supervisor::GapEffect::any || (gap.effect == supervisor::GapEffect::no_result && !has_worked);
    if (can_explain && std::ranges::count(result.differences, gap.name, &KnownDifference::name) > 0)
      gaps.push_back(fmt::format("{}: {}", gap.name, gap.text));
  }
  return gaps.empty() ? "" : fmt::format("may be the cause, because the run touched {}", fmt::join(gaps, " It also touched "));
}

std::string virtual_time_text(std::string_view doubt, std::string_view command) {
  if (doubt.empty()) return "";
  return labelled_line("virtual time", doubt) + labelled_line("to check", command) +
         labelled_line("warning",
                       "in real time the program is not isolated: it reaches real services, and its file writes persist");
}

Json diagnosis_json(const RunResult& result) {
  constexpr std::size_t faults_max = 12;
  SQUALL_ASSERT(result.applications && !result.findings.empty(), "only a failed run with applications has a diagnosis");
  const ApplicationsResult& programs = *result.applications;
  const Finding& finding = result.findings.front();
  const FindingAdvice advice = advice_on(finding, result, programs);
  const std::vector<InjectedFault> injected = injected_faults(result.timeline);
  Json faults = Json::array(injected | std::views::take(faults_max),
                            [](const InjectedFault& fault) { return Json{show_time(fault.at) + " " + fault.text()}; });
  if (injected.size() > faults_max) faults.push_back(fmt::format("and {} more", injected.size() - faults_max));
  Json warnings = Json::array();
  if (programs.traffic) {
    for (const ApplicationFinding& one : programs.traffic->findings) {
      if (one.level == FindingLevel::info || info_of(one.kind).name == finding.check) continue;
      warnings.push_back(fmt::format("{}: {}. {}", info_of(one.kind).name, describe(one), usual_fix_of(one)));
    }
  }
  return Json::object({{"origin", judges_applications(finding.check) ? "application" : "cluster"},
                       {"check", finding.check},
                       {"code", finding.code},
                       {"what", advice.what},
                       {"cause", advice.cause},
                       {"fix", advice.fix},
                       {"faults", std::move(faults)},
                       {"delays", Json::array(last_delay_lines(programs, finding.at))},
                       {"warnings", std::move(warnings)},
                       {"stacks", stacks_json(programs)},
                       {"virtual_time", virtual_time_doubt(result)},
                       {"output", Json::array(last_output_lines(programs, true, advice.since))}});
}

std::string diagnosis_text(JsonView diagnosis) {
  const auto member = [&](std::string_view key) { return diagnosis[key].string().value_or(""); };
  const std::string faults = labelled_lines("faults", diagnosis["faults"]);
  return fmt::format("violation of {}\n", printable(member("check"))) + labelled_line("found", member("what")) +
         (faults.empty() && diagnosis["faults"].exists() ? labelled_line("faults", "none") : faults) +
         labelled_lines("last delays", diagnosis["delays"]) + labelled_lines("stderr", diagnosis["output"]) +
         labelled_lines("also seen", diagnosis["warnings"]) + stacks_text(diagnosis["stacks"]) +
         labelled_line("likely cause", member("cause")) + labelled_line("usual fix", member("fix")) +
         virtual_time_text(member("virtual_time"),
                           diagnosis["real_time_command"].string().value_or("this command with --time real"));
}

std::string last_output_text(const RunResult& result) {
  return result.applications ? labelled_lines("last output", Json::array(last_output_lines(*result.applications, false))) : "";
}

Json rerun_json(Rerun rerun, bool is_virtual_time, std::string_view difference) {
  const auto json = [](std::string_view result, const std::string& message) {
    return Json::object({{"result", result}, {"message", message}});
  };
  std::string why =
      "the program uses something that Squall does not control, such as a file outside the run or hardware randomness";
  if (supervisor::has_random_addresses()) why = supervisor::random_addresses_effect;
  if (!difference.empty()) why = fmt::format("{}; {}", why, difference);
  if (!is_virtual_time) why = "runs in real time differ";
  if (rerun == Rerun::identical) return json("identical", "the failure repeated, with identical requests and output");
  if (rerun == Rerun::same_failure)
    return json("same-failure", "the failure repeated, in a run that was not identical: " + why);
  return json("not-repeated", "the failure did NOT repeat: " + why);
}

}  // namespace squall::scenarios
