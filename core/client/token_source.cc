#include "core/client/token_source.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "core/base/config_text.h"
#include "core/base/json.h"
#include "core/protocol/sasl/crypto.h"
#include "core/protocol/sasl/jwt.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/gate.h"
#include "core/runtime/wait_queue.h"

namespace squall::client {
namespace {

constexpr Duration token_interval_min = std::chrono::milliseconds{500};
constexpr Duration token_retry_max = std::chrono::seconds{10};
constexpr Duration rejected_token_wait = std::chrono::seconds{2};

struct IssuedToken {
  std::string value;
  std::chrono::milliseconds lifetime{};
};

std::expected<IssuedToken, std::string> request_token(runtime::World& world, const TokenEndpoint& endpoint) {
  runtime::HttpRequest request{.method = "POST", .body = "grant_type=client_credentials"};
  if (!endpoint.scope.empty()) request.body += "&scope=" + form_encoded(endpoint.scope);
  const std::string credentials = protocol::sasl::to_base64(as_bytes(endpoint.client_id + ":" + endpoint.client_secret));
  request.headers = {{"Authorization", "Basic " + credentials}, {"Content-Type", "application/x-www-form-urlencoded"}};
  const auto body = read_url(world, endpoint.source, std::move(request));
  if (!body) return std::unexpected(body.error());
  if (endpoint.source.is_file()) return IssuedToken{.value = std::string{config_text::trim(*body)}};
  const Json response = Json::parse(*body).value_or(Json{});
  const auto value = response["access_token"].exists() ? response["access_token"].string() : response["id_token"].string();
  if (!value) return std::unexpected("the response has no access_token");
  const auto jwt = protocol::sasl::parse_jwt(*value);
  const auto expires_ms = jwt ? protocol::sasl::date_claim_ms(jwt->claims["exp"]) : std::nullopt;
  const std::int64_t ms =
      expires_ms ? *expires_ms - to_ms(world.wall_now()) : protocol::sasl::date_claim_ms(response["expires_in"]).value_or(0);
  constexpr std::int64_t lifetime_ms_max = INT32_MAX;
  return IssuedToken{.value = std::string{*value},
                     .lifetime = std::chrono::milliseconds{std::clamp<std::int64_t>(ms, 0, lifetime_ms_max)}};
}

}  // namespace

struct TokenSource::State {
  State(runtime::World& its_world, TokenEndpoint its_endpoint) : world{its_world}, endpoint{std::move(its_endpoint)} {}

  [[nodiscard]] bool is_valid() const { return world.wall_now() < expires && world.now() < expires_monotonic; }

  void fetch() {
    auto issued = request_token(world, endpoint);
    attempted_at = world.now();
    was_rejected = false;
    if (issued) {
      token = std::move(issued->value);
      error.clear();
      expires = world.wall_now() + issued->lifetime;
      expires_monotonic = attempted_at + issued->lifetime;
      backoff = {};
      refresh_at = is_valid() ? attempted_at + std::max<Duration>(issued->lifetime / 5 * 4, token_interval_min) : end_of_time;
    } else {
      error = "sasl.oauthbearer.token.endpoint.url: " + issued.error();
      backoff = std::clamp<Duration>(backoff * 2, token_interval_min, token_retry_max);
      refresh_at = attempted_at + backoff;
      // Without a valid token, the login fails and reports the error.
      if (is_valid()) world.emit(runtime::EventName::token_refresh_failed, {{"reason", error}});
    }
    ++attempts;
    changed.wake_all();
  }

  // Until the fiber is cancelled.
  void keep_fresh() {
    while (true) {
      while (!runtime::has_passed(world, refresh_at)) (void)changed.wait(refresh_at);
      fetch();
    }
  }

  // Joins the request in flight, if there is one.
  void fetch_now(Instant deadline) {
    refresh_at = world.now();
    changed.wake_all();
    const std::uint64_t before = attempts;
    while (attempts == before && !runtime::has_passed(world, deadline)) (void)changed.wait(deadline);
  }

  runtime::World& world;
  TokenEndpoint endpoint;
  runtime::WaitQueue changed{world};
  runtime::Gate running{world};
  runtime::FiberId fiber{};
  std::string token;
  std::string error;  // of the last attempt
  WallTime expires{};
  Instant expires_monotonic = Instant::min();  // in case the wall clock is set back
  Instant attempted_at{};
  Instant refresh_at = end_of_time;
  Duration backoff{};
  std::uint64_t attempts = 0;
  bool was_rejected = false;
};

TokenSource::TokenSource(runtime::World& world, TokenEndpoint endpoint)
    : state_{std::make_shared<State>(world, std::move(endpoint))} {}

TokenSource::~TokenSource() {
  if (state_->running.inside() > 0) state_->world.cancel(state_->fiber);
}

void TokenSource::start_fiber() {
  // The gate is left before the state is released.
  struct Held {
    std::shared_ptr<State> state;
    runtime::Gate::Inside inside;
  };
  state_->fiber = state_->world.spawn(
      "token refresh", [held = Held{state_, runtime::Gate::Inside{state_->running}}] { held.state->keep_fresh(); });
}

std::expected<std::string, std::string> TokenSource::get() {
  State& state = *state_;
  // A tool may run its World several times, and each run ends all fibers.
  if (state.running.inside() == 0) start_fiber();
  if (state.is_valid() && state.was_rejected && state.world.now() - state.attempted_at >= token_retry_max) {
    state.attempted_at = state.world.now();
    state.fetch_now(runtime::deadline_in(state.world, rejected_token_wait));
  }
  if (state.is_valid()) return state.token;
  state.fetch_now(end_of_time);
  if (!state.error.empty()) return std::unexpected(state.error);
  return state.token;
}

void TokenSource::note_rejection() { state_->was_rejected = true; }

}  // namespace squall::client
