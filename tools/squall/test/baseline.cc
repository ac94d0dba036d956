#include "tools/squall/test/baseline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "core/base/text.h"
#include "reports/run/diagnosis.h"
#include "reports/run/programs_report.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/scenario/language/print.h"
#include "sim/scenario/language/typed_text.h"
#include "sim/targets/process/target_choice.h"
#include "tools/squall/commands/progress.h"
#include "tools/squall/commands/run_output.h"
#include "tools/squall/host/assert_report.h"
#include "tools/squall/test/learned_facts.h"

namespace squall::tools {
namespace {

using scenarios::ApplicationSpec;
using scenarios::FeedSpec;
using scenarios::labelled_line;
using scenarios::Scenario;
using scenarios::TrafficProfile;
using scenarios::Verdict;

// The other expectations are about the scenario's own faults.
scenarios::ExpectSpec expectations_for_any_fault(const scenarios::ExpectSpec& written) {
  scenarios::ExpectSpec expect;
  expect.faults_min = 0;
  expect.impact.allow_findings = written.impact.allow_findings;
  expect.impact.forbid_findings = written.impact.forbid_findings;
  expect.impact.lost_max = written.impact.lost_max;
  expect.impact.duplicates_max = written.impact.duplicates_max;
  return expect;
}

class BaselineRuns {
 public:
  BaselineRuns(const TestArguments& arguments, const TestRequest& request, std::chrono::steady_clock::time_point deadline)
      : arguments_{arguments}, request_{request}, deadline_{deadline}, draft_{request.scenario} {
    draft_.faults.clear();
    draft_.swarm.reset();
    draft_.expect = expectations_for_any_fault(draft_.expect);
    for (const std::string& topic : arguments.topics) declare_topic(topic);
    for (const auto& [topic, feed] : request.feeds) {
      if (!topic.empty()) add_feed(topic, feed);
    }
  }

  std::expected<Baseline, std::string> run() && {
    constexpr int runs_max = 8;
    for (int count = 1; count <= runs_max; ++count) {
      const bool is_discovery = count == 1 && request_.scenario.topics.empty() && draft_.feeds.empty();
      if (const auto ran = run_once(is_discovery); !ran) return std::unexpected(printable(ran.error()));
      if (profiles().empty() || count == runs_max) break;
      // The first run has no input, so it does not show how the programs treat it.
      const std::string before = print_scenario(draft_);
      adapt_topics();
      adapt_duration();
      adapt_to_offset_resets();
      adapt_to_commits();
      if (!is_discovery && !baseline_.scenario.feeds.empty()) adapt_to_consumers();
      add_outcome_of_options();
      if (!is_discovery && print_scenario(draft_) == before) break;
    }
    if (const std::string advice = why_untestable(); !advice.empty()) return std::unexpected(advice + evidence());
    if (result().verdict == Verdict::failed) return std::move(baseline_);
    adopt_conclusions();
    if (!arguments_.promises.empty() && draft_.outcomes.empty()) {
      const auto is_checked = apply_undeclared_promises();
      if (!is_checked) return std::unexpected(is_checked.error());
      if (!*is_checked)
        return std::unexpected(
            "--promise needs --results here, because Squall found no place that has exactly one result for each input\n");
    }
    if (result().verdict == Verdict::held) {
      infer_exactly_once();
      keep_detected_ids();
      find_repeating_jobs();
    }
    return std::move(baseline_);
  }

 private:
  [[nodiscard]] const scenarios::RunResult& result() const { return baseline_.result; }
  [[nodiscard]] std::span<const TrafficProfile> profiles() const { return profiles_of(result()); }

  std::expected<void, std::string> run_once(bool is_discovery) {
    adapt_duration();
    add_outcome_of_options();
    Scenario next = draft_;
    if (is_discovery) {
      next.run.duration = std::chrono::seconds{8};
      next.outcomes.clear();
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
    options.progress = [&](const scenarios::Progress& progress) {
      line.show(options.seed, progress);
      if (std::chrono::steady_clock::now() >= deadline_) options.until = Duration{};
    };
    if (arguments_.verbose) options.on_output = print_output_line;
    watch_asserts(nullptr);
    const auto begun = std::chrono::steady_clock::now();
    auto ran = scenarios::run_scenario_on({}, *parsed, options);
    if (!ran) return std::unexpected((ran.error().key.empty() ? "" : ran.error().key + ": ") + ran.error().message);
    if (ran->verdict == Verdict::interrupted) {
      return std::unexpected(
          "the budget ended during the runs without faults; raise --budget. "
          "A program that sends or polls in a loop must also sleep in it");
    }
    into.wall_seconds = std::chrono::duration<double>{std::chrono::steady_clock::now() - begun}.count();
    into.scenario = std::move(*parsed);
    into.result = std::move(*ran);
    return {};
  }

  // ---- changes for the next run ----

  void declare_topic(const std::string& name) {
    const bool is_wanted = is_user_topic(name) || (std::ranges::count(arguments_.topics, name) > 0 && !name.starts_with("__"));
    if (!is_wanted || std::ranges::count(draft_.topics, name, &scenarios::TopicSpec::name) > 0) return;
    scenarios::TopicSpec& topic = draft_.topics.emplace_back();
    topic.name = name;
    topic.partitions = scenarios::Value::fixed(arguments_.partitions, scenarios::Unit::count);
    topic.replication = std::min<std::int64_t>(3, draft_.cluster.brokers);
  }

  void add_feed(const std::string& topic, FeedSpec feed) {
    declare_topic(topic);
    feed.topic = topic;
    feed.preload = feed.file.empty() ? 30 : std::min<std::int64_t>(30, record_count_of(feed) / 4);
    baseline_.has_default_records = baseline_.has_default_records || (feed.file.empty() && !feed.value);
    baseline_.fed_topics.insert(topic);
    draft_.feeds.push_back(std::move(feed));
  }

  void adapt_topics() {
    std::set<std::string> used;
    std::set<std::string> read;
    for (const TrafficProfile& profile : profiles()) {
      for (const auto& [topic, use] : profile.topics_read) read.insert(topic);
      for (const auto& [topic, use] : profile.topics_written) written_.insert(topic);
      created_.insert(profile.topics_created.begin(), profile.topics_created.end());
      used.insert(profile.topics_missing.begin(), profile.topics_missing.end());
    }
    // Some clients only list all topics, and never name a missing one.
    std::vector<scenarios::OutcomeSpec> outcomes = request_.scenario.outcomes;
    if (request_.outcome) outcomes.push_back(*request_.outcome);
    for (const scenarios::OutcomeSpec& outcome : outcomes) {
      for (const scenarios::OutcomeSource& results : outcome.results) {
        if (!results.topic.contains('*')) used.insert(results.topic);
      }
    }
    for (const auto* topics : {&used, &read, &written_}) {
      for (const std::string& topic : *topics) {
        if (!created_.contains(topic)) declare_topic(topic);
      }
    }
    // A scenario with its own input gets no more.
    if (!request_.feeds.contains("") || !request_.scenario.feeds.empty() || !request_.scenario.workloads.empty()) return;
    for (const std::string& topic : read) {
      if (written_.contains(topic) || !is_user_topic(topic) || baseline_.fed_topics.contains(topic)) continue;
      if (!is_retry_topic(topic, read)) add_feed(topic, request_.feeds.at(""));
    }
    // A topic between two stages looks like an input until the first stage has work.
    for (const std::string& topic : written_) {
      if (draft_.feeds.size() < 2 || request_.feeds.contains(topic) || baseline_.fed_topics.erase(topic) == 0) continue;
      std::erase_if(draft_.feeds, [&](const FeedSpec& feed) { return feed.topic == topic; });
    }
  }

  // A program that produces by itself gets time to complete.
  void adapt_duration() {
    if (request_.has_own_duration) return;
    const bool has_source = draft_.feeds.empty() && draft_.workloads.empty();
    draft_.run.duration = std::max<Duration>(std::chrono::seconds{has_source ? 65 : 20}, end_of_finite_feeds(draft_));
  }

  // A consumer that starts at the latest offset must have its position before the first record.
  void adapt_to_offset_resets() {
    for (const TrafficProfile& profile : profiles()) {
      const auto is_latest = [](const auto& group) { return group.second.reset_policy == "latest"; };
      if (!profile.apis.contains("Fetch") || std::ranges::none_of(profile.groups, is_latest)) continue;
      const Duration first_fetch = profile.apis.at("Fetch").first_at - result().applications->ready_at;
      const Duration start =
          std::chrono::ceil<std::chrono::seconds>(std::max(first_fetch, Duration{})) + std::chrono::seconds{4};
      for (FeedSpec& feed : draft_.feeds) {
        if (!is_own_input(feed, profile) || feed.start.least() > 0) continue;
        feed.preload = 0;
        feed.start = scenarios::Value::fixed(start.count(), scenarios::Unit::duration);
      }
    }
  }

  [[nodiscard]] bool is_undecided(std::string_view finding) const {
    const scenarios::ImpactBounds& bounds = draft_.expect.impact;
    return std::ranges::count(bounds.allow_findings, finding) + std::ranges::count(bounds.forbid_findings, finding) == 0;
  }

  // On a single partition of several, correct commits may trail the fetches by one record by chance.
  [[nodiscard]] bool commits_one_too_low(const TrafficProfile& profile) const {
    std::int64_t partitions = 0;
    for (const auto& [topic, use] : profile.topics_read) partitions += std::ssize(use.partitions);
    std::int64_t affected = 0;
    for (const scenarios::ApplicationFinding& one : result().applications->traffic->findings) {
      if (one.kind == scenarios::FindingKind::commit_off_by_one && one.source.application == profile.application)
        affected += one.count;
    }
    return affected >= std::max<std::int64_t>(partitions, 2);
  }

  void adapt_to_commits() {
    for (const TrafficProfile& profile : profiles()) {
      if (is_undecided("commit_off_by_one") && commits_one_too_low(profile))
        draft_.expect.impact.forbid_findings.emplace_back("commit_off_by_one");
      // Kafka's exactly-once processing requires read_committed.
      if (!profile.apis.contains("TxnOffsetCommit") || profile.reads_committed || !is_undecided("aborted_records_read"))
        continue;
      for (FeedSpec& feed : draft_.feeds) {
        if (is_own_input(feed, profile)) abort_some_input(feed);
      }
    }
  }

  [[nodiscard]] bool is_own_input(const FeedSpec& feed, const TrafficProfile& profile) const {
    return baseline_.fed_topics.contains(feed.topic) && profile.topics_read.contains(feed.topic);
  }

  // A consumer that exits with code 0 when it is idle would otherwise leave input unread after every outage.
  [[nodiscard]] bool should_always_restart(const TrafficProfile& profile) const {
    const auto commits = [](const auto& group) { return group.second.commits > 0; };
    return request_.command_is_new && profile.application == command_application && arguments_.restart.empty() &&
           has_input(profile, draft_) && std::ranges::any_of(profile.groups, commits);
  }

  void adapt_to_consumers() {
    const scenarios::ApplicationsResult& programs = *result().applications;
    for (const TrafficProfile& profile : profiles()) {
      const bool completed = has_completed(programs, profile.application);
      if (completed && should_always_restart(profile)) application_named(draft_, profile.application).restart = "always";
      const bool is_slow = profile.last_request_at - programs.load_ended_at > std::chrono::seconds{45} && !has_slowed_down_ &&
                           arguments_.rate.empty() && result().verdict != Verdict::failed;
      for (FeedSpec& feed : draft_.feeds) {
        if (!is_own_input(feed, profile)) continue;
        if (completed && !should_always_restart(profile)) {  // a batch job
          feed.count = feed.file.empty() ? 100 : 0;
          feed.preload = INT64_MAX;
        } else if (is_slow && feed.file.empty()) {
          const std::int64_t percent = 70 * draft_.run.duration / (profile.last_request_at - programs.ready_at);
          feed.rate = scenarios::Value::fixed(std::max<std::int64_t>(percent, 1) * 100, scenarios::Unit::rate);
          feed.preload = std::min<std::int64_t>(feed.preload, 15);
          has_slowed_down_ = true;
        }
      }
    }
  }

  [[nodiscard]] std::set<std::string> input_topics() const {
    std::set<std::string> topics;
    for (const FeedSpec& feed : draft_.feeds) topics.insert(feed.topic);
    for (const scenarios::WorkloadSpec& workload : draft_.workloads) {
      if (workload.kind == scenarios::WorkloadKind::produce) topics.insert(workload.topic);
    }
    return topics;
  }

  void add_outcome_of_options() {
    if (!request_.outcome) return;
    draft_.outcomes = request_.scenario.outcomes;
    const std::set<std::string> topics = input_topics();
    if (arguments_.inputs.empty() && topics.size() != 1) return;
    draft_.outcomes.push_back(*request_.outcome);
    if (arguments_.inputs.empty()) draft_.outcomes.back().inputs.topic = *topics.begin();
  }

  // ---- the last run ----

  [[nodiscard]] std::string evidence() const {
    if (!result().applications) return "";
    const scenarios::ApplicationsResult& programs = *result().applications;
    return last_output_text(result()) + problems_text(programs) + labelled_line("mode", time_mode_text(programs));
  }

  [[nodiscard]] bool lacks_unnamed_topic() const {
    if (profiles().empty() || (result().verdict == Verdict::held && !written_.empty())) return false;
    const auto names_topics = [](const TrafficProfile& one) {
      return !one.topics_missing.empty() || !one.topics_created.empty();
    };
    return std::ranges::none_of(profiles(), names_topics) &&
           std::ranges::any_of(result().applications->output, [](const scenarios::OutputLine& line) {
             return scenarios::ascii_lower(line.text).contains("unknown topic or partition");
           });
  }

  // Only virtual time shows everything that a program writes.
  [[nodiscard]] bool ignores_its_input() const {
    const scenarios::ApplicationsResult& programs = *result().applications;
    const TrafficProfile& profile = profiles().front();
    if (programs.mode != supervisor::TimeMode::virtual_time || draft_.applications.size() > 1 || !draft_.outcomes.empty() ||
        !draft_.applications.front().check.empty())
      return false;
    const auto commits = [](const auto& group) { return group.second.commits > 0; };
    if (std::ranges::any_of(profile.groups, commits) || !written_.empty() || !programs.written_files.empty()) return false;
    std::int64_t records = 0;
    for (const auto& [topic, use] : profile.topics_read) records += use.records;
    // A stack trace is far shorter than a log of each record.
    return std::ranges::count(programs.output, supervisor::OutputStream::out, &scenarios::OutputLine::stream) == 0 &&
           programs.output_lines_dropped == 0 && 2 * std::ssize(programs.output) < records;
  }

  [[nodiscard]] bool has_too_few_ids() const {
    constexpr std::int64_t repeats_max = 4;
    const auto& judged = result().applications->outcomes;
    for (std::size_t at = 0; judged && at < judged->declared.size(); ++at) {
      const scenarios::OutcomeSpec& outcome = baseline_.scenario.outcomes.at(at);
      const scenarios::OutcomeSummary& counts = judged->declared[at];
      if (outcome.same_id == "either" && baseline_.fed_topics.contains(outcome.inputs.topic) &&
          counts.with_earlier_id > repeats_max * counts.inputs)
        return true;
    }
    return false;
  }

  // Empty if a program reads a topic that Squall feeds.
  [[nodiscard]] std::string advice_on_unread_feeds() const {
    std::set<std::string> wanted;
    for (const TrafficProfile& profile : profiles()) {
      for (const auto& [topic, use] : profile.topics_read) wanted.insert(topic);
    }
    const std::set<std::string>& fed = baseline_.fed_topics;
    if (fed.empty() || wanted.empty() || std::ranges::find_first_of(wanted, fed) != wanted.end()) return "";
    return fmt::format("it reads {}, but --feed names {}; correct the name", fmt::join(wanted, ", "), fmt::join(fed, ", "));
  }

  [[nodiscard]] std::string why_untestable() const {
    const scenarios::Finding* const finding = result().findings.empty() ? nullptr : &result().findings.front();
    if (finding != nullptr && !scenarios::judges_applications(finding->check)) return "";
    const std::string what = finding != nullptr ? finding->what : fmt::to_string(fmt::join(result().gates, "; "));
    const auto advice = [&](std::string_view why, std::string_view remedy) {
      return fmt::format("cannot test the program: {}\n", why) + labelled_line("found", what) + labelled_line("advice", remedy);
    };
    const int exit_code = result().applications ? result().applications->check_exit_code : 0;
    if (finding != nullptr && finding->check == "application_check" && (exit_code == 126 || exit_code == 127)) {
      return advice("the shell cannot run its check", "correct the name or the permissions of the check's command");
    }
    if (finding != nullptr && finding->check == "application_runs" && profiles().empty()) {
      return advice("it failed before its first Kafka request",
                    "fix the error in its output. The brokers are in BOOTSTRAP_SERVERS, and a service that it needs must be an "
                    "[[application]] of a scenario");
    }
    if (lacks_unnamed_topic()) {
      return advice("it needs a topic that it names in no request, as kafka-go's Writer does",
                    "create the topic with --topic NAME");
    }
    const bool has_records =
        std::ranges::any_of(profiles(), [](const TrafficProfile& one) { return one.first_record_at.has_value(); });
    const auto has_exited = [&](const ApplicationSpec& one) { return has_completed(*result().applications, one.name); };
    if (!has_records && result().applications && std::ranges::all_of(draft_.applications, has_exited)) {
      if (finding != nullptr && !profiles().empty() && input_topics().empty()) return "";
      return advice(
          "it exited with code 0 before it had read or written a record",
          "a producer must flush or close before it exits, and a consumer must wait for its assignment. It must connect to the "
          "brokers in BOOTSTRAP_SERVERS; as an argument, write '${BOOTSTRAP_SERVERS}' in single quotes");
    }
    if (profiles().empty()) {
      return advice(
          "it sent no Kafka request",
          "it must connect to the brokers in BOOTSTRAP_SERVERS; as an argument, write '${BOOTSTRAP_SERVERS}' in single "
          "quotes. A service that it needs must be an [[application]] of a scenario");
    }
    if (!has_records) {
      if (const std::string remedy = advice_on_unread_feeds(); !remedy.empty())
        return advice("it read and wrote no record", remedy);
      return advice(
          "it read and wrote no record",
          "if it subscribes by pattern or waits for a topic, name the topic with --feed TOPIC=FILE, or --feed TOPIC= for "
          "generated records; --topic NAME only creates it. If it waits for requests, add an [[application]] that sends them");
    }
    if (finding != nullptr) return advice_on_records(baseline_, finding->check, what);
    if (request_.outcome && arguments_.inputs.empty() && input_topics().size() != 1) {
      return advice(
          "--results needs --inputs, because it does not have exactly one input topic",
          "name the inputs, as in --inputs topic:orders; for a producer that prints what it has sent, --inputs output");
    }
    const bool has_feed_options =
        arguments_.aborts || !arguments_.feeds.empty() || !(arguments_.key + arguments_.value + arguments_.rate).empty();
    if (has_feed_options && baseline_.fed_topics.empty()) {
      return advice("--feed, --key, --value, --rate and --aborted-input have no topic to apply to",
                    "name the topic with --feed TOPIC=FILE or --feed TOPIC=, or change the scenario's own feed");
    }
    if (baseline_.has_default_records && ignores_its_input()) {
      return advice(
          "it fetched Squall's default records, but committed no offset and wrote no result",
          "look for an error in its output, and give it records that it understands with --value or --feed, before the `--`");
    }
    if (has_too_few_ids()) {
      return advice("most inputs repeat an earlier id, so a lost result would go unnoticed",
                    "give each its own id, for example with {uuid} in --value. Or replace --results with a --check that counts "
                    "them, or set "
                    "`same_id` in an [[outcome]]");
    }
    if (result().verdict == Verdict::held) return "";
    if (!draft_.outcomes.empty() && !written_.empty()) {
      return advice("the run without faults was inconclusive",
                    fmt::format("compare the declared results with the topics that it writes: {}", fmt::join(written_, ", ")));
    }
    return advice(
        "the run without faults was inconclusive",
        baseline_.has_default_records ? "if it ignores Squall's default records, give your own with --value or --feed" : "");
  }

  void adopt_conclusions() {
    Scenario& scenario = baseline_.scenario;
    const scenarios::ApplicationsResult& programs = *result().applications;
    for (const TrafficProfile& profile : profiles()) {
      ApplicationSpec& application = application_named(scenario, profile.application);
      if (should_always_restart(profile)) application.restart = "always";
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
    const auto outputs =
        std::ranges::count_if(profile.topics_written, [](const auto& one) { return is_user_topic(one.first); });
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
    if (input_topics().empty()) {  // only the traffic shows what a producer meant to write
      std::vector<std::string_view>& forbidden = baseline_.scenario.expect.impact.forbid_findings;
      if (promise.at_least_once) forbidden.emplace_back("writes_abandoned");
      if (promise.at_most_once) forbidden.insert(forbidden.end(), {"retry_duplicates", "records_resent"});
      if (promise.ordered_per_key) forbidden.emplace_back("reordered_by_retry");
      return true;
    }
    if (!baseline_.has_inferred_outcomes || (!promise.at_most_once && !promise.ordered_per_key))
      return baseline_.has_inferred_outcomes;
    // An inferred outcome accepts any mention of an id, which would make "skipped the duplicate ID" a second result.
    draft_ = baseline_.scenario;
    for (scenarios::OutcomeSpec& outcome : draft_.outcomes) {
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
  std::chrono::steady_clock::time_point deadline_;
  Scenario draft_;
  Baseline baseline_;
  std::set<std::string> written_;  // topics, in any run so far
  std::set<std::string> created_;
  bool has_slowed_down_ = false;
};

}  // namespace

std::string advice_on_records(const Baseline& baseline, std::string_view check, const std::string& what) {
  // These are wrong whatever the records contain.
  constexpr auto independent =
      std::to_array<std::string_view>({"commit_past_fetched", "poll_interval_exceeded", "acknowledged_records_lost",
                                       "commit_outside_transaction", "fencing_loop", "commit_off_by_one",
                                       "aborted_records_read", "outcome_expected", "outcome_at_most_once", "outcome_ordered"});
  if (!baseline.has_default_records || std::ranges::count(independent, check) > 0) return "";
  const auto fences_itself = [&](const TrafficProfile& one) { return shares_transactional_id(one, baseline.scenario); };
  if (std::ranges::any_of(profiles_of(baseline.result), fences_itself)) return "";
  return "cannot test the program: it fails on Squall's default records, without any fault\n" + labelled_line("found", what) +
         labelled_line("records", R"(key "key-1", value {"id": "UUID", "n": 1, "key": "key-1", "amount": 17})") +
         labelled_line("advice", R"(give it records that it understands, with --feed FILE or --value '{"order_id": {n}}'; )"
                                 "if it fails on those too, Squall reports a bug");
}

std::expected<Baseline, std::string> run_baseline(const TestArguments& arguments, const TestRequest& request,
                                                  std::chrono::steady_clock::time_point deadline) {
  return BaselineRuns{arguments, request, deadline}.run();
}

}  // namespace squall::tools
