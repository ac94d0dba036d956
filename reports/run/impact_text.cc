#include <fmt/format.h>

#include <array>
#include <map>
#include <set>
#include <tuple>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "core/base/text.h"
#include "reports/run/cluster_report.h"
#include "reports/run/impact_report.h"
#include "reports/run/waiver_report.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {
namespace {

using Cells = std::vector<std::string>;

constexpr auto json_keys_of_rows = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"lost", "records_lost"},
    {"sends failed", "failed_sends"},
    {"duplicates", "records_duplicated"},
    {"transactions", "transactions"},
    {"table keys", "tables"},
    {"write outage", "outage_s"},
    {"read outage", "read_outage_s"},
    {"without commits", "read_outage_s"},
    {"produce latency", "produce_latency"},
    {"operations", "produce_latency"},
    {"end to end", "end_to_end_latency"},
    {"max lag", "lag_s"},
    {"max lag", "lag_records"},
    {"rebuild", "rebuild_s"},
    {"producer errors", "errors"},
    {"consumer errors", "errors"},
});

std::string show_latency(const LatencySummary& latency) {
  return fmt::format("p50 {}, p99 {}, max {}", show_rounded(latency.p50), show_rounded(latency.p99), show_rounded(latency.max));
}

// Joins items with commas into lines that fit a terminal.
Cells wrap_items(const Cells& items) {
  constexpr std::size_t width = 84;
  Cells lines;
  for (const std::string& item : items) {
    if (!lines.empty()) lines.back() += ",";
    if (lines.empty() || lines.back().size() + item.size() >= width) {
      lines.push_back(item);
    } else {
      lines.back() += " " + item;
    }
  }
  return lines;
}

class ImpactPrinter {
 public:
  ImpactPrinter(const Impact& impact, Detail detail)
      : impact_{impact},
        detail_{detail},
        rows_max_{detail == Detail::full     ? SIZE_MAX
                  : detail == Detail::normal ? 8U
                                             : 2U} {}

  std::string print() && {
    const bool has_records = !impact_.partitions.empty();
    print_link();
    print_transactions();
    print_keyed_tables();
    if (has_records) print_records();
    if (has_records || !impact_.operations.empty()) print_outages("write outage", OutageKind::write, impact_.write_outage);
    if (!impact_.consumers.empty() || impact_.read_outage > Duration{})
      print_outages("read outage", OutageKind::read, impact_.read_outage);
    if (detail_ != Detail::harm_only) print_latency();
    if (detail_ != Detail::harm_only) print_operations();
    print_consumers();
    print_features();
    print_errors();
    print_cluster();
    row("note", impact_.notes);
    if (has_records && !is_brief()) print_tables();
    print_resource_table();
    if (!text_.empty()) text_ = "impact\n" + text_ + "\n";
    if (!is_brief()) print_waivers();
    return std::move(text_);
  }

 private:
  [[nodiscard]] bool is_brief() const { return detail_ <= Detail::brief; }

  // Whether a figure of the cluster is far enough from normal for the brief report.
  [[nodiscard]] bool is_remarkable(std::string_view label) const {
    const ClusterImpact& cluster = impact_.cluster;
    const auto is_half_used = [&](std::int64_t ResourcePeaks::* share) { return cluster.highest(share).*share >= 500'000; };
    if (label == "under-replicated") return !cluster.replication->under_replicated.partition.empty();
    if (label == "below min ISR") return !cluster.replication->below_min_isr.partition.empty();
    if (label == "peak disk")
      return is_half_used(&ResourcePeaks::disk_space_share) || is_half_used(&ResourcePeaks::disk_busy_share);
    if (label == "peak CPU") return is_half_used(&ResourcePeaks::cpu_busy_share);
    if (label == "peak network") return is_half_used(&ResourcePeaks::network_busy_share);
    if (label == "producer state") return cluster.highest(&ResourcePeaks::producer_ids).producer_ids >= 10'000;
    return label != "leaders" && label != "not measured";
  }

  void row(std::string_view label, Cells lines) {
    if (!lines.empty() && is_distorted(label)) lines.front() += " (distorted by scaling)";
    if (lines.size() - 1 > rows_max_ && !lines.empty()) {
      const std::size_t hidden = lines.size() - rows_max_;
      lines.resize(rows_max_);
      lines.push_back(fmt::format("and {} more lines: {} or --json", hidden, is_brief() ? "--details" : "--verbose"));
    }
    for (const std::string& line : lines) text_ += fmt::format("  {:<16} {}\n", std::exchange(label, ""), printable(line));
  }

  [[nodiscard]] bool is_distorted(std::string_view label) const {
    return std::ranges::any_of(json_keys_of_rows, [&](const auto& one) {
      return one.first == label && std::ranges::count(impact_.distorted, one.second) > 0;
    });
  }

  void print_lasting_changes() {
    for (const PartitionIncrease& one : impact_.added_partitions) {
      Cells lines{fmt::format("{} grew from {} to {} partitions at {}", one.topic, one.before, one.after, show_moment(one.at))};
      if (one.keys_moved_at) {
        lines.push_back(fmt::format("keys changed partition from {}, in {} of {} keyed records",
                                    show_moment(*one.keys_moved_at), one.moved_records, one.keyed_records));
        lines.emplace_back("older records of those keys stay behind, so order and compaction by key do not span the change");
      }
      row("new partitions", std::move(lines));
    }
    const ServerLoss& loss = impact_.server_loss;
    if (!loss.servers.empty()) row("lost for good", {fmt::format("{}", fmt::join(loss.servers, ", "))});
    row("never recovered", unrecovered_clauses(loss, 4));
  }

  void print_cluster() {
    print_lasting_changes();
    for (const auto& rows : {replication_rows(impact_.cluster), resource_rows(impact_.cluster), memory_rows(impact_.cluster)}) {
      for (const ReportRow& one : rows) {
        if (!is_brief() || is_remarkable(one.label)) row(one.label, one.lines);
      }
    }
  }

  void print_resource_table() {
    if (detail_ != Detail::full || impact_.cluster.resources.empty()) return;
    std::vector<Cells> lines{
        {"peak use", "CPU", "disk space", "disk load", "network in", "network out", "producer ids", "producer state"}};
    for (const ResourcePeaks& one : impact_.cluster.resources) {
      lines.push_back({fmt::format("broker-{}", one.broker), show_share(one.cpu_busy_share), show_size(one.disk_bytes),
                       show_size(one.disk_bytes_per_second) + "/s", show_size(one.network_in_bytes_per_second) + "/s",
                       show_size(one.network_out_bytes_per_second) + "/s", fmt::to_string(one.producer_ids),
                       show_size(one.producer_state_bytes)});
    }
    print_aligned(lines);
  }

  void print_operations() {
    Cells lines;
    for (const OperationImpact& one : impact_.operations) {
      std::string& line =
          lines.emplace_back(fmt::format("\"{}\", {}: {} done", one.workload, to_string(one.operation), one.latency.count));
      if (one.failed > 0) line += fmt::format(", {} failed", one.failed);
      if (one.latency.count > 0) line += "; " + show_latency(one.latency);
      if (one.outage >= listed_outage_min) line += "; outage " + show_rounded(one.outage);
    }
    row("operations", lines);
  }

  void print_skips() {
    Cells lines;
    for (const ConsumerImpact& one : impact_.consumers) {
      for (const auto& [cause, records] : one.skipped) {
        lines.push_back(
            fmt::format("\"{}\" skipped {}, because {}", one.consumer, counted(records, "record"), describe(cause)));
      }
    }
    for (const Skip& one : detail_ == Detail::full ? impact_.skipped : std::vector<Skip>{}) {
      lines.push_back(fmt::format("{} offsets {}-{}, \"{}\", at {}", one.partition, one.first_offset, one.last_offset,
                                  one.consumer, show_moment(one.at)));
    }
    row(std::ranges::count(impact_.skipped, SkipCause::delivery_limit, &Skip::cause) > 0 ? "skipped" : "offset reset", lines);
  }

  void print_link() {
    if (!impact_.link) return;
    const LinkImpact& link = *impact_.link;
    Cells lines{fmt::format("{} mirrored; max lag {}, {}", counted(link.records_mirrored, "record"),
                            counted(link.lag_records, "record"), show_rounded(link.lag_time))};
    if (link.records_expired > 0)
      lines.push_back(counted(link.records_expired, "record") + " deleted at the source before they were copied");
    for (const MirrorImpact& one : link.mirrors) {
      if (one.state == "active" || one.state == "promoted" || one.state == "failed_over") continue;
      lines.push_back(fmt::format("{}: {}{}{}", one.topic, one.state, one.reason.empty() ? "" : "; ", one.reason));
    }
    row("link", lines);
    if (link.has_initial_copy)
      row("initial copy", {link.initial_copy_time ? show_rounded(*link.initial_copy_time) : "did not finish"});
    if (link.cutover.empty()) return;
    row(link.cutover, {fmt::format("{} lost, {} aborted, {} redelivered", counted(link.records_lost, "committed record"),
                                   counted(link.transactions_aborted, "open transaction"), link.records_redelivered)});
    row("time to recover", {link.recovery_time ? show_rounded(*link.recovery_time)
                            : impact_.complete ? "not all clients work again"
                                               : "not measured: the run stopped first"});
    row("source", {"the figures and events below describe the source cluster, not the clients that moved"});
  }

  void print_transactions() {
    if (!impact_.transactions) return;
    const TransactionCounts& counts = *impact_.transactions;
    row("transactions",
        {fmt::format("{} committed, {} aborted, {} with unknown outcome; {} fenced", counts.committed, counts.aborted,
                     counts.unknown, counted(counts.producers_fenced, "producer")),
         fmt::format("{} torn, {} lost, {}", counts.torn, counts.lost, counted(counts.aborted_reads, "aborted read"))});
    if (counts.inputs_duplicated + counts.inputs_skipped == 0) return;
    row("pipelines",
        {fmt::format("{} duplicated, {} skipped", counted(counts.inputs_duplicated, "input"), counts.inputs_skipped)});
  }

  void print_keyed_tables() {
    if (!impact_.tables) return;
    row("table keys",
        {fmt::format("{} written; {}{} lost their last write, {} returned after their deletion", impact_.tables->keys,
                     impact_.tables->complete ? "" : "at least ", impact_.tables->keys_lost, impact_.tables->keys_returned)});
  }

  void print_records() {
    Cells lost{fmt::format(
        "{} of {}{}{}", impact_.records_lost, counted(impact_.records_acked + impact_.records_preloaded, "acknowledged record"),
        impact_.link ? " at the source" : "", impact_.complete ? "" : " (a lower bound: the logs were not fully read)")};
    if (impact_.records_preloaded > 0) lost.front() += fmt::format("; {} were preloaded", impact_.records_preloaded);
    std::vector<Loss> losses = impact_.losses;
    stable_sort_by(losses, &Loss::records, std::greater{});
    for (const Loss& loss : losses) {
      const std::string offsets =
          loss.first_offset < 0 ? "" : fmt::format(" offsets {}-{}", loss.first_offset, loss.last_offset);
      lost.push_back(fmt::format("{}{}: {}, acknowledged {}-{}; {}", loss.partition, offsets, loss.records,
                                 show_moment(loss.first_acked), show_moment(loss.last_acked), describe(loss.cause)));
    }
    if (detail_ != Detail::harm_only || impact_.records_lost > 0) row("lost", lost);
    Cells expired;
    for (const ConsumerImpact& one : impact_.consumers) {
      if (one.expired == 0) continue;
      expired.push_back(
          fmt::format("retention removed {} that \"{}\" had not read", counted(one.expired, "record"), one.consumer));
    }
    for (const Expiry& one : detail_ == Detail::full ? impact_.expired : std::vector<Expiry>{}) {
      expired.push_back(
          fmt::format("{} offsets {}-{}, \"{}\"", one.partition, one.first_offset, one.last_offset, one.consumer));
    }
    row("expired", expired);
    print_skips();
    if (impact_.records_failed > 0) row("failed", {counted(impact_.records_failed, "record") + " never acknowledged"});
    Cells periods;
    for (const FailedSends& one : impact_.failed_sends) {
      const Duration time = one.end - one.begin;
      periods.push_back(fmt::format("{} {}: {}", time < listed_outage_min ? "at" : "for " + show_long_time(time) + ", from",
                                    show_moment(one.begin), counted(one.records, "record")));
    }
    row("sends failed", periods);
    if (impact_.records_unsent > 0)
      row("never sent", {counted(*impact_.records_unsent, "record") + ", due while a producer was blocked or paused"});
    if (detail_ != Detail::harm_only || impact_.records_duplicated + impact_.records_redelivered > 0) {
      row("duplicates",
          {fmt::format("{} in the log, {} redelivered to a group", impact_.records_duplicated, impact_.records_redelivered)});
    }
    if (impact_.records_ambiguous > 0)
      row("ambiguous",
          {counted(impact_.records_ambiguous, "record") + " equal to an earlier one; may be duplicates or intended"});
  }

  void print_outages(std::string_view label, OutageKind kind, Duration longest) {
    const Outage* worst = nullptr;
    std::set<std::string_view> partitions;
    Cells lines{fmt::format("none of {} or more", show_rounded(listed_outage_min))};
    for (const Outage& one : impact_.outages) {
      if (one.kind != kind) continue;
      if (worst == nullptr || one.length() > worst->length()) worst = &one;
      if (one.workload.empty()) partitions.insert(one.partition);
      if (detail_ != Detail::full) continue;
      lines.push_back(fmt::format("{} from {} for {}", one.partition, show_moment(one.begin), show_rounded(one.length())));
    }
    if (worst != nullptr) {
      lines[0] =
          fmt::format("longest {} on {}, from {}; ", show_long_time(longest), worst->partition, show_moment(worst->begin));
      lines[0] += worst->workload.empty()
                      ? fmt::format("{} of {} affected", partitions.size(), counted(impact_.partitions.size(), "partition"))
                      : fmt::format("workload \"{}\"", worst->workload);
    }
    if (worst != nullptr || detail_ != Detail::harm_only) row(label, lines);
  }

  void print_latency() {
    Cells produce;
    Cells end_to_end;
    for (const AcksLatency& one : impact_.latency_by_acks) {
      if (one.produce.count > 0) produce.push_back(fmt::format("{} (acks={})", show_latency(one.produce), one.acks));
      if (one.end_to_end.count > 0) end_to_end.push_back(fmt::format("{} (acks={})", show_latency(one.end_to_end), one.acks));
    }
    row("produce latency", produce);
    row("end to end", end_to_end);
  }

  void print_consumers() {
    Cells lags;
    for (const ConsumerImpact& one : impact_.consumers) {
      const bool lagged = one.lag.records > 0 || one.lag.time > Duration{};
      lags.push_back(lagged ? fmt::format("\"{}\": {} (sum of all partitions), {} behind", one.consumer,
                                          counted(one.lag.records, "record"), show_rounded(one.lag.time))
                            : fmt::format("\"{}\": none", one.consumer));
    }
    const auto worst = std::ranges::max_element(impact_.partitions, {}, [](const auto& one) { return one.lag.records; });
    if (impact_.partitions.size() > 1 && worst->lag.time >= listed_outage_min)
      lags.push_back(fmt::format("highest on {}: {}", worst->partition, counted(worst->lag.records, "record")));
    if (!is_brief() || impact_.lag.time >= listed_outage_min) row("max lag", lags);
    print_backlogs();
    Cells gaps;
    for (const CommitGap& one : impact_.commit_gaps) {
      const std::string from = one.length >= listed_outage_min ? " from " + show_rounded(one.begin.time_since_epoch()) : "";
      gaps.push_back(fmt::format("\"{}\": {}{}", one.group, show_rounded(one.length), from));
    }
    if (detail_ != Detail::harm_only) row("without commits", gaps);
    std::map<std::string_view, Cells> reasons;
    for (const RebalanceCount& one : impact_.rebalances)
      reasons[one.group].push_back(fmt::format("{} {}", one.count, one.reason));
    Cells groups;
    for (const auto& [group, counts] : reasons) groups.push_back(fmt::format("\"{}\": {}", group, fmt::join(counts, ", ")));
    row("rebalances", groups);
  }

  void print_features() {
    for (const scenarios::FeatureFigures& one : impact_.features) {
      Cells items;
      for (const auto& count : one.counts) {
        if (items.empty()) {
          items.push_back(fmt::format("\"{}\": {} {}", one.subject, count.value, count.words));
        } else if (count.value != 0) {
          items.push_back(fmt::format("{} {}", count.value, count.words));
        }
      }
      row(one.label, wrap_items(items));
    }
  }

  void print_backlogs() {
    Cells resets;
    for (const auto& one : impact_.rereads) {
      resets.push_back(fmt::format("\"{}\" moved back by {} at {}: {}", one.consumer, counted(one.records, "record"),
                                   show_rounded(one.at.time_since_epoch()), describe(one.cause)));
    }
    row("offset reset", resets);
    Cells backlogs;
    for (const auto& one : impact_.backlogs) {
      backlogs.push_back(fmt::format("\"{}\": {} unread at the end; their delivery is not checked", one.consumer,
                                     counted(one.records, "record")));
      backlogs.push_back(one.expected_end
                             ? fmt::format("  shrinking by {}/s; expected to end at about {}", one.records_per_second,
                                           scenarios::show_long_time(one.expected_end->time_since_epoch()))
                             : "  not shrinking");
    }
    row("backlog", backlogs);
  }

  void print_errors() {
    for (const std::string_view client : {"producer", "consumer"}) {
      Cells counts;
      for (const ClientErrorCount& one : impact_.errors) {
        if (one.client == client) counts.push_back(fmt::format("{} {}", one.real_count(), one.name));
      }
      row(fmt::format("{} errors", client), wrap_items(counts));
    }
  }

  // Of too many rows, those with the highest `weight` are shown.
  template <class Row, class Weight, class ToCells>
  void table(Cells header, std::vector<Row> rows, const Weight& weight, const ToCells& to_cells) {
    if (rows.size() < 2 && detail_ != Detail::full) return;
    if (rows.size() > rows_max_) stable_sort_by(rows, weight, std::greater{});
    std::vector<Cells> lines{std::move(header)};
    for (const Row& one : std::span{rows}.first(std::min(rows.size(), rows_max_))) {
      lines.push_back(to_cells(one));
      lines.back().insert(lines.back().end(), {fmt::to_string(one.lag.records), show_rounded(one.lag.time)});
    }
    lines.front().insert(lines.front().end(), {"max lag", "max lag time"});
    print_aligned(lines);
    if (rows.size() > rows_max_) text_ += fmt::format("  and {} more: --verbose or --json\n", rows.size() - rows_max_);
  }

  void print_aligned(const std::vector<Cells>& lines) {
    std::vector<std::size_t> widths(lines.front().size());
    for (const Cells& line : lines) {
      for (std::size_t at = 0; at < line.size(); ++at) widths[at] = std::max(widths[at], printable(line[at]).size());
    }
    for (const Cells& line : lines) {
      text_ += fmt::format("\n  {:<{}}", printable(line[0]), widths[0]);
      for (std::size_t at = 1; at < line.size(); ++at) text_ += fmt::format("  {:>{}}", printable(line[at]), widths[at]);
    }
    text_ += "\n";
  }

  void print_tables() {
    using std::to_string;
    const auto outage = [](Duration time) { return time < listed_outage_min ? "-" : show_rounded(time); };
    table(
        {"partition", "records", "bytes", "lost", "write outage", "read outage"}, impact_.partitions,
        [](const auto& one) {
          return std::tuple{one.lost, one.write_outage / listed_outage_min, one.lag.records, one.load.records};
        },
        [&](const PartitionImpact& one) -> Cells {
          return {one.partition,       to_string(one.load.records), to_string(one.load.bytes),
                  to_string(one.lost), outage(one.write_outage),    outage(one.read_outage)};
        });
    table(
        {"leader", "records", "bytes"}, impact_.brokers, [](const auto& one) { return one.load.records; },
        [](const BrokerImpact& one) -> Cells {
          return {fmt::format("broker-{}", one.broker), to_string(one.load.records), to_string(one.load.bytes)};
        });
    table(
        {"member", "consumer", "records"}, impact_.members, [](const auto& one) { return one.lag.records; },
        [](const MemberImpact& one) -> Cells { return {one.member, one.consumer, to_string(one.records)}; });
  }

  void print_waivers() {
    if (impact_.waived.empty()) return;
    text_ += "waived checks\n";
    for (const Waiver& one : impact_.waived) {
      text_ += fmt::format("  {}: {}\n", printable(one.subject), one.reason);
      for (const std::string& line : wrap_items({one.checks.begin(), one.checks.end()})) text_ += "    " + line + "\n";
      text_ += waiver_records_text(one, detail_ == Detail::full);
    }
    text_ += "\n";
  }

  const Impact& impact_;
  Detail detail_;
  std::size_t rows_max_;
  std::string text_;
};

}  // namespace

std::string impact_text(const Impact& impact, Detail detail) { return ImpactPrinter{impact, detail}.print(); }

std::string explanation_text(const Explanation& explanation) {
  std::string text =
      fmt::format("events leading to the {} on {}\n", explanation.steps.back().kind, printable(explanation.subject));
  for (const ExplanationStep& step : explanation.steps) {
    const std::string node = step.node.empty() ? "" : step.node + ": ";
    text += fmt::format("  {:>12}  {:<10}  {}{}\n", show_time(step.at), step.kind, node, printable(step.text));
  }
  return text + "\n";
}

}  // namespace squall::scenarios
