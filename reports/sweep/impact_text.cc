#include "reports/sweep/impact_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "core/base/text.h"
#include "reports/run/cluster_report.h"
#include "reports/run/differences_report.h"

namespace squall::reports {
namespace {

struct ImpactColumn {
  const char* key;
  std::string_view heading;
  bool only_grows;  // a run that stopped early gives a lower bound
  bool optional;    // left out if it is 0 in every row
};

constexpr std::array<ImpactColumn, 13> table_columns{{
    {"records_acked", "acked", true, false},
    {"records_lost", "lost", true, false},
    {"records_duplicated", "duplicated", true, false},
    {"records_expired", "expired", true, true},
    {"records_skipped", "skipped", true, true},
    {"records_failed", "failed sends", true, true},
    {"records_unsent", "never sent", true, true},
    {"outage_s", "write outage", true, false},
    {"read_outage_s", "read outage", true, false},
    {"commit_gap_s", "without commits", true, true},
    {"produce_p99_s", "produce p99", false, false},
    {"end_to_end_p99_s", "e2e p99", false, false},
    {"lag_records", "lag", true, false},
}};

// These are counted at the final read, which a run that does not pass may not reach.
constexpr std::array<ImpactColumn, 10> workload_columns{{
    {"transactions_committed", "committed", true, false},
    {"transactions_torn", "torn", true, false},
    {"transactions_lost", "lost txns", true, false},
    {"aborted_reads", "aborted reads", true, false},
    {"inputs_duplicated", "inputs duplicated", true, true},
    {"inputs_skipped", "inputs skipped", true, true},
    {"table_keys", "keys", true, false},
    {"table_keys_lost", "keys lost", true, false},
    {"table_keys_returned", "keys returned", true, true},
    {"failover_lost", "lost by failover", true, false},
}};

constexpr std::array<ImpactColumn, 9> cluster_columns{{
    {"under_replicated_s", "under-replicated", true, false},
    {"below_min_isr_s", "below min ISR", true, false},
    {"leader_imbalance_s", "leader imbalance", true, false},
    {"rebuild_s", "rebuild", true, false},
    {"rebuild_expected_s", "expected", true, false},
    {"disk_bytes", "disk space", true, false},
    {"disk_bytes_per_second", "disk load", true, false},
    {"network_bytes_per_second", "network", true, false},
    {"producer_ids", "producer ids", true, false},
}};

bool has_name(JsonView names, std::string_view name) {
  return std::ranges::any_of(names.elements(), [name](JsonView one) { return one.string() == name; });
}

bool counts_records(const ImpactColumn& column) { return std::string_view{column.key}.contains("records"); }

bool has_total(JsonView summary, const char* key) { return summary[key].integer().has_value(); }

// The record counts cover neither transactions nor tables. With only those workloads, their zeros would mislead.
bool has_record_figures(JsonView summary) {
  if (!has_total(summary, "transactions_committed") && !has_total(summary, "table_keys")) return true;
  return std::ranges::any_of(
      table_columns, [&](const ImpactColumn& column) { return counts_records(column) && real_of(summary, column.key) > 0; });
}

// Earlier releases measured no times for those workloads either.
bool is_measured_column(JsonView summary, const ImpactColumn& column) {
  return has_record_figures(summary) || (!counts_records(column) && real_of(summary, "outage_s") > 0);
}

using TextRow = std::vector<std::string>;

std::string figure(JsonView summary, const char* key) {
  if (summary[key].is_null()) return "-";
  if (std::string_view{key}.contains("_bytes"))
    return scenarios::show_size(integer_of(summary, key)) + (std::string_view{key}.ends_with("_per_second") ? "/s" : "");
  if (!std::string_view{key}.ends_with("_s")) return std::to_string(integer_of(summary, key));
  const double seconds = real_of(summary, key);
  if (seconds == 0) return "0s";
  return seconds < 0.9995 ? fmt::format("{:.3g}ms", seconds * 1e3) : fmt::format("{:.1f}s", seconds);
}

std::string cluster_figure(JsonView summary, const char* key) {
  if (!has_name(summary["ongoing"], key)) return figure(summary, key);
  return std::string_view{key} == "rebuild_expected_s" ? "no end" : ">=" + figure(summary, key);
}

std::string cluster_lines(JsonView summary) {
  const auto show = [&](const char* key) { return cluster_figure(summary, key); };
  const auto percent = [&](const char* key) { return fmt::format("{:.0f}%", 100 * real_of(summary, key)); };
  std::string text;
  if (!summary["under_replicated_s"].is_null()) {
    text += fmt::format("  longest of any run: under-replicated {}, below min ISR {}, leader imbalance {}, rebuild {}\n",
                        show("under_replicated_s"), show("below_min_isr_s"), show("leader_imbalance_s"), show("rebuild_s"));
  }
  if (has_name(summary["ongoing"], "rebuild_s")) {
    text += fmt::format("  unfinished rebuilds: lowest progress {}; longest expected time: {}\n",
                        percent("rebuild_progress_ratio"), show("rebuild_expected_s"));
  }
  if (!summary["disk_bytes"].is_null()) {
    text += fmt::format("  peak of any broker: disk {} ({} full) and {} ({} busy), network {} ({} busy), {} ({})\n",
                        show("disk_bytes"), percent("disk_space_ratio"), show("disk_bytes_per_second"),
                        percent("disk_busy_ratio"), show("network_bytes_per_second"), percent("network_busy_ratio"),
                        counted(integer_of(summary, "producer_ids"), "producer id"), show("producer_state_bytes"));
  }
  if (integer_of(summary, "scale") <= 1) return text;
  TextRow distorted;
  for (const JsonView one : summary["distorted"].elements()) distorted.push_back(printable(one.string().value_or("")));
  return text + fmt::format("  scale up to 1:{}; distorted by scaling: {}\n", show("scale"), fmt::join(distorted, ", "));
}

std::string aligned(const std::vector<TextRow>& rows) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const TextRow& row : rows) {
    for (std::size_t at = 0; at < row.size(); ++at) widths[at] = std::max(widths[at], row[at].size());
  }
  std::string text;
  for (const TextRow& row : rows) {
    text += fmt::format("  {:<{}}", row[0], widths[0]);
    for (std::size_t at = 1; at < row.size(); ++at) text += fmt::format("  {:>{}}", row[at], widths[at]);
    text += '\n';
  }
  return text;
}

std::string row_label(JsonView summary) {
  const JsonView variant = summary["variant"];
  if (!variant.is_object()) return text_of(summary, "scenario");
  TextRow settings;
  for (const auto& [key, value] : variant.members()) settings.push_back(fmt::format("{}={}", key, value.string().value_or("")));
  return fmt::format("{}", fmt::join(settings, " "));
}

// `first_table` supplies the labels.
std::string cluster_table_of(const std::vector<TextRow>& first_table, const std::vector<JsonView>& summaries) {
  if (std::ranges::all_of(summaries, [](JsonView one) { return one["under_replicated_s"].is_null(); })) return "";
  std::vector<TextRow> rows{{"cluster"}};
  for (const ImpactColumn& column : cluster_columns) rows.front().emplace_back(column.heading);
  for (std::size_t at = 0; at < summaries.size(); ++at) {
    rows.push_back({first_table[at + 1].front()});
    for (const ImpactColumn& column : cluster_columns) rows.back().push_back(cluster_figure(summaries[at], column.key));
  }
  return aligned(rows);
}

// Empty unless a scenario has several runs. A figure that is 0 in all runs is left out.
std::string spread_table_of(const std::vector<std::string>& labels, const std::vector<JsonView>& summaries) {
  if (std::ranges::none_of(summaries, [](JsonView one) { return integer_of(one, "runs_measured") > 1; })) return "";
  std::vector<TextRow> rows{{"spread over seeds"}};
  for (const std::string& label : labels) rows.push_back({label});
  for (const ImpactColumn& column : table_columns) {
    const auto is_above_zero = [&](JsonView one) { return real_of(one["spread"][column.key], "max") > 0; };
    if (std::ranges::none_of(summaries, is_above_zero)) continue;
    rows.front().emplace_back(column.heading);
    for (std::size_t at = 0; at < summaries.size(); ++at) {
      const auto show = [&](const char* which) {
        return figure(Json::object({{column.key, summaries[at]["spread"][column.key][which]}}), column.key);
      };
      const bool is_lower_bound = column.only_grows && integer_of(summaries[at], "runs_incomplete") > 0;
      const std::string spread =
          show("min") == show("max") ? show("max") : fmt::format("{} ({} to {})", show("median"), show("min"), show("max"));
      rows[at + 1].push_back(is_lower_bound ? ">=" + spread : spread);
    }
  }
  return rows.front().size() == 1
             ? ""
             : aligned(rows) + "  each is the median of the runs, with the minimum and the maximum if they differ\n";
}

std::string table_of(const std::string& heading, const std::vector<JsonView>& summaries, SummaryLength length) {
  std::vector<TextRow> rows{{heading, "passed"}};
  std::vector<ImpactColumn> columns;
  const auto add_column = [&](const ImpactColumn& column) {
    const auto is_zero = [&](JsonView one) { return integer_of(one, column.key) == 0; };
    if (column.optional && std::ranges::all_of(summaries, is_zero)) return;
    columns.push_back(column);
    rows.front().emplace_back(column.heading);
  };
  for (const ImpactColumn& column : workload_columns) {
    if (std::ranges::any_of(summaries, [&](JsonView one) { return has_total(one, column.key); })) add_column(column);
  }
  const std::size_t workload_column_count = columns.size();
  for (const ImpactColumn& column : table_columns) {
    const auto has_it = [&](JsonView one) { return integer_of(one, "runs_measured") > 0 && is_measured_column(one, column); };
    if (workload_column_count == 0 || std::ranges::any_of(summaries, has_it)) add_column(column);
  }
  std::map<std::string, int> labels;
  for (const JsonView one : summaries) ++labels[row_label(one)];
  for (const JsonView one : summaries) {
    std::string label = row_label(one);
    if (labels[label] > 1) label += fmt::format(" #{} ({})", text_of(one, "digest"), text_of(one, "build"));
    TextRow& row = rows.emplace_back();
    row = {printable(label), fmt::format("{}/{}", integer_of(one, "runs_passed"), integer_of(one, "runs"))};
    if (integer_of(one, "runs_measured") == 0) {
      row.emplace_back(integer_of(one, "runs") == 0 ? "not run" : "not measured");
      continue;
    }
    const bool partial = integer_of(one, "runs_incomplete") > 0 || integer_of(one, "runs_measured") < integer_of(one, "runs");
    const bool all_passed = integer_of(one, "runs_passed") == integer_of(one, "runs");
    for (std::size_t at = 0; at < columns.size(); ++at) {
      const bool is_workload_column = at < workload_column_count;
      if (is_workload_column ? !has_total(one, columns[at].key) : !is_measured_column(one, columns[at])) {
        row.emplace_back("-");
        continue;
      }
      const bool is_lower_bound = is_workload_column ? !all_passed : partial && columns[at].only_grows;
      row.push_back((is_lower_bound ? ">=" : "") + figure(one, columns[at].key));
    }
  }
  if (length == SummaryLength::screen) return aligned(rows);
  std::vector<std::string> shown_labels;
  for (const TextRow& row : std::span{rows}.subspan(1)) shown_labels.push_back(row.front());
  return aligned(rows) + cluster_table_of(rows, summaries) + spread_table_of(shown_labels, summaries);
}

std::string list_line(std::string_view label, JsonView array, const std::function<std::string(JsonView)>& format) {
  const std::vector<JsonView> list = array.elements();
  constexpr std::size_t shown = 5;
  TextRow parts;
  for (std::size_t at = 0; at < std::min(shown, list.size()); ++at) parts.push_back(printable(format(list[at])));
  if (list.size() > shown) parts.push_back(fmt::format("and {} more", list.size() - shown));
  return parts.empty() ? "" : fmt::format("  {}: {}\n", label, fmt::join(parts, "; "));
}

std::string workload_lines(JsonView summary) {
  const auto total = [&](const char* key) { return integer_of(summary, key); };
  std::string text;
  if (has_total(summary, "transactions_committed")) {
    text +=
        fmt::format("  transactions: {} committed, {} aborted, {} with unknown outcome; {} torn, {} lost, {}\n",
                    total("transactions_committed"), total("transactions_aborted"), total("transactions_unknown"),
                    total("transactions_torn"), total("transactions_lost"), counted(total("aborted_reads"), "aborted read"));
  }
  if (total("inputs_duplicated") + total("inputs_skipped") > 0) {
    text += fmt::format("  pipelines: {} duplicated, {} skipped\n", counted(total("inputs_duplicated"), "input"),
                        total("inputs_skipped"));
  }
  if (has_total(summary, "table_keys")) {
    text += fmt::format("  table keys: {} written; {} lost their last write, {} returned after their deletion\n",
                        total("table_keys"), total("table_keys_lost"), total("table_keys_returned"));
  }
  if (has_total(summary, "link_cutovers")) {
    text += fmt::format("  link: {} lost in {} with a failover or promotion; the other figures describe the source\n",
                        counted(total("failover_lost"), "committed record"), counted(total("link_cutovers"), "run"));
  }
  if (text.empty() || total("runs_passed") == total("runs")) return text;
  return text + "  these are lower bounds: a run that did not pass may have stopped before its final read\n";
}

std::string waiver_lines(JsonView summary, SummaryLength length) {
  constexpr std::size_t lines_max = 3;
  const std::vector<JsonView> waivers = summary["waived"].elements();
  const std::size_t shown = length == SummaryLength::screen && waivers.size() > lines_max ? lines_max - 1 : waivers.size();
  std::string text;
  std::set<std::string> others;
  for (std::size_t at = 0; at < waivers.size(); ++at) {
    TextRow checks;
    for (const JsonView check : waivers[at]["checks"].elements()) {
      if (check.string()) checks.push_back(printable(*check.string()));
    }
    if (at >= shown) {
      others.insert(checks.begin(), checks.end());
      continue;
    }
    text += fmt::format("  waived in {}: {}: {}\n", counted(integer_of(waivers[at], "runs"), "run"), fmt::join(checks, ", "),
                        printable(text_of(waivers[at], "reason")));
  }
  if (others.empty()) return text;
  return text +
         fmt::format("  waived for {} more reasons, which --json has: {}\n", waivers.size() - shown, fmt::join(others, ", "));
}

std::string list_lines(JsonView summary, SummaryLength length) {
  const auto runs = [](JsonView one) { return counted(integer_of(one, "runs"), "run"); };
  const auto by_cause = [&](JsonView one) {
    return fmt::format("{} ({} in {})", text_of(one, "cause"), counted(integer_of(one, "records"), "record"), runs(one));
  };
  std::string text = list_line("loss by cause", summary["losses"], by_cause);
  text += list_line("skipped by consumers", summary["skipped"], by_cause);
  text += list_line("client errors", summary["errors"], [](JsonView one) {
    return fmt::format("{} {} ({})", integer_of(one, "count"), text_of(one, "name"), text_of(one, "client"));
  });
  text += list_line("rebalances", summary["rebalances"],
                    [](JsonView one) { return fmt::format("{} ({})", text_of(one, "reason"), integer_of(one, "count")); });
  text += waiver_lines(summary, length);
  text += list_line("permitted anomalies", summary["anomalies"], [&](JsonView one) {
    return fmt::format("{} ({} in {})", text_of(one, "name"), integer_of(one, "count"), runs(one));
  });
  text += list_line("wholly waived", summary["wholly_waived"], [&](JsonView one) {
    return fmt::format("{} ({}, {} by faults)", text_of(one, "name"), runs(one), integer_of(one, "runs_by_fault"));
  });
  scenarios::DifferenceCounts differences;
  for (const JsonView one : summary["known_differences"].elements())
    differences[text_of(one, "name")] = static_cast<std::uint64_t>(integer_of(one, "runs"));
  if (!differences.empty()) text += "  " + scenarios::differences_text(differences);
  return text + list_line("notes", summary["notes"], [](JsonView one) { return text_of(one, "text"); });
}

}  // namespace

std::string loss_clause(JsonView summary) {
  std::string text;
  if (const std::int64_t lost = integer_of(summary, "failover_lost"); lost > 0) {
    text = "; the failovers lost " + counted(lost, "committed record");
  }
  if (const std::int64_t lost = integer_of(summary, "records_lost"); lost > 0) {
    const std::int64_t permitted = integer_of(summary, "records_lost_in_passed_runs");
    text += fmt::format("; {} lost{} in {}", counted(lost, "acknowledged record"),
                        has_total(summary, "link_cutovers") ? " at the source" : "",
                        counted(integer_of(summary, "runs_with_loss"), "run"));
    if (permitted > 0) text += permitted == lost ? " (permitted loss)" : fmt::format(" ({} in runs that passed)", permitted);
  }
  if (const std::int64_t expired = integer_of(summary, "records_expired"); expired > 0) {
    text += fmt::format("; retention removed {}", counted(expired, "unread record"));
  }
  if (const std::int64_t skipped = integer_of(summary, "records_skipped"); skipped > 0) {
    text += fmt::format("; consumers skipped {}", counted(skipped, "record"));
  }
  for (const auto& [key, noun] :
       {std::pair{"transactions_torn", "torn transaction"}, std::pair{"transactions_lost", "lost transaction"},
        std::pair{"aborted_reads", "aborted read"}, std::pair{"table_keys_lost", "lost table key"}}) {
    if (integer_of(summary, key) > 0) text += "; " + counted(integer_of(summary, key), noun);
  }
  for (const auto& [key, label] :
       {std::pair{"anomalies", "permitted anomalies"}, std::pair{"wholly_waived", "wholly waived in a run"}}) {
    constexpr std::size_t named_max = 3;
    const std::vector<JsonView> checks = summary[key].elements();
    for (std::size_t at = 0; at < std::min(checks.size(), named_max); ++at)
      text += (at == 0 ? fmt::format("; {}: ", label) : ", ") + printable(text_of(checks[at], "name"));
    if (checks.size() > named_max) text += fmt::format(" and {} more", checks.size() - named_max);
  }
  return text;
}

std::string impact_lines(JsonView summary, SummaryLength length) {
  const std::int64_t measured = integer_of(summary, "runs_measured");
  if (measured == 0) return "impact: not measured\n";
  const auto show = [&](const char* key) { return figure(summary, key); };
  std::string text = fmt::format(
      "impact of {}: {} of {} acknowledged records lost, {} duplicated, {} redelivered, {} expired; {}\n",
      counted(measured, "run"), show("records_lost"),
      integer_of(summary, "records_acked") + integer_of(summary, "records_preloaded"), show("records_duplicated"),
      show("records_redelivered"), show("records_expired"), counted(integer_of(summary, "records_failed"), "failed send"));
  const bool has_readers = summary["lag_measured"].boolean().value_or(true) || real_of(summary, "read_outage_s") > 0;
  const std::string times =
      fmt::format("  max of any run: write outage {}, read outage {}, produce p99 {}, end-to-end p99 {}", show("outage_s"),
                  has_readers ? show("read_outage_s") : "-", show("produce_p99_s"), show("end_to_end_p99_s"));
  if (has_record_figures(summary)) {
    const std::string lag = fmt::format("{}, {}", counted(integer_of(summary, "lag_records"), "record"), show("lag_s"));
    text += fmt::format("{}, lag {}\n", times, summary["lag_measured"].boolean().value_or(true) ? lag : "-");
    text += workload_lines(summary);
  } else {
    text = fmt::format("impact of {}:\n{}", counted(measured, "run"), workload_lines(summary));
    if (real_of(summary, "outage_s") > 0) text += times + "\n";
  }
  text += cluster_lines(summary);
  if (const std::int64_t early = integer_of(summary, "runs_incomplete"); early > 0) {
    text += fmt::format("  {} stopped early, so counts, outages and lag are lower bounds; a breach of [expect] ends a run\n",
                        counted(early, "run"));
  }
  if (const std::int64_t others = integer_of(summary, "runs") - measured; others > 0) {
    text += fmt::format("  not measured in {}\n", counted(others, "other run"));
  }
  return text + list_lines(summary, length);
}

std::string impact_table(JsonView scenarios, SummaryLength length) {
  constexpr std::size_t scenarios_shown = 10;
  constexpr std::size_t detailed_max = 2;
  constexpr std::string_view legend = "records: total of all runs; times and lag: max of any run";
  std::vector<JsonView> plain;
  std::map<std::string, std::vector<JsonView>> variants;
  for (const JsonView one : scenarios.elements())
    (one["variant"].is_null() ? plain : variants[text_of(one, "base")]).push_back(one);
  std::string text;
  if (plain.size() == 1 && variants.empty()) return spread_table_of({printable(row_label(plain.front()))}, plain);
  if (!plain.empty()) {
    stable_sort_by(plain, [](JsonView one) {
      return std::tuple{-real_of(one, "records_lost"), -real_of(one, "records_expired"), -real_of(one, "outage_s")};
    });
    const std::size_t hidden = plain.size() - std::min(plain.size(), scenarios_shown);
    plain.resize(plain.size() - hidden);
    text += fmt::format("by scenario ({})\n{}", legend,
                        table_of("scenario", plain, plain.size() > detailed_max ? length : SummaryLength::full));
    if (hidden > 0) text += fmt::format("  and {} more with less loss or shorter outages\n", hidden);
  }
  for (const auto& [base, summaries] : variants) {
    text +=
        fmt::format("variants of {} ({})\n{}", printable(base), legend, table_of("variant", summaries, SummaryLength::full));
  }
  return text;
}

std::string explanation_lines(JsonView explanations) {
  const std::vector<JsonView> chains = explanations.elements();
  if (chains.empty()) return "";
  const JsonView chain = chains.front();
  const std::vector<JsonView> steps = chain["steps"].elements();
  const std::string summary = text_of(chain, "summary");
  const bool is_last_step = !steps.empty() && text_of(steps.back(), "text") == summary;
  const std::string outcome = steps.empty() ? "impact" : text_of(steps.back(), "kind");
  std::string text = fmt::format("  events leading to the {} on {}{}\n", printable(outcome),
                                 printable(text_of(chain, "subject")), is_last_step ? "" : ": " + printable(summary));
  for (const JsonView step : steps) {
    const std::string node = text_of(step, "node");
    text += fmt::format("  {:>10.3f}s  {:<10}  {}\n", real_of(step, "at_s"), printable(text_of(step, "kind")),
                        printable((node.empty() ? "" : node + ": ") + text_of(step, "text")));
  }
  return text;
}

}  // namespace squall::reports
