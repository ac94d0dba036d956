#include "broker/security/sasl/sasl_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/quote.h"
#include "core/protocol/messages/api_key.h"
#include "core/runtime/deadline.h"

namespace squall::broker {

SaslSession::SaslSession(Instant now, Duration timeout) : timeout_{timeout}, deadline_{runtime::later(now, timeout)} {}

SaslSession::Action SaslSession::closing(Action action) {
  fail();
  return action;
}

SaslSession::Action SaslSession::on_request(std::int16_t api_key, bool is_supported, Instant now) {
  using protocol::ApiKey;
  if (phase_ == Phase::open) return on_request_in_session(api_key, now);
  if (phase_ == Phase::failed) return Action::unexpected;
  if (now >= deadline_) return closing(Action::timed_out);
  const ApiKey key{api_key};
  if (phase_ == Phase::exchange)
    return key == ApiKey::sasl_authenticate ? Action::authenticate : closing(Action::illegal_state);
  if (key == ApiKey::sasl_handshake) return Action::handshake;
  if (key != ApiKey::api_versions || phase_ != Phase::start) return closing(Action::unexpected);
  if (is_supported) phase_ = Phase::handshake;
  return Action::serve;
}

// A handshake that starts no re-authentication goes to its handler, which rejects it.
SaslSession::Action SaslSession::on_request_in_session(std::int16_t api_key, Instant now) {
  SQUALL_ASSERT(user_.has_value(), "an open session has an authenticated user");
  if (expires_at_ == end_of_time) return Action::serve;
  if (protocol::ApiKey{api_key} == protocol::ApiKey::sasl_handshake && now >= next_reauthentication_) {
    next_reauthentication_ = now + std::chrono::seconds{1};
    deadline_ = runtime::later(now, timeout_);
    phase_ = Phase::handshake;
    return Action::handshake;
  }
  return now >= expires_at_ ? closing(Action::expired) : Action::serve;
}

void SaslSession::on_handshake(protocol::sasl::Mechanism mechanism, std::int16_t version) {
  SQUALL_ASSERT(phase_ == Phase::start || phase_ == Phase::handshake, "a handshake starts a login");
  requested_ = mechanism;
  uses_bare_tokens_ = version == 0;
  phase_ = Phase::exchange;
}

protocol::sasl::ServerStep SaslSession::on_step(protocol::sasl::ServerStep step, Duration session_max, Instant now,
                                                WallTime wall_now) {
  using Outcome = protocol::sasl::ServerStep::Outcome;
  SQUALL_ASSERT(phase_ == Phase::exchange, "a token follows a handshake");
  if (user_ && requested_ != mechanism_) {
    step = protocol::sasl::failed_step(
        "a re-authentication changed the mechanism",
        fmt::format("SASL mechanism '{}' requested by client is not supported for re-authentication of mechanism '{}'",
                    to_string(requested_), to_string(mechanism_)));
  } else if (user_ && step.outcome == Outcome::success && step.user != *user_) {
    step = protocol::sasl::failed_step("a re-authentication changed the user",
                                       fmt::format("Cannot change principals during re-authentication from User.{}: User.{}",
                                                   quote(*user_), quote(step.user)));
  }
  if (step.outcome == Outcome::failure) fail();
  if (step.outcome != Outcome::success) return step;
  SQUALL_ASSERT(!user_ || (step.user == *user_ && requested_ == mechanism_), "re-authentication keeps the user and mechanism");
  phase_ = Phase::open;
  user_ = step.user;
  mechanism_ = requested_;
  lifetime_ = session_max;
  if (step.expires_ms) {
    const auto left_ms = std::clamp<std::int64_t>(*step.expires_ms - to_ms(wall_now), 0, to_ms(Duration::max() / 4));
    const Duration left = std::chrono::milliseconds{left_ms};
    lifetime_ = session_max > Duration{} ? std::min(left, session_max) : left;
  }
  expires_at_ = step.expires_ms || session_max > Duration{} ? runtime::later(now, lifetime_) : end_of_time;
  return step;
}

}  // namespace squall::broker
