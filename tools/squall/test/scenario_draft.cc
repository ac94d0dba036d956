#include "tools/squall/test/scenario_draft.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/features/applications/outcome/record_ids.h"
#include "sim/features/applications/result/applications_result.h"
#include "sim/features/applications/traffic/application_report.h"
#include "sim/scenario/language/print.h"
#include "tools/squall/test/schema_options.h"
#include "tools/squall/test/topic_roles.h"
#include "tools/squall/test/untestable.h"

namespace squall::tools {

using scenarios::FeedSpec;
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

ScenarioDraft::ScenarioDraft(const TestArguments& arguments, const TestRequest& request, Baseline& baseline)
    : arguments_{arguments}, request_{request}, baseline_{baseline}, draft_{request.scenario} {
  draft_.faults.clear();
  draft_.swarm.reset();
  draft_.expect = expectations_for_any_fault(draft_.expect);
  for (const std::string& topic : arguments.topics) declare_topic(topic);
  for (const auto& [topic, feed] : request.feeds) {
    if (!topic.empty()) add_feed(topic, feed);
  }
}

void ScenarioDraft::complete() {
  separate_feed_numbers();
  adapt_duration();
  add_outcome_of_options();
}

void ScenarioDraft::adapt(bool is_discovery) {
  adapt_topics();
  adopt_requested_settings();
  adapt_duration();
  adapt_to_offset_resets();
  adapt_to_commits();
  if (!is_discovery && !baseline_.scenario.feeds.empty()) adapt_to_consumers();
  if (!is_discovery) adapt_request_rates();
  remove_harmful_feeds();
  add_outcome_of_options();
}

Json ScenarioDraft::save() const {
  return Json::object({{"scenario", print_scenario(draft_)},
                       {"written", Json::array(written_)},
                       {"fed", Json::array(baseline_.fed_topics)},
                       {"unfed", Json::array(baseline_.unfed_topics)},
                       {"default_records", baseline_.has_default_records}});
}

bool ScenarioDraft::restore(JsonView saved) {
  auto parsed = scenarios::parse_scenario(std::string{saved["scenario"].string().value_or("")}, draft_.file, draft_.name);
  if (!parsed) return false;
  parsed->directory = draft_.directory;
  draft_ = std::move(*parsed);
  for (const JsonView topic : saved["written"].elements()) written_.emplace(topic.string().value_or(""));
  for (const JsonView topic : saved["fed"].elements()) baseline_.fed_topics.emplace(topic.string().value_or(""));
  for (const JsonView topic : saved["unfed"].elements()) baseline_.unfed_topics.emplace(topic.string().value_or(""));
  baseline_.has_default_records = saved["default_records"].boolean().value_or(false);
  return true;
}

void ScenarioDraft::declare_topic(const std::string& name) {
  const bool is_wanted = is_user_topic(name) || (std::ranges::count(arguments_.topics, name) > 0 && !name.starts_with("__"));
  if (!is_wanted || std::ranges::count(draft_.topics, name, &scenarios::TopicSpec::name) > 0) return;
  scenarios::TopicSpec& topic = draft_.topics.emplace_back();
  topic.name = name;
  topic.partitions = scenarios::Value::fixed(arguments_.partitions, scenarios::Unit::count);
  topic.replication = std::min<std::int64_t>(3, draft_.cluster.brokers);
}

void ScenarioDraft::add_feed(const std::string& topic, FeedSpec feed) {
  declare_topic(topic);
  feed.topic = topic;
  add_input_schemas(request_, topic, draft_.schemas);
  feed.preload = feed.file.empty() ? 30 : std::min<std::int64_t>(30, record_count_of(feed) / 4);
  baseline_.has_default_records = baseline_.has_default_records || (feed.file.empty() && !feed.value);
  baseline_.fed_topics.insert(topic);
  draft_.feeds.push_back(std::move(feed));
}

void ScenarioDraft::adapt_topics() {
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
      if (!results.topic.contains('*') && !names_all_topics(results)) used.insert(results.topic);
    }
  }
  for (const auto* topics : {&used, &read, &written_}) {
    for (const std::string& topic : *topics) {
      if (!created_.contains(topic)) declare_topic(topic);
    }
  }
  adapt_state_topics();
  // A scenario with its own input gets no more.
  if (!request_.feeds.contains("") || !request_.scenario.feeds.empty() || !request_.scenario.workloads.empty()) return;
  choose_fed_topics(read);
}

// The program's own request has no effect if Squall has created the topic first, or the broker has done so for a look-up.
void ScenarioDraft::adopt_requested_settings() {
  for (const TrafficProfile& profile : profiles()) {
    for (const auto& [name, wanted] : profile.requested_topics) {
      const auto has_created = [&](const TrafficProfile& one) {
        return one.requested_topics.contains(name) && one.requested_topics.at(name).has_succeeded;
      };
      if (wanted.has_found_topic && std::ranges::none_of(profiles(), has_created)) declare_topic(name);
      const auto topic = std::ranges::find(draft_.topics, name, &scenarios::TopicSpec::name);
      if (topic == draft_.topics.end() || std::ranges::count(request_.scenario.topics, name, &scenarios::TopicSpec::name) > 0)
        continue;
      if (wanted.partitions > 0) topic->partitions = scenarios::Value::fixed(wanted.partitions, scenarios::Unit::count);
      if (wanted.replication > 0) topic->replication = std::min<std::int64_t>(wanted.replication, draft_.cluster.brokers);
      topic->config.clear();
      for (const auto& [key, value] : wanted.config) {
        if (is_valid_topic_setting(key, value)) topic->config.emplace_back(key, scenarios::Value::word(value));
      }
    }
  }
}

void ScenarioDraft::adapt_state_topics() {
  for (const TrafficProfile& profile : profiles()) {
    std::set<std::string> shared = input_topics();
    for (const TrafficProfile& other : profiles()) {
      for (const auto& [topic, use] : other.topics_written) {
        if (&other != &profile) shared.insert(topic);
      }
    }
    std::vector<std::string>& known = application_named(draft_, profile.application).state_topics;
    std::set<std::string> state = state_topics_of(profile, shared);
    const auto declared =
        std::ranges::find(request_.scenario.applications, profile.application, &scenarios::ApplicationSpec::name);
    state.insert(declared->state_topics.begin(), declared->state_topics.end());
    known.assign(state.begin(), state.end());
  }
}

// Squall's records can crash a program that takes them for its state. So it feeds the likeliest inputs first, and the others
// only if the next run does not write them.
void ScenarioDraft::choose_fed_topics(const std::set<std::string>& read) {
  enum class Role : std::uint8_t { group_input, other_input, own, own_compacted };
  std::map<Role, std::vector<std::string>> candidates;
  for (const std::string& topic : read) {
    if (written_.contains(topic) || !is_user_topic(topic) || baseline_.fed_topics.contains(topic) ||
        baseline_.unfed_topics.contains(topic) || is_retry_topic(topic, read))
      continue;
    const auto is_input = [&](const TrafficProfile& one) { return is_group_input(one, topic); };
    const auto compacts = [&](const TrafficProfile& one) { return one.topics_compacted.contains(topic); };
    const bool is_subscribed = std::ranges::any_of(profiles(), is_input);
    if (!is_state_topic(draft_, topic)) {
      candidates[is_subscribed ? Role::group_input : Role::other_input].push_back(topic);
    } else if (is_subscribed && draft_.feeds.empty() && written_.empty() && !is_state_topic(request_.scenario, topic)) {
      candidates[std::ranges::any_of(profiles(), compacts) ? Role::own_compacted : Role::own].push_back(
          topic);  // it has no other work
    }
  }
  // A group may have waited for a topic that exists only from the next run on.
  const auto may_be_input = [&](const scenarios::TopicSpec& one) {
    return !read.contains(one.name) && !written_.contains(one.name) &&
           std::ranges::count(baseline_.scenario.topics, one.name, &scenarios::TopicSpec::name) == 0;
  };
  if (!candidates.contains(Role::group_input) && std::ranges::any_of(draft_.topics, may_be_input)) candidates.clear();
  for (const std::string& topic : candidates.empty() ? std::vector<std::string>{} : candidates.begin()->second) {
    add_feed(topic, request_.feeds.at(""));
    for (scenarios::ApplicationSpec& application : draft_.applications) std::erase(application.state_topics, topic);
  }
  // A topic between two stages looks like an input until the first stage has work.
  const std::set<std::string> busy = services_with_own_work();
  for (const std::string& topic : written_) {
    const auto writes_it = [&](const TrafficProfile& one) {
      return busy.contains(one.application) && one.topics_written.contains(topic);
    };
    if (draft_.feeds.size() > 1 || std::ranges::any_of(profiles(), writes_it)) remove_chosen_feed(topic);
  }
}

// The feeds from --http-request come last.
std::span<scenarios::HttpFeedSpec> ScenarioDraft::requests_of_options() {
  return std::span{draft_.http_feeds}.last(arguments_.http_requests.size());
}

bool ScenarioDraft::gets_requests(const TrafficProfile& profile) const {
  return std::ranges::count(draft_.http_feeds, profile.application, &scenarios::HttpFeedSpec::application) > 0;
}

// Those that have work without a feed: producers, servers that get requests, and the readers of what these write.
std::set<std::string> ScenarioDraft::services_with_own_work() const {
  std::set<std::string> services;
  std::set<std::string> topics;
  const auto has_records = [&](const auto& one) { return topics.contains(one.first); };
  for (std::size_t pass = 0; profiles().size() > 1 && pass < profiles().size(); ++pass) {
    for (const TrafficProfile& one : profiles()) {
      if (!one.topics_read.empty() && !gets_requests(one) && std::ranges::none_of(one.topics_read, has_records)) continue;
      services.insert(one.application);
      for (const auto& [topic, use] : one.topics_written) topics.insert(topic);
    }
  }
  return services;
}

bool ScenarioDraft::remove_chosen_feed(const std::string& topic) {
  if (request_.feeds.contains(topic) || baseline_.fed_topics.erase(topic) == 0) return false;
  std::erase_if(draft_.feeds, [&](const FeedSpec& feed) { return feed.topic == topic; });
  baseline_.has_default_records = std::ranges::any_of(draft_.feeds, [this](const FeedSpec& feed) {
    return baseline_.fed_topics.contains(feed.topic) && feed.file.empty() && !feed.value;
  });
  return true;
}

// A service may read a topic that the others write only rarely, and need not understand Squall's default records there.
void ScenarioDraft::remove_harmful_feeds() {
  const bool has_feed_options = arguments_.aborts || !arguments_.key.empty() || !request_.input_schemas.empty() ||
                                (!arguments_.rate.empty() && arguments_.http_requests.empty());
  if (result().findings.empty() || has_feed_options) return;
  const std::string_view check = result().findings.front().check;
  if (!scenarios::judges_applications(check) || advice_on_records(baseline_, check, "").empty()) return;
  const std::set<std::string> busy = services_with_own_work();
  for (const FeedSpec& feed : baseline_.scenario.feeds) {
    const auto needs_it = [&](const TrafficProfile& one) {
      return one.topics_read.contains(feed.topic) && !busy.contains(one.application);
    };
    if (feed.value || !feed.file.empty() || busy.empty() || std::ranges::any_of(profiles(), needs_it)) continue;
    if (remove_chosen_feed(feed.topic)) baseline_.unfed_topics.insert(feed.topic);
  }
}

// A join may need the same {n} in several topics, so the user's template stays as it is.
void ScenarioDraft::separate_feed_numbers() {
  constexpr std::int64_t numbers_per_feed = 10'000'000;
  for (std::size_t at = 0; at < draft_.feeds.size(); ++at) {
    FeedSpec& feed = draft_.feeds[at];
    if (baseline_.fed_topics.contains(feed.topic) && !feed.key && !feed.value && feed.file.empty())
      feed.first_n = (static_cast<std::int64_t>(at) * numbers_per_feed) + 1;
  }
}

// A program that produces by itself gets time to complete.
void ScenarioDraft::adapt_duration() {
  if (request_.has_own_duration) return;
  const bool has_source = all_feeds(draft_).empty() && draft_.workloads.empty();
  draft_.run.duration = std::max<Duration>(std::chrono::seconds{has_source ? 65 : 20}, end_of_finite_feeds(draft_));
}

// A consumer that starts at the latest offset must have its position before the first record.
void ScenarioDraft::adapt_to_offset_resets() {
  for (const TrafficProfile& profile : profiles()) {
    std::vector<std::string>& shared = application_named(draft_, profile.application).share_groups;
    for (const auto& [name, group] : profile.groups) {
      if (group.protocol == "share" && std::ranges::count(shared, name) == 0) shared.push_back(name);
    }
    const auto is_latest = [](const auto& group) { return group.second.reset_policy == "latest"; };
    if (!profile.apis.contains("Fetch") || std::ranges::none_of(profile.groups, is_latest)) continue;
    const Duration first_fetch = profile.apis.at("Fetch").first_at - result().applications->ready_at;
    const Duration start = std::chrono::ceil<std::chrono::seconds>(std::max(first_fetch, Duration{})) + std::chrono::seconds{4};
    for (FeedSpec& feed : draft_.feeds) {
      if (!is_own_input(feed, profile) || feed.start.least() > 0) continue;
      feed.preload = 0;
      feed.start = scenarios::Value::fixed(start.count(), scenarios::Unit::duration);
    }
    for (scenarios::HttpFeedSpec& feed : requests_of_options()) {
      const bool has_time = 2 * start < draft_.run.duration;
      if (has_time && feed.records.start.least() == 0)
        feed.records.start = scenarios::Value::fixed(start.count(), scenarios::Unit::duration);
    }
  }
}

bool ScenarioDraft::is_undecided(std::string_view finding) const {
  const scenarios::ImpactBounds& bounds = draft_.expect.impact;
  return std::ranges::count(bounds.allow_findings, finding) + std::ranges::count(bounds.forbid_findings, finding) == 0;
}

// On a single partition of several, correct commits may trail the fetches by one record by chance.
bool ScenarioDraft::commits_one_too_low(const TrafficProfile& profile) const {
  std::int64_t partitions = 0;
  for (const auto& [topic, use] : profile.topics_read) partitions += std::ssize(use.partitions);
  std::int64_t affected = 0;
  for (const scenarios::ApplicationFinding& one : result().applications->traffic->findings) {
    if (one.kind == scenarios::FindingKind::commit_off_by_one && one.source.application == profile.application)
      affected += one.count;
  }
  return affected >= std::max<std::int64_t>(partitions, 2);
}

void ScenarioDraft::adapt_to_commits() {
  for (const TrafficProfile& profile : profiles()) {
    if (is_undecided("commit_off_by_one") && commits_one_too_low(profile))
      draft_.expect.impact.forbid_findings.emplace_back("commit_off_by_one");
    // Kafka's exactly-once processing requires read_committed.
    if (!profile.apis.contains("TxnOffsetCommit") || profile.reads_committed || !is_undecided("aborted_records_read")) continue;
    for (FeedSpec& feed : draft_.feeds) {
      if (is_own_input(feed, profile)) abort_some_input(feed);
    }
  }
}

bool ScenarioDraft::is_own_input(const FeedSpec& feed, const TrafficProfile& profile) const {
  return baseline_.fed_topics.contains(feed.topic) && profile.topics_read.contains(feed.topic);
}

// A consumer that exits with code 0 when it is idle would otherwise leave input unread after every outage.
bool ScenarioDraft::should_always_restart(const TrafficProfile& profile) const {
  const auto commits = [](const auto& group) { return group.second.commits > 0; };
  return request_.command_is_new && profile.application == command_application && arguments_.restart.empty() &&
         has_input(profile, draft_) && std::ranges::any_of(profile.groups, commits);
}

bool ScenarioDraft::needs_slower_input(const TrafficProfile& profile) const {
  return profile.last_request_at - result().applications->load_ended_at > std::chrono::seconds{45} && arguments_.rate.empty() &&
         result().verdict != Verdict::failed;
}

// 70% of what the program managed of the default 10 records a second.
scenarios::Value ScenarioDraft::sustainable_rate(const TrafficProfile& profile) const {
  const std::int64_t percent =
      70 * baseline_.scenario.run.duration / (profile.last_request_at - result().applications->ready_at);
  return scenarios::Value::fixed(std::max<std::int64_t>(percent, 1) * 100, scenarios::Unit::rate);
}

// A server may accept requests faster than the consumers behind it can handle them.
void ScenarioDraft::adapt_request_rates() {
  const auto slowest = std::ranges::max_element(profiles(), {}, &TrafficProfile::last_request_at);
  if (has_slowed_requests_ || !needs_slower_input(*slowest) || !arguments_.http_file.empty()) return;
  // A producer that never ends keeps the run going too.
  const auto is_producer = [this](const TrafficProfile& one) {
    return one.topics_read.empty() && !one.topics_written.empty() && !gets_requests(one) &&
           one.last_record_at > result().applications->load_ended_at + std::chrono::seconds{45};
  };
  if (std::ranges::any_of(profiles(), is_producer)) return;
  for (scenarios::HttpFeedSpec& feed : requests_of_options()) feed.records.rate = sustainable_rate(*slowest);
  has_slowed_requests_ = true;
}

void ScenarioDraft::adapt_to_consumers() {
  const scenarios::ApplicationsResult& programs = *result().applications;
  for (const TrafficProfile& profile : profiles()) {
    const bool completed = has_completed(programs, profile.application);
    if (completed && should_always_restart(profile)) application_named(draft_, profile.application).restart = "always";
    const bool is_slow = needs_slower_input(profile) && !has_slowed_down_;
    for (FeedSpec& feed : draft_.feeds) {
      if (!is_own_input(feed, profile)) continue;
      if (completed && !should_always_restart(profile)) {  // a batch job
        feed.count = feed.file.empty() ? 100 : 0;
        feed.preload = INT64_MAX;
      } else if (is_slow && feed.file.empty()) {
        feed.rate = sustainable_rate(profile);
        feed.preload = std::min<std::int64_t>(feed.preload, 15);
        has_slowed_down_ = true;
      }
    }
  }
}

std::set<std::string> ScenarioDraft::input_topics() const {
  std::set<std::string> topics;
  for (const FeedSpec& feed : draft_.feeds) topics.insert(feed.topic);
  for (const scenarios::WorkloadSpec& workload : draft_.workloads) {
    if (workload.kind == scenarios::WorkloadKind::produce) topics.insert(workload.topic);
  }
  return topics;
}

void ScenarioDraft::add_outcome_of_options() {
  if (!request_.outcome) return;
  draft_.outcomes = request_.scenario.outcomes;
  std::set<std::string> topics = input_topics();
  const bool has_only_requests = topics.empty() && !draft_.http_feeds.empty();
  if (topics.empty() && !has_only_requests && profiles().size() > 1) {  // a producer among the services writes the input
    for (const TrafficProfile& profile : profiles()) {
      for (const auto& [topic, use] : profile.topics_read) topics.insert(topic);
    }
  }
  if (arguments_.inputs.empty() && topics.size() != 1 && !has_only_requests) return;
  draft_.outcomes.push_back(*request_.outcome);
  if (!arguments_.inputs.empty()) return;
  scenarios::OutcomeSource& inputs = draft_.outcomes.back().inputs;
  has_only_requests ? inputs.requests = draft_.http_feeds.front().application : inputs.topic = *topics.begin();
}

}  // namespace squall::tools
