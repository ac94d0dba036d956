// The options of `squall doctor`. Only main.cc includes this, so that CLI11 is compiled once.
#pragma once

#include <CLI/CLI.hpp>

#include <string>

#include "sim/scenario/language/value.h"
#include "tools/squall/doctor/doctor.h"
#include "tools/squall/what_if_options.h"

namespace squall::tools {

inline std::int64_t positive_quantity(const std::string& option, const std::string& text, scenarios::Unit unit) {
  const auto quantity = scenarios::parse_quantity(text, unit);
  if (!quantity) throw CLI::ValidationError{option, quantity.error()};
  if (*quantity <= 0) throw CLI::ValidationError{option, "must be above 0"};
  return *quantity;
}

template <class Time>
CLI::Option* add_time_option(CLI::App& command, const std::string& name, Time& into, const std::string& help) {
  const auto read = [name, &into](const std::string& text) {
    into = Duration{positive_quantity(name, text, scenarios::Unit::duration)};
  };
  return command.add_option_function<std::string>(name, read, help)->type_name("TIME");
}

// Adds the options that start with the name of the option `source`.
inline void add_doctor_access_options(CLI::App& command, const std::string& source, const std::string& server,
                                      const std::string& variable, doctor::HttpAccessOptions& access) {
  const auto add_file = [&](const char* suffix, std::string& into, const std::string& help) {
    return command.add_option(source + suffix, into, help)->type_name("FILE")->needs(source);
  };
  add_file("-token-file", access.token_file, "bearer token for " + server + " (default: the value of " + variable + ")");
  command
      .add_option(source + "-header", access.headers, "header for " + server + " as 'NAME: VALUE', or @FILE; may be repeated")
      ->type_name("HEADER")
      ->needs(source);
  add_file("-ca-file", access.ca_file, "PEM certificates that verify " + server + " (default: the system's)");
  CLI::Option* certificate = add_file("-cert-file", access.certificate_file, "PEM client certificate for " + server);
  add_file("-key-file", access.key_file, "its private key (default: in the same file)")->needs(certificate);
}

inline void add_doctor_source_options(CLI::App& command, doctor::SourceOptions& sources) {
  command.add_option("--metrics", sources.metrics_file, "read a file of OpenMetrics or Prometheus text; - is standard input")
      ->type_name("FILE");
  command.add_option("--bootstrap-server", sources.bootstrap_servers, "brokers to query through the admin API")
      ->delimiter(',')
      ->type_name("HOST:PORT");
  command.add_option("--metrics-endpoint", sources.metrics_endpoints, "a node's metrics or JMX exporter; may be repeated")
      ->delimiter(',')
      ->type_name("[ID=]URL");
  command.add_option("--prometheus", sources.prometheus, "read the metrics from this Prometheus server")->type_name("URL");
  command.add_option("--selector", sources.selectors,
                     "label matchers of the cluster there, such as 'job=\"kafka\"'; repeat it for more jobs");
  add_time_option(command, "--range", sources.range, "time range to diagnose (default: 15m of Prometheus, or the whole file)");
  const auto read_end = [&sources](const std::string& text) {
    sources.end_ms = parse_doctor_time(text);
    if (!sources.end_ms) throw CLI::ValidationError{"--end", "must be Unix seconds, or a time such as 2026-03-02T09:15:00Z"};
  };
  command.add_option_function<std::string>(
      "--end", read_end, "its end, in Unix seconds or as 2026-03-02T09:15:00Z (default: now, or the end of the file)");
  const auto read_duration = [&sources](const std::string& text) {
    const auto duration = scenarios::parse_quantity(text, scenarios::Unit::duration);
    if (!duration || *duration < 0)
      throw CLI::ValidationError{"--duration", duration ? "must be at least 0s" : duration.error()};
    sources.duration = Duration{*duration};
    sources.is_duration_fixed = true;
  };
  command
      .add_option_function<std::string>(
          "--duration", read_duration,
          "time for which brokers and endpoints are sampled; 0s: once (default: 60s, more for slow endpoints)")
      ->type_name("TIME");
  add_time_option(command, "--interval", sources.interval, "time between samples (default: 2s, more for slow endpoints)");
  add_time_option(command, "--timeout", sources.timeout, "time limit of a request (default: 5s, more for slow endpoints)");
  add_doctor_access_options(command, "--prometheus", "Prometheus", "SQUALL_PROMETHEUS_TOKEN", sources.prometheus_access);
  command
      .add_option("--prometheus-sigv4", sources.prometheus_access.sigv4_region,
                  "sign requests for Amazon Managed Service for Prometheus in this region")
      ->type_name("REGION")
      ->needs("--prometheus");
  add_doctor_access_options(command, "--metrics-endpoint", "the endpoints", "SQUALL_METRICS_ENDPOINT_TOKEN",
                            sources.endpoint_access);
}

inline CLI::App* add_doctor_command(CLI::App& app, DoctorArguments& arguments, const CLI::Validator& output_file) {
  CLI::App* command = app.add_subcommand("doctor", "diagnose a Squall or Kafka cluster, or a file of its metrics");
  command->footer("Exit codes: 0 healthy; 1 findings or a partial result; 2 bad usage or unreadable input.");
  add_doctor_source_options(*command, arguments.sources);
  command->add_option("--command-config", arguments.command_config, "Kafka client properties for brokers with TLS or SASL")
      ->type_name("FILE");
  const auto read_capacity = [&arguments](const std::string& text) {
    arguments.network_capacity = static_cast<double>(positive_quantity("--network-capacity", text, scenarios::Unit::bytes));
  };
  command->add_option_function<std::string>("--network-capacity", read_capacity,
                                            "a broker's bandwidth for the forecast, such as 10Gbps (default: as reported)");
  command->add_option("--page", arguments.page, "write an HTML report")->check(output_file);
  command->add_option("--plan", arguments.plan, "write a rebalancing plan for kafka-reassign-partitions")->check(output_file);
  command->add_option("--scenario", arguments.scenario, "write the cluster and its load as a scenario")->check(output_file);
  CLI::Option* history =
      command->add_option("--history", arguments.history, "record baselines and a journal in this SQLite file")
          ->check(output_file);
  CLI::Option* watch = command->add_flag("--watch", arguments.watch, "repeat the diagnosis until Ctrl-C")->needs(history);
  watch->excludes("--duration");
  add_time_option(*command, "--watch-interval", arguments.watch_interval, "time between diagnoses (default: 1m)")->needs(watch);
  const auto read_rounds = [&arguments](const std::string& text) {
    arguments.rounds = positive_quantity("--rounds", text, scenarios::Unit::count);
  };
  command->add_option_function<std::string>("--rounds", read_rounds, "stop after this many diagnoses")
      ->type_name("N")
      ->needs(watch);
  CLI::Option* journal =
      command->add_flag("--journal", arguments.journal, "print the history's journal, and exit")->needs(history);
  for (const char* other : {"--watch", "--page", "--plan", "--scenario"}) journal->excludes(other);
  add_what_if_options(*command, arguments.what_if, output_file);
  command->add_flag("--json", arguments.json, "print JSON on standard output");
  command->add_flag("--verbose,-v", arguments.verbose, "print every finding and forecast in full");
  return command;
}

}  // namespace squall::tools
