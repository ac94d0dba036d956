#include "zookeeper/config_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <functional>
#include <limits>
#include <map>
#include <optional>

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

// host:port:port, with a role and a client's port behind it if need be.
Problem read_server(std::string_view key, std::string_view text, NodeConfig& config) {
  const auto id = number_in<std::int64_t>(key.substr(key.find('.') + 1), 1, 255);
  if (!id) return "write it as server.N, N from 1 to 255";
  const std::vector<std::string_view> parts = split(text.substr(0, text.find(';')), ':');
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
  return std::nullopt;
}

using Reader = std::function<Problem(std::string_view, NodeConfig&)>;

const std::map<std::string_view, Reader>& readers() {
  constexpr std::int32_t most = std::numeric_limits<std::int32_t>::max();
  static const std::map<std::string_view, Reader> all{
      {"tickTime", [](auto text, auto& config) { return read_ms(text, 1, config.tick_time); }},
      {"initLimit", [](auto text, auto& config) { return read_number<std::int32_t>(text, 1, most, config.init_limit); }},
      {"syncLimit", [](auto text, auto& config) { return read_number<std::int32_t>(text, 1, most, config.sync_limit); }},
      {"minSessionTimeout", [](auto text, auto& config) { return read_ms(text, 1, config.session_timeout_min); }},
      {"maxSessionTimeout", [](auto text, auto& config) { return read_ms(text, 1, config.session_timeout_max); }},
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
         config.client.host = text;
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

}  // namespace

std::expected<ParsedConfig, ConfigProblem> parse_node_config(std::span<const ConfigLine> lines) {
  ParsedConfig parsed;
  parsed.config.tick_time = std::chrono::milliseconds{3000};  // what ZooKeeper takes where the file says nothing
  std::map<std::string_view, std::size_t> seen;
  for (const ConfigLine& line : lines) {
    Problem problem;
    if (line.key.starts_with("server.")) {
      problem = read_server(line.key, line.value, parsed.config);
    } else if (const auto reader = readers().find(line.key); reader != readers().end()) {
      problem = reader->second(line.value, parsed.config);
    } else {
      parsed.warnings.push_back({line.line, fmt::format("{}: not supported, ignored", line.key)});
      continue;
    }
    if (problem) return std::unexpected(ConfigProblem{line.line, fmt::format("{}: {}", line.key, *problem)});
    seen[line.key] = line.line;
  }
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

}  // namespace squall::zookeeper
