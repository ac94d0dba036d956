#include "reports/commands/test_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <sstream>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/database/reader.h"
#include "reports/run/diagnosis.h"
#include "reports/sweep/junit.h"

namespace squall::reports {
namespace {

using scenarios::labelled_line;

template <class Lines>
std::string labelled_list(std::string_view label, const Lines& lines) {
  std::string text;
  for (const std::string& line : lines) text += labelled_line(text.empty() ? label : "", line);
  return text;
}

std::vector<std::string> in_rows(const std::vector<std::string>& items) {
  constexpr std::size_t width = 100;
  std::vector<std::string> rows;
  for (const std::string& item : items) {
    if (rows.empty() || rows.back().size() + item.size() > width) {
      rows.push_back(item);
    } else {
      rows.back() += ", " + item;
    }
  }
  return rows;
}

std::int64_t patterns_run(const TestReport& report) {
  return std::ranges::count_if(report.patterns, [](const PatternUse& one) { return one.runs > 0; });
}

// Empty if all are checked.
std::string unchecked_results(const TestSetup& setup) {
  if (!setup.checks_results) return "results NOT checked";
  return setup.unchecked_inputs.empty()
             ? ""
             : printable(fmt::format("results NOT checked for {}", fmt::join(setup.unchecked_inputs, ", ")));
}

// Why a search without a failure is no pass; empty if it is one.
std::string search_shortfall(const TestReport& report) {
  if (report.inconclusive > report.passed) return "most runs could not be judged";
  if (patterns_run(report) == 0)
    return report.runs == 0 ? "no run with faults fitted into the budget; raise it" : "no fault had an effect on the program";
  if (patterns_run(report) * 1'000'000 < report.patterns_wanted * std::ssize(report.patterns)) {
    return fmt::format("--min-patterns requires {:g}% of the patterns; search for longer, or skip those without an effect",
                       static_cast<double>(report.patterns_wanted) / 10'000);
  }
  return report.requires_results && !unchecked_results(report.setup).empty()
             ? "--require-results is not met; add --results, --check or an [[outcome]]"
             : "";
}

std::string test_failure_words(const TestReport& report, const TestFailure& failure) {
  const std::string cluster = report.setup.has_server_programs ? "THE" : "SQUALL'S";
  return fmt::format("{}: {}, {}", failure.is_in_cluster() ? cluster + " CLUSTER FAILED, not the application" : "FAILED",
                     printable(text_of(failure.diagnosis, "check")),
                     failure.run == 0 ? "without any fault" : fmt::format("in run {}", failure.run));
}

std::string test_verdict_words(const TestReport& report) {
  if (const std::size_t count = report.failures.size(); count > 0)
    return test_failure_words(report, report.failures.front()) +
           (count > 1 ? ", and " + counted(count - 1, "other failure") : "");
  if (report.verdict() == "did-nothing") return "INCONCLUSIVE: " + search_shortfall(report);
  const bool has_bug =
      std::ranges::any_of(report.problems, [](const auto& one) { return one.starts_with(library_bug_prefix); });
  return fmt::format(
      "{}: no failure in {} with faults{}{}", report.interrupted ? "interrupted" : "passed", counted(report.passed, "run"),
      report.inconclusive > 0 ? fmt::format("; {} could NOT be judged", counted(report.inconclusive, "other run")) : "",
      has_bug ? ", but another hit a KNOWN LIBRARY BUG" : "");
}

std::string test_headline(const TestReport& report) {
  const std::string effort = fmt::format("{:.0f} s, {:.0f} CPU s, {}", report.wall_s, report.cpu_s, report.setup.time_name);
  const std::string share = fmt::format("{} of {}", patterns_run(report), counted(report.patterns.size(), "pattern"));
  const std::string unchecked = unchecked_results(report.setup);
  const bool has_passed = report.failures.empty() && report.verdict() != "did-nothing";
  const std::string scope =
      has_passed ? share + ", " + effort
                 : fmt::format("{}, {}", effort, report.patterns.empty() ? "no pattern run" : share + " passed so far");
  return fmt::format("{} ({}){}{}{}", test_verdict_words(report), scope,
                     report.has_ended_work ? "; hangs NOT checked, because work also stops without faults" : "",
                     unchecked.empty() ? "" : "; ", unchecked);
}

std::string test_coverage_text(const TestReport& report) {
  std::vector<std::string> used;
  std::vector<std::string> unused;
  std::vector<std::string> warnings;
  for (const PatternUse& one : report.patterns) {
    one.runs > 0 ? used.push_back(fmt::format("{} ({})", one.name, one.runs)) : unused.push_back(one.name);
  }
  for (const auto& [name, runs] : report.warnings) {
    warnings.push_back(fmt::format("{0} in {1}; to fail on it, add --forbid {0}", name, counted(runs, "run")));
    if (report.warning_examples.contains(name)) warnings.push_back("  first seen: " + report.warning_examples.at(name));
    warnings.push_back("  " + scenarios::finding_explanation(name));
  }
  std::vector<std::string> gaps = report.setup.not_checked;
  constexpr std::size_t named_max = 12;
  if (!unused.empty()) {
    gaps.push_back(fmt::format(
        "faults that were not reached, had no effect or did not cause their error: {}{}",
        fmt::join(std::span{unused}.first(std::min(named_max, unused.size())), ", "),
        unused.size() > named_max ? fmt::format(", and {} more, which --json lists", unused.size() - named_max) : ""));
  }
  if (report.inconclusive > 0) {
    gaps.push_back(counted(report.inconclusive, "inconclusive run") + "; the first: " + report.inconclusive_reason);
  }
  std::string text = "summary\n" + labelled_list("survived", in_rows(used)) +
                     (report.passed > 0 ? labelled_list("checked", report.setup.checked) : "") +
                     labelled_list("not checked", gaps) + labelled_list("warnings", warnings) +
                     labelled_line("scenario", report.scenario_file);
  for (const std::string& toml : report.setup.suggested_outcomes) {
    text += "if this declaration is right, add it to that scenario, and pass the file to `squall test`:\n";
    std::istringstream lines{toml};
    for (std::string line; std::getline(lines, line);) text += line.empty() ? "" : "  " + printable(line) + "\n";
  }
  return text;
}

std::string test_failure_text(const TestFailure& failure) {
  std::string text = scenarios::diagnosis_text(failure.diagnosis) + labelled_line("pattern", failure.pattern);
  text += labelled_line("also fails", fmt::to_string(fmt::join(failure.other_patterns, ", ")));
  text += labelled_line("rerun", failure.rerun["message"].string().value_or("the second run did not finish"));
  if (failure.shrink_runs > 0) {
    text += labelled_line("shrunk", fmt::format("from {} to {}, in {}{}", counted(failure.faults_before, "fault"),
                                                failure.faults_after, counted(failure.shrink_runs, "run"),
                                                failure.is_minimal ? "" : "; `squall shrink` on the bundle may get further"));
  }
  return text + labelled_line("scenario", failure.scenario) + labelled_line("page", failure.page);
}

Json test_failure_json(const TestFailure& failure) {
  Json json = failure.diagnosis;
  json.add({{"run", failure.run},
            {"pattern", failure.pattern.empty() ? Json{} : Json{failure.pattern}},
            {"other_patterns", Json::array(failure.other_patterns)},
            {"rerun", failure.rerun},
            {"shrink", Json::object({{"faults_before", failure.faults_before},
                                     {"faults_after", failure.faults_after},
                                     {"runs", failure.shrink_runs},
                                     {"complete", failure.is_minimal}})},
            {"replay", failure.replay},
            {"bundle", failure.bundle},
            {"scenario", failure.scenario},
            {"page", failure.page.empty() ? Json{} : Json{failure.page}}});
  return json;
}

// `element` is failure, error or system-out.
std::string test_junit_case(const std::string& name, double seconds, std::string_view element, const std::string& attributes,
                            const std::string& text, const std::string& properties = "",
                            std::size_t text_bytes_max = junit_text_bytes_max) {
  return fmt::format(R"(  <testcase classname="applications" name="{0}" time="{1:.3f}">
{2}    <{3}{4}>{5}</{3}>
  </testcase>
)",
                     xml_escaped(name), seconds, properties, element, attributes, xml_lines(text, text_bytes_max));
}

std::string test_junit_suite(const std::vector<std::string>& cases, double seconds) {
  const auto count = [&](std::string_view tag) {
    return std::ranges::count_if(cases, [&](const std::string& one) { return one.contains(tag); });
  };
  return fmt::format(R"(<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="squall test" tests="{}" failures="{}" errors="{}" time="{:.3f}">
{}</testsuite>
)",
                     cases.size(), count("</failure>"), count("</error>"), seconds, fmt::join(cases, ""));
}

std::string test_junit_properties(const TestReport& report) {
  std::string xml;
  const auto add = [&](std::string_view name, const auto& value) {
    xml += fmt::format("      <property name=\"{}\" value=\"{}\"/>\n", name, xml_escaped(fmt::format("{}", value)));
  };
  add("time", report.setup.time);
  add("mode", report.setup.mode);
  add("patterns_run", patterns_run(report));
  add("patterns", report.patterns.size());
  add("results_checked", report.setup.checks_results);
  add("unchecked_inputs", fmt::to_string(fmt::join(report.setup.unchecked_inputs, ", ")));
  return "    <properties>\n" + xml + "    </properties>\n";
}

std::string junit_problem_attributes(const std::string& type, const std::string& message) {
  return fmt::format(R"( type="{}" message="{}")", xml_escaped(type), xml_escaped(message));
}

}  // namespace

std::string TestReport::verdict() const {
  if (!failures.empty()) return failures.front().is_in_cluster() ? "cluster-failed" : "failed";
  if (interrupted) return "interrupted";
  return search_shortfall(*this).empty() ? "held" : "did-nothing";
}

std::string test_setup_text(const TestSetup& setup) {
  return "without faults\n" + labelled_line("mode", setup.mode) + labelled_list("learned", setup.learned);
}

std::string test_found_text(const TestFailure& failure) {
  return printable(fmt::format("found {}{}", text_of(failure.diagnosis, "check"),
                               failure.pattern.empty() ? "" : " with " + failure.pattern)) +
         "; to replay it: " + failure.replay + "\n";
}

std::string test_result_text(const TestReport& report) {
  std::string text = report.failures.empty() ? test_coverage_text(report) : "";
  std::string replays;
  for (const TestFailure& failure : report.failures) {
    text += test_failure_text(failure);
    replays += "replay: " + failure.replay + "\n";
  }
  return text + labelled_list("problems", report.problems) + scenarios::differences_text(report.differences) +
         test_headline(report) + "\n" + replays;
}

std::string test_json(const TestReport& report) {
  Json patterns = Json::object();
  for (const PatternUse& one : report.patterns) patterns.add(one.name, one.runs);
  Json warnings = Json::object();
  for (const auto& [name, runs] : report.warnings) warnings.add(name, runs);
  std::vector<Json> failures(report.failures.size());
  std::ranges::transform(report.failures, failures.begin(), test_failure_json);
  const Json json = Json::object({{"verdict", report.verdict()},
                                  {"subject", report.setup.subject},
                                  {"time", report.setup.time},
                                  {"mode", report.setup.mode},
                                  {"runs", report.runs},
                                  {"passed", report.passed},
                                  {"inconclusive", report.inconclusive},
                                  {"inconclusive_reason", report.inconclusive_reason},
                                  {"wall_s", report.wall_s},
                                  {"cpu_s", report.cpu_s},
                                  {"learned", Json::array(report.setup.learned)},
                                  {"checked", Json::array(report.setup.checked)},
                                  {"results_checked", report.setup.checks_results},
                                  {"unchecked_inputs", Json::array(report.setup.unchecked_inputs)},
                                  {"not_checked", Json::array(report.setup.not_checked)},
                                  {"suggested_outcomes", Json::array(report.setup.suggested_outcomes)},
                                  {"patterns", std::move(patterns)},
                                  {"warnings", std::move(warnings)},
                                  {"problems", Json::array(report.problems)},
                                  {"known_differences", scenarios::differences_json(report.differences)},
                                  {"scenario", report.scenario_file},
                                  {"failure", failures.empty() ? Json{} : failures.front()},
                                  {"failures", Json::array(failures)}});
  return json.dump() + "\n";
}

std::string test_junit(const TestReport& report) {
  const std::string text = test_setup_text(report.setup) + test_result_text(report);
  const std::string& name = report.setup.subject;
  const std::string properties = test_junit_properties(report);
  std::vector<std::string> cases;
  for (const TestFailure& failure : report.failures) {
    const std::string_view element = failure.is_in_cluster() ? "error" : "failure";
    const std::string attributes =
        failure.is_in_cluster()
            ? junit_problem_attributes("cluster-failed",
                                       cases.empty() ? test_headline(report) : test_failure_words(report, failure))
            : junit_problem_attributes(text_of(failure.diagnosis, "check"), text_of(failure.diagnosis, "what"));
    cases.push_back(cases.empty() ? test_junit_case(name, report.wall_s, element, attributes, text, properties)
                                  : test_junit_case(fmt::format("{} (failure {})", name, cases.size() + 1), 0, element,
                                                    attributes, test_failure_text(failure) + "replay: " + failure.replay, "",
                                                    2 * junit_text_bytes_max / report.failures.size()));
  }
  if (report.verdict() == "held") cases.push_back(test_junit_case(name, report.wall_s, "system-out", "", text, properties));
  if (cases.empty()) {
    cases.push_back(test_junit_case(name, report.wall_s, "error",
                                    junit_problem_attributes(report.verdict(), test_headline(report)), text, properties));
  }
  return test_junit_suite(cases, report.wall_s);
}

std::string test_error_junit(const std::string& subject, const std::string& error) {
  return test_junit_suite(
      {test_junit_case(subject, 0, "error", junit_problem_attributes("error", error.substr(0, error.find('\n'))), error)}, 0);
}

}  // namespace squall::reports
