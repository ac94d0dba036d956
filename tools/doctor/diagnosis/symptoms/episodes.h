// Stretches of time in which a condition held.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tools/doctor/diagnosis/rules.h"

namespace squall::doctor {

// Returns the runs of points at or above `limit`. Unknown points neither start nor end a run.
[[nodiscard]] std::vector<Points> episodes_of(const Signal& signal, double limit);
// Returns 1 where the value passes the test, 0 where it does not, and unknown where it is unknown.
[[nodiscard]] Signal points_where(Signal signal, const std::function<bool(double)>& test);
// Whether the episode has lasted `seconds`, or all of the recent part of a short window.
[[nodiscard]] bool lasts_for(const Timeline& time, Points episode, double seconds);
[[nodiscard]] inline bool episodes_overlap(Points a, Points b) { return a.begin < b.end && b.begin < a.end; }
// Adds one point at each end, where there is one.
[[nodiscard]] Points widened(const Timeline& time, Points episode);
// Returns "for the last 90 s", or "for 90 s until 5 min ago".
[[nodiscard]] std::string episode_text(const Timeline& time, Points episode);
// Sets the finding's start and end. Unless the episode lasts to the end of the window, it is only a warning.
[[nodiscard]] Candidate symptom_during(const Timeline& time, Points episode, Finding finding);
// The points of a finding, from its start and end.
[[nodiscard]] Points episode_of(const Timeline& time, const Finding& finding);

}  // namespace squall::doctor
