#include "reports/commands/calibration_report.h"

#include <fmt/core.h>

#include "core/base/json.h"
#include "sim/scenario/language/value.h"

namespace squall::reports {

std::string calibration_text(std::span<const CalibratedCost> costs, std::string_view profile) {
  std::string text = fmt::format("{:<18}{:>12}{:>12}\n", "cost", "measured", profile);
  for (const CalibratedCost& cost : costs) {
    text += fmt::format("{:<18}{:>12}{:>12}  {}\n", cost.name, cost.measured ? scenarios::show(*cost.measured) : "-",
                        scenarios::show(cost.in_profile), cost.help);
  }
  return text;
}

std::string calibration_json(std::span<const CalibratedCost> costs) {
  Json by_name = Json::object();
  for (const CalibratedCost& cost : costs) {
    Json one = Json::object();
    if (cost.measured) one.add("measured_ns", cost.measured->count());
    one.add("profile_ns", cost.in_profile.count());
    by_name.add(cost.name, std::move(one));
  }
  return Json::object({{"verdict", "held"}, {"costs", std::move(by_name)}}).dump() + "\n";
}

std::string calibration_toml(std::span<const CalibratedCost> costs, std::string_view profile) {
  std::string text = fmt::format("# Measured by `squall calibrate`.\nhardware = \"{}\"\n", profile);
  for (const CalibratedCost& cost : costs) {
    if (!cost.measured) continue;  // the profile supplies it
    text += fmt::format("costs.{} = \"{}\"\n", cost.name,
                        scenarios::write_quantity(cost.measured->count(), scenarios::Unit::duration));
  }
  return text;
}

}  // namespace squall::reports
