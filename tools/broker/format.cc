#include "tools/broker/format.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include "broker/storage/format.h"
#include "core/runtime/linux/linux_world.h"
#include "raft/controller/feature_support.h"

namespace squall::tools {
namespace {

std::string standard_format_option(const CLI::App& format, const std::string& word) {
  const std::string name = word.substr(0, word.find('='));
  std::vector<const CLI::Option*> options = format.get_options();
  options.push_back(format.get_parent()->get_option("--config"));
  std::erase_if(options, [&](const CLI::Option* option) {
    return !name.starts_with('-') || !(option->check_name(name) || option->get_name().starts_with(name));
  });
  return options.size() == 1 ? options.front()->get_name() + word.substr(name.size()) : word;
}

// A controller whose only bootstrap server is its own loopback address has no quorum to join.
bool bootstraps_from_itself(const broker::BrokerConfig& config) {
  if (config.bootstrap_servers.size() != 1 || config.controller_listeners.empty()) return false;
  const runtime::Endpoint& server = config.bootstrap_servers.front();
  const broker::ListenerConfig& own = config.controller_listeners.front();
  return server.port == own.port && (server.host == "localhost" || server.host == "127.0.0.1");
}

}  // namespace

CLI::App* add_format(CLI::App& app, FormatArguments& into) {
  CLI::App* format = app.add_subcommand("format", "format the log directories of --config for a cluster, and exit");
  format->footer("Give the node's server.properties with --config FILE. --override and --data-dir apply too.");
  format->add_option("-t,--cluster-id", into.options.cluster_id, "cluster id from `random-uuid`; the same on every node")
      ->required();
  format->add_flag("-g,--ignore-formatted", into.options.ignore_formatted, "skip directories that are already formatted");
  CLI::Option* standalone = format->add_flag("-s,--standalone", into.standalone, "make this controller the only initial voter");
  CLI::Option* named = format->add_option("-I,--initial-controllers", into.options.initial_controllers,
                                          "initial voters: id@host:port:directoryId, separated by commas");
  CLI::Option* none = format->add_flag("-N,--no-initial-controllers", into.no_initial_controllers,
                                       "this controller will join an existing quorum");
  standalone->excludes(named)->excludes(none);
  named->excludes(none);
  format->add_option("-f,--feature", into.features, "initial feature level, as name=level; may be repeated")->take_all();
  format
      ->add_option("-S,--add-scram", into.options.scram_users,
                   "initial SCRAM user, as SCRAM-SHA-256=[name=USER,password=SECRET]; may be repeated")
      ->take_all();
  format->add_option("-r,--release-version", into.release, "Kafka release that sets the initial metadata.version, such as 4.0");
  return format;
}

std::expected<broker::FormatOptions, std::string> format_options(const FormatArguments& given) {
  using broker::FirstVoters;
  broker::FormatOptions options = given.options;
  options.first_voters = given.standalone                            ? FirstVoters::standalone
                         : given.no_initial_controllers              ? FirstVoters::none
                         : given.options.initial_controllers.empty() ? FirstVoters::unsaid
                                                                     : FirstVoters::named;
  for (const std::string& text : given.features) {
    auto feature = broker::parse_feature_level(text);
    if (!feature) return std::unexpected(feature.error());
    // Squall lacks these features, which is what level 0 asks for.
    if (feature->second == 0 && raft::unserved_features().contains(feature->first)) continue;
    if (!options.features.insert(*std::move(feature)).second) {
      return std::unexpected(fmt::format("--feature {}: given twice", text));
    }
  }
  if (!given.release.empty()) options.release = given.release;
  // Kafka ignores the patch number.
  if (std::ranges::count(given.release, '.') == 2) options.release = given.release.substr(0, given.release.rfind('.'));
  return options;
}

std::vector<std::string> with_standard_format_options(const CLI::App& format, std::vector<std::string> words) {
  const auto is_command = [&](const std::string& word) {
    return !format.get_parent()->get_subcommands([&](const CLI::App* one) { return one->check_name(word); }).empty();
  };
  auto word = std::ranges::find_if(words, is_command);
  if (word == words.end() || *word != "format") return words;
  std::vector<std::string> standard{words.begin(), word};
  for (; word != words.end(); ++word) {
    if (!word->starts_with('@')) {
      standard.push_back(standard_format_option(format, *word));
      continue;
    }
    std::ifstream file{word->substr(1)};
    if (!file) throw CLI::FileError::Missing(word->substr(1));
    for (std::string line; std::getline(file, line);) {
      if (line.ends_with('\r')) line.pop_back();
      standard.push_back(standard_format_option(format, line));
    }
  }
  return standard;
}

std::optional<broker::FormatOptions> automatic_format_options(const broker::BrokerConfig& config,
                                                              const broker::AutomaticFormat& plan) {
  if (config.uses_znodes()) return std::nullopt;
  broker::FormatOptions options{.cluster_id = plan.cluster_id, .ignore_formatted = true, .scram_users = plan.scram_users};
  bool is_new = false;
  bool has_lost_id = false;
  runtime::LinuxWorld world{{}};
  world.run([&] {
    const auto stored = broker::formatted_cluster(world, config);
    is_new = stored && stored->empty();
    has_lost_id = is_new && plan.cluster_id.empty() && broker::has_used_metadata_log(world, config);
    if (options.cluster_id.empty()) options.cluster_id = broker::new_cluster_id(world);
  });
  if (has_lost_id) return std::nullopt;  // a random id would be wrong, and the start asks for the right one
  if (plan.only_if_new && !is_new) return std::nullopt;
  if (!config.is_controller || config.bootstrap_servers.empty()) return options;
  if (!plan.initial_controllers.empty()) {
    options.first_voters = broker::FirstVoters::named;
    options.initial_controllers = plan.initial_controllers;
  } else if (bootstraps_from_itself(config)) {
    options.first_voters = broker::FirstVoters::standalone;
  } else if (plan.joins_quorum || !is_new) {
    options.first_voters = broker::FirstVoters::none;
  }
  return options;
}

}  // namespace squall::tools
