#include "tools/squall/test/baseline.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/base/text.h"
#include "reports/run/programs_report.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/programs/time_choice.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/scenario/language/print.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/commands/progress.h"
#include "tools/squall/commands/run_output.h"
#include "tools/squall/commands/trials.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/test/draft_cache.h"
#include "tools/squall/test/http_options.h"
#include "tools/squall/test/learned_facts.h"
#include "tools/squall/test/scenario_draft.h"
#include "tools/squall/test/steady_work.h"
#include "tools/squall/test/untestable.h"

namespace squall::tools {
namespace {

// Explains why a run exceeded the budget.
std::string slowness_text(const scenarios::ApplicationsResult& programs) {
  const scenarios::ReplicaResult* busiest = nullptr;
  for (const scenarios::ReplicaResult& replica : programs.replicas) {
    if (replica.runs.empty()) continue;
    if (std::ranges::none_of(replica.runs,
                             [](const auto& run) { return run.ready || run.end == scenarios::ProgramRun::End::exited; }))
      return fmt::format("{} was not ready yet; --verbose shows its output", replica.node);
    if (busiest == nullptr || replica.requests > busiest->requests) busiest = &replica;
  }
  if (busiest == nullptr) return "No program had started yet";
  return fmt::format("{} sent the most Kafka requests ({}). A program that sends or polls in a loop must also sleep in it",
                     busiest->node, busiest->requests);
}

using scenarios::ApplicationSpec;
using scenarios::Scenario;
using scenarios::TrafficProfile;
using scenarios::Verdict;

class BaselineRuns {
 public:
  BaselineRuns(const TestArguments& arguments, const TestRequest& request, const SearchLimits& limits)
      : arguments_{arguments}, request_{request}, limits_{limits}, draft_{arguments, request, baseline_} {}

  // Call this or `learn`, and then `conclude`. After false, the object is of no more use.
  bool recall() {
    const Json saved = cache_.load();
    baseline_.is_from_cache = !saved.is_null() && draft_.restore(saved) && run_once(false) && cache_.confirms(result());
    return baseline_.is_from_cache;
  }

  std::expected<void, std::string> learn() {
    if (!scenarios::choose_time(request_.scenario).fallback_reason.empty()) baseline_.extra_time = std::chrono::minutes{10};
    constexpr int runs_max = 8;
    for (int count = 1; count <= runs_max; ++count) {
      const bool is_discovery = count == 1 && request_.scenario.topics.empty() && draft_.scenario().feeds.empty();
      if (const auto ran = run_once(is_discovery); !ran) return std::unexpected(printable(ran.error()));
      cache_.note_files(result());
      if (adopt_listened_port(arguments_, baseline_, draft_.scenario())) continue;
      if (profiles().empty() || count == runs_max) break;
      // The first run has no input, so it does not show how the programs treat it.
      const std::string before = learned_text();
      draft_.adapt(is_discovery);
      if (is_discovery || learned_text() != before) continue;
      for (const ApplicationSpec& one : draft_.scenario().applications)
        application_named(baseline_.scenario, one.name).state_topics = one.state_topics;
      if (count > 1 && result().verdict == Verdict::held) cache_.store(draft_.save(), result());
      break;
    }
    return {};
  }

  std::expected<Baseline, std::string> conclude() && {
    baseline_.obstacle = why_untestable(arguments_, request_, draft_, baseline_);
    if (!baseline_.obstacle.empty() || result().verdict == Verdict::failed) return std::move(baseline_);
    adopt_conclusions();
    if (!arguments_.promises.empty() && draft_.scenario().outcomes.empty()) {
      const auto is_checked = apply_undeclared_promises();
      if (!is_checked) return std::unexpected(is_checked.error());
      if (!*is_checked)
        return std::unexpected(
            "--promise needs --results here, because Squall found no place that has exactly one result for each input. "
            "For a database, use --results 'command:QUERY'\n");
    }
    if (result().verdict == Verdict::held) {
      infer_exactly_once();
      keep_detected_ids();
      find_repeating_jobs();
      learn_steady_work(request_, baseline_);
    }
    return std::move(baseline_);
  }

 private:
  [[nodiscard]] const scenarios::RunResult& result() const { return baseline_.result; }
  [[nodiscard]] std::span<const TrafficProfile> profiles() const { return profiles_of(result()); }

  // Another run is needed if this changes. State topics only relax the checks, and no result is looked for in a changelog.
  [[nodiscard]] std::string learned_text() {
    Scenario scenario = draft_.scenario();
    for (ApplicationSpec& one : scenario.applications) {
      if (result().verdict == Verdict::held)
        std::erase_if(one.state_topics, [](const std::string& topic) { return topic.ends_with("-changelog"); });
    }
    return print_scenario(scenario);
  }

  std::expected<void, std::string> run_once(bool is_discovery) {
    draft_.complete();
    Scenario next = draft_.scenario();
    if (is_discovery) {
      next.run.duration = std::chrono::seconds{8};
      next.outcomes.clear();
      for (ApplicationSpec& application : next.applications) application.steady.clear();
      for (ApplicationSpec& application : next.applications) application.check.clear();
    }
    return run_into(baseline_, next);
  }

  // Sets the scenario, the result and the time of `into`.
  std::expected<void, std::string> run_into(Baseline& into, const Scenario& next) const {
    auto parsed = parse_like(document_of(next), next);
    if (!parsed) return std::unexpected(parsed.error());
    ProgressLine line{arguments_.json};
    scenarios::RunOptions options;
    options.seed = arguments_.seed;
    options.record_inputs = &into == &baseline_;
    options.progress = [&](const scenarios::Progress& progress) {
      line.show(options.seed, progress);
      if (limits_.time_left() + baseline_.extra_time <= Duration{}) options.until = Duration{};
    };
    if (arguments_.verbose) options.on_output = print_output_line;
    if (arguments_.verbose) fmt::print("run without faults ({})\n", scenarios::show(parsed->run.duration));
    watch_asserts(nullptr);
    const auto begun = std::chrono::steady_clock::now();
    auto ran = scenarios::run_scenario_on({}, *parsed, options);
    if (!ran) return std::unexpected((ran.error().key.empty() ? "" : ran.error().key + ": ") + ran.error().message);
    if (ran->verdict == Verdict::interrupted) {
      if (ran->applications && ran->applications->mode == supervisor::TimeMode::real_time) {
        return std::unexpected("the budget ended during the runs without faults; raise --budget. They ran in " +
                               scenarios::time_mode_text(*ran->applications));
      }
      return std::unexpected(fmt::format("the budget ended during the runs without faults; raise --budget. {}",
                                         ran->applications ? slowness_text(*ran->applications) : ""));
    }
    into.wall_seconds = std::chrono::duration<double>{std::chrono::steady_clock::now() - begun}.count();
    into.scenario = std::move(*parsed);
    into.result = std::move(*ran);
    return {};
  }

  void adopt_conclusions() {
    Scenario& scenario = baseline_.scenario;
    const scenarios::ApplicationsResult& programs = *result().applications;
    for (const TrafficProfile& profile : profiles()) {
      ApplicationSpec& application = application_named(scenario, profile.application);
      if (draft_.should_always_restart(profile)) application.restart = "always";
      // A fault may delay it past the end of the run, and its results would then be incomplete.
      const bool is_job = profile.topics_read.empty() && has_completed(programs, profile.application);
      if (is_job && application.runs == "either" && application.restart != "always") application.runs = "to-completion";
      const bool is_server = has_input(profile, scenario) && !has_completed(programs, profile.application);
      const bool has_chosen_policy = !arguments_.restart.empty() && application.restart == arguments_.restart &&
                                     (arguments_.command.empty() || application.name == command_application);
      if (is_server && has_chosen_policy && application.runs == "either" && application.restart != "always")
        application.runs = "until-stopped";
    }
    if (!programs.outcomes || !scenario.outcomes.empty()) return;
    for (const scenarios::InferredOutcome& one : programs.outcomes->inferred) {
      if (one.is_certain) apply_promises(arguments_, scenario.outcomes.emplace_back(one.spec));
    }
    baseline_.has_inferred_outcomes = !scenario.outcomes.empty();
  }

  // A program that commits its offsets in the transactions of its only output means to write each result once.
  void infer_exactly_once() {
    if (!baseline_.has_inferred_outcomes || !arguments_.promises.empty() || profiles().size() != 1) return;
    const TrafficProfile& profile = profiles().front();
    const auto outputs = std::ranges::count_if(profile.topics_written, [this](const auto& one) {
      return is_user_topic(one.first) && !is_state_topic(baseline_.scenario, one.first);
    });
    if (!profile.apis.contains("TxnOffsetCommit") || profile.has_plain_writes || outputs != 1) return;
    Scenario strict = baseline_.scenario;
    for (scenarios::OutcomeSpec& outcome : strict.outcomes) {
      if (outcome.results.front().topic.empty()) return;
      outcome.at_most_once = true;
    }
    Baseline tried;
    if (run_into(tried, strict) && tried.result.verdict == Verdict::held) baseline_.scenario = std::move(strict);
  }

  // A run with faults is a worse sample: it has error messages, and may have no results.
  void keep_detected_ids() {
    const auto& judged = result().applications->outcomes;
    for (std::size_t at = 0; judged && at < judged->declared.size(); ++at) {
      const scenarios::OutcomeSpec& detected = judged->declared[at].detected;
      scenarios::OutcomeSpec& outcome = baseline_.scenario.outcomes.at(at);
      outcome.inputs = detected.inputs;
      // For at-least-once alone, a result in another form is as good.
      if (outcome.at_most_once || outcome.ordered_per_key) outcome.results = detected.results;
    }
  }

  // A producer's file may be a checkpoint or only a log. A second start after its completion shows which.
  void find_repeating_jobs() {
    if (!may_forbid_repeats(baseline_.scenario)) return;
    const scenarios::ApplicationsResult& programs = *result().applications;
    for (const scenarios::ProgramFacts& facts : learn_facts(arguments_, baseline_)) {
      if (!facts.may_restart || !facts.partitions_read.empty() || !has_completed(programs, facts.name)) continue;
      const TrafficProfile& profile = *std::ranges::find(profiles(), facts.name, &TrafficProfile::application);
      Scenario again = baseline_.scenario;
      again.outcomes.clear();
      // Copies are found only within a partition, and a record without a key may go to any.
      for (scenarios::TopicSpec& topic : again.topics) topic.partitions = scenarios::Value::fixed(1, scenarios::Unit::count);
      again.expect = expectations_for_any_fault({});
      for (ApplicationSpec& application : again.applications) application.check.clear();
      ApplicationSpec& job = application_named(again, facts.name);
      job.restart = "always";
      job.runs = "either";
      job.steady.clear();
      job.restart_delay = std::chrono::seconds{15};
      again.run.duration =
          std::chrono::ceil<std::chrono::seconds>(2 * (profile.last_request_at - programs.launched_at) + job.restart_delay);
      Baseline second;
      if (!run_into(second, again)) continue;
      const auto copies = [](const scenarios::RunResult& run) {
        const scenarios::Impact& impact = run.applications->traffic->impact;
        return impact.records_duplicated + impact.records_ambiguous;
      };
      std::int64_t records = 0;
      for (const auto& [topic, use] : profile.topics_written) records += use.records;
      if (copies(second.result) - copies(result()) >= records) baseline_.repeating_jobs.insert(facts.name);
    }
  }

  // Whether --promise can be checked without --results.
  std::expected<bool, std::string> apply_undeclared_promises() {
    scenarios::OutcomeSpec promise;
    apply_promises(arguments_, promise);
    if (draft_.input_topics().empty() &&
        baseline_.scenario.http_feeds.empty()) {  // only the traffic shows what a producer meant to write
      std::vector<std::string_view>& forbidden = baseline_.scenario.expect.impact.forbid_findings;
      if (promise.at_least_once) forbidden.emplace_back("writes_abandoned");
      if (promise.at_most_once) forbidden.insert(forbidden.end(), {"retry_duplicates", "records_resent"});
      if (promise.ordered_per_key) forbidden.emplace_back("reordered_by_retry");
      return true;
    }
    if (!baseline_.has_inferred_outcomes || (!promise.at_most_once && !promise.ordered_per_key))
      return baseline_.has_inferred_outcomes;
    // An inferred outcome accepts any mention of an id, which would make "skipped the duplicate ID" a second result.
    draft_.scenario() = baseline_.scenario;
    for (scenarios::OutcomeSpec& outcome : draft_.scenario().outcomes) {
      for (scenarios::OutcomeSource& results : outcome.results) {
        if (results.searches_for_ids()) results.id.clear();
      }
    }
    if (const auto ran = run_once(false); !ran) return std::unexpected(printable(ran.error()));
    return result().findings.empty() ? result().verdict == Verdict::held
                                     : result().findings.front().check != "outcome_at_most_once";
  }

  const TestArguments& arguments_;
  const TestRequest& request_;
  const SearchLimits& limits_;
  Baseline baseline_;
  ScenarioDraft draft_;
  DraftCache cache_{arguments_, request_};
};

}  // namespace

std::expected<Baseline, std::string> run_baseline(const TestArguments& arguments, const TestRequest& request,
                                                  const SearchLimits& limits) {
  if (BaselineRuns runs{arguments, request, limits}; runs.recall()) return std::move(runs).conclude();
  BaselineRuns runs{arguments, request, limits};
  if (const auto learned = runs.learn(); !learned) return std::unexpected(learned.error());
  return std::move(runs).conclude();
}

bool is_baseline_a_control(const Baseline& baseline, Scenario control, const scenarios::Failure& failure) {
  control.run = baseline.scenario.run;
  if (failure.check != "outcome_at_least_once" || failure.seed != baseline.result.seed ||
      print_scenario(control) != print_scenario(baseline.scenario))
    return false;
  // An input that had its result in the baseline also has it in a longer run.
  const double end = std::chrono::duration<double>{baseline.result.applications->load_ended_at.time_since_epoch()}.count();
  const Json report = report_of(failure);
  for (const JsonView outcome : report["applications"]["outcomes"].elements()) {
    for (const JsonView problem : outcome["problems"].elements()) {
      const auto is_early = [end](JsonView input) { return input["at_s"].real().value_or(end) < end; };
      if (problem["check"].string() == failure.check && std::ranges::any_of(problem["inputs"].elements(), is_early))
        return true;
    }
  }
  return false;
}

}  // namespace squall::tools
