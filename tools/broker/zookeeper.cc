#include "tools/broker/zookeeper.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <expected>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <vector>

#include "broker/config/java_options.h"
#include "broker/config/properties.h"
#include "broker/metrics/metrics_server.h"
#include "broker/zookeeper/config_file.h"
#include "broker/zookeeper/node.h"
#include "core/base/text.h"
#include "core/runtime/events.h"
#include "core/runtime/task.h"

namespace squall::tools {
namespace {

using zookeeper::NodeConfig;
using zookeeper::NodeError;

int complain(ExitCode code, std::string_view what) {
  fmt::print(stderr, "squall-broker: {}\n", printable(what));
  return static_cast<int>(code);
}

std::expected<std::string, std::string> read_text(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  std::ostringstream text;
  if (in) (void)in.peek();  // a folder opens like a file, and only reading tells
  if (in && in.peek() != std::ifstream::traits_type::eof()) text << in.rdbuf();
  if (in.bad() || (!in.eof() && !in)) return std::unexpected(fmt::format("cannot read {}: {}", path, std::strerror(errno)));
  return text.str();
}

std::string at_line(const std::string& file, std::size_t line, std::string_view what) {
  return line == 0 ? fmt::format("{}: {}", file, what) : fmt::format("{}:{}: {}", file, line, what);
}

std::expected<void, std::string> read_lines(const std::string& file, bool is_dynamic,
                                            std::vector<zookeeper::ConfigLine>& lines) {
  const auto text = read_text(file);
  if (!text) return std::unexpected(text.error());
  const auto properties = broker::parse_properties(*text);
  if (!properties) return std::unexpected(at_line(file, properties.error().line, properties.error().message));
  for (const broker::Property& one : *properties) {
    std::string value = one.value.substr(0, one.value.find_last_not_of(" \t") + 1);
    std::error_code error;
    if (one.key == "dataDir" && !value.empty()) value = std::filesystem::absolute(value, error).string();
    lines.push_back({.key = one.key, .value = std::move(value), .line = one.line, .in_dynamic_file = is_dynamic});
  }
  return {};
}

// The dynamic file that lists the servers; empty if there is none, or zoo.cfg lists them itself.
std::string dynamic_file_of(const std::vector<zookeeper::ConfigLine>& lines) {
  std::string file;
  for (const zookeeper::ConfigLine& line : lines) {
    if (line.key.starts_with("server.")) return {};
    if (line.key == "dynamicConfigFile") file = line.value;
  }
  return file;
}

std::expected<void, std::string> read_server_id(NodeConfig& config) {
  if (config.peers.empty()) return {};
  const std::string id_file = config.data_dir + "/myid";
  const auto myid = read_text(id_file);
  if (!myid)
    return std::unexpected(fmt::format("{}; write this server's id into it (the N of its server.N line)", myid.error()));
  if (const auto set = set_server_id(config, *myid); !set) return std::unexpected(fmt::format("{}: {}", id_file, set.error()));
  return {};
}

enum class ConfigUse : std::uint8_t { serve, check };

// A server that ignored dynamicConfigFile ran alone. Such servers used the same zxids for different transactions, which Zab
// cannot detect, so their data must not meet in an ensemble.
std::expected<void, std::string> mark_ensemble_member(const std::string& data_dir, ConfigUse use) {
  const std::string marker = data_dir + "/ensemble-member";
  std::error_code error;
  if (std::filesystem::exists(marker, error)) return {};
  for (std::filesystem::directory_iterator at{data_dir, error}, end; !error && at != end; at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (!name.starts_with("log.") && !name.starts_with("snapshot.")) continue;
    return std::unexpected(fmt::format(
        "{}: this data may be from a standalone server, because earlier versions ignored dynamicConfigFile; if so, replace the "
        "data of "
        "all servers, except myid, with that of one; then, or if the servers already were an ensemble, create the file {}",
        data_dir, marker));
  }
  if (use == ConfigUse::check || std::ofstream{marker}) return {};
  return std::unexpected(fmt::format("cannot create {}: {}", marker, std::strerror(errno)));
}

// ZooKeeper takes these settings from system properties as well as from zoo.cfg.
std::expected<void, std::string> check_zookeeper_jvm_options() {
  broker::ConfigSource source;
  source.read_file = read_text;
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text{*entry};
    source.environment.emplace(text.substr(0, text.find('=')), text.substr(text.find('=') + 1));
  }
  const broker::JavaOptions java{source, broker::JavaOptions::Program::zookeeper};
  for (const std::string_view name : {"zookeeper.sessionRequireClientSASLAuth", "zookeeper.enforce.auth.enabled"}) {
    const broker::JavaProperty* const property = java.system(name);
    if (!broker::is_java_true(property)) continue;
    return std::unexpected(
        property->place +
        ": authentication is not supported, so every client would be admitted; remove the option to accept that");
  }
  return {};
}

std::expected<NodeConfig, std::string> read_config(const std::string& file, ConfigUse use) {
  if (file.empty()) return std::unexpected("zookeeper needs --config FILE: the path of a zoo.cfg");
  if (auto checked = check_zookeeper_jvm_options(); !checked) return std::unexpected(checked.error());
  std::vector<zookeeper::ConfigLine> lines;
  if (auto read = read_lines(file, false, lines); !read) return std::unexpected(read.error());
  const std::string dynamic_file = dynamic_file_of(lines);
  if (!dynamic_file.empty()) {
    if (auto read = read_lines(dynamic_file, true, lines); !read)
      return std::unexpected(fmt::format("{}: dynamicConfigFile: {}", file, read.error()));
  }
  const auto located = [&](const zookeeper::ConfigProblem& problem) {
    return at_line(problem.in_dynamic_file ? dynamic_file : file, problem.line, problem.message);
  };
  auto parsed = zookeeper::parse_node_config(lines);
  if (!parsed) return std::unexpected(located(parsed.error()));
  if (auto read = read_server_id(parsed->config); !read) return std::unexpected(read.error());
  if (auto resolved = resolve_client_port(*parsed); !resolved) return std::unexpected(located(resolved.error()));
  for (const auto& warning : parsed->warnings) fmt::print(stderr, "squall-broker: warning: {}\n", printable(located(warning)));
  if (!dynamic_file.empty() && !parsed->config.peers.empty()) {
    if (auto marked = mark_ensemble_member(parsed->config.data_dir, use); !marked) return std::unexpected(marked.error());
  }
  return std::move(parsed->config);
}

// Null if the port is 0. The server must be stopped before `node` is destroyed.
zookeeper::NodeResult<std::shared_ptr<broker::MetricsServer>> serve_zookeeper_metrics(runtime::World& world,
                                                                                      const runtime::Endpoint& endpoint,
                                                                                      const zookeeper::Node& node) {
  if (endpoint.port == 0) return nullptr;
  auto server = broker::MetricsServer::open(world, endpoint, [&node] {
    return broker::NodeHealth{.not_ready = node.standing().serves ? "" : "the ensemble has no leader that this server follows"};
  });
  if (server) return *std::move(server);
  return zookeeper::node_error(ExitCode::bad_usage,
                               fmt::format("cannot listen on {} for the metrics: {}; change squall.metrics.port",
                                           to_string(endpoint), to_string(server.error())));
}

}  // namespace

int check_zookeeper_config(const std::string& config_file) {
  const auto config = read_config(config_file, ConfigUse::check);
  return config ? 0 : complain(ExitCode::bad_usage, config.error());
}

int serve_zookeeper(const std::string& config_file, runtime::LinuxOptions options) {
  auto config = read_config(config_file, ConfigUse::serve);
  if (!config) return complain(ExitCode::bad_usage, config.error());
  runtime::LinuxWorld world{std::move(options)};
  std::optional<NodeError> wrong;
  world.run([&] {
    const runtime::Endpoint metrics_at = config->metrics;
    zookeeper::Node node{world, *std::move(config)};
    if (const auto started = node.start(); !started) {
      wrong = started.error();
      return node.stop();
    }
    const auto metrics = serve_zookeeper_metrics(world, metrics_at, node);
    if (!metrics) {
      wrong = metrics.error();
      return node.stop();
    }
    const runtime::Endpoint at = node.client_endpoint();
    world.emit(runtime::EventName::listener_opened, {{"host", at.host}, {"port", std::int64_t{at.port}}});
    auto stopper = runtime::start_task(world, "stop", [&] {
      world.wait_for_stop();
      node.stop();
    });
    wrong = node.wait_until_failed();
    if (wrong) world.request_stop();
    (void)stopper.join();
    if (*metrics) (*metrics)->stop();
  });
  return wrong ? complain(wrong->code, wrong->message) : 0;
}

}  // namespace squall::tools
