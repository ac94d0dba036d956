// squall-broker: the broker on the real world.
#include <fmt/format.h>
#include <netdb.h>
#include <sys/resource.h>
#include <unistd.h>

#include <CLI/CLI.hpp>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/config_check.h"
#include "broker/metrics/metric_catalogue.h"
#include "broker/run_node.h"
#include "broker/security/tls/node_tls.h"
#include "broker/storage/accept_loss.h"
#include "broker/storage/format.h"
#include "broker/storage/lost_identity.h"
#include "broker/storage/repair_metadata.h"
#include "broker/storage/verify.h"
#include "broker/tiered/store/s3_files.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "core/runtime/linux/installation.h"
#include "core/runtime/linux/linux_world.h"
#include "tools/broker/check_cluster.h"
#include "tools/broker/format.h"
#include "tools/broker/link.h"
#include "tools/broker/login.h"
#include "tools/broker/restore.h"
#include "tools/broker/zookeeper.h"

namespace {

using squall::ExitCode;
using squall::broker::BrokerConfig;
using squall::broker::ConfigSource;
using squall::broker::StartError;

struct Arguments {
  std::string config_file;
  std::vector<std::string> overrides;
  std::string data_dir;
  int port = -1;
  std::string events = "info";
  squall::tools::RestoreArguments restore;
  std::optional<squall::broker::FormatOptions> format;  // format the directories and end
  bool kafka_env = false;
  bool check_config = false;
  bool verify = false;
  bool json = false;
  bool repair_metadata = false;
  bool accept_loss = false;
  std::vector<std::string> partitions;
  bool show_version = false;
  bool show_config_help = false;
  bool show_config_reference = false;
  bool show_metrics_reference = false;
};

int complain(ExitCode code, std::string_view what) {
  fmt::print(stderr, "squall-broker: {}\n", squall::printable(what));
  return static_cast<int>(code);
}

std::expected<std::string, std::string> read_file(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::ostringstream text;
  if (in) (void)in.peek();  // a folder opens like a file, and only reading tells
  if (in) text << in.rdbuf();
  if (!in) return std::unexpected(std::strerror(errno));
  return text.str();
}

std::expected<ConfigSource, std::string> config_source(const Arguments& arguments) {
  ConfigSource source;
  std::array<char, 4096> here{};
  if (::getcwd(here.data(), here.size()) != nullptr) source.working_dir = here.data();
  if (!arguments.config_file.empty()) {
    auto text = read_file(arguments.config_file);
    if (!text) {
      return std::unexpected(
          fmt::format("cannot read {}: {}; give an existing file with --config", arguments.config_file, text.error()));
    }
    source.file = arguments.config_file;
    source.text = *std::move(text);
  }
  source.read_file = read_file;
  source.reads_kafka_variables = arguments.kafka_env;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text{*entry};
    const std::size_t equals = text.find('=');
    if (equals != std::string_view::npos) source.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  if (!arguments.data_dir.empty()) source.overrides.emplace_back("log.dirs", arguments.data_dir);
  if (arguments.port >= 0) source.overrides.emplace_back("listeners", fmt::format("PLAINTEXT://:{}", arguments.port));
  for (const std::string& override_text : arguments.overrides) {
    const std::size_t equals = override_text.find('=');
    if (equals == std::string::npos || equals == 0) {
      return std::unexpected(fmt::format("--override {}: write it as key=value", override_text));
    }
    source.overrides.emplace_back(override_text.substr(0, equals), override_text.substr(equals + 1));
  }
  return source;
}

// This machine's name if others can resolve it, else the loopback address.
std::string own_name() {
  std::array<char, 256> name{};
  if (::gethostname(name.data(), name.size() - 1) != 0) return "127.0.0.1";
  addrinfo* found = nullptr;
  if (::getaddrinfo(name.data(), nullptr, nullptr, &found) != 0) return "127.0.0.1";
  ::freeaddrinfo(found);
  return name.data();
}

// A listener on all interfaces must still be told to others by a name.
void advertise(BrokerConfig& config) {
  const auto advertise_one = [](squall::broker::ListenerConfig& listener) {
    const bool everywhere = listener.host.empty() || listener.host == "0.0.0.0" || listener.host == "::";
    if (everywhere && listener.advertised_host.empty()) listener.advertised_host = own_name();
  };
  for (auto& listener : config.listeners) advertise_one(listener);
  for (auto& listener : config.controller_listeners) advertise_one(listener);
}

squall::runtime::EventLevel event_level(const std::string& name) {
  using enum squall::runtime::EventLevel;
  return name == "debug" ? debug : name == "warn" ? warn : name == "off" ? off : info;
}

// A broker holds a descriptor for each connection and several for each partition: as many as it may have, not the cautious
// number that a shell hands down.
void raise_open_files_limit(squall::runtime::EventLevel least_level) {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= limit.rlim_max) return;
  const rlimit raised{.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  if (::setrlimit(RLIMIT_NOFILE, &raised) != 0) {
    fmt::print(stderr, "squall-broker: warning: open files stay limited to {}: {}\n", limit.rlim_cur, std::strerror(errno));
  } else if (least_level <= squall::runtime::EventLevel::info) {
    fmt::print(stderr, "squall-broker: open files: limit raised from {} to {}\n", limit.rlim_cur, limit.rlim_max);
  }
}

squall::runtime::LinuxOptions server_options(const Arguments& arguments) {
  squall::runtime::LinuxOptions options;
  options.handle_signals = true;
  options.least_level = event_level(arguments.events);
  options.on_impatience = [] {
    std::_Exit(complain(ExitCode::cut_short,
                        "a second signal interrupted the shutdown; the next start recovers "
                        "the logs; for a clean shutdown, send one signal and wait"));
  };
  raise_open_files_limit(options.least_level);
  return options;
}

class LinuxHost final : public squall::broker::NodeHost {
 public:
  explicit LinuxHost(squall::runtime::LinuxWorld& world) : world_{world} {}
  void wait_for_stop() override { world_.wait_for_stop(); }
  void request_stop() override { world_.request_stop(); }

 private:
  squall::runtime::LinuxWorld& world_;
};

int serve(const BrokerConfig& config, const Arguments& arguments) {
  squall::runtime::LinuxWorld world{server_options(arguments)};
  LinuxHost host{world};
  std::expected<void, StartError> result;
  world.run([&] { result = squall::broker::run_node(world, config, host); });
  // It has stopped: a repeat is late, not a kill.
  for (const int stop : {SIGTERM, SIGINT, SIGHUP}) (void)std::signal(stop, SIG_IGN);
  return result ? 0 : complain(result.error().code, result.error().message);  // the reason follows all events
}

int format(const BrokerConfig& config, const squall::broker::FormatOptions& options) {
  squall::runtime::LinuxWorld world{{}};
  int code = 0;
  world.run([&] {
    const auto formatted = squall::broker::format_node(world, config, options);
    if (!formatted) {
      code = complain(formatted.error().code, formatted.error().message);
      return;
    }
    for (const std::string& line : *formatted) fmt::print("{}\n", squall::printable(line));
    if (formatted->empty()) fmt::print("all directories are already formatted\n");
  });
  return code;
}

int format_automatically(const BrokerConfig& config, const squall::broker::FormatOptions& options) {
  std::expected<void, std::string> owned;
  {
    squall::runtime::LinuxWorld world{{}};
    world.run([&] { owned = squall::broker::check_logs_have_owner(world, config); });
  }
  return owned ? format(config, options) : complain(ExitCode::bad_usage, owned.error());
}

int verify(const BrokerConfig& config, bool json) {
  squall::runtime::LinuxWorld world{{}};
  squall::log::VerifyReport report;
  world.run([&] { report = squall::broker::verify_node(world, config); });
  fmt::print("{}", json ? squall::broker::verify_report_json(report) : squall::broker::verify_report_text(report));
  return squall::broker::verify_exit_code(report);
}

void add_verify(CLI::App& app, Arguments& into) {
  CLI::App* verify =
      app.add_subcommand("verify", "check the log directories of a stopped node without changing them, and exit");
  verify->footer(
      "Give the node's server.properties with --config FILE, or one directory with --data-dir.\n"
      "Exit codes: 0 no damage; 1 damage; 2 bad usage; 4 a file is unreadable, or the node is running.");
  verify->add_flag("--json", into.json, "print JSON on standard output");
  verify->callback([&into] { into.verify = true; });
}

int repair_metadata(const BrokerConfig& config) {
  squall::runtime::LinuxWorld world{{}};
  std::expected<std::string, StartError> kept;
  world.run([&] { kept = squall::broker::repair_metadata(world, config); });
  if (!kept) return complain(kept.error().code, kept.error().message);
  fmt::print("moved the metadata log to {}; start the node, and delete that directory once it has caught up\n",
             squall::printable(*kept));
  return 0;
}

void add_repair_metadata(CLI::App& app, Arguments& into) {
  CLI::App* repair = app.add_subcommand(
      "repair-metadata", "set a stopped node's damaged metadata log aside, so that it is fetched again, and exit");
  repair->footer(
      "Give the node's server.properties with --config FILE. A majority of the voters must be intact without this node.\n"
      "A voter abstains from elections until it has caught up. It must belong to a static quorum of at least three;\n"
      "in a dynamic quorum, replace the voter instead (docs/reference/voters.md).");
  repair->callback([&into] { into.repair_metadata = true; });
}

int accept_loss(const BrokerConfig& config, const std::vector<std::string>& partitions) {
  squall::runtime::LinuxWorld world{{}};
  std::expected<std::string, StartError> text;
  world.run([&] { text = squall::broker::accept_losses(world, config, partitions); });
  if (!text) return complain(text.error().code, text.error().message);
  fmt::print("{}", *text);
  return 0;
}

void add_accept_loss(CLI::App& app, Arguments& into) {
  CLI::App* accept =
      app.add_subcommand("accept-loss", "let damaged partitions continue without the records that no replica has, and exit");
  accept->footer(
      "Give the node's server.properties with --config FILE. The node may be running (docs/reference/storage-faults.md).");
  accept->add_option("--partition", into.partitions, "a partition that log-damaged names, such as orders-0")
      ->type_name("TOPIC-N");
  accept->add_flag("--all")->description("every damaged partition of this node");
  accept->require_option(1);
  accept->callback([&into] { into.accept_loss = true; });
}

CLI::App* add_login(CLI::App& app, squall::tools::LoginArguments& into) {
  CLI::App* login = app.add_subcommand("login", "connect to a listener with Kafka's client properties, and exit");
  login->footer("Exit codes: 0 connected; 1 the connection, TLS handshake or SASL login failed; 2 bad usage.");
  login->add_option("address", into.address, "the listener, as HOST:PORT")->required();
  login->add_option("--command-config", into.command_config, "client properties: security.protocol, ssl.* and sasl.*")
      ->required();
  login->add_option("--timeout-ms", into.timeout_ms, "time limit (default: 10000)")->check(CLI::PositiveNumber);
  CLI::Option* key = login->add_option("--api-key", into.api_key,
                                       "send standard input as the body of this request, and print the response's body");
  login->add_option("--api-version", into.api_version, "that request's version")->needs(key);
  return login;
}

int log_in(const squall::tools::LoginArguments& arguments) {
  auto text = read_file(arguments.command_config);
  if (!text) {
    return complain(ExitCode::bad_usage,
                    fmt::format("--command-config: cannot read {}: {}", arguments.command_config, text.error()));
  }
  ConfigSource source = config_source({}).value();
  source.file = arguments.command_config;
  source.text = *std::move(text);
  const auto done = squall::tools::log_in(arguments, source);
  return done ? 0 : complain(done.error().code, done.error().message);
}

CLI::App* add_link(CLI::App& app, squall::tools::LinkArguments& into) {
  CLI::App* link = app.add_subcommand("link", "manage the links that mirror topics from other clusters, and exit");
  link->footer(
      "Actions: create NAME --source HOST:PORT; list [NAME]; alter, pause, resume, promote, failover or delete NAME.\n"
      "promote waits until the mirrors have all records and group offsets; stop the source's clients first.\n"
      "failover makes them writable at once, without the source. See docs/reference/cluster-linking.md.\n"
      "Exit codes: 0 done; 1 failed, rejected or timed out; 2 bad usage.");
  link->add_option("action", into.action, "what to do")
      ->required()
      ->check(CLI::IsMember({"create", "list", "alter", "pause", "resume", "promote", "failover", "delete"}));
  link->add_option("name", into.name, "the link's name");
  link->add_option("--bootstrap-server", into.bootstrap_server, "the destination cluster, as HOST:PORT[,...]")->required();
  link->add_option("--command-config", into.command_config, "client properties for the destination");
  link->add_option("--source", into.source, "create, alter: the source cluster, as HOST:PORT[,...]");
  link->add_option("--source-config", into.source_config, "create, alter: link settings and client properties for the source");
  link->add_option("--topic", into.topics, "a topic to mirror, or the mirror to act on; may be repeated")
      ->allow_extra_args(false);
  link->add_option("--pattern", into.pattern, "create, alter: mirror all topics that match this regular expression");
  link->add_option("--set", into.set, "create, alter: a link setting, as key=value; may be repeated")->allow_extra_args(false);
  link->add_option("--unset", into.unset, "alter: a link setting to remove; may be repeated")->allow_extra_args(false);
  link->add_flag("--no-wait", into.no_wait, "create, alter: do not wait until the link has reached its source");
  link->add_option("--timeout-ms", into.timeout_ms, "time limit (default: 60000)")->check(CLI::PositiveNumber);
  link->add_flag("--json", into.json, "print JSON on standard output");
  return link;
}

int manage_link(const squall::tools::LinkArguments& arguments) {
  const auto done = squall::tools::manage_link(arguments, config_source({}).value());
  return done ? 0 : complain(done.error().code, done.error().message);
}

int check_cluster(const squall::tools::CheckClusterArguments& arguments) {
  const auto done = squall::tools::check_cluster(arguments, config_source({}).value());
  return done ? 0 : complain(done.error().code, done.error().message);
}

int print_random_uuid() {
  squall::runtime::LinuxWorld world{{}};
  world.run([&] { fmt::print("{}\n", squall::broker::new_cluster_id(world)); });
  return 0;
}

void print_warnings(const std::vector<std::string>& lines) {
  for (const std::string& line : lines) fmt::print(stderr, "squall-broker: warning: {}\n", squall::printable(line));
}

// Returns the error of the TLS stores, if any.
std::optional<std::string> check_files(const BrokerConfig& config) {
  const bool uses_tls = config.any_protocol(squall::runtime::uses_tls);
  std::optional<std::string> error;
  if (!uses_tls && config.object_store == nullptr) return error;
  squall::runtime::LinuxWorld world{{.seed = std::nullopt, .least_level = squall::runtime::EventLevel::off}};
  world.run([&] {
    // These are warnings, because a broker starts without its store.
    if (config.object_store != nullptr) print_warnings(squall::broker::check_s3_files(world, *config.object_store));
    if (!uses_tls) return;
    squall::broker::NodeTls tls{world, config};
    if (const auto loaded = tls.load(); !loaded) error = loaded.error();
  });
  return error;
}

int check_config(const ConfigSource& source) {
  auto report = squall::broker::check_broker_config(source);
  print_warnings(report.warnings);
  if (auto error = report.config ? check_files(*report.config) : std::nullopt) report.errors.push_back(*std::move(error));
  if (report.errors.size() > 1)
    complain(ExitCode::bad_usage, fmt::format("{} settings cannot be honoured:", report.errors.size()));
  int code = 0;
  for (const std::string& error : report.errors) code = complain(ExitCode::bad_usage, error);
  return code;
}

int run(const Arguments& arguments) {
  const auto source = config_source(arguments);
  if (!source) return complain(ExitCode::bad_usage, source.error());
  if (arguments.check_config) return check_config(*source);
  auto parsed = squall::broker::parse_broker_config(*source);
  if (!parsed)
    return check_config(*source) != 0 ? static_cast<int>(ExitCode::bad_usage) : complain(ExitCode::bad_usage, parsed.error());
  if (arguments.restore.is_requested) {
    const auto done = squall::tools::restore_topic(arguments.restore, parsed->config, config_source({}).value());
    return done ? 0 : complain(done.error().code, done.error().message);
  }
  print_warnings(parsed->warnings);
  print_warnings(parsed->advice);
  if (arguments.repair_metadata) return repair_metadata(parsed->config);
  if (arguments.accept_loss) return accept_loss(parsed->config, arguments.partitions);
  if (arguments.verify) return verify(parsed->config, arguments.json);
  advertise(parsed->config);
  if (arguments.format) return format(parsed->config, *arguments.format);
  const auto plan = arguments.kafka_env ? squall::broker::load_settings(*source).format : std::nullopt;
  if (const auto options = plan ? squall::tools::automatic_format_options(parsed->config, *plan) : std::nullopt) {
    if (const int code = format_automatically(parsed->config, *options); code != 0) return code;
    (void)std::fflush(stdout);
  }
  return serve(parsed->config, arguments);
}

}  // namespace

int main(int argc, char** argv) {
  squall::runtime::isolate_bundled_openssl();
  Arguments arguments;
  CLI::App app{"squall-broker: a Kafka-compatible broker, controller, or both", "squall-broker"};
  app.add_option("-c,--config", arguments.config_file, "server.properties file, with Kafka's property names");
  app.add_option("--override", arguments.overrides, "key=value that overrides the file; may be repeated")->take_all();
  app.add_option("--data-dir", arguments.data_dir, "log directory (log.dirs)");
  app.add_option("--port", arguments.port, "port to listen on, on all interfaces (listeners); 0 picks a free port")
      ->check(CLI::Range(0, 65535));
  app.add_option("--events", arguments.events, "minimum level of logged events")
      ->check(CLI::IsMember({"debug", "info", "warn", "off"}));
  app.add_flag("--kafka-env", arguments.kafka_env, "read variables as the Apache, Confluent and Bitnami images do")
      ->envname("SQUALL_KAFKA_ENV");
  app.add_flag("--check-config", arguments.check_config, "print the warnings and errors of the configuration, and exit");
  app.add_flag("--version", arguments.show_version, "print the version and commit, and exit");
  app.add_flag("--help-config", arguments.show_config_help, "list all keys of server.properties, and exit");
  app.add_flag("--print-config-reference", arguments.show_config_reference, "print docs/reference/configuration.md, and exit");
  app.add_flag("--print-metrics-reference", arguments.show_metrics_reference,
               "print the tables of docs/reference/metrics.md, and exit");
  app.require_subcommand(0, 1);
  app.fallthrough();
  squall::tools::FormatArguments format_arguments;
  const CLI::App* format = add_format(app, format_arguments);
  add_verify(app, arguments);
  add_repair_metadata(app, arguments);
  add_accept_loss(app, arguments);
  squall::tools::LoginArguments login_arguments;
  const CLI::App* login = add_login(app, login_arguments);
  squall::tools::CheckClusterArguments check_arguments;
  const CLI::App* check = squall::tools::add_check_cluster(app, check_arguments);
  squall::tools::add_restore_topic(app, arguments.restore);
  squall::tools::LinkArguments link_arguments;
  const CLI::App* link = add_link(app, link_arguments);
  const CLI::App* zookeeper = app.add_subcommand(
      "zookeeper", "run a ZooKeeper-compatible server; --config names its zoo.cfg (docs/reference/zookeeper.md)");
  const CLI::App* random_uuid = app.add_subcommand("random-uuid", "print a new cluster id, and exit");
  try {
    const auto words = squall::tools::with_standard_format_options(*format, {argv + 1, argv + argc});
    app.parse(std::vector<std::string>{words.rbegin(), words.rend()});
  } catch (const CLI::ParseError& error) {
    const bool asked = error.get_exit_code() == 0;
    const std::string_view help = format->parsed()               ? "format --help"
                                  : login->parsed()              ? "login --help"
                                  : check->parsed()              ? "check-cluster --help"
                                  : link->parsed()               ? "link --help"
                                  : app.got_subcommand("verify") ? "verify --help"
                                                                 : "--help";
    if (!asked) return complain(ExitCode::bad_usage, fmt::format("{}; squall-broker {} lists the options", error.what(), help));
    (void)app.exit(error);
    return 0;
  }
  if (arguments.show_version) {
    const auto build = squall::tools::this_build();
    fmt::print("squall-broker {} (Kafka protocol 4.4) ({})\nbuild: {}\n", build.version, build.revision(),
               squall::tools::build_stamp.kind);
    return 0;
  }
  if (arguments.show_config_help) {
    fmt::print("{}", squall::broker::config_help());
    return 0;
  }
  if (arguments.show_metrics_reference) {
    fmt::print("{}", squall::broker::metric_reference_tables());
    return 0;
  }
  if (arguments.show_config_reference) {
    fmt::print("{}", squall::broker::config_reference_page());
    return 0;
  }
  if (login->parsed()) return ::log_in(login_arguments);
  if (check->parsed()) return ::check_cluster(check_arguments);
  if (link->parsed()) return ::manage_link(link_arguments);
  if (random_uuid->parsed()) return print_random_uuid();
  if (zookeeper->parsed() && arguments.check_config) return squall::tools::check_zookeeper_config(arguments.config_file);
  if (zookeeper->parsed()) return squall::tools::serve_zookeeper(arguments.config_file, server_options(arguments));
  if (format->parsed()) {
    auto options = format_options(format_arguments);
    if (!options) return complain(ExitCode::bad_usage, options.error());
    arguments.format = *std::move(options);
  }
  return run(arguments);
}
