#include "sim/targets/hosted/hosted_run.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <utility>

#include "core/base/text.h"
#include "core/runtime/linux/unique_fd.h"
#include "sim/engine/capabilities.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/programs/start_date.h"
#include "sim/runner/hosted_result.h"
#include "sim/scenario/language/kafka_only_settings.h"
#include "sim/scenario/language/kafka_settings.h"
#include "sim/scenario/language/limits.h"
#include "sim/scenario/language/properties_filter.h"
#include "sim/scenario/plan/real_run_id.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/targets/hosted/class_archive.h"
#include "sim/targets/hosted/client_limits.h"
#include "sim/targets/hosted/hosted_target.h"
#include "sim/targets/hosted/program_identity.h"
#include "sim/targets/hosted/program_support.h"
#include "sim/targets/launch/run_directory.h"
#include "sim/verdict/catalogue.h"

namespace squall::scenarios {
namespace {

bool has_only_apache_kafka(const ProgramSet& programs) {
  return std::ranges::all_of(programs.entries(), [](const ProgramSet::Entry& one) { return one.launcher->is_apache_kafka(); });
}

std::optional<LanguageError> find_unsupported_store(const Scenario& scenario, const ProgramSet& programs) {
  if (!scenario.store || (has_only_apache_kafka(programs) && !scenario.security)) return std::nullopt;
  return LanguageError{scenario.file, scenario.store->place, "store",
                       scenario.security
                           ? "on server programs, tiered storage does not work with [security]; remove one of them"
                           : "among server programs, only Apache Kafka gets a store; use kafka-sim or the simulator"};
}

std::expected<ProgramSet, LanguageError> checked_programs(const Scenario& scenario, std::uint64_t seed) {
  if (scenario.component) {
    return std::unexpected(LanguageError{scenario.file, scenario.component->name.place, "component",
                                         "it runs only in the simulator; remove --target"});
  }
  auto programs = ProgramSet::find(scenario);
  if (!programs) return programs;
  const Plan plan = make_plan(scenario, seed);
  const RunOptions options;
  HostedTarget idle{options, *programs, {}};
  if (auto missing = find_missing_capability(scenario, plan, idle)) return std::unexpected(std::move(*missing));
  if (auto unsupported = find_unsupported_store(scenario, *programs)) return std::unexpected(std::move(*unsupported));
  if (auto unsupported = find_unsupported_for_clients(scenario, plan, programs->has_apache_kafka()))
    return std::unexpected(std::move(*unsupported));
  if (auto unsupported = find_unsupported_by_programs(*programs, scenario, plan))
    return std::unexpected(std::move(*unsupported));
  if (auto configs = configure_servers(scenario, plan); !configs) return std::unexpected(std::move(configs.error()));
  return programs;
}

// The scenario holds only the imported settings, because the others may be secrets. So this reads their names from the file.
void add_dropped_properties(const Scenario& scenario, HostedResult& result) {
  if (scenario.properties_file.empty()) return;
  std::ifstream file{scenario.properties_file, std::ios::binary};
  std::string text(limits::properties_bytes + 1, '\0');
  text.resize(static_cast<std::size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  const auto properties = read_properties({scenario.properties_file, std::move(text)}, "server.properties");
  if (!file.eof() || !properties) {
    result.ignored_settings.emplace_back("possibly keys of cluster.properties (the file can no longer be read)");
    return;
  }
  const ClusterSpec& cluster = scenario.cluster;
  for (const broker::Property& property : *properties) {
    const auto same = [&](const auto& entry) {
      return is_same_setting(kafka_only_setting(entry.first).value_or(entry.first), property.key);
    };
    if (is_placement_setting(property.key) || std::ranges::any_of(cluster.config, same) ||
        std::ranges::any_of(cluster.broker_config, same) || std::ranges::any_of(cluster.controller_config, same)) {
      continue;
    }
    result.ignored_settings.push_back("cluster.properties." + property_label(property));
    result.ignored_remedy = "to apply a key of cluster.properties, set it in cluster.config; for security, use [security]";
  }
}

void add_unused_kafka_settings(const ClusterSpec& cluster, const ProgramSet& programs, HostedResult& result) {
  for (const ConfigEntries* entries : {&cluster.config, &cluster.broker_config, &cluster.controller_config}) {
    for (const auto& [key, value] : *entries) {
      const auto setting = kafka_only_setting(key);
      const auto applies_it = [&](const ProgramSet::Entry& one) { return one.launcher->is_kafka_with(*setting); };
      if (setting && std::ranges::none_of(programs.entries(), applies_it))
        result.ignored_settings.push_back(fmt::format("{} (no program of the run has it)", *setting));
    }
  }
}

// After a failed assert, the simulation cannot go on.
bool has_hung(const ClusterRun& run) {
  const std::vector<Finding>& findings = run.checks.findings();
  const CheckInfo* const check = findings.empty() ? nullptr : find_check(findings.front().check);
  return check != nullptr && (check->kind == CheckKind::liveness || findings.front().code == "no_exit") &&
         std::ranges::count(findings, "nothing_asserts", &Finding::check) == 0;
}

// Keeps the holes: each active index file of Kafka has one of 10 MiB. Returns 0 or an errno value.
int copy_sparse_file(const std::filesystem::directory_entry& from, const std::filesystem::path& to) {
  const runtime::UniqueFd source{open(from.path().c_str(), O_RDONLY | O_CLOEXEC)};
  if (!source) return errno;
  const runtime::UniqueFd copy{
      open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, static_cast<mode_t>(from.status().permissions()))};
  if (!copy) return errno;
  for (off_t at = 0; (at = lseek(source.get(), at, SEEK_DATA)) >= 0;) {
    const auto size = static_cast<std::size_t>(lseek(source.get(), at, SEEK_HOLE) - at);
    if (lseek(copy.get(), at, SEEK_SET) < 0 || (sendfile(copy.get(), source.get(), &at, size) < 0 && errno != EINTR))
      return errno;
  }
  return errno == ENXIO && ftruncate(copy.get(), lseek(source.get(), 0, SEEK_END)) == 0 ? 0 : errno;
}

// A failure is only a warning, because the run's result stays valid.
void copy_server_files(const supervisor::Host& host, const std::string& to) {
  const std::filesystem::path from = host.outer_path(host.run_directory());
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator at{from, error}; !error && at != decltype(at){}; at.increment(error)) {
    if (at->is_symlink()) continue;
    const std::filesystem::path path = to / at->path().lexically_relative(from);
    if (at->is_directory()) std::filesystem::create_directory(path, error);
    if (at->is_regular_file()) error.assign(copy_sparse_file(*at, path), std::generic_category());
    if (error) break;
  }
  if (error) fmt::print(stderr, "warning: the servers' files in {} are incomplete: {}\n", printable(to), error.message());
}

}  // namespace

std::expected<void, LanguageError> check_hosted(const Scenario& scenario, std::uint64_t seed) {
  if (auto programs = checked_programs(scenario, seed); !programs) return std::unexpected(std::move(programs.error()));
  return {};
}

std::optional<LanguageError> find_unsupported_on_kafka(const Scenario& scenario, std::uint64_t seed) {
  const Plan plan = make_plan(scenario, seed);
  const RunOptions options;
  const ProgramSet no_programs;
  HostedTarget idle{options, no_programs, {}};
  if (auto missing = find_missing_capability(scenario, plan, idle)) return missing;
  if (auto unsupported = find_unsupported_store(scenario, no_programs)) return unsupported;
  return find_unsupported_for_clients(scenario, plan, true);
}

std::expected<RunResult, LanguageError> run_hosted(const Scenario& scenario, const RunOptions& given,
                                                   const HostedOptions& hosted) {
  const auto failure = [&](std::string why) { return std::unexpected(LanguageError{scenario.file, {}, "", std::move(why)}); };
  if (given.on_reached || !given.branches.empty()) {
    return failure("a run whose servers are programs cannot branch; sweep more seeds, without --explore");
  }
  const auto programs = checked_programs(scenario, given.seed);
  if (!programs) return std::unexpected(programs.error());
  const auto java = java_programs_with_archives(*programs);
  if (!java) return failure(java.error());
  const auto details = std::make_shared<HostedResult>();
  const ProgramIdentity identity = identify_programs(scenario);
  details->programs = identity.labels;
  details->platform = identity.platform;
  details->inputs = identity.variables;
  if (scenario.cluster.shared_cores > 0) details->ignored_settings.emplace_back("cluster.shared_cores");
  for (std::string& key : scenario.cluster.limits.given_keys())
    details->ignored_settings.push_back(key == "cluster.instance" || key == "cluster.memory" ? "the memory limit of " + key
                                                                                             : std::move(key));
  if (has_only_apache_kafka(*programs)) std::erase(details->ignored_settings, "cluster.heap");
  if (scenario.store) {
    details->ignored_settings.insert(details->ignored_settings.end(),
                                     {"the keys of [store] (a local directory replaces S3)", "expect.remote_reads_min"});
  }
  add_dropped_properties(scenario, *details);
  add_unused_kafka_settings(scenario.cluster, *programs, *details);
  const auto log_levels = ServerLogLevels::parse(hosted.server_log, identity.has_apache_kafka);
  if (!log_levels) return failure(log_levels.error());
  if (!hosted.server_log.empty()) details->platform[server_log_key] = hosted.server_log;
  const auto labelled = [&](RunResult result) {
    result.id = id_on_real_target(result.id, identity.label);
    result.reached.clear();  // the probes of the programs are not observed
    details->evidence = result.hosted->evidence;
    details->unfired_faults = result.hosted->unfired_faults;
    result.hosted = details;
    return result;
  };
  if (!hosted.keep_directory.empty()) {
    const auto directory = RunDirectory::create(hosted.keep_directory, fmt::format("squall-seed{}", given.seed), false);
    if (!directory) return failure(directory.error());
    details->kept_directory = (*directory)->path();
  }

  RunOptions options = given;
  options.ends_process = false;
  if (const auto date = start_date(scenario)) options.wall_start = date;
  options.apache_kafka = programs->has_apache_kafka();
  HostedTarget target{options, *programs, [&options] { options.until = Duration{}; }};
  target.set_log_levels(*log_levels);
  if (const auto opened = target.open(*java); !opened) return failure(opened.error());
  // The caller may set `until` while the run goes on.
  options.progress = [&](const Progress& progress) {
    if (given.progress) given.progress(progress);
    if (target.failure().empty()) options.until = given.until;
  };
  options.after_final_read = [&] {
    target.await_restarts(scenario.run.heal);
    if (given.after_final_read) given.after_final_read();
  };
  const ClusterRun* cluster = nullptr;
  options.on_cluster = [&](const ClusterRun& run) {
    cluster = &run;
    if (given.on_cluster) given.on_cluster(run);
  };
  options.before_result = [&] {
    if (given.before_result) given.before_result();
    details->delays = target.delays();
    if (has_hung(*cluster)) details->thread_dumps = target.dump_threads();
  };
  options.on_assert = [&](const std::function<RunResult(const std::string&)>& end) {
    if (given.on_assert) given.on_assert([&labelled, end](const std::string& what) { return labelled(end(what)); });
  };
  auto result = run_on_target(scenario, target, options);
  if (!target.failure().empty()) result = failure(target.failure());

  if (!details->kept_directory.empty()) {
    copy_server_files(target.host(), details->kept_directory);
    if (!result) result.error().message += "\nthe logs and data are in " + printable(details->kept_directory);
  }
  if (!result) return result;
  if (options.record_inputs || !result->findings.empty()) details->inputs.merge(target.host().inputs());
  // An archive follows from the JVM and the jars, but it also holds their file times.
  for (auto& [path, digest] : details->inputs) {
    if (path.ends_with(class_archive_name)) digest = "used";
  }
  return labelled(*std::move(result));
}

}  // namespace squall::scenarios
