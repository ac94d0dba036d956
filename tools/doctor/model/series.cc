#include "tools/doctor/model/series.h"

#include <algorithm>
#include <cmath>
#include <span>

#include "core/base/assert.h"

namespace squall::doctor {
namespace {

constexpr std::uint64_t run_end_ms_max = (std::uint64_t{1} << 47) - 1;
constexpr std::uint64_t run_count_max = (std::uint64_t{1} << 17) - 1;

}  // namespace

std::string_view Series::label(std::string_view name) const {
  for (const StoredLabel& one : labels_) {
    if (*one.name == name) return *one.value;
  }
  return {};
}

bool Series::append(TimeMs time_ms, double value) {
  if (!std::isfinite(value) || time_ms < 0 || static_cast<std::uint64_t>(time_ms) > run_end_ms_max) return false;
  if (!runs_.empty() && time_ms <= last().time_ms) return false;
  const auto end_ms = static_cast<std::uint64_t>(time_ms);
  ++size_;
  if (runs_.size() >= 2) {
    Run& run = runs_.back();
    const Run& before = runs_[runs_.size() - 2];
    if (run.value == value && before.value == value && run.count < run_count_max) {
      const std::uint64_t count = run.count;
      const auto step = static_cast<TimeMs>((std::uint64_t{run.end_ms} - before.end_ms) / count);
      if (std::abs(time_ms - last().time_ms - step) * 4 <= step) {
        run.end_ms = end_ms & run_end_ms_max;
        run.count = (count + 1) & run_count_max;
        return true;
      }
    }
  }
  // Doubling would waste up to half of the memory of a large cluster's samples.
  if (runs_.size() == runs_.capacity()) runs_.reserve(runs_.size() + runs_.size() / 4 + 2);
  runs_.push_back({.end_ms = end_ms & run_end_ms_max, .count = 1, .value = value});
  return true;
}

Sample Series::first() const {
  SQUALL_ASSERT(!runs_.empty(), "the series has a sample");
  return {static_cast<TimeMs>(runs_.front().end_ms), runs_.front().value};
}

Sample Series::last() const {
  SQUALL_ASSERT(!runs_.empty(), "the series has a sample");
  return {static_cast<TimeMs>(runs_.back().end_ms), runs_.back().value};
}

bool Series::is_constant() const {
  return std::ranges::all_of(runs_, [this](const Run& run) { return run.value == runs_.front().value; });
}

std::size_t Series::runs_before(TimeMs time_ms) const {
  const auto ends_earlier = [time_ms](const Run& run) { return static_cast<TimeMs>(run.end_ms) < time_ms; };
  return static_cast<std::size_t>(std::ranges::partition_point(runs_, ends_earlier) - runs_.begin());
}

std::vector<Sample> Series::samples() const { return samples({0, static_cast<TimeMs>(run_end_ms_max)}); }

std::vector<Sample> Series::samples(Window window) const {
  std::vector<Sample> all;
  if (!empty() && window.from_ms <= first().time_ms && window.to_ms >= last().time_ms) all.reserve(size_);
  const std::size_t skipped = runs_before(window.from_ms);
  TimeMs start_ms = skipped == 0 ? 0 : static_cast<TimeMs>(runs_[skipped - 1].end_ms);
  for (const Run& run : std::span{runs_}.subspan(skipped)) {
    const auto end_ms = static_cast<TimeMs>(run.end_ms);
    const auto count = static_cast<TimeMs>(run.count);
    const TimeMs length_ms = end_ms - start_ms;
    const TimeMs too_early = (std::max(window.from_ms, start_ms) - start_ms) / (length_ms / count + 1);
    for (TimeMs i = std::max<TimeMs>(too_early, 1); i <= count; ++i) {
      const TimeMs time_ms = start_ms + length_ms / count * i + length_ms % count * i / count;
      if (time_ms > window.to_ms) return all;
      if (time_ms >= window.from_ms) all.push_back({time_ms, run.value});
    }
    start_ms = end_ms;
  }
  return all;
}

std::optional<double> Series::at(TimeMs time_ms) const {
  const auto after =
      std::ranges::partition_point(runs_, [time_ms](const Run& run) { return static_cast<TimeMs>(run.end_ms) <= time_ms; });
  if (after == runs_.begin()) return std::nullopt;
  return std::prev(after)->value;
}

std::optional<double> Series::mean(Window window) const {
  const std::vector<Sample> all = samples(window);
  if (all.empty()) return std::nullopt;
  double sum = 0;
  for (const Sample& sample : all) sum += sample.value;
  return sum / static_cast<double>(all.size());
}

std::optional<double> Series::max(Window window) const {
  const std::vector<Sample> all = samples(window);
  if (all.empty()) return std::nullopt;
  return std::ranges::max(all, {}, &Sample::value).value;
}

std::optional<double> Series::increase(Window window) const {
  std::optional<double> sum;
  for (std::size_t i = std::max<std::size_t>(runs_before(window.from_ms), 1); i < runs_.size(); ++i) {
    const auto from_ms = static_cast<TimeMs>(runs_[i - 1].end_ms);
    const auto to_ms = static_cast<TimeMs>(runs_[i].end_ms);
    if (from_ms >= window.to_ms) break;
    const TimeMs overlap_ms = std::min(to_ms, window.to_ms) - std::max(from_ms, window.from_ms);
    if (overlap_ms <= 0) continue;
    const double before = runs_[i - 1].value;
    const double growth = runs_[i].value >= before ? runs_[i].value - before : std::max(runs_[i].value, 0.0);
    sum = sum.value_or(0) + growth * (static_cast<double>(overlap_ms) / static_cast<double>(to_ms - from_ms));
  }
  return sum;
}

std::optional<double> Series::rate(Window window) const {
  const std::optional<double> growth = increase(window);
  if (!growth) return std::nullopt;
  return *growth / Window{std::max(window.from_ms, first().time_ms), std::min(window.to_ms, last().time_ms)}.seconds();
}

std::size_t Series::resets() const {
  std::size_t count = 0;
  for (std::size_t i = 1; i < runs_.size(); ++i) count += runs_[i].value < runs_[i - 1].value ? 1U : 0U;
  return count;
}

}  // namespace squall::doctor
