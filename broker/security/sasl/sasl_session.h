// The order of requests on a SASL connection, and the session's expiry (KIP-43, KIP-152, KIP-368). A pure state machine with
// the rules of Kafka's SaslServerAuthenticator; the mechanisms are in core/protocol/sasl/.
//
// Invariant: `serve` is returned only for ApiVersions, or within a session that has not expired.
// Invariant: the user and the mechanism of a connection never change after its first login.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/time.h"
#include "core/protocol/sasl/exchange.h"
#include "core/protocol/sasl/mechanism.h"

namespace squall::broker {

class SaslSession {
 public:
  enum class Action : std::uint8_t {
    serve,         // by the API's handler
    handshake,     // call `on_handshake`
    authenticate,  // run a step of the mechanism, and call `on_step`
    // The connection closes after these.
    illegal_state,  // respond with ILLEGAL_SASL_STATE
    unexpected,     // no response
    timed_out,
    expired,
  };

  // `timeout` applies to the first login from `now`, and to each later one from its handshake.
  SaslSession(Instant now, Duration timeout);

  // `is_supported` says whether the request's version is.
  [[nodiscard]] Action on_request(std::int16_t api_key, bool is_supported, Instant now);
  // The listener offers `mechanism`; otherwise call `fail`.
  void on_handshake(protocol::sasl::Mechanism mechanism, std::int16_t version);
  // Returns the step, or a failure if a re-authentication has changed the mechanism or the user. `session_max` is zero for no
  // limit.
  [[nodiscard]] protocol::sasl::ServerStep on_step(protocol::sasl::ServerStep step, Duration session_max, Instant now,
                                                   WallTime wall_now);
  void fail() { phase_ = Phase::failed; }

  [[nodiscard]] bool is_open() const { return phase_ == Phase::open; }
  [[nodiscard]] bool expects_bare_token() const { return phase_ == Phase::exchange && uses_bare_tokens_; }
  [[nodiscard]] Instant deadline() const { return deadline_; }
  // Whether a login has succeeded on this connection.
  [[nodiscard]] bool has_user() const { return user_.has_value(); }
  // Of the latest login; zero if it has no end, or has ended already.
  [[nodiscard]] Duration lifetime() const { return lifetime_; }

 private:
  enum class Phase : std::uint8_t { start, handshake, exchange, open, failed };

  [[nodiscard]] Action on_request_in_session(std::int16_t api_key, Instant now);
  [[nodiscard]] Action closing(Action action);

  Duration timeout_;
  Instant deadline_;
  Phase phase_ = Phase::start;
  bool uses_bare_tokens_ = false;
  protocol::sasl::Mechanism requested_ = protocol::sasl::Mechanism::plain;
  protocol::sasl::Mechanism mechanism_ = protocol::sasl::Mechanism::plain;  // of `user_`
  std::optional<std::string> user_;
  Duration lifetime_{};
  Instant expires_at_ = end_of_time;
  Instant next_reauthentication_ = Instant::min();
};

}  // namespace squall::broker
