#include "tools/squall/calibrate/profile_fit.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <vector>

#include "sim/scenario/language/profile_file.h"
#include "sim/targets/sim/hardware.h"
#include "sim/world/prices.h"
#include "tools/squall/compare/client_grid.h"
#include "tools/squall/compare/compare_setup.h"
#include "tools/squall/compare/compare_timeouts.h"

namespace squall::tools {
namespace {

// Returns one time per measurement, given one value per cost. All are in seconds.
using CostModel = std::function<std::expected<std::vector<double>, std::string>(const std::vector<double>& costs)>;

struct CostFitProblem {
  std::vector<double> measured;
  std::vector<double> start;  // per cost
  std::vector<double> steps;  // per cost: an increase that clearly changes the times
  CostModel model;
};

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

// Finds the costs at which a model's times are closest to measured ones.
//
// This is Gauss-Newton on relative errors, with costs that cannot be negative. Simulated times rise with costs in stairs
// (retry back-off, heartbeats), so slopes come from large steps, and the best point that was evaluated wins.
// Fails only if the model fails at the start.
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

using reports::ClientTimes;
using runtime::Cost;
using scenarios::ClusterSpec;

constexpr double fitted_cost_max_s = 60;

bool is_used_in_fit(const Measurements& measurements, const ClientTimes& row) {
  return row.fault == fitted_fault && std::ranges::count(measurements.held_out, row.partitions) == 0;
}

std::expected<Grid, std::string> grid_of_rows(const Measurements& measurements, std::span<const ClientTimes> rows) {
  Grid grid{.points = {}, .seeds = {1, 3}};
  CompareArguments arguments;
  arguments.targets = {std::string{reports::simulator_label}};
  arguments.warm_up = measurements.warm_up;
  arguments.timeouts = measurements.timeouts;
  for (const ClientTimes& row : rows) {
    arguments.planes = {row.plane};
    arguments.faults = {row.fault};
    arguments.brokers = {row.brokers};
    arguments.partitions = {std::to_string(row.partitions)};
    auto one = grid_of(arguments);
    if (!one) return one;
    grid.points.push_back(one->points.front());
  }
  for (const ClientTimes& row : measurements.times)
    grid.seeds.last = std::max<std::uint64_t>(grid.seeds.last, row.outage_s.size());
  // A timeout may be for a mode whose runs all failed.
  std::erase_if(arguments.timeouts, [&](const std::string& timeout) {
    Timeouts parsed;
    return parse_timeout(timeout, parsed) && std::ranges::all_of(grid.points, [&](const scenarios::GridPoint& point) {
             const auto used = effective_timeouts(point, grid.seeds.first);
             return used && !used->contains(parsed.begin()->first);
           });
  });
  if (auto setup = set_up_comparison(arguments, grid.seeds, grid.points); !setup) return std::unexpected(setup.error());
  return grid;
}

// One row per point of the grid.
std::expected<std::vector<ClientTimes>, std::string> simulate_with(Grid grid, const ClusterSpec& profile, std::size_t jobs) {
  for (scenarios::GridPoint& point : grid.points) point.hardware = scenarios::profile_text(profile);
  auto result = simulate_client_grid(grid, jobs);
  if (!result) return std::unexpected(result.error());
  if (result->failures.empty()) return std::move(result->times);
  const auto& [run, why] = *result->failures.begin();
  return std::unexpected(fmt::format("the simulation of {} failed: {}", run, why));
}

std::vector<double> medians_of(std::span<const ClientTimes> rows) {
  std::vector<double> medians;
  for (const ClientTimes& row : rows) {
    for (const reports::ClientMeasure& measure : reports::client_measures) medians.push_back(median_seconds(row, measure));
  }
  return medians;
}

Duration cost_in(const ClusterSpec& profile, Cost cost) {
  return sim::price_of(scenarios::hardware_of(profile), sim::price_at(cost));
}

ClusterSpec with_costs(ClusterSpec profile, std::span<const Cost> costs, const std::vector<double>& seconds) {
  for (std::size_t index = 0; index < costs.size(); ++index) {
    const std::string name{sim::all_prices()[sim::price_at(costs[index])].name};
    std::erase_if(profile.costs, [&](const auto& entry) { return entry.first == name; });
    // Digits below 100 ns would be noise.
    const std::int64_t nanoseconds = 100 * std::llround(std::min(seconds[index], fitted_cost_max_s) * 1e7);
    profile.costs.emplace_back(name, scenarios::Value::fixed(nanoseconds, scenarios::Unit::duration));
  }
  return profile;
}

// The others are proportional to the partitions, like `replica_role`, and cannot be told apart from it.
std::vector<Cost> costs_shown_by(std::span<const ClientTimes> rows) {
  std::vector<Cost> costs{Cost::role_update, Cost::replica_role};
  if (std::ranges::find(rows, "zookeeper", &ClientTimes::plane) != rows.end()) costs.push_back(Cost::znode_answer);
  return costs;
}

CostFitProblem fit_problem_of(std::span<const ClientTimes> rows, const ClusterSpec& base, std::span<const Cost> costs) {
  CostFitProblem problem;
  problem.measured = medians_of(rows);
  const double step = std::max(0.05, std::ranges::max(problem.measured) / 4);
  const auto partitions = static_cast<double>(std::ranges::max_element(rows, {}, &ClientTimes::partitions)->partitions);
  for (const Cost cost : costs) {
    problem.start.push_back(std::chrono::duration<double>{cost_in(base, cost)}.count());
    problem.steps.push_back(cost == Cost::role_update ? step : step / partitions);
  }
  return problem;
}

std::expected<std::vector<reports::FitRow>, std::string> compare_with_fit(const Measurements& measurements, const Grid& grid,
                                                                          const ClusterSpec& base, const ClusterSpec& fitted,
                                                                          std::size_t jobs) {
  const auto before = simulate_with(grid, base, jobs);
  if (!before) return std::unexpected(before.error());
  const auto after = simulate_with(grid, fitted, jobs);
  if (!after) return std::unexpected(after.error());
  std::vector<reports::FitRow> rows;
  for (std::size_t index = 0; index < measurements.times.size(); ++index) {
    const ClientTimes& real = measurements.times[index];
    rows.push_back(
        {.real = real, .before = (*before)[index], .after = (*after)[index], .in_fit = is_used_in_fit(measurements, real)});
  }
  return rows;
}

}  // namespace

std::expected<FittedProfile, std::string> fit_profile(const Measurements& measurements, const ClusterSpec& base,
                                                      std::size_t jobs) {
  std::vector<ClientTimes> rows = measurements.times;
  std::erase_if(rows, [&](const ClientTimes& row) { return !is_used_in_fit(measurements, row); });
  if (std::ranges::all_of(rows, [&](const ClientTimes& row) { return row.partitions == rows.front().partitions; })) {
    return std::unexpected(fmt::format("the fit needs measurements of {} at two or more partition counts", fitted_fault));
  }
  const auto all = grid_of_rows(measurements, measurements.times);
  if (!all) return std::unexpected(all.error());
  const auto grid = grid_of_rows(measurements, rows);
  if (!grid) return std::unexpected(grid.error());

  ClusterSpec shared = base;
  shared.shared_cores = measurements.cores;
  const std::vector<Cost> costs = costs_shown_by(rows);
  CostFitProblem problem = fit_problem_of(rows, base, costs);
  problem.model = [&](const std::vector<double>& seconds) -> std::expected<std::vector<double>, std::string> {
    const auto simulated = simulate_with(*grid, with_costs(shared, costs, seconds), jobs);
    if (!simulated) return std::unexpected(simulated.error());
    return medians_of(*simulated);
  };
  const auto seconds = fit_costs(problem);
  if (!seconds) return std::unexpected(seconds.error());

  FittedProfile fitted{.profile = with_costs(shared, costs, *seconds), .report = {}};
  auto compared = compare_with_fit(measurements, *all, base, fitted.profile, jobs);
  if (!compared) return std::unexpected(compared.error());
  fitted.report.target = measurements.target;
  fitted.report.hardware = base.hardware;
  fitted.report.shared_cores = measurements.cores;
  fitted.report.rows = std::move(*compared);
  for (const Cost cost : costs) {
    fitted.report.costs.push_back({.name = sim::all_prices()[sim::price_at(cost)].name,
                                   .fitted = cost_in(fitted.profile, cost),
                                   .before = cost_in(base, cost)});
  }
  return fitted;
}

}  // namespace squall::tools
