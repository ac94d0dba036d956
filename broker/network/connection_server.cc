#include "broker/network/connection_server.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <utility>

#include "broker/network/api_table.h"
#include "broker/network/server.h"
#include "core/protocol/api.h"
#include "core/protocol/request.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::broker {
namespace {

constexpr std::size_t size_bytes = 4;
constexpr std::size_t smallest_request = 8;  // api key, version, correlation id
constexpr std::int16_t produce_key = 0;
constexpr std::int16_t api_versions_key = 18;
// A response buffer that grew beyond this is given up again, and the messages with it.
constexpr std::size_t kept_response_bytes = std::size_t{64} << 10;
// Nor are the decoded messages of a request longer than this, not counting records, which they only point at: an element of
// theirs takes up to twelve times its bytes.
constexpr std::size_t kept_request_bytes = std::size_t{8} << 10;
// A response up to this leaves in one write, its records copied. A longer one copies the file ranges up to this size.
constexpr std::size_t joined_response_bytes = std::size_t{4} << 10;
// Reading ahead lets small Produce requests share a read, a write and a response. Larger ones gain nothing unless they share a
// sync, and the part of a frame that is read too early must be copied.
constexpr std::size_t small_frame_bytes = std::size_t{64} << 10;
constexpr std::size_t read_ahead_bytes_min = std::size_t{256} << 10;
constexpr std::size_t read_ahead_bytes_max = std::size_t{4} << 20;

std::string_view reason_of(runtime::IoError error) {
  switch (error) {
    case runtime::IoError::timed_out: return "idle";
    case runtime::IoError::closed: return "stopped";
    case runtime::IoError::connection_reset: return "reset";
    default: return "io-error";
  }
}

// Into the beginning of `into`. Returns why the connection must end, if it must.
std::optional<std::string_view> copy_file_bytes(const log::FileRange& range, MutableBytes into) {
  if (range.memory != nullptr) {
    for (const log::MemoryPiece& piece : *range.memory) {
      std::memcpy(into.data(), piece.bytes.data(), piece.bytes.size());
      into = into.subspan(piece.bytes.size());
    }
    return std::nullopt;
  }
  const auto got = runtime::pread_full(*range.file, into.first(range.bytes), range.position);
  if (!got) return reason_of(got.error());
  if (*got < range.bytes) return reason_of(runtime::IoError::io_failure);  // the file is shorter than its index says
  return std::nullopt;
}

std::size_t records_bytes(const protocol::ProduceRequest& request) {
  std::size_t bytes = 0;
  for (const auto& topic : request.topic_data) {
    for (const auto& partition : topic.partition_data) bytes += partition.records.bytes.size();
  }
  return bytes;
}

}  // namespace

ConnectionServer::ConnectionServer(const ServerSetup& setup, Server& server, const ApiTable& apis,
                                   runtime::Connection& connection, const ListenerState& listener, std::int64_t id,
                                   Principal principal)
    : setup_{setup},
      server_{server},
      budget_{server.budget_of(listener)},
      apis_{apis},
      connection_{connection},
      info_{id, connection.peer().host, &listener, std::move(principal)},
      gate_{setup.gates != nullptr ? setup.gates->gate_for(info_) : nullptr},
      metrics_{setup.world, setup.metrics},
      network_thread_{server.threads() != nullptr ? &server.threads()->assign_network_thread(listener.config.name) : nullptr},
      pipeline_{setup.world, metrics_, *this, setup.config.max_pipelined_requests, network_thread_ != nullptr},
      muted_{setup.world} {}

ConnectionServer::~ConnectionServer() { server_.buffers().give_back(std::move(buffer_)); }

std::string_view ConnectionServer::run() {
  Ended ended;
  while (!ended) ended = stopping_ ? Ended{"stopped"} : serve_request();
  const std::string_view reason = pipeline_.drain().value_or(*ended);
  for (const auto& action : info_.on_close) action();
  return reason;
}

ConnectionServer::Ended ConnectionServer::serve_request() {
  busy_ = false;
  auto frame = read_frame();
  if (!frame) return frame.error();
  busy_ = true;
  if (const Ended ended = handle(*frame)) return ended;
  if (const Ended ended = gate_ != nullptr ? gate_->close_reason() : std::nullopt) return ended;
  forget_large_messages(frame->bytes.size());
  begin_ += std::exchange(frame_bytes_, 0);
  const bool is_throttled = throttle_.count() > 0;
  if (pipeline_.has_staged()) {
    sends_ahead_ = sends_ahead_ || begin_ != end_;
    if (has_whole_frame() && !pipeline_.is_full() && !is_throttled) return std::nullopt;  // it may join the staged requests
  }
  if (const Ended ended = pipeline_.flush()) return ended;
  shrink();
  if (is_throttled) {
    if (const Ended ended = wait_for_pipeline(&RequestPipeline::drain)) return ended;
    if (const Ended ended = mute()) return ended;
  }
  return pipeline_.is_full() ? wait_for_pipeline(&RequestPipeline::wait_for_room) : std::nullopt;
}

bool ConnectionServer::has_whole_frame() const {
  const std::size_t buffered = end_ - begin_;
  return buffered >= size_bytes && buffered - size_bytes >= load_be<std::uint32_t>(buffer_.data.get() + begin_);
}

// Call it between frames. What the client has sent ahead counts as request memory meanwhile.
ConnectionServer::Ended ConnectionServer::wait_for_pipeline(Ended (RequestPipeline::*wait)()) {
  if (const Ended ended = pipeline_.flush(); ended || pipeline_.empty()) return ended;
  RequestMemory::Held ahead{budget_.memory, 0};
  ahead.park(drop_frame());
  return (pipeline_.*wait)();
}

// A muted connection does not notice that its peer has left, so the idle timeout must end it.
ConnectionServer::Ended ConnectionServer::mute() {
  const Duration throttle = std::exchange(throttle_, {});
  const Duration idle = setup_.config.connections_max_idle;
  const Instant until = runtime::deadline_in(setup_.world, std::min(throttle, idle));
  while (!stopping_ && !runtime::has_passed(setup_.world, until)) (void)muted_.wait(until);
  return throttle > idle && !stopping_ ? Ended{"idle"} : std::nullopt;
}

void ConnectionServer::forget_large_messages(std::size_t request_bytes) {
  if (request_bytes <= kept_request_bytes) return;
  const bool produced = header_.request_api_key == produce_key;
  const std::size_t pointed_at = produced ? records_bytes(scratch_.produce_request) : 0;
  if (request_bytes - std::min(pointed_at, request_bytes) > kept_request_bytes) scratch_ = {};
}

void ConnectionServer::stop_when_idle() {
  stopping_ = true;
  (void)muted_.wake_one();
  if (!busy_ && pipeline_.empty()) connection_.close();
  interrupt_read();
}

void ConnectionServer::stop_now() {
  stopping_ = true;
  (void)muted_.wake_one();
  connection_.close();
}

// Moving the deadline at every request would cost a timer each: it is moved when an eighth of the idle time has gone, so that
// an idle connection lives for the configured time and at most an eighth more.
void ConnectionServer::refresh_deadline(Instant now) {
  const Duration idle = setup_.config.connections_max_idle;
  if (is_authenticating()) {
    deadline_holds_until_ = Instant::min();
    connection_.set_deadline(std::min(gate_->deadline(), runtime::later(now, idle)));
    return;
  }
  if (now < deadline_holds_until_) return;
  deadline_holds_until_ = runtime::later(now, idle / 8);
  connection_.set_deadline(runtime::later(now, idle + idle / 8));
}

// The room that the next read should have if `wanted` bytes are needed. It is not counted as request memory.
std::size_t ConnectionServer::read_ahead_bytes(std::size_t wanted) const {
  if (!sends_ahead_ || !has_backlog_ || budget_.memory.is_limited()) return wanted;
  if (pipeline_.has_synced()) return std::max(wanted, std::clamp(4 * wanted, read_ahead_bytes_min, read_ahead_bytes_max));
  return wanted > small_frame_bytes ? wanted : read_ahead_bytes_min;
}

// While requests wait, the connection is not idle, and the read times out when the oldest of them can finish.
runtime::Result<std::size_t> ConnectionServer::read_some(MutableBytes into) {
  if (pipeline_.empty()) {
    refresh_deadline(setup_.world.now());
    return connection_.read(into);
  }
  deadline_holds_until_ = Instant::min();
  connection_.set_deadline(pipeline_.deadline());
  is_read_interruptible_ = true;
  const auto got = connection_.read(into);
  is_read_interruptible_ = false;
  return got;
}

void ConnectionServer::interrupt_read() {
  if (is_read_interruptible_) connection_.set_deadline(times_.started);  // any time in the past
}

// Until `wanted` bytes are in the buffer. Sends the responses that become ready meanwhile.
ConnectionServer::Ended ConnectionServer::fill(std::size_t wanted) {
  if (end_ - begin_ >= wanted) return std::nullopt;
  SQUALL_ASSERT(!pipeline_.has_staged(), "staged requests point into the buffer");
  const std::size_t room = read_ahead_bytes(wanted);
  make_room(room);
  // Behind a large frame, only the size of the next one is read.
  const std::size_t limit = room > small_frame_bytes && room == wanted ? begin_ + wanted + size_bytes : buffer_.capacity;
  while (end_ - begin_ < wanted) {
    while (pipeline_.is_woken()) {
      if (const Ended ended = pipeline_.flush()) return ended;
    }
    if (stopping_) return "stopped";
    const MutableBytes into = buffer_.from(end_).first(std::min(limit, buffer_.capacity) - end_);
    const auto got = read_some(into);
    if (!got && got.error() == runtime::IoError::timed_out && !pipeline_.empty()) {
      pipeline_.wake();
      continue;
    }
    if (!got) return reason_of(got.error());
    has_backlog_ = *got == into.size();
    if (*got == 0) return end_ == begin_ ? std::string_view{"peer-closed"} : std::string_view{"truncated"};
    end_ += *got;
    setup_.metrics.bytes_in->add(*got);
  }
  return std::nullopt;
}

// Room for `wanted` bytes from `begin_` on.
void ConnectionServer::make_room(std::size_t wanted) {
  if (begin_ == end_) begin_ = end_ = 0;
  if (buffer_.capacity - begin_ >= wanted && buffer_.data != nullptr) return;
  if (buffer_.capacity >= wanted) {
    std::memmove(buffer_.data.get(), buffer_.data.get() + begin_, end_ - begin_);
  } else {
    Buffer larger = server_.buffers().take(wanted);
    if (end_ > begin_) std::memcpy(larger.data.get(), buffer_.data.get() + begin_, end_ - begin_);
    server_.buffers().give_back(std::exchange(buffer_, std::move(larger)));
  }
  end_ -= begin_;
  begin_ = 0;
}

// A connection that has nothing to do holds no large buffers.
void ConnectionServer::shrink() {
  if (begin_ != end_ || buffer_.capacity <= BufferPool::small_bytes) return;
  server_.buffers().give_back(std::exchange(buffer_, {}));
  begin_ = end_ = 0;
}

// A request that waits for others keeps no memory but for what its client has sent ahead.
std::size_t ConnectionServer::drop_frame() {
  begin_ += std::exchange(frame_bytes_, 0);
  shrink();
  const std::size_t ahead = end_ - begin_;
  if (ahead == 0 || buffer_.capacity <= std::max(BufferPool::small_bytes, 4 * ahead)) return ahead;
  Buffer fitting = server_.buffers().take(ahead);
  std::memcpy(fitting.data.get(), buffer_.data.get() + begin_, ahead);
  server_.buffers().give_back(std::exchange(buffer_, std::move(fitting)));
  begin_ = 0;
  end_ = ahead;
  return ahead;
}

std::expected<ConnectionServer::Frame, std::string_view> ConnectionServer::read_frame() {
  if (const Ended ended = fill(size_bytes)) return std::unexpected(*ended);
  times_.arrived = metrics_.input_time();
  const auto size = load_be<std::int32_t>(buffer_.data.get() + begin_);
  const bool authenticating = is_authenticating();
  const std::size_t smallest = authenticating && gate_->expects_bare_token() ? 0 : smallest_request;
  const std::size_t largest = authenticating ? gate_->frame_bytes_max() : setup_.config.socket_request_max_bytes;
  const auto length = static_cast<std::size_t>(size);
  if (size < 0 || length < smallest || length > largest) {
    return std::unexpected(*reject(size < 0 ? "negative-size" : length < smallest ? "undersize" : "oversize", -1, -1));
  }
  auto use = RequestMemory::Use::other;
  if (!authenticating && budget_.memory.is_used_up(RequestMemory::Use::produce)) {
    // The connection's own requests may hold the memory, and only this fiber can finish them.
    if (const Ended ended = wait_for_pipeline(&RequestPipeline::drain)) return std::unexpected(*ended);
    if (const Ended ended = fill(size_bytes + sizeof produce_key)) return std::unexpected(*ended);
    if (load_be<std::int16_t>(buffer_.data.get() + begin_ + size_bytes) == produce_key) use = RequestMemory::Use::produce;
  }
  // Unauthenticated peers must not be able to use up the memory of the others.
  RequestMemory::Held memory = authenticating ? RequestMemory::Held{} : budget_.memory.take(length, use);
  if (const Ended ended = fill(size_bytes + length)) return std::unexpected(*ended);
  times_.complete = metrics_.input_time();
  begin_ += size_bytes;
  frame_bytes_ = length;
  return Frame{MutableBytes{buffer_.data.get() + begin_, length}, std::move(memory)};
}

ConnectionServer::Ended ConnectionServer::reject(std::string_view reason, std::int16_t api_key, std::int16_t version) {
  setup_.metrics.rejected->add();
  setup_.world.emit(runtime::EventName::request_rejected,
                    {{"connection", info_.id}, {"reason", reason}, {"api", api_key}, {"version", version}});
  return reason;
}

ConnectionServer::Ended ConnectionServer::handle_bare_token(const Frame& frame) {
  const std::optional<ByteBuffer> token = gate_->on_bare_token(frame.bytes);
  if (!token) return std::nullopt;
  response_.resize(size_bytes);
  store_be(response_.data(), static_cast<std::int32_t>(token->size()));
  response_.insert(response_.end(), token->begin(), token->end());
  return send_bytes(response_, runtime::More::no);
}

// The staged requests hold a slot too, so they are executed before any wait.
ConnectionServer::Ended ConnectionServer::take_slot(runtime::SemaphoreUnits& slot) {
  if (network_thread_ != nullptr) {
    if (const Ended ended = pipeline_.flush()) return ended;
    slot = server_.threads()->take_handler(*network_thread_);
    return std::nullopt;
  }
  auto& slots = budget_.slots;
  if (!slots.try_acquire()) {
    if (const Ended ended = pipeline_.flush()) return ended;
    slots.acquire();
  }
  slot = {slots, 1};
  return std::nullopt;
}

ConnectionServer::Ended ConnectionServer::handle(Frame& frame) {
  if (gate_ != nullptr && gate_->expects_bare_token()) return handle_bare_token(frame);
  protocol::Reader reader{frame.bytes};
  if (!protocol::decode_request_header(reader, header_)) return reject("malformed-header", -1, -1);
  const std::string_view client_id = header_.client_id ? std::string_view{*header_.client_id} : std::string_view{};
  // A client may rely on its earlier requests for any other API. Metrics are attributed to one client at a time.
  if (!pipeline_.empty() && (header_.request_api_key != produce_key || !metrics_.is_client(client_id))) {
    frame.memory.park(end_ - begin_);
    if (const Ended ended = pipeline_.drain()) return ended;
  }
  runtime::SemaphoreUnits unit;
  if (const Ended ended = take_slot(unit)) return ended;
  RequestRoom slot{.slot = std::move(unit), .memory = std::move(frame.memory), .drop_frame = [this] { return drop_frame(); }};
  response_.clear();
  files_.clear();
  splices_.clear();
  protocol::Writer writer{response_, splices_};
  RequestContext context{.world = setup_.world,
                         .metrics = metrics_,
                         .apis = apis_,
                         .connection = info_,
                         .api_key = header_.request_api_key,
                         .version = header_.request_api_version,
                         .correlation_id = header_.correlation_id,
                         .client_id = client_id,
                         .frame = frame.bytes,
                         .body = reader,
                         .response = writer,
                         .files = files_,
                         .scratch = scratch_,
                         .slot = slot,
                         .pipeline = &pipeline_};
  setup_.world.charge(runtime::Cost::request, 1);
  return dispatch(context);
}

ConnectionServer::Ended ConnectionServer::dispatch(RequestContext& context) {
  setup_.metrics.requests(context.api_key).add();
  if (!setup_.status.has_started() && !apis_.serves_while_starting(context.api_key)) return "starting";
  const ApiHandler* handler = apis_.find(context.api_key);
  if (handler == nullptr) return reject("unknown-api", context.api_key, context.version);
  const bool known = context.version >= handler->min && context.version <= handler->max;
  if (!known && context.api_key != api_versions_key) return reject("unsupported-version", context.api_key, context.version);

  context.response.integer<std::int32_t>(0);  // the size, patched once it is known
  context.response.integer<std::int32_t>(context.correlation_id);
  if (known && protocol::response_header_version(context.api_key, context.version) > 0) context.response.unsigned_varint(0);
  metrics_.begin_request(context.api_key, context.client_id);
  if (!pipeline_.has_staged()) times_.started = setup_.world.now();
  context.slot.clock = &setup_.world;
  const std::optional<Disposition> intercepted = gate_ != nullptr ? gate_->intercept(context, *handler) : std::nullopt;
  const Disposition disposition = intercepted ? *intercepted
                                  : known     ? handler->handle(context)
                                              : handler->refuse(context, protocol::ErrorCode::unsupported_version);
  context.slot.clock = nullptr;
  throttle_ = context.throttle;
  if (disposition == Disposition::deferred) {
    pipeline_.add(context, times_);
    return std::nullopt;
  }
  if (!pipeline_.finish_earlier(context)) return pipeline_.drain();
  times_.started = std::max(times_.started, times_.complete);
  times_.handled = times_.sending = setup_.world.now();
  times_.parked = std::min(context.slot.parked_at, times_.handled);
  const Ended ended = respond(context, disposition);
  times_.done = disposition == Disposition::respond ? setup_.world.now() : times_.handled;
  metrics_.end_request(times_);
  return ended;
}

ConnectionServer::Ended ConnectionServer::respond(RequestContext& context, Disposition disposition) {
  switch (disposition) {
    case Disposition::respond:
      context.slot.release();  // the peer may take its time to read: that must hold up nobody else
      return send(context.response);
    case Disposition::no_response: return std::nullopt;
    case Disposition::unanswered: return gate_ != nullptr ? gate_->close_reason().value_or("unanswered") : "unanswered";
    case Disposition::deferred:
    case Disposition::close: break;
  }
  return reject_body(context.api_key, context.version);
}

ConnectionServer::Ended ConnectionServer::reject_body(std::int16_t api_key, std::int16_t version) {
  return reject("malformed-body", api_key, version);
}

ConnectionServer::Ended ConnectionServer::send_responses(ByteView frames, Instant now) {
  if (const Ended ended = send_bytes(frames, runtime::More::no, now)) return ended;
  setup_.metrics.bytes_out->add(frames.size());
  return std::nullopt;
}

// A peer that reads slowly is not idle: each piece that it takes counts, as each that it sends does.
ConnectionServer::Ended ConnectionServer::send_bytes(ByteView bytes, runtime::More more, std::optional<Instant> now) {
  if (network_thread_ != nullptr && network_thread_->locked()) {
    const std::lock_guard turn{*network_thread_};
    now.reset();
  }
  while (!bytes.empty()) {
    refresh_deadline(now ? *std::exchange(now, std::nullopt) : setup_.world.now());
    const std::array<ByteView, 1> one{bytes};
    const auto taken = connection_.writev(one, more);
    if (!taken) return reason_of(taken.error());
    bytes = bytes.subspan(*taken);
  }
  return std::nullopt;
}

ConnectionServer::Ended ConnectionServer::send_range(const log::FileRange& range, runtime::More more) {
  if (range.memory != nullptr) {
    for (const log::MemoryPiece& piece : *range.memory) {
      if (const Ended ended = send_bytes(piece.bytes, &piece == &range.memory->back() ? more : runtime::More::yes))
        return ended;
    }
    return std::nullopt;
  }
  for (std::uint64_t sent = 0; sent < range.bytes;) {
    std::uint64_t bytes = range.bytes - sent;
    if (network_thread_ != nullptr) {
      constexpr std::uint64_t call_bytes_max = 204'800;  // Kafka's default send buffer, which Linux doubles
      bytes = std::min(bytes, call_bytes_max);
      if (const Ended ended = load_on_network_thread({range.file, range.position + sent, bytes})) return ended;
    }
    refresh_deadline(setup_.world.now());
    const auto taken = connection_.send_file(*range.file, range.position + sent, bytes, more);
    if (!taken) return reason_of(taken.error());
    if (*taken == 0) return reason_of(runtime::IoError::io_failure);  // the file is shorter than its index says
    sent += *taken;
  }
  return std::nullopt;
}

// The file ranges are read into their places between the encoded pieces, from the last to the first.
ConnectionServer::Ended ConnectionServer::send_joined(const protocol::Writer& writer) {
  const auto& splices = writer.splices();
  std::size_t end = writer.position();  // of the pieces that are not in their place yet
  std::size_t place = end + writer.external_bytes();
  response_.resize(place);
  for (std::size_t i = splices.size(); i-- > 0;) {
    const std::size_t piece = end - splices[i].position;
    end -= piece;
    place -= piece;
    std::memmove(response_.data() + place, response_.data() + end, piece);
    const log::FileRange& range = files_[i];
    SQUALL_ASSERT(range.bytes == splices[i].bytes, "a splice is as long as its file range");
    place -= range.bytes;
    if (const Ended ended = load_on_network_thread(range)) return ended;
    if (const Ended ended = copy_file_bytes(range, MutableBytes{response_}.subspan(place))) return ended;
  }
  if (!splices.empty()) times_.sending = setup_.world.now();
  return send_bytes(response_, runtime::More::no, times_.sending);
}

// The encoded pieces and, between them, the file ranges. A large range goes from the page cache to the socket. A small one is
// copied, so that a response for many partitions costs one system call for each instead of four.
ConnectionServer::Ended ConnectionServer::send_pieces(const protocol::Writer& writer) {
  const ByteView encoded{response_.data(), writer.position()};
  const auto& splices = writer.splices();
  if (splices.empty()) return send_bytes(encoded, runtime::More::no);
  Buffer joined = server_.buffers().take(BufferPool::small_bytes);
  std::size_t used = 0;  // of `joined`
  const auto send_used = [&](runtime::More more) { return send_bytes({joined.data.get(), std::exchange(used, 0)}, more); };
  const auto add_encoded = [&](ByteView piece, runtime::More more) -> Ended {
    if (used + piece.size() > joined.capacity) {
      if (const Ended ended = send_used(runtime::More::yes)) return ended;
      if (piece.size() > joined.capacity) return send_bytes(piece, more);
    }
    std::memcpy(joined.data.get() + used, piece.data(), piece.size());
    used += piece.size();
    return std::nullopt;
  };
  std::size_t position = 0;
  for (std::size_t i = 0; i < splices.size(); ++i) {
    const log::FileRange& range = files_[i];
    SQUALL_ASSERT(range.bytes == splices[i].bytes, "a splice is as long as its file range");
    if (const Ended ended = add_encoded(encoded.subspan(position, splices[i].position - position), runtime::More::yes)) {
      return ended;
    }
    position = splices[i].position;
    const bool is_copied = range.bytes <= joined_response_bytes;
    if (!is_copied || used + range.bytes > joined.capacity) {
      if (const Ended ended = send_used(runtime::More::yes)) return ended;
    }
    if (const Ended ended = is_copied ? load_on_network_thread(range) : std::nullopt) return ended;
    const bool last = i + 1 == splices.size() && position == encoded.size();
    const Ended ended = is_copied ? copy_file_bytes(range, joined.from(used))
                                  : send_range(range, last ? runtime::More::no : runtime::More::yes);
    if (ended) return ended;
    if (is_copied) used += range.bytes;
  }
  Ended ended = add_encoded(encoded.subspan(position), runtime::More::no);
  if (!ended) ended = send_used(runtime::More::no);
  server_.buffers().give_back(std::move(joined));
  return ended;
}

// Kafka's network thread waits for the disk in sendfile, but never for the peer. It serves its other connections between two
// calls.
ConnectionServer::Ended ConnectionServer::load_on_network_thread(const log::FileRange& range) {
  if (network_thread_ == nullptr || range.memory != nullptr) return std::nullopt;
  const std::lock_guard blocked{*network_thread_};
  const auto loaded = connection_.warm_for_send(*range.file, range.position, range.bytes);
  return loaded ? std::nullopt : Ended{reason_of(loaded.error())};
}

ConnectionServer::Ended ConnectionServer::send(protocol::Writer& writer) {
  writer.finish();
  const std::uint64_t total = writer.position() - size_bytes + writer.external_bytes();
  store_be<std::int32_t>(response_.data(), static_cast<std::int32_t>(total));
  SQUALL_ASSERT(writer.splices().size() == files_.size(), "every splice has its file range");
  if (const Ended ended = total <= joined_response_bytes ? send_joined(writer) : send_pieces(writer)) {
    if (*ended == reason_of(runtime::IoError::io_failure) && !files_.empty() && setup_.on_unreadable)
      setup_.on_unreadable(files_);
    return ended;
  }
  setup_.metrics.bytes_out->add(total + size_bytes);
  files_.clear();
  if (response_.capacity() > kept_response_bytes) {
    response_ = ByteBuffer{};
    files_ = std::vector<log::FileRange>{};  // `{}` alone would keep the room
    splices_ = std::vector<protocol::Writer::Splice>{};
    scratch_ = {};
  }
  return std::nullopt;
}

}  // namespace squall::broker
