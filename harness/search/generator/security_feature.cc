// Secured listeners and an authorizer, with a client that tests access under the scenario's faults.
#include "harness/search/generator/features.h"

namespace squall::generator {

void add_security(Draft& draft, const Choices& choices) {
  const bool has_kraft = draft.mode == Mode::kraft || draft.mode == Mode::single_node;
  if (!has_kraft || !choices.percent("present", 8)) return;
  constexpr auto protocols = std::to_array<std::string_view>({"SASL_SSL", "SASL_PLAINTEXT", "SSL"});
  constexpr auto mechanisms = std::to_array<std::string_view>({"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"});
  const std::string_view protocol = protocols.at(static_cast<std::size_t>(choices.between("protocol", 0, 2)));
  draft.security.word("protocol", protocol);
  if (protocol != "SSL")
    draft.security.word("mechanism", mechanisms.at(static_cast<std::size_t>(choices.between("mechanism", 0, 3))));
  if (protocol != "SSL" && choices.percent("re-authentication", 30)) {
    draft.config.number("connections.max.reauth.ms", to_ms(draft.timer(choices, "session", 1000, 3000)));
  }
  if (choices.percent("immediate rejection", 30)) draft.config.number("connection.failed.authentication.delay.ms", 0);
  if (choices.percent("short quota window", 50)) draft.config.number("quota.window.num", choices.between("samples", 2, 4));

  Table client;
  client.word("admin", draft.topics.front().name).words("operations", {"test-access"}).word("name", "access client");
  client.word("rate", "4/" + time_text(draft.unit)).time("stop", draft.duration);
  client.time("request_timeout", draft.timer(choices, "request timeout", 100, 500));
  draft.workloads.push_back(std::move(client));

  if (protocol == "SASL_PLAINTEXT" || !draft.only_stops) return;
  const Table expiry = Table{}.word("node", "any.broker").time("for", draft.timer(choices, "expired", 20, 200));
  draft.faults.push_back(Table{}.word("name", "expiry").time("at", draft.duration / 4).table("expire_certificate", expiry));
}

}  // namespace squall::generator
