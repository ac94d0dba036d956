#include "tools/squall/calibrate/calibrate.h"

#include <fmt/format.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "core/runtime/cost.h"
#include "core/runtime/linux/descriptor_budget.h"
#include "reports/commands/calibration_report.h"
#include "sim/scenario/language/value.h"
#include "sim/world/prices.h"
#include "tools/squall/calibrate/calibrate_target.h"
#include "tools/squall/calibrate/calibration.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::tools {
namespace {

constexpr std::string_view reference = "squall";

struct Measured {
  sim::HardwareProfile profile;
  std::array<bool, runtime::cost_count> known{};  // else the price is still that of the reference

  // Disk and network always are.
  [[nodiscard]] bool knows(std::size_t price) const { return price >= known.size() || known[price]; }
};

std::expected<Measured, std::string> measured_in(const std::string& folder) {
  std::string own = folder + "/squall-calibrate-XXXXXX";
  if (::mkdtemp(own.data()) == nullptr)
    return std::unexpected(folder + ": cannot create a directory in it; choose another with --dir");
  runtime::raise_descriptor_limit();  // thousands of logs are open at once
  CountingWorld world;
  Calibration calibration{.world = world, .directory = own, .measured = *sim::profile_named(reference)};
  Calibrated done;
  world.run([&] {
    done = in_turn({[&] { return calibrate_machine(calibration); }, [&] { return calibrate_brokers(calibration); },
                    [&] { return calibrate_znodes(calibration); }});
  });
  std::error_code ignored;
  std::filesystem::remove_all(own, ignored);
  if (!done) return std::unexpected(done.error());
  return Measured{calibration.measured, calibration.known};
}

std::vector<reports::CalibratedCost> costs_of(const Measured& measured) {
  std::vector<reports::CalibratedCost> costs;
  for (std::size_t price = 0; price < sim::all_prices().size(); ++price) {
    if (price == sim::price_at(runtime::Cost::role_update)) continue;  // only whole failovers show it
    costs.push_back({sim::all_prices()[price].name, sim::all_prices()[price].help,
                     measured.knows(price) ? std::optional{sim::price_of(measured.profile, price)} : std::nullopt,
                     sim::price_of(*sim::profile_named(reference), price)});
  }
  return costs;
}

void warn_of_unknown(const std::vector<reports::CalibratedCost>& costs) {
  for (const reports::CalibratedCost& cost : costs) {
    if (cost.measured) continue;
    fmt::print(
        stderr,
        "{} could not be measured: the other costs account for all of the CPU time. It keeps the value of profile {}, {}. "
        "Calibrate again on an idle machine; if that does not help, report it\n",
        cost.name, reference, scenarios::show(cost.in_profile));
  }
}

}  // namespace

int calibrate_command(const CalibrateArguments& arguments) {
  if (!arguments.target.empty() || !arguments.from.empty()) return calibrate_target_command(arguments);
  const auto measured = measured_in(arguments.folder);
  if (!measured) return complain(measured.error(), arguments.json, exit_usage);
  const std::vector<reports::CalibratedCost> costs = costs_of(*measured);
  warn_of_unknown(costs);
  if (!arguments.write.empty()) {
    std::ofstream file{arguments.write, std::ios::binary};
    file << reports::calibration_toml(costs, reference);
    if (!file.flush()) return complain(arguments.write + " cannot be written", arguments.json, exit_usage);
  }
  fmt::print("{}", arguments.json ? reports::calibration_json(costs) : reports::calibration_text(costs, reference));
  return exit_held;
}

}  // namespace squall::tools
