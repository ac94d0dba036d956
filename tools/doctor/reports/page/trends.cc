#include "tools/doctor/reports/page/trends.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "tools/doctor/model/node_names.h"

namespace squall::reports {
namespace {

using doctor::Series;
using doctor::TimeMs;
using Points = std::vector<std::optional<double>>;  // one per step of the grid
using Lines = std::map<std::string, Points>;

constexpr TimeMs trend_steps_max = 90;
constexpr std::size_t trend_lines_max = 6;  // the page has as many colours

struct TrendGrid {
  std::vector<TimeMs> times;  // the end of each step
  TimeMs step_ms = 1;
};

// A step is never shorter than the median time between two scrapes.
TrendGrid trend_grid(const doctor::SeriesSet& metrics) {
  const std::optional<doctor::Window> window = metrics.window();
  if (!window) return {};
  std::vector<TimeMs> gaps;
  for (const std::string_view name : {"up", "squall_broker_produced_bytes_total"}) {
    for (const Series* series : metrics.select(name)) {
      const std::vector<doctor::Sample> samples = series->samples();
      for (std::size_t i = 1; i < samples.size(); ++i) gaps.push_back(samples[i].time_ms - samples[i - 1].time_ms);
    }
  }
  if (gaps.empty()) return {};
  std::ranges::sort(gaps);
  TrendGrid grid{.times = {}, .step_ms = std::max(gaps[gaps.size() / 2], (window->to_ms - window->from_ms) / trend_steps_max)};
  for (TimeMs time = window->to_ms; time >= window->from_ms; time -= grid.step_ms) grid.times.push_back(time);
  std::ranges::reverse(grid.times);
  return grid;
}

// Half a step of slack allows for scrapes that are not evenly spaced.
Points gauge_points(const Series& series, const TrendGrid& grid) {
  const std::vector<doctor::Sample> samples = series.samples();
  Points points;
  std::size_t next = 0;
  for (const TimeMs time : grid.times) {
    while (next < samples.size() && samples[next].time_ms <= time) ++next;
    const bool is_fresh = next > 0 && time - samples[next - 1].time_ms < grid.step_ms + (grid.step_ms / 2);
    points.push_back(is_fresh ? std::optional{samples[next - 1].value} : std::nullopt);
  }
  return points;
}

Points rate_points(const Series& series, const TrendGrid& grid) {
  Points points = gauge_points(series, grid);
  for (std::size_t i = 0; i < points.size(); ++i) {
    if (points[i]) points[i] = series.rate({.from_ms = grid.times[i] - grid.step_ms, .to_ms = grid.times[i]});
  }
  return points;
}

// A missing point on one side leaves the other unchanged.
template <class Combine>
void merge_points(Points& into, const Points& from, Combine combine) {
  into.resize(from.size());
  for (std::size_t i = 0; i < from.size(); ++i) {
    const std::optional<double> before = into[i];
    if (const std::optional<double> added = from[i]) into[i] = before ? combine(*before, *added) : *added;
  }
}

class TrendReader {
 public:
  TrendReader(const doctor::Observation& observation, const TrendGrid& grid) : metrics_{observation.metrics}, grid_{grid} {
    for (const auto& [id, node] : observation.cluster.nodes) {
      node_names_[node.instance] =
          (node.is_broker ? "broker " : "controller ") + doctor::id_or_instance(observation.cluster, id);
    }
  }

  [[nodiscard]] Lines by_node(const std::string& metric, Points (*read)(const Series&, const TrendGrid&),
                              std::initializer_list<doctor::Label> labels = {},
                              const std::function<double(double, double)>& combine = std::plus{}) const {
    Lines lines;
    for (const Series* series : metrics_.select(metric, labels)) {
      const std::string instance{series->label("instance")};
      const auto name = node_names_.find(instance);
      merge_points(lines[name == node_names_.end() ? instance : name->second], read(*series, grid_), combine);
    }
    return lines;
  }

  [[nodiscard]] Lines mean_by_node(const std::string& histogram, std::initializer_list<doctor::Label> labels = {}) const {
    return ratio(by_node(histogram + "_sum", rate_points, labels), by_node(histogram + "_count", rate_points, labels));
  }

  [[nodiscard]] Lines utilisation() const {
    return ratio(by_node("squall_event_loop_busy_seconds_total", rate_points),
                 by_node("squall_event_loop_threads", gauge_points));
  }

  // A sum would hide one full disk among several.
  [[nodiscard]] Lines least_free_space() const {
    return by_node("squall_disk_free_bytes", gauge_points, {}, [](double a, double b) { return std::min(a, b); });
  }

  // Leaders and coordinators move, so a partition may have series from several nodes.
  [[nodiscard]] Lines lag_by_group() const {
    const auto newest = [](double a, double b) { return std::max(a, b); };
    std::map<std::pair<std::string_view, std::string_view>, Points> ends;
    for (const Series* series : metrics_.select("squall_partition_high_watermark")) {
      merge_points(ends[{series->label("topic"), series->label("partition")}], gauge_points(*series, grid_), newest);
    }
    std::map<std::tuple<std::string_view, std::string_view, std::string_view>, std::vector<const Series*>> commits;
    for (const Series* series : metrics_.select("squall_group_committed_offset")) {
      commits[{series->label("group"), series->label("topic"), series->label("partition")}].push_back(series);
    }
    Lines lines;
    for (const auto& [key, all] : commits) {
      const auto& [group, topic, partition] = key;
      const auto end = ends.find({topic, partition});
      if (end == ends.end()) continue;
      Points lag;
      for (const Series* series : all) merge_points(lag, gauge_points(*series, grid_), newest);
      for (std::size_t i = 0; i < lag.size(); ++i) {
        const std::optional<double> committed = lag[i];
        const std::optional<double> written = end->second[i];
        lag[i] = committed && written ? std::optional{std::max(0.0, *written - *committed)} : std::nullopt;
      }
      merge_points(lines[std::string{group}], lag, std::plus{});
    }
    return lines;
  }

 private:
  static Lines ratio(Lines dividends, Lines divisors) {
    for (auto& [name, points] : dividends) {
      Points& by = divisors[name];
      by.resize(points.size());
      for (std::size_t i = 0; i < points.size(); ++i) {
        const std::optional<double> dividend = points[i];
        const double divisor = by[i].value_or(0);
        points[i] = dividend && divisor > 0 ? std::optional{*dividend / divisor} : std::nullopt;
      }
    }
    return dividends;
  }

  const doctor::SeriesSet& metrics_;
  const TrendGrid& grid_;
  std::map<std::string, std::string> node_names_;  // by instance
};

enum class KeptLines : std::uint8_t { highest, lowest };

// Keeps the lines with the highest or lowest points, in the order of their names.
void add_trend(Json& charts, std::string_view title, std::string_view unit, bool by_node, const Lines& lines,
               KeptLines kept = KeptLines::highest) {
  std::vector<std::pair<double, std::string>> peaks;
  for (const auto& [name, points] : lines) {
    std::vector<double> ranks;
    for (const std::optional<double>& point : points) {
      if (point) ranks.push_back(kept == KeptLines::lowest ? *point : -*point);
    }
    if (!ranks.empty()) peaks.emplace_back(std::ranges::min(ranks), name);
  }
  if (peaks.empty()) return;
  const std::size_t total = peaks.size();
  std::ranges::sort(peaks);
  peaks.resize(std::min(total, trend_lines_max));
  std::ranges::sort(peaks, {}, &std::pair<double, std::string>::second);
  const auto line_json = [&lines](const auto& peak) {
    const auto point_json = [](const std::optional<double>& point) { return point ? Json{*point} : Json{}; };
    return Json::object({{"name", peak.second}, {"points", Json::array(lines.at(peak.second), point_json)}});
  };
  charts.push_back(Json::object({{"title", title},
                                 {"unit", unit},
                                 {"by_node", by_node},
                                 {"total", total},
                                 {"kept", kept == KeptLines::lowest ? "lowest" : "highest"},
                                 {"lines", Json::array(peaks, line_json)}}));
}

}  // namespace

Json trends_json(const doctor::Observation& observation) {
  const TrendGrid grid = trend_grid(observation.metrics);
  Json charts = Json::array();
  if (grid.times.size() > 2) {
    const TrendReader read{observation, grid};
    Lines produced = read.by_node("squall_broker_produced_bytes_total", rate_points);
    std::erase_if(produced, [](const auto& line) { return line.first.starts_with("controller "); });
    add_trend(charts, "Produced bytes", "bytes_per_second", true, produced);
    add_trend(charts, "Mean produce request time", "seconds", true,
              read.mean_by_node("squall_broker_request_seconds", {{"api", "Produce"}}));
    add_trend(charts, "Consumer lag (records)", "count", false, read.lag_by_group());
    add_trend(charts, "Under-replicated partitions, by leader", "count", true,
              read.by_node("squall_broker_under_replicated_partitions", gauge_points));
    add_trend(charts, "Mean disk operation time", "seconds", true, read.mean_by_node("squall_disk_operation_seconds"));
    add_trend(charts, "Free disk space, fullest directory", "bytes", true, read.least_free_space(), KeptLines::lowest);
    add_trend(charts, "Event loop utilisation", "ratio", true, read.utilisation());
  }
  return Json::object({{"times_ms", Json::array(grid.times)}, {"charts", std::move(charts)}});
}

}  // namespace squall::reports
