#include "tools/broker/link.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <utility>

#include "broker/config/client_config.h"
#include "broker/config/link_settings.h"
#include "broker/config/quorum_addresses.h"
#include "broker/link/source.h"
#include "core/base/json.h"
#include "core/base/text.h"
#include "core/client/client_properties.h"
#include "core/client/links.h"
#include "core/runtime/deadline.h"
#include "core/runtime/linux/linux_world.h"
#include "raft/controller/decision.h"

namespace squall::tools {
namespace link_command {
namespace {

using client::LinkDescription;
using client::LinkError;
using client::LinkResult;
using Links = std::vector<LinkDescription>;

// For undoing an action after the command's own time limit has passed.
constexpr Duration undo_timeout = std::chrono::seconds{10};
// A coordinator can report its first pass before its own metadata has the new mirrors.
constexpr Duration new_mirror_wait = std::chrono::seconds{1};

std::optional<std::string> usage_error(const LinkArguments& arguments) {
  const std::string& action = arguments.action;
  const bool takes_settings = action == "create" || action == "alter";
  const bool has_settings = arguments.source || !arguments.source_config.empty() || arguments.pattern || !arguments.set.empty();
  if (arguments.name.empty() && action != "list") return fmt::format("link {} needs the link's name", action);
  if (!takes_settings && (has_settings || arguments.no_wait)) {
    return "--source, --source-config, --pattern, --set and --no-wait apply only to create and alter";
  }
  if (action != "alter" && !arguments.unset.empty()) return "--unset applies only to alter";
  if ((action == "list" || action == "delete") && !arguments.topics.empty()) {
    return fmt::format("--topic does not apply to {}", action);
  }
  if (action == "alter" && !has_settings && arguments.topics.empty() && arguments.unset.empty()) {
    return "link alter needs a change: --source, --source-config, --topic, --pattern, --set or --unset";
  }
  for (const std::string& topic : arguments.topics) {
    if (raft::check_topic_name(topic)) return fmt::format("--topic {}: not a topic name; give one topic per --topic", topic);
  }
  return std::nullopt;
}

std::expected<broker::ClientConfig, std::string> read_properties(std::string_view option, const std::string& path,
                                                                 broker::ConfigSource source) {
  if (path.empty()) return {};
  auto text = source.read_file(path);
  if (!text) return std::unexpected(fmt::format("{}: cannot read {}: {}", option, path, text.error()));
  source.file = path;
  source.text = *std::move(text);
  return broker::parse_client_config(source);
}

std::expected<client::LinkSettings, std::string> settings_of(const LinkArguments& arguments,
                                                             const broker::ConfigSource& source) {
  const auto file = read_properties("--source-config", arguments.source_config, source);
  if (!file) return std::unexpected(file.error());
  client::LinkSettings settings;
  for (const auto& [key, value] : file->properties) {
    if (broker::is_link_key(key)) {
      settings[key] = value;
    } else if (!key.starts_with("config.providers")) {
      fmt::print(stderr, "squall-broker: warning: {}: {}: not a link setting; ignored\n", printable(arguments.source_config),
                 printable(key));
    }
  }
  if (arguments.source) settings["bootstrap.servers"] = arguments.source;
  if (arguments.pattern) settings["topics.pattern"] = arguments.pattern;
  std::string topics;
  for (const std::string& topic : arguments.topics) topics += (topics.empty() ? "" : ",") + topic;
  if (!topics.empty()) settings["topics"] = topics;
  for (const std::string& text : arguments.set) {
    const std::size_t equals = text.find('=');
    if (equals == std::string::npos || equals == 0) return std::unexpected("--set: write it as key=value");
    settings[text.substr(0, equals)] = text.substr(equals + 1);
  }
  for (const std::string& key : arguments.unset) settings[key] = std::nullopt;
  for (const auto& [key, value] : settings) {
    if (!broker::is_link_key(key)) {
      return std::unexpected(fmt::format("unknown link setting '{}'; docs/reference/cluster-linking.md lists them", key));
    }
    if (auto wrong = value ? broker::check_link_setting(key, *value) : std::nullopt) return std::unexpected(*std::move(wrong));
  }
  if (arguments.action != "create") return settings;
  if (!settings.contains("bootstrap.servers")) return std::unexpected("link create needs --source HOST:PORT");
  if (!settings.contains("topics") && !settings.contains("topics.pattern")) {
    return std::unexpected("link create needs the topics to mirror: --topic NAME or --pattern REGEX");
  }
  return settings;
}

Json warning_json(const protocol::MirrorWarning& warning) {
  const auto known = [](std::int64_t number) { return number < 0 ? Json{} : Json{number}; };
  return Json::object({{"kind", warning.kind},
                       {"partition", known(warning.partition)},
                       {"from_offset", known(warning.from)},
                       {"to_offset", known(warning.to)},
                       {"producer_id", known(warning.producer)},
                       {"message", warning.message}});
}

// No `topics` means all.
void print_warnings(std::FILE* stream, std::string_view prefix, const LinkDescription& link,
                    const std::vector<std::string>& topics) {
  constexpr std::size_t lines_per_kind = 10;
  for (const client::MirrorDescription& mirror : link.mirrors) {
    if (!topics.empty() && std::ranges::find(topics, mirror.topic) == topics.end()) continue;
    const std::string start = fmt::format("{}warning: topic '{}'", prefix, printable(mirror.topic));
    std::map<std::string, std::size_t> counts;
    for (const protocol::MirrorWarning& warning : mirror.warnings) {
      if (++counts[warning.kind] > lines_per_kind) continue;
      fmt::print(stream, "{}{}: {}\n", start, warning.partition < 0 ? "" : fmt::format(", partition {}", warning.partition),
                 printable(warning.message));
    }
    for (const auto& [kind, count] : counts) {
      if (count <= lines_per_kind) continue;
      fmt::print(stream, "{}: {} more of kind {}; `link list --json` has all\n", start, count - lines_per_kind,
                 printable(kind));
    }
  }
}

Json json_of(const LinkDescription& link) {
  const auto text_or_null = [](const std::string& text) { return text.empty() ? Json{} : Json{text}; };
  Json settings = Json::object();
  for (const auto& [key, value] : link.settings) settings.add(key, value ? Json{*value} : Json{});
  const auto mirror_json = [&](const client::MirrorDescription& mirror) {
    return Json::object({{"topic", mirror.topic},
                         {"state", mirror.state ? name_of(*mirror.state) : "not_mirrored"},
                         {"partitions", mirror.partitions},
                         {"lag", mirror.lag ? Json{*mirror.lag} : Json{}},
                         {"reason", text_or_null(mirror.reason)},
                         {"warnings", Json::array(mirror.warnings, warning_json)}});
  };
  return Json::object({{"name", link.name},
                       {"state", name_of(link.state)},
                       {"health", link.health},
                       {"error", text_or_null(link.error)},
                       {"source_cluster_id", text_or_null(link.source_cluster_id)},
                       {"coordinator", link.coordinator},
                       {"settings", std::move(settings)},
                       {"mirrors", Json::array(link.mirrors, mirror_json)}});
}

void print_link(const LinkDescription& link) {
  const bool is_idle = link.state == protocol::LinkState::paused || link.state == protocol::LinkState::stopped;
  const std::string health = is_idle && link.health == "unknown" ? "" : fmt::format(", health {}", printable(link.health));
  fmt::print("link {}: {}{}, source cluster {}, coordinator {}\n", printable(link.name), name_of(link.state), health,
             link.source_cluster_id.empty() ? "unknown" : printable(link.source_cluster_id), link.coordinator.value());
  if (!link.error.empty()) fmt::print("  error: {}\n", printable(link.error));
  for (const auto& [key, value] : link.settings) fmt::print("  {}={}\n", printable(key), printable(value.value_or("[hidden]")));
  if (link.mirrors.empty()) return fmt::print("  no mirror topics\n");
  std::size_t width = std::string_view{"TOPIC"}.size();
  for (const auto& mirror : link.mirrors) width = std::max(width, mirror.topic.size());
  fmt::print("  {:{}}  {:12}  {:>10}  {:>10}  REASON\n", "TOPIC", width, "STATE", "PARTITIONS", "LAG");
  for (const auto& mirror : link.mirrors) {
    fmt::print("  {:{}}  {:12}  {:>10}  {:>10}{}{}\n", printable(mirror.topic), width,
               mirror.state ? name_of(*mirror.state) : "not_mirrored", mirror.partitions,
               mirror.lag ? std::to_string(*mirror.lag) : "-", mirror.reason.empty() ? "" : "  ", printable(mirror.reason));
  }
}

// A server's message may end with a period.
void append_clause(std::string& message, std::string_view clause) {
  if (message.ends_with('.')) message.pop_back();
  message += fmt::format("; {}", clause);
}

// The coordinator lists topics without a mirror only while the link creates mirrors.
void add_named_topics(LinkDescription& link) {
  if (link.state != protocol::LinkState::paused && link.state != protocol::LinkState::stopped) return;
  broker::ConfigValues settings;
  for (const auto& [key, value] : link.settings) {
    if (value) settings[key] = *value;
  }
  const broker::LinkFilter filter{settings, "topics"};
  for (const std::string& topic : filter.names()) {
    const auto at = std::ranges::lower_bound(link.mirrors, topic, {}, &client::MirrorDescription::topic);
    if (!filter.selects(topic) || (at != link.mirrors.end() && at->topic == topic)) continue;
    link.mirrors.insert(at, {.topic = topic,
                             .state = std::nullopt,
                             .partitions = 0,
                             .lag = std::nullopt,
                             .reason = fmt::format("the link is {} and creates no mirrors", name_of(link.state))});
  }
}

// Why a finished promotion or failover did less than its name promises. Success of `promote` means that the mirrors have
// all that the source has.
std::optional<std::string> cutover_error(const LinkArguments& arguments, const LinkDescription& link) {
  constexpr std::string_view remedy = "correct the link's topics with `link alter`, then run `link resume` and promote again";
  std::string failed_over;
  std::string unmirrored;
  bool has_mirror = false;
  for (const client::MirrorDescription& mirror : link.mirrors) {
    if (!arguments.topics.empty() && std::ranges::find(arguments.topics, mirror.topic) == arguments.topics.end()) continue;
    has_mirror = has_mirror || mirror.state.has_value();
    if (mirror.state && mirror.state != protocol::MirrorState::failed_over) continue;
    std::string& names = mirror.state ? failed_over : unmirrored;
    names += fmt::format("{}'{}'", names.empty() ? "" : ", ", mirror.topic);
  }
  if (!has_mirror) return fmt::format("link '{}' has no mirror, and is now stopped; {}", link.name, remedy);
  if (arguments.action != "promote" || (failed_over.empty() && unmirrored.empty())) return std::nullopt;
  std::string error;
  if (!failed_over.empty())
    error += fmt::format("a failover ended the mirroring of {}, so records may be missing; ", failed_over);
  if (!unmirrored.empty()) error += fmt::format("there is no mirror of {}: {}; ", unmirrored, remedy);
  return error + (arguments.topics.empty() ? "all mirrors of the link are writable" : "the named mirrors are writable");
}

void warn_of_unmirrored_topics(const LinkDescription& link) {
  if (link.mirrors.empty() && link.health == "ok") {
    fmt::print(stderr,
               "squall-broker: warning: the link selects no topic of the source yet; a pattern is a regular expression that "
               "must match the whole name, such as 'orders.*'\n");
  }
  for (const client::MirrorDescription& mirror : link.mirrors) {
    if (mirror.state) continue;
    fmt::print(stderr, "squall-broker: warning: topic '{}' is not mirrored: {}\n", printable(mirror.topic),
               printable(mirror.reason));
  }
}

struct Command {
  runtime::World& world;
  const LinkArguments& arguments;
  const client::LinkSettings& settings;
  client::LinkAdmin& links;
  Instant deadline;

  [[nodiscard]] LinkResult<Links> list() const {
    const auto names = links.list(deadline);
    if (!names) return std::unexpected(names.error());
    Links all;
    for (const std::string& name : *names) {
      auto link = links.describe(name, deadline);
      if (!link && link.error().code != protocol::ErrorCode::resource_not_found) return std::unexpected(link.error());
      if (link) all.push_back(*std::move(link));
    }
    return all;
  }

  // A link that never reached its source is removed, so that the corrected command can be repeated.
  [[nodiscard]] LinkResult<LinkDescription> create() const {
    const bool existed = links.describe(arguments.name, deadline).has_value();
    if (auto created = links.create(arguments.name, settings, deadline); !created) return std::unexpected(created.error());
    if (arguments.no_wait) return links.describe(arguments.name, deadline);
    auto link = links.wait_until_connected(arguments.name, deadline);
    if (link || existed) return link;
    const bool removed = links.remove(arguments.name, runtime::deadline_in(world, undo_timeout)).has_value();
    append_clause(link.error().message, removed ? "the link was not created" : "the link exists and keeps trying");
    return link;
  }

  [[nodiscard]] LinkResult<LinkDescription> alter() const {
    if (auto altered = links.alter(arguments.name, settings, deadline); !altered) return std::unexpected(altered.error());
    if (arguments.no_wait) return links.describe(arguments.name, deadline);
    auto link = links.wait_until_connected(arguments.name, deadline);
    if (!link) append_clause(link.error().message, "the new settings are stored");
    return link;
  }

  [[nodiscard]] LinkResult<LinkDescription> run_on_link() const {
    const std::string& action = arguments.action;
    if (action == "create") return create();
    if (action == "alter") return alter();
    if (action == "promote" || action == "failover") {
      auto link = action == "promote" ? links.promote(arguments.name, arguments.topics, deadline)
                                      : links.fail_over(arguments.name, arguments.topics, deadline);
      if (!link && link.error().kind == LinkError::Kind::timed_out) {
        append_clause(link.error().message,
                      action == "promote"
                          ? "the promotion continues: repeat the command to wait, `link resume` cancels it, and "
                            "`link failover` ends it without the source"
                          : "the failover continues when every partition has a leader");
      }
      return link;
    }
    LinkResult<void> done;
    if (action == "pause") done = links.pause(arguments.name, arguments.topics, deadline);
    if (action == "resume") done = links.resume(arguments.name, arguments.topics, deadline);
    if (!done) return std::unexpected(done.error());
    return links.describe(arguments.name, deadline);
  }

  [[nodiscard]] LinkResult<Links> run() const {
    if (arguments.name.empty()) return list();
    if (arguments.action == "delete") {
      if (auto removed = links.remove(arguments.name, deadline); !removed) return std::unexpected(removed.error());
      return Links{};
    }
    const auto link = run_on_link();
    if (!link) return std::unexpected(link.error());
    return Links{*link};
  }
};

// The client library retries a failed connection without keeping its cause.
std::optional<std::string> connection_error(runtime::World& world, const client::ClusterOptions& options, Instant deadline) {
  std::optional<std::string> error;
  for (const runtime::Endpoint& endpoint : options.bootstrap) {
    const auto connection = client::Connection::open(world, endpoint, options.connection, deadline);
    // A SASL listener accepts a client without credentials until its first real request.
    const auto served =
        connection ? (*connection)->call(protocol::MetadataRequest{}, deadline) : std::unexpected(connection.error());
    if (served) return std::nullopt;
    error = fmt::format("the destination broker at {}: {}", to_string(endpoint),
                        broker::explain_source_error(options, served.error()));
  }
  return error;
}

bool lacks_links(client::LinkAdmin& links, Instant deadline) {
  const auto names = links.list(deadline);
  return !names && names.error().code == protocol::ErrorCode::unsupported_version;
}

std::expected<Links, broker::StartError> connect_and_run(runtime::World& world, const LinkArguments& arguments,
                                                         client::ClusterOptions options, const broker::ClientConfig& config,
                                                         const client::LinkSettings& settings) {
  const Instant deadline = runtime::deadline_in(world, std::chrono::milliseconds{arguments.timeout_ms});
  auto security = client::security_from_properties(world, config.properties, config.jaas_file);
  if (!security) {
    return broker::cannot_start(ExitCode::bad_usage, fmt::format("{}: {}", arguments.command_config, security.error()));
  }
  options.connection.client_id = "squall-link-command";
  options.connection.security = *std::move(security);
  if (auto error = connection_error(world, options, deadline)) return broker::cannot_start(ExitCode::check_failed, *error);
  client::Admin admin{world, std::move(options)};
  client::LinkAdmin links{admin};
  auto result =
      Command{.world = world, .arguments = arguments, .settings = settings, .links = links, .deadline = deadline}.run();
  const std::string& action = arguments.action;
  const auto fail = [&](const std::string& why) {
    return broker::cannot_start(ExitCode::check_failed, fmt::format("link {}: {}", action, why));
  };
  if (!result && result.error().kind == LinkError::Kind::rejected && lacks_links(links, deadline)) {
    return fail(
        fmt::format("the cluster at {} does not support cluster linking; --bootstrap-server must name the destination, a "
                    "Squall cluster in KRaft mode",
                    arguments.bootstrap_server));
  }
  if (!result) return fail(result.error().message);
  for (LinkDescription& link : *result) {
    if ((action == "create" || action == "alter") && link.mirrors.empty() && link.health == "ok") {
      world.sleep_until(runtime::deadline_in(world, new_mirror_wait));
      link = links.describe(link.name, deadline).value_or(link);
    }
    add_named_topics(link);
    const bool is_cutover = action == "promote" || action == "failover";
    if (action != "list")
      print_warnings(stderr, "squall-broker: ", link, is_cutover ? arguments.topics : std::vector<std::string>{});
    if (const auto error = is_cutover ? cutover_error(arguments, link) : std::nullopt) return fail(*error);
    if (action == "create" || action == "alter" || (is_cutover && arguments.topics.empty())) warn_of_unmirrored_topics(link);
    if (action == "failover" && std::ranges::count(link.mirrors, std::optional{protocol::MirrorState::failed_over},
                                                   &client::MirrorDescription::state) > 0) {
      fmt::print(stderr,
                 "squall-broker: warning: failed-over topics lack any records and group offsets that were not yet mirrored; "
                 "a transaction over several partitions may be torn\n");
    }
  }
  return *std::move(result);
}

}  // namespace
}  // namespace link_command

std::expected<void, broker::StartError> manage_link(const LinkArguments& arguments, const broker::ConfigSource& environment) {
  if (auto wrong = link_command::usage_error(arguments)) return broker::cannot_start(ExitCode::bad_usage, *wrong);
  client::ClusterOptions options;
  options.bootstrap = broker::parse_bootstrap_servers(arguments.bootstrap_server).value_or(options.bootstrap);
  if (options.bootstrap.empty()) return broker::cannot_start(ExitCode::bad_usage, "give --bootstrap-server as HOST:PORT");
  const auto config = link_command::read_properties("--command-config", arguments.command_config, environment);
  if (!config) return broker::cannot_start(ExitCode::bad_usage, config.error());
  const bool takes_settings = arguments.action == "create" || arguments.action == "alter";
  const auto settings = takes_settings ? link_command::settings_of(arguments, environment) : client::LinkSettings{};
  if (!settings) return broker::cannot_start(ExitCode::bad_usage, settings.error());

  runtime::LinuxOptions quiet;
  quiet.least_level = runtime::EventLevel::off;
  runtime::LinuxWorld world{quiet};
  std::expected<link_command::Links, broker::StartError> links;
  world.run([&] { links = link_command::connect_and_run(world, arguments, options, *config, *settings); });
  if (!links) return std::unexpected(links.error());
  if (arguments.json) {
    fmt::print("{}\n", Json::object({{"links", Json::array(*links, link_command::json_of)}}).dump());
  } else if (links->empty()) {
    fmt::print("{}\n", arguments.action == "delete" ? fmt::format("deleted link {}", printable(arguments.name)) : "no links");
  } else {
    for (const client::LinkDescription& link : *links) {
      link_command::print_link(link);
      if (arguments.action == "list") link_command::print_warnings(stdout, "  ", link, {});
    }
  }
  return {};
}

}  // namespace squall::tools
