#include "tools/doctor/reports/text/outlook_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>

#include "core/base/plural.h"
#include "core/base/sort.h"
#include "core/base/text.h"
#include "tools/doctor/model/node_names.h"
#include "tools/doctor/model/units.h"
#include "tools/doctor/model/unseen_lag.h"
#include "tools/doctor/outlook/forecast.h"
#include "tools/doctor/outlook/look_ahead.h"

namespace squall::reports {
namespace {

using OutlookLines = std::vector<std::pair<std::string, std::string>>;

std::string_view baseline_name(doctor::BaselineKind kind) {
  constexpr auto names = std::to_array<std::string_view>({"none", "daily", "weekly"});
  return names.at(static_cast<std::size_t>(kind));
}

std::string_view lag_trend_name(doctor::LagTrend trend) {
  constexpr auto names = std::to_array<std::string_view>({"unknown", "caught-up", "draining", "steady", "growing", "stalled"});
  return names.at(static_cast<std::size_t>(trend));
}

Json real_or_null(std::optional<double> value) { return value ? Json{*value} : Json{}; }

std::string lag_forecast_text(const doctor::LagForecast& lag) {
  const std::string now = fmt::format("group {} is {} records behind", lag.group, doctor::number_text(lag.lag));
  if (lag.seconds_to_zero) return fmt::format("{}; zero in {}", now, doctor::duration_text(*lag.seconds_to_zero));
  if (lag.trend == doctor::LagTrend::unknown) return now + "; too few samples for a trend";
  return fmt::format("{} and does not catch up ({})", now, lag_trend_name(lag.trend));
}

std::string rebalance_plan_text(const doctor::RebalancePlan& plan) {
  if (!plan.withheld.empty()) return "none: " + plan.withheld;
  if (plan.moves.empty()) {
    return plan.elections == 0 ? "no move would help"
                               : fmt::format("no move would help; a preferred leader election would move {}",
                                             counted(plan.elections, "leader"));
  }
  const auto reorders = std::ranges::count(plan.moves, true, &doctor::PlannedMove::leader_only);
  double bytes = 0;
  for (const doctor::PlannedMove& move : plan.moves) bytes += move.bytes;
  return fmt::format(
      "{} and {} ({} to copy) take the busiest broker from {:.2f} to {:.2f} times the mean leader load, and from {:.2f} to "
      "{:.2f} times the mean replica load; --plan FILE writes them",
      counted(reorders, "leader-only move"), counted(std::ssize(plan.moves) - reorders, "replica move"),
      doctor::bytes_text(bytes), plan.leader_skew_before, plan.leader_skew_after, plan.replica_skew_before,
      plan.replica_skew_after);
}

template <class Item, class Urgency, class Text>
void add_most_urgent(OutlookLines& lines, const std::string& label, std::vector<Item> items, std::size_t count, Urgency urgency,
                     Text text) {
  stable_sort_by(items, urgency);
  for (std::size_t i = 0; i < std::min(count, items.size()); ++i) lines.emplace_back(label, text(items[i]));
}

Json anomaly_json(const doctor::Anomaly& one) {
  return Json::object({{"signal", one.signal},
                       {"subject", one.subject},
                       {"baseline", baseline_name(one.baseline)},
                       {"value", one.value},
                       {"expected", one.expected},
                       {"low", one.low},
                       {"high", one.high},
                       {"deviations", one.deviations}});
}

Json lag_forecast_json(const doctor::LagForecast& one) {
  return Json::object({{"group", one.group},
                       {"trend", lag_trend_name(one.trend)},
                       {"records", one.lag},
                       {"change_per_second", one.change_per_second},
                       {"seconds_to_zero", real_or_null(one.seconds_to_zero)}});
}

Json disk_forecast_json(const doctor::ClusterInfo& cluster, const doctor::DiskForecast& one) {
  return Json::object({{"broker", doctor::real_node_id(cluster, NodeId{one.broker}) ? Json{one.broker} : Json{}},
                       {"instance", cluster.nodes.at(NodeId{one.broker}).instance},
                       {"directory", one.directory},
                       {"free_bytes", one.free_bytes},
                       {"total_bytes", one.total_bytes},
                       {"growth_bytes_per_second", one.growth_per_second},
                       {"uses_retention", one.uses_retention},
                       {"seconds_to_full", real_or_null(one.seconds_to_full)},
                       {"final_used_bytes", real_or_null(one.final_used_bytes)}});
}

Json network_forecast_json(const doctor::ClusterInfo& cluster, const doctor::NetworkForecast& one) {
  return Json::object({{"broker", doctor::real_node_id(cluster, NodeId{one.broker}) ? Json{one.broker} : Json{}},
                       {"instance", cluster.nodes.at(NodeId{one.broker}).instance},
                       {"direction", one.direction},
                       {"peak_bytes_per_second", one.peak_per_second},
                       {"capacity_bytes_per_second", real_or_null(one.capacity_per_second)},
                       {"peak_growth_per_day", real_or_null(one.growth_per_day)},
                       {"seconds_to_full", real_or_null(one.seconds_to_full)}});
}

Json rebalance_plan_json(const doctor::RebalancePlan& plan) {
  if (!plan.withheld.empty()) return Json::object({{"withheld", plan.withheld}, {"moves", Json::array()}});
  const auto move_json = [](const doctor::PlannedMove& one) {
    return Json::object({{"topic", one.topic},
                         {"partition", one.partition},
                         {"from", Json::array(one.from)},
                         {"to", Json::array(one.to)},
                         {"leader_only", one.leader_only},
                         {"bytes", one.bytes}});
  };
  return Json::object({{"withheld", Json{}},
                       {"moves", Json::array(plan.moves, move_json)},
                       {"elections", plan.elections},
                       {"leader_skew_before", plan.leader_skew_before},
                       {"leader_skew_after", plan.leader_skew_after},
                       {"replica_skew_before", plan.replica_skew_before},
                       {"replica_skew_after", plan.replica_skew_after}});
}

}  // namespace

OutlookLines outlook_lines(const doctor::Report& report, bool verbose) {
  using doctor::no_limit;
  const doctor::Outlook& outlook = report.outlook;
  OutlookLines lines;
  const std::size_t few = verbose ? SIZE_MAX : 5;
  const std::size_t one = verbose ? SIZE_MAX : 1;
  if (outlook.baseline != doctor::BaselineKind::none && outlook.anomalies.empty()) {
    lines.emplace_back("anomaly", fmt::format("none against the {} baseline", baseline_name(outlook.baseline)));
  }
  for (std::size_t i = 0; i < std::min(few, outlook.anomalies.size()); ++i) {
    lines.emplace_back("anomaly", doctor::anomaly_text(outlook.anomalies[i]));
  }
  std::vector<doctor::LagForecast> behind = outlook.lag;
  std::erase_if(behind, [](const doctor::LagForecast& lag) { return lag.trend == doctor::LagTrend::caught_up; });
  for (const doctor::BlindSpot& spot : report.blind_spots) {
    if (doctor::hides_lag(spot)) lines.emplace_back("lag", fmt::format("no forecast for the {}: {}", spot.what, spot.why));
  }
  if (behind.empty() && !outlook.lag.empty()) {
    const bool is_complete = std::ranges::none_of(report.blind_spots, doctor::hides_lag);
    lines.emplace_back("lag", is_complete ? "every group has caught up" : "no backlog where offsets are current");
  }
  add_most_urgent(lines, "lag", std::move(behind), few, [](const auto& lag) { return -lag.lag; }, lag_forecast_text);
  const auto disk_urgency = [](const doctor::DiskForecast& disk) {
    return std::pair{disk.seconds_to_full.value_or(no_limit), disk.total_bytes - disk.final_used_bytes.value_or(0)};
  };
  add_most_urgent(lines, "disk", outlook.disks, one, disk_urgency,
                  [&report](const auto& item) { return doctor::disk_forecast_text(report.cluster, item); });
  const auto link_urgency = [](const doctor::NetworkForecast& link) {
    return std::pair{link.seconds_to_full.value_or(no_limit), -link.peak_per_second / link.capacity_per_second.value_or(1)};
  };
  add_most_urgent(lines, "network", outlook.network, one, link_urgency,
                  [&report](const auto& item) { return doctor::network_forecast_text(report.cluster, item); });
  lines.emplace_back("plan", rebalance_plan_text(outlook.plan));
  for (const std::string& note : outlook.notes) lines.emplace_back("note", note);
  return lines;
}

Json outlook_json(const doctor::Report& report) {
  const doctor::Outlook& outlook = report.outlook;
  return Json::object(
      {{"baseline", baseline_name(outlook.baseline)},
       {"history_seconds", outlook.history_seconds},
       {"anomalies", Json::array(outlook.anomalies, anomaly_json)},
       {"lag", Json::array(outlook.lag, lag_forecast_json)},
       {"disks", Json::array(outlook.disks, [&report](const auto& one) { return disk_forecast_json(report.cluster, one); })},
       {"network",
        Json::array(outlook.network, [&report](const auto& one) { return network_forecast_json(report.cluster, one); })},
       {"plan", rebalance_plan_json(outlook.plan)},
       {"notes", Json::array(outlook.notes)}});
}

std::string journal_time_text(doctor::TimeMs time_ms) {
  const std::time_t seconds = time_ms / 1'000;
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}Z", utc.tm_year + 1900, utc.tm_mon + 1, utc.tm_mday, utc.tm_hour,
                     utc.tm_min, utc.tm_sec);
}

std::string journal_entry_text(const doctor::JournalEntry& entry) {
  std::string text = fmt::format("{}  {:<18}  {}", journal_time_text(entry.time_ms), entry.kind, entry.subject);
  if (!entry.name.empty()) text += " " + entry.name;
  if (entry.kind.ends_with("-changed")) {
    text += fmt::format(": {} -> {}", entry.before, entry.after);
  } else if (entry.kind == "incident-started") {
    text += ": " + entry.after;
  }
  return printable(text) + "\n";
}

Json journal_entry_json(const doctor::JournalEntry& entry) {
  return Json::object({{"time_ms", entry.time_ms},
                       {"kind", entry.kind},
                       {"subject", entry.subject},
                       {"name", entry.name},
                       {"old", entry.before},
                       {"new", entry.after}});
}

}  // namespace squall::reports
