// Finds the costs at which a model's times are closest to measured ones.
//
// This is Gauss-Newton on relative errors, with costs that cannot be negative. Simulated times rise with costs in stairs
// (retry back-off, heartbeats), so slopes come from large steps, and the best point that was evaluated wins.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <vector>

namespace squall::tools {

// Returns one time per measurement, given one value per cost. All are in seconds.
using CostModel = std::function<std::expected<std::vector<double>, std::string>(const std::vector<double>& costs)>;

struct CostFitProblem {
  std::vector<double> measured;
  std::vector<double> start;  // per cost
  std::vector<double> steps;  // per cost: an increase that clearly changes the times
  CostModel model;
};

// Fails only if the model fails at the start.
[[nodiscard]] std::expected<std::vector<double>, std::string> fit_costs(const CostFitProblem& problem);

}  // namespace squall::tools
