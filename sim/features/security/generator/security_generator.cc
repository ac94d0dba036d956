#include "sim/features/security/generator/security_generator.h"

#include <algorithm>
#include <array>
#include <string>

#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

constexpr auto security_settings = std::to_array<Setting>({
    {"connection.failed.authentication.delay.ms", 70, Range::number, 0, 50},
    {"quota.window.num", 70, Range::number, 2, 4},
    {"quota.window.size.seconds", 15, Range::number, 1, 2},
    {"controller.quota.window.num", 50, Range::number, 1, 4},
    {"controller.quota.window.size.seconds", 15, Range::number, 1, 2},
    {"max.connection.creation.rate", 15, Range::number, 200, 1000},
    {"sasl.server.max.receive.size", 30, Range::number, 2048, 65'536},
    {"squall.sasl.authentication.timeout.ms", 40, Range::timer, 300, 800},
    {"squall.ssl.handshake.timeout.ms", 40, Range::timer, 300, 800},
    {"allow.everyone.if.no.acl.found", 30, Range::flag},
});

// Only the access client can sign tokens, so the other workloads stay super users.
void verify_tokens(Draft& draft, const Choices& choices) {
  set_fields(draft.config, {{"listener.name.client.oauthbearer.sasl.server.callback.handler.class",
                             "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"},
                            {"sasl.oauthbearer.jwks.endpoint.url", "file:/jwks.json"},
                            {"sasl.oauthbearer.expected.audience", "kafka,streams"},
                            {"sasl.oauthbearer.expected.issuer", "provider"}});
  constexpr auto settings = std::to_array<Setting>({
      {"sasl.oauthbearer.jwks.endpoint.refresh.ms", 50, Range::timer, 50, 400},
      {"sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", 50, Range::timer, 5, 30},
      {"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", 50, Range::timer, 30, 200},
      {"sasl.oauthbearer.clock.skew.seconds", 50, Range::number, 0, 600},
      // An expected value still applies.
      {"sasl.oauthbearer.allow.unverified.audience", 50, Range::flag},
      {"sasl.oauthbearer.allow.unverified.issuer", 50, Range::flag},
  });
  draft.sample(settings, choices, draft.config);
}

// Each user gets only the ACLs that Kafka requires for its workload.
void assign_users(Draft& draft, const Choices& choices) {
  // The group monitor resolves regular expressions without ACLs.
  const bool has_regex = std::ranges::any_of(draft.workloads, [](const Table& one) { return one.has("regex"); });
  for (std::size_t index = 0; index < draft.workloads.size(); ++index) {
    Table& workload = draft.workloads[index];
    const Choices own = choices.in("workload", index);
    if (workload.has("admin") || (workload.has("group") ? has_regex : !own.percent("has user", 75))) continue;
    // A group's leader needs the metadata of all its members' topics, so they are one user.
    workload.word("user", workload.has("group") ? "members" : "user_" + std::to_string(index));
    if (workload.has("group") || !own.percent("has quota", 35)) continue;
    // Bursts exceed these rates, but the clients keep up.
    const std::int64_t rate = std::max<std::int64_t>(draft.produced_bytes, 4096) * 1000 / to_ms(draft.unit);
    Table quota;
    for (const char* key : {"producer_byte_rate", "consumer_byte_rate"}) quota.number(key, 1024 + rate * own.scaled(key, 2, 8));
    workload.table("quota", quota.number("request_percentage", own.scaled("request time", 2, 50)));
  }
}

void expire_certificates(Script& script) {
  const std::string_view node = script.choices.one_of("node", {"any.broker", "all.brokers", "all.servers"});
  script.at(0, "expire_certificate", Table{}.word("node", node), script.choices.scaled("expired", 10, 80));
  if (script.maybe("reconnects")) script.at(70, "reconnect_storm", {});
}

// The server must rebuild its ACLs, credentials and quotas before it serves anyone.
void reload_access_state(Script& script) {
  if (script.maybe("from a snapshot")) script.draft.config.number("metadata.log.max.record.bytes.between.snapshots", 2048);
  const Table node = Table{}.word("node", script.choices.one_of("node", {"any.broker", "any.server"}));
  script.at(100, script.choices.one_of("stop", {"restart", "restart", "crash"}), node, 10);
}

}  // namespace

void add_security(Draft& draft, const Choices& choices) {
  const bool has_kraft = draft.mode == Mode::kraft || draft.mode == Mode::single_node;
  const bool is_focus = draft.required == "security";
  if (!has_kraft || (!is_focus && !choices.percent("present", 8))) return;
  const std::string_view protocol =
      choices.one_of("protocol", {"SASL_SSL", "SASL_SSL", "SASL_PLAINTEXT", "SASL_PLAINTEXT", "SSL"});
  const std::string_view mechanism =
      choices.one_of("mechanism", {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "PLAIN", "OAUTHBEARER", "OAUTHBEARER"});
  Table& security = draft.tables["security"].word("protocol", protocol);
  if (protocol != "SSL") security.word("mechanism", mechanism);
  if (protocol != "SSL" && choices.percent("re-authentication", 50)) {
    // A broker accepts one re-authentication per second.
    const Duration session =
        draft.calm ? draft.timer(choices, "session", 200, 400) : draft.timer(choices, "session", 1000, 3000);
    draft.config.millis("connections.max.reauth.ms", session);
  }
  draft.sample(security_settings, choices, draft.config);
  const bool signs_tokens =
      draft.can_inspect_servers && protocol != "SSL" && mechanism == "OAUTHBEARER" && choices.percent("signed tokens", 65);
  signs_tokens ? verify_tokens(draft, choices) : assign_users(draft, choices.in("users"));
  if (is_focus && draft.calm && choices.percent("connection limit", 30)) draft.config.number("max.connections.per.ip", 32);
  for (const std::string topic : {"offsets.topic", "transaction.state.log"}) {
    if (is_focus && !draft.config.has(topic + ".num.partitions")) draft.config.number(topic + ".num.partitions", 1);
  }

  Table client;
  client.word("admin", draft.topics.front().name).words("operations", {"test-access"}).word("name", "access client");
  client.word("rate", draft.rate(is_focus && draft.calm ? 10 : 2)).time("stop", draft.duration);
  client.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  if (draft.can_inspect_servers) draft.workloads.push_back(std::move(client));

  if (!is_focus && !draft.only_stops) return;
  const auto episodes = std::to_array<Episode>({
      {"expiry", protocol != "SASL_PLAINTEXT" && draft.calm ? 1 : 0, 250, expire_certificates},
      {"reload", 1, 250, reload_access_state},
  });
  play_episodes(draft, episodes, draft.duration / 3, draft.duration * 3 / 4, choices.in("episodes"));
}

}  // namespace squall::generator
