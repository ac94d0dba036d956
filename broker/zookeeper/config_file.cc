#include "broker/zookeeper/config_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <limits>
#include <map>
#include <optional>

#include "broker/zookeeper/ignored_keys.h"

namespace squall::zookeeper {
namespace {

using Problem = std::optional<std::string>;

template <class Integer>
std::optional<Integer> number_in(std::string_view text, Integer least, Integer most) {
  Integer value{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || value < least || value > most) return std::nullopt;
  return value;
}

template <class Integer>
Problem read_number(std::string_view text, Integer least, Integer most, Integer& into) {
  const auto value = number_in(text, least, most);
  if (!value) return fmt::format("'{}' is not a number from {} to {}", text, least, most);
  into = *value;
  return std::nullopt;
}

Problem read_ms(std::string_view text, std::int64_t least, Duration& into) {
  std::int64_t ms = 0;
  const Problem problem = read_number<std::int64_t>(text, least, std::numeric_limits<std::int32_t>::max(), ms);
  if (!problem) into = std::chrono::milliseconds{ms};
  return problem;
}

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> parts;
  while (true) {
    const std::size_t next = text.find(at);
    parts.push_back(text.substr(0, next));
    if (next == std::string_view::npos) return parts;
    text.remove_prefix(next + 1);
  }
}

// -1 asks for the default.
Problem read_session_timeout(std::string_view text, Duration& into) {
  if (text != "-1") return read_ms(text, 1, into);
  into = Duration{0};
  return std::nullopt;
}

std::string_view without_blanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::string_view without_brackets(std::string_view host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

// Splits at colons. The first part may be an IPv6 address in brackets.
std::vector<std::string_view> split_address(std::string_view text) {
  const std::size_t bracket = text.starts_with('[') ? text.find("]:") : std::string_view::npos;
  if (bracket == std::string_view::npos) return split(text, ':');
  std::vector<std::string_view> parts = split(text.substr(bracket + 1), ':');
  parts.front() = text.substr(1, bracket - 1);
  return parts;
}

ConfigProblem problem_at(const ConfigLine& line, std::string_view what) {
  return {.line = line.line, .message = fmt::format("{}: {}", line.key, what), .in_dynamic_file = line.in_dynamic_file};
}

void read_client_port(const ConfigLine& line, std::string_view text, ServerId id, ParsedConfig& parsed) {
  const std::vector<std::string_view> parts = split_address(text);
  const auto port = parts.size() > 2 ? std::nullopt : number_in<std::uint16_t>(parts.back(), 1, 65535);
  if (!port) return parsed.warnings.push_back(problem_at(line, fmt::format("'{}' is not a client [host:]port, ignored", text)));
  parsed.client_ports[id] = {.endpoint = {.host = std::string{parts.size() == 2 ? parts[0] : ""}, .port = *port}, .line = line};
}

// host:port:port[:role][;[host:]port]
Problem read_server(const ConfigLine& line, ParsedConfig& parsed) {
  NodeConfig& config = parsed.config;
  const std::string_view key = line.key;
  const std::string_view text = without_blanks(line.value);
  const auto id = number_in<std::int64_t>(key.substr(key.find('.') + 1), 1, 255);
  if (!id) return "write it as server.N, N from 1 to 255";
  const std::size_t semicolon = text.find(';');
  const std::vector<std::string_view> parts = split_address(text.substr(0, semicolon));
  const auto quorum_port = parts.size() < 3 ? std::nullopt : number_in<std::uint16_t>(parts[1], 1, 65535);
  const auto election_port = parts.size() < 3 ? std::nullopt : number_in<std::uint16_t>(parts[2], 1, 65535);
  if (!quorum_port || !election_port || parts[0].empty() || parts.size() > 4) {
    return fmt::format("'{}' is not host:port:port", text);
  }
  if (parts.size() == 4 && parts[3] != "participant")
    return fmt::format("role '{}' is not supported; remove it, because every server is a participant", parts[3]);
  if (std::ranges::any_of(config.peers, [&](const PeerConfig& peer) { return peer.id.value() == *id; }))
    return "is set twice; remove one";
  config.peers.push_back(
      {.id = ServerId{*id}, .host = std::string{parts[0]}, .quorum_port = *quorum_port, .election_port = *election_port});
  if (semicolon != std::string_view::npos)
    read_client_port(line, without_blanks(text.substr(semicolon + 1)), ServerId{*id}, parsed);
  return std::nullopt;
}

using Reader = std::function<Problem(std::string_view, NodeConfig&)>;

const std::map<std::string_view, Reader>& readers() {
  constexpr std::int32_t most = std::numeric_limits<std::int32_t>::max();
  static const std::map<std::string_view, Reader> all{
      {"tickTime", [](auto text, auto& config) { return read_ms(text, 1, config.tick_time); }},
      {"initLimit", [](auto text, auto& config) { return read_number<std::int32_t>(text, 1, most, config.init_limit); }},
      {"syncLimit", [](auto text, auto& config) { return read_number<std::int32_t>(text, 1, most, config.sync_limit); }},
      {"minSessionTimeout", [](auto text, auto& config) { return read_session_timeout(text, config.session_timeout_min); }},
      {"maxSessionTimeout", [](auto text, auto& config) { return read_session_timeout(text, config.session_timeout_max); }},
      {"maxClientCnxns",
       [](auto text, auto& config) { return read_number<std::int32_t>(text, 0, most, config.client_connections_max); }},
      {"snapCount", [](auto text, auto& config) { return read_number<std::int32_t>(text, 2, most, config.snap_count); }},
      {"autopurge.snapRetainCount",
       [](auto text, auto& config) { return read_number<std::int32_t>(text, 1, most, config.snap_retain_count); }},
      {"jute.maxbuffer",
       [](auto text, auto& config) { return read_number<std::uint32_t>(text, 1024, 1U << 22, config.frame_bytes_max); }},
      {"clientPort", [](auto text, auto& config) { return read_number<std::uint16_t>(text, 0, 65535, config.client.port); }},
      {"clientPortAddress",
       [](auto text, auto& config) {
         config.client.host = without_brackets(text);
         return Problem{};
       }},
      {"squall.metrics.port",
       [](auto text, auto& config) { return read_number<std::uint16_t>(text, 0, 65535, config.metrics.port); }},
      {"squall.metrics.host",
       [](auto text, auto& config) {
         config.metrics.host = without_brackets(text);
         return Problem{};
       }},
      {"quorumListenOnAllIPs",
       [](auto text, auto& config) {
         config.peers_on_all_addresses = is_true_flag(text);
         return Problem{};
       }},
      {"dataDir",
       [](auto text, auto& config) {
         config.data_dir = text;
         return text.starts_with('/') ? Problem{} : "must be an absolute path";
       }},
      {"4lw.commands.whitelist",
       [](auto text, auto& config) {
         config.commands.clear();
         for (const std::string_view word : split(text, ',')) {
           const std::size_t begin = std::min(word.find_first_not_of(' '), word.size());
           config.commands.emplace(word.substr(begin, word.find_last_not_of(' ') + 1 - begin));
         }
         return Problem{};
       }},
  };
  return all;
}

// Server lines in zoo.cfg itself take precedence over the dynamic file.
std::expected<void, ConfigProblem> read_members(std::span<const ConfigLine> lines, ParsedConfig& parsed) {
  const auto is_server = [](const ConfigLine& line) { return line.key.starts_with("server."); };
  const bool has_static =
      std::ranges::any_of(lines, [&](const ConfigLine& line) { return is_server(line) && !line.in_dynamic_file; });
  for (const ConfigLine& line : lines) {
    if (!is_server(line) || (has_static && line.in_dynamic_file)) continue;
    if (const Problem problem = read_server(line, parsed)) return std::unexpected(problem_at(line, *problem));
  }
  const auto file = std::ranges::find(lines, "dynamicConfigFile", &ConfigLine::key);
  if (file == lines.end()) return {};
  if (has_static) parsed.warnings.push_back(problem_at(*file, "ignored, because this file has server lines of its own"));
  if (parsed.config.peers.empty())
    return std::unexpected(problem_at(*file, "the file has no server.N line; add the servers, or remove this key"));
  return {};
}

Problem note_ignored(const ConfigLine& line, ParsedConfig& parsed) {
  const IgnoredKey ignored = classify_ignored_key(line.key, without_blanks(line.value), parsed.config.peers.size() > 1);
  if (ignored.kind == IgnoredKey::Kind::unsafe) return fmt::format("{}; remove the key to accept that", ignored.reason);
  if (ignored.kind != IgnoredKey::Kind::harmless)
    parsed.warnings.push_back(problem_at(line, fmt::format("ignored: {}", ignored.reason)));
  if (line.key == "secureClientPort") parsed.secure_client_port = line;
  return std::nullopt;
}

}  // namespace

std::expected<ParsedConfig, ConfigProblem> parse_node_config(std::span<const ConfigLine> lines) {
  ParsedConfig parsed;
  parsed.config.tick_time = std::chrono::milliseconds{3000};  // what ZooKeeper takes where the file says nothing
  if (auto members = read_members(lines, parsed); !members) return std::unexpected(std::move(members.error()));
  std::map<std::string_view, std::size_t> seen;
  for (const ConfigLine& line : lines) {
    if (line.key.starts_with("server.") || line.key == (line.in_dynamic_file ? "version" : "dynamicConfigFile")) continue;
    Problem problem;
    if (const auto reader = readers().find(line.key); reader == readers().end()) {
      problem = note_ignored(line, parsed);
    } else if (line.in_dynamic_file) {
      problem = "belongs in zoo.cfg, not in the dynamic file";
    } else {
      problem = reader->second(without_blanks(line.value), parsed.config);
    }
    if (problem) return std::unexpected(problem_at(line, *problem));
    seen[line.key] = line.line;
  }
  parsed.sets_client_port = seen.contains("clientPort");
  parsed.sets_client_address = seen.contains("clientPortAddress");
  NodeConfig& config = parsed.config;
  if (!seen.contains("dataDir"))
    return std::unexpected(
        ConfigProblem{0, "dataDir is missing: set it to the directory for the transaction log and snapshots"});
  if (config.timeout_min() > config.timeout_max()) {
    return std::unexpected(ConfigProblem{seen["minSessionTimeout"], "minSessionTimeout: must be at most maxSessionTimeout"});
  }
  // As ZooKeeper has it: one server alone is no ensemble.
  if (config.peers.size() == 1) config.peers.clear();
  if (config.peers.empty()) return parsed;
  for (const std::string_view key : {"initLimit", "syncLimit"}) {
    if (!seen.contains(key)) return std::unexpected(ConfigProblem{0, fmt::format("{} is missing: an ensemble needs it", key)});
  }
  return parsed;
}

std::expected<void, std::string> set_server_id(NodeConfig& config, std::string_view myid) {
  if (config.peers.empty()) return {};
  const std::size_t end = myid.find_last_not_of(" \r\n");
  const auto id = number_in<std::int64_t>(myid.substr(0, end + 1), 1, 255);
  if (!id) return std::unexpected("must contain this server's id, the N of its server.N line");
  config.id = ServerId{*id};
  const bool is_listed = std::ranges::any_of(config.peers, [&](const PeerConfig& peer) { return peer.id == config.id; });
  if (!is_listed) return std::unexpected(fmt::format("contains {}, but the configuration has no line server.{}", *id, *id));
  return {};
}

std::expected<void, ConfigProblem> resolve_client_port(ParsedConfig& parsed) {
  NodeConfig& config = parsed.config;
  const auto own = config.peers.empty() ? parsed.client_ports.begin() : parsed.client_ports.find(config.id);
  if (own == parsed.client_ports.end()) {
    if (parsed.sets_client_port || !parsed.secure_client_port) return {};
    return std::unexpected(
        problem_at(*parsed.secure_client_port, "TLS is not supported; set clientPort to serve clients unencrypted"));
  }
  const runtime::Endpoint& wanted = own->second.endpoint;
  if (parsed.sets_client_port && config.client.port != wanted.port) {
    parsed.warnings.push_back(
        problem_at(own->second.line, fmt::format("its client port is ignored, because clientPort is {}", config.client.port)));
    return {};
  }
  config.client.port = wanted.port;
  if (!parsed.sets_client_address && !wanted.host.empty()) config.client.host = wanted.host;
  return {};
}

}  // namespace squall::zookeeper
