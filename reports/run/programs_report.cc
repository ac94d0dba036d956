#include "reports/run/programs_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <span>
#include <utility>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/application_output.h"
#include "reports/run/diagnosis.h"
#include "reports/run/fate_text.h"
#include "reports/run/json.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/scenario/language/date.h"

namespace squall::scenarios {
namespace {

std::string_view program_end_name(ProgramRun::End end) {
  constexpr auto names = std::to_array<std::string_view>({"running", "exited", "stopped", "stop-timeout", "killed"});
  return names.at(std::to_underlying(end));
}

std::string replica_summary(const ReplicaResult& replica) {
  std::string text = fmt::format("{}: {}, {}, {} of output", replica.node, counted(replica.runs.size(), "start"),
                                 counted(replica.requests, "request"), counted(replica.output_lines, "line"));
  const auto add = [&](ProgramRun::End end, std::string_view what) {
    const auto count = std::ranges::count_if(
        replica.runs, [end](const ProgramRun& run) { return run.end == end && !run.has_exceeded_memory; });
    if (count > 0) text += fmt::format("; {} {}", what, counted(count, "time"));
  };
  add(ProgramRun::End::killed, "killed");
  add(ProgramRun::End::exited, "exited by itself");
  add(ProgramRun::End::stop_timeout, "outlasted its stop timeout");
  std::int64_t peak = 0;
  for (const ProgramRun& run : replica.runs) peak = std::max(peak, run.peak_memory);
  if (peak > 0) text += "; used up to " + show_size(peak);
  if (const auto count = std::ranges::count(replica.runs, true, &ProgramRun::has_exceeded_memory); count > 0)
    text += ", and was killed at its memory limit " + counted(count, "time");
  return text;
}

Json replica_result_json(const ReplicaResult& replica) {
  const auto start_json = [](const ProgramRun& run) {
    Json json = Json::object({{"started_s", seconds_json(run.started)},
                              {"ended_s", run.end == ProgramRun::End::running ? Json{} : seconds_json(run.ended)},
                              {"end", program_end_name(run.end)}});
    if (run.end == ProgramRun::End::exited || run.end == ProgramRun::End::stopped) {
      json.add({{"code", run.exit.code}, {"signal", run.exit.signal}});
    }
    if (run.peak_memory > 0) json.add({{"peak_memory_bytes", run.peak_memory}, {"out_of_memory", run.has_exceeded_memory}});
    return json;
  };
  return Json::object({{"application", replica.application},
                       {"node", replica.node},
                       {"requests", replica.requests},
                       {"output_lines", replica.output_lines},
                       {"starts", Json::array(replica.runs, start_json)}});
}

Json program_problem_json(const ProgramProblem& one) {
  return Json::object({{"at_s", seconds_json(one.at)},
                       {"node", one.node},
                       {"what", one.problem.what},
                       {"remedy", one.problem.remedy},
                       {"fatal", one.problem.is_fatal}});
}

Json silence_json(const Silence& one) {
  return Json::object({{"application", one.source.application},
                       {"node", one.source.replica},
                       {"activity", one.kind},
                       {"name", one.name},
                       {"since_s", seconds_json(one.since)},
                       {"awaited_from_s", seconds_json(one.awaited_from)},
                       {"exited", one.has_exited}});
}

Json outcome_problem_json(const OutcomeProblem& problem, const RunResult& result) {
  const FateText why = problem_text(problem, result);
  const auto input_json = [](const AffectedInput& input) {
    return Json::object({{"id", input.id},
                         {"source", input.source},
                         {"partition", input.partition < 0 ? Json{} : Json{input.partition}},
                         {"offset", input.offset},
                         {"at_s", input.at ? seconds_json(*input.at) : Json{}}});
  };
  return Json::object({{"check", problem.check},
                       {"code", problem.code},
                       {"count", problem.count},
                       {"what", problem.what},
                       {"cause", why.cause},
                       {"fix", why.fix},
                       {"inputs", Json::array(problem.inputs, input_json)}});
}

Json input_delay_json(const InputDelay& delay, const RunResult& result) {
  return Json::object({{"id", printable(delay.id)},
                       {"total_s", seconds_json(Instant{delay.total})},
                       {"place", printable(delay.place.name)},
                       {"place_s", seconds_json(Instant{delay.length})},
                       {"services", Json::array(delay.services)},
                       {"cause", delay_text(delay, result.timeline).cause}});
}

Json outcome_summary_json(const OutcomeSummary& outcome, const RunResult& result) {
  const auto measured = [&](std::int64_t count) { return outcome.not_judged.empty() ? Json{count} : Json{}; };
  return Json::object({{"name", outcome.name},
                       {"promise", outcome.promise},
                       {"summary", describe(outcome)},
                       {"inputs", measured(outcome.inputs)},
                       {"results", measured(outcome.results)},
                       {"missing", measured(outcome.missing)},
                       {"repeated", measured(outcome.repeated)},
                       {"problems", Json::array(outcome.problems,
                                                [&](const OutcomeProblem& one) { return outcome_problem_json(one, result); })},
                       {"slowest", outcome.slowest ? input_delay_json(*outcome.slowest, result) : Json{}},
                       {"notes", Json::array(outcome.notes)}});
}

Json output_line_json(const OutputLine& line) {
  return Json::object({{"at_s", seconds_json(line.at)},
                       {"node", line.node},
                       {"stream", line.stream == supervisor::OutputStream::out ? "stdout" : "stderr"},
                       {"text", line.text}});
}

Json logged_request_json(const LoggedRequest& request) {
  return Json::object({{"at_s", seconds_json(request.sent)},
                       {"ended_s", seconds_json(request.ended)},
                       {"node", request.replica},
                       {"broker", request.broker},
                       {"api", request.api},
                       {"detail", request.detail},
                       {"error", request.error},
                       {"count", request.count}});
}

}  // namespace

std::string time_mode_name(const ApplicationsResult& programs) {
  if (programs.mode == supervisor::TimeMode::real_time) return "real time";
  return supervisor::has_random_addresses() ? "virtual time with random addresses" : "virtual time";
}

std::string time_mode_text(const ApplicationsResult& programs) {
  if (programs.mode == supervisor::TimeMode::virtual_time)
    return time_mode_name(programs) + (supervisor::has_random_addresses() ? ", so a run may not repeat exactly" : "");
  if (programs.fallback_reason.empty()) return "real time, as requested, so runs do not repeat exactly";
  return "real time, so runs do not repeat exactly; virtual time is not available: " + programs.fallback_reason;
}

std::string problems_text(const ApplicationsResult& programs) {
  std::string text;
  constexpr std::int64_t alike_max = 3;
  std::map<std::string, std::int64_t> by_remedy;
  for (const ProgramProblem& one : programs.problems) {
    if (++by_remedy[one.problem.remedy] > alike_max) continue;
    text += labelled_line("problem", one.node + ": " + one.problem.what) + labelled_line("remedy", one.problem.remedy);
  }
  for (const auto& [remedy, count] : by_remedy) {
    if (count > alike_max)
      text += labelled_line("problems", fmt::format("{} more with this remedy: {}", count - alike_max, remedy));
  }
  return text;
}

std::string programs_text(const RunResult& result, bool is_brief) {
  const ApplicationsResult& programs = *result.applications;
  std::string text = "programs\n" + labelled_line("mode", time_mode_text(programs));
  const std::size_t shown = is_brief ? std::min<std::size_t>(programs.replicas.size(), 4) : programs.replicas.size();
  for (const ReplicaResult& replica : std::span{programs.replicas}.first(shown))
    text += labelled_line("replica", replica_summary(replica));
  if (shown < programs.replicas.size())
    text += labelled_line("", fmt::format("and {} more: --details", programs.replicas.size() - shown));
  for (const HttpCounts& counts : programs.http) text += labelled_line("http", describe(counts));
  text += problems_text(programs);
  for (const IdleFault& fault : programs.idle_faults) text += labelled_line("no effect", fault.name + ": " + fault.reason);
  for (const std::string& note : programs.notes) text += labelled_line("note", note);
  if (programs.outcomes) {
    for (const OutcomeSummary& outcome : programs.outcomes->declared) {
      text += labelled_line("outcome", describe(outcome));
      for (const std::string& note : outcome.notes) text += labelled_line("note", note);
    }
  }
  if (result.verdict != Verdict::held && result.verdict != Verdict::failed) text += last_output_text(result);
  if (programs.traffic) text += application_text(*programs.traffic);
  return text + "\n";
}

void add_programs_json(const Scenario& scenario, const RunResult& result, const ReportOptions& options, Json& report) {
  const ApplicationsResult& programs = *result.applications;
  const auto outcome_json = [&](const OutcomeSummary& one) { return outcome_summary_json(one, result); };
  const auto idle_json = [](const IdleFault& fault) { return Json::object({{"name", fault.name}, {"reason", fault.reason}}); };
  Json json =
      Json::object({{"time", programs.mode == supervisor::TimeMode::virtual_time ? "virtual" : "real"},
                    {"mode", time_mode_text(programs)},
                    {"date", programs.date ? Json(run_date_text(*programs.date)) : Json()},
                    {"output_hash", fmt::format("{:016x}", programs.output_hash)},
                    {"replicas", Json::array(programs.replicas, replica_result_json)},
                    {"problems", Json::array(programs.problems, program_problem_json)},
                    {"idle_faults", Json::array(programs.idle_faults, idle_json)},
                    {"notes", Json::array(programs.notes)},
                    {"outcomes", programs.outcomes ? Json::array(programs.outcomes->declared, outcome_json) : Json::array()}});
  Json errors_met = Json::object();
  for (const auto& [application, by_fault] : programs.errors_met) {
    Json of_application = Json::object();
    for (const auto& [fault, errors] : by_fault) of_application.add(fault, Json::array(errors));
    errors_met.add(application, std::move(of_application));
  }
  json.add("errors_met", std::move(errors_met));
  const auto has_check = [](const ApplicationSpec& one) { return !one.check.empty(); };
  json.add({{"faults_run", Json::array(programs.faults_run)},
            {"time_name", time_mode_name(programs)},
            {"results_checked", !scenario.outcomes.empty() || std::ranges::any_of(scenario.applications, has_check)},
            {"silences", programs.traffic ? Json::array(programs.traffic->silences, silence_json) : Json::array()}});
  if (!result.findings.empty()) json.add("diagnosis", diagnosis_json(result));
  if (result.verdict == Verdict::interrupted) json.add("stacks", stacks_json(programs));
  if (!options.rerun.is_null()) json.add("rerun", options.rerun);
  Json inputs = Json::object();
  for (const auto& [name, digest] : programs.inputs) inputs.add(name, digest);
  if (!programs.inputs.empty()) json.add("inputs", std::move(inputs));
  if (!programs.preemptions.empty()) json.add("preemptions", programs.preemptions);
  if (options.with_logs) {
    json.add({{"output", Json::array(programs.output, output_line_json)}, {"output_dropped", programs.output_lines_dropped}});
  }
  if (options.with_logs && programs.traffic) {
    const RequestLog& log = programs.traffic->requests;
    json.add({{"requests", Json::array(log.entries, logged_request_json)}, {"requests_dropped", log.dropped}});
  }
  if (programs.traffic) report.add("application", application_json(*programs.traffic, scenario.expect.impact));
  report.add("applications", std::move(json));
}

}  // namespace squall::scenarios
