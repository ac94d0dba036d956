#include "tools/doctor/model/report.h"

#include <algorithm>
#include <array>
#include <utility>

namespace squall::doctor {

Status Report::status() const {
  if (std::ranges::count(findings, Severity::critical, &Finding::severity) > 0) return Status::critical;
  if (!findings.empty()) return Status::warning;
  return is_partial() ? Status::partial : Status::healthy;
}

std::optional<double> health_score(const std::vector<HealthComponent>& components) {
  double worst = 100;
  double sum = 0;
  double count = 0;
  for (const HealthComponent& component : components) {
    if (!component.score) continue;
    worst = std::min(worst, *component.score);
    sum += *component.score;
    ++count;
  }
  return count > 0 ? std::optional{(2 * worst + sum / count) / 3} : std::nullopt;
}

std::string_view name_of(Severity severity) { return severity == Severity::critical ? "critical" : "warning"; }

std::string_view name_of(Status status) {
  constexpr std::array<std::string_view, 4> names{"healthy", "partial", "warning", "critical"};
  return names.at(std::to_underlying(status));
}

}  // namespace squall::doctor
