#include "tools/squall/doctor/doctor.h"

#include <fmt/core.h>
#include <fmt/format.h>

#include <cerrno>
#include <charconv>
#include <cstdio>
#include <ctime>
#include <expected>
#include <fstream>
#include <sstream>
#include <system_error>
#include <thread>
#include <utility>

#include "broker/config/client_config.h"
#include "tools/doctor/reports/text/outlook_report.h"
#include "tools/squall/doctor/doctor_rounds.h"
#include "tools/squall/doctor/source_credentials.h"
#include "tools/squall/doctor/what_if/what_if.h"
#include "tools/squall/host/exit_codes.h"
#include "tools/squall/host/output_paths.h"

namespace squall::tools {
namespace {

std::expected<std::string, std::string> read_command_config_file(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::ostringstream text;
  if (in) (void)in.peek();  // a directory opens like a file
  if (!in) return std::unexpected(std::generic_category().message(errno));
  text << in.rdbuf();
  return text.str();
}

// `squall doctor --command-config`.
// Returns `options` with the client properties of the file at `path`.
std::expected<doctor::SourceOptions, std::string> with_command_config(doctor::SourceOptions options, const std::string& path) {
  if (options.bootstrap_servers.empty()) return std::unexpected("--command-config needs --bootstrap-server");
  auto text = read_command_config_file(path);
  if (!text) return std::unexpected(fmt::format("--command-config: cannot read {}: {}", path, text.error()));
  broker::ConfigSource source{.file = path, .text = *std::move(text), .overrides = {}, .read_file = read_command_config_file};
  source.environment = doctor_environment();
  auto config = broker::parse_client_config(source);
  if (!config) return std::unexpected(std::move(config.error()));
  options.client_properties = std::move(config->properties);
  options.jaas_file = std::move(config->jaas_file);
  return options;
}

std::vector<NamedPath> doctor_input_paths(const DoctorArguments& arguments) {
  const doctor::SourceOptions& sources = arguments.sources;
  std::vector<NamedPath> paths{{"--metrics", sources.metrics_file == "-" ? "/dev/stdin" : sources.metrics_file},
                               {"--command-config", arguments.command_config}};
  for (const doctor::HttpAccessOptions* access : {&sources.prometheus_access, &sources.endpoint_access}) {
    paths.insert(paths.end(), {{"the token file", access->token_file},
                               {"the CA file", access->ca_file},
                               {"the certificate file", access->certificate_file},
                               {"the key file", access->key_file}});
    for (const std::string& header : access->headers) {
      if (header.starts_with('@')) paths.push_back({"the header file", header.substr(1)});
    }
  }
  return paths;
}

using DoctorResult = std::expected<doctor::Status, std::string>;

int print_doctor_journal(const DoctorArguments& arguments) {
  auto history = reports::HistoryDatabase::open(arguments.history, false);
  if (!history) return complain(history.error(), arguments.json, exit_usage);
  const auto entries = history->journal(INT64_MAX);
  if (!entries) return complain(entries.error(), arguments.json, exit_usage);
  if (arguments.json) {
    fmt::print("{}\n", Json::object({{"journal", Json::array(*entries, reports::journal_entry_json)}}).dump());
    return exit_held;
  }
  if (entries->empty()) fmt::print("The journal is empty.\n");
  for (const doctor::JournalEntry& entry : *entries) fmt::print("{}", reports::journal_entry_text(entry));
  return exit_held;
}

DoctorResult diagnose_once(const DoctorArguments& arguments) {
  auto observation = doctor::observe(arguments.sources);
  if (!observation) return std::unexpected{observation.error()};
  return DoctorRounds{arguments}.run(*std::move(observation));
}

DoctorResult watch_cluster(const DoctorArguments& arguments) {
  if (arguments.sources.metrics_file == "-") return std::unexpected{"--watch cannot read standard input again; name a file"};
  auto sampler = doctor::Sampler::create(arguments.sources);
  if (!sampler) return std::unexpected{sampler.error()};
  // A wrong address should not cost a whole interval.
  const bool is_live = !arguments.sources.bootstrap_servers.empty() || !arguments.sources.metrics_endpoints.empty();
  if (is_live) {
    if (const auto started = sampler->start(); !started) return std::unexpected{started.error()};
  }
  const Duration kept = std::max<Duration>(std::chrono::minutes{15}, arguments.watch_interval);
  DoctorRounds rounds{arguments};
  for (std::int64_t round = 1;; ++round) {
    if (is_live) {
      sampler->sample_for(arguments.watch_interval);
      sampler->drop_before(doctor_host_time_ms() - to_ms(kept));
    } else if (round > 1) {
      std::this_thread::sleep_for(arguments.watch_interval);  // allowed: a watch follows the host's clock
    }
    auto observation = sampler->observation();
    if (!observation && round == 1) return std::unexpected{observation.error()};
    DoctorResult result = observation ? rounds.run(*std::move(observation)) : rounds.run_blind(observation.error());
    if (!result || round == arguments.rounds || std::ferror(stdout) != 0) return result;
  }
}

}  // namespace

int doctor_command(const DoctorArguments& arguments) {
  if (arguments.journal) return print_doctor_journal(arguments);
  const auto paths = check_output_paths(doctor_input_paths(arguments), {{"--page", arguments.page},
                                                                        {"--plan", arguments.plan},
                                                                        {"--what-if", arguments.what_if.page},
                                                                        {"--scenario", arguments.scenario},
                                                                        {"--history", arguments.history}});
  if (!paths) return complain(paths.error(), arguments.json, exit_usage);
  DoctorArguments resolved = arguments;
  resolved.what_if.network_capacity = arguments.network_capacity;
  if (!arguments.what_if.page.empty()) {
    if (const auto valid = what_if::check_options(resolved.what_if); !valid)
      return complain(valid.error(), arguments.json, exit_usage);
  }
  if (!arguments.command_config.empty()) {
    auto sources = with_command_config(arguments.sources, arguments.command_config);
    if (!sources) return complain(sources.error(), arguments.json, exit_usage);
    resolved.sources = *std::move(sources);
  }
  if (const auto added = add_environment_credentials(resolved.sources); !added)
    return complain(added.error(), arguments.json, exit_usage);
  const DoctorResult result = resolved.watch ? watch_cluster(resolved) : diagnose_once(resolved);
  if (!result) return complain(result.error(), arguments.json, exit_usage);
  return *result == doctor::Status::healthy ? exit_held : exit_failed;
}

std::optional<doctor::TimeMs> parse_doctor_time(const std::string& text) {
  const char* end = text.data() + text.size();
  std::int64_t seconds = 0;
  if (const auto [read_to, error] = std::from_chars(text.data(), end, seconds); error != std::errc{} || read_to != end) {
    std::tm fields{};
    if (strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S%z", &fields) != end) return std::nullopt;
    const int day = fields.tm_mday;
    const long offset = fields.tm_gmtoff;
    seconds = timegm(&fields) - offset;
    if (fields.tm_mday != day) return std::nullopt;  // such as February 30
  }
  if (seconds <= 0 || seconds >= 100'000'000'000) return std::nullopt;
  return seconds * 1'000;
}

}  // namespace squall::tools
