#include "harness/features/security/generator/security_generator.h"

namespace squall::generator {

void add_security(Draft& draft, const Choices& choices) {
  const bool has_kraft = draft.mode == Mode::kraft || draft.mode == Mode::single_node;
  if (!has_kraft || !choices.percent("present", 8)) return;
  const std::string_view protocol = choices.one_of("protocol", {"SASL_SSL", "SASL_PLAINTEXT", "SSL"});
  draft.tables["security"].word("protocol", protocol);
  if (protocol != "SSL")
    draft.tables["security"].word("mechanism",
                                  choices.one_of("mechanism", {"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}));
  if (protocol != "SSL" && choices.percent("re-authentication", 30)) {
    draft.config.number("connections.max.reauth.ms", to_ms(draft.timer(choices, "session", 1000, 3000)));
  }
  if (choices.percent("immediate rejection", 30)) draft.config.number("connection.failed.authentication.delay.ms", 0);
  if (choices.percent("short quota window", 50)) draft.config.number("quota.window.num", choices.between("samples", 2, 4));

  Table client;
  client.word("admin", draft.topics.front().name).words("operations", {"test-access"}).word("name", "access client");
  client.word("rate", draft.rate(4)).time("stop", draft.duration);
  client.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  draft.workloads.push_back(std::move(client));

  if (protocol == "SASL_PLAINTEXT" || !draft.only_stops) return;
  const Table expiry = Table{}.word("node", "any.broker").time("for", draft.timer(choices, "expired", 20, 200));
  draft.faults.push_back(Table{}.word("name", "expiry").time("at", draft.duration / 4).table("expire_certificate", expiry));
}

}  // namespace squall::generator
