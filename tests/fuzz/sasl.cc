// Any text as a JAAS setting, a SASL message, a token, a key set or an --add-scram value. The first byte selects the parser.
#include <cstdlib>
#include <string>

#include "broker/security/sasl/token_validation.h"
#include "broker/storage/scram_option.h"
#include "core/base/bytes.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/scram.h"
#include "tests/fuzz/target.h"

namespace {

namespace sasl = squall::protocol::sasl;
using Outcome = sasl::ServerStep::Outcome;

void require(bool condition) {
  if (!condition) std::abort();
}

// The lines are the messages. No password gives this stored key.
void fuzz_scram_server(std::string_view text) {
  sasl::ScramServer server{sasl::Mechanism::scram_sha_256, "server", [](const std::string&) {
                             return sasl::ScramCredential{.parameters = {.salt = {1}, .iterations = 4096},
                                                          .stored_key = squall::ByteBuffer(32),
                                                          .server_key = {}};
                           }};
  for (const std::string_view message : sasl::split_fields(text, '\n')) {
    const sasl::ServerStep step = server.step(message);
    require(step.outcome != Outcome::success);
    if (step.outcome == Outcome::failure) return;
  }
}

void fuzz_scram_client(std::string_view text) {
  const auto messages = sasl::split_fields(text, '\n', 2);
  sasl::ScramClient client{sasl::Mechanism::scram_sha_512, "user", "client"};
  if (!client.on_server_first(messages.front())) return;
  require(client.final_message(squall::as_bytes("salted")).starts_with("c=biws,r=client"));
  require(!client.accepts_server_final(messages.back()));
}

void fuzz_plain(std::string_view text) {
  const sasl::ServerStep step = sasl::check_plain_message(text, {{"user", "password"}});
  require(step.outcome == Outcome::failure || text.ends_with(sasl::plain_message("user", "password")));
}

sasl::TokenVerdict fuzz_token(std::string_view token) {
  static const auto keys = squall::broker::KeySet::parse(
      R"({"keys": [{"kty": "OKP", "crv": "Ed25519", "x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"},
                   {"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU",
                    "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"}]})");
  require(!squall::broker::validate_signed_token(token, {.keys = {.url = {}}}, keys.value(), squall::wall_time_ms(5000)));
  auto verdict = squall::broker::validate_unsigned_token(token, {.required_scopes = {"read"}}, squall::wall_time_ms(5000));
  require(!verdict || (!verdict->user.empty() && verdict->expires_ms > 5000));
  return verdict;
}

// The lines are the decoded parts of a token, so that mutations reach the JSON.
void fuzz_token_parts(std::string_view text) {
  std::string token;
  for (const std::string_view part : sasl::split_fields(text, '\n', 3)) {
    const squall::ByteView bytes = squall::as_bytes(part);
    const std::string encoded = sasl::to_base64url(bytes);
    require(sasl::from_base64url(encoded) == squall::ByteBuffer(bytes.begin(), bytes.end()));
    token += encoded + ".";
  }
  token.pop_back();
  (void)fuzz_token(token);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view text = squall::as_text({data + 1, size - 1});
  switch (data[0]) {
    case 'J':
      (void)sasl::parse_jaas_config(text);
      (void)sasl::parse_jaas_file(text);
      break;
    case 'S': fuzz_scram_server(text); break;
    case 'C': fuzz_scram_client(text); break;
    case 'P': fuzz_plain(text); break;
    case 'B': (void)sasl::BearerServer{fuzz_token}.step(text); break;
    case 'T': fuzz_token_parts(text); break;
    case 'K': (void)squall::broker::KeySet::parse(text); break;
    case 'A':
      // A password would cost milliseconds.
      if (!text.contains(",password=") && !text.contains("[password=")) (void)squall::broker::parse_scram_option(text, {});
      break;
    default: break;
  }
  return 0;
}
