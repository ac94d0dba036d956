// Operations start at multiples of `step` and timeouts end between those, so the model needs no tolerance for the server's
// work.
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>

#include "broker/handlers/handler.h"
#include "core/protocol/messages/sasl_authenticate.h"
#include "core/protocol/sasl/jwt.h"
#include "core/protocol/sasl/oauthbearer.h"
#include "core/protocol/sasl/plain.h"
#include "sim/components/network/listening_node.h"
#include "sim/components/network/network_components.h"
#include "sim/components/network/signed_tokens.h"
#include "sim/world/tls_store.h"

namespace squall::components {
namespace network_search::logins {
namespace {

using protocol::ErrorCode;
using std::chrono::milliseconds;
// Times are milliseconds.
constexpr std::int64_t step = 30;
constexpr std::int64_t never = INT64_MAX / 2;
constexpr std::int64_t login_timeout = 10 * step + step / 2;
constexpr std::int64_t skew = 2 * step;
constexpr std::int64_t failure_delay = 4;
constexpr std::int64_t key_refresh = 1'100;  // at the latest, also after failures
constexpr std::int16_t metadata_key = 3;
constexpr std::int16_t handshake_key = 17;
constexpr std::int16_t versions_key = 18;

// Certificate subjects, and their users under the configured rules.
constexpr auto subjects = std::to_array<std::pair<std::string_view, std::string_view>>({{"CN=Al,OU=staff", "al"},
                                                                                        {"CN=Al,OU=staff,O=guest", "closed"},
                                                                                        {"CN=Al,OU=ops", "OPS/AL"},
                                                                                        {"UID=Al", "UID=Al"},
                                                                                        {"O=x,UID=Al", "closed"}});

std::int64_t session_limit(const Operation& settings, std::string_view name) {
  return settings.flag(name) ? settings.number(name) * 2 * step + step / 2 : 0;
}

struct Stores {
  sim::SimCertificate certificate{"CN=node", "ca0", {"node"}};
  std::vector<std::string> authorities{"ca0"};

  [[nodiscard]] bool trusts(const std::string& issuer) const { return std::ranges::count(authorities, issuer) > 0; }
  [[nodiscard]] broker::ConfigValues values() const {
    return {{"listener.name.ssl.ssl.keystore.key", sim::key_store_text(certificate)},
            {"listener.name.ssl.ssl.keystore.certificate.chain", sim::key_store_text(certificate)},
            {"listener.name.ssl.ssl.truststore.certificates", sim::trust_store_text(authorities)}};
  }
};

broker::ConfigValues config_for(const Operation& settings) {
  const std::string own = "listener.name.sasl_plaintext.";
  const std::string package = "org.apache.kafka.common.security.";
  broker::ConfigValues values{
      {"node.id", "1"},
      {"listeners", "SASL_PLAINTEXT://:9092,SSL://:9094,PLAINTEXT://:9096"},
      {"inter.broker.listener.name", settings.flag("brokers_use_tls") ? "SSL" : "PLAINTEXT"},
      {"queued.max.requests", "1"},
      {"sasl.enabled.mechanisms", "PLAIN,OAUTHBEARER"},
      {"sasl.server.max.receive.size", "1000"},
      {"squall.sasl.authentication.timeout.ms", std::to_string(login_timeout)},
      {"connection.failed.authentication.delay.ms", std::to_string(failure_delay)},
      {"connections.max.reauth.ms", std::to_string(session_limit(settings, "plain_session"))},
      {own + "oauthbearer.connections.max.reauth.ms", std::to_string(session_limit(settings, "token_session"))},
      {own + "plain.sasl.jaas.config", package + "plain.PlainLoginModule required user_a=a user_b=b;"},
      {own + "oauthbearer.sasl.jaas.config",
       fmt::format(R"({}oauthbearer.OAuthBearerLoginModule required unsecuredValidatorRequiredScope="read write" )"
                   R"(unsecuredValidatorAllowableClockSkewMs="{}";)",
                   package, skew)},
      {"sasl.oauthbearer.jwks.endpoint.url", "file:/keys"},
      {"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "1000"},
      {"sasl.oauthbearer.allow.unverified.audience", "true"},
      {"sasl.oauthbearer.allow.unverified.issuer", "true"},
      {"ssl.keystore.type", "PEM"},
      {"ssl.truststore.type", "PEM"},
      {"ssl.client.auth", std::string{settings.word("client_auth")}},
      {"ssl.principal.mapping.rules",
       R"(RULE:CN=(\w+),OU=staff/$1/L, RULE:CN=(?<name>\w+),OU=(\w+)/$2\/${name}/U,RULE:UID=.+/$0/)"}};
  if (settings.flag("signed_tokens"))
    values[own + "oauthbearer.sasl.server.callback.handler.class"] =
        package + "oauthbearer.OAuthBearerValidatorCallbackHandler";
  values.merge(Stores{}.values());
  return values;
}

struct Session {
  std::unique_ptr<runtime::Connection> socket{};
  std::int64_t deadline = never;  // of the login in progress
  std::int64_t expires = never;
  std::int64_t next_login = 0;
  bool knows_versions = false;
  bool is_bare = false;
  std::string_view requested{};  // the mechanism, between the handshake and the token
  std::string_view mechanism{};
  std::string_view user{};
};

class Driver : public ListeningNode {
 public:
  using ListeningNode::ListeningNode;

  void run_operations(sim::Node& node) {
    broker::add_security_apis(apis);
    for (const std::int16_t key : {metadata_key, versions_key}) {
      serve(key, [](broker::RequestContext& context) {
        context.response.raw(as_bytes(context.principal.name));
        return broker::Disposition::respond;
      });
    }
    publish("keys", 1);
    start();
    tls.watch(status, [this] { return dynamic_; });
    pass(600);  // the rules for replacing stores apply from the second poll on
    while (const Operation* operation = run.next()) {
      const std::string_view name = operation->name();
      pass(name == "wait" ? step * operation->number("steps") : 0);
      if (name == "jump_clock") node.jump_clock(std::chrono::seconds{operation->number("seconds") - 5});
      if (name == "publish") publish(operation->word("content"), operation->index("keys", 8));
      if (name == "rotate")
        rotate(*operation);
      else if (name == "connect_tls")
        connect_tls(*operation);
      else if (name == "login" || name == "request")
        use_session(*operation);
      else
        run.result("done at {} ms", now_);
    }
    server.stop(end_of_time);
    sasl.stop();
    tls.stop();
  }

 private:
  void pass(std::int64_t time) {
    now_ = (to_ms(world.now() - started_) + time) / step * step + step;
    world.sleep_until(started_ + milliseconds{now_});
  }

  // Returns the response's body, or "closed".
  std::string call(runtime::Connection& socket, std::optional<int> key, int version, std::string_view body) {
    (void)runtime::write_all(socket, frame_of(key, version, 0, as_bytes(body)));
    const auto frame = receive_frame(socket);
    return frame ? std::string{as_text(*frame).substr(key ? 4 : 0)} : "closed";
  }

  // ---- SASL (KIP-43, KIP-152, KIP-368) ----

  void expect_end(Session& session, std::string_view cause) {
    run.result("{}", cause);
    session.socket->set_deadline(world.now() + milliseconds{step / 2});
    std::array<std::uint8_t, 1> byte{};
    const auto read = session.socket->read(byte);
    run.expect(read ? *read == 0 : read.error() != runtime::IoError::timed_out, "stays-open", "the connection stays open: {}",
               cause);
    session = {};
  }

  void use_session(const Operation& operation) {
    Session& session = sessions_.at(operation.index("client", sessions_.size()));
    if (now_ > session.deadline) return expect_end(session, "timed_out");
    if (session.socket == nullptr || operation.flag("reconnect")) session = {connect(0), now_ + login_timeout};
    if (operation.name() == "login") {
      if (!session.requested.empty() && operation.flag("only_handshake")) return run.result("skipped");
      if (session.requested.empty()) shake_hands(session, operation);
      if (!session.requested.empty() && !operation.flag("only_handshake")) authenticate(session, operation);
      return;
    }
    const bool asks_versions = operation.flag("api_versions") && session.requested.empty();
    const bool is_open = session.deadline == never;
    const bool is_served = is_open ? now_ < session.expires
                                   : asks_versions && !operation.flag("large") && !std::exchange(session.knows_versions, true);
    const std::string found = call(*session.socket, asks_versions ? versions_key : metadata_key, 0,
                                   std::string(operation.flag("large") ? 991 : 0, ' '));
    run.expect_equal(found, !is_served ? "closed" : is_open ? session.user : "ANONYMOUS", "principal", "the request's user");
    is_served ? run.result("served") : expect_end(session, is_open ? "expired" : "unauthenticated");
  }

  void shake_hands(Session& session, const Operation& operation) {
    const std::string_view mechanism =
        operation.flag("mechanism") ? operation.word("mechanism") : run.settings().word("mechanism");
    const std::string found = call(*session.socket, handshake_key, 1 - operation.int32("bare"),
                                   fmt::format("{}{}{}", '\0', static_cast<char>(mechanism.size()), mechanism));
    const bool is_open = session.deadline == never;
    const bool starts = !is_open || (session.expires != never && now_ >= session.next_login);
    if (!starts && now_ >= session.expires) {
      run.expect(found == "closed", "stays-open", "an expired session gets a response");
      return expect_end(session, "expired");
    }
    const ErrorCode code = !starts                 ? ErrorCode::illegal_sasl_state
                           : mechanism == "GSSAPI" ? ErrorCode::unsupported_sasl_mechanism
                                                   : ErrorCode::none;
    run.expect_equal(load_be<std::int16_t>(as_bytes(found).data()), to_wire(code), "error-code", "the handshake's error");
    if (code != ErrorCode::none) return starts ? expect_end(session, to_string(code)) : run.result("{}", to_string(code));
    if (is_open) std::tie(session.deadline, session.next_login) = std::pair{now_ + login_timeout, now_ + 1000};
    session.requested = mechanism;
    session.is_bare = operation.flag("bare");
    run.result("{}", is_open ? "again" : "first");
  }

  // Returns the session's lifetime, or nothing if the login fails.
  std::optional<std::int64_t> send_token(const Session& session, std::string_view token) {
    protocol::SaslAuthenticateResponse response;
    const std::string found = session.is_bare ? call(*session.socket, std::nullopt, 0, token)
                                              : call(*session.socket, protocol::SaslAuthenticateRequest::api_key, 1,
                                                     as_text(frame_of(std::nullopt, 0, 0, as_bytes(token))));
    protocol::Reader reader{as_bytes(found)};
    run.expect(session.is_bare || decode(reader, 1, response), "error-code", "SaslAuthenticate gets no response");
    if (found == "closed" || response.error_code == to_wire(ErrorCode::sasl_authentication_failed)) return std::nullopt;
    const bool is_challenge = session.is_bare ? !found.empty() : !response.auth_bytes.empty();
    return is_challenge ? send_token(session, protocol::sasl::bearer_acknowledgement) : response.session_lifetime_ms;
  }

  void authenticate(Session& session, const Operation& operation) {
    const bool is_plain = session.requested == "PLAIN";
    const bool is_signed = !is_plain && setting("signed_tokens") != 0;
    const bool is_wrong = operation.flag("wrong");
    const std::string_view user = is_signed ? "a" : operation.word("user");
    const std::int64_t wall = to_ms(world.wall_now());
    const std::int64_t left = is_plain    ? never
                              : is_signed ? signed_tokens_expire_ms - wall
                                          : (27 - operation.number("age")) * step + step / 2;
    const std::size_t key = operation.index("key", signed_tokens.size());
    std::string token{signed_tokens.at(key).token};
    if (is_wrong) token.replace(token.size() - 8, 4, "AAAA");
    if (!is_signed) {
      Json claims = Json::object();
      claims.set("sub", user);
      claims.set("exp", static_cast<double>(wall + left) / 1000);
      claims.set("scope", is_wrong ? "read writer" : "write admin read");
      token = protocol::sasl::unsigned_jwt(claims);
    }
    const auto found = send_token(session, is_plain ? protocol::sasl::plain_message(user, is_wrong ? "ab" : user)
                                                    : protocol::sasl::bearer_message(token, {}));
    const bool has_key = !is_signed || knows_key(std::size_t{1} << key, is_wrong).value_or(found.has_value());
    const bool is_same = session.user.empty() || (user == session.user && session.requested == session.mechanism);
    run.expect_equal(found.has_value(), has_key && is_same && !is_wrong && left > -skew, "login", "the login's success");
    if (!found) {
      run.expect(to_ms(world.now() - started_) >= now_ + failure_delay, "failure-delay", "a login fails without the delay");
      return expect_end(session, "rejected");
    }
    const std::int64_t limit = session_limit(run.settings(), is_plain ? "plain_session" : "token_session");
    const std::int64_t lifetime = std::clamp<std::int64_t>(left, 0, limit > 0 ? limit : never);
    run.expect(session.is_bare || std::abs(*found - lifetime % never) < step / 2, "lifetime", "the session lasts {} ms, not {}",
               *found, lifetime % never);
    session.expires = std::min(now_ + lifetime, never);
    session.deadline = never;
    session.user = user;
    session.mechanism = std::exchange(session.requested, {});
    run.result("authenticated");
  }

  // ---- signing keys: the server keeps them during an outage, and reloads them for an unknown key once in 5 s ----

  void refresh_keys() {
    if (published_ && now_ > published_at_ + key_refresh) certain_keys_ = possible_keys_ = *published_;
  }

  void publish(std::string_view content, std::size_t keys) {
    refresh_keys();
    std::vector<std::string_view> listed{R"({"kty":"oct"})", R"({"use":"enc"})"};
    for (std::size_t at = 0; at < signed_tokens.size(); ++at) {
      if ((keys >> at) % 2 == 1) listed.push_back(signed_tokens.at(at).key);
    }
    write_file("/keys",
               as_bytes(content == "keys" ? fmt::format(R"({{"keys":[{}]}})", fmt::join(listed, ",")) : R"({"error":"busy"})"));
    if (content == "missing") (void)world.remove("/keys");
    published_ = content == "keys" ? std::optional{keys} : std::nullopt;
    published_at_ = now_;
    certain_keys_ &= published_.value_or(certain_keys_);
    possible_keys_ |= published_.value_or(0);
  }

  // Returns nothing if it depends on the time of the last refresh.
  std::optional<bool> knows_key(std::size_t key, bool is_wrong) {
    refresh_keys();
    if ((certain_keys_ & key) != 0 && !is_wrong) return true;
    if (now_ > std::exchange(unknown_key_at_, now_) + 5'000 + step && (published_.value_or(0) & key) != 0) return true;
    return (possible_keys_ & key) != 0 ? std::nullopt : std::optional{false};
  }

  // ---- TLS (KIP-226, KIP-371) ----

  // The settings are stored even if the check fails, as through a controller.
  void rotate(const Operation& operation) {
    const std::string_view flaw = operation.word("flaw");
    Stores next{stores_.certificate, {"ca0", "ca1"}};
    std::erase(next.authorities, operation.word("distrusts"));
    next.certificate.issuer = operation.word("issuer");
    next.certificate.not_after = world.wall_now() + std::chrono::days{flaw == "expired" ? -1 : 2};
    if (flaw == "future") next.certificate.not_before = world.wall_now() + std::chrono::days{1};
    if (flaw == "subject") next.certificate.subject = "CN=other";
    if (flaw == "lost_name") next.certificate.hosts.pop_back();
    if (operation.flag("new_name")) next.certificate.hosts.push_back(fmt::format("alias{}", now_));
    const bool brokers_connect = next.trusts(next.certificate.issuer) && next.trusts(stores_.certificate.issuer) &&
                                 stores_.trusts(next.certificate.issuer);
    const bool is_valid = flaw == "none" && (setting("brokers_use_tls") == 0 || brokers_connect);
    run.expect_equal(!tls.check(next.values(), {next.values().begin()->first}), is_valid, "store-check",
                     "the validity of the stores");
    run.result("{}", is_valid ? "valid" : "invalid");
    if (operation.flag("validate_only")) return;
    dynamic_ = next.values();
    if (is_valid) stores_ = next;
    pass(260);
    if (operation.flag("loses_metadata")) dynamic_.reset();
  }

  void connect_tls(const Operation& operation) {
    const auto& [subject, user] = subjects.at(operation.index("subject", subjects.size()));
    const std::string issuer{operation.word("issuer")};
    runtime::TlsSettings settings;
    settings.trust_store = runtime::TlsStore{"", sim::trust_store_text({stores_.certificate.issuer})};
    if (issuer != "none") settings.key_store = runtime::TlsStore{"", sim::key_store_text({std::string{subject}, issuer})};
    auto socket = connect(1);
    const bool is_secure = world.load_tls(settings).value()->handshake(socket, stores_.certificate.hosts.back()).has_value();
    run.expect(is_secure, "server-certificate", "the server does not present its last valid certificate");
    const std::string_view mode = run.settings().word("client_auth");
    const bool is_anonymous = mode == "none" || (mode == "requested" && issuer == "none");
    const std::string_view expected = is_anonymous ? "ANONYMOUS" : stores_.trusts(issuer) ? user : "closed";
    run.expect_equal(call(*socket, metadata_key, 0, ""), expected, "principal", "the certificate's user");
    run.result("{}", expected);
  }

  Instant started_ = world.now();
  std::int64_t now_ = 0;
  std::array<Session, 2> sessions_;
  // Each bit stands for one of `signed_tokens`.
  std::optional<std::size_t> published_;  // empty during an outage
  std::size_t certain_keys_ = 1;
  std::size_t possible_keys_ = 1;
  std::int64_t published_at_ = 0;
  std::int64_t unknown_key_at_ = -never;
  Stores stores_;
  std::optional<broker::ConfigValues> dynamic_;
};

}  // namespace
}  // namespace network_search::logins

const Component& logins_component() {
  namespace own = network_search::logins;
  static const Component component{
      .name = "logins",
      .help = "SASL sessions, the refresh of signing keys, certificate users and the replacement of TLS stores",
      .settings = {"settings",
                   1,
                   "",
                   {word("mechanism", {"OAUTHBEARER", "PLAIN"}, 30), flag("signed_tokens", 40),
                    number("plain_session", 0, 30, 70), number("token_session", 0, 30, 60), flag("brokers_use_tls"),
                    word("client_auth", {"required", "requested", "none"}, 40)}},
      .operations = {{"login",
                      10,
                      "log in or re-authenticate; an unsigned token has expired from age 28 on",
                      {number("client", 0, 1), flag("reconnect", 15),
                       word("mechanism", {"main", "PLAIN", "OAUTHBEARER", "GSSAPI"}, 12), flag("bare", 15),
                       flag("only_handshake", 15), word("user", {"a", "b"}, 12), flag("wrong", 10), number("age", 0, 31),
                       number("key", 0, 2, 40)}},
                     {"request",
                      10,
                      "send a request on a SASL connection",
                      {number("client", 0, 1), flag("reconnect", 3), flag("api_versions", 35), flag("large", 15)}},
                     {"wait", 10, "let steps of 30 ms pass", {number("steps", 1, 60)}},
                     {"jump_clock", 1, "move the wall clock by 5 s less than this", {number("seconds", 0, 10)}},
                     {"publish",
                      2,
                      "change the identity provider's key set; each bit is a key",
                      {word("content", {"keys", "missing", "error"}, 45), number("keys", 0, 7)}},
                     {"rotate",
                      2,
                      "replace the listener's key store and trust store",
                      {word("issuer", {"ca0", "ca1"}), word("distrusts", {"none", "ca0", "ca1"}, 40),
                       word("flaw", {"none", "expired", "future", "subject", "lost_name"}, 30), flag("new_name", 20),
                       flag("validate_only", 15), flag("loses_metadata", 20)}},
                     {"connect_tls",
                      3,
                      "connect with a client certificate",
                      {number("subject", 0, 4), word("issuer", {"ca0", "ca1", "none"})}}},
      .run = [](ComponentRun& run) {
        SimulatedNode machine{run};
        machine.run([&](runtime::World& world) {
          std::make_shared<own::Driver>(run, world, own::config_for(run.settings()))->run_operations(machine.node());
        });
      }};
  return component;
}

}  // namespace squall::components
