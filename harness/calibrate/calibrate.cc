#include "harness/calibrate/calibrate.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "harness/calibrate/calibration.h"
#include "harness/host/exit_codes.h"
#include "harness/language/value.h"
#include "reports/run/json.h"
#include "runtime/cost.h"
#include "sim/prices.h"

namespace squall::tools {
namespace {

constexpr std::string_view reference = "squall";

struct Measured {
  sim::HardwareProfile profile;
  std::array<bool, runtime::cost_count> known{};  // else the price is still that of the reference

  // Disk and network always are.
  [[nodiscard]] bool knows(std::size_t price) const { return price >= known.size() || known[price]; }
};

// Thousands of logs are open at once.
void allow_many_files() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

std::expected<Measured, std::string> measured_in(const std::string& folder) {
  std::string own = folder + "/squall-calibrate-XXXXXX";
  if (::mkdtemp(own.data()) == nullptr) return std::unexpected(folder + ": no folder can be made in it");
  allow_many_files();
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

std::string cluster_lines(const Measured& measured) {
  std::string text = fmt::format("# Measured by `squall calibrate`.\nhardware = \"{}\"\n", reference);
  for (std::size_t price = 0; price < sim::all_prices().size(); ++price) {
    if (!measured.knows(price)) continue;  // `hardware` has it
    const std::string value =
        scenarios::write_quantity(sim::price_of(measured.profile, price).count(), scenarios::Unit::duration);
    text += fmt::format("costs.{} = \"{}\"\n", sim::all_prices()[price].name, value);
  }
  return text;
}

void warn_of_unknown(const Measured& measured) {
  for (std::size_t price = 0; price < sim::all_prices().size(); ++price) {
    if (measured.knows(price)) continue;
    fmt::print(stderr,
               "{} is not measured: beside the other prices no time is left for it. That of the profile {} stays, {}. "
               "Calibrate again while nothing else runs; if that does not help, report it\n",
               sim::all_prices()[price].name, reference, scenarios::show(sim::price_of(measured.profile, price)));
  }
}

void print_prices(const Measured& measured) {
  const sim::HardwareProfile& known = *sim::profile_named(reference);
  fmt::print("{:<18}{:>12}{:>12}\n", "cost", "measured", reference);
  for (std::size_t price = 0; price < sim::all_prices().size(); ++price) {
    const std::string value = measured.knows(price) ? scenarios::show(sim::price_of(measured.profile, price)) : "-";
    fmt::print("{:<18}{:>12}{:>12}  {}\n", sim::all_prices()[price].name, value, scenarios::show(sim::price_of(known, price)),
               sim::all_prices()[price].help);
  }
}

void print_prices_json(const Measured& measured) {
  const sim::HardwareProfile& known = *sim::profile_named(reference);
  scenarios::JsonWriter json;
  json.begin_object().member("verdict", "held").key("costs").begin_object();
  for (std::size_t price = 0; price < sim::all_prices().size(); ++price) {
    json.key(sim::all_prices()[price].name).begin_object();
    if (measured.knows(price)) json.member("measured_ns", sim::price_of(measured.profile, price).count());
    json.member("profile_ns", sim::price_of(known, price).count()).end_object();
  }
  fmt::print("{}\n", json.end_object().end_object().text());
}

}  // namespace

int calibrate_command(const CalibrateArguments& arguments) {
  const auto measured = measured_in(arguments.folder);
  if (!measured) return complain(measured.error(), arguments.json, exit_usage);
  warn_of_unknown(*measured);
  if (!arguments.write.empty()) {
    std::ofstream file{arguments.write, std::ios::binary};
    file << cluster_lines(*measured);
    if (!file.flush()) return complain(arguments.write + " cannot be written", arguments.json, exit_usage);
  }
  if (arguments.json) {
    print_prices_json(*measured);
  } else {
    print_prices(*measured);
  }
  return exit_held;
}

}  // namespace squall::tools
