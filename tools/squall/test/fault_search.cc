#include "tools/squall/test/fault_search.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <utility>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "core/base/text.h"
#include "reports/database/reader.h"
#include "reports/run/diagnosis.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/scenario/language/print.h"
#include "sim/search/aimed/error_patterns.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/status_line.h"
#include "tools/squall/test/learned_facts.h"
#include "tools/squall/test/pattern_runs.h"

namespace squall::tools {
namespace {

constexpr std::string_view own_faults_pattern = "scenario";

constexpr Duration costly_run = std::chrono::seconds{15};

// More than the 500 records of one Java poll.
constexpr std::int64_t backlog_records = 600;

// A broker accepts any first sequence from a new producer, so a correct program can lose a rejected first batch.
bool skipped_a_first_sequence(JsonView run) {
  return std::ranges::any_of(run["findings"].elements(),
                             [](JsonView one) { return one["check"].string() == "sequence_skipped"; });
}

bool stalled_after_fault(JsonView run) {
  return reports::integer_of(run["counts"], "faults_that_hit") > 0 &&
         std::ranges::any_of(run["findings"].elements(), [](JsonView one) { return one["check"].string() == "no_progress"; });
}

bool exited_by_itself(JsonView run, const std::string& application, bool with_error) {
  for (const JsonView replica : run["applications"]["replicas"].elements()) {
    if (replica["application"].string() != application) continue;
    for (const JsonView start : replica["starts"].elements()) {
      const bool has_error = reports::integer_of(start, "code") != 0 || reports::integer_of(start, "signal") != 0;
      if (start["end"].string() == "exited" && has_error == with_error) return true;
    }
  }
  return false;
}

std::string why_inconclusive(JsonView run, const EndedRun& ended) {
  if (!ended.death.empty()) return "its process " + ended.death;
  const std::vector<JsonView> gates = run["gates"].elements();
  return std::string{(gates.empty() ? run["error"] : gates.front()).string().value_or(silent)};
}

bool has_feed_above(const scenarios::Scenario& scenario, std::int64_t records_per_second) {
  return std::ranges::any_of(all_feeds(scenario),
                             [&](const auto& one) { return one.rate.greatest() > records_per_second * 1'000; });
}

// Steady work shows when a program has recovered. A long run keeps all its records in memory.
bool suits_episodes(const scenarios::Scenario& scenario, const std::vector<scenarios::ProgramFacts>& programs) {
  const auto is_steady = [&](const scenarios::ProgramFacts& one) {
    return !one.work_ends &&
           !std::ranges::find(scenario.applications, one.name, &scenarios::ApplicationSpec::name)->steady.empty();
  };
  // A check may count on all input of the run without faults, but episodes guarantee only 20 seconds of it.
  const auto needs_duration = [&](const scenarios::ApplicationSpec& one) {
    return !one.check.empty() && scenario.run.duration > std::chrono::seconds{20};
  };
  return std::ranges::all_of(programs, is_steady) && std::ranges::none_of(scenario.applications, needs_duration) &&
         scenario.workloads.empty() && !has_feed_above(scenario, 25);
}

// Whether some results are compared only at the end of a run, and not after each episode.
bool has_late_checks(const scenarios::Scenario& scenario) {
  const auto is_command = [](const scenarios::OutcomeSource& one) { return !one.command.empty(); };
  const auto is_late = [&](const scenarios::OutcomeSpec& one) {
    return !one.inputs.file.empty() || is_command(one.inputs) || std::ranges::any_of(one.results, is_command);
  };
  return std::ranges::any_of(scenario.outcomes, is_late) ||
         std::ranges::any_of(scenario.applications, [](const auto& one) { return !one.check.empty(); });
}

constexpr std::string_view episodes_line = "\nepisodes ";

void print_episode_progress(const scenarios::EpisodeProgress& progress) {
  fmt::print("{}{} {} {:d} {}\n", episodes_line, progress.started, progress.recovered, progress.was_cut_short,
             progress.duration.count());
  std::fflush(stdout);
}

// Call in a child process. `read_episode_progress` reads what it prints, even if the process dies.
int run_episode_trial(const scenarios::Scenario& scenario, const std::atomic<bool>& should_end,
                      std::atomic<bool>& must_finish) {
  return run_trial(scenario, scenario.run.first_seed, {}, std::nullopt, [&](scenarios::ClusterRun& run) {
    run.faults.on_fire([&run](const scenarios::Firing& firing) {
      const std::int64_t episode = episode_of(run.cluster.plan.faults[firing.fault]);
      print_episode_progress({.started = episode, .recovered = episode - 1});
    });
    const scenarios::EpisodeProgress progress = scenarios::run_episodes(run, [&] { return should_end.load(); });
    Instant healed_at = run.cluster.begun;
    for (const scenarios::TimelineEntry& entry : run.cluster.timeline.entries()) {
      if (entry.kind == scenarios::EntryKind::fault)
        healed_at = std::clamp(entry.at + entry.lasts, healed_at, run.cluster.now());
    }
    // A run that is about to fail takes longer than a healthy one, and must not be dropped for that.
    run.hooks.on_sample([&, progress, healed_at] {
      const bool may_hang = run.cluster.sending && run.cluster.now() - healed_at > std::chrono::minutes{1};
      if (should_end && (may_hang || (!progress.was_cut_short && progress.recovered < progress.started))) must_finish = true;
    });
    print_episode_progress(progress);
  });
}

scenarios::EpisodeProgress read_episode_progress(const std::string& output, const scenarios::AimedRun& aimed) {
  const std::int64_t count = std::ssize(aimed.patterns);
  if (!aimed.has_episodes) return {count, count};
  const std::size_t line = output.rfind(episodes_line);
  if (line == std::string::npos)
    return {.started = 1, .duration = std::chrono::seconds{read_trial_report(output).is_null() ? 0 : 20}};
  scenarios::EpisodeProgress progress;
  std::int64_t duration = 0;
  std::istringstream{output.substr(line + episodes_line.size(), 100)} >> progress.started >> progress.recovered >>
      progress.was_cut_short >> duration;
  progress.duration = Duration{duration};
  return progress;
}

// The fault that is nearest in time to the first affected input. Null if there is none.
const scenarios::FaultSpec* nearest_fault(const scenarios::Shrunk& run, Instant ready_at) {
  const Json report = report_of(run.failure);
  for (const JsonView outcome : report["applications"]["outcomes"].elements()) {
    for (const JsonView problem : outcome["problems"].elements()) {
      const std::vector<JsonView> inputs = problem["inputs"].elements();
      if (inputs.empty() || inputs.front()["at_s"].is_null() || run.failure.firings.empty()) continue;
      const auto time = std::chrono::duration<double>{reports::real_of(inputs.front(), "at_s")} - ready_at.time_since_epoch();
      const auto nearest =
          std::ranges::min_element(run.failure.firings, {}, [&](const auto& one) { return abs(one.at - time); });
      return nearest->fault < run.scenario.faults.size() ? &run.scenario.faults[nearest->fault] : nullptr;
    }
  }
  return nullptr;
}

// A flag that forked processes share. Null if there is no memory for it.
std::shared_ptr<std::atomic<bool>> make_process_shared_flag() {
  using Flag = std::atomic<bool>;
  void* const memory = ::mmap(nullptr, sizeof(Flag), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return nullptr;
  return {std::construct_at(static_cast<Flag*>(memory), false), [](Flag* flag) { ::munmap(flag, sizeof(Flag)); }};
}

}  // namespace

std::string pattern_of(const scenarios::FaultSpec& fault) { return fault.name.substr(0, fault.name.find(' ')); }

void collect_problems(JsonView run, reports::TestReport& report) {
  using reports::text_of;
  constexpr std::size_t problems_max = 10;
  for (const JsonView one : run["known_differences"].elements()) ++report.differences[text_of(one, "name")];
  for (const JsonView note : run["impact"]["notes"].elements()) {
    if (const std::string_view text = note.string().value_or(""); text.starts_with("not checked: "))
      report.problems.emplace(text);
  }
  for (const JsonView one : run["applications"]["problems"].elements()) {
    if (report.problems.size() == problems_max) return;
    report.problems.insert(
        fmt::format("{}: {}; remedy: {}", text_of(one, "node"), text_of(one, "what"), text_of(one, "remedy")));
  }
}

FaultSearch::FaultSearch(const TestArguments& arguments, const TestRequest& request, const Baseline& baseline,
                         const std::vector<const scenarios::AimedPattern*>& patterns, ClassArchives& archives,
                         reports::TestReport& report)
    : arguments_{arguments},
      request_{request},
      baseline_{baseline},
      archives_{archives},
      report_{report},
      facts_{learn_facts(arguments, baseline)},
      aimed_{facts_, patterns, arguments.seed, suits_episodes(baseline.scenario, facts_)} {
  if (has_own_faults_) report.patterns.push_back({std::string{own_faults_pattern}});
  for (const std::string_view name : aimed_.applicable()) report.patterns.push_back({std::string{name}});
}

// The archives cost about as much as four starts, which a short search would not win back.
void FaultSearch::create_archives(const SearchLimits& limits) {
  constexpr Duration budget_min = std::chrono::minutes{3};
  const bool is_short = (arguments_.runs > 0 && arguments_.runs <= 5) ||
                        (arguments_.rounds == 1 && report_.patterns.size() <= 10) || limits.wall < budget_min ||
                        (limits.cpu > Duration{} && limits.cpu < budget_min);
  if (std::exchange(has_tried_archives_, true) || is_short || report_.setup.time != "virtual") return;
  scenarios::Scenario training = baseline_.scenario;
  training.cluster.programs.clear();  // the simulated broker starts at once
  Duration busy_from{};
  for (const scenarios::ProgramFacts& one : facts_) busy_from = std::max(busy_from, one.busy_from);
  training.run.duration = std::chrono::ceil<std::chrono::seconds>(busy_from) + std::chrono::seconds{5};
  archives_.create(training, arguments_.out, limits);
}

std::expected<FaultSearch::Planned, std::string> FaultSearch::plan(std::uint64_t number, scenarios::AimedRun aimed,
                                                                   bool uses_archives) const {
  scenarios::Scenario scenario = baseline_.scenario;
  if (uses_archives) archives_.add_to(scenario);
  // With the same seed, the run without faults is also the control of the first run.
  scenario.run.first_seed = scenario.run.last_seed =
      number == 1 ? arguments_.seed : (arguments_.seed % 1'000'000'000 * 1'000) + number;
  if (aimed.patterns.front() == own_faults_pattern) {
    scenario.faults = request_.scenario.faults;
    scenario.swarm = request_.scenario.swarm;
    scenario.expect = request_.scenario.expect;
  }
  for (const std::string_view finding : set_aside_) {
    std::erase(scenario.expect.impact.forbid_findings, finding);
    scenario.expect.impact.allow_findings.push_back(finding);
  }
  // A check may count on all input of the run without faults.
  scenario.run.duration = std::max(scenario.run.duration, aimed.duration);
  for (scenarios::FeedSpec& feed : scenario.feeds) {
    if (!baseline_.fed_topics.contains(feed.topic) || record_count_of(feed) != INT64_MAX) continue;
    if (aimed.wants_backlog && feed.preload > 0) feed.preload = backlog_records;
    if (aimed.mostly_waits && !aimed.has_episodes && arguments_.rate.empty()) {
      feed.rate = scenarios::Value::fixed(std::min<std::int64_t>(feed.rate.least(), 2'000), scenarios::Unit::rate);
    }
  }
  for (scenarios::HttpFeedSpec& feed : scenario.http_feeds) {
    if (aimed.mostly_waits && !arguments_.http_requests.empty() && (arguments_.rate + arguments_.http_file).empty())
      feed.records.rate =
          scenarios::Value::fixed(std::min<std::int64_t>(feed.records.rate.least(), 2'000), scenarios::Unit::rate);
  }
  constexpr std::string_view login_limit = "connections.max.reauth.ms";
  if (aimed.wants_short_logins &&
      std::ranges::none_of(scenario.cluster.config, [&](const auto& one) { return one.first == login_limit; }))
    scenario.cluster.config.emplace_back(login_limit, scenarios::Value::word("10000"));
  apply_needs(aimed.needs, scenario);
  scenarios::Table document = document_of(scenario);
  if (aimed.needs.kubernetes && !scenario.kubernetes) document.table("kubernetes", *aimed.needs.kubernetes);
  const bool slows_feeds = aimed.has_episodes && !keeps_feed_rates_ && !has_feed_above(scenario, 10);
  for (scenarios::Table fault : aimed.faults) document.append("fault", slows_feeds ? fault.word("waiting_rate", "2/s") : fault);
  auto parsed = parse_like(document, scenario);
  if (!parsed) {
    return std::unexpected(fmt::format("the scenario does not allow the faults {}: {}; use --skip-faults",
                                       fmt::join(aimed.patterns, ", "), parsed.error()));
  }
  return Planned{std::move(*parsed), std::move(aimed)};
}

void FaultSearch::repeat(FailedRun failed) {
  waiting_.emplace(failed.number, std::move(failed.aimed));
  --report_.runs;
}

// Without a suspect, half of the run's patterns come first. Each retry is smaller, so the retries end.
void FaultSearch::retry_other_patterns(const FailedRun& failed) {
  std::vector<scenarios::AimedUse> uses = failed.aimed.uses;
  const bool has_suspect = std::erase_if(uses, [&](const auto& use) { return use.pattern->name == failed.pattern; }) > 0;
  if (uses.empty()) return;
  const auto later = has_suspect ? uses.end() : uses.begin() + (std::ssize(failed.aimed.patterns) + 1) / 2;
  scenarios::AimedRun& next = waiting_[failed.number] = aimed_.run_of({uses.begin(), later}, aimed_.has_episodes());
  next.uses.insert(next.uses.end(), later, uses.end());
}

void FaultSearch::search_past(const FailedRun& failed) {
  if (failed.pattern == own_faults_pattern) has_own_faults_ = false;
  aimed_.drop(failed.pattern);
  retry_other_patterns(failed);
}

std::vector<scenarios::Scenario> FaultSearch::parts_of(const FailedRun& failed) const {
  std::vector<scenarios::Scenario> parts;
  for (const scenarios::AimedUse& use : failed.aimed.uses) {
    const bool has_shared_start =
        failed.aimed.shares_start && failed.episodes_started == 1 && use.pattern->stage == scenarios::PatternStage::first;
    if ((use.pattern->name != failed.pattern && !has_shared_start) || failed.aimed.patterns.size() == 1) continue;
    if (auto alone = plan(failed.number, aimed_.run_of({use}, false), false)) parts.push_back(std::move(alone->scenario));
  }
  scenarios::Scenario started = failed.run.scenario;
  if (std::erase_if(started.faults, [&](const auto& one) { return episode_of(one) > failed.episodes_started; }) == 0 &&
      archives_.used_by(started).empty())
    return parts;
  started.applications = baseline_.scenario.applications;
  if (auto parsed = parse_like(document_of(started), started)) parts.push_back(std::move(*parsed));
  return parts;
}

bool FaultSearch::has_finished_rounds() const {
  return arguments_.rounds > 0 && (aimed_.applicable().empty() ? started_ : aimed_.finished_rounds()) >= arguments_.rounds;
}

bool FaultSearch::choose_next_run() {
  if (!waiting_.empty()) return !failed_ || waiting_.begin()->first < failed_->number;
  if (failed_ || (arguments_.runs > 0 && started_ >= arguments_.runs) || has_finished_rounds()) return false;
  if (!has_own_faults_ && aimed_.applicable().empty()) return false;  // every pattern has failed
  ++started_;
  const bool is_own = has_own_faults_ && (started_ % 4 == 1 || aimed_.applicable().empty());
  waiting_[started_] = is_own
                           ? scenarios::AimedRun{.patterns = {own_faults_pattern}, .duration = request_.scenario.run.duration}
                           : aimed_.next();
  // Restarts then come first, because they could repair an earlier loss.
  if (scenarios::AimedRun& next = waiting_[started_]; next.has_episodes && has_late_checks(baseline_.scenario)) {
    stable_sort_by(next.uses, [](const scenarios::AimedUse& use) { return use.pattern->stage; });
    next = aimed_.run_of(next.uses, true);
  }
  return true;
}

void FaultSearch::count_pass(JsonView run, const Planned& planned, std::span<const std::string_view> patterns) {
  const auto is_set_aside = [this](JsonView one) { return std::ranges::count(set_aside_, one["name"].string()) > 0; };
  if (std::ranges::any_of(run["application"]["findings"].elements(), is_set_aside)) return;  // it has not survived
  ++report_.passed;
  const bool had_effect = reports::integer_of(run["counts"], "faults_that_hit") > 0;
  for (reports::PatternUse& use : report_.patterns) {
    if (std::ranges::count(patterns, use.name) == 0) continue;
    const auto has_tested = [&](const scenarios::AimedUse& one) {
      return one.pattern->name == use.name && was_tested(use.name, aimed_.application_of(one), planned.scenario, run);
    };
    if (use.name == own_faults_pattern ? had_effect : std::ranges::any_of(planned.aimed.uses, has_tested)) ++use.runs;
  }
  constexpr std::string_view deleted = "the results of recreated-topic, which deletes records: only the recovery is checked";
  if (planned.aimed.needs.deletes_records && std::ranges::count(report_.setup.not_checked, deleted) == 0)
    report_.setup.not_checked.emplace_back(deleted);
  for (const JsonView fault : run["faults"].elements()) {
    if (fault["kind"].string() != "kafka_error" || reports::integer_of(fault, "effects") == 0) continue;
    const std::string target = reports::text_of(fault, "target");
    tried_errors_.insert(target.substr(target.rfind(": ") + 2));
  }
  std::set<std::string> warnings;
  for (const JsonView finding : run["application"]["findings"].elements()) {
    if (finding["level"].string() == "info") continue;
    const std::string name = reports::text_of(finding, "name");
    warnings.insert(name);
    if (const std::vector<JsonView> evidence = finding["evidence"].elements(); !evidence.empty())
      report_.warning_examples.try_emplace(name, evidence.front().string().value_or(""));
  }
  for (const std::string& name : warnings) ++report_.warnings[name];
  constexpr std::string_view ambiguous =
      "whether equal records are duplicates or intended: add --results, or make each one unique";
  if (reports::integer_of(run["impact"], "records_ambiguous") > 0 &&
      std::ranges::count(planned.scenario.expect.impact.forbid_findings, "records_resent") > 0 &&
      std::ranges::count(report_.setup.not_checked, ambiguous) == 0)
    report_.setup.not_checked.emplace_back(ambiguous);
  for (const scenarios::ProgramFacts& program : facts_) {
    if (program.partitions_read.empty() || has_completed(*baseline_.result.applications, program.name) ||
        !exited_by_itself(run, program.name, false))
      continue;
    report_.problems.insert(
        program.name +
        R"( exited with code 0 in a run with faults; if it must not, add --restart on-failure or set runs = "until-stopped")");
  }
}

std::string FaultSearch::doubt_about(const scenarios::Failure& failure, JsonView run, const Planned& planned) const {
  if (skipped_a_first_sequence(run) &&
      std::ranges::count(planned.scenario.expect.impact.forbid_findings, "sequence_skipped") == 0) {
    return "Kafka lost a new producer's first batch (sequence_skipped); remedy: max.in.flight.requests.per.connection=1";
  }
  const auto is_skip = [](JsonView one) { return one["name"].string() == "records_skipped"; };
  if (std::ranges::count(planned.aimed.patterns, "offset-out-of-range") > 0 &&
      std::ranges::any_of(run["application"]["findings"].elements(), is_skip))
    return "a consumer skipped records after OFFSET_OUT_OF_RANGE; if it must not, set auto.offset.reset=earliest";
  constexpr std::string_view stall = scenarios::aimed::librdkafka_stall_pattern;
  if (planned.aimed.patterns.front() == stall && std::ranges::count(arguments_.faults, stall) == 0 &&
      scenarios::judges_applications(failure.check) && stalled_after_fault(run)) {
    return fmt::format(
        "{}librdkafka stalled after a failed OffsetFetch (github.com/confluentinc/librdkafka/issues/5586); "
        "exit when a poll returns \"Failed to fetch committed offsets\"; --faults {} fails on it and writes the scenario",
        reports::library_bug_prefix, stall);
  }
  constexpr auto about_repeats = std::to_array<std::string_view>(
      {"outcome_at_most_once", "outcome_ordered", "application_check", "records_resent", "duplicates_max"});
  if (planned.aimed.patterns.front() == own_faults_pattern || std::ranges::count(about_repeats, failure.check) == 0) return "";
  for (const scenarios::ProgramFacts& program : facts_) {
    if (program.may_restart || !exited_by_itself(run, program.name, true)) continue;
    return program.name +
           " exited with an error, and started again from its first record; if it must not exit, add --restart never";
  }
  return "";
}

void FaultSearch::note_failure(FailedRun failed, const scenarios::EpisodeProgress& progress) {
  if (scenarios::Scenario& scenario = failed.run.scenario; progress.duration > Duration{}) {
    scenarios::Scenario shorter = scenario;
    shorter.run.duration = progress.duration;
    scenario = parse_like(document_of(shorter), shorter).value_or(scenario);
  }
  const std::vector<std::string_view>& patterns = failed.aimed.patterns;
  failed.episodes_started = progress.started;
  if (progress.started == 1 || (progress.recovered < progress.started && !progress.was_cut_short)) {
    if (progress.started > 1 || !failed.aimed.shares_start)
      failed.pattern = patterns.at(failed.aimed.patterns_in(progress.started) - 1);
  } else if (const auto* fault = nearest_fault(failed.run, baseline_.result.applications->ready_at)) {
    if (const auto found = std::ranges::find(patterns, pattern_of(*fault)); found != patterns.end()) failed.pattern = *found;
  }
  if (!scenarios::judges_applications(failed.run.failure.check)) {
    retry_other_patterns(failed);
    if (!cluster_failed_ || failed.number < cluster_failed_->number) cluster_failed_ = std::move(failed);
  } else if (!failed_) {
    failed_ = std::move(failed);
  } else {
    // The later of two parallel failures runs again if the search goes on.
    if (failed.number < failed_->number) std::swap(failed, *failed_);
    waiting_[failed.number] = std::move(failed.aimed);
  }
}

void FaultSearch::take(const EndedRun& ended, Planned planned) {
  const Json run = read_trial_report(ended.output);
  std::optional<scenarios::Failure> failure = read_trial(ended.output, ended.job.seed);
  const bool hit_a_limit = ended.death == killed || ended.death == death_of(SIGXCPU);
  if (!failure && run.is_null() && !hit_a_limit) {
    scenarios::Failure& crash = failure.emplace();
    crash.seed = ended.job.seed;
    crash.check = "process_ends";
    crash.what = "the run's process " + (ended.death.empty() ? std::string{silent} : ended.death);
  }
  const std::string doubt = failure ? doubt_about(*failure, run, planned) : "";
  if (!doubt.empty()) {
    failure.reset();
    report_.problems.insert(doubt);
  }
  const std::string reason = doubt.empty() ? why_inconclusive(run, ended) : doubt;
  const bool passed = run["verdict"].string() == "held";
  const scenarios::EpisodeProgress progress = read_episode_progress(ended.output, planned.aimed);
  const auto started = std::span{planned.aimed.patterns}.first(planned.aimed.patterns_in(progress.started));
  if (passed && progress.was_cut_short && progress.recovered == 0) return;
  ++report_.runs;
  collect_problems(run, report_);
  if (arguments_.verbose) {
    const std::string verdict = failure ? "failed " + failure->check : passed ? "passed" : "inconclusive: " + reason;
    fmt::print("run {} ({}; {:.0f} s in {:.1f} s{}): {}\n", ended.job.subject, fmt::join(started, ", "),
               reports::real_of(run, "virtual_s"), reports::real_of(run, "wall_s"),
               archives_.used_by(planned.scenario).empty() ? "" : "; with a class archive", printable(verdict));
  }
  const std::vector<scenarios::AimedUse>& uses = planned.aimed.uses;
  if (started.size() < uses.size() && !failure) {
    // A program may pass without ever showing its recovery, as when it writes its results only at its exit.
    const bool as_episodes =
        planned.aimed.has_episodes ? progress.recovered > 0 || !passed : aimed_.has_episodes() && started.size() == 1;
    waiting_[ended.job.subject] = aimed_.run_of({uses.begin() + std::ssize(started), uses.end()}, as_episodes);
  }
  if (failure) {
    note_failure({ended.job.subject, {std::move(planned.scenario), std::move(*failure)}, std::move(planned.aimed)}, progress);
  } else if (passed) {
    count_pass(run, planned, progress.was_cut_short ? started.first(planned.aimed.patterns_in(progress.recovered)) : started);
  } else if (report_.inconclusive++ == 0) {
    report_.inconclusive_reason = reason;
  }
}

void FaultSearch::report_untried_errors() {
  std::set<std::string> untried;
  for (const scenarios::ProgramFacts& program : facts_) {
    for (const scenarios::ApiError* row : scenarios::aimed::possible_errors(program, "any")) untried.insert(row->label());
  }
  const std::size_t possible = untried.size();
  for (const std::string& label : tried_errors_) untried.erase(label);
  if (untried.empty()) return;
  report_.setup.not_checked.push_back(
      fmt::format("{} of the {} errors that Kafka can return for these APIs: {}", untried.size(), possible,
                  arguments_.verbose ? fmt::format("{}", fmt::join(untried, ", ")) : "--verbose lists them"));
}

void FaultSearch::show_progress(const SearchLimits& limits) const {
  if (arguments_.json || arguments_.verbose) return;
  const auto left = std::chrono::ceil<std::chrono::seconds>(limits.time_left());
  show_status(fmt::format("searching: {} passed, {} so far, at most {} s left", counted(report_.passed, "run"),
                          counted(report_.failures.size(), "failure"), left.count()));
}

std::expected<std::optional<FailedRun>, std::string> FaultSearch::run(const SearchLimits& limits) {
  if (report_.patterns.empty())
    return std::unexpected("none of the chosen faults applies to this program; change --faults or --skip-faults");
  std::map<std::size_t, Planned> running;
  const auto should_end = make_process_shared_flag();
  const auto must_finish = make_process_shared_flag();
  if (!should_end || !must_finish) return std::unexpected("there is no memory for the search");
  const bool has_long_runs = aimed_.has_episodes() || !baseline_.scenario.cluster.programs.empty();
  // Each process makes one run, so it is forked after its scenario is planned.
  ChildRuns children{has_long_runs ? hosted_run_limit : run_limit, 1, [&](const ChildJob& job) {
                       const Planned& planned = running.at(job.subject);
                       return planned.aimed.has_episodes ? run_episode_trial(planned.scenario, *should_end, *must_finish)
                                                         : run_trial(planned.scenario, job.seed, {}, std::nullopt, nullptr);
                     }};
  // Runs with episodes end a little before the budgets do, so that they can still be judged.
  const auto usual_run = std::chrono::round<Duration>(std::chrono::duration<double>{baseline_.wall_seconds});
  const Duration reserve = aimed_.has_episodes() ? std::clamp(2 * usual_run, limits.wall / 20, limits.wall / 4) : Duration{};
  while (*limits.stop == 0) {
    const Duration left = limits.time_left() + (report_.runs == 0 ? baseline_.extra_time : Duration{});
    if (!*must_finish && (left <= Duration{} || limits.cpu_share() >= 1.08)) break;
    if (limits.cpu_share() >= 0.95 || limits.time_left() <= reserve) *should_end = true;
    // The first run is the likeliest to fail, and the class archives and the second run would then be wasted.
    const auto jobs = [&] { return running.contains(1) && usual_run > costly_run ? 1 : limits.jobs; };
    while (running.size() < jobs() && (!*should_end || started_ == 0) && choose_next_run()) {
      auto next = waiting_.extract(waiting_.begin());
      const bool uses_archives = next.key() > 1;  // the first run is the likeliest to fail
      if (uses_archives) create_archives(limits);
      auto planned = plan(next.key(), std::move(next.mapped()), uses_archives);
      if (!planned) return std::unexpected(planned.error());
      const std::uint64_t seed = planned->scenario.run.first_seed;
      running.emplace(next.key(), std::move(*planned));
      if (!children.start({next.key(), seed})) return std::unexpected("cannot start a process; lower --jobs");
    }
    if (running.empty() || (failed_ && running.begin()->first > failed_->number)) break;
    show_progress(limits);
    for (const EndedRun& ended : children.wait(std::chrono::milliseconds{200})) {
      if (*limits.stop == 0) take(ended, std::move(running.extract(ended.job.subject).mapped()));
    }
  }
  report_.cpu_s = cpu_time_with_children().count();  // the programs of killed runs cannot be counted later
  for (auto& [number, planned] : running) {
    if (!failed_) {
      report_.setup.not_checked.push_back(
          fmt::format("run {}, which did not finish: {}", number, fmt::join(planned.aimed.patterns, ", ")));
    }
    waiting_[number] = std::move(planned.aimed);
  }
  if (!failed_) report_untried_errors();
  return failed_ ? std::exchange(failed_, std::nullopt) : cluster_failed_;
}

}  // namespace squall::tools
