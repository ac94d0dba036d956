// TLS above World: settings, principals and reloads, with the simulator's certificates.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

#include "broker/security/tls/node_tls.h"
#include "broker/security/tls/principal_mapper.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "sim/world/simulation.h"
#include "sim/world/tls_store.h"

namespace squall::broker {
namespace {

using std::chrono::hours;
using std::chrono::seconds;
using testing::HasSubstr;

std::string mapped_name(std::string_view rules, std::string_view subject) {
  const auto mapper = PrincipalMapper::parse(rules);
  return mapper ? mapper->map(subject).value_or("no rule") : "error: " + mapper.error();
}

TEST(PrincipalMapping, FirstMatchingRuleApplies) {
  const std::string rules = "RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=.*$/$1@$2/U,\n DEFAULT";
  EXPECT_EQ(mapped_name(rules, "CN=Émile,OU=Services,O=x"), "émile");
  EXPECT_EQ(mapped_name(rules, "CN=bob,OU=Sales,O=x"), "BOB@SALES");
  EXPECT_EQ(mapped_name(rules, "OU=Sales"), "OU=Sales");
  EXPECT_EQ(mapped_name("RULE:CN=(a)/$1/", "CN=a,O=x"), "no rule") << "a pattern matches the whole subject";
}

TEST(PrincipalMapping, ReplacementHasJavasSyntax) {
  EXPECT_EQ(mapped_name(R"(RULE:CN=(?<host>a)\/(b),.*/${host}\/$20\$/)", "CN=a/b,O=x"), "a/b0$");
  EXPECT_EQ(mapped_name("RULE:CN=(.*)/$1$7/", "CN=a"), "a$7");
  EXPECT_EQ(mapped_name("RULE:(.*)/<$1>/", "CN=a"), "<CN=a><>");
}

TEST(PrincipalMapping, MalformedRulesAreErrors) {
  for (const char* rules :
       {"", "default", "RULE:a/b", "RULE:a/b/X", "DEFAULT DEFAULT", "RULE:(/b/", "RULE:(?=a)a/b/", "RULE:a/$/"}) {
    EXPECT_THAT(mapped_name(rules, "a"), testing::StartsWith("error: ")) << rules;
  }
}

std::string listener_error(const std::string& text) {
  const auto parsed = parse_broker_config({.file = "f", .text = text, .overrides = {}});
  return parsed ? "accepted" : parsed.error();
}

TEST(TlsListeners, InterBrokerProtocolSelectsTheListenerOfItsName) {
  const auto config =
      broker_config_from({{"listeners", "PLAINTEXT://:1,SSL://:2"}, {"security.inter.broker.protocol", "ssl"}}).value().config;
  EXPECT_EQ(config.inter_broker_listener, "SSL");
  EXPECT_EQ(config.inter_broker_protocol, runtime::SecurityProtocol::ssl);
  EXPECT_EQ(config.listeners.at(0).protocol, runtime::SecurityProtocol::plaintext);
}

TEST(TlsListeners, SettingsThatCouldLeaveTrafficUnprotectedAreErrors) {
  const std::string ssl = "listeners=SSL://:1\nsecurity.inter.broker.protocol=SSL\n";
  EXPECT_EQ(listener_error(ssl), "accepted");
  EXPECT_THAT(listener_error("security.inter.broker.protocol=SSL"), HasSubstr("needs an advertised listener named SSL"));
  EXPECT_THAT(listener_error(ssl + "inter.broker.listener.name=SSL"), HasSubstr("cannot be set together"));
  EXPECT_THAT(listener_error(ssl + "listener.security.protocol.map=SSL:PLAINTEXT"), HasSubstr("another protocol"));
  EXPECT_THAT(listener_error(ssl + "listener.security.protocol.map=SSL:TLS"), HasSubstr("must be PLAINTEXT, SSL"));
  EXPECT_THAT(listener_error(ssl + "listeners=SSL://:1,CONTROLLER://:2"), HasSubstr("controller listener 'CONTROLLER'"));
  EXPECT_THAT(listener_error(ssl + "listener.name.ssl.ssl.client.auth=yes"), HasSubstr("must be one of"));
  EXPECT_THAT(listener_error(ssl + "principal.builder.class=a.B"), HasSubstr("Java plug-ins"));
  EXPECT_EQ(listener_error("ssl.client.auth=yes\nprincipal.builder.class=a.B"), "accepted") << "no listener uses them";
}

class NodeTlsTest : public testing::Test {
 protected:
  // Runs `body` on a node with a loaded NodeTls. The listener OUTSIDE is for clients, and INSIDE for brokers.
  void run(const std::function<void()>& body) {
    sim::NodeOptions options;
    options.name = "broker";
    node_ = &simulation_.add_node(options);
    bool ended = false;
    node_->start("test", [&](runtime::World& world) {
      write("/keys", key_store_text(own_));
      const BrokerConfig config = broker_config_from(values_).value().config;
      NodeTls tls{world, config};
      tls_ = &tls;
      if (const auto loaded = tls.load(); !loaded) load_error_ = loaded.error();
      body();
      ended = true;
    });
    (void)simulation_.run_while([&] { return !ended; }, simulation_.now() + hours{1});
    EXPECT_TRUE(ended);
  }

  void write(const std::string& path, const std::string& text) {
    const auto file = node_->world().open(path, runtime::OpenMode::create).value();
    EXPECT_TRUE(file->truncate(0).has_value() && pwrite_all(*file, as_bytes(text), 0).has_value());
  }

  // Returns the client's principal, or else the error that the client sees.
  std::string connect(const std::optional<sim::SimCertificate>& certificate, const char* host = "broker",
                      const char* trusted = "ca") {
    runtime::World& world = node_->world();
    runtime::TlsSettings settings{.trust_store = runtime::TlsStore{.origin = "", .content = sim::trust_store_text({trusted})}};
    if (certificate) settings.key_store = runtime::TlsStore{.origin = "", .content = key_store_text(*certificate)};
    runtime::TlsContext context{world.load_tls(settings).value()};
    const auto listener = world.listen({"broker", 0}).value();
    auto client = world.connect(listener->local(), end_of_time).value();
    auto server = listener->accept().value();
    auto accepting = runtime::start_task(world, "accept", [&] { return tls_->accept("OUTSIDE", server); });
    if (const auto peer = context.connect(client, host, end_of_time); !peer) return peer.error().message;
    if (const auto principal = accepting.join().value()) return principal->to_string();
    server->close();
    ByteBuffer byte(1);
    EXPECT_EQ(client->read(byte).value_or(0), 0U);
    return "closed; " + client->tls_failure();
  }

  // Returns why the listener rejects a new key store file, or "reloaded".
  std::string replace_keys(const std::string& text, std::size_t listener = 0) {
    write("/keys", text);
    const auto before = tls_->listeners().at(listener).context->credentials();
    tls_->reload({}, NodeTls::Rules::replacement);
    const NodeTls::Listener& after = tls_->listeners().at(listener);
    EXPECT_EQ(after.context->credentials() == before, !after.reload_error.empty());
    return after.reload_error.empty() ? "reloaded" : after.reload_error;
  }

  sim::Simulation simulation_{{}};
  sim::Node* node_ = nullptr;
  NodeTls* tls_ = nullptr;
  std::string load_error_;
  sim::SimCertificate own_{.subject = "CN=broker", .issuer = "ca", .hosts = {"broker"}};
  sim::SimCertificate alice_{.subject = "CN=alice,O=x", .issuer = "ca"};
  ConfigValues values_{{"listeners", "OUTSIDE://:1,INSIDE://:2"},
                       {"listener.security.protocol.map", "OUTSIDE:SSL,INSIDE:SSL"},
                       {"inter.broker.listener.name", "INSIDE"},
                       {"ssl.keystore.location", "/keys"},
                       {"ssl.truststore.type", "PEM"},
                       {"ssl.truststore.certificates", "authority|ca"},
                       {"listener.name.outside.ssl.client.auth", "required"}};
};

TEST_F(NodeTlsTest, RequiredCertificateMustBeTrustedAndCurrent) {
  run([&] {
    EXPECT_EQ(connect(alice_), "User:CN=alice,O=x");
    EXPECT_THAT(connect(std::nullopt), HasSubstr("no-certificate"));
    EXPECT_THAT(connect(sim::SimCertificate{.subject = "CN=alice", .issuer = "other"}), HasSubstr("untrusted"));
    alice_.not_after = node_->world().wall_now() + hours{1};
    EXPECT_EQ(connect(alice_), "User:CN=alice,O=x");
    (void)node_->jump_clock(hours{2});
    EXPECT_THAT(connect(alice_), HasSubstr("expired"));
  });
}

TEST_F(NodeTlsTest, ClientChecksTheServersIssuerAndHost) {
  run([&] {
    EXPECT_THAT(connect(alice_, "elsewhere"), HasSubstr("is not for the host 'elsewhere'"));
    EXPECT_THAT(connect(alice_, "broker", "other"), HasSubstr("is not trusted"));
  });
}

TEST_F(NodeTlsTest, RequestedCertificateIsOptionalButNeedsAMappingRule) {
  values_["listener.name.outside.ssl.client.auth"] = "requested";
  values_["ssl.principal.mapping.rules"] = "RULE:CN=(.*),O=x/$1/";
  run([&] {
    EXPECT_EQ(connect(alice_), "User:alice");
    EXPECT_EQ(connect(std::nullopt), "User:ANONYMOUS");
    EXPECT_EQ(connect(own_), "closed; ");
  });
}

TEST_F(NodeTlsTest, ReloadKeepsTheOldCertificateUnlessTheNewOneCanReplaceIt) {
  run([&] {
    const WallTime now = node_->world().wall_now();
    const auto changed = [&](auto member, auto value) {
      sim::SimCertificate certificate = own_;
      certificate.*member = value;
      return key_store_text(certificate);
    };
    using Certificate = sim::SimCertificate;
    EXPECT_THAT(replace_keys("certificate|CN=bro"), HasSubstr("'/keys'"));
    EXPECT_THAT(replace_keys(changed(&Certificate::subject, "CN=other")), HasSubstr("ssl.allow.dn.changes"));
    EXPECT_THAT(replace_keys(changed(&Certificate::hosts, std::vector<std::string>{"b"})),
                HasSubstr("lacks the name DNS:broker"));
    EXPECT_THAT(replace_keys(changed(&Certificate::not_after, now - hours{1})), HasSubstr("has expired"));
    EXPECT_THAT(replace_keys(changed(&Certificate::not_before, now + hours{1})), HasSubstr("not valid yet"));
    EXPECT_EQ(connect(alice_), "User:CN=alice,O=x");
    EXPECT_THAT(replace_keys(changed(&Certificate::issuer, "other"), 1), HasSubstr("could not connect to each other"));
    EXPECT_EQ(connect(alice_, "broker", "other"), "User:CN=alice,O=x") << "only brokers need to trust their own issuer";
    EXPECT_EQ(replace_keys(changed(&Certificate::not_after, now + hours{1}), 1), "reloaded");
  });
}

TEST_F(NodeTlsTest, BrokersChangeTheirAuthorityInStepsButStartWithTheLast) {
  run([&] {
    own_.issuer = "new";
    write("/new", key_store_text(own_));
    const std::string trust = "listener.name.inside.ssl.truststore.certificates";
    const ConfigValues last{{"listener.name.inside.ssl.keystore.location", "/new"}, {trust, "authority|new"}};
    EXPECT_THAT(tls_->check(last, {trust}).value_or(""), HasSubstr("the old and the new stores"));
    EXPECT_EQ(tls_->check({{trust, "authority|ca\nauthority|new"}}, {trust}), std::nullopt);
    tls_->reload(last, NodeTls::Rules::start);
    EXPECT_EQ(tls_->listeners().at(1).reloads, 1U);
  });
}

TEST_F(NodeTlsTest, StartFailsIfBrokersWouldNotTrustEachOther) {
  own_.issuer = "other";
  run([&] { EXPECT_THAT(load_error_, testing::AllOf(HasSubstr("listener INSIDE"), HasSubstr("is not trusted"))); });
}

TEST_F(NodeTlsTest, SilentClientIsDroppedAtTheHandshakeTimeout) {
  run([&] {
    runtime::World& world = node_->world();
    const auto listener = world.listen({"broker", 0}).value();
    const auto client = world.connect(listener->local(), end_of_time).value();
    auto server = listener->accept().value();
    const Instant began = world.now();
    EXPECT_EQ(tls_->accept("OUTSIDE", server), std::nullopt);
    EXPECT_EQ(std::chrono::round<seconds>(world.now() - began), seconds{10});
  });
}

}  // namespace
}  // namespace squall::broker
