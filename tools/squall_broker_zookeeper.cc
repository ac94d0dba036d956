#include "tools/squall_broker_zookeeper.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>
#include <expected>
#include <fstream>
#include <optional>
#include <sstream>
#include <vector>

#include "base/text.h"
#include "broker/config/properties.h"
#include "runtime/events.h"
#include "runtime/task.h"
#include "zookeeper/config_file.h"
#include "zookeeper/node.h"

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

std::expected<NodeConfig, std::string> read_config(const std::string& file) {
  if (file.empty()) return std::unexpected("zookeeper needs --config FILE: the path of a zoo.cfg");
  const auto text = read_text(file);
  if (!text) return std::unexpected(text.error());
  const auto properties = broker::parse_properties(*text);
  if (!properties) return std::unexpected(at_line(file, properties.error().line, properties.error().message));
  std::vector<zookeeper::ConfigLine> lines;
  for (const broker::Property& one : *properties) lines.push_back({.key = one.key, .value = one.value, .line = one.line});
  auto parsed = zookeeper::parse_node_config(lines);
  if (!parsed) return std::unexpected(at_line(file, parsed.error().line, parsed.error().message));
  for (const auto& warning : parsed->warnings) {
    fmt::print(stderr, "squall-broker: warning: {}\n", printable(at_line(file, warning.line, warning.message)));
  }
  if (parsed->config.peers.empty()) return std::move(parsed->config);
  const std::string id_file = parsed->config.data_dir + "/myid";
  const auto myid = read_text(id_file);
  if (!myid)
    return std::unexpected(fmt::format("{}; write this server's id into it (the N of its server.N line)", myid.error()));
  if (const auto set = set_server_id(parsed->config, *myid); !set) {
    return std::unexpected(fmt::format("{}: {}", id_file, set.error()));
  }
  return std::move(parsed->config);
}

}  // namespace

int serve_zookeeper(const std::string& config_file, runtime::LinuxOptions options) {
  auto config = read_config(config_file);
  if (!config) return complain(ExitCode::bad_usage, config.error());
  runtime::LinuxWorld world{std::move(options)};
  std::optional<NodeError> wrong;
  world.run([&] {
    zookeeper::Node node{world, *std::move(config)};
    if (const auto started = node.start(); !started) {
      wrong = started.error();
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
  });
  return wrong ? complain(wrong->code, wrong->message) : 0;
}

}  // namespace squall::tools
