#include "tools/doctor/sources/failure_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

namespace squall::doctor {

void FailureLog::add_round(TimeMs time_ms, std::vector<SampleFailure> failures) {
  if (!rounds_.empty())
    std::erase_if(rounds_.back().failures, [](const SampleFailure& failure) { return failure.is_transient; });
  rounds_.push_back({time_ms, std::move(failures)});
}

void FailureLog::drop_before(TimeMs time_ms) {
  while (!rounds_.empty() && rounds_.front().time_ms < time_ms) rounds_.pop_front();
}

std::vector<BlindSpot> FailureLog::blind_spots() const {
  struct Summary {
    std::string_view why;
    std::set<const Round*> rounds;
    TimeMs last_ms = 0;
  };
  std::map<std::string_view, Summary> by_subject;
  for (const Round& round : rounds_) {
    for (const SampleFailure& failure : round.failures) {
      Summary& summary = by_subject[failure.spot.what];
      summary.why = failure.spot.why;
      summary.rounds.insert(&round);
      summary.last_ms = round.time_ms;
    }
  }
  std::vector<BlindSpot> spots;
  for (const auto& [what, summary] : by_subject) {
    std::string why{summary.why};
    if (summary.rounds.size() < rounds_.size())
      why += fmt::format(" (in {} of {} samples)", summary.rounds.size(), rounds_.size());
    const auto next = std::ranges::upper_bound(rounds_, summary.last_ms, {}, &Round::time_ms);
    spots.push_back({std::string{what}, std::move(why), next == rounds_.end() ? std::nullopt : std::optional{next->time_ms}});
  }
  return spots;
}

}  // namespace squall::doctor
