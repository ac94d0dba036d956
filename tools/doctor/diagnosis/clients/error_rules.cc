// Causes that the error codes in responses name.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "tools/doctor/diagnosis/client_rules.h"
#include "tools/doctor/diagnosis/clients/backlog.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/diagnosis/error_remedies.h"
#include "tools/doctor/diagnosis/partition_counts.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

struct ErrorPattern {
  std::set<std::string_view> errors;
  std::set<std::string_view> apis{};  // empty for all
  double gap_seconds_max = 0;         // a longer time without errors ends an episode
  std::size_t intervals_min = 3;      // one failover can span two
};

struct ErrorEpisode {
  Points points;
  std::string_view error{};  // the most frequent one
  double count = 0;
  std::vector<const Series*> by_client{};
  bool is_standing = false;  // the errors were about as frequent at the start of the window
};

// Returns the latest episode with ten errors that has lasted a minute.
std::optional<ErrorEpisode> latest_error_episode(const ClusterView& view, const ErrorPattern& pattern) {
  const Timeline& time = view.time;
  const auto is_other = [&pattern](const Series* one) {
    const bool is_any_api = pattern.apis.empty() || one->label("api").empty();
    return !pattern.errors.contains(one->label("error")) || !(is_any_api || pattern.apis.contains(one->label("api")));
  };
  std::vector<const Series*> counters = view.metrics.select("squall_broker_request_errors_total");
  std::erase_if(counters, is_other);
  const Signal errors = time.growth(counters);
  std::vector<Points> runs;
  for (const Points run : episodes_of(errors, 0.5)) {
    if (runs.empty() || time.seconds({runs.back().end, run.begin}) > pattern.gap_seconds_max) runs.push_back(run);
    runs.back().end = run.end;
  }
  std::erase_if(runs, [&](Points run) {
    return errors.sum(run) < 10 || errors.count_at_least(0.5, run) < pattern.intervals_min || !lasts_for(time, run, 60);
  });
  if (runs.empty()) return std::nullopt;
  ErrorEpisode episode{.points = runs.back(), .by_client = view.metrics.select("squall_client_errors_total")};
  std::erase_if(episode.by_client, is_other);
  const std::size_t start_end = episode.points.begin > 1 ? episode.points.begin : std::max<std::size_t>(time.earlier().end, 2);
  const double background = 3 * or_zero(errors.mean({0, std::min(start_end, time.last(120).size() + 1)}));
  episode.is_standing = errors.mean(episode.points) <= background;
  while (!episode.is_standing && episode.points.size() > 1 && errors.values[episode.points.begin] < background) {
    ++episode.points.begin;
  }
  if (time.seconds({episode.points.end, time.all().end}) < pattern.gap_seconds_max) episode.points.end = time.all().end;
  for (const auto& [error, series] : by_label(counters, "error")) {
    const double count = time.growth(series).sum(episode.points);
    if (count > episode.count) std::tie(episode.count, episode.error) = std::pair{count, error};
  }
  return episode;
}

Candidate error_candidate(const Timeline& time, const ErrorEpisode& episode, std::string summary) {
  Finding finding{.subject = "cluster",
                  .summary = std::move(summary),
                  .evidence = {{.text = fmt::format("Brokers returned {} {} errors {}.", number_text(episode.count),
                                                    episode.error, episode_text(time, episode.points)),
                                .metric = "squall_broker_request_errors_total",
                                .value = episode.count}},
                  .remedy = remedy_for_error(episode.error)};
  name_top_client(time, episode.by_client, "squall_client_errors_total", episode.points, finding);
  return symptom_during(time, episode.points, std::move(finding));
}

// Errors have no topic label. These are the topics of the clients that get them, or else those whose writes have halved.
std::vector<std::string_view> topics_with_errors(const ClusterView& view, const ErrorEpisode& episode) {
  std::set<std::string_view> topics;
  auto written = by_label(view.metrics.select("squall_client_produced_bytes_total"), "client");
  for (const auto& [client, errors] : by_label(episode.by_client, "client")) {
    if (!(view.time.growth(errors).sum(episode.points) > 0)) continue;
    for (const Series* one : written[client]) topics.insert(one->label("topic"));
  }
  if (episode.by_client.empty()) {
    for (const auto& [topic, rate] : write_rates_by_topic(view)) {
      if (rate.median(episode.points) < rate.min({0, episode.points.begin}) / 2) topics.insert(topic);
    }
  }
  return {topics.begin(), topics.end()};
}

std::string rejecting_topic_advice(const ClusterView& view, std::span<const std::string_view> topics, std::string_view error) {
  if (!topics.empty())
    return fmt::format(" Start with topic {}.", fmt::join(topics.first(std::min<std::size_t>(topics.size(), 3)), " or "));
  std::string advice = " The metrics do not name the topic; the producer's log does.";
  std::vector<std::pair<double, std::string_view>> limits;
  for (const auto& [name, topic] : view.cluster.topics) {
    const double limit = numeric_setting(topic.settings, "max.message.bytes");
    if (is_known(limit) && !is_internal_topic(name)) limits.emplace_back(limit, name);
  }
  std::ranges::sort(limits);
  if (error == "MESSAGE_TOO_LARGE" && !limits.empty() && (limits.size() == 1 || limits[0].first < limits[1].first))
    advice += fmt::format(" Topic {} has the lowest max.message.bytes, {}.", limits[0].second, bytes_text(limits[0].first));
  return advice;
}

}  // namespace

Candidates find_rejected_records(const ClusterView& view) {
  const std::optional<ErrorEpisode> episode = latest_error_episode(
      view, {.errors = {"MESSAGE_TOO_LARGE", "RECORD_LIST_TOO_LARGE", "INVALID_RECORD", "INVALID_TIMESTAMP", "CORRUPT_MESSAGE",
                        "UNSUPPORTED_COMPRESSION_TYPE", "UNSUPPORTED_FOR_MESSAGE_FORMAT"},
             .apis = {"Produce"},
             .gap_seconds_max = 60,
             .intervals_min = 2});
  if (!episode) return {};
  Candidate one = error_candidate(view.time, *episode, fmt::format("Brokers reject records with {}.", episode->error));
  one.finding.remedy += " Producers drop such records, so send them again afterwards.";
  one.topics = topics_with_errors(view, *episode);
  one.finding.remedy += rejecting_topic_advice(view, one.topics, episode->error);
  if (one.topics.size() == 1) one.finding.subject = fmt::format("topic:{}", one.topics.front());
  return {std::move(one)};
}

Candidates find_unknown_topics(const ClusterView& view) {
  ErrorPattern pattern{.errors = {"UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "INVALID_TOPIC_EXCEPTION"},
                       .apis = {"Produce", "Metadata", "FetchConsumer", "ListOffsets", "OffsetCommit"},
                       .gap_seconds_max = 10};
  std::optional<ErrorEpisode> episode = latest_error_episode(view, pattern);
  // Every large cluster has a forgotten client that looks up a topic that is gone. Tools look up those that they create.
  const Signal creations = view.time.growth(view.metrics.select("squall_broker_requests_total", {{"api", "CreateTopics"}}));
  if (episode && (episode->is_standing || creations.share_at_least(1, episode->points) >= 0.5)) {
    pattern.apis = {"Produce"};
    episode = latest_error_episode(view, pattern);
  }
  if (!episode || has_restart_during(view, episode->points)) return {};
  return {error_candidate(view.time, *episode, "Clients keep requesting a topic or partition that does not exist.")};
}

Candidates find_unavailable_coordinators(const ClusterView& view) {
  const std::optional<ErrorEpisode> episode = latest_error_episode(
      view,
      {.errors = {"COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR"}, .gap_seconds_max = 10});
  if (!episode) return {};
  Candidate one = error_candidate(view.time, *episode, "Clients cannot use their group or transaction coordinator.");
  std::vector<std::string_view> stalled;
  for (const auto& [name, backlog] : backlogs_of(view)) {
    if (!backlog.lagging.empty() && !one.finding.until_ms) stalled.push_back(name);
  }
  // Each step of a rolling restart or a reassignment moves coordinators, and their clients find them again at once.
  const Signal elections = view.time.growth(view.metrics.select("squall_broker_leader_elections_total"));
  const bool are_moving = has_restart_during(view, episode->points) || elections.share_at_least(1, episode->points) >= 0.5;
  // Some monitoring tools send each group's request to every broker.
  const bool is_stray_client = episode->is_standing && episode->error == "NOT_COORDINATOR";
  if (stalled.empty() && (are_moving || is_stray_client)) return {};
  if (stalled.size() == 1) one.finding.subject = fmt::format("group:{}", stalled.front());
  if (episode->error == "COORDINATOR_LOAD_IN_PROGRESS") {
    one.finding.remedy += " A long load means that they have grown large: check that the log cleaner runs.";
  }
  return {std::move(one)};
}

}  // namespace squall::doctor
