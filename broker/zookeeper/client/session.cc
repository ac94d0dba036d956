#include "broker/zookeeper/client/session.h"

#include <utility>

#include "core/base/assert.h"
#include "core/runtime/deadline.h"

namespace squall::zookeeper {

std::string_view to_string(SessionState state) {
  switch (state) {
    case SessionState::connecting: return "connecting";
    case SessionState::connected: return "connected";
    case SessionState::expired: return "expired";
    case SessionState::closed: return "closed";
  }
  return "";
}

Session::Session(runtime::World& world, SessionOptions options, SessionListener* listener)
    : world_{world},
      options_{std::move(options)},
      listener_{listener},
      random_{world.fork_random("zookeeper-session")},
      timeout_{options_.timeout},
      changed_{world},
      received_{options_.answer_bytes_max},
      in_flight_{world, options_.in_flight_max} {
  SQUALL_ASSERT(!options_.servers.empty(), "a session is with somebody");
  for (std::size_t left = options_.servers.size(); left > 1; --left) {
    const std::size_t drawn = random_.below(left);
    std::swap(options_.servers[drawn], options_.servers[left - 1]);
  }
  keeper_ = runtime::start_task(world, "zookeeper-session", [this] { keep(); });
}

Session::~Session() = default;

bool Session::wait_until_connected(Instant deadline) {
  return changed_.wait_until(deadline, [this] { return state_ != SessionState::connecting; }) && !is_over();
}

void Session::change(SessionState state) {
  if (state_ == state) return;
  state_ = state;
  if (listener_ != nullptr) listener_->on_state(state);
  changed_.tell();
}

// One server after the other, until the session is over.
void Session::keep() {
  for (bool first = true; !is_over(); first = false) {
    if (!first) {
      server_ = (server_ + 1) % options_.servers.size();
      const Duration wait = random_.between(Duration::zero(), options_.reconnect_wait_max);
      runtime::sleep_for(world_, wait);
      if (is_over()) return;
    }
    const Instant deadline = runtime::deadline_in(world_, timeout_ / static_cast<std::int64_t>(options_.servers.size()));
    const auto connection = world_.connect(server(), deadline);
    if (!connection) continue;
    (*connection)->set_deadline(deadline);
    use(**connection);
  }
}

void Session::fail_pending() {
  while (!pending_.empty()) {
    const Pending request = std::move(pending_.front());
    pending_.pop_front();
    in_flight_.release();
    request.done(std::unexpected{Error{.code = ErrorCode::connection_loss, .fate = Error::Fate::unknown}});
  }
}

bool Session::may_send() {
  if (state_ != SessionState::connected) return false;
  in_flight_.acquire();
  if (state_ == SessionState::connected) return true;
  in_flight_.release();
  return false;
}

Error Session::not_sent() const {
  return {.code = is_over() ? ErrorCode::session_expired : ErrorCode::connection_loss, .fate = Error::Fate::not_sent};
}

Xid Session::next_xid() {
  last_xid_ = last_xid_ == INT32_MAX ? 1 : last_xid_ + 1;
  return Xid{last_xid_};
}

void Session::sent(Pending request) {
  pending_.push_back(std::move(request));
  changed_.tell();
}

Error Session::malformed() {
  drop_connection();
  return {.code = ErrorCode::marshalling_error, .fate = Error::Fate::unknown};
}

void Session::move() { drop_connection(); }

std::optional<Zxid> Session::close(Instant deadline) {
  const auto ended = std::make_shared<std::optional<Zxid>>();
  while (!runtime::has_passed(world_, deadline) && wait_until_connected(deadline)) {
    send(CloseSessionRequest{}, [this, ended](const Result<CloseSessionRequest>& result) {
      if (!result) return;
      *ended = result->zxid;
      change(SessionState::closed);
    });
    (void)changed_.wait_until(deadline, [this] { return state_ != SessionState::connected; });
  }
  if (!is_over()) change(SessionState::closed);
  drop_connection();
  return *ended;
}

}  // namespace squall::zookeeper
