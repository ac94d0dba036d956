#include "sim/verdict/impact/impact.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>

#include "core/base/plural.h"
#include "sim/scenario/language/value.h"

namespace squall::scenarios {
namespace {

// In the order of LossCause.
constexpr std::array<std::pair<std::string_view, std::string_view>, 9> loss_causes{{
    {"acks0", "acks=0: sent, but never confirmed by a broker"},
    {"acks1-truncation", "acks=1: not replicated before a leader change, then truncated"},
    {"unclean-election", "unclean election of an out-of-sync replica"},
    {"power-cut", "power cut before the records were flushed"},
    {"disk-wipe", "a wiped disk or a lost file held the last copy of the records or of the metadata"},
    {"disk-error", "a disk error before the records were flushed"},
    {"corruption", "corrupt data on disk"},
    {"unexplained", "no injected fault explains it"},
    {"broker-lost", "the only copies were on brokers that are lost for good"},
}};

// In the order of SkipCause.
constexpr std::array<std::pair<std::string_view, std::string_view>, 7> skip_causes{{
    {"offsets-expired", "the group's committed offsets had expired (offsets.retention.minutes)"},
    {"offsets-lost", "the group's committed offsets were lost or deleted"},
    {"no-committed-offset", "the consumer started again without a committed offset"},
    {"out-of-range", "the consumer's position was outside the log"},
    {"corrupt-batch", "the consumer could not read a corrupt batch"},
    {"new-partition", "producers wrote to a new partition before the consumer started at its end"},
    {"delivery-limit", "they reached group.share.delivery.count.limit, and the group has no dead-letter topic"},
}};

std::string scaling_mark(const Impact& impact, std::string_view key) {
  return std::ranges::count(impact.distorted, key) > 0 ? " (distorted)" : "";
}

// Each of these returns clauses that begin with "; ".
std::string record_clauses(const Impact& impact) {
  if (impact.partitions.empty() && (impact.transactions || impact.tables || !impact.operations.empty())) return "";
  std::string text = impact.complete ? "; no acknowledged record lost" : "; no loss detected (logs not fully read)";
  if (impact.records_lost > 0) {
    text = fmt::format("; {}{} of {} acknowledged records lost", impact.complete ? "" : "at least ", impact.records_lost,
                       impact.records_acked + impact.records_preloaded);
  }
  if (impact.records_expired > 0) text += fmt::format("; {} removed by retention unread", impact.records_expired);
  if (const std::int64_t skipped = impact.records_skipped.value_or(0); skipped > 0)
    text += fmt::format(
        "; {} skipped{}", skipped,
        std::ranges::count(impact.skipped, SkipCause::delivery_limit, &Skip::cause) > 0 ? "" : " by an offset reset");
  for (const Backlog& one : impact.backlogs) text += fmt::format("; {} not yet read by \"{}\"", one.records, one.consumer);
  if (impact.records_duplicated > 0)
    text += fmt::format("; {} duplicated", impact.records_duplicated) + scaling_mark(impact, "records_duplicated");
  if (impact.records_failed > 0) text += fmt::format("; {} failed to send", impact.records_failed);
  if (const Duration time = time_of_failed_sends(impact); time >= listed_outage_min) text += " over " + show_long_time(time);
  if (impact.records_unsent > 0) text += fmt::format("; {} never sent", *impact.records_unsent);
  return text;
}

std::string outage_clauses(const Impact& impact) {
  std::string text;
  if (!impact.full_disks.empty()) {
    const FullDisk& first = impact.full_disks.front();
    text = fmt::format("; disk of {} full at {}", first.node, show_long_time(first.at.time_since_epoch()));
  }
  if (impact.write_outage >= listed_outage_min)
    text += "; longest write outage " + show_rounded(impact.write_outage) + scaling_mark(impact, "outage_s");
  // Reads stop with most write outages, so a shorter read outage adds little.
  if (impact.read_outage >= impact.write_outage + listed_outage_min)
    text += "; longest read outage " + show_rounded(impact.read_outage) + scaling_mark(impact, "read_outage_s");
  if (impact.lag.time >= impact.read_outage + long_lag_min)
    text += "; max lag " + show_long_time(impact.lag.time) + scaling_mark(impact, "lag_s");
  return text;
}

std::string lasting_change_clauses(const Impact& impact) {
  const std::vector<std::string> left = unrecovered_clauses(impact.server_loss, 0);
  const bool keys_moved = std::ranges::any_of(impact.added_partitions, [](const auto& one) { return one.moved_records > 0; });
  return fmt::format("{}{}{}", keys_moved ? "; keys changed partition" : "",
                     left.empty() ? "" : "; never recovered: ", fmt::join(left, ", "));
}

std::string start_clause(const Impact& impact) {
  const std::vector<ServerStart>& starts = impact.cluster.starts;
  return starts.empty() || starts.front().elapsed < std::chrono::seconds{60} ? "" : "; " + start_text(starts.front());
}

// Every restart has a short rebuild, which is not worth a place in the verdict.
std::string rebuild_clause(const Impact& impact) {
  const Rebuild* const worst = impact.cluster.worst_rebuild();
  if (worst == nullptr || worst->until - worst->begin < std::chrono::seconds{worst->is_finished() ? 60 : 10}) return "";
  return "; " + progress_text(*worst);
}

}  // namespace

std::string_view to_string(SkipCause cause) { return skip_causes.at(std::to_underlying(cause)).first; }
std::string_view describe(SkipCause cause) { return skip_causes.at(std::to_underlying(cause)).second; }

std::string_view to_string(Operation operation) {
  constexpr std::array names{"transaction",  "committed-read", "table-write",  "table-restore",
                             "admin-change", "admin-query",    "znode-request"};
  return names.at(std::to_underlying(operation));
}

OutageKind outage_kind_of(Operation operation) {
  using enum Operation;
  return operation == committed_read || operation == table_restore || operation == admin_query ? OutageKind::read
                                                                                               : OutageKind::write;
}

std::string_view to_string(LossCause cause) { return loss_causes.at(std::to_underlying(cause)).first; }
std::string_view describe(LossCause cause) { return loss_causes.at(std::to_underlying(cause)).second; }

std::string describe(const Loss& loss) {
  const std::string where = loss.first_offset < 0 ? "" : fmt::format(" at offsets {}-{}", loss.first_offset, loss.last_offset);
  return fmt::format("{} {} record{} lost{}", loss.records, loss.cause == LossCause::acks0 ? "sent" : "acknowledged",
                     loss.records == 1 ? "" : "s", where);
}

std::string summary_of(const TransactionCounts& counts) {
  std::string text = fmt::format("{} of {} transactions committed", counts.committed, counts.total());
  const auto add = [&text](std::int64_t count, std::string_view what) {
    if (count > 0) text += fmt::format(", {} {}", count, what);
  };
  add(counts.torn, "torn");
  add(counts.lost, "lost");
  add(counts.aborted_reads, counts.aborted_reads == 1 ? "aborted read" : "aborted reads");
  add(counts.inputs_duplicated, counts.inputs_duplicated == 1 ? "input duplicated" : "inputs duplicated");
  add(counts.inputs_skipped, counts.inputs_skipped == 1 ? "input skipped" : "inputs skipped");
  return text;
}

static std::string summary_without_link(const Impact& impact) {
  std::string others = impact.transactions ? "; " + summary_of(*impact.transactions) : "";
  if (impact.tables) {
    others += fmt::format("; {}{} of {} table keys lost their last write", impact.tables->complete ? "" : "at least ",
                          impact.tables->keys_lost, impact.tables->keys);
    if (impact.tables->keys_returned > 0)
      others += fmt::format(", {} returned after their deletion", impact.tables->keys_returned);
  }
  std::string text = record_clauses(impact);
  if (text.empty() && others.empty()) {
    std::int64_t succeeded = 0;
    for (const OperationImpact& one : impact.operations) succeeded += one.latency.count;
    text = fmt::format("; {} completed", counted(succeeded, "request"));
  }
  text += text.empty() ? others + outage_clauses(impact) : outage_clauses(impact) + others;
  text += lasting_change_clauses(impact);
  text += start_clause(impact) + rebuild_clause(impact);
  std::int64_t exits = 0;
  for (const MemoryUse& one : impact.cluster.memory) exits += one.exits;
  if (exits > 0) text += "; servers ran out of memory " + counted(exits, "time");
  if (impact.was_load_shed) text += "; still overloaded after the heal, so recovery times are lower bounds";
  if (impact.scale > 1) text += fmt::format("; scale 1:{}", impact.scale);
  return text.substr(2);
}

const ClientErrorCount* main_send_error(const Impact& impact) {
  const auto most = std::ranges::max_element(impact.errors, {}, &ClientErrorCount::failed_sends);
  return most != impact.errors.end() && most->failed_sends > 0 ? &*most : nullptr;
}

Duration time_of_failed_sends(const Impact& impact) {
  Duration sum{};
  for (const FailedSends& one : impact.failed_sends) sum += one.end - one.begin;
  return sum;
}

std::optional<Duration> longest_commit_gap(const Impact& impact) {
  if (impact.commit_gaps.empty()) return std::nullopt;
  return std::ranges::max_element(impact.commit_gaps, {}, &CommitGap::length)->length;
}

std::string summary_of(const Impact& impact) {
  if (!impact.link || impact.link->cutover.empty()) return summary_without_link(impact);
  const LinkImpact& link = *impact.link;
  const std::int64_t lost_later = link.destination_records_lost.value_or(0);
  return fmt::format("the {} lost {}{}{}; at the source: {}", link.cutover, counted(link.records_lost, "committed record"),
                     link.recovery_time ? "; recovered in " + show_rounded(*link.recovery_time) : "",
                     lost_later == 0 ? "" : "; the destination then lost " + counted(lost_later, "acknowledged record"),
                     summary_without_link(impact));
}

std::string show_rounded(Duration time) {
  // JSON and the HTML reports have whole microseconds. Starting from the same value gives the same digits.
  time = std::chrono::duration_cast<std::chrono::microseconds>(time);
  std::int64_t step = 1;
  while (time.count() / step >= 1'000) step *= 10;
  const Duration rounded{(time.count() + step / 2) / step * step};
  if (rounded < std::chrono::minutes{1}) return show(rounded);
  const std::int64_t tenths = rounded / std::chrono::milliseconds{100};
  return tenths % 10 == 0 ? fmt::format("{}s", tenths / 10) : fmt::format("{}.{}s", tenths / 10, tenths % 10);
}

std::string show_long_time(Duration time) {
  if (time < std::chrono::hours{1}) return show_rounded(time);
  const bool in_days = time >= std::chrono::days{2};
  const Duration tenth = std::chrono::minutes{in_days ? 144 : 6};
  const std::int64_t tenths = (time + tenth / 2) / tenth;
  return fmt::format("{} ({}.{}{})", show_rounded(time), tenths / 10, tenths % 10, in_days ? "d" : "h");
}

LatencySummary summarize(std::vector<Duration> samples) {
  if (samples.empty()) return {};
  auto from = samples.begin();
  const auto percentile = [&](std::int64_t percent) {
    const auto rank = samples.begin() + (std::ssize(samples) * percent + 99) / 100 - 1;
    std::nth_element(std::exchange(from, rank), rank, samples.end());
    return *rank;
  };
  return {.count = std::ssize(samples), .p50 = percentile(50), .p99 = percentile(99), .max = percentile(100)};
}

}  // namespace squall::scenarios
