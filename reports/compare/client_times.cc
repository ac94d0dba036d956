#include "reports/compare/client_times.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <optional>

#include "core/base/plural.h"
#include "core/base/text.h"
#include "reports/compare/comparison.h"

namespace squall::reports {
namespace {

constexpr std::string_view client_times_legend =
    "First write: from the fault until a new leader acknowledges a write. Outage: the longest wait of any partition.\n"
    "Error: the simulator's median, relative to the target's.\n";

constexpr std::string_view free_computation_legend =
    "A -sim target runs the real servers in virtual time. It measures timeouts, round trips and disk syncs, which decide\n"
    "detection and election. Computation takes no virtual time, so it understates loading metadata, moving leaders and\n"
    "applying the changes: these grow with the partitions, and need the simulator's cost model. The table of phases\n"
    "is the simulator's. A -sim row has no error, because it is no reference for that model.\n";

std::string client_legend_for(std::span<const ClientTimes> rows) {
  return fmt::format("{}{}", client_times_legend,
                     std::ranges::any_of(rows, &ClientTimes::is_computation_free) ? free_computation_legend : "");
}

const ClientTimes* simulated_row_for(std::span<const ClientTimes> rows, const ClientTimes& row) {
  if (row.target == simulator_label || row.is_computation_free) return nullptr;
  const auto found = std::ranges::find_if(
      rows, [&](const ClientTimes& one) { return one.target == simulator_label && one.is_same_point(row); });
  return found == rows.end() ? nullptr : &*found;
}

// In the order in which the points first appear.
std::vector<std::vector<const ClientTimes*>> client_rows_by_point(std::span<const ClientTimes> rows) {
  std::vector<std::vector<const ClientTimes*>> groups;
  for (const ClientTimes& row : rows) {
    auto group = std::ranges::find_if(groups, [&](const auto& one) { return one.front()->is_same_point(row); });
    if (group == groups.end()) group = groups.emplace(groups.end());
    group->push_back(&row);
  }
  return groups;
}

std::string client_point_title(const ClientTimes& row) {
  return fmt::format("{}: {}, {} brokers, {} partitions, {}", row.fault, row.plane, row.brokers, row.partitions,
                     counted(static_cast<std::uint64_t>(row.topics), "topic"));
}

// The median, the maximum and the simulator's error.
std::array<std::string, 3> client_cells(std::span<const ClientTimes> rows, const ClientTimes& row,
                                        const ClientMeasure& measure) {
  const ClientTimes* simulated = simulated_row_for(rows, row);
  const double median = median_seconds(row, measure);
  return {show_failover_time(median), show_failover_time(std::ranges::max(row.*measure.seconds)),
          simulated == nullptr ? "" : show_simulator_error(median_seconds(*simulated, measure), median)};
}

Json client_seconds_json(double seconds) { return std::round(seconds * 1e6) / 1e6; }

}  // namespace

double median_seconds(const ClientTimes& times, const ClientMeasure& measure) {
  return compared_phase(measure.name, times.*measure.seconds).median_s;
}

std::string show_failover_time(double seconds) {
  if (seconds <= 0) return "-";
  return seconds < 1 ? fmt::format("{:.1f} ms", seconds * 1'000) : fmt::format("{:.2f} s", seconds);
}

std::string show_simulator_error(double simulated, double real) {
  if (simulated <= 0 || real <= 0) return "-";
  return fmt::format("{:+}%", std::lround(100 * (simulated / real - 1)));
}

std::string client_times_text(std::span<const ClientTimes> rows) {
  if (rows.empty()) return "";
  std::string text = fmt::format("As clients see it\n{}\n{:<22}{:>5}", client_legend_for(rows), "", "runs");
  for (const ClientMeasure& measure : client_measures) text += fmt::format("{:>14}{:>11}{:>8}", measure.name, "max", "error");
  text += '\n';
  for (const auto& group : client_rows_by_point(rows)) {
    text += client_point_title(*group.front()) + '\n';
    for (const ClientTimes* row : group) {
      text += fmt::format("  {:<20}{:>5}", printable(row->target), row->outage_s.size());
      for (const ClientMeasure& measure : client_measures) {
        const auto [median, max, error] = client_cells(rows, *row, measure);
        text += fmt::format("{:>14}{:>11}{:>8}", median, max, error);
      }
      text.erase(text.find_last_not_of(' ') + 1);
      text += '\n';
    }
  }
  return text + '\n';
}

std::string client_times_html(std::span<const ClientTimes> rows) {
  if (rows.empty()) return "";
  std::string html = fmt::format(R"(<h2>As clients see it</h2><p class="soft">{}</p><div class="card"><table id="targets">)"
                                 R"(<tr><th>Fault and cluster</th><th>Target</th><th class="number">Runs</th>)",
                                 client_legend_for(rows));
  for (const ClientMeasure& measure : client_measures) {
    html += fmt::format(R"(<th class="number">Median {}</th><th></th><th class="number">Max</th><th class="number">Error</th>)",
                        measure.name);
  }
  html += "</tr>\n";
  for (const auto& group : client_rows_by_point(rows)) {
    double longest = 1e-9;
    for (const ClientTimes* row : group) {
      for (const ClientMeasure& measure : client_measures) longest = std::max(longest, median_seconds(*row, measure));
    }
    for (const ClientTimes* row : group) {
      html += "<tr>";
      if (row == group.front()) html += fmt::format(R"(<td rowspan="{}">{}</td>)", group.size(), client_point_title(*row));
      html += fmt::format(R"(<td>{}</td><td class="number">{}</td>)", as_element_text(printable(row->target)),
                          row->outage_s.size());
      for (const ClientMeasure& measure : client_measures) {
        const auto [median, max, error] = client_cells(rows, *row, measure);
        html += fmt::format(R"(<td class="number">{}</td><td><span class="bar" style="width:{:.0f}px"></span></td>)"
                            R"(<td class="number">{}</td><td class="number">{}</td>)",
                            median, 90 * median_seconds(*row, measure) / longest, max, error);
      }
      html += "</tr>\n";
    }
  }
  return html + "</table></div>\n";
}

Json client_times_json(std::span<const ClientTimes> rows) {
  return Json::array(rows, [&](const ClientTimes& row) {
    Json json = Json::object({{"target", row.target},
                              {"plane", row.plane},
                              {"fault", row.fault},
                              {"brokers", row.brokers},
                              {"partitions", row.partitions},
                              {"topics", row.topics},
                              {"runs", row.outage_s.size()}});
    if (row.is_computation_free) json.add("includes_computation", false);
    const ClientTimes* simulated = simulated_row_for(rows, row);
    for (const ClientMeasure& measure : client_measures) {
      const double median = median_seconds(row, measure);
      Json one = Json::object({{"median_s", client_seconds_json(median)},
                               {"worst_s", client_seconds_json(std::ranges::max(row.*measure.seconds))},
                               {"runs_s", Json::array(row.*measure.seconds, client_seconds_json)}});
      if (simulated != nullptr && median > 0 && median_seconds(*simulated, measure) > 0) {
        one.add("simulator_error", client_seconds_json((median_seconds(*simulated, measure) / median) - 1));
      }
      json.add(measure.key, std::move(one));
    }
    return json;
  });
}

}  // namespace squall::reports
