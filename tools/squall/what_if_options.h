// The options of `squall doctor --what-if`. Only main.cc includes this, so that CLI11 is compiled once.
#pragma once

#include <CLI/CLI.hpp>

#include <string>

#include "sim/scenario/language/value.h"
#include "tools/squall/doctor/what_if/options.h"

namespace squall::tools {

inline void add_what_if_options(CLI::App& command, what_if::Options& options, const CLI::Validator& output_file) {
  using scenarios::Unit;
  CLI::Option* page =
      command.add_option("--what-if", options.page, "simulate failures and doubled traffic, and write an HTML report");
  page->check(output_file)->excludes("--watch")->excludes("--journal");
  command
      .add_option("--question", options.questions, "only broker-loss, rack-loss, rebuild, rolling-restart or double-traffic")
      ->delimiter(',')
      ->type_name("NAME")
      ->needs(page);
  command.add_option("--broker", options.broker, "the broker to lose and rebuild (default: the busiest and the fullest)")
      ->type_name("ID")
      ->needs(page);
  command.add_option("--hardware", options.hardware, "a profile of `squall list profiles`, or a file of `squall calibrate`")
      ->type_name("PROFILE")
      ->needs(page);
  command.add_option("--broker-setting", options.settings, "simulate with this setting; may be repeated")
      ->type_name("KEY=VALUE")
      ->needs(page);
  const auto add_quantity = [&](const std::string& name, std::optional<double>& into, Unit unit, const std::string& help) {
    const bool is_time = unit == Unit::duration;
    const auto read = [name, &into, unit, is_time](const std::string& text) {
      const auto quantity = scenarios::parse_quantity(text, unit);
      if (!quantity) throw CLI::ValidationError{name, quantity.error()};
      into = static_cast<double>(*quantity) / (is_time ? 1e9 : 1);
      if (is_time && (*into < 1 || *into > 3'600)) throw CLI::ValidationError{name, "must be from 1s to 1h"};
      if (!is_time && *into < 10'000) throw CLI::ValidationError{name, "must be at least 10kB/s; add a unit, as in 250MB/s"};
    };
    command.add_option_function<std::string>(name, read, help)->type_name(is_time ? "TIME" : "RATE")->needs(page);
  };
  add_quantity("--disk-bandwidth", options.disk_bandwidth, Unit::bytes,
               "of all disks of a broker, such as 250MB/s (default: the profile's)");
  add_quantity("--rebuild-throttle", options.rebuild_throttle, Unit::bytes,
               "follower throttle of the rebuild (default: as observed)");
  add_quantity("--restart-time", options.restart_time, Unit::duration,
               "downtime of a restarted or wiped broker (default: 30s)");
  add_quantity("--down-time", options.down_time, Unit::duration, "downtime of a lost broker or rack (default: 60s)");
  const auto read_size = [&options](const std::string& text) {
    const auto bytes = scenarios::parse_quantity(text, Unit::bytes);
    if (!bytes) throw CLI::ValidationError{"--record-size", bytes.error()};
    if (*bytes < 1 || *bytes > 100'000'000) throw CLI::ValidationError{"--record-size", "must be from 1B to 100MB"};
    options.record_size = static_cast<double>(*bytes);
  };
  command
      .add_option_function<std::string>("--record-size", read_size,
                                        "mean stored size of a record, where it is not measured (default: 1kB)")
      ->type_name("SIZE")
      ->needs(page);
}

}  // namespace squall::tools
