// Causes in the copies outside the cluster: segments in object storage, and mirrors of another cluster.
#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <span>

#include "doctor/diagnosis/partition_counts.h"
#include "doctor/diagnosis/rules.h"
#include "doctor/model/units.h"

namespace squall::doctor {
namespace {

constexpr const char* upload_lag_metric = "squall_partition_remote_copy_lag_bytes";
constexpr const char* upload_errors_metric = "squall_broker_remote_copy_errors_total";
constexpr const char* mirror_lag_metric = "squall_mirror_partition_lag";
constexpr const char* mirror_age_metric = "squall_mirror_partition_last_fetch_age_seconds";
constexpr const char* mirror_state_metric = "squall_mirror_topic_state";

// Three times the default remote.log.manager.task.interval.ms.
constexpr double upload_pause_seconds_max = 90;
constexpr double mirror_silence_seconds_max = 30;
constexpr double mirror_silence_seconds_critical = 300;
constexpr double mirror_lag_seconds_max = 15;

// Whether the lag has lasted for `seconds` without ever falling.
bool has_only_grown(const Timeline& time, const Signal& lag, double seconds) {
  const Points points = time.last(seconds);
  return time.window().seconds() >= seconds && lag.min(points) > 0 && lag.changes().min(points) >= 0;
}

std::set<std::string_view> mirrors_in_state(const ClusterView& view, std::string_view link, std::string_view state) {
  std::set<std::string_view> topics;
  for (const Series* one : view.metrics.select(mirror_state_metric, {{"link", link}, {"state", state}})) {
    if (view.time.level(*one).latest() == 1) topics.insert(one->label("topic"));
  }
  return topics;
}

std::optional<Finding> paused_mirrors(const ClusterView& view, std::string_view link) {
  const std::set<std::string_view> topics = mirrors_in_state(view, link, "paused");
  if (topics.empty()) return std::nullopt;
  const auto count = static_cast<double>(topics.size());
  return Finding{.severity = Severity::warning,
                 .summary = fmt::format("Link {} has paused {}. A failover would lose all records since the pause.", link,
                                        *topics.begin()),
                 .evidence = {{.text = fmt::format("Mirror topics in the state paused: {}.", number_text(count)),
                               .metric = mirror_state_metric,
                               .value = count}},
                 .remedy = "Run `squall-broker link resume` when the pause is no longer needed."};
}

std::optional<Finding> stopped_mirrors(const ClusterView& view, std::string_view link) {
  const std::set<std::string_view> topics = mirrors_in_state(view, link, "failed");
  if (topics.empty()) return std::nullopt;
  const auto count = static_cast<double>(topics.size());
  return Finding{.severity = Severity::critical,
                 .summary = fmt::format("Link {} has stopped mirroring {}.", link, *topics.begin()),
                 .evidence = {{.text = fmt::format("Mirror topics in the state failed: {}.", number_text(count)),
                               .metric = mirror_state_metric,
                               .value = count}},
                 .remedy =
                     "`squall-broker link list` gives the reason. After a truncation or a re-creation at the source, fail the "
                     "topic over to keep its records, or delete it so that it is mirrored again."};
}

std::optional<Finding> silent_source(const ClusterView& view, std::string_view link) {
  double age = 0;
  std::string stalest;
  for (const auto& [key, series] : by_partition(view.metrics.select(mirror_age_metric, {{"link", link}}))) {
    if (const double latest = view.time.max(series).latest(); latest > age) {
      age = latest;
      stalest = partition_name(key);
    }
  }
  if (age < mirror_silence_seconds_max) return std::nullopt;
  const Window window = view.time.window();
  return Finding{.severity = age >= mirror_silence_seconds_critical ? Severity::critical : Severity::warning,
                 .summary = fmt::format("Link {} cannot fetch from its source.", link),
                 .evidence = {{.text = fmt::format("The last successful fetch of {} was {} ago.", stalest, duration_text(age)),
                               .metric = mirror_age_metric,
                               .value = age}},
                 .remedy =
                     "`squall-broker link list` gives the error. Check that the source is up and still has the topic, then the "
                     "network between the clusters and the "
                     "link's credentials. If the source is lost, fail over.",
                 .since_ms = age < window.seconds() ? std::optional{window.to_ms - std::llround(age * 1000)} : std::nullopt};
}

// The high watermark of such a partition does not move, whatever the source delivers.
bool is_below_min_isr(const ClusterView& view, const PartitionKey& key) {
  const auto topic = view.cluster.topics.find(std::string{key.first});
  if (topic == view.cluster.topics.end()) return false;
  const auto partition = topic->second.partitions.find(key.second);
  if (partition == topic->second.partitions.end() || partition->second.isr.empty()) return false;
  const std::size_t in_sync = partition->second.isr.size();
  return in_sync < partition->second.replicas.size() &&
         static_cast<double>(in_sync) < numeric_setting(topic->second.settings, "min.insync.replicas");
}

// A backlog that drains, such as that of a new link, is no finding.
std::optional<Finding> lagging_mirrors(const ClusterView& view, std::string_view link) {
  const Timeline& time = view.time;
  Signal lag = time.blank();
  Signal copied = time.blank();
  std::string blocked;
  for (const auto& [key, series] : by_partition(view.metrics.select(mirror_lag_metric, {{"link", link}}))) {
    const Signal one = time.max(series);
    lag.add(one);
    if (blocked.empty() && one.latest() > 0 && is_below_min_isr(view, key)) blocked = partition_name(key);
    if (const auto partition = view.partitions.find(key); partition != view.partitions.end()) {
      copied.add(partition->second.records_per_second);
    }
  }
  const double rate = copied.mean(time.recent());
  const double limit = std::max(rate * mirror_lag_seconds_max, 1.0);
  if (!is_known(rate) || !(lag.min(time.recent()) >= limit) || lag.changes().sum(time.recent()) < 0) return std::nullopt;
  return Finding{
      .severity = Severity::warning,
      .summary = fmt::format("Link {} falls behind its source. A failover would lose the difference.", link),
      .evidence = {{.text = fmt::format("It is {} records behind, and copies {} per second.",
                                        number_text(or_zero(lag.latest())), number_text(rate)),
                    .metric = mirror_lag_metric,
                    .value = or_zero(lag.latest())}},
      .remedy = blocked.empty()
                    ? "Check the bandwidth between the clusters, and the link's fetch quota at the source. With a long "
                      "round trip, raise the link's num.fetchers and max.partition.fetch.bytes."
                    : fmt::format("The mirror partition {} is below min.insync.replicas on this cluster, so it cannot commit "
                                  "what it fetches. Bring its replicas back into the ISR.",
                                  blocked),
      .since_ms = time.onset(lag, limit)};
}

}  // namespace

Candidates find_upload_lag(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  const double errors = or_zero(time.growth(view.metrics.select(upload_errors_metric)).sum(time.recent()));
  for (const auto& [topic, all] : by_label(view.metrics.select(upload_lag_metric), "topic")) {
    Signal lag = time.blank();
    bool is_stuck = false;
    for (const auto& [key, series] : by_partition(all)) {
      const Signal one = time.max(series);
      is_stuck = is_stuck || has_only_grown(time, one, errors > 0 ? time.seconds(time.recent()) : upload_pause_seconds_max);
      lag.add(one);
    }
    // Segments wait for the next run of the upload task, so some lag is normal.
    const bool has_doubled = time.seconds(time.recent()) >= upload_pause_seconds_max &&
                             lag.min(time.recent()) > 2 * lag.max(time.earlier()) && lag.changes().sum(time.recent()) > 0;
    const double bytes = lag.latest();
    if (!(bytes > 0) || (!is_stuck && !has_doubled)) continue;
    Finding finding{
        .subject = fmt::format("topic:{}", topic),
        .severity = Severity::warning,
        .summary = fmt::format("Uploads of {} to object storage {}, so its local data cannot be deleted.", topic,
                               is_stuck ? "have stopped" : "fall behind"),
        .evidence = {{.text = fmt::format("{} of closed segments wait for their upload.", bytes_text(bytes)),
                      .metric = upload_lag_metric,
                      .value = bytes}},
        .remedy = errors > 0 ? "The leader's log has the store's error. Check the endpoint, the bucket and the credentials."
                             : "Check remote.log.manager.copy.max.bytes.per.second, the bandwidth to the store, and that "
                               "__remote_log_metadata is writable.",
        .since_ms = time.onset(lag, or_zero(lag.median(time.earlier())) + 1)};
    if (errors > 0) {
      finding.evidence.push_back({.text = fmt::format("Recently failed uploads: {}.", number_text(errors)),
                                  .metric = upload_errors_metric,
                                  .value = errors});
    }
    found.push_back({.finding = std::move(finding), .strength = bytes});
  }
  return found;
}

// A single failure is retried, so errors must occur in three sampling intervals.
Candidates find_remote_read_errors(const ClusterView& view) {
  constexpr const char* metric = "squall_broker_remote_fetch_errors_total";
  const Signal errors = view.time.growth(view.metrics.select(metric));
  const auto recent = std::span{errors.values}.last(view.time.recent().size());
  if (std::ranges::count_if(recent, [](double count) { return count > 0; }) < 3) return {};
  const double total = errors.sum(view.time.recent());
  Finding finding{.subject = "cluster",
                  .severity = Severity::warning,
                  .summary = "Reads from object storage keep failing, so consumers of old records may stall.",
                  .evidence = {{.text = fmt::format("Recently failed remote reads: {}.", number_text(total)),
                                .metric = metric,
                                .value = total}},
                  .remedy =
                      "The brokers' logs name the object and the error. Check the store and the credentials, and restore a "
                      "missing or corrupt object from a backup.",
                  .since_ms = view.time.onset(errors, 1)};
  return {{.finding = std::move(finding), .strength = total}};
}

bool is_mirror_topic(const ClusterView& view, std::string_view topic) {
  return std::ranges::any_of(view.metrics.select(mirror_state_metric, {{"topic", topic}}), [&](const Series* one) {
    return one->label("state") != "promoted" && one->label("state") != "failed_over" && view.time.level(*one).latest() == 1;
  });
}

Candidates find_link_lag(const ClusterView& view) {
  std::set<std::string_view> links;
  for (const char* metric : {mirror_state_metric, mirror_age_metric, mirror_lag_metric}) {
    for (const Series* one : view.metrics.select(metric)) links.insert(one->label("link"));
  }
  Candidates found;
  for (const std::string_view link : links) {
    std::optional<Finding> finding = stopped_mirrors(view, link);
    if (!finding) finding = silent_source(view, link);
    if (!finding && view.time.all().size() >= 3) finding = lagging_mirrors(view, link);
    if (!finding) finding = paused_mirrors(view, link);
    if (!finding) continue;
    finding->subject = fmt::format("link:{}", link);
    const double strength = finding->severity == Severity::critical ? 1 : 0;
    found.push_back({.finding = std::move(*finding), .strength = strength});
  }
  return found;
}

}  // namespace squall::doctor
