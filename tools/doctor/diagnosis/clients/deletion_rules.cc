// Records that were deleted or skipped. That cannot be undone, so it is reported from anywhere in the window.
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "tools/doctor/diagnosis/client_rules.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/diagnosis/symptoms/episodes.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

struct UnreadRecords {
  double count = 0;
  std::size_t point = 0;  // of the first
};
using UnreadByGroupAndTopic = std::map<std::pair<std::string_view, std::string_view>, UnreadRecords>;

std::map<PartitionKey, Signal> moving_log_starts(const ClusterView& view) {
  std::map<PartitionKey, Signal> starts;
  for (const auto& [key, series] : by_partition(view.metrics.select("squall_partition_log_start_offset"))) {
    Signal start = view.time.max(series);
    if (start.max(view.time.all()) > start.min(view.time.all())) starts.emplace(key, std::move(start));
  }
  return starts;
}

UnreadRecords deleted_before_commit(const Signal& start, const Signal& committed, const Signal& end, const Signal& resets) {
  UnreadRecords unread;
  const Signal deleted = start.changes();
  const Signal read = committed.changes();
  for (std::size_t i = 1; i < start.values.size(); ++i) {
    double position = committed.values[i];
    // A consumer that was overtaken may have reset its offset before the scrape. Its earlier pace shows where it was.
    if (resets.values[i] > 0 && i > 1) position = std::fmin(position, committed.values[i - 1] + 2 * read.mean({i - 2, i}));
    // Newer records may have been read without a commit yet, and the last offset may be a transaction marker.
    const double count = std::min(start.values[i], end.values[i - 1]) - position;
    if (!(deleted.values[i] > 0 && count > 1)) continue;
    if (unread.count == 0) unread.point = i;
    unread.count += std::min(count, deleted.values[i]);
  }
  return unread;
}

UnreadByGroupAndTopic deleted_unread(const ClusterView& view, const std::map<PartitionKey, Signal>& starts) {
  UnreadByGroupAndTopic all;
  const Signal resets =
      view.time.growth(view.metrics.select("squall_broker_request_errors_total", {{"error", "OFFSET_OUT_OF_RANGE"}}));
  for (const auto& [name, group] : view.groups) {
    for (const ConsumedPartition& one : group.partitions) {
      const auto start = starts.find(one.key);
      if (start == starts.end()) continue;
      // Kafka Streams deletes these records once it has committed them, and the commit may be scraped later.
      if (one.key.first.starts_with(name) && one.key.first.ends_with("-repartition")) continue;
      // Offsets that retention passed long ago are leftovers.
      if (one.committed.max(view.time.all()) < start->second.min(view.time.all())) continue;
      const UnreadRecords unread =
          deleted_before_commit(start->second, one.committed, view.partitions.at(one.key).end_offset, resets);
      if (unread.count == 0) continue;
      UnreadRecords& total = all.try_emplace({name, one.key.first}, UnreadRecords{0, unread.point}).first->second;
      total = {total.count + unread.count, std::min(total.point, unread.point)};
    }
  }
  return all;
}

struct TopicProgress {
  Signal read;  // records in each interval
  Signal lag;
};

// A fast consumer also clears its backlog between two scrapes, but then the brokers have sent the bytes.
UnreadRecords passed_without_fetch(const ClusterView& view, std::string_view topic, const Signal& write_rate,
                                   const TopicProgress& group, const Signal& read_by_all) {
  const Timeline& time = view.time;
  const double rate = write_rate.mean(time.all());
  for (std::size_t i = 1; i + 1 < time.all().end; ++i) {
    const double jump = std::min(group.lag.values[i - 1] - group.lag.values[i], group.read.values[i]);
    if (!(jump >= std::max({100.0, 60 * rate, group.lag.values[i - 1] / 2}))) continue;
    std::size_t first = i - 1;
    while (first > 0 && !(group.lag.values[first] < jump / 4)) --first;
    // Records are fetched before they are committed, possibly before the window.
    const Points span{first + 1, i + 2};
    if ((!(group.lag.values[first] < jump / 4) && jump < 900 * rate) || has_restart_during(view, span)) continue;
    const auto bytes = [&](const char* metric) {
      return time.growth(view.metrics.select(metric, {{"topic", topic}})).sum(span);
    };
    const double fetched = write_rate.sum(span) * time.step_seconds() * bytes("squall_topic_fetched_bytes_total") /
                           bytes("squall_topic_produced_bytes_total");
    const double missing = read_by_all.sum(span) - fetched;
    if (missing >= 0.75 * jump) return {std::min(missing, jump), first > 0 ? first + 1 : i};
  }
  return {};
}

UnreadByGroupAndTopic skipped_by_reset(const ClusterView& view) {
  UnreadByGroupAndTopic all;
  const Signal blank = view.time.blank();
  std::map<std::string_view, std::map<std::string_view, TopicProgress>> topics;
  for (const auto& [name, group] : view.groups) {
    for (const ConsumedPartition& one : group.partitions) {
      TopicProgress& progress = topics[one.key.first].try_emplace(name, TopicProgress{blank, blank}).first->second;
      // Offsets that expire have no samples until the group commits again.
      Signal committed = one.committed;
      for (std::size_t i = 1; i < committed.values.size(); ++i) {
        if (!is_known(committed.values[i])) committed.values[i] = committed.values[i - 1];
      }
      Signal lag = view.partitions.at(one.key).end_offset;
      for (std::size_t i = 0; i < lag.values.size(); ++i) lag.values[i] -= committed.values[i];
      progress.lag.add(lag);
      progress.read.add(committed.changes());
    }
  }
  for (const auto& [topic, rate] : write_rates_by_topic(view)) {
    Signal read_by_all = blank;
    for (const auto& [name, progress] : topics[topic]) read_by_all.add(progress.read);
    for (const auto& [name, progress] : topics[topic]) {
      const UnreadRecords unread = passed_without_fetch(view, topic, rate, progress, read_by_all);
      if (unread.count == 0) continue;
      // Compaction leaves offsets without records, and a link commits offsets for consumers of another cluster.
      const auto compacts = view.metrics.select("squall_topic_setting", {{"topic", topic}, {"name", "cleanup.policy.compact"}});
      if (view.time.max(compacts).latest() != 1 && !is_mirror_topic(view, topic)) all[{name, topic}] = unread;
    }
  }
  return all;
}

struct RetentionCut {
  std::size_t point = 0;
  double factor = 0;
};

std::optional<RetentionCut> retention_cut(const Timeline& time, SeriesList settings) {
  for (const auto& [name, series] : by_label(settings, "name")) {
    if (name != "retention.ms" && name != "retention.bytes") continue;
    const Signal limit = time.max(series);
    double before = unknown;
    for (std::size_t i = 0; i < limit.values.size(); ++i) {
      const double now = limit.values[i] < 0 ? std::numeric_limits<double>::max() : limit.values[i];
      if (now < before) return RetentionCut{i, before / std::max(now, 1.0)};
      if (is_known(now)) before = now;
    }
  }
  return std::nullopt;
}

std::map<std::string_view, std::vector<const Series*>> presence_by_topic(const ClusterView& view) {
  std::map<std::string_view, std::vector<const Series*>> all;
  for (const char* name : {"squall_partition_high_watermark", "squall_partition_log_end_offset", "squall_partition_leader",
                           "squall_topic_partitions"}) {
    for (const Series* one : view.metrics.select(name)) all[one->label("topic")].push_back(one);
  }
  return all;
}

// Returns the first point without the topic, if the sources that exported it still respond.
std::optional<std::size_t> point_of_removal(const ClusterView& view, SeriesList presence, const Signal& end) {
  const Timeline& time = view.time;
  const std::vector<Points> seen = episodes_of(end, 0);
  if (seen.empty() || is_known(end.latest())) return std::nullopt;
  const std::size_t point = seen.back().end;
  for (const Series* one : presence) {
    const auto pulse = time.pulses().find(one->label("instance"));
    if (is_known(time.level(*one).latest()) || pulse == time.pulses().end()) return std::nullopt;
    if (pulse->second->last().time_ms <= one->last().time_ms) return std::nullopt;
  }
  const Signal topics = time.max(view.metrics.select("squall_controller_topics"));
  return topics.changes().min(widened(time, {point, point + 1})) >= 0 ? std::nullopt : std::optional{point};
}

// Returns the point at which all partitions started again from offset 0, without a node's fault that could have emptied them.
std::optional<std::size_t> point_of_recreation(const ClusterView& view, const Signal& longest) {
  double before = unknown;
  for (std::size_t i = 0; i + 1 < longest.values.size(); ++i) {
    if (longest.values[i] < before / 4 && longest.values[i + 1] < before / 2 && longest.latest() > 0) {
      const Points around = widened(view.time, {i, i + 1});
      const auto has_failed = [around](const NodeView& node) { return node.has_metrics && node.scraped.min(around) == 0; };
      const double unclean = view.time.growth(view.metrics.select("squall_broker_unclean_leader_elections_total")).sum(around);
      if (has_restart_during(view, around) || std::ranges::any_of(view.nodes, has_failed) || unclean > 0) break;
      return i;
    }
    before = std::fmax(before, longest.values[i]);
  }
  return std::nullopt;
}

}  // namespace

Candidates find_skipped_records(const ClusterView& view) {
  Candidates found;
  const UnreadByGroupAndTopic deleted = deleted_unread(view, moving_log_starts(view));
  UnreadByGroupAndTopic all = deleted;
  all.merge(skipped_by_reset(view));
  for (const auto& [key, unread] : all) {
    const auto& [group, topic] = key;
    Finding finding{.subject = fmt::format("group:{}", group), .since_ms = view.time.time_of(unread.point - 1)};
    if (deleted.contains(key)) {
      finding.severity = Severity::critical;
      finding.summary = fmt::format("Records of {} were deleted before group {} had consumed them.", topic, group);
      finding.evidence = {
          {.text = fmt::format("The log start passed its offsets by about {} records.", number_text(unread.count)),
           .metric = "squall_partition_log_start_offset",
           .value = unread.count}};
      finding.remedy =
          "Raise the topic's retention.ms and retention.bytes until the group has caught up, and send the deleted "
          "records again from their source. With auto.offset.reset=latest, the group skips the remaining ones too.";
    } else {
      finding.summary = fmt::format("The offsets of group {} jumped over records of {} that it never fetched.", group, topic);
      finding.evidence = {
          {.text = fmt::format("It committed about {} records more than the brokers sent.", number_text(unread.count)),
           .metric = "squall_group_committed_offset",
           .value = unread.count}};
      finding.remedy = fmt::format(
          "If nobody reset them on purpose, check auto.offset.reset, offsets.retention.minutes and calls to seek(). To read "
          "the records, stop the group "
          "and run `kafka-consumer-groups.sh --group {} --reset-offsets --to-datetime TIME`.",
          shell_quoted(group));
    }
    found.push_back({.finding = std::move(finding), .strength = unread.count, .topics = {topic}});
  }
  return found;
}

Candidates find_retention_drops(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  const std::map<PartitionKey, Signal> starts = moving_log_starts(view);
  std::set<std::string_view> with_unread;
  for (const auto& [key, unread] : deleted_unread(view, starts)) with_unread.insert(key.second);
  auto settings = by_label(view.metrics.select("squall_topic_setting"), "topic");
  for (const auto& [topic, rate] : write_rates_by_topic(view)) {
    Signal deleted = time.blank();
    double left = 0;
    double left_from_before = 0;  // negative if records of the window are gone too
    for (auto one = starts.lower_bound({topic, 0}); one != starts.end() && one->first.first == topic; ++one) {
      if (!view.partitions.contains(one->first)) continue;
      deleted.add(one->second.changes());
      const Signal& end = view.partitions.at(one->first).end_offset;
      left += end.latest() - one->second.latest();
      left_from_before += end.min(time.all()) - one->second.latest();
    }
    const std::optional<RetentionCut> cut = retention_cut(time, settings[topic]);
    const double count = deleted.sum({cut ? cut->point : 0, time.all().end});
    if (!(count > 0)) continue;
    // Operators shorten retention on purpose. A cut to a hundredth is more likely a mistaken unit.
    const double written = rate.sum(time.all()) * time.step_seconds();
    const bool is_mistake = cut && (with_unread.contains(topic) || (cut->factor >= 100 && deleted.max(time.all()) >= 4 * left));
    const bool is_purge =
        rate.min(time.all()) > 0 && count >= 20 * written && count >= 6 * 3600 * rate.mean(time.all()) && left_from_before <= 0;
    if (!is_mistake && !is_purge) continue;
    Finding finding{
        .subject = fmt::format("topic:{}", topic),
        .summary = cut ? fmt::format("The retention of topic {} was lowered, and its older records are gone.", topic)
                       : fmt::format("Topic {} has lost all its older records at once.", topic),
        .evidence = {{.text = fmt::format("{} records were deleted.", number_text(count)),
                      .metric = "squall_partition_log_start_offset",
                      .value = count,
                      .reference = if_known(left)}},
        .remedy = fmt::format("Check retention.ms and retention.bytes with `kafka-configs.sh --describe --all --topic {}`, and "
                              "restore them. If they are right, look for wrong clocks and for DeleteRecords requests.",
                              shell_quoted(topic)),
        .since_ms = cut ? time.time_of(cut->point - 1) : time.first_time(deleted, deleted.max(time.all()) / 2)};
    found.push_back({.finding = std::move(finding), .strength = count, .topics = {topic}});
  }
  return found;
}

Candidates find_deleted_topics(const ClusterView& view) {
  Candidates found;
  auto presence = presence_by_topic(view);
  const Timeline& time = view.time;
  for (const auto& [topic, rate] : write_rates_by_topic(view)) {
    Signal longest = time.blank();
    for (auto one = view.partitions.lower_bound({topic, 0}); one != view.partitions.end() && one->first.first == topic; ++one) {
      longest.raise_to(one->second.end_offset);
    }
    // Temporary topics come and go, and a retired one is idle before it is deleted.
    if (rate.count_at_least(1e-9, time.earlier()) == 0) continue;
    const std::optional<std::size_t> removed = point_of_removal(view, presence[topic], longest);
    const std::optional<std::size_t> point = removed ? removed : point_of_recreation(view, longest);
    if (!point || rate.share_at_least(1e-9, {1, *point}) < 0.6 || rate.values[*point - 1] == 0) continue;
    const double usual = rate.mean({0, *point});
    Finding finding{
        .subject = fmt::format("topic:{}", topic),
        .severity = Severity::critical,
        .summary = fmt::format("Topic {} was deleted{} while it was in use.", topic, removed ? "" : " and created again"),
        .evidence = {{.text = fmt::format("It got {} records/s until its offsets {}.", number_text(usual),
                                          removed ? "disappeared" : "started again from 0"),
                      .metric = "squall_partition_high_watermark",
                      .value = usual}},
        .remedy =
            "Stop the tool that deleted it, and restrict the Delete operation with `kafka-acls.sh`. Restore the topic's "
            "partitions and settings, send its records again, and reset the offsets of its groups.",
        .since_ms = time.time_of(*point - 1)};
    found.push_back({.finding = std::move(finding), .strength = usual, .topics = {topic}});
  }
  return found;
}

}  // namespace squall::doctor
