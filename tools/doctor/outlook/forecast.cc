#include "tools/doctor/outlook/forecast.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "tools/doctor/outlook/baseline.h"

namespace squall::doctor {
namespace {

// Consumers commit every 5 s by default, so a healthy group lags by up to that much traffic.
constexpr double commit_delay_seconds = 6;
constexpr double forecast_horizon_seconds = 5 * 365 * day_seconds;

// The recent samples. After a peak, only those since the peak describe the recovery.
std::span<const TimedValue> lag_trend_window(const LagHistory& partition, double noise) {
  const std::span<const TimedValue> all{partition.lag};
  const auto window = points_between(all, all.back().time - lag_window_seconds, all.back().time);
  if (window.size() < 2) return all.last(std::min<std::size_t>(2, all.size()));
  const auto peak = std::ranges::max_element(window, {}, &TimedValue::value);
  const bool recovers = peak->value - all.back().value > noise && all.back().time - peak->time > commit_delay_seconds;
  return recovers ? std::span{peak, window.end()} : window;
}

LagForecast forecast_partition_lag(const LagHistory& partition) {
  LagForecast forecast;
  forecast.lag = partition.lag.back().value;
  const double noise = lag_between_commits(partition.produced_per_second);
  // Records are whole: even on a quiet partition, one may wait for the next commit in addition to a transaction marker.
  if (forecast.lag <= (partition.commits ? std::ceil(noise) : noise)) {
    forecast.trend = LagTrend::caught_up;
    forecast.seconds_to_zero = 0;
    return forecast;
  }
  const auto window = lag_trend_window(partition, noise);
  const double seconds = window.back().time - window.front().time;
  if (seconds <= commit_delay_seconds) return forecast;
  const double slope = robust_slope(window);
  forecast.change_per_second = slope;
  if (!partition.commits) {
    forecast.trend = LagTrend::stalled;
  } else if (std::abs(slope) * seconds <= noise || (slope > 0 && partition.is_one_burst)) {
    // The timing of commits alone can explain this change.
    forecast.trend = seconds >= 10 * commit_delay_seconds ? LagTrend::steady : LagTrend::unknown;
  } else if (slope > 0) {
    forecast.trend = LagTrend::growing;
  } else {
    forecast.trend = LagTrend::draining;
    forecast.seconds_to_zero = forecast.lag / -slope;
  }
  return forecast;
}

std::ptrdiff_t lag_trend_rank(LagTrend trend) {
  using enum LagTrend;
  constexpr std::array order{caught_up, draining, unknown, steady, growing, stalled};
  return std::ranges::find(order, trend) - order.begin();
}

// Retention deletes whole segments, so a log exceeds its limit by up to one segment.
double retained_bytes_max(const ReplicaGrowth& replica) {
  const Retention& retention = replica.retention;
  const double segment = std::min(retention.segment_bytes, replica.written_per_second * retention.segment_seconds);
  return std::min(retention.bytes, replica.written_per_second * retention.seconds) + segment;
}

}  // namespace

// A transaction marker at the end of a log is never committed, so it counts as one record of lag.
double lag_between_commits(double produced_per_second) { return 1 + produced_per_second * commit_delay_seconds; }

LagForecast forecast_lag(std::span<const LagHistory> partitions) {
  LagForecast group;
  group.trend = LagTrend::caught_up;
  double seconds = 0;
  for (const LagHistory& partition : partitions) {
    const LagForecast one = forecast_partition_lag(partition);
    group.lag += one.lag;
    group.change_per_second += one.change_per_second;
    if (lag_trend_rank(one.trend) > lag_trend_rank(group.trend)) group.trend = one.trend;
    seconds = std::max(seconds, one.seconds_to_zero.value_or(no_limit));
  }
  if (seconds < no_limit) group.seconds_to_zero = seconds;
  return group;
}

void forecast_disk(DiskForecast& disk, std::span<const ReplicaGrowth> replicas) {
  std::vector<std::pair<double, double>> stops;  // when a replica stops growing, and its rate until then
  double rate = 0;
  for (const ReplicaGrowth& replica : replicas) {
    if (replica.written_per_second <= 0) continue;
    const double room = retained_bytes_max(replica) - replica.bytes;
    if (room <= 0) continue;
    stops.emplace_back(room / replica.written_per_second, replica.written_per_second);
    rate += replica.written_per_second;
  }
  std::ranges::sort(stops);
  disk.growth_per_second = rate;
  if (disk.free_bytes <= 0) {
    disk.seconds_to_full = 0;
    return;
  }
  double now = 0;
  double free = disk.free_bytes;
  for (const auto& [stop, share] : stops) {
    rate = std::max(rate, share);  // rounding must not take it to zero
    if (const double full = now + free / rate; full <= stop) {
      if (full <= forecast_horizon_seconds) disk.seconds_to_full = full;
      return;
    }
    free -= rate * (stop - now);
    now = stop;
    rate -= share;
  }
  disk.final_used_bytes = disk.total_bytes - free;
}

void forecast_network(NetworkForecast& link, std::span<const TimedValue> traffic) {
  const double now = traffic.back().time;
  std::vector<std::optional<double>> peaks;  // by days before now
  for (int back = 0; back * day_seconds < history_seconds_max; ++back) {
    const auto day = points_between(traffic, now - (back + 1) * day_seconds, now - back * day_seconds);
    // A partly observed day may lack its peak.
    const bool usable = !day.empty() && (back == 0 || day.back().time - day.front().time >= 0.8 * day_seconds);
    peaks.push_back(usable ? std::optional{std::ranges::max(values_in(day))} : std::nullopt);
  }
  std::vector<double> growth;
  for (std::size_t back = 0; back < peaks.size(); ++back) {
    if (!peaks[back]) continue;
    if (back < 7) link.peak_per_second = std::max(link.peak_per_second, *peaks[back]);
    if (back + 7 < peaks.size() && peaks[back + 7]) growth.push_back((*peaks[back] - *peaks[back + 7]) / 7);
  }
  if (growth.size() >= 6) link.growth_per_day = robust_median(std::move(growth));
  if (!link.capacity_per_second) return;
  const double room = *link.capacity_per_second - link.peak_per_second;
  if (room <= 0) {
    link.seconds_to_full = 0;
  } else if (link.growth_per_day.value_or(0) * forecast_horizon_seconds >= room * day_seconds) {
    link.seconds_to_full = room / *link.growth_per_day * day_seconds;
  }
}

}  // namespace squall::doctor
