// The SASL mechanisms against the RFCs' examples, the session rules, and the client's re-authentication in the simulator.
// tests/security compares a real broker with Kafka.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/config/stored_settings.h"
#include "broker/security/sasl/sasl_session.h"
#include "broker/security/sasl/token_validation.h"
#include "core/client/connection.h"
#include "core/client/security.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/scram.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"
#include "raft/metadata/image_builder.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace sasl_test {
namespace {

using protocol::sasl::Mechanism;
using protocol::sasl::ServerStep;
using Outcome = ServerStep::Outcome;
namespace sasl = protocol::sasl;

// RFC 7677 section 3.
constexpr std::string_view client_first = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
constexpr std::string_view server_first =
    "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
constexpr std::string_view client_final =
    "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
constexpr std::string_view server_final = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

sasl::ScramServer rfc_server(std::string nonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0") {
  const sasl::ScramParameters parameters{.salt = sasl::from_base64("W22ZaJ0SNY7soEsUEjb6gQ==").value_or(ByteBuffer{}),
                                         .iterations = 4096};
  const auto credential =
      scram_credential(Mechanism::scram_sha_256, salted_password(Mechanism::scram_sha_256, "pencil", parameters), parameters);
  return {Mechanism::scram_sha_256, std::move(nonce), [credential](const std::string&) { return std::optional{credential}; }};
}

TEST(Scram, BothSidesProduceTheMessagesOfRfc7677) {
  sasl::ScramServer server = rfc_server();
  sasl::ScramClient client{Mechanism::scram_sha_256, "user", "rOprNGfwEbeRWgbNEkqO"};
  EXPECT_EQ(client.first_message(), client_first);
  EXPECT_EQ(server.step(client_first).token, server_first);
  const auto parameters = client.on_server_first(server_first);
  ASSERT_TRUE(parameters.has_value());
  EXPECT_EQ(client.final_message(salted_password(Mechanism::scram_sha_256, "pencil", *parameters)), client_final);
  const ServerStep last = server.step(client_final);
  EXPECT_EQ(last.token, server_final);
  EXPECT_EQ(last.user, "user");
  EXPECT_TRUE(client.accepts_server_final(server_final));
  for (const std::string_view forged : {"v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "v=", "e=other-error", ""}) {
    EXPECT_FALSE(client.accepts_server_final(forged)) << forged;
  }
}

TEST(Scram, ARecordedLoginCannotBeReplayed) {
  sasl::ScramServer server = rfc_server("another");
  ASSERT_EQ(server.step(client_first).outcome, Outcome::challenge);
  EXPECT_EQ(server.step(client_final).reason, "wrong nonce");
}

TEST(Scram, TheClientRejectsAForeignNonceAndExtremeIterationCounts) {
  for (const std::string_view message :
       {"r=xyz,s=AA==,i=4096", "r=abc,s=AA==,i=4096", "r=abcd,s=AA==,i=1", "r=abcd,s=AA==,i=2000000000", "r=abcd,i=4096"}) {
    sasl::ScramClient client{Mechanism::scram_sha_512, "user", "abc"};
    EXPECT_FALSE(client.on_server_first(message).has_value()) << message;
  }
}

TEST(Base64, FollowsRfc4648) {
  const std::vector<std::string> encoded{"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
  for (std::size_t length = 0; length < encoded.size(); ++length) {
    const ByteView bytes = as_bytes("foobar").first(length);
    EXPECT_EQ(sasl::to_base64(bytes), encoded[length]);
    EXPECT_EQ(sasl::from_base64(encoded[length]), ByteBuffer(bytes.begin(), bytes.end()));
  }
  for (const std::string_view text : {"Z", "Zg=", "Zg===", "Z g==", "=", "Zg==Zg=="})
    EXPECT_FALSE(sasl::from_base64(text)) << text;
}

TEST(Plain, ChecksTheExamplesOfRfc4616) {
  using namespace std::string_view_literals;
  const sasl::Passwords passwords{{"tim", "tanstaaftanstaaf"}, {"Kurt", "xipj3plmq"}};
  EXPECT_EQ(sasl::check_plain_message("\0tim\0tanstaaftanstaaf"sv, passwords).user, "tim");
  EXPECT_EQ(sasl::check_plain_message("Ursel\0Kurt\0xipj3plmq"sv, passwords).outcome, Outcome::failure);
}

TEST(Bearer, TakesTheTokenFromTheExampleOfRfc7628) {
  sasl::BearerServer server{[](std::string_view token) {
    EXPECT_EQ(token, "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==");
    return sasl::TokenIdentity{.user = "user@example.com"};
  }};
  EXPECT_EQ(server
                .step("n,a=user@example.com,\1host=server.example.com\1port=143\1auth=Bearer "
                      "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==\1\1")
                .outcome,
            Outcome::success);
}

TEST(Bearer, AValidTokenDoesNotRescueALoginThatHasFailed) {
  sasl::BearerServer server{[](std::string_view token) -> sasl::TokenVerdict {
    if (token == "good") return sasl::TokenIdentity{.user = "a"};
    return std::unexpected(sasl::TokenRejection{.reason = "bad"});
  }};
  EXPECT_EQ(server.step(sasl::bearer_message("bad", {})).outcome, Outcome::challenge);
  EXPECT_EQ(server.step(sasl::bearer_message("good", {})).outcome, Outcome::failure);
}

TEST(KeySet, VerifiesTheEs256ExampleOfRfc7515) {
  const auto keys = KeySet::parse(R"({"keys": [{"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU",
                                                "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"}, {"kty": "oct", "k": "AA"}]})");
  ASSERT_TRUE(keys.has_value());
  EXPECT_EQ(keys->size(), 1U);
  auto token =
      sasl::parse_jwt(
          "eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ."
          "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q")
          .value_or(sasl::Jwt{});
  EXPECT_EQ(keys->verify(token), KeySet::Verification::valid);
  token.signature.at(0) ^= 1U;
  EXPECT_NE(keys->verify(token), KeySet::Verification::valid);
}

TEST(Jwt, ARepeatedClaimIsRejected) {
  const auto verdict = [](std::string_view claims) {
    return validate_unsigned_token("eyJhbGciOiJub25lIn0." + sasl::to_base64url(as_bytes(claims)) + ".", {}, wall_time_ms(0));
  };
  EXPECT_TRUE(verdict(R"({"sub": "a", "exp": 1})").has_value());
  EXPECT_FALSE(verdict(R"({"sub": "a", "exp": 1, "sub": "b"})").has_value());
}

TEST(Jaas, ReadsQuotesEscapesAndComments) {
  const auto module = sasl::parse_jaas_config(R"(a.B$C REQUIRED /* ; */ x=y-1 "user_a@b"='"' z = "\t\101\351\\//" ; // end)");
  ASSERT_TRUE(module.has_value()) << module.error();
  EXPECT_EQ(module->class_name, "a.B$C");
  EXPECT_EQ(module->options, (sasl::Passwords{{"x", "y-1"}, {"user_a@b", "\""}, {"z", "\tA\xC3\xA9\\//"}}));
  for (const std::string_view text :
       {"", "a;", "a required", "a required b;", "a required b=\"c;", "a required; b required;"}) {
    EXPECT_FALSE(sasl::parse_jaas_config(text).has_value()) << text;
  }
  EXPECT_EQ(sasl::parse_jaas_file("A {\n b required;\n}\nB {};").error(), "line 4: expected ';' after the section");
}

ConfigValues plain_listener(const std::string& jaas) {
  return {{"listeners", "SASL_PLAINTEXT://broker:9092"}, {"security.inter.broker.protocol", "SASL_PLAINTEXT"},
          {"sasl.enabled.mechanisms", "PLAIN"},          {"sasl.mechanism.inter.broker.protocol", "PLAIN"},
          {"connections.max.reauth.ms", "2000"},         {"listener.name.sasl_plaintext.plain.sasl.jaas.config", jaas}};
}

TEST(StoredSaslSettings, AUserListThatDiffersFromTheFileStopsTheStart) {
  const std::string key = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
  const std::string module = std::string{login_module_of(Mechanism::plain)} + " required user_a=secret";
  const auto parsed = broker_config_from(plain_listener(module + ";"));
  ASSERT_TRUE(parsed.has_value()) << parsed.error();
  const auto problem_with = [&](const std::string& stored) {
    raft::ImageBuilder builder{raft::MetadataImage{}};
    EXPECT_TRUE(builder.replay(protocol::ConfigRecord{.resource_type = 4, .resource_name = "1", .name = key, .value = stored},
                               Offset{0}));
    return unsafe_stored_setting(*builder.finish(Offset{1}), parsed->config).value_or("");
  };
  EXPECT_EQ(problem_with(module + ";"), "");
  const std::string problem = problem_with(module + "2;");
  EXPECT_TRUE(problem.starts_with(key) && !problem.contains("secret")) << problem;
}

struct SessionTest : testing::Test {
  using Action = SaslSession::Action;
  static constexpr std::int16_t metadata = 3;
  static constexpr std::int16_t handshake = 17;
  static constexpr std::int16_t authenticate = 36;

  Action request(std::int16_t key, Duration at) { return session.on_request(key, true, Instant{at}); }
  Outcome log_in(Duration at, Mechanism mechanism = Mechanism::plain, std::optional<std::int64_t> expires_ms = {}) {
    EXPECT_EQ(request(handshake, at), Action::handshake);
    session.on_handshake(mechanism, 1);
    EXPECT_EQ(request(authenticate, at), Action::authenticate);
    return session
        .on_step({.outcome = Outcome::success, .user = "a", .expires_ms = expires_ms}, 5s, Instant{at}, wall_time_ms(0))
        .outcome;
  }

  SaslSession session{Instant{}, 10s};
};

TEST_F(SessionTest, ReauthenticationsAreASecondApartAndExtendTheSession) {
  log_in(0s);
  log_in(4s);
  EXPECT_EQ(request(handshake, 4999ms), Action::serve);
  EXPECT_EQ(request(metadata, 8999ms), Action::serve);
  EXPECT_EQ(request(metadata, 9s), Action::expired);
  EXPECT_EQ(request(handshake, 9s), Action::unexpected);
}

TEST_F(SessionTest, TheEarlierOfTheTokensExpiryAndTheLimitEndsTheSession) {
  log_in(0s, Mechanism::oauthbearer, 2000);
  EXPECT_EQ(session.lifetime(), 2s);
  log_in(60s, Mechanism::oauthbearer, INT64_MAX);
  EXPECT_EQ(session.lifetime(), 5s);
}

TEST_F(SessionTest, AReauthenticationCannotChangeTheMechanism) {
  log_in(0s);
  EXPECT_EQ(log_in(1s, Mechanism::scram_sha_256), Outcome::failure);
  EXPECT_FALSE(session.is_open());
}

TEST_F(SessionTest, ALoginHasADeadline) { EXPECT_EQ(request(handshake, 10s), Action::timed_out); }

struct ClientLoginTest : BrokerTest {
  ClientLoginTest() { start(plain_listener(std::string{login_module_of(Mechanism::plain)} + " required user_a=b;")); }
  client::Result<std::shared_ptr<client::Connection>> open(runtime::World& world) {
    return client::Connection::open(world, {.host = "broker", .port = 9092}, {.security = security});
  }

  std::shared_ptr<client::Security> security =
      std::make_shared<client::Security>(nullptr, client::SaslLogin{.user = "a", .password = "b"});
};

TEST_F(ClientLoginTest, OneConnectionServesConcurrentRequestsThroughManySessions) {
  talk([&](Caller& caller) {
    runtime::World& world = caller.world();
    const auto connection = open(world);
    ASSERT_TRUE(connection.has_value());
    const auto keep_asking = [&] {
      for (int round = 0; round < 40; ++round) {
        ASSERT_TRUE((*connection)->call(protocol::MetadataRequest{}).has_value()) << round;
        runtime::sleep_for(world, 300ms);
      }
    };
    auto other = runtime::start_task(world, "other", keep_asking);
    keep_asking();
    (void)other.join();
    runtime::sleep_for(world, 10s);
    EXPECT_TRUE((*connection)->call(protocol::MetadataRequest{}).has_value());
  });
}

TEST_F(ClientLoginTest, AWrongPasswordEndsTheConnectionAtItsNextLogin) {
  talk([&](Caller& caller) {
    const auto connection = open(caller.world());
    ASSERT_TRUE(connection.has_value());
    security->replace_login({.user = "a", .password = "wrong"});
    EXPECT_TRUE((*connection)->call(protocol::MetadataRequest{}).has_value());
    runtime::sleep_for(caller.world(), 2s);
    const auto held = (*connection)->call(protocol::MetadataRequest{});
    ASSERT_FALSE(held.has_value());
    EXPECT_TRUE(is_retriable(held.error()));
    const Instant began = caller.world().now();
    const auto again = open(caller.world());
    ASSERT_FALSE(again.has_value());
    EXPECT_FALSE(is_retriable(again.error()));
    EXPECT_GE(caller.world().now() - began, 100ms);
    EXPECT_EQ(security->explain(again.error()), "SASL/PLAIN failed: Authentication failed: Invalid username or password");
  });
}

}  // namespace
}  // namespace sasl_test
}  // namespace squall::broker
