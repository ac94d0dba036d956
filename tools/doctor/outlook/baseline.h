// Compares a signal with its values at the same time on earlier days and weeks.
#pragma once

#include <optional>
#include <span>

#include "tools/doctor/model/outlook.h"
#include "tools/doctor/outlook/robust.h"

namespace squall::doctor {

inline constexpr double day_seconds = 86'400;
inline constexpr double week_seconds = 7 * day_seconds;
inline constexpr double history_seconds_max = 5 * week_seconds + 2 * 3'600;
inline constexpr double history_step_seconds = 900;

struct AnomalyRule {
  double change_min = 0;  // a smaller distance from the usual range is noise, however idle the signal was
  bool drops_count = true;
};

struct BaselineResult {
  BaselineKind kind = BaselineKind::none;
  std::optional<Anomaly> anomaly{};  // without its signal and subject
};

// Judges `value`, the signal's level at `now`. A weekly baseline needs this time of the week twice in `history`, and a daily
// one needs this time of day three times.
[[nodiscard]] BaselineResult compare_with_baseline(std::span<const TimedValue> history, double now, double value,
                                                   const AnomalyRule& rule);

}  // namespace squall::doctor
