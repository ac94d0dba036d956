#include "broker/zookeeper/config_file.h"

#include <gtest/gtest.h>

#include <string_view>
#include <vector>

namespace squall::zookeeper {
namespace {

// Each line's place is its number.
std::expected<ParsedConfig, ConfigProblem> parse(const std::vector<std::pair<std::string_view, std::string_view>>& keys) {
  std::vector<ConfigLine> lines;
  for (const auto& [key, value] : keys) {
    lines.push_back({.key = std::string{key}, .value = std::string{value}, .line = lines.size() + 1});
  }
  return parse_node_config(lines);
}

TEST(ConfigFile, SaysWhatZooKeepersDoes) {
  const auto parsed = parse({{"tickTime", "500"},
                             {"dataDir", "/data"},
                             {"initLimit", "10"},
                             {"syncLimit", "5"},
                             {"server.1", "zk1:2888:3888"},
                             {"server.2", "zk2:2889:3889:participant;2181"},
                             {"dataLogDir", "/log"}});
  ASSERT_TRUE(parsed) << parsed.error().message;
  ASSERT_EQ(parsed->config.peers.size(), 2U);
  EXPECT_EQ(parsed->config.peers[1].host, "zk2");
  EXPECT_EQ(parsed->config.peers[1].election_port, 3889);
  EXPECT_EQ(parsed->config.timeout_max(), std::chrono::seconds{10});
  ASSERT_EQ(parsed->warnings.size(), 1U);
  EXPECT_EQ(parsed->warnings[0].line, 7U);
}

TEST(ConfigFile, NamesTheLineThatIsWrong) {
  const std::vector<std::pair<std::string_view, std::string_view>> failures{
      {"tickTime", "0"},     {"tickTime", "2s"},          {"clientPort", "65536"},        {"server.0", "a:1:2"},
      {"server.x", "a:1:2"}, {"server.3", "a:1"},         {"server.3", "a:1:2:observer"}, {"server.1", "a:1:2"},
      {"dataDir", "data"},   {"maxSessionTimeout", "-2"}, {"minSessionTimeout", "999999"}};
  for (const auto& wrong : failures) {
    const auto parsed = parse({{"dataDir", "/data"}, {"server.1", "here:2888:3888"}, wrong});
    ASSERT_FALSE(parsed) << wrong.first << '=' << wrong.second;
    EXPECT_EQ(parsed.error().line, 3U);
    EXPECT_EQ(parsed.error().message.find(wrong.first), 0U) << parsed.error().message;
  }
}

TEST(ConfigFile, AServerOfAnEnsembleKnowsWhichItIs) {
  auto parsed =
      parse({{"dataDir", "/data"}, {"initLimit", "1"}, {"syncLimit", "1"}, {"server.1", "a:1:2"}, {"server.7", "b:1:2"}});
  ASSERT_TRUE(parsed);
  EXPECT_TRUE(set_server_id(parsed->config, "7\n"));
  EXPECT_EQ(parsed->config.id, ServerId{7});
  for (const std::string_view myid : {"", "2", "seven", "7 7"}) EXPECT_FALSE(set_server_id(parsed->config, myid)) << myid;
}

// Two servers, and this one is the first.
std::expected<ParsedConfig, ConfigProblem> parse_member(std::string_view own_line,
                                                        std::vector<std::pair<std::string_view, std::string_view>> keys = {}) {
  keys.insert(keys.end(),
              {{"dataDir", "/data"}, {"initLimit", "1"}, {"syncLimit", "1 "}, {"server.1", own_line}, {"server.2", "b:1:2;9"}});
  auto parsed = parse(keys);
  if (!parsed) return parsed;
  if (auto resolved = resolve_client_port(*parsed); !resolved) return std::unexpected(resolved.error());
  return parsed;
}

TEST(ConfigFile, TheClientPortMayFollowTheServersOwnLine) {
  EXPECT_EQ(parse_member("a:1:2;2182").value().config.client, (runtime::Endpoint{"0.0.0.0", 2182}));
  EXPECT_EQ(parse_member("a:1:2:participant;a:2182", {{"clientPort", "2182"}}).value().config.client,
            (runtime::Endpoint{"a", 2182}));
  const ParsedConfig conflicting = parse_member("a:1:2;2182", {{"clientPort", "2183"}}).value();
  EXPECT_EQ(conflicting.config.client.port, 2183);
  EXPECT_EQ(conflicting.warnings.size(), 1U);
}

TEST(ConfigFile, IPv6AddressesStandInBrackets) {
  const NodeConfig config = parse_member("[fd00::1]:2888:3888;[::1]:2182").value().config;
  EXPECT_EQ(config.peers[0].host, "fd00::1");
  EXPECT_EQ(config.peers[0].election_port, 3888);
  EXPECT_EQ(config.client, (runtime::Endpoint{"::1", 2182}));
  EXPECT_FALSE(parse_member("[fd00::1:2888:3888"));
}

TEST(ConfigFile, AProtectionThatIsMissingPreventsTheStart) {
  for (const std::string_view key : {"sslQuorum", "quorum.auth.serverRequireSasl", "quorum.auth.learnerRequireSasl",
                                     "sessionRequireClientSASLAuth", "enforce.auth.enabled", "enforceQuota"}) {
    const auto on = parse_member("a:1:2", {{key, "True"}});
    ASSERT_FALSE(on) << key;
    EXPECT_EQ(on.error().line, 1U);
    EXPECT_TRUE(parse_member("a:1:2", {{key, "false"}}).value().warnings.empty()) << key;
  }
  EXPECT_FALSE(parse_member("a:1:2", {{"group.1", "1:2"}}));
  EXPECT_FALSE(parse_member("a:1:2", {{"secureClientPort", "2281"}}));
  EXPECT_TRUE(parse_member("a:1:2;2181", {{"secureClientPort", "2281"}}));
  EXPECT_TRUE(parse({{"dataDir", "/data"}, {"sslQuorum", "true"}})) << "a single server has no quorum traffic";
}

TEST(ConfigFile, TuningKeysAreSilentAndUnknownOnesWarn) {
  const ParsedConfig parsed = parse_member("a:1:2", {{"tickTimes", "1"},
                                                     {"preAllocSize", "1"},
                                                     {"admin.enableServer", "false"},
                                                     {"minSessionTimeout", "-1"},
                                                     {"quorumListenOnAllIPs", "true"}})
                                  .value();
  ASSERT_EQ(parsed.warnings.size(), 1U);
  EXPECT_EQ(parsed.warnings[0].message, "tickTimes: ignored: unknown key");
  EXPECT_EQ(parsed.config.timeout_min(), std::chrono::seconds{6});
  EXPECT_TRUE(parsed.config.peers_on_all_addresses);
}

}  // namespace
}  // namespace squall::zookeeper
