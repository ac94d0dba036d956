#include "core/client/connection.h"

#include <algorithm>
#include <bit>
#include <span>
#include <utility>

#include "core/base/assert.h"
#include "core/base/fifo.h"
#include "core/client/authentication.h"
#include "core/client/frame_buffers.h"
#include "core/protocol/api.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/api_versions.h"
#include "core/runtime/deadline.h"

namespace squall::client {

namespace {

constexpr std::size_t receive_bytes_min = 4096;
constexpr std::size_t length_bytes = 4;
constexpr std::size_t correlation_bytes = 4;
constexpr std::size_t copied_bytes_max = 1024;  // of an answer; a longer one is taken with the buffer that it came in

}  // namespace

// Shared with the reader fiber and with fibers that write or wait, so that the handle may go at any time.
struct Connection::State : std::enable_shared_from_this<State> {
  struct Pending {
    std::int32_t correlation = 0;
    bool flexible = false;
    ResponseHandler* handler = nullptr;  // null: forgotten
    Instant deadline = end_of_time;
  };
  class Arrived final : public ArrivedResponse {
   public:
    Arrived(State& state, std::size_t begin, std::size_t end) : state_{state}, begin_{begin}, end_{end} {}
    [[nodiscard]] ByteView body() const override { return ByteView{state_.incoming}.subspan(begin_, end_ - begin_); }
    void claim(ResponseBody& into) override {
      const ByteView bytes = body();
      release_response_buffer(into.storage);
      if (end_ != state_.filled || bytes.size() <= copied_bytes_max) {
        into.storage.assign(bytes.begin(), bytes.end());
        into.bytes = into.storage;
        return;
      }
      std::swap(state_.incoming, into.storage);
      into.bytes = bytes;
      state_.parsed = state_.filled = 0;
      claimed = true;
    }
    bool claimed = false;

   private:
    State& state_;
    std::size_t begin_;
    std::size_t end_;
  };

  State(runtime::World& its_world, runtime::Endpoint its_endpoint, ConnectionOptions its_options)
      : world{its_world}, endpoint{std::move(its_endpoint)}, options{std::move(its_options)} {}

  void read_answers();
  void read_more();
  bool take_frame();
  void flush();
  bool write_once(std::size_t& at);
  [[nodiscard]] Instant noticed(Instant deadline) const;
  void arm(Instant deadline);
  // What a time-out of the stream means: false if a request has really waited too long.
  bool rearm();
  void release_held();
  void fail(const Error& with);
  void forget(const ResponseHandler& handler);

  runtime::World& world;
  runtime::Endpoint endpoint;
  ConnectionOptions options;
  std::unique_ptr<runtime::Connection> io;
  ApiVersions versions;
  Fifo<Pending> pending;  // in the order of sending, which is that of the answers
  ByteBuffer outgoing;    // whole frames, not yet taken by the writer
  ByteBuffer writing;
  ByteBuffer incoming;  // [parsed, filled) has been read and not been taken
  std::size_t parsed = 0;
  std::size_t filled = 0;
  std::int32_t next_correlation = 0;
  Instant armed = end_of_time;
  std::optional<Error> broken;
  bool writer_active = false;

  Instant reauthenticate_at = end_of_time;
  bool reauthenticating = false;
  // Frames that wait for the end of the re-authentication, and those of them that have a response.
  ByteBuffer held;
  std::vector<Pending> held_pending;
};

void Connection::State::release_held() {
  reauthenticating = false;
  outgoing.insert(outgoing.end(), held.begin(), held.end());
  held = ByteBuffer{};
  for (const Pending& request : std::exchange(held_pending, {})) pending.push_back(request);
}

void Connection::State::fail(const Error& with) {
  if (broken) return;
  broken = with;
  if (io != nullptr) io->close();
  if (reauthenticating) release_held();
  while (!pending.empty()) {
    ResponseHandler* const handler = pending.front().handler;
    pending.pop_front();
    if (handler != nullptr) handler->on_failure(with);
  }
}

void Connection::State::forget(const ResponseHandler& handler) {
  for (Pending& request : pending) {
    if (request.handler == &handler) request.handler = nullptr;
  }
  for (Pending& request : held_pending) {
    if (request.handler == &handler) request.handler = nullptr;
  }
}

Instant Connection::State::noticed(Instant deadline) const {
  const Duration tick = options.timeout_tick;
  return tick == Duration{} ? deadline : runtime::later(deadline, tick - deadline.time_since_epoch() % tick);
}

void Connection::State::arm(Instant deadline) {
  if (deadline >= armed) return;
  armed = deadline;
  io->set_deadline(noticed(deadline));
}

// The stream's deadline is only moved when it must be earlier, or has been found to be too early: not with each request.
bool Connection::State::rearm() {
  Instant earliest = end_of_time;
  for (const Pending& request : pending) earliest = std::min(earliest, request.deadline);
  for (const Pending& request : held_pending) earliest = std::min(earliest, request.deadline);
  if (runtime::has_passed(world, earliest)) return false;
  armed = earliest;
  io->set_deadline(noticed(earliest));
  return true;
}

bool Connection::State::write_once(std::size_t& at) {
  const ByteView rest = ByteView{writing}.subspan(at);
  const auto taken = io->writev(std::span{&rest, 1});
  if (broken) return false;
  if (taken) {
    at += *taken;
    return true;
  }
  if (taken.error() == runtime::IoError::timed_out && rearm()) return true;
  fail(failed_by(taken.error()));
  return false;
}

void Connection::State::flush() {
  if (writer_active) return;
  writer_active = true;
  try {
    while (!outgoing.empty() && !broken) {
      std::swap(outgoing, writing);
      std::size_t at = 0;
      while (at < writing.size() && write_once(at)) {
      }
      release_request_buffer(std::exchange(writing, {}));
    }
  } catch (...) {  // cancelled in the middle of a frame
    writer_active = false;
    fail({.failure = Failure::disconnected, .detail = "the writing fiber was cancelled"});
    throw;
  }
  writer_active = false;
}

bool Connection::State::take_frame() {
  if (filled - parsed < length_bytes) return false;
  const auto length = load_be<std::int32_t>(incoming.data() + parsed);
  if (length < static_cast<std::int32_t>(correlation_bytes) || static_cast<std::size_t>(length) > options.response_bytes_max) {
    fail({.failure = Failure::malformed, .detail = "invalid response length"});
    return false;
  }
  const std::size_t begin = parsed + length_bytes;
  const std::size_t end = begin + static_cast<std::size_t>(length);
  if (end > filled) return false;
  protocol::Reader reader{ByteView{incoming}.subspan(begin, end - begin)};
  if (pending.empty() || reader.integer<std::int32_t>() != pending.front().correlation) {
    fail({.failure = Failure::malformed, .detail = "unexpected response"});
    return false;
  }
  if (pending.front().flexible) reader.skip_tagged_fields();
  if (reader.failed()) {
    fail({.failure = Failure::malformed, .detail = "a response without a header"});
    return false;
  }
  ResponseHandler* const handler = pending.front().handler;
  pending.pop_front();
  Arrived arrived{*this, begin + reader.position(), end};
  if (handler != nullptr) handler->on_response(arrived);
  if (!arrived.claimed) parsed = end;
  return !broken;
}

void Connection::State::read_more() {
  if (parsed == filled) {
    parsed = filled = 0;
    release_response_buffer(incoming);
  }
  std::size_t wanted = filled + 1;
  if (filled - parsed >= length_bytes) {
    wanted = parsed + length_bytes + static_cast<std::size_t>(load_be<std::int32_t>(incoming.data() + parsed));
  }
  if (wanted > incoming.size() && parsed > 0) {
    std::copy(incoming.begin() + static_cast<std::ptrdiff_t>(parsed), incoming.begin() + static_cast<std::ptrdiff_t>(filled),
              incoming.begin());
    wanted -= parsed;
    filled -= parsed;
    parsed = 0;
  }
  // By what is wanted alone: how much a vector has to spare is the library's choice, and a read takes what fits.
  wanted = std::max(wanted, receive_bytes_min);
  const bool is_large = wanted > small_response_bytes_max;
  if (wanted > incoming.size() && is_large) {
    const ByteBuffer start = std::exchange(incoming, take_response_buffer(wanted));
    std::copy_n(start.begin(), filled, incoming.begin());
  }
  if (wanted > incoming.size()) incoming.resize(std::bit_ceil(wanted));
  // A large response is alone in its buffer, so that it is claimed without a copy.
  const auto got = io->read(MutableBytes{incoming}.first(is_large ? wanted : incoming.size()).subspan(filled));
  if (broken) return;
  if (!got) {
    if (got.error() == runtime::IoError::timed_out && rearm()) return;
    fail(failed_by(got.error()));
  } else if (*got == 0) {
    fail({.failure = Failure::disconnected, .detail = "the peer has closed the connection"});
  } else {
    filled += *got;
  }
}

void Connection::State::read_answers() {
  try {
    while (!broken) {
      while (take_frame()) {
      }
      if (!broken) read_more();
    }
  } catch (...) {
    fail({.failure = Failure::closed, .detail = "the reading fiber was cancelled"});
    throw;
  }
}

// ---- the handle ----

Connection::Connection(std::shared_ptr<State> state, Role role) : state_{std::move(state)}, role_{role} {}

Connection::~Connection() {
  if (role_ == Role::owner) close();
}

Result<std::shared_ptr<Connection>> Connection::open(runtime::World& world, const runtime::Endpoint& endpoint,
                                                     const ConnectionOptions& options, Instant deadline) {
  const Instant limit = deadline;
  deadline = std::min(deadline, runtime::deadline_in(world, options.setup_timeout));
  auto io = world.connect(endpoint, deadline);
  if (!io) return std::unexpected{failed_by(io.error())};
  if (options.handshake_timeout > Duration{})
    deadline = std::min(limit, runtime::deadline_in(world, options.handshake_timeout));
  return set_up(world, std::move(*io), endpoint, options, deadline);
}

Result<std::shared_ptr<Connection>> Connection::set_up(runtime::World& world, std::unique_ptr<runtime::Connection> stream,
                                                       const runtime::Endpoint& endpoint, const ConnectionOptions& options,
                                                       Instant deadline) {
  auto state = std::make_shared<State>(world, endpoint, options);
  state->io = std::move(stream);
  state->io->set_buffers(options.buffers);
  Security* const security = state->options.security.get();
  const auto tls_failed = [&](const std::string& why) {
    security->note_failure(world, state->endpoint, std::string{tls_handshake_failed} + ": " + why);
    return std::unexpected{Error{.failure = Failure::disconnected, .detail = tls_handshake_failed}};
  };
  if (security != nullptr && security->tls() != nullptr) {
    const auto peer = security->tls()->connect(state->io, state->endpoint.host, deadline);
    if (!peer && peer.error().failure == runtime::TlsFailure::timed_out)
      return std::unexpected{failed_by(runtime::IoError::timed_out)};
    if (!peer) return tls_failed(peer.error().message);
  }
  std::shared_ptr<Connection> connection{new Connection{state}};
  world.spawn("client connection", [state] { state->read_answers(); });
  if (auto negotiated = connection->negotiate(deadline); !negotiated) {
    if (security != nullptr && !state->io->tls_failure().empty()) return tls_failed(state->io->tls_failure());
    return std::unexpected{negotiated.error()};
  }
  if (security == nullptr || security->login() == nullptr) return connection;
  if (auto logged_in = connection->log_in(deadline); !logged_in) return std::unexpected{logged_in.error()};
  return connection;
}

// Like Java's client, it logs in again with the first request after 85% of the session, but not within the second that a
// server requires between two re-authentications.
Result<void> Connection::log_in(Instant deadline) {
  runtime::World& world = state_->world;
  const auto lifetime = authenticate(world, *this, *state_->options.security, deadline);
  if (!lifetime) return std::unexpected{lifetime.error()};
  const Duration wait = std::max<Duration>(*lifetime / 20 * 17, std::chrono::seconds{role_ == Role::owner ? 0 : 1});
  state_->reauthenticate_at = *lifetime > Duration{} ? runtime::deadline_in(world, wait) : end_of_time;
  return {};
}

void Connection::reauthenticate(const std::shared_ptr<State>& state) {
  // The held requests were not sent, so a new connection may try them, and reports the cause.
  constexpr Error failed{.failure = Failure::disconnected, .detail = "re-authentication failed"};
  try {
    Connection handle{state, Role::reauthentication};
    if (!handle.log_in(end_of_time)) state->fail(failed);
  } catch (...) {
    state->fail(failed);
    throw;
  }
  if (state->broken) return;
  state->release_held();
  state->flush();
}

// KIP-511: whoever does not know our version answers in version 0, with UNSUPPORTED_VERSION and what it does know.
Result<void> Connection::negotiate(Instant deadline) {
  using protocol::ApiVersionsRequest;
  ApiVersionsRequest request{.client_software_name = "squall", .client_software_version = "0.1", .cluster_id = std::nullopt};
  const ExpectedNode& expected = state_->options.expected;
  if (expected.is_known()) {
    request.cluster_id = *expected.cluster_id;
    request.node_id = expected.id.value();
  }
  ResponseBody body;
  // Version 5 adds only the expected cluster and node, and costs a round trip with an older broker.
  const std::int16_t preferred = expected.is_known() ? 5 : 4;
  for (std::int16_t version = preferred;;) {
    Waiter waiter{*this, body};
    if (auto sent = send(request, version, &waiter, deadline); !sent) return sent;
    if (auto answered = waiter.wait(deadline); !answered) return answered;
    protocol::Reader peek{body.bytes};
    const auto code = static_cast<protocol::ErrorCode>(peek.integer<std::int16_t>());
    const bool stepped_down = code == protocol::ErrorCode::unsupported_version && version > 0;
    protocol::ApiVersionsResponse response;
    protocol::Reader reader{body.bytes};
    if (auto decoded = decode(reader, stepped_down ? std::int16_t{0} : version, response); !decoded) {
      return std::unexpected{malformed(decoded.error())};
    }
    if (code == protocol::ErrorCode::rebootstrap_required)
      return std::unexpected{Error{.failure = Failure::disconnected, .code = code, .detail = "another node has this address"}};
    if (!stepped_down && code != protocol::ErrorCode::none) return std::unexpected{refused_with(code, "ApiVersions")};
    if (!stepped_down) {
      const std::vector<VersionLimit>& limits = state_->options.version_limits;
      for (const auto& api : response.api_keys) {
        const auto limit = std::ranges::find(limits, api.api_key_, &VersionLimit::api_key);
        const std::int16_t highest = limit == limits.end() ? api.max_version : std::min(api.max_version, limit->version);
        state_->versions.set(api.api_key_, api.min_version, highest);
      }
      for (const auto& feature : response.finalized_features) {
        if (feature.name == "transaction.version") state_->versions.transaction_version = feature.max_version_level;
      }
      return {};
    }
    std::int16_t known = 0;
    for (const auto& api : response.api_keys) {
      if (api.api_key_ == ApiVersionsRequest::api_key) known = api.max_version;
    }
    version = std::clamp<std::int16_t>(known, 0, static_cast<std::int16_t>(version - 1));
  }
}

const ApiVersions& Connection::versions() const { return state_->versions; }
bool Connection::broken() const { return state_->broken.has_value(); }
void Connection::close() { state_->fail({.failure = Failure::closed}); }
std::size_t Connection::pending() const { return state_->pending.size() + state_->held_pending.size(); }
const runtime::Endpoint& Connection::endpoint() const { return state_->endpoint; }
void Connection::forget(const ResponseHandler& handler) { state_->forget(handler); }
Error Connection::failure() const { return state_->broken.value_or(Error{.failure = Failure::closed}); }

void Connection::defer_timeouts(Instant until) {
  if (broken() || state_->pending.empty()) return;
  const Instant now = state_->world.now();
  const Instant deadline = state_->pending.front().deadline;
  state_->armed = deadline <= now ? now : std::max(deadline, until);
  state_->io->set_deadline(state_->armed);
}

Instant Connection::answer_deadline() const { return runtime::deadline_in(state_->world, state_->options.request_timeout); }

Error Connection::malformed(const protocol::DecodeError& error) {
  const Error failed{.failure = Failure::malformed, .detail = error.what};
  state_->fail(failed);
  return failed;
}

ByteBuffer& Connection::outgoing() const {
  State& state = *state_;
  if (state.outgoing.capacity() == 0) state.outgoing = take_request_buffer();
  if (state.reauthenticate_at == end_of_time || role_ == Role::reauthentication) return state.outgoing;
  if (!state.reauthenticating && runtime::has_passed(state.world, state.reauthenticate_at)) {
    state.reauthenticating = true;
    state.world.spawn("reauthentication", [shared = state_] { reauthenticate(shared); });
  }
  return state.reauthenticating ? state.held : state.outgoing;
}

void Connection::begin_frame(Frame& frame, protocol::Writer& writer, std::int16_t key, std::int16_t version) const {
  frame.begin = writer.position();
  frame.correlation = state_->next_correlation;
  frame.flexible_response = protocol::response_header_version(key, version) > 0;
  {
    protocol::Writer::Numbers numbers{writer, length_bytes + 2 + 2 + correlation_bytes};
    numbers.value(std::int32_t{0});  // the length, once it is known
    numbers.value(key);
    numbers.value(version);
    numbers.value(frame.correlation);
  }
  writer.string(state_->options.client_id, false, "client_id");
  if (protocol::request_header_version(key, version) > 1) writer.unsigned_varint(0);  // tagged fields: none
}

Result<void> Connection::refuse_frame(const Frame& frame, const protocol::EncodeError& error) {
  frame.buffer->resize(frame.begin);
  return std::unexpected{Error{.failure = Failure::unsupported, .detail = error.field}};
}

Result<void> Connection::finish_frame(const Frame& frame, ResponseHandler* handler, Instant deadline) {
  const std::shared_ptr<State> state = state_;  // the handle may go while this fiber writes
  const std::size_t length = frame.buffer->size() - frame.begin - length_bytes;
  store_be(frame.buffer->data() + frame.begin, static_cast<std::int32_t>(length));
  state->next_correlation = (frame.correlation + 1) & INT32_MAX;
  if (handler != nullptr) {
    const State::Pending request{
        .correlation = frame.correlation, .flexible = frame.flexible_response, .handler = handler, .deadline = deadline};
    if (frame.buffer == &state->held) {
      state->held_pending.push_back(request);
    } else {
      state->pending.push_back(request);
    }
    state->arm(deadline);
  }
  state->flush();
  return {};
}

Result<void> Connection::call_encoded(std::int16_t api_key, std::int16_t version, ByteView request, ResponseBody& response,
                                      Instant deadline) {
  if (broken()) return std::unexpected{failure()};
  if (deadline == end_of_time) deadline = answer_deadline();
  Waiter waiter{*this, response};
  Frame frame{.buffer = &outgoing()};
  {
    protocol::Writer writer{*frame.buffer};
    begin_frame(frame, writer, api_key, version);
    writer.raw(request);
  }
  if (auto sent = finish_frame(frame, &waiter, deadline); !sent) return sent;
  return waiter.wait(deadline);
}

Connection::Waiter::Waiter(Connection& connection, ResponseBody& body)
    : state_{connection.state_}, body_{body}, fiber_{state_->world.current_fiber()} {}

Connection::Waiter::~Waiter() {
  if (!done_) state_->forget(*this);
}

void Connection::Waiter::wake() {
  done_ = true;
  state_->world.unpark(fiber_);
}

void Connection::Waiter::on_response(ArrivedResponse& response) {
  response.claim(body_);
  wake();
}

void Connection::Waiter::on_failure(const Error& error) {
  error_ = error;
  wake();
}

Result<void> Connection::Waiter::wait(Instant deadline) {
  while (!done_) {
    if (state_->world.park_until(deadline) == runtime::Wake::deadline && !done_) {
      return std::unexpected{Error{.failure = Failure::timed_out, .detail = "no answer before the deadline"}};
    }
  }
  if (error_) return std::unexpected{*error_};
  return {};
}

}  // namespace squall::client
