#include "core/protocol/sasl/scram.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <utility>

#include "core/base/assert.h"
#include "core/base/config_text.h"
#include "core/protocol/sasl/crypto.h"

namespace squall::protocol::sasl {
namespace {

constexpr std::string_view scram_gs2_header = "n,,";
// A server must not be able to keep a client busy for long.
constexpr std::int64_t scram_client_iterations_max = 1'000'000;

Hash scram_hash(Mechanism mechanism) {
  SQUALL_ASSERT(is_scram(mechanism), "the mechanism is SCRAM");
  return mechanism == Mechanism::scram_sha_256 ? Hash::sha_256 : Hash::sha_512;
}

// The value of field number `index`, if it is the attribute `name`.
std::optional<std::string_view> scram_attribute(std::span<const std::string_view> fields, std::size_t index, char name) {
  if (index >= fields.size() || fields[index].size() < 2 || fields[index][0] != name || fields[index][1] != '=') {
    return std::nullopt;
  }
  return fields[index].substr(2);
}

bool is_scram_nonce(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char letter) { return letter > ' ' && letter <= '~' && letter != ','; });
}

ByteBuffer scram_xor(ByteBuffer left, ByteView right) {
  SQUALL_ASSERT(left.size() == right.size(), "a proof is as long as a signature");
  for (std::size_t index = 0; index < left.size(); ++index) left[index] ^= right[index];
  return left;
}

}  // namespace

ByteBuffer salted_password(Mechanism mechanism, std::string_view password, const ScramParameters& parameters) {
  return pbkdf2(scram_hash(mechanism), password, parameters.salt, parameters.iterations);
}

ScramCredential scram_credential(Mechanism mechanism, ByteView salted, ScramParameters parameters) {
  const Hash hash = scram_hash(mechanism);
  return {.parameters = std::move(parameters),
          .stored_key = digest(hash, hmac(hash, salted, as_bytes("Client Key"))),
          .server_key = hmac(hash, salted, as_bytes("Server Key"))};
}

// ---- server ----

ScramServer::ScramServer(Mechanism mechanism, std::string nonce, Lookup lookup)
    : mechanism_{mechanism}, lookup_{std::move(lookup)}, server_nonce_{std::move(nonce)} {
  SQUALL_ASSERT(is_scram_nonce(server_nonce_), "a nonce is printable");
}

ServerStep ScramServer::step(std::string_view message) {
  SQUALL_ASSERT(state_ != State::ended, "an exchange that has ended gets no more messages");
  ServerStep result = state_ == State::client_first ? on_client_first(message) : on_client_final(message);
  state_ = result.outcome == ServerStep::Outcome::challenge ? State::client_final : State::ended;
  return result;
}

ServerStep ScramServer::on_client_first(std::string_view message) {
  const auto gs2 = parse_gs2_header(message);
  if (!gs2) return failed_step("malformed message");
  const auto fields = split_fields(gs2->rest, ',');
  auto user = decode_sasl_name(scram_attribute(fields, 0, 'n').value_or(""));
  client_nonce_ = scram_attribute(fields, 1, 'r').value_or("");
  if (!user || !is_scram_nonce(client_nonce_) || !std::ranges::all_of(fields, is_attribute)) {
    return failed_step("malformed message");
  }
  if (std::ranges::find(fields, "tokenauth=true") != fields.end()) return failed_step("delegation tokens are not supported");
  auto credential = lookup_(*user);
  if (!credential) return failed_step("unknown user");
  if (!gs2->authorization_id.empty() && gs2->authorization_id != *user) {
    return failed_step("the authorization id is not the user",
                       "Authentication failed: Client requested an authorization id that is different from username");
  }
  if (credential->parameters.iterations < scram_iterations_min) return failed_step("the credential has too few iterations");
  user_ = *std::move(user);
  credential_ = *std::move(credential);
  gs2_header_ = gs2->header;
  std::string challenge = fmt::format("r={}{},s={},i={}", client_nonce_, server_nonce_, to_base64(credential_.parameters.salt),
                                      credential_.parameters.iterations);
  transcript_ = fmt::format("{},{},", gs2->rest, challenge);
  return {.outcome = ServerStep::Outcome::challenge, .token = std::move(challenge)};
}

ServerStep ScramServer::on_client_final(std::string_view message) const {
  const auto fields = split_fields(message, ',');
  const auto proof = from_base64(scram_attribute(fields, fields.size() - 1, 'p').value_or("?"));
  const auto binding = from_base64(scram_attribute(fields, 0, 'c').value_or("?"));
  const auto nonce = scram_attribute(fields, 1, 'r');
  if (!proof || !binding || !nonce || !std::ranges::all_of(fields, is_attribute)) return failed_step("malformed message");
  if (as_text(*binding) != gs2_header_) return failed_step("wrong channel binding");
  // librdkafka before 2.6.1 repeats its own nonce. The proof still covers the server's.
  const std::string expected = client_nonce_ + server_nonce_;
  if (*nonce != expected && *nonce != client_nonce_ + expected) return failed_step("wrong nonce");

  const Hash hash = scram_hash(mechanism_);
  const std::string signed_text = transcript_ + std::string{message.substr(0, message.size() - fields.back().size() - 1)};
  const ByteBuffer signature = hmac(hash, credential_.stored_key, as_bytes(signed_text));
  if (proof->size() != signature.size()) return failed_step("malformed message");
  if (!secrets_equal(digest(hash, scram_xor(*proof, signature)), credential_.stored_key)) return failed_step("wrong password");
  return {.outcome = ServerStep::Outcome::success,
          .token = "v=" + to_base64(hmac(hash, credential_.server_key, as_bytes(signed_text))),
          .user = user_};
}

// ---- client ----

ScramClient::ScramClient(Mechanism mechanism, std::string_view user, std::string nonce)
    : mechanism_{mechanism}, nonce_{std::move(nonce)}, transcript_{fmt::format("n={},r={}", encode_sasl_name(user), nonce_)} {}

std::string ScramClient::first_message() const { return std::string{scram_gs2_header} + transcript_; }

std::expected<ScramParameters, std::string_view> ScramClient::on_server_first(std::string_view message) {
  const auto fields = split_fields(message, ',');
  const std::string_view nonce = scram_attribute(fields, 0, 'r').value_or("");
  auto salt = from_base64(scram_attribute(fields, 1, 's').value_or("?"));
  const auto iterations = config_text::parse_integer(scram_attribute(fields, 2, 'i').value_or(""));
  if (!is_scram_nonce(nonce) || !salt || !iterations) return std::unexpected("the server's SCRAM message is malformed");
  if (!nonce.starts_with(nonce_) || nonce == nonce_) return std::unexpected("the server's SCRAM nonce is wrong");
  if (*iterations < scram_iterations_min || *iterations > scram_client_iterations_max) {
    return std::unexpected("the server's SCRAM iteration count is out of range");
  }
  nonce_ = nonce;
  transcript_ += fmt::format(",{},", message);
  return ScramParameters{.salt = *std::move(salt), .iterations = static_cast<std::int32_t>(*iterations)};
}

std::string ScramClient::final_message(ByteView salted) {
  const Hash hash = scram_hash(mechanism_);
  const std::string without_proof = fmt::format("c={},r={}", to_base64(as_bytes(scram_gs2_header)), nonce_);
  transcript_ += without_proof;
  const ScramCredential keys = scram_credential(mechanism_, salted, {});
  server_signature_ = hmac(hash, keys.server_key, as_bytes(transcript_));
  const ByteBuffer proof =
      scram_xor(hmac(hash, salted, as_bytes("Client Key")), hmac(hash, keys.stored_key, as_bytes(transcript_)));
  return fmt::format("{},p={}", without_proof, to_base64(proof));
}

bool ScramClient::accepts_server_final(std::string_view message) const {
  SQUALL_ASSERT(!server_signature_.empty(), "the client's final message comes before the server's");
  const auto signature = from_base64(scram_attribute(split_fields(message, ','), 0, 'v').value_or("?"));
  return signature && secrets_equal(*signature, server_signature_);
}

}  // namespace squall::protocol::sasl
