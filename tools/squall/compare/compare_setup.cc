#include "tools/squall/compare/compare_setup.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/squall/compare/compare_timeouts.h"

namespace squall::tools {
namespace {

// A profile file may give a timeout a random value. This many seeds are sampled to notice that.
constexpr std::uint64_t timeout_seeds_sampled = 20;

std::expected<Timeouts, std::string> requested_timeouts(const CompareArguments& arguments) {
  if (arguments.equal_timeouts) return equal_timeouts(arguments.equal_timeouts->empty() ? "9s" : *arguments.equal_timeouts);
  Timeouts timeouts;
  for (const std::string& assignment : arguments.timeouts) {
    if (auto parsed = parse_timeout(assignment, timeouts); !parsed) return std::unexpected(parsed.error());
  }
  return timeouts;
}

std::expected<reports::ComparedTimeouts, std::string> timeouts_over_seeds(const scenarios::GridPoint& point,
                                                                          scenarios::SeedRange seeds) {
  reports::ComparedTimeouts all;
  for (std::uint64_t nth = 0; nth < timeout_seeds_sampled && nth <= seeds.last - seeds.first; ++nth) {
    const auto timeouts = effective_timeouts(point, seeds.first + nth);
    if (!timeouts) return std::unexpected(timeouts.error());
    for (const auto& [key, value] : *timeouts) {
      auto& known = all.emplace(key, value).first->second;
      if (known != value) known.reset();
    }
  }
  return all;
}

}  // namespace

std::expected<reports::ComparisonSetup, std::string> set_up_comparison(const CompareArguments& arguments,
                                                                       scenarios::SeedRange seeds,
                                                                       std::span<scenarios::GridPoint> points) {
  const std::string option = arguments.equal_timeouts ? "--equal-timeouts: " : "--timeout: ";
  const std::string profile_option = fmt::format("--profile: {}: ", arguments.profile);
  const auto requested = requested_timeouts(arguments);
  if (!requested) return std::unexpected(option + requested.error());
  reports::ComparisonSetup setup;
  setup.profile = arguments.profile;
  setup.equal_timeouts = arguments.equal_timeouts.has_value();
  for (scenarios::GridPoint& first : points) {
    const std::string mode{first.plane.name};
    if (setup.timeouts.contains(mode)) continue;
    if (auto valid = effective_timeouts(first, seeds.first); !valid) return std::unexpected(profile_option + valid.error());
    setup.hardware = first.parsed()->cluster.hardware;
    setup.shared_cores = first.parsed()->cluster.shared_cores;
    const auto overrides = timeout_overrides(first, *requested, seeds.first);
    if (!overrides) return std::unexpected(option + overrides.error());
    for (scenarios::GridPoint& point : points) {
      if (point.plane.name == mode) point.overrides = *overrides;
    }
    const auto timeouts = timeouts_over_seeds(first, seeds);
    if (!timeouts) return std::unexpected(profile_option + timeouts.error());
    setup.timeouts[mode] = *timeouts;
  }
  for (const auto& timeout : *requested) {
    const bool used =
        std::ranges::any_of(setup.timeouts, [&](const auto& mode) { return mode.second.contains(timeout.first); });
    if (!used && !setup.equal_timeouts)
      return std::unexpected(option + timeout.first + " has no effect in the mode that --planes selects");
  }
  return setup;
}

}  // namespace squall::tools
