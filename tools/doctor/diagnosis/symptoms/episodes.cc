#include "tools/doctor/diagnosis/symptoms/episodes.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/doctor/model/units.h"

namespace squall::doctor {

std::vector<Points> episodes_of(const Signal& signal, double limit) {
  std::vector<Points> found;
  bool is_open = false;
  for (std::size_t i = 0; i < signal.values.size(); ++i) {
    if (!is_known(signal.values[i])) continue;
    if (signal.values[i] >= limit && !is_open) found.push_back({i, i});
    is_open = signal.values[i] >= limit;
    if (is_open) found.back().end = i + 1;
  }
  // Nodes are not scraped at the same moment, so the last point may be missing.
  if (is_open && found.back().size() > 1 && found.back().end + 1 == signal.values.size()) ++found.back().end;
  return found;
}

Signal points_where(Signal signal, const std::function<bool(double)>& test) {
  for (double& value : signal.values) {
    if (is_known(value)) value = test(value) ? 1 : 0;
  }
  return signal;
}

bool lasts_for(const Timeline& time, Points episode, double seconds) {
  constexpr double failover_seconds = 10;
  constexpr double scrape_jitter = 0.05;
  const double needed = std::min(seconds, std::max(failover_seconds, time.seconds(time.recent())));
  return time.seconds(episode) >= (1 - scrape_jitter) * needed;
}

Points widened(const Timeline& time, Points episode) {
  return {episode.begin > 0 ? episode.begin - 1 : 0, std::min(episode.end + 1, time.all().end)};
}

std::string episode_text(const Timeline& time, Points episode) {
  const std::string length = duration_text(time.seconds(episode));
  if (episode.end == time.all().end) return "for the last " + length;
  return fmt::format("for {} until {} ago", length, duration_text(time.seconds({episode.end, time.all().end})));
}

Candidate symptom_during(const Timeline& time, Points episode, Finding finding) {
  if (episode.begin > 1) finding.since_ms = time.time_of(episode.begin - 1);
  if (episode.end < time.all().end) {
    finding.until_ms = time.time_of(episode.end - 1);
    finding.severity = Severity::warning;
  }
  const double strength = time.seconds(episode) + (finding.until_ms ? 0 : time.window().seconds());
  return {.finding = std::move(finding), .strength = strength};
}

Points episode_of(const Timeline& time, const Finding& finding) {
  const std::size_t end = finding.until_ms ? time.point_of(*finding.until_ms) + 1 : time.all().end;
  return {std::min(finding.since_ms ? time.point_of(*finding.since_ms) + 1 : 0, end - 1), end};
}

}  // namespace squall::doctor
