// One connection of a session: its greeting, a fiber that reads answers and notifications, and one that writes requests and
// pings.
#include <algorithm>
#include <span>
#include <utility>

#include "broker/zookeeper/client/session.h"
#include "core/runtime/deadline.h"

namespace squall::zookeeper {
namespace {

// Of requests that nobody waits for: those of the application count up from 1.
constexpr Xid chroot_xid{0};

}  // namespace

void Session::use(runtime::Connection& connection) {
  connection_ = &connection;
  dropped_ = false;
  received_ = Received{options_.answer_bytes_max};
  outgoing_.clear();
  try {
    if (greet()) {
      const auto writer = runtime::start_task(world_, "zookeeper-writer", [this] { write_requests(); });
      read_answers();
      drop_connection();
    }
  } catch (...) {  // cancelled: nobody will answer any more
    connection_ = nullptr;
    fail_pending();
    throw;
  }
  connection_ = nullptr;
  fail_pending();
  if (state_ == SessionState::connected) change(SessionState::connecting);
}

void Session::drop_connection() {
  if (connection_ == nullptr || dropped_) return;
  dropped_ = true;
  connection_->close();
  changed_.tell();
}

bool Session::greet() {
  const auto timeout = std::chrono::duration_cast<std::chrono::milliseconds>(options_.timeout).count();
  ByteBuffer greeting;
  append_frame(greeting, ConnectRequest{.last_zxid_seen = last_seen_,
                                        .timeout_ms = static_cast<std::int32_t>(timeout),
                                        .session_id = id_,
                                        .password = password_});
  if (!runtime::write_all(*connection_, greeting)) return false;
  for (;;) {
    if (const auto frame = received_.take()) {
      const auto response = decode<ConnectResponse>(*frame);
      if (response) welcome(*response);
      return state_ == SessionState::connected;
    }
    if (received_.broken() || !read_more()) return false;
  }
}

void Session::welcome(const ConnectResponse& response) {
  if (response.timeout_ms <= 0) return change(SessionState::expired);
  id_ = response.session_id;
  password_ = response.password;
  timeout_ = std::chrono::milliseconds{response.timeout_ms};
  connection_->set_deadline(last_heard_ + silence_max());
  make_chroot();
  for (const SetWatchesRequest& request : watches_.requests(last_seen_)) {
    append_frame(outgoing_, RequestHeader{.xid = Xid::set_watches, .op = SetWatchesRequest::op}, request);
  }
  change(SessionState::connected);
}

// Before all else on each connection: requests are carried out in order, so whatever follows finds it.
void Session::make_chroot() {
  const std::string& whole = options_.chroot;
  for (std::size_t end = 0; end < whole.size();) {
    end = std::min(whole.find('/', end + 1), whole.size());
    append_frame(outgoing_, RequestHeader{.xid = chroot_xid, .op = CreateRequest::op},
                 CreateRequest{.path = whole.substr(0, end), .data = std::nullopt});
  }
}

void Session::read_answers() {
  while (!dropped_) {
    if (const auto frame = received_.take()) {
      take_answer(*frame);
    } else if (received_.broken() || !read_more()) {
      return;
    }
  }
}

bool Session::read_more() {
  const auto got = connection_->read(received_.room());
  if (!got) return got.error() == runtime::IoError::timed_out && goes_on();
  received_.add(*got);
  last_heard_ = world_.now();
  return *got > 0;
}

bool Session::goes_on() {
  if (state_ != SessionState::connected) return false;
  const Instant deadline = last_heard_ + silence_max();
  if (runtime::has_passed(world_, deadline)) return false;
  connection_->set_deadline(deadline);
  return true;
}

void Session::take_answer(ByteView frame) {
  JuteReader reader{frame};
  ReplyHeader header;
  reader.value(header);
  if (reader.failed()) return drop_connection();
  if (header.xid == Xid::ping) return;
  if (header.xid == Xid::notification) {
    auto event = decode<WatcherEvent>(reader.rest());
    return event ? notify(std::move(*event)) : drop_connection();
  }
  const bool is_ours = header.xid == Xid::set_watches || header.xid == chroot_xid;
  if (!is_ours && (pending_.empty() || pending_.front().xid != header.xid)) return drop_connection();
  if (header.zxid > Zxid{}) last_seen_ = header.zxid;
  if (is_ours) return;
  const Pending request = std::move(pending_.front());
  pending_.pop_front();
  in_flight_.release();
  watches_.answered(request.watch, request.path, header.error);
  if (header.error == ErrorCode::ok) {
    request.done(Header{.zxid = header.zxid, .body = reader.rest()});
  } else {
    request.done(std::unexpected{Error{.code = header.error, .fate = Error::Fate::refused, .zxid = header.zxid}});
  }
}

void Session::notify(WatcherEvent event) {
  const bool asked = watches_.fire(event);
  if (!options_.chroot.empty()) out_of_chroot(options_.chroot, event);
  if (listener_ == nullptr) return;
  if (asked) {
    listener_->on_watch(event);
  } else {
    listener_->on_unasked(event);
  }
}

void Session::write_requests() {
  ByteBuffer writing;
  while (!dropped_) {
    const Instant ping_at = runtime::deadline_in(world_, timeout_ / 3);
    const bool asked = changed_.wait_until(ping_at, [this] { return dropped_ || !outgoing_.empty(); });
    if (dropped_) return;
    if (!asked) append_frame(outgoing_, RequestHeader{.xid = Xid::ping, .op = OpCode::ping});
    std::swap(outgoing_, writing);
    if (!write_out(writing)) return drop_connection();
    writing.clear();
  }
}

bool Session::write_out(ByteView bytes) {
  while (!bytes.empty()) {
    const auto taken = connection_->writev(std::span{&bytes, 1});
    if (taken) {
      bytes = bytes.subspan(*taken);
    } else if (taken.error() != runtime::IoError::timed_out || !goes_on()) {
      return false;
    }
  }
  return true;
}

}  // namespace squall::zookeeper
