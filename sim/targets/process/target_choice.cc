#include "sim/targets/process/target_choice.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "core/runtime/linux/descriptor_budget.h"
#include "core/runtime/linux/http_client.h"
#include "sim/engine/capabilities.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/targets/hosted/hosted_run.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/launch/kafka_download.h"
#include "sim/targets/launch/run_directory.h"
#include "sim/targets/process/process_endpoints.h"
#include "sim/targets/process/process_target.h"
#include "sim/targets/process/reserved_port.h"
#include "sim/targets/process/stop_signal.h"

namespace squall::scenarios {
namespace {

// A restarted JVM needs longer than the time that most scenarios allow for the heal.
constexpr Duration real_restart_limit = std::chrono::seconds{60};

bool runs_server_programs(const TargetChoice& target, const Scenario& scenario) {
  return !target.is_real() && (!target.program.empty() || !scenario.cluster.programs.empty());
}

bool needs_private_network(const Plan& plan) {
  return plan.core_first || std::ranges::count(plan.faults, FaultKind::partition, &FaultSpec::kind) > 0;
}

std::vector<std::string> settings_ignored_by_real_targets(const Scenario& scenario) {
  const ClusterSpec& cluster = scenario.cluster;
  std::vector<std::string> keys;
  if (cluster.hardware != ClusterSpec{}.hardware) keys.emplace_back("cluster.hardware");
  if (!cluster.costs.empty()) keys.emplace_back("cluster.costs");
  if (!cluster.hardware_settings.empty()) keys.emplace_back("its changed limits");
  if (cluster.shared_cores > 0) keys.emplace_back("cluster.shared_cores");
  std::ranges::move(cluster.limits.given_keys(), std::back_inserter(keys));
  if (cluster.disk_size) keys.emplace_back("cluster.disk_size");
  if (cluster.page_cache) keys.emplace_back("cluster.page_cache");
  if (cluster.clock_skew) keys.emplace_back("cluster.clock_skew");
  const auto is_metrics_port = [](const auto& entry) { return entry.first == "squall.metrics.port"; };
  const auto sets_it = [&](const ConfigEntries* entries) { return std::ranges::any_of(*entries, is_metrics_port); };
  if (std::ranges::any_of(std::array{&cluster.config, &cluster.broker_config, &cluster.controller_config}, sets_it))
    keys.emplace_back("squall.metrics.port");
  if (scenario.expect.full_isr_after_heal) keys.emplace_back("expect.full_isr_after_heal");
  return keys;
}

// What a run takes from the host. It is released in the reverse order.
struct HostResources {
  std::unique_ptr<RunDirectory> directory;
  std::unique_ptr<PrivateNetwork> network;
  std::vector<ReservedPort> ports;
  ClusterLayout layout;
};

std::expected<void, std::string> assign_addresses(HostResources& host, bool with_metrics) {
  for (std::size_t at = 0; at < host.layout.nodes.size(); ++at) {
    NodeLayout& node = host.layout.nodes[at];
    node.host = host.network ? PrivateNetwork::server_address(at) : "127.0.0.1";
    std::uint16_t next_private_port = 9092;
    std::vector ports{&node.client_port, &node.quorum_port, &node.election_port};
    if (with_metrics && node.server != nullptr) ports.push_back(&node.metrics_port);
    for (std::uint16_t* port : ports) {
      if (host.network) {
        *port = next_private_port++;
        continue;
      }
      auto reserved = reserve_loopback_port();
      if (!reserved) return std::unexpected(reserved.error());
      *port = host.ports.emplace_back(std::move(*reserved)).number;
    }
  }
  return {};
}

std::expected<HostResources, std::string> acquire_host(const TargetChoice& target, const Plan& plan, std::uint64_t seed) {
  runtime::raise_descriptor_limit();  // all clients share the harness's descriptors
  HostResources host;
  auto directory =
      RunDirectory::create(target.keep_directory, fmt::format("squall-seed{}", seed), target.launcher->is_apache_kafka());
  if (!directory) return std::unexpected(directory.error());
  host.directory = std::move(*directory);
  host.layout = ClusterLayout::of(plan, host.directory->path());
  if (needs_private_network(plan)) {
    auto network = PrivateNetwork::create(host.layout.nodes.size(), host.directory->path());
    if (!network) return std::unexpected(network.error());
    host.network = std::move(*network);
  }
  if (auto assigned = assign_addresses(host, target.recording != nullptr); !assigned) return std::unexpected(assigned.error());
  return host;
}

std::expected<RunResult, LanguageError> run_on_processes(runtime::LinuxWorld& world, const TargetChoice& choice,
                                                         const Scenario& scenario, const RunnerOptions& given,
                                                         const HostResources& host) {
  const auto failure = [&](std::string why) { return std::unexpected(LanguageError{scenario.file, {}, "", std::move(why)}); };
  // Without libcurl every scrape would fail, and the recording would show healthy nodes as down.
  if (choice.recording != nullptr) {
    if (auto loaded = runtime::load_http_library(); !loaded) return failure("cannot record metrics: " + loaded.error());
  }
  if (host.network) {
    if (auto connected = host.network->connect_nodes(world); !connected) return failure(connected.error());
  }
  RunnerOptions options = given;
  options.ends_process = false;
  options.apache_kafka = choice.launcher->is_apache_kafka();
  ProcessTarget target{{.world = world,
                        .launcher = *choice.launcher,
                        .layout = host.layout,
                        .network = host.network.get(),
                        .seed = options.seed,
                        .is_interrupted = &DeferredStopSignal::has_come,
                        .on_abort = [&options] { options.until = Duration{}; }}};
  const auto scraper =
      choice.recording == nullptr ? nullptr : make_process_scraper(*choice.recording, world, target, host.layout);
  // The caller may set `until` while the run goes on.
  options.progress = [&](const Progress& progress) {
    if (scraper) scraper->advance(progress);
    if (given.progress) given.progress(progress);
    if (target.failure().empty()) options.until = given.until;
  };
  options.after_final_read = [&] {
    target.await_restarts(std::max(scenario.run.heal, real_restart_limit));
    if (given.after_final_read) given.after_final_read();
  };
  const auto labelled = [&](RunResult result) {
    result.id = id_on_real_target(result.id, choice.label());
    result.real = RealRun{.target = choice.label(),
                          .option = choice.name,
                          .ignored_settings = settings_ignored_by_real_targets(scenario),
                          .kept_directory = choice.keep_directory.empty() ? "" : host.directory->path()};
    if (choice.launcher->is_apache_kafka()) std::erase(result.real->ignored_settings, "cluster.heap");
    return result;
  };
  options.on_assert = [&](const std::function<RunResult(const std::string&)>& end) {
    if (given.on_assert) given.on_assert([&labelled, end](const std::string& what) { return labelled(end(what)); });
  };
  auto result = run_on_target(scenario, target, options);
  if (!target.failure().empty()) return failure(target.failure());
  if (!result) return result;
  return labelled(std::move(*result));
}

}  // namespace

Scenario TargetChoice::applied_to(Scenario scenario) const { return with_default_program(std::move(scenario), program); }

bool TargetChoice::is_apache_kafka() const { return is_real() && launcher->is_apache_kafka(); }

std::string TargetChoice::label() const {
  if (!program.empty()) return find_launcher(program).value()->label() + std::string{hosted_label_suffix};
  return is_real() ? launcher->label() : "simulator";
}

std::expected<TargetChoice, std::string> parse_target(std::string_view text, const std::string& keep_directory) {
  if (text.empty() || text == "simulator") {
    return TargetChoice{.launcher = nullptr, .keep_directory = keep_directory};
  }
  const std::string_view kind = text.substr(0, text.find(':'));
  const bool is_hosted = kind == "kafka-sim" || kind == "squall-sim";
  if (!is_hosted && kind != "kafka" && kind != "squall") {
    return std::unexpected(
        fmt::format("--target {}: no such target; use simulator, squall, kafka:PATH, squall-sim or kafka-sim:PATH; a version "
                    "can replace PATH",
                    text));
  }
  if (text == "kafka-sim" || text == "kafka-sim:") {
    return std::unexpected(
        fmt::format("--target {}: the release is missing; use kafka-sim:PATH with an unpacked Kafka distribution, or a version "
                    "such as kafka-sim:4.4.0",
                    text));
  }
  std::string program = fmt::format("{}{}", kind.substr(0, kind.find('-')), text.substr(kind.size()));
  if (is_hosted || is_kafka_version(text.substr(text.find(':') + 1))) program = absolute_program(program);
  const FoundLauncher launcher = find_launcher(program);
  if (!launcher) return std::unexpected(fmt::format("--target {}: {}", text, launcher.error()));
  if (is_hosted)
    return TargetChoice{.name = std::string{text}, .launcher = nullptr, .keep_directory = keep_directory, .program = program};
  return TargetChoice{.name = std::string{text}, .launcher = *launcher, .keep_directory = keep_directory};
}

std::expected<void, std::string> check_target_options(const TargetChoice& target, std::string_view option,
                                                      const Scenario& scenario) {
  if (scenario.cluster.programs.empty()) {
    if (target.keep_directory.empty() || target.is_real()) return {};
    return std::unexpected("--keep needs a real target or server programs, such as --target squall or --target squall-sim");
  }
  if (option.empty() || !target.program.empty()) return {};
  return std::unexpected(
      fmt::format("--target {} cannot run the server programs of {}; remove --target, or use squall-sim or kafka-sim:PATH",
                  option, scenario.name));
}

std::expected<void, LanguageError> check_target(const TargetChoice& target, const Scenario& scenario, std::uint64_t seed) {
  if (runs_server_programs(target, scenario)) return check_hosted(target.applied_to(scenario), seed);
  if (!target.is_real()) return {};
  if (scenario.component) {
    return std::unexpected(LanguageError{scenario.file, scenario.component->name.place, "component",
                                         "it runs only in the simulator; remove --target"});
  }
  const Plan plan = make_plan(scenario, seed);
  const ClusterLayout no_layout;
  runtime::LinuxWorld idle_world{{.seed = seed, .helper_threads = 1}};
  ProcessTarget idle{
      {.world = idle_world, .launcher = *target.launcher, .layout = no_layout, .is_interrupted = {}, .on_abort = {}}};
  if (auto missing = find_missing_capability(scenario, plan, idle)) return std::unexpected(std::move(*missing));
  if (auto unsupported = target.launcher->find_unsupported(scenario, plan)) return std::unexpected(std::move(*unsupported));
  if (auto configs = configure_servers(scenario, plan); !configs) return std::unexpected(std::move(configs.error()));
  return {};
}

std::expected<RunResult, LanguageError> run_scenario_on(const TargetChoice& target, const Scenario& scenario,
                                                        const RunOptions& options) {
  if (runs_server_programs(target, scenario)) {
    return run_hosted(target.applied_to(scenario), options,
                      {.keep_directory = target.keep_directory, .server_log = target.server_log});
  }
  if (!target.is_real()) return run_scenario(scenario, options);
  if (auto possible = check_target(target, scenario, options.seed); !possible) return std::unexpected(possible.error());
  const DeferredStopSignal signal;
  const Plan plan = make_plan(scenario, options.seed);
  const auto host = acquire_host(target, plan, options.seed);
  if (!host) return std::unexpected(LanguageError{scenario.file, {}, "", host.error()});
  std::expected<RunResult, LanguageError> result;
  runtime::LinuxWorld world{{.seed = options.seed, .helper_threads = 1}};
  world.run([&] { result = run_on_processes(world, target, scenario, options, *host); });
  if (!result && !target.keep_directory.empty())
    result.error().message += "\nthe logs and data are in " + printable(host->directory->path());
  return result;
}

std::string target_error_text(LanguageError error) {
  const std::size_t first_line = std::min(error.message.find('\n'), error.message.size());
  const std::string rest = error.message.substr(first_line);
  error.message.resize(first_line);
  return error.to_string() + rest;
}

}  // namespace squall::scenarios
