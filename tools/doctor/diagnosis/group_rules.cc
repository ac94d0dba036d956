// Causes in consumer groups.
#include <fmt/core.h>

#include <algorithm>

#include "core/base/text.h"
#include "tools/doctor/diagnosis/client_rules.h"
#include "tools/doctor/diagnosis/clients/backlog.h"
#include "tools/doctor/diagnosis/clients/signals.h"
#include "tools/doctor/diagnosis/node_signals.h"
#include "tools/doctor/model/units.h"

namespace squall::doctor {
namespace {

std::string group_subject(std::string_view group) { return fmt::format("group:{}", group); }

std::vector<std::string_view> topics_of(const GroupView& group) {
  std::vector<std::string_view> topics;
  for (const ConsumedPartition& one : group.partitions) {
    if (topics.empty() || topics.back() != one.key.first) topics.push_back(one.key.first);
  }
  return topics;
}

// Whether one partition is much further behind than all others of its group.
bool stands_alone(const Timeline& time, const GroupView& group, const ConsumedPartition& worst) {
  // When a whole group stops on a quiet topic, one partition gets its next records long before the others.
  const auto waits_too = [&worst](const ConsumedPartition& one) {
    const bool is_unread = one.produced_per_second > 0 && one.consumed_per_second == 0;
    return &one != &worst && one.lag_records > (is_unread ? 0 : 1);
  };
  if (group.consumed_per_second.max(closing_points(time)) == 0 && std::ranges::any_of(group.partitions, waits_too))
    return false;
  const auto is_active = [](const ConsumedPartition& one) { return one.produced_per_second > 0; };
  const auto is_near = [&worst](const ConsumedPartition& one) {
    return &one != &worst && one.lag_seconds > worst.lag_seconds / 2 && one.lag_records > std::min(5.0, worst.lag_records / 4);
  };
  return std::ranges::count_if(group.partitions, is_active) > 1 && std::ranges::none_of(group.partitions, is_near);
}

Evidence pace_evidence(double consumed, double produced) {
  return {
      .text = fmt::format("It consumes {} records/s, while producers write {}.", number_text(consumed), number_text(produced)),
      .metric = "squall_group_committed_offset",
      .value = consumed,
      .reference = produced};
}

// Returns the bytes per second that each group reads from disk, where its members' client ids show that.
std::map<std::string_view, double> cold_reads_by_group(const ClusterView& view) {
  std::map<std::string_view, double> rates;
  auto members = by_label(view.metrics.select("squall_group_client_members"), "client");
  for (const auto& [client, series] : by_label(view.metrics.select("squall_client_cold_read_bytes_total"), "client")) {
    const double rate = or_zero(view.time.rate(series).mean(view.time.recent()));
    for (const auto& [group, unused] : by_label(members[client], "group")) rates[group] += rate;
  }
  return rates;
}

// Reading from disk is harmless as long as the disks have time to spare and nobody else has to.
std::vector<Evidence> harm_of_cold_reads(const ClusterView& view, double other_groups_rate) {
  std::vector<Evidence> harm;
  if (other_groups_rate > 0) {
    harm.push_back({.text = fmt::format("Other groups read {}/s from disk too.", bytes_text(other_groups_rate)),
                    .metric = "squall_client_cold_read_bytes_total",
                    .value = other_groups_rate});
  }
  for (const NodeView& node : view.nodes) {
    if (harm.size() >= 3) break;
    const double reading = view.time.rate(view.series_of(node, "squall_disk_operation_seconds_sum", {{"operation", "read"}}))
                               .mean(view.time.recent());
    if (std::optional<Evidence> slower = slower_produce(view, node)) {
      harm.push_back(std::move(*slower));
    } else if (reading >= 0.2) {
      harm.push_back(
          {.text = fmt::format("The disks of {} spend {} of the time on such reads.", node.name(), percent_text(reading)),
           .metric = "squall_disk_operation_seconds",
           .value = reading});
    }
  }
  return harm;
}

}  // namespace

Evidence group_lag_evidence(const Timeline& time, const GroupView& group) {
  const double earlier = group.lag_records.median(time.earlier());
  return {.text = fmt::format("The group is {} records and up to {} behind{}.", number_text(group.lag_records.latest()),
                              duration_text(or_zero(group.lag_seconds.latest())),
                              is_known(earlier) ? fmt::format(", against {} records earlier", number_text(earlier)) : ""),
          .metric = "squall_group_lag_records",
          .value = group.lag_records.latest(),
          .reference = if_known(earlier)};
}

bool has_doubtful_backlog(const ClusterView& view) {
  return std::ranges::any_of(backlogs_of(view), [](const auto& group) { return group.second.is_doubtful; });
}

Candidates find_cache_thrashing(const ClusterView& view) {
  const Timeline& time = view.time;
  const Signal cold = time.rate(view.metrics.select("squall_disk_cold_read_bytes_total"));
  const double rate = cold.mean(time.recent());
  const double fetched = time.rate(view.metrics.select("squall_topic_fetched_bytes_total")).mean(time.recent());
  if (!(rate > 0) || rate < 0.1 * fetched || cold.share_at_least(rate / 10, time.recent()) < 0.5) return {};

  const std::map<std::string_view, double> by_group = cold_reads_by_group(view);
  const auto suspicion = [&by_group](const auto& entry) {
    const auto reads = by_group.find(entry.first);
    return std::pair{reads == by_group.end() ? 0 : reads->second, or_zero(entry.second.lag_records.latest())};
  };
  const auto worst = std::ranges::max_element(view.groups, {}, suspicion);
  if (worst == view.groups.end()) return {};
  const auto& [name, group] = *worst;
  const double own_rate = suspicion(*worst).first;
  // Followers that catch up also read from disk.
  if (view.metrics.has("squall_client_cold_read_bytes_total") ? own_rate < 0.3 * rate
                                                              : !(group.lag_seconds.median(time.recent()) >= 60)) {
    return {};
  }
  double other_groups_rate = 0;
  for (const auto& [other, other_rate] : by_group) other_groups_rate += other != name && other_rate < own_rate ? other_rate : 0;
  const std::vector<Evidence> harm = harm_of_cold_reads(view, other_groups_rate);
  if (harm.empty()) return {};
  const NodeComparison reads{.recent = rate, .earlier = cold.mean(time.earlier())};
  Finding finding{.subject = group_subject(name),
                  .summary = fmt::format("Group {} reads old records from disk, which competes with other clients.", name),
                  .evidence = {reads.evidence("Each second, reads that miss the page cache fetch",
                                              "squall_disk_cold_read_bytes_total", bytes_text)},
                  .remedy = fmt::format(
                      "{}, let it skip ahead with `kafka-consumer-groups.sh --reset-offsets`, or give the brokers more memory.",
                      view.has_quotas()
                          ? "Limit the group with a consumer_byte_rate quota (`kafka-configs.sh --alter --entity-type clients`)"
                          : "Slow the group down with fewer members or a lower fetch.max.bytes"),
                  .since_ms = time.onset(cold, rate / 10)};
  if (own_rate > 0) {
    finding.evidence.push_back({.text = fmt::format("The group's members read {}/s from disk.", bytes_text(own_rate)),
                                .metric = "squall_client_cold_read_bytes_total",
                                .value = own_rate,
                                .reference = rate});
  }
  if (is_known(group.lag_records.latest())) finding.evidence.push_back(group_lag_evidence(time, group));
  finding.evidence.insert(finding.evidence.end(), harm.begin(), harm.end());
  return {{.finding = std::move(finding), .strength = rate, .topics = topics_of(group)}};
}

Candidates find_offset_rewinds(const ClusterView& view) {
  Candidates found;
  const Timeline& time = view.time;
  auto counters = by_label(view.metrics.select("squall_group_rewound_records_total"), "group");
  for (const auto& [name, group] : view.groups) {
    // The coordinator's counter also sees a rewind that is made up for before the next scrape.
    Signal rewound = time.growth(counters[name]);
    rewound.raise_to(group.rewound_records);
    const double records = rewound.max(time.all());
    const double pace = group.consumed_per_second.median(time.all());
    // A member that takes over a partition may commit a slightly older offset.
    if (!(records >= std::max(10.0, 10 * or_zero(pace)))) continue;
    Finding finding{
        .subject = group_subject(name),
        .summary = fmt::format("The offsets of group {} went back, so it processes records again.", name),
        .evidence = {{.text = fmt::format("Its committed offsets fell by {} records{}.", number_text(records),
                                          pace > 0 ? ", or " + duration_text(records / pace) + " of consumption" : ""),
                      .metric = "squall_group_committed_offset",
                      .value = records}},
        .remedy =
            fmt::format("If nobody reset them on purpose, check auto.offset.reset and calls to seek(). To skip the duplicates, "
                        "stop the group and run `kafka-consumer-groups.sh --group {} --reset-offsets --to-datetime TIME`.",
                        shell_quoted(name)),
        .since_ms = time.first_time(rewound, records)};
    if (is_known(group.lag_records.latest())) finding.evidence.push_back(group_lag_evidence(time, group));
    found.push_back({.finding = std::move(finding), .strength = records, .topics = topics_of(group)});
  }
  return found;
}

Candidates find_slow_consumers(const ClusterView& view) {
  Candidates found;
  for (const auto& [name, backlog] : backlogs_of(view)) {
    const GroupView& group = view.groups.at(name);
    const std::vector<const ConsumedPartition*>& lagging = backlog.lagging;
    const bool is_stopped = backlog.is_stopped;
    if (lagging.empty() || (!is_stopped && stands_alone(view.time, group, *lagging.front()))) continue;
    double consumed = 0;
    double produced = 0;
    for (const ConsumedPartition& one : group.partitions) {
      consumed += or_zero(one.consumed_per_second);
      produced += or_zero(one.produced_per_second);
    }
    Finding finding{.subject = group_subject(name),
                    .summary = fmt::format("Group {} {} on {} of its {} partitions.", name,
                                           is_stopped ? "has no members, and falls behind" : "falls behind", lagging.size(),
                                           group.partitions.size()),
                    .evidence = {group_lag_evidence(view.time, group), pace_evidence(consumed, produced)},
                    .remedy = fmt::format(
                        "Profile the consumers' processing and the services that they call, or add members, up to one per "
                        "partition. `kafka-consumer-groups.sh --describe --group {}` shows which members lag.",
                        shell_quoted(name)),
                    .since_ms = backlog.since_ms};
    if (is_stopped) {
      finding.remedy = fmt::format(
          "Find out why its consumers have stopped, and start them before retention deletes the unread records. "
          "A batch job between runs needs no action. If the group is no longer used, run `kafka-consumer-groups.sh --delete "
          "--group {}`.",
          shell_quoted(name));
    }
    // Groups that stop together are equally far behind in time, however little they read.
    found.push_back({.finding = std::move(finding), .strength = group.lag_records.latest(), .topics = topics_of(group)});
  }
  return found;
}

Candidates find_slow_partitions(const ClusterView& view) {
  Candidates found;
  for (const auto& [name, backlog] : backlogs_of(view)) {
    const GroupView& group = view.groups.at(name);
    const std::vector<const ConsumedPartition*>& lagging = backlog.lagging;
    if (lagging.empty() || backlog.is_stopped || !stands_alone(view.time, group, *lagging.front())) continue;
    const ConsumedPartition& worst = *lagging.front();
    std::vector<double> others;
    for (const ConsumedPartition& one : group.partitions) {
      if (&one != &worst) others.push_back(one.lag_seconds);
    }
    const double usual = or_zero(median_of(std::move(others)));
    Finding finding{
        .subject = "partition:" + partition_name(worst.key),
        .summary = fmt::format("Group {} falls behind on {} only.", name, partition_name(worst.key)),
        .evidence = {{.text =
                          fmt::format("It is {} records and {} behind there, against {} on its other partitions.",
                                      number_text(worst.lag_records), duration_text(worst.lag_seconds), duration_text(usual)),
                      .metric = "squall_group_lag_seconds",
                      .value = worst.lag_seconds,
                      .reference = usual},
                     pace_evidence(worst.consumed_per_second, worst.produced_per_second)},
        .remedy = fmt::format(
            "Find the partition's owner with `kafka-consumer-groups.sh --describe --group {}`, and look for records "
            "that it retries or that are costly to process. More members will not help.",
            shell_quoted(name)),
        .since_ms = backlog.since_ms};
    found.push_back({.finding = std::move(finding), .strength = worst.lag_records, .topics = {worst.key.first}});
  }
  return found;
}

}  // namespace squall::doctor
