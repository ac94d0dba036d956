#include "reports/compare/fit_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>

#include "core/base/text.h"
#include "reports/compare/comparison.h"

namespace squall::reports {
namespace {

struct FitErrors {
  bool in_fit = false;
  std::string fault;
  std::vector<double> before{};  // absolute values of relative errors
  std::vector<double> after{};
};

// By fault, because crashes match whatever the costs are, and would hide a bad fit.
std::vector<FitErrors> fit_errors_of(const FitReport& report) {
  std::vector<FitErrors> groups;
  for (const FitRow& row : report.rows) {
    for (const ClientMeasure& measure : client_measures) {
      const double real = median_seconds(row.real, measure);
      if (real <= 0) continue;
      auto group = std::ranges::find_if(
          groups, [&](const FitErrors& one) { return one.in_fit == row.in_fit && one.fault == row.real.fault; });
      if (group == groups.end()) group = groups.insert(groups.end(), {.in_fit = row.in_fit, .fault = row.real.fault});
      group->before.push_back(std::abs((median_seconds(row.before, measure) / real) - 1));
      group->after.push_back(std::abs((median_seconds(row.after, measure) / real) - 1));
    }
  }
  return groups;
}

std::string fit_error_text(const std::vector<double>& errors) {
  const ComparedPhase spread = compared_phase("", errors);
  return fmt::format("median {:.0f}%, max {:.0f}%", 100 * spread.median_s, 100 * spread.worst_s);
}

double fit_rounded(double value) { return std::round(value * 1e6) / 1e6; }

Json fit_error_json(const std::vector<double>& errors) {
  const ComparedPhase spread = compared_phase("", errors);
  return Json::object({{"median", fit_rounded(spread.median_s)}, {"max", fit_rounded(spread.worst_s)}});
}

std::string fit_table(const FitReport& report, bool in_fit) {
  std::string text;
  for (const FitRow& row : report.rows) {
    if (row.in_fit != in_fit) continue;
    std::string name = fmt::format("{}, {}, {}", row.real.fault, row.real.plane, row.real.partitions);
    for (const ClientMeasure& measure : client_measures) {
      const double real = median_seconds(row.real, measure);
      text += fmt::format("  {:<36}{:<12}{:>10}", name, measure.name, show_failover_time(real));
      for (const double simulated : {median_seconds(row.before, measure), median_seconds(row.after, measure)}) {
        text += fmt::format("{:>11}{:>7}", show_failover_time(simulated), show_simulator_error(simulated, real));
      }
      text += '\n';
      name.clear();
    }
  }
  if (text.empty()) return text;
  return fmt::format("\n{:<50}{:>10}{:>11}{:>7}{:>11}{:>7}\n{}",
                     in_fit ? "In the fit (fault, mode, partitions)" : "Not in the fit", "measured", "before", "error",
                     "fitted", "error", text);
}

Json fit_row_json(const FitRow& row) {
  Json json = Json::object({{"plane", row.real.plane},
                            {"fault", row.real.fault},
                            {"brokers", row.real.brokers},
                            {"partitions", row.real.partitions},
                            {"runs", row.real.outage_s.size()},
                            {"in_fit", row.in_fit}});
  for (const ClientMeasure& measure : client_measures) {
    json.add(measure.key, Json::object({{"measured_s", fit_rounded(median_seconds(row.real, measure))},
                                        {"before_s", fit_rounded(median_seconds(row.before, measure))},
                                        {"fitted_s", fit_rounded(median_seconds(row.after, measure))}}));
  }
  return json;
}

}  // namespace

std::string fit_text(const FitReport& report) {
  std::string text = fmt::format("profile {} fitted to {}, with shared_cores = {}\n\n{:<18}{:>14}{:>14}\n", report.hardware,
                                 printable(report.target), report.shared_cores, "cost", "fitted", "before");
  const auto microseconds = [](Duration cost) { return std::chrono::duration<double, std::micro>{cost}.count(); };
  for (const FittedCost& cost : report.costs) {
    text += fmt::format("{:<18}{:>11.1f} us{:>11.1f} us\n", cost.name, microseconds(cost.fitted), microseconds(cost.before));
  }
  text += fit_table(report, true) + fit_table(report, false) + '\n';
  for (const FitErrors& group : fit_errors_of(report)) {
    text += fmt::format("error of {}, {}in the fit: {} (before: {})\n", group.fault, group.in_fit ? "" : "not ",
                        fit_error_text(group.after), fit_error_text(group.before));
  }
  for (const auto& [run, why] : report.failures) text += fmt::format("not measured: {}: {}\n", printable(run), printable(why));
  return text;
}

std::string fit_json(const FitReport& report) {
  Json costs = Json::object();
  for (const FittedCost& cost : report.costs) {
    costs.add(cost.name, Json::object({{"measured_ns", cost.fitted.count()}, {"profile_ns", cost.before.count()}}));
  }
  const auto errors_json = [](const FitErrors& group) {
    return Json::object({{"fault", group.fault},
                         {"in_fit", group.in_fit},
                         {"before", fit_error_json(group.before)},
                         {"fitted", fit_error_json(group.after)}});
  };
  const auto failure_json = [](const auto& failure) {
    return Json::object({{"run", failure.first}, {"what", failure.second}});
  };
  return Json::object({{"verdict", report.failures.empty() ? "held" : "failed"},
                       {"target", report.target},
                       {"hardware", report.hardware},
                       {"shared_cores", report.shared_cores},
                       {"costs", std::move(costs)},
                       {"points", Json::array(report.rows, fit_row_json)},
                       {"errors", Json::array(fit_errors_of(report), errors_json)},
                       {"failures", Json::array(report.failures, failure_json)}})
             .dump() +
         "\n";
}

}  // namespace squall::reports
