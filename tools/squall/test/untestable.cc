#include "tools/squall/test/untestable.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>

#include "reports/run/diagnosis.h"
#include "reports/run/programs_report.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/programs/share_group_setup.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/schemas/schema_registry.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/scenario/language/typed_text.h"
#include "tools/squall/test/http_options.h"

namespace squall::tools {
namespace {

using scenarios::ApplicationSpec;
using scenarios::labelled_line;
using scenarios::TrafficProfile;
using scenarios::Verdict;

class TestObstacles {
 public:
  TestObstacles(const TestArguments& arguments, const TestRequest& request, const ScenarioDraft& draft,
                const Baseline& baseline)
      : arguments_{arguments},
        request_{request},
        draft_{draft.scenario()},
        baseline_{baseline},
        written_{draft.written_topics()},
        input_topics_{draft.input_topics()} {}

  [[nodiscard]] std::string first() const {
    const scenarios::Finding* const finding = result().findings.empty() ? nullptr : &result().findings.front();
    if (finding != nullptr && !scenarios::judges_applications(finding->check)) return "";
    const std::string what = finding != nullptr ? describe_finding() : fmt::to_string(fmt::join(result().gates, "; "));
    const auto advice = [&](std::string_view why, std::string_view remedy) {
      return fmt::format("cannot test the program: {}\n", why) + labelled_line("found", what) + labelled_line("advice", remedy);
    };
    const int exit_code = result().applications ? result().applications->check_exit_code : 0;
    if (finding != nullptr && finding->check == "application_check" && (exit_code == 126 || exit_code == 127)) {
      return advice("the shell cannot run its check", "correct the name or the permissions of the check's command");
    }
    if (needs_share_groups()) return "cannot test the program on this target: it uses a share group\n";
    if (finding == nullptr && only_finds_its_coordinator())
      return advice("it found a coordinator, but joined no group",
                    fmt::format("if it uses a share group, {}", scenarios::share_group_remedy));
    if (const auto obstacle = http_obstacle(baseline_)) return advice(obstacle->why, obstacle->remedy);
    const bool has_records =
        std::ranges::any_of(profiles(), [](const TrafficProfile& one) { return one.first_record_at.has_value(); });
    if (finding != nullptr && finding->check == "application_runs" &&
        (profiles().empty() || (!has_records && has_failed_without_request(*finding)))) {
      return advice(
          profiles().empty() ? "it failed before its first Kafka request" : "a service failed before its first Kafka request",
          "fix the error in its output. The brokers are in BOOTSTRAP_SERVERS, and a service that it needs must be an "
          "[[application]] of a scenario, or an --http-stub");
    }
    if (lacks_unnamed_topic()) {
      return advice("it needs a topic that it names in no request, as kafka-go's Writer does",
                    "create the topic with --topic NAME");
    }
    const auto has_exited = [&](const ApplicationSpec& one) { return has_completed(*result().applications, one.name); };
    if (!has_records && result().applications && std::ranges::all_of(draft_.applications, has_exited)) {
      if (finding != nullptr && !profiles().empty() && input_topics_.empty()) return "";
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
      if (const scenarios::LoggedRequest* const rejected = always_rejected_request()) {
        return advice(
            fmt::format("it read and wrote no record, and every {} request failed with {}", rejected->api, rejected->error),
            "correct the program's settings, or test it in a scenario whose brokers accept them");
      }
      return advice(
          "it read and wrote no record",
          "if it subscribes by pattern or waits for a topic, name the topic with --feed TOPIC=FILE, or --feed TOPIC= for "
          "generated records; --topic NAME only creates it. If it waits for requests, send them with --http-request");
    }
    if (const std::string topic = unused_schema_topic();
        !topic.empty() && result().verdict != Verdict::held && baseline_.has_default_records) {
      return advice("it fails without any fault, and no record has the declared schema",
                    fmt::format("the schema is for the topic {}, but it reads {}; correct the name", topic,
                                fmt::join(input_topics_, ", ")));
    }
    if (finding != nullptr) return advice_on_records(baseline_, finding->check, what);
    if (request_.outcome && arguments_.inputs.empty() && draft_.outcomes.size() == request_.scenario.outcomes.size()) {
      return advice(
          "--results needs --inputs, because it does not have exactly one input topic",
          "name the inputs, as in --inputs topic:orders; for a producer that prints what it has sent, --inputs output");
    }
    const bool has_feed_options = arguments_.aborts || !arguments_.feeds.empty() ||
                                  !(arguments_.key + arguments_.value).empty() ||
                                  (!arguments_.rate.empty() && arguments_.http_requests.empty());
    if (has_feed_options && baseline_.fed_topics.empty()) {
      return advice("--feed, --key, --value, --rate and --aborted-input have no topic to apply to",
                    "name the topic with --feed TOPIC=FILE or --feed TOPIC=, or change the scenario's own feed");
    }
    if (!request_.input_schemas.empty() && draft_.feeds.empty())
      return advice("Squall feeds no topic that the schema could apply to", "name the topic, as in --schema TOPIC=FILE");
    if (baseline_.has_default_records && ignores_its_input()) {
      return advice("it fetched Squall's default records, but committed no offset and wrote no result",
                    "look for an error in its output, and give it records that it understands with --schema, --value or "
                    "--feed, before the `--`");
    }
    if (has_too_few_ids()) {
      return advice("most inputs repeat an earlier id, so a lost result would go unnoticed",
                    "give each its own id, for example with {uuid} in --value. Or replace --results with a --check that counts "
                    "them, or set `same_id` in an [[outcome]]");
    }
    if (result().verdict == Verdict::held) return "";
    if (!draft_.outcomes.empty() && !written_.empty()) {
      return advice("the run without faults was inconclusive",
                    fmt::format("compare the declared results with the topics that it writes: {}", fmt::join(written_, ", ")));
    }
    std::vector<std::string_view> remedies;
    if (!draft_.outcomes.empty()) remedies.emplace_back("check that the declared results can be read, and are the right ones");
    if (baseline_.has_default_records)
      remedies.emplace_back("if it ignores Squall's default records, give your own with --value or --feed");
    return advice("the run without faults was inconclusive", fmt::to_string(fmt::join(remedies, "; ")));
  }

  [[nodiscard]] std::string evidence() const {
    if (!result().applications) return "";
    const scenarios::ApplicationsResult& programs = *result().applications;
    std::string notes;
    for (const std::string& note : programs.registry.notes) notes += labelled_line("note", note);
    return last_output_text(result()) + notes + problems_text(programs) + labelled_line("mode", time_mode_text(programs));
  }

 private:
  [[nodiscard]] const scenarios::RunResult& result() const { return baseline_.result; }
  [[nodiscard]] std::span<const scenarios::TrafficProfile> profiles() const { return profiles_of(result()); }

  [[nodiscard]] std::string describe_finding() const {
    const scenarios::Finding& finding = result().findings.front();
    const Json diagnosis = result().applications ? diagnosis_json(result()) : Json{};
    return fmt::format("{}: {}", finding.check, diagnosis["what"].string().value_or(finding.what));
  }

  [[nodiscard]] bool has_failed_without_request(const scenarios::Finding& finding) const {
    return std::ranges::any_of(result().applications->replicas, [&](const scenarios::ReplicaResult& one) {
      return one.node == finding.subject.node && one.requests == 0;
    });
  }

  // As a share consumer does that catches the client's exception.
  [[nodiscard]] bool only_finds_its_coordinator() const {
    return !profiles().empty() && std::ranges::all_of(profiles(), [](const TrafficProfile& one) {
      return one.apis.contains("FindCoordinator") && !one.apis.contains("JoinGroup") && one.groups.empty() &&
             one.topics_read.empty() && one.topics_written.empty() && one.transactional_ids.empty();
    });
  }

  // The first request of an API whose requests all got one error. A missing topic has its own advice.
  [[nodiscard]] const scenarios::LoggedRequest* always_rejected_request() const {
    const std::vector<scenarios::LoggedRequest>& log = result().applications->traffic->requests.entries;
    std::map<std::string, std::int64_t> sent;
    for (const TrafficProfile& profile : profiles()) {
      for (const auto& [api, use] : profile.apis) sent[api] += use.requests;
    }
    std::map<std::pair<std::string, std::string>, std::int64_t> failed;
    for (const scenarios::LoggedRequest& one : log) failed[{one.api, one.error}] += one.count;
    const auto found = std::ranges::find_if(log, [&](const scenarios::LoggedRequest& one) {
      return !one.error.empty() && one.error != "no response" && !one.error.starts_with("UNKNOWN_TOPIC") &&
             failed[{one.api, one.error}] == sent[one.api];
    });
    return found == log.end() ? nullptr : &*found;
  }

  // Empty if a topic in use has a schema.
  [[nodiscard]] std::string unused_schema_topic() const {
    const auto is_used = [this](const scenarios::SchemaSpec& one) {
      return input_topics_.contains(one.topic) || written_.contains(one.topic);
    };
    return draft_.schemas.empty() || std::ranges::any_of(draft_.schemas, is_used) ? "" : draft_.schemas.front().topic;
  }

  [[nodiscard]] bool needs_share_groups() const {
    return result().applications &&
           std::ranges::any_of(result().applications->problems, [](const scenarios::ProgramProblem& one) {
             return one.problem.remedy == scenarios::share_group_remedy;
           });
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
        !draft_.applications.front().check.empty() ||
        std::ranges::any_of(programs.http, [](const auto& one) { return one.succeeded > 0; }))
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

  const TestArguments& arguments_;
  const TestRequest& request_;
  const scenarios::Scenario& draft_;
  const Baseline& baseline_;
  const std::set<std::string>& written_;
  std::set<std::string> input_topics_;
};

}  // namespace

std::string why_untestable(const TestArguments& arguments, const TestRequest& request, const ScenarioDraft& draft,
                           const Baseline& baseline) {
  const TestObstacles obstacles{arguments, request, draft, baseline};
  const std::string advice = obstacles.first();
  return advice.empty() ? "" : advice + obstacles.evidence();
}

std::string advice_on_records(const Baseline& baseline, std::string_view check, const std::string& what) {
  // These are wrong whatever the records contain.
  constexpr auto independent = std::to_array<std::string_view>(
      {"commit_past_fetched", "poll_interval_exceeded", "acknowledged_records_lost", "commit_outside_transaction",
       "fencing_loop", "commit_off_by_one", "aborted_records_read", "outcome_expected", "outcome_at_most_once",
       "outcome_ordered", "crashed_at_stop"});
  if (!baseline.has_default_records || std::ranges::count(independent, check) > 0) return "";
  const auto fences_itself = [&](const TrafficProfile& one) { return shares_transactional_id(one, baseline.scenario); };
  if (std::ranges::any_of(profiles_of(baseline.result), fences_itself)) return "";
  const scenarios::SchemaRegistry registry{baseline.scenario.schemas};
  for (const scenarios::FeedSpec& feed : baseline.scenario.feeds) {
    const auto schema = registry.codecs_of(feed.topic).value.schema;
    if (schema == nullptr || feed.value || !feed.file.empty()) continue;
    return "cannot test the program: it fails on records generated from the schema, without any fault\n" +
           labelled_line("found", what) + labelled_line("records", schema->sample("{n}").value_or("").substr(0, 2'000)) +
           labelled_line("advice",
                         "adapt this template for --value, or give JSON records with --feed FILE. Add --key-schema if "
                         "keys have a schema, and --unframed if the program uses no registry");
  }
  return "cannot test the program: it fails on Squall's default records, without any fault\n" + labelled_line("found", what) +
         labelled_line("records", R"(key "key-1", value {"id": "UUID", "n": 1, "key": "key-1", "amount": 17})") +
         labelled_line("advice", R"(give it records that it understands, with --feed FILE or --value '{"order_id": {n}}'; )"
                                 "if it fails on those too, Squall reports a bug. If a fed topic is not its input, name those "
                                 "that are with --feed TOPIC=. For Avro or Protobuf, add --schema FILE");
}

}  // namespace squall::tools
