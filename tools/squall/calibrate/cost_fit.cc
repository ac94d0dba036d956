#include "tools/squall/calibrate/cost_fit.h"

#include <algorithm>
#include <cmath>
#include <optional>

namespace squall::tools {
namespace {

constexpr int fit_rounds = 4;
constexpr int fit_sweeps = 1'000;
constexpr double fit_error_enough = 0.02;
// Shorter times are mostly noise, so errors are relative to at least this.
constexpr double fit_scale_min_s = 0.05;

struct FitPoint {
  std::vector<double> costs;
  std::vector<double> errors;  // relative, per measurement

  [[nodiscard]] double rms_error() const {
    double sum = 0;
    for (const double error : errors) sum += error * error;
    return std::sqrt(sum / static_cast<double>(std::max<std::size_t>(errors.size(), 1)));
  }
};

class CostSearch {
 public:
  explicit CostSearch(const CostFitProblem& problem) : problem_{&problem} {}

  std::expected<FitPoint, std::string> evaluate(const std::vector<double>& costs) {
    const auto times = problem_->model(costs);
    if (!times) return std::unexpected(times.error());
    FitPoint point{.costs = costs, .errors = {}};
    for (std::size_t row = 0; row < times->size(); ++row) {
      const double measured = problem_->measured[row];
      point.errors.push_back(((*times)[row] - measured) / std::max(measured, fit_scale_min_s));
    }
    if (best_.costs.empty() || point.rms_error() < best_.rms_error()) best_ = point;
    return point;
  }

  // The slope of each error, by cost. It is zero where the model fails.
  std::vector<std::vector<double>> slopes_at(const FitPoint& point) {
    std::vector<std::vector<double>> slopes;
    for (std::size_t cost = 0; cost < point.costs.size(); ++cost) {
      std::vector<double> costs = point.costs;
      const double step = std::max(problem_->steps[cost], costs[cost] / 2);
      costs[cost] += step;
      std::vector<double>& column = slopes.emplace_back(point.errors.size());
      const auto moved = evaluate(costs);
      for (std::size_t row = 0; moved && row < column.size(); ++row)
        column[row] = (moved->errors[row] - point.errors[row]) / step;
    }
    return slopes;
  }

  [[nodiscard]] const FitPoint& best() const { return best_; }

 private:
  const CostFitProblem* problem_;
  FitPoint best_;
};

// Non-negative least squares on the linear model, by coordinate descent.
std::vector<double> solve_linear_fit(FitPoint point, const std::vector<std::vector<double>>& slopes) {
  for (int sweep = 0; sweep < fit_sweeps; ++sweep) {
    for (std::size_t cost = 0; cost < slopes.size(); ++cost) {
      double gradient = 0;
      double curvature = 0;
      for (std::size_t row = 0; row < point.errors.size(); ++row) {
        gradient += slopes[cost][row] * point.errors[row];
        curvature += slopes[cost][row] * slopes[cost][row];
      }
      if (curvature <= 0) continue;
      const double change = std::max(-gradient / curvature, -point.costs[cost]);
      point.costs[cost] += change;
      for (std::size_t row = 0; row < point.errors.size(); ++row) point.errors[row] += change * slopes[cost][row];
    }
  }
  return point.costs;
}

}  // namespace

std::expected<std::vector<double>, std::string> fit_costs(const CostFitProblem& problem) {
  CostSearch search{problem};
  auto point = search.evaluate(problem.start);
  if (!point) return std::unexpected(point.error());
  for (int round = 0; round < fit_rounds && point && search.best().rms_error() > fit_error_enough; ++round) {
    const FitPoint from = *point;
    std::vector<double> costs = solve_linear_fit(from, search.slopes_at(from));
    point = search.evaluate(costs);
    if (point && point->rms_error() < from.rms_error()) continue;
    for (std::size_t cost = 0; cost < costs.size(); ++cost) costs[cost] = (costs[cost] + from.costs[cost]) / 2;
    point = search.evaluate(costs);
  }
  return search.best().costs;
}

}  // namespace squall::tools
