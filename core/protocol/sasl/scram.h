// SASL/SCRAM (RFC 5802 and RFC 7677) as pure state machines: the caller supplies nonces and credentials.
//
// As in Kafka (KIP-84), passwords are used as UTF-8 bytes, without SASLprep.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/protocol/sasl/exchange.h"
#include "core/protocol/sasl/mechanism.h"

namespace squall::protocol::sasl {

// Kafka's limits for a stored credential.
inline constexpr std::int32_t scram_iterations_min = 4096;
inline constexpr std::int32_t scram_iterations_max = 16384;

struct ScramParameters {
  ByteBuffer salt;
  std::int32_t iterations = 0;
  bool operator==(const ScramParameters&) const = default;
};

// What a server stores. It does not suffice to log in.
struct ScramCredential {
  ScramParameters parameters;
  ByteBuffer stored_key;
  ByteBuffer server_key;
};

// Takes milliseconds.
[[nodiscard]] ByteBuffer salted_password(Mechanism mechanism, std::string_view password, const ScramParameters& parameters);
[[nodiscard]] ScramCredential scram_credential(Mechanism mechanism, ByteView salted, ScramParameters parameters);

class ScramServer {
 public:
  using Lookup = std::function<std::optional<ScramCredential>(const std::string& user)>;

  // `nonce` is unpredictable, printable ASCII without a comma.
  ScramServer(Mechanism mechanism, std::string nonce, Lookup lookup);

  // Must not be called after a success or a failure.
  [[nodiscard]] ServerStep step(std::string_view message);

 private:
  enum class State : std::uint8_t { client_first, client_final, ended };

  [[nodiscard]] ServerStep on_client_first(std::string_view message);
  [[nodiscard]] ServerStep on_client_final(std::string_view message) const;

  Mechanism mechanism_;
  Lookup lookup_;
  State state_ = State::client_first;
  std::string server_nonce_;
  std::string client_nonce_;
  std::string user_;
  std::string gs2_header_;
  std::string transcript_;  // the first two parts of the AuthMessage, each followed by its comma
  ScramCredential credential_;
};

// Call the functions once each, in their order. Errors are literals.
class ScramClient {
 public:
  ScramClient(Mechanism mechanism, std::string_view user, std::string nonce);

  [[nodiscard]] std::string first_message() const;
  [[nodiscard]] std::expected<ScramParameters, std::string_view> on_server_first(std::string_view message);
  // `salted` is `salted_password` for those parameters.
  [[nodiscard]] std::string final_message(ByteView salted);
  // Whether the server has proved that it has the credential.
  [[nodiscard]] bool accepts_server_final(std::string_view message) const;

 private:
  Mechanism mechanism_;
  std::string nonce_;  // the client's, then both
  std::string transcript_;
  ByteBuffer server_signature_;
};

}  // namespace squall::protocol::sasl
