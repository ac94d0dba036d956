#include "tools/squall/test/learned_facts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "broker/config/config_keys.h"
#include "core/base/assert.h"
#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/run/programs_report.h"
#include "sim/features/applications/keys/feed_records.h"
#include "sim/features/applications/outcome/outcome_report.h"
#include "sim/features/applications/outcome/record_ids.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/activity_log.h"
#include "sim/features/applications/traffic/application_report.h"
#include "tools/squall/commands/program_runs.h"
#include "tools/squall/test/http_options.h"
#include "tools/squall/test/schema_options.h"

namespace squall::tools {
namespace {

using scenarios::ApplicationSpec;
using scenarios::FeedSpec;
using scenarios::OutcomeSpec;
using scenarios::ProgramFacts;
using scenarios::Scenario;
using scenarios::TrafficProfile;

bool has_retry_word(std::string_view text) {
  return std::ranges::any_of(std::array{"retry", "RETRY", "dlt", "DLT", "dlq", "DLQ"},
                             [&](const char* word) { return text.contains(word); });
}

bool has_check_command(const Scenario& scenario) {
  return std::ranges::any_of(scenario.applications, [](const ApplicationSpec& one) { return !one.check.empty(); });
}

void learn_traffic(const TrafficProfile& profile, const Scenario& scenario, ProgramFacts& facts) {
  const auto add = [&](const auto& topics, std::vector<std::string>& partitions) {
    std::int64_t records = 0;
    for (const auto& [topic, use] : topics) {
      const auto declared = std::ranges::find(scenario.topics, topic, &scenarios::TopicSpec::name);
      const bool is_declared = declared != scenario.topics.end();
      records += use.records;
      for (const std::int32_t index : use.partitions) {
        if (is_declared && index >= declared->partitions.least()) continue;
        partitions.push_back(fmt::format("{}/{}", topic, index));
      }
      if (is_declared && declared->replication == 3) facts.topics_to_move.push_back(topic);
    }
    return records;
  };
  for (const auto& [api, use] : profile.apis) facts.requests[api] = use.requests;
  const std::int64_t fetched = add(profile.topics_read, facts.partitions_read);
  facts.requests["Fetch"] = std::min(facts.count_of("Fetch"), fetched);
  add(profile.topics_written, facts.partitions_written);
  for (const auto& [name, group] : profile.groups) {
    if (scenarios::Selector::parse("coordinator(" + name + ")")) facts.groups.push_back(name);
    if (group.protocol.empty() || group.protocol == "share") continue;
    facts.session_timeout = std::max(facts.session_timeout, group.session_timeout.value_or(std::chrono::seconds{45}));
    facts.is_static_member = facts.is_static_member || group.is_static;
  }
  for (const auto& [id, timeout] : profile.transactional_ids)
    facts.transaction_timeout = std::max(facts.transaction_timeout, timeout);
  facts.is_streams =
      std::ranges::any_of(profile.client_ids, [](const std::string& id) { return id.contains("-StreamThread-"); });
  for (const auto& [api, use] : profile.apis) facts.versions[api] = use.version;
  facts.produce_timeout = profile.produce_timeout.value_or(Duration{});
  facts.uses_librdkafka = profile.uses_librdkafka;
  facts.has_acks_all = profile.acks.contains(-1);
  facts.has_weak_acks = profile.acks.contains(0) || profile.acks.contains(1);
}

void learn_activity(const TrafficProfile& profile, const Baseline& baseline, ProgramFacts& facts) {
  const scenarios::ApplicationsResult& programs = *baseline.result.applications;
  for (const scenarios::WrittenFile& file : programs.written_files) {
    if (file.application == facts.name) facts.file_writes += static_cast<std::int64_t>(file.writes);
  }
  for (const scenarios::ReplicaResult& replica : programs.replicas) {
    if (replica.application == facts.name) facts.output_lines += static_cast<std::int64_t>(replica.output_lines);
    if (replica.is_service && replica.requests == 0) facts.services.push_back(replica.application);
  }
  const Instant first = std::max(programs.ready_at, profile.first_record_at.value_or(programs.ready_at));
  const Instant last = std::max(first, profile.last_record_at.value_or(first));
  facts.busy_from = first - programs.ready_at;
  facts.observed = last - first;
  const auto is_finite = [](const FeedSpec& feed) { return feed.stop || record_count_of(feed) != INT64_MAX; };
  const std::vector<FeedSpec> feeds = all_feeds(baseline.scenario);
  facts.work_ends = has_completed(programs, facts.name) || programs.load_ended_at - last > std::chrono::seconds{5} ||
                    (!feeds.empty() && std::ranges::all_of(feeds, is_finite));
}

void learn_costs(const Baseline& baseline, ProgramFacts& facts) {
  const scenarios::ApplicationsResult& programs = *baseline.result.applications;
  facts.has_costly_start =
      std::ranges::any_of(programs.inputs, [](const auto& one) { return one.first.ends_with("/libjvm.so"); });
  const Instant settled = programs.ready_at + facts.busy_from + facts.observed / 2;
  const auto is_late = [&](Instant time) { return settled < time && time < programs.load_ended_at; };
  const auto keeps_writing = [&](const auto& one) {
    return one.first.kind == "writes" &&
           (!is_state_topic(baseline.scenario, one.first.name) || std::ranges::any_of(one.second.samples, is_late));
  };
  // Kafka Streams writes its changelogs only every 30 seconds, and writes with acks=0 are not logged.
  facts.writes_only_at_start = !facts.work_ends && !facts.is_streams && facts.has_acks_all &&
                               std::ranges::none_of(programs.activities->of(facts.name), keeps_writing);
}

// A file that an outcome reads as the inputs only logs what was sent.
bool keeps_state(const Baseline& baseline, const ProgramFacts& facts) {
  if (baseline.repeating_jobs.contains(facts.name)) return false;
  const auto files =
      std::ranges::count(baseline.result.applications->written_files, facts.name, &scenarios::WrittenFile::application);
  const auto logs =
      std::ranges::count_if(baseline.scenario.outcomes, [](const OutcomeSpec& one) { return !one.inputs.file.empty(); });
  return files > logs * facts.replicas || !facts.services.empty();
}

void learn_limits(const TestArguments& arguments, const TrafficProfile& profile, const Baseline& baseline,
                  ProgramFacts& facts) {
  const Scenario& scenario = baseline.scenario;
  const ApplicationSpec& spec = *std::ranges::find(scenario.applications, facts.name, &ApplicationSpec::name);
  const bool is_member = facts.session_timeout > Duration{};
  const bool is_virtual = baseline.result.applications->mode == supervisor::TimeMode::virtual_time;
  facts.replicas = spec.replicas.least();
  facts.runs_in_virtual_time = is_virtual;
  facts.may_exit = spec.restart != "never";
  // A producer without input or state starts again from its first record.
  facts.may_restart = facts.may_exit && (has_input(profile, scenario) || facts.http_responses > 0 ||
                                         keeps_state(baseline, facts) || !may_forbid_repeats(scenario));
  // A second copy would share a fixed instance id, a fixed transactional id or a file with the first.
  const bool shares_nothing = is_virtual && !facts.is_static_member && profile.transactional_ids.empty() &&
                              facts.file_writes == 0 && facts.services.empty() && !may_forbid_repeats(scenario) &&
                              arguments.replicas == 0;
  facts.may_scale = is_member && has_input(profile, scenario) && (facts.replicas > 1 || shares_nothing);
  // New partitions move keys, and Kafka Streams rejects them.
  const bool may_widen =
      is_member && !facts.is_static_member && profile.topics_created.empty() && !may_forbid_repeats(scenario);
  for (const FeedSpec& feed : scenario.feeds) {
    if (!profile.topics_read.contains(feed.topic) || record_count_of(feed) != INT64_MAX) continue;
    if (may_widen) facts.topics_to_widen.push_back(feed.topic);
    if (baseline.fed_topics.contains(feed.topic) && feed.preload > 0) facts.may_get_backlog = true;
  }
}

// A repeated record has a new offset, so such an outcome would take it for a new input that a program may not skip.
bool knows_inputs_by_offset(const Baseline& baseline) {
  const auto& outcomes = baseline.result.applications->outcomes;
  return outcomes && std::ranges::any_of(outcomes->declared, [](const scenarios::OutcomeSummary& one) {
           return std::ranges::count(one.detected.inputs.id, "offset") > 0;
         });
}

void learn_routine(const TrafficProfile& profile, const Baseline& baseline, ProgramFacts& facts) {
  const Scenario& scenario = baseline.scenario;
  facts.uses_tokens = scenario.security && scenario.security->uses_sasl() && scenario.security->mechanism == "OAUTHBEARER";
  // An outcome on a fed topic permits one result or two for a repeated input, unless it says otherwise.
  const auto counts_results = [](const OutcomeSpec& one) {
    return one.ordered_per_key || (one.at_most_once && one.inputs.topic.empty());
  };
  Scenario without_outcomes = scenario;
  without_outcomes.outcomes.clear();
  facts.may_get_repeats = !knows_inputs_by_offset(baseline) && !may_forbid_repeats(without_outcomes) &&
                          std::ranges::none_of(scenario.outcomes, counts_results);
  for (const FeedSpec& feed : scenario.feeds) {
    // The latest records of a transactional feed may be aborted.
    if (profile.topics_read.contains(feed.topic) && feed.transaction_size.greatest() == 0)
      facts.fed_topics.push_back(feed.topic);
  }
  // Kafka Streams stops by design when an input is missing.
  if (facts.is_streams || !scenario.workloads.empty()) return;
  for (const auto* topics : {&profile.topics_read, &profile.topics_written}) {
    for (const auto& [name, use] : *topics) {
      const bool is_declared = std::ranges::count(scenario.topics, name, &scenarios::TopicSpec::name) > 0;
      if (is_declared && is_user_topic(name) && !is_state_topic(scenario, name)) facts.topics_to_recreate.push_back(name);
    }
  }
}

std::string profile_sentence(const TrafficProfile& profile) {
  std::vector<std::string> parts;
  const auto add = [&](std::string_view verb, const auto& by_name) {
    std::string names;
    for (const auto& [name, use] : by_name) names += (names.empty() ? "" : ", ") + name;
    if (!names.empty()) parts.push_back(fmt::format("{} {}", verb, names));
  };
  add("reads", profile.topics_read);
  add("uses the group", profile.groups);
  add("writes", profile.topics_written);
  if (!profile.transactional_ids.empty()) parts.emplace_back("uses transactions");
  return fmt::format("{} {}", profile.application, parts.empty() ? "uses no topic" : fmt::to_string(fmt::join(parts, "; ")));
}

std::string outcome_source_text(const scenarios::OutcomeSource& source) {
  if (source.is_http()) return describe(source);
  if (source.topic == "*") return "an output topic";
  if (names_all_topics(source)) return "one of " + describe(source);
  if (!source.topic.empty()) return "topic " + source.topic;
  if (!source.file.empty()) return "file " + source.file;
  return "the output of " + (source.output.empty() ? command_text(source.command) : source.output);
}

void describe_unchecked_inputs(const Baseline& baseline, reports::TestSetup& setup) {
  const std::vector<scenarios::OutcomeSummary>& judged = baseline.result.applications->outcomes->declared;
  for (std::size_t at = 0; at < std::min(judged.size(), baseline.scenario.outcomes.size()); ++at) {
    const scenarios::OutcomeSummary& one = judged[at];
    if (one.with_earlier_id > 0 && baseline.scenario.outcomes[at].same_id != "one-input") {
      setup.not_checked.push_back(
          fmt::format("a loss that another result with the same id hides: {} inputs from {} share {}; give each its own",
                      one.inputs + one.with_earlier_id, one.name, counted(one.inputs, "id")));
    }
    if (!one.shares_ids_with.empty()) {
      setup.not_checked.push_back(
          fmt::format("a loss from {} that a result of {} hides: they have the same ids; give each record its own", one.name,
                      one.shares_ids_with));
      setup.unchecked_inputs.insert(one.name);
    }
    if (one.without_id > 0)
      setup.not_checked.push_back(fmt::format("{} from {} without an id", counted(one.without_id, "input"), one.name));
  }
}

void describe_inputs_without_outcome(const Baseline& baseline, reports::TestSetup& setup) {
  if (has_check_command(baseline.scenario)) return;
  const bool has_reasons = !baseline.result.applications->outcomes->inferred.empty();
  for (const FeedSpec& feed : baseline.scenario.feeds) {
    // Inputs from a file or a command may list the fed records.
    const auto covers = [&](const OutcomeSpec& one) {
      return (one.inputs.topic.empty() && !one.inputs.is_http()) ||
             ::fnmatch(one.inputs.topic.c_str(), feed.topic.c_str(), FNM_EXTMATCH) == 0;
    };
    if (std::ranges::any_of(baseline.scenario.outcomes, covers) || !setup.unchecked_inputs.insert(feed.topic).second) continue;
    if (!has_reasons)
      setup.not_checked.push_back(fmt::format("the results of topic {}: add an [[outcome]] with these inputs", feed.topic));
  }
}

void describe_progress_checks(const Baseline& baseline, reports::TestSetup& setup) {
  if (std::ranges::count(baseline.scenario.expect.impact.allow_findings, "no_progress") > 0) {
    setup.checked.emplace_back("the programs' traffic shows no lost or skipped record");
    setup.not_checked.emplace_back("whether the programs recover, because the scenario allows no_progress");
    return;
  }
  bool all_must_recover = true;
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    const ApplicationSpec& spec =
        *std::ranges::find(baseline.scenario.applications, profile.application, &ApplicationSpec::name);
    std::vector<std::string> work;
    for (const scenarios::SteadySpec& one : spec.steady) {
      if (one.activity != "file-writes" || setup.time == "virtual")
        work.push_back(one.text() + (one.each_replica ? " in each replica" : ""));
    }
    const bool is_member = std::ranges::any_of(profile.groups, [](const auto& one) { return !one.second.protocol.empty(); });
    if (!work.empty()) {
      setup.checked.push_back(fmt::format("{} resumes its {}", spec.name, fmt::join(work, ", ")));
    } else if (!spec.runs_to_completion() && !(is_member && setup.checks_results)) {
      all_must_recover = false;
      setup.not_checked.push_back(fmt::format("a hang of {}{}, because it has no steady work, as with finite input", spec.name,
                                              is_member ? " while it keeps committing" : ""));
    }
    for (const std::string& topic : spec.state_topics) {
      if (is_user_topic(topic) && !profile.topics_written.contains(topic))
        setup.not_checked.push_back(fmt::format(
            "records in {0}, which stays empty: if it is an input, add --feed {0}= and likewise for the others", topic));
    }
  }
  setup.checked.emplace_back(all_must_recover
                                 ? "the programs recover and catch up, and their traffic shows no lost or skipped record"
                                 : "the programs' traffic shows no lost or skipped record");
}

// Without a check of the results, this may be the only sign that a worker thread has died.
void describe_last_error(const Baseline& baseline, reports::TestSetup& setup) {
  constexpr std::size_t size_max = 1'000;
  const std::vector<scenarios::OutputLine>& output = baseline.result.applications->output;
  const auto last = std::ranges::find_if(output.rbegin(), output.rend(), [](const scenarios::OutputLine& line) {
    return line.stream == supervisor::OutputStream::error && line.text.find_first_not_of(" \t\r") != std::string::npos;
  });
  if (last != output.rend())
    setup.learned.push_back(fmt::format("the last line on stderr of {}: {}", last->node, without_middle(last->text, size_max)));
}

// A run that exercises only a program's error handling says little about its normal work.
void describe_rejected_input(const Baseline& baseline, reports::TestSetup& setup) {
  for (const std::string& topic : baseline.unfed_topics) {
    setup.not_checked.push_back(
        fmt::format("records in {0}, which stays empty because a run with default records failed: add --feed {0}=FILE", topic));
  }
  const auto is_error_topic = [](const auto& one) {
    return has_retry_word(one.first) || RE2::PartialMatch(one.first, "(?i)dead[._-]?letter");
  };
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    std::int64_t read = 0;
    for (const auto& one : profile.topics_read) read += is_error_topic(one) ? 0 : one.second.records;
    for (const auto& one : profile.topics_written) {
      if (read == 0 || !is_error_topic(one) || 10 * one.second.records < 9 * read) continue;
      setup.not_checked.push_back(fmt::format(
          "the normal work of {}, which read {} and wrote {} to {}: give it input that it accepts, with --value, --feed or "
          "--http-body",
          profile.application, counted(read, "record"), one.second.records, one.first));
    }
  }
}

void describe_outcomes(const Baseline& baseline, reports::TestSetup& setup) {
  const std::vector<OutcomeSpec>& outcomes = baseline.scenario.outcomes;
  for (const OutcomeSpec& outcome : outcomes) {
    std::string results;
    for (const auto& source : outcome.results) results += (results.empty() ? "" : " or ") + outcome_source_text(source);
    const std::string path = outcome_source_text(outcome.inputs) + " to " + results;
    setup.checked.push_back(fmt::format("{}, from {}", fmt::join(outcome.promises(), " and "), path));
    if (baseline.has_inferred_outcomes) setup.learned.push_back("every record gets from " + path);
  }
  const auto takes_any_topic = [](const OutcomeSpec& one) { return names_all_topics(one.results.front()); };
  std::set<std::string> outputs;
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    for (const auto& [topic, use] : profile.topics_written) {
      if (is_user_topic(topic) && !is_state_topic(baseline.scenario, topic)) outputs.insert(topic);
    }
  }
  if (outputs.size() > 1 && std::ranges::any_of(outcomes, takes_any_topic)) {
    setup.not_checked.push_back(
        fmt::format("a loss in only one of {}, since a result in any of them counts: add {}--results topic:NAME",
                    fmt::join(outputs, ", "), profiles_of(baseline.result).size() > 1 ? "--inputs topic:NAME " : ""));
  }
  const auto unless_promised = [&](bool OutcomeSpec::* promise, const char* gap) {
    if (!outcomes.empty() && std::ranges::none_of(outcomes, promise)) setup.not_checked.emplace_back(gap);
  };
  unless_promised(&OutcomeSpec::at_least_once, "missing results: add at-least-once to --promise");
  unless_promised(&OutcomeSpec::at_most_once, "repeated results: add --promise exactly-once");
  unless_promised(&OutcomeSpec::ordered_per_key, "the order of results: add ordered-per-key to --promise");
  if (has_check_command(baseline.scenario)) {
    setup.checked.emplace_back("the check command");
  } else {
    setup.not_checked.emplace_back(
        outcomes.empty() ? "THE PROGRAM'S RESULTS, so lost and repeated work goes unnoticed: add --results or --check"
                         : "the content of results: add --check");
  }
  if (outcomes.empty() && baseline.has_default_records) {
    setup.not_checked.emplace_back(
        "whether the program understands Squall's default records: give your own with --value or --feed");
  }
  setup.checks_results = !outcomes.empty() || has_check_command(baseline.scenario);
  if (!setup.checks_results) describe_last_error(baseline, setup);
  if (!baseline.result.applications->outcomes) return;
  describe_unchecked_inputs(baseline, setup);
  describe_inputs_without_outcome(baseline, setup);
  for (const scenarios::InferredOutcome& one : baseline.result.applications->outcomes->inferred) {
    if (one.is_certain) continue;
    setup.not_checked.push_back(fmt::format("the results of {}: {}", outcome_source_text(one.spec.inputs), one.reason));
    if (one.spec.results.front().command.empty()) setup.suggested_outcomes.push_back(one.toml);
  }
}

}  // namespace

std::span<const TrafficProfile> profiles_of(const scenarios::RunResult& result) {
  if (!result.applications || !result.applications->traffic) return {};
  return result.applications->traffic->profiles;
}

bool may_forbid_repeats(const Scenario& scenario) {
  const auto is_about_repeats = [](std::string_view finding) { return finding != "writes_abandoned"; };
  return has_check_command(scenario) || scenario.expect.impact.duplicates_max ||
         std::ranges::any_of(scenario.expect.impact.forbid_findings, is_about_repeats) ||
         std::ranges::any_of(scenario.outcomes, [](const OutcomeSpec& one) { return one.at_most_once || one.ordered_per_key; });
}

bool has_input(const TrafficProfile& profile, const Scenario& scenario) {
  return std::ranges::any_of(profile.topics_read, [&](const auto& topic) {
    return !profile.topics_written.contains(topic.first) ||
           std::ranges::count(scenario.feeds, topic.first, &FeedSpec::topic) > 0;
  });
}

bool has_completed(const scenarios::ApplicationsResult& programs, const std::string& application) {
  return std::ranges::all_of(programs.replicas, [&](const scenarios::ReplicaResult& replica) {
    if (replica.application != application || replica.runs.empty()) return true;
    const scenarios::ProgramRun& run = replica.runs.front();
    return run.end == scenarios::ProgramRun::End::exited && run.exit.code == 0 && run.exit.signal == 0;
  });
}

bool shares_transactional_id(const TrafficProfile& profile, const Scenario& scenario) {
  const ApplicationSpec& spec = *std::ranges::find(scenario.applications, profile.application, &ApplicationSpec::name);
  const auto starts = profile.apis.find("InitProducerId");
  return profile.transactional_ids.size() == 1 && spec.replicas.least() > 1 && starts != profile.apis.end() &&
         starts->second.requests > 1;
}

ApplicationSpec& application_named(Scenario& scenario, const std::string& name) {
  const auto found = std::ranges::find(scenario.applications, name, &ApplicationSpec::name);
  SQUALL_ASSERT(found != scenario.applications.end(), "all traffic comes from an application of the scenario");
  return *found;
}

bool is_user_topic(const std::string& topic) {
  return !topic.empty() && !topic.starts_with("__") && !topic.ends_with("-changelog") && !topic.ends_with("-repartition");
}

bool is_state_topic(const Scenario& scenario, const std::string& topic) {
  return std::ranges::any_of(scenario.applications,
                             [&](const ApplicationSpec& one) { return std::ranges::count(one.state_topics, topic) > 0; });
}

bool is_retry_topic(const std::string& topic, const std::set<std::string>& read) {
  // The main topic of orders.retry may be orders or orders.created.
  const std::size_t last_word = topic.find_last_of("._-") + 1;
  return std::ranges::any_of(read, [&](const std::string& main) {
    const bool is_sibling = last_word > 0 && !has_retry_word(main) && main.starts_with(topic.substr(0, last_word));
    if (!topic.starts_with(main) && !is_sibling) return false;
    return has_retry_word(topic.substr(topic.starts_with(main) ? main.size() : last_word));
  });
}

std::vector<FeedSpec> all_feeds(const Scenario& scenario) {
  std::vector<FeedSpec> feeds = scenario.feeds;
  for (const scenarios::HttpFeedSpec& one : scenario.http_feeds) feeds.push_back(one.records);
  return feeds;
}

std::int64_t record_count_of(const FeedSpec& feed) { return scenarios::FeedRecords::create(feed).value().count(); }

Duration end_of_finite_feeds(const Scenario& scenario) {
  Duration end{};
  for (const FeedSpec& feed : all_feeds(scenario)) {
    const std::int64_t count = record_count_of(feed);
    if (feed.stop) {
      end = std::max(end, Duration{feed.stop->greatest()});
    } else if (count != INT64_MAX) {
      const std::chrono::seconds time{
          (std::max<std::int64_t>(0, count - feed.preload) * 1'000 / std::max<std::int64_t>(1, feed.rate.least())) + 2};
      end = std::max(end, Duration{feed.start.greatest()} + time);
    }
  }
  return end;
}

std::vector<ProgramFacts> learn_facts(const TestArguments& arguments, const Baseline& baseline) {
  std::vector<ProgramFacts> all;
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    ProgramFacts facts{.name = profile.application, .brokers = baseline.scenario.cluster.brokers};
    learn_traffic(profile, baseline.scenario, facts);
    learn_activity(profile, baseline, facts);
    learn_http(baseline, facts);
    learn_costs(baseline, facts);
    learn_limits(arguments, profile, baseline, facts);
    learn_routine(profile, baseline, facts);
    all.push_back(std::move(facts));
  }
  return all;
}

bool is_valid_topic_setting(const std::string& key, const std::string& value) {
  const broker::TopicConfigKey* const row = broker::find_topic_config_key(key);
  return row != nullptr && !broker::check_value(row->key, value);
}

std::string test_subject(const TestArguments& arguments) {
  return arguments.command.empty() ? arguments.scenario : command_text(arguments.command);
}

reports::TestSetup describe_setup(const TestArguments& arguments, const Baseline& baseline) {
  const scenarios::ApplicationsResult& programs = *baseline.result.applications;
  reports::TestSetup setup{test_subject(arguments), programs.mode == supervisor::TimeMode::virtual_time ? "virtual" : "real",
                           time_mode_text(programs)};
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    setup.learned.push_back(profile_sentence(profile));
    if (shares_transactional_id(profile, baseline.scenario))
      setup.learned.emplace_back("its replicas use only one transactional.id, and fence each other unless each has its own");
  }
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    for (const auto& [name, wanted] : profile.requested_topics) {
      const auto topic = std::ranges::find(baseline.scenario.topics, name, &scenarios::TopicSpec::name);
      if (topic == baseline.scenario.topics.end()) continue;
      for (const auto& [key, value] : wanted.config) {
        if (!is_valid_topic_setting(key, value))
          setup.learned.push_back(fmt::format("{} lacks its setting {}, which Apache Kafka would reject", name, key));
      }
      if ((wanted.partitions > 0 && wanted.partitions != topic->partitions.least()) ||
          (wanted.replication > 0 && wanted.replication != topic->replication)) {
        setup.learned.push_back(
            fmt::format("{} creates {} with other settings, but the scenario's apply: partitions = {}, replication = {}",
                        profile.application, name, topic->partitions.to_string(), topic->replication));
      } else {
        setup.learned.push_back(fmt::format("{} exists from the start, with the partitions and replicas that {} requests", name,
                                            profile.application));
      }
    }
  }
  setup.time_name = time_mode_name(programs);
  for (const ApplicationSpec& one : baseline.scenario.applications) {
    if (one.state_topics.empty()) continue;
    setup.learned.push_back(
        fmt::format("{} keeps its own state in {}, which Squall does not feed", one.name, fmt::join(one.state_topics, ", ")));
  }
  for (const FeedSpec& feed : baseline.scenario.feeds) {
    if (const std::string note = scenarios::FeedRecords::create(feed).value().note(); !note.empty())
      setup.learned.push_back(fmt::format("in {}, {}", feed.file, note));
    if (!baseline.fed_topics.contains(feed.topic)) continue;
    setup.learned.push_back(fmt::format("{} needs input, so Squall feeds it {} at {}", feed.topic,
                                        fed_records_text(baseline.scenario, feed), feed.rate.to_string()));
    if (feed.first_n != 1) setup.learned.back() += fmt::format(", with n from {}", feed.first_n);
    if (feed.transaction_size.least() > 0) setup.learned.back() += ", with some aborted transactions";
  }
  setup.learned.insert(setup.learned.end(), programs.registry.notes.begin(), programs.registry.notes.end());
  for (const scenarios::SchemaSpec& spec : baseline.scenario.schemas) {
    const auto uses = [&](const TrafficProfile& one) {
      return one.topics_read.contains(spec.topic) || one.topics_written.contains(spec.topic);
    };
    if (!spec.topic.empty() && std::ranges::none_of(profiles_of(baseline.result), uses))
      setup.learned.push_back(fmt::format("no program uses {}, the topic of {}", spec.topic, spec.files.front().name));
  }
  if (programs.registry.requests > 0)
    setup.not_checked.emplace_back("schema compatibility: Squall's registry accepts every valid schema");
  describe_http(baseline, setup);
  describe_rejected_input(baseline, setup);
  for (const TrafficProfile& profile : profiles_of(baseline.result)) {
    if (std::ranges::any_of(profile.groups, [](const auto& one) { return one.second.reset_policy == "latest"; }))
      setup.not_checked.push_back(
          fmt::format("records that arrive before the first start of {}, which would skip them: it starts at the latest offset",
                      profile.application));
  }
  describe_outcomes(baseline, setup);
  const auto profiles = profiles_of(baseline.result);
  if (!arguments.aborts && !baseline.fed_topics.empty() && std::ranges::any_of(profiles, &TrafficProfile::reads_uncommitted)) {
    setup.not_checked.emplace_back(
        "aborted transactions, which it would read: add --aborted-input if its input is transactional");
  }
  const auto only_writes = [](const TrafficProfile& one) { return one.topics_read.empty(); };
  if (arguments.promises.empty() && baseline.scenario.outcomes.empty() && std::ranges::all_of(profiles, only_writes)) {
    setup.not_checked.emplace_back("records that it gives up, repeats or reorders: add --promise exactly-once,ordered-per-key");
  }
  if (const auto& forbidden = baseline.scenario.expect.impact.forbid_findings; !forbidden.empty()) {
    setup.checked.push_back(fmt::format("the traffic shows none of: {}", fmt::join(forbidden, ", ")));
  }
  describe_progress_checks(baseline, setup);
  for (const ProgramFacts& facts : learn_facts(arguments, baseline)) {
    if (!facts.may_restart) {
      setup.not_checked.push_back("kills, stops and long outages of " + facts.name +
                                  ", which cannot resume its work after a restart");
    } else if (!facts.may_scale && facts.session_timeout > Duration{}) {
      setup.not_checked.push_back("rebalances between copies of " + facts.name + ": add --replicas 2 if it can run twice");
    }
  }
  return setup;
}

}  // namespace squall::tools
