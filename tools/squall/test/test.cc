#include "tools/squall/test/test.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <tuple>
#include <utility>

#include "core/base/assert.h"
#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/database/reader.h"
#include "reports/run/diagnosis.h"
#include "reports/run/report.h"
#include "reports/run/run_difference.h"
#include "reports/run_page/run_page.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/runner/hosted_result.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/scenario/language/print.h"
#include "sim/search/shrink/few_runs.h"
#include "sim/serve/whole_file.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/edited_files.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/memory_limit.h"
#include "tools/squall/host/status_line.h"
#include "tools/squall/test/fault_search.h"
#include "tools/squall/test/learned_facts.h"
#include "tools/squall/test/steady_work.h"
#include "tools/squall/test/untestable.h"

namespace squall::tools {
namespace {

volatile std::sig_atomic_t test_stop_signal = 0;

// The application finding of a failure, if a run can go on after it. Stalls have many causes, and each ends its run.
std::optional<std::string_view> separable_finding(const scenarios::Failure& failure) {
  const auto* const kind = std::ranges::find(scenarios::finding_kinds, failure.check, &scenarios::FindingKindInfo::name);
  if (kind == scenarios::finding_kinds.end() || kind->name == "no_progress") return std::nullopt;
  return kind->name;
}

class ApplicationTest {
 public:
  explicit ApplicationTest(const TestArguments& arguments) : arguments_{arguments} {}

  int run() {
    if (const auto ready = prepare(); !ready) return complain(ready.error(), arguments_.json, exit_usage);
    if (!arguments_.json) fmt::print("testing {}\n", printable(test_subject(arguments_)));
    std::fflush(stdout);
    const Status tested = test();
    clear_status();
    if (!tested && report_.failures.empty()) return report_error(tested.error());
    if (!tested) report_.problems.insert("the search ended early: " + tested.error().substr(0, tested.error().find('\n')));
    report_.interrupted = test_stop_signal != 0;
    report_.wall_s = std::chrono::duration<double>{std::chrono::steady_clock::now() - begun_}.count();
    report_.cpu_s = std::max(report_.cpu_s, cpu_time_with_children().count());
    if (!arguments_.junit.empty()) write(arguments_.junit, reports::test_junit(report_));
    fmt::print("{}", arguments_.json ? reports::test_json(report_) : reports::test_result_text(report_));
    if (!unwritten_.empty()) return complain(unwritten_ + " cannot be written", false, exit_usage);
    if (report_.interrupted) return 128 + test_stop_signal;
    if (report_.verdict() == "cluster-failed") return exit_harness;
    return report_.verdict() == "held" ? exit_held : exit_failed;
  }

 private:
  using Status = std::expected<void, std::string>;
  using Failure = scenarios::Failure;
  using Shrunk = scenarios::Shrunk;

  [[nodiscard]] std::string out(const std::string& name) const {
    return (std::filesystem::path{arguments_.out} / name).string();
  }

  // A file of the next failure.
  [[nodiscard]] std::string failure_file(std::string_view extension) const {
    const std::size_t number = report_.failures.size() + 1;
    return out(number == 1 ? fmt::format("failure.{}", extension) : fmt::format("failure-{}.{}", number, extension));
  }

  void write(const std::string& path, const std::string& text) {
    if (!write_whole(path, text)) unwritten_ = path;
  }

  void show_status(std::string_view text) const {
    if (arguments_.verbose) {
      fmt::print("{}\n", text);
    } else if (!arguments_.json) {
      tools::show_status(text);
    }
  }

  int report_error(const std::string& lines) {
    if (!arguments_.junit.empty()) write(arguments_.junit, reports::test_error_junit(test_subject(arguments_), lines));
    if (arguments_.json) return complain(lines, true, exit_usage);
    fmt::print(stderr, "{}{}", lines, lines.ends_with('\n') ? "" : "\n");
    return exit_usage;
  }

  Status read_budgets() {
    for (const auto& [option, text, into] : {std::tuple{"--budget", arguments_.budget, &limits_.wall},
                                             std::tuple{"--cpu-budget", arguments_.cpu_budget, &limits_.cpu},
                                             std::tuple{"--shrink-budget", arguments_.shrink_budget, &shrink_budget_}}) {
      if (text.empty() && into == &limits_.cpu) continue;
      const auto time = scenarios::parse_quantity(text, scenarios::Unit::duration);
      if (!time) return std::unexpected(fmt::format("{}: {}", option, time.error()));
      if (*time < 0 || (*time == 0 && into != &shrink_budget_))
        return std::unexpected(fmt::format("{}: must be more than 0s", option));
      *into = std::min<Duration>(Duration{*time}, std::chrono::years{1});
    }
    limits_.deadline = begun_ + limits_.wall;
    return {};
  }

  Status prepare() {
    if (Status read = read_budgets(); !read) return read;
    report_.requires_results = arguments_.requires_results;
    if (!arguments_.min_patterns.empty()) {
      const auto share = scenarios::parse_quantity(arguments_.min_patterns, scenarios::Unit::probability);
      if (!share || *share < 0 || *share > 1'000'000) return std::unexpected("--min-patterns: must be a share from 0% to 100%");
      report_.patterns_wanted = *share;
    }
    auto patterns = scenarios::choose_patterns(arguments_.faults, arguments_.skipped_faults);
    if (!patterns) return std::unexpected(patterns.error());
    patterns_ = std::move(*patterns);
    auto request = read_test_request(arguments_);
    if (!request) return std::unexpected(request.error());
    request_ = std::move(*request);
    // The directory comes first, because a program that lists its parent must see the same entries in a replay.
    std::error_code ignored;
    std::filesystem::create_directories(arguments_.out, ignored);
    // An earlier test's scenario may be tested as it is.
    rewrites_scenario_ = arguments_.scenario.empty() || !would_overwrite(out("scenario.toml"), request_.scenario.file);
    if (auto checked = check_outputs(); !checked || !rewrites_scenario_) return checked;
    const auto copy = move_aside_if_edited(out("scenario.toml"));
    if (!copy) return std::unexpected(copy.error());
    if (!copy->empty()) fmt::print(stderr, "note: {} may have your edits, so it is now {}\n", out("scenario.toml"), *copy);
    return {};
  }

  [[nodiscard]] Status check_outputs() const {
    std::vector<NamedPath> inputs =
        input_paths({"the scenario", arguments_.scenario.empty() ? "" : request_.scenario.file}, request_.scenario);
    inputs.push_back({"the file of --http-file", arguments_.http_file});
    for (const auto& [topic, feed] : request_.feeds) inputs.push_back({"the file of --feed", feed.file});
    return check_output_paths(inputs, {{"--out", rewrites_scenario_ ? out("scenario.toml") : ""},
                                       {"--out", out("learned.json")},
                                       {"--out", failure_file("toml")},
                                       {"--out", failure_file("json")},
                                       {"--out", failure_file("html")},
                                       {"--junit", arguments_.junit}});
  }

  void record_setup() {
    report_.setup = describe_setup(arguments_, baseline_);
    if (baseline_.is_from_cache)
      report_.setup.learned.push_back("nothing has changed, so the topics and feeds are from " + out("learned.json"));
    if (const auto& servers = baseline_.result.hosted) {
      report_.setup.has_server_programs = true;
      report_.setup.mode += fmt::format("; the servers run {}", fmt::join(servers->programs, " and "));
    }
    report_.setup.not_checked.insert(report_.setup.not_checked.end(), refuted_.begin(), refuted_.end());
    report_.scenario_file = out("scenario.toml");
    if (rewrites_scenario_)
      write(report_.scenario_file, with_checksum_line(print_scenario(relocated(baseline_.scenario, report_.scenario_file))));
  }

  // Writes the scenario of a run that shows why the programs cannot be tested. Returns lines about that run.
  std::string keep_untestable_run(scenarios::Scenario scenario, std::uint64_t seed, const std::string& doubt) {
    const std::string file = rewrites_scenario_ ? out("scenario.toml") : failure_file("toml");
    keep_archives_of(scenario);
    scenario.run.first_seed = scenario.run.last_seed = seed;
    write(file, with_checksum_line(print_scenario(relocated(scenario, file))));
    std::set<std::string> fed;
    for (const scenarios::FeedSpec& feed : scenario.feeds) fed.insert(feed.topic);
    return scenarios::labelled_line("fed topics", fed.empty() ? "none" : fmt::to_string(fmt::join(fed, ", "))) +
           scenarios::labelled_line("scenario", unwritten_.empty() ? file : file + " cannot be written") +
           scenarios::virtual_time_text(doubt, real_time_command(file, seed));
  }

  [[nodiscard]] std::string real_time_command(const std::string& scenario, std::uint64_t seed) const {
    // Server programs run only in virtual time, and the scenario names them.
    if (baseline_.result.hosted) return "this command with --time real, and without --target";
    return fmt::format("{} --seed {} --time real", pasteable_command(arguments_.program, "run", scenario), seed);
  }

  Status test() {
    auto baseline = run_baseline(arguments_, request_, limits_);
    if (!baseline) return std::unexpected(baseline.error());
    baseline_ = std::move(*baseline);
    if (!baseline_.obstacle.empty())
      return std::unexpected(baseline_.obstacle +
                             keep_untestable_run(baseline_.scenario, arguments_.seed, virtual_time_doubt(baseline_.result)));
    record_setup();
    if (!arguments_.json && report_.failures.empty()) fmt::print("{}", reports::test_setup_text(report_.setup));
    // In real time, parallel runs would share the programs' files.
    const std::size_t cores = report_.setup.time == "real" ? 1 : default_jobs(baseline_.scenario, arguments_.seed);
    limits_.jobs = arguments_.jobs != 0 ? arguments_.jobs : cores;
    for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int number) { test_stop_signal = number; });
    Failure failure;
    failure.report = json_report(baseline_.scenario, baseline_.result, {.wall_seconds = baseline_.wall_seconds});
    collect_problems(report_of(failure), report_);
    if (baseline_.result.findings.empty()) return search();
    failure.seed = arguments_.seed;
    failure.check = baseline_.result.findings.front().check;
    failure.code = baseline_.result.findings.front().code;
    FailedRun failed{0, {baseline_.scenario, std::move(failure)}};
    conclude(failed, 0);
    // A crash at the final stop leaves the rest of the run valid, so the search can go on.
    const std::optional<std::string_view> finding = separable_finding(failed.run.failure);
    if (finding != "crashed_at_stop" || arguments_.failures == 1) return {};
    if (Status checked = check_outputs(); !checked) return checked;
    return test_without(*finding);
  }

  // Learns again, because Squall draws no conclusions from a run that has failed.
  Status test_without(std::string_view finding) {
    std::erase(request_.scenario.expect.impact.forbid_findings, finding);
    request_.scenario.expect.impact.allow_findings.push_back(finding);
    rewrites_scenario_ = false;  // the written one must still fail
    return test();
  }

  // The run's failure if it is like `like`. `has_finished` is false if the run was cut short.
  std::optional<Failure> try_once(const scenarios::Scenario& scenario, const Failure& like, bool& has_finished,
                                  const std::string& preemptions = "") const {
    ProcessTrials trials{std::chrono::hours{1}, 1};
    trials.stop_when(test_stop_signal);
    std::optional<Failure> failure = trials.fail(scenario, like.seed, {}, preemptions);
    has_finished = failure || (!trials.over() && trials.death().empty());
    return failure && same_failure(*failure, like) ? failure : std::nullopt;
  }

  // Replaces `run` by the first part that fails like it, which makes the control, the rerun and the shrink cheaper.
  void try_parts(std::vector<scenarios::Scenario> parts, Shrunk& run) const {
    for (scenarios::Scenario& part : parts) {
      show_status("found a failure; trying fewer patterns");
      bool has_finished = false;
      if (std::optional<Failure> failure = try_once(part, run.failure, has_finished)) {
        run = {std::move(part), std::move(*failure)};
        return;
      }
    }
  }

  Status search() {
    FaultSearch faults{arguments_, request_, baseline_, patterns_, archives_, report_};
    while (true) {
      auto found = faults.run(limits_);
      if (!found) return std::unexpected(printable(found.error()));
      std::optional<FailedRun>& failed = *found;
      if (!failed) return {};
      const bool is_in_cluster = !scenarios::judges_applications(failed->run.failure.check);
      if (!is_in_cluster && add_to_known_failure(*failed)) {
        faults.search_past(*failed);
        continue;
      }
      const std::size_t faults_before = failed->run.failure.firings.size();
      try_parts(faults.parts_of(*failed), failed->run);
      if (fails_at_waiting_rate(failed->run)) {
        faults.keep_feed_rates();
        faults.repeat(std::move(*failed));
        continue;
      }
      const Json silences = report_of(failed->run.failure)["applications"]["silences"];
      const std::optional<bool> has_ended_work =
          silences.elements().empty() ? false : forgets_ended_work(failed->run, silences);
      if (!has_ended_work && failed->run.failure.check == "no_progress")
        return std::unexpected(keep_undecided_silence(failed->run));
      // Any other failure stands without the silence, and gets the usual run without faults.
      const bool is_silent = has_ended_work && !silences.elements().empty();
      if (has_ended_work == true) {
        faults.repeat(std::move(*failed));
        continue;
      }
      const bool has_short_tokens = failed->aimed.needs.token_lifetime > Duration{};  // they are that pattern's fault
      if (!is_silent && !is_in_cluster && !has_short_tokens && fails_without_faults(failed->run) &&
          !needs_its_backlog(failed->run)) {
        // The run is longer than those from which Squall learned, and has refuted a guess.
        const Failure& failure = failed->run.failure;
        if (baseline_.has_inferred_outcomes && arguments_.promises.empty() && failure.check.starts_with("outcome_")) {
          baseline_.scenario.outcomes.clear();
          refuted_.push_back("the inferred results, which a longer run without faults refuted: " + failure.what);
          record_setup();
          if (failed->aimed.has_episodes) faults.repeat(std::move(*failed));
          continue;
        }
        const Json diagnosis = report_of(failure)["applications"]["diagnosis"];
        const std::string advice =
            advice_on_records(baseline_, failure.check, failure.check + ": " + reports::text_of(diagnosis, "what"));
        if (!advice.empty())
          return std::unexpected(
              advice + keep_untestable_run(failed->run.scenario, failure.seed, reports::text_of(diagnosis, "virtual_time")));
      }
      conclude(*failed, faults_before);
      const bool needs_no_fault = failed->run.scenario.faults.empty() && !failed->run.scenario.swarm &&
                                  !failed->aimed.wants_backlog && !has_short_tokens;
      const std::optional<std::string_view> finding = separable_finding(failed->run.failure);
      if (is_in_cluster || (needs_no_fault && !finding) || report_.failures.size() == arguments_.failures) return {};
      if (Status checked = check_outputs(); !checked) return checked;
      if (finding) faults.set_aside(*finding);
      faults.search_past(*failed);
    }
  }

  // One bug of an application fails many patterns of a family, but each pattern for the client library reaches other code.
  [[nodiscard]] std::string cause_of(const FailedRun& failed) const {
    const auto found = std::ranges::find(patterns_, failed.pattern, &scenarios::AimedPattern::name);
    return std::string{found == patterns_.end() || (*found)->is_extra ? failed.pattern : (*found)->family};
  }

  // Returns false if the failure is of a new kind.
  bool add_to_known_failure(const FailedRun& failed) {
    const auto known = std::ranges::find_if(
        kinds_, [&](const auto& one) { return same_failure(one.first, failed.run.failure) && one.second == cause_of(failed); });
    if (known == kinds_.end()) return false;
    reports::TestFailure& summary = report_.failures.at(static_cast<std::size_t>(known - kinds_.begin()));
    if (!failed.pattern.empty() && failed.pattern != summary.pattern) summary.other_patterns.emplace(failed.pattern);
    return true;
  }

  void keep_archives_of(const scenarios::Scenario& scenario) {
    for (const std::string& path : archives_.used_by(scenario)) {
      archives_.keep(path);
      report_.problems.insert(fmt::format(
          "a failure repeated only with the class archive {}; its replay needs that file, and jars with unchanged times",
          path));
    }
  }

  // A program may need its full input rate, for example to fill a transaction before its timeout.
  [[nodiscard]] bool fails_at_waiting_rate(const Shrunk& run) const {
    const std::int64_t rate = run.scenario.faults.empty() ? 0 : episode_setting(run.scenario.faults.front(), "waiting_rate");
    if (rate == 0 || run.scenario.feeds.empty() || !scenarios::judges_applications(run.failure.check)) return false;
    show_status("found a failure; trying slow input without faults");
    scenarios::Scenario slow = run.scenario;
    slow.run.duration = std::chrono::minutes{2};
    for (scenarios::FeedSpec& feed : slow.feeds)
      feed.rate = scenarios::Value::fixed(std::min(rate, feed.rate.least()), scenarios::Unit::rate);
    const std::optional<scenarios::Scenario> control = without_any_fault(slow);
    bool has_finished = false;
    return control && try_once(*control, run.failure, has_finished);
  }

  std::string keep_undecided_silence(const Shrunk& run) {
    reports::TestFailure summary;
    write_failure(run, summary);
    return "the program fell silent after a fault, but the run that shows whether it also does so without faults did not "
           "finish; raise --budget\n" +
           scenarios::labelled_line("found", run.failure.what) + scenarios::labelled_line("replay", summary.replay);
  }

  // A job may be longer than the runs from which Squall learned. Returns whether the work also stops without faults.
  // Empty if that run does not finish.
  std::optional<bool> forgets_ended_work(const Shrunk& run, JsonView silences) {
    show_status("found a silence; trying a longer run without faults");
    const scenarios::Scenario longer = control_of_silence(baseline_.scenario, run.scenario, silences);
    const auto control = parse_like(document_of(longer), longer);
    ProcessTrials trials{std::max(limits_.time_left(), Duration{1}) + shrink_budget_, 1};
    trials.stop_when(test_stop_signal);
    const std::optional<Failure> failure = control ? trials.fail(*control, run.failure.seed, {}) : std::nullopt;
    if (!failure && test_stop_signal == 0 && (trials.over() || !trials.death().empty())) return std::nullopt;
    if (!failure) return false;
    const Json report = report_of(*failure);
    const std::string before = print_scenario(baseline_.scenario);
    for (std::string& text : forget_ended_work(baseline_.scenario, report["applications"]["silences"])) {
      refuted_.push_back(std::move(text));
      report_.has_ended_work = true;
    }
    record_setup();
    return print_scenario(baseline_.scenario) != before;
  }

  // If so, it replaces `run`.
  bool fails_without_faults(Shrunk& run) const {
    if (run.scenario.faults.empty() && !run.scenario.swarm) return true;
    std::optional<scenarios::Scenario> control = without_any_fault(run.scenario);
    if (control && is_baseline_a_control(baseline_, *control, run.failure)) return false;
    show_status("found a failure; trying the run without its faults");
    bool has_finished = false;
    std::optional<Failure> failure = control ? try_once(*control, run.failure, has_finished) : std::nullopt;
    if (!control || !failure) return false;
    run = {std::move(*control), std::move(*failure)};
    return true;
  }

  // Whether the same records pass at the usual rate. Their content then does not explain the failure.
  [[nodiscard]] bool needs_its_backlog(const Shrunk& run) const {
    if (!baseline_.has_inferred_outcomes && !baseline_.has_default_records) return false;  // no guess is in doubt
    scenarios::Scenario steady = run.scenario;
    SQUALL_ASSERT(steady.feeds.size() == baseline_.scenario.feeds.size(), "the search adds no feed");
    Duration extra{};
    for (std::size_t at = 0; at < steady.feeds.size(); ++at) {
      scenarios::FeedSpec& feed = steady.feeds[at];
      const std::int64_t backlog = feed.preload - baseline_.scenario.feeds[at].preload;
      feed.preload -= backlog;
      extra = std::max<Duration>(extra, std::chrono::milliseconds{backlog * 1'000'000 / feed.rate.least()});
    }
    if (extra == Duration{}) return false;
    show_status("found a failure; trying the run without its backlog");
    steady.run.duration += extra;
    const auto control = parse_like(document_of(steady), steady);
    bool has_finished = false;
    return control && !try_once(*control, run.failure, has_finished) && has_finished;
  }

  // An identical rerun replaces the report of the search, because it has a playback.
  [[nodiscard]] Json rerun(Shrunk& run) const {
    using scenarios::Rerun;
    show_status("running the failure again");
    const auto fingerprint = [](const Failure& failure) {
      const Json report = report_of(failure);
      return reports::text_of(report, "trace") + reports::text_of(report["applications"], "output_hash");
    };
    bool has_finished = false;
    const std::optional<Failure> again = try_once(run.scenario, run.failure, has_finished,
                                                  reports::text_of(report_of(run.failure)["applications"], "preemptions"));
    if (!has_finished) return {};
    const bool is_identical = again && fingerprint(*again) == fingerprint(run.failure);
    if (is_identical) run.failure.report = again->report;
    return rerun_json(
        is_identical ? Rerun::identical
        : again      ? Rerun::same_failure
                     : Rerun::not_repeated,
        report_.setup.time == "virtual",
        again ? scenarios::first_difference_text(report_of(run.failure)["applications"], report_of(*again)["applications"])
              : "");
  }

  // Shrinks and reports the failure, and corrects its pattern.
  void conclude(FailedRun& failed, std::size_t faults_before) {
    reports::TestFailure summary{.run = failed.number, .faults_before = faults_before, .pattern = std::string{failed.pattern}};
    write_failure(failed.run, summary);  // in case the job is killed during the shrink
    summary.rerun = rerun(failed.run);
    Shrunk& run = failed.run;
    if (shrink_budget_ > Duration{} && !run.failure.firings.empty()) {
      ProcessTrials trials{shrink_budget_, limits_.jobs};
      trials.stop_when(test_stop_signal);
      run = shrink_in_few_runs(std::move(run), trials, true, [this](std::string_view step, const Shrunk& so_far) {
        show_status(fmt::format("shrinking: {}; next: {}", counted(so_far.failure.firings.size(), "fault"), step));
      });
      summary.shrink_runs = trials.runs();
    }
    // The faults that are left are better evidence than the suspicion.
    std::set<std::string> patterns;
    for (const scenarios::FaultSpec& fault : run.scenario.faults) patterns.insert(pattern_of(fault));
    if (!failed.aimed.uses.empty() && !patterns.contains(summary.pattern) &&
        (summary.pattern != "backlog" || !patterns.empty()))
      summary.pattern = patterns.size() == 1 ? *patterns.begin() : "";
    summary.faults_after = run.failure.firings.size();
    summary.is_minimal = run.complete || run.failure.firings.empty();
    write_failure(run, summary);
    if (const auto found = std::ranges::find(failed.aimed.patterns, summary.pattern); found != failed.aimed.patterns.end())
      failed.pattern = *found;
    kinds_.emplace_back(run.failure, cause_of(failed));
    if (!arguments_.json && arguments_.failures != 1) {
      clear_status();
      fmt::print("{}", reports::test_found_text(summary));
      std::fflush(stdout);
    }
    report_.failures.push_back(std::move(summary));
  }

  void write_failure(const Shrunk& run, reports::TestFailure& summary) {
    Json report = report_of(run.failure);
    const scenarios::RunId id{run.scenario.name, run.failure.seed, run.scenario.digest};
    const std::string bundle = bundle_text(run.scenario, id.to_string(), reports::text_of(report, "trace"), nullptr, report);
    keep_archives_of(run.scenario);
    summary.bundle = failure_file("json");
    summary.replay = pasteable_command(arguments_.program, "replay", summary.bundle);
    write(summary.bundle, bundle);
    summary.scenario = failure_file("toml");
    scenarios::Scenario scenario = relocated(run.scenario, summary.scenario);
    scenario.run.first_seed = scenario.run.last_seed = run.failure.seed;
    write(summary.scenario, print_scenario(scenario));
    Json programs = report["applications"];
    if (programs.is_null()) {
      summary.diagnosis = Json::object({{"origin", "cluster"},
                                        {"check", run.failure.check},
                                        {"what", run.failure.what},
                                        {"fix", "Report it as a bug in Squall, with the bundle."}});
      return;
    }
    summary.diagnosis = programs["diagnosis"];
    if (!reports::text_of(summary.diagnosis, "virtual_time").empty())
      summary.diagnosis.set("real_time_command", real_time_command(summary.scenario, run.failure.seed));
    programs.set("rerun", summary.rerun);
    report.set("applications", std::move(programs));
    summary.page = failure_file("html");
    write(summary.page, reports::run_page(report.dump(), bundle));
  }

  const TestArguments& arguments_;
  std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
  SearchLimits limits_{.stop = &test_stop_signal};
  Duration shrink_budget_{};
  std::vector<const scenarios::AimedPattern*> patterns_;
  TestRequest request_;
  Baseline baseline_;
  ClassArchives archives_;
  reports::TestReport report_;
  std::vector<std::pair<Failure, std::string>> kinds_;  // for each reported failure, with its `cause_of`
  std::vector<std::string> refuted_;                    // guesses, as lines of "not checked"
  bool rewrites_scenario_ = true;
  std::string unwritten_;
};

}  // namespace

int test_command(const TestArguments& arguments) { return ApplicationTest{arguments}.run(); }

}  // namespace squall::tools
