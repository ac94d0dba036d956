#include "sim/features/applications/traffic/application_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"
#include "core/base/quote.h"
#include "core/base/sort.h"
#include "sim/features/applications/traffic/client_activity.h"

namespace squall::scenarios {
namespace {

void merge_latency(const LatencySummary& from, LatencySummary& into) {
  into = {into.count + from.count, std::max(into.p50, from.p50), std::max(into.p99, from.p99), std::max(into.max, from.max)};
}

// Calls `merge(row, existing)` for each row whose key `into` has already, and appends the other rows.
template <class Row, class Key, class Merge>
void merge_impact_rows(const std::vector<Row>& from, std::vector<Row>& into, const Key& key, const Merge& merge) {
  const auto known = std::ssize(into);
  for (const Row& row : from) {
    const auto end = into.begin() + known;
    const auto found = std::ranges::find(into.begin(), end, key(row), key);
    if (found == end) {
      into.push_back(row);
    } else {
      merge(row, *found);
    }
  }
}

void merge_load(const Load& from, Load& into) { into = {into.records + from.records, into.bytes + from.bytes}; }

}  // namespace

std::string describe(const ApplicationFinding& finding) {
  using enum FindingKind;
  const std::string records = counted(finding.count, "record");
  switch (finding.kind) {
    case acknowledged_records_lost: return counted(finding.count, "acknowledged record") + " lost";
    case retry_duplicates: return records + " written again by a retry";
    case commit_past_fetched: return counted(finding.count, "commit") + " past the fetched records";
    case poll_interval_exceeded: return "lost its partitions " + counted(finding.count, "time") + " by not polling in time";
    case hanging_transaction: return counted(finding.count, "transaction") + " kept open past the timeout";
    case transaction_left_open: return counted(finding.count, "transaction") + " never committed or aborted";
    case redelivered_after_rebalance: return records + " processed, not committed, and delivered again";
    case offset_rewind: return "moved back by " + records + " without a seek";
    case records_skipped: return records + " skipped by an offset reset";
    case refetched_after_rebalance: return records + " fetched again after a rebalance, possibly only prefetched before";
    case sequence_skipped: return records + " overtaken by a later batch and dropped";
    case no_progress: return "made no progress although the cluster was healthy";
    case fencing_loop: return "its replicas keep fencing each other";
    case commit_outside_transaction: return counted(finding.count, "commit") + " of input offsets outside the transaction";
    case aborted_records_read: return records + " of aborted transactions received";
    case reordered_by_retry: return records + " stored out of order by a retry";
    case records_resent: return records + " sent and stored again";
    case writes_abandoned: return records + " sent, never stored, and given up";
    case commit_off_by_one: return "commits are one too low on " + counted(finding.count, "partition");
    case request_loop: return counted(finding.count, "request") + " in a loop";
    case rebalance_loop: return counted(finding.count, "rebalance") + " without a fault";
    case crashed:
    case crashed_at_stop: return "crashed " + counted(finding.count, "time");
    case exited_with_error: return "exited with an error " + counted(finding.count, "time");
    case killed_by_probe: return "stopped by its liveness probe " + counted(finding.count, "time");
    case needless_kill: return counted(finding.count, "needless restart") + " by its liveness probe";
    case probe_missed_hang: return "its liveness probe missed " + counted(finding.count, "hang");
  }
  return "";
}

std::string culprit_of(const ApplicationFinding& finding) {
  return finding.source.is_known() ? fmt::format("application \"{}\"", quote(finding.source.application))
                                   : fmt::format("client \"{}\"", quote(finding.client_id));
}

ApplicationFinding& FindingLog::add(FindingKind kind, const ClientActivity& client, std::int64_t count, Instant at,
                                    std::string evidence, std::string_view setting, bool is_proven) {
  const TrafficSource& source = client.source;
  FindingLevel level = source.is_known() ? info_of(kind).application_level : info_of(kind).served_level;
  if (!is_proven && level == FindingLevel::error) level = FindingLevel::warning;
  if (!source.replica.empty()) evidence += fmt::format(" ({}, incarnation {})", source.replica, source.incarnation);
  ApplicationFinding& finding = findings_[{level, kind, source.application, client.id()}];
  if (finding.occurrences++ == 0) finding = {kind, client.id(), 0, 1, at, setting, {}, source, level};
  finding.count += std::min(count, INT64_MAX - finding.count);  // clients choose their offsets
  finding.first_at = std::min(finding.first_at, at);
  if (finding.evidence.size() < ApplicationFinding::evidence_max) finding.evidence.push_back(std::move(evidence));
  return finding;
}

std::vector<ApplicationFinding> FindingLog::list() const {
  std::vector<ApplicationFinding> all;
  for (const auto& [key, finding] : findings_) all.push_back(finding);
  return all;
}

void merge_impact(const Impact& outside, Impact& total) {
  total.complete = total.complete && outside.complete;
  total.records_acked += outside.records_acked;
  total.records_failed += outside.records_failed;
  total.records_lost += outside.records_lost;
  total.records_duplicated += outside.records_duplicated;
  total.records_redelivered += outside.records_redelivered;
  total.write_outage = std::max(total.write_outage, outside.write_outage);
  total.read_outage = std::max(total.read_outage, outside.read_outage);
  total.lag.keep_max(outside.lag);
  total.has_real_clients = true;
  total.records_ambiguous += outside.records_ambiguous;
  total.records_expired += outside.records_expired;
  if (outside.records_skipped) total.records_skipped = total.records_skipped.value_or(0) + *outside.records_skipped;
  total.skipped.insert(total.skipped.end(), outside.skipped.begin(), outside.skipped.end());
  total.expired.insert(total.expired.end(), outside.expired.begin(), outside.expired.end());
  total.consumers.insert(total.consumers.end(), outside.consumers.begin(), outside.consumers.end());
  total.commit_gaps.insert(total.commit_gaps.end(), outside.commit_gaps.begin(), outside.commit_gaps.end());
  merge_latency(outside.produce_latency, total.produce_latency);
  merge_impact_rows(
      outside.latency_by_acks, total.latency_by_acks, [](const AcksLatency& row) { return row.acks; },
      [](const AcksLatency& from, AcksLatency& into) { merge_latency(from.produce, into.produce); });
  merge_impact_rows(
      outside.errors, total.errors, [](const ClientErrorCount& row) { return row.client + row.name; },
      [](const ClientErrorCount& from, ClientErrorCount& into) { into.count += from.count; });
  merge_impact_rows(
      outside.brokers, total.brokers, [](const BrokerImpact& row) { return row.broker; },
      [](const BrokerImpact& from, BrokerImpact& into) {
        merge_load(from.load, into.load);
        into.lag.keep_max(from.lag);
      });
  merge_impact_rows(
      outside.partitions, total.partitions, [](const PartitionImpact& row) { return std::string_view{row.partition}; },
      [](const PartitionImpact& from, PartitionImpact& into) {
        merge_load(from.load, into.load);
        into.lost += from.lost;
        into.duplicated += from.duplicated;
        into.write_outage = std::max(into.write_outage, from.write_outage);
        into.read_outage = std::max(into.read_outage, from.read_outage);
        into.lag.keep_max(from.lag);
      });
  total.losses.insert(total.losses.end(), outside.losses.begin(), outside.losses.end());
  total.outages.insert(total.outages.end(), outside.outages.begin(), outside.outages.end());
  total.notes.insert(total.notes.end(), outside.notes.begin(), outside.notes.end());
  stable_sort_by(total.errors, &ClientErrorCount::count, std::greater{});
  stable_sort_by(total.losses, &Loss::at);
  stable_sort_by(total.outages, &Outage::begin);
}

bool fails_run(const ApplicationFinding& finding, const ImpactBounds& bounds) {
  const FindingKind kind = finding.kind;
  const FindingKindInfo& info = info_of(kind);
  if (std::ranges::count(bounds.forbid_findings, info.name) > 0) return true;
  if (std::ranges::count(bounds.allow_findings, info.name) > 0) return false;
  if (kind == FindingKind::acknowledged_records_lost && bounds.lost_max) return false;
  if (kind == FindingKind::retry_duplicates && bounds.duplicates_max) return false;
  if (kind == FindingKind::records_skipped && bounds.skipped_max) return false;
  return finding.level == FindingLevel::error;
}

std::vector<Finding> application_failures(const ApplicationReport& report, const Impact& total, const ImpactBounds& bounds,
                                          Instant now) {
  std::vector<Finding> failures;
  for (const ApplicationFinding& finding : report.findings) {
    if (!fails_run(finding, bounds)) continue;
    // A client.id may be random, and the subject must be the same in each run.
    const bool is_known = finding.source.is_known();
    failures.push_back({info_of(finding.kind).name,
                        fmt::format("{}: {}", culprit_of(finding), describe(finding)),
                        finding.first_at,
                        "application",
                        {.item = is_known ? finding.source.application : finding.client_id}});
  }
  // A bound that the workloads breach alone has stopped the run already.
  const auto check = [&](std::string_view key, const std::optional<Value>& bound, std::int64_t outside, std::int64_t all,
                         const std::string& what) {
    if (!bound || outside == 0 || all <= bound->least()) return;
    failures.push_back({key, fmt::format("{}, but {} is {}", what, key, bound->to_string()), now, "application"});
  };
  const Impact& own = report.impact;
  check("lost_max", bounds.lost_max, own.records_lost, total.records_lost,
        fmt::format("{} acknowledged records were lost", total.records_lost));
  check("duplicates_max", bounds.duplicates_max, own.records_duplicated, total.records_duplicated,
        fmt::format("{} duplicate records were written", total.records_duplicated));
  check("outage_max", bounds.outage_max, own.write_outage.count(), own.write_outage.count(),
        "an outside producer got no acknowledgement from a partition for " + show_rounded(own.write_outage));
  check("latency_p99_max", bounds.latency_p99_max, own.produce_latency.count, own.produce_latency.p99.count(),
        "the p99 produce latency of outside clients is " + show_rounded(own.produce_latency.p99));
  check("read_outage_max", bounds.read_outage_max, own.read_outage.count(), own.read_outage.count(),
        "a real consumer could not read a partition for " + show_rounded(own.read_outage));
  const Duration gap = longest_commit_gap(own).value_or(Duration{});
  check("commit_gap_max", bounds.commit_gap_max, gap.count(), gap.count(),
        "a group of real consumers committed no offset for " + show_rounded(gap));
  const bool is_time = bounds.lag_max && bounds.lag_max->unit() == Unit::duration;
  const auto behind = std::ranges::max_element(
      own.consumers, {}, [&](const ConsumerImpact& one) { return is_time ? one.lag.time.count() : one.lag.records; });
  check(
      "lag_max", bounds.lag_max, own.lag.records, is_time ? own.lag.time.count() : own.lag.records,
      fmt::format("{} lagged by ", behind == own.consumers.end() ? "a real consumer"
                                                                 : fmt::format("the real consumer \"{}\"", behind->consumer)) +
          (is_time ? show_rounded(own.lag.time) : counted(own.lag.records, "record")));
  check("skipped_max", bounds.skipped_max, own.records_skipped.value_or(0), total.records_skipped.value_or(0),
        "offset resets skipped " + counted(total.records_skipped.value_or(0), "record"));
  check("expired_max", bounds.expired_max, own.records_expired, total.records_expired,
        "retention removed " + counted(total.records_expired, "unread record"));
  return failures;
}

}  // namespace squall::scenarios
