// A session with an ensemble, kept alive over connections to one server after the other.
//
//   Session session{world, {.servers = servers}, &listener};
//   if (!session.wait_until_connected(deadline)) ...
//   const auto made = session.call(CreateRequest{.path = "/controller", .data = me, .mode = CreateMode::ephemeral});
//
// Requests go out in the order in which they are sent and are answered in it, up to `in_flight_max` at a time. What was under
// way when a connection breaks fails, and may have been done; a request while there is no connection fails and was not.
//
// Watches are set by reads (`watch = true`), tell once, and are set again on each new connection. Whatever the session learns,
// it tells in the order in which it came: who is told of a change has not seen any answer that is newer.
//
// Only a server can say that a session has expired. A client that is cut off from all of them does not know: after `timeout()`
// without a word it must take its ephemeral znodes for gone, though they may still be there.
//
// Threads and lifetime: belongs to one World. Any fiber may use it; all must have returned before it is destroyed, which may
// wait, tells the listener nothing more, and leaves the session to expire unless `close` was called.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/zookeeper/client/chroot.h"
#include "broker/zookeeper/client/received.h"
#include "broker/zookeeper/client/watches.h"
#include "broker/zookeeper/wire/frame.h"
#include "core/base/fifo.h"
#include "core/base/random.h"
#include "core/runtime/news.h"
#include "core/runtime/semaphore.h"
#include "core/runtime/task.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

struct SessionOptions {
  std::vector<runtime::Endpoint> servers;                 // at least one; asked in an order that is drawn
  Duration timeout = std::chrono::seconds{18};            // wanted; the servers have bounds (zookeeper.session.timeout.ms)
  std::size_t in_flight_max = 10;                         // zookeeper.max.in.flight.requests
  Duration reconnect_wait_max = std::chrono::seconds{1};  // before each connection but the first, drawn
  std::size_t answer_bytes_max = 64 << 20;                // a znode with a million children has an answer of some 20 MB
  // The znode below which all paths of the session are, such as "/kafka/a"; empty: none. It is made if it is not there, as
  // Kafka does, and ZooKeeper's own client does not.
  std::string chroot{};
};

enum class SessionState : std::uint8_t {
  connecting = 1,
  connected,
  expired,  // for good: its ephemeral znodes are gone
  closed,   // for good, by `close`
};
[[nodiscard]] std::string_view to_string(SessionState state);

// Told from the session's own fiber; must not wait, nor send.
class SessionListener {
 public:
  virtual void on_state(SessionState /*state*/) {}
  virtual void on_watch(const WatcherEvent& /*event*/) {}
  // A notification that no watch waits for: of a deletion, say, which two watches waited for, and the first has told.
  virtual void on_unasked(const WatcherEvent& /*event*/) {}

 protected:
  ~SessionListener() = default;
};

struct Error {
  ErrorCode code = ErrorCode::ok;  // a server's, or connection_loss, session_expired or marshalling_error of our own
  enum class Fate : std::uint8_t {
    refused,   // the server said so: nothing was done
    unknown,   // no answer: it may have been done, or may still be
    not_sent,  // nothing was done
  } fate = Fate::refused;
  Zxid zxid{};  // of the refusal
};

// An answer, and the last zxid that the server had applied when it gave it; of a write, its own.
template <class Response>
struct Reply {
  Zxid zxid{};
  Response response{};
};
template <class Request>
using Result = std::expected<Reply<typename Request::Response>, Error>;

class Session {
 public:
  // `listener` may be null, and outlives the session.
  Session(runtime::World& world, SessionOptions options, SessionListener* listener = nullptr);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  [[nodiscard]] SessionState state() const { return state_; }
  [[nodiscard]] bool is_over() const { return state_ == SessionState::expired || state_ == SessionState::closed; }
  // May wait. False if `deadline` came first, or the session is over.
  [[nodiscard]] bool wait_until_connected(Instant deadline);
  [[nodiscard]] SessionId id() const { return id_; }           // no_session before the first connection
  [[nodiscard]] Duration timeout() const { return timeout_; }  // as negotiated
  [[nodiscard]] const runtime::Endpoint& server() const { return options_.servers[server_]; }  // the current or last one

  // `done` hears of the answer or the failure, once, perhaps before this returns; it must not wait, nor send. May wait until
  // less than `in_flight_max` requests are under way.
  template <class Request>
  void send(const Request& request, std::function<void(Result<Request>)> done) {
    if (options_.chroot.empty()) return send_whole(request, std::move(done));
    Request whole = request;
    into_chroot(options_.chroot, whole);
    send_whole(whole, [this, done = std::move(done)](Result<Request> result) {
      if (result) out_of_chroot(options_.chroot, result->response);
      done(std::move(result));
    });
  }
  // May wait for the answer.
  template <class Request>
  [[nodiscard]] Result<Request> call(const Request& request) {
    struct Answer {
      std::optional<Result<Request>> result;
    };
    const auto answer = std::make_shared<Answer>();  // the caller may be cancelled while it waits
    const runtime::FiberId caller = world_.current_fiber();
    send(request, [this, answer, caller](Result<Request> result) {
      answer->result = std::move(result);
      world_.unpark(caller);
    });
    while (!answer->result) world_.park();
    return std::move(*answer->result);
  }

  // Drops the connection and goes on with another server.
  void move();
  // May wait. Ends the session, so that its ephemeral znodes go at once: by this zxid. Nothing if no server said so by
  // `deadline`: then they may stay until it expires.
  std::optional<Zxid> close(Instant deadline);

 private:
  struct Header {
    Zxid zxid{};
    ByteView body{};
  };
  using Arrived = std::expected<Header, Error>;
  struct Pending {
    Xid xid{};
    WatchKind watch = WatchKind::none;
    std::string path{};  // of the watch
    std::function<void(Arrived)> done{};
  };

  template <class Request>
  static WatchKind watch_of(const Request& request) {
    if constexpr (requires { request.watch; }) {
      if (!request.watch) return WatchKind::none;
      if (Request::op == OpCode::exists) return WatchKind::exists;
      return Request::op == OpCode::get_data ? WatchKind::data : WatchKind::children;
    }
    return WatchKind::none;
  }
  template <class Request>
  static std::string path_of(const Request& request) {
    if constexpr (requires { request.watch; }) {
      if (request.watch) return request.path;
    }
    return {};
  }

  // ---- for `send` ----
  // With paths as the servers know them.
  template <class Request>
  void send_whole(const Request& request, std::function<void(Result<Request>)> done) {
    if (!may_send()) return done(std::unexpected{not_sent()});
    const Xid xid = next_xid();
    append_frame(outgoing_, RequestHeader{.xid = xid, .op = Request::op}, request);
    sent({.xid = xid,
          .watch = watch_of(request),
          .path = path_of(request),
          .done = [this, done = std::move(done)](Arrived arrived) {
            if (!arrived) return done(std::unexpected{arrived.error()});
            auto response = decode<typename Request::Response>(arrived->body);
            if (!response) return done(std::unexpected{malformed()});
            done(Reply<typename Request::Response>{arrived->zxid, std::move(*response)});
          }});
  }
  [[nodiscard]] bool may_send();
  [[nodiscard]] Error not_sent() const;
  [[nodiscard]] Xid next_xid();
  void sent(Pending request);
  Error malformed();

  // ---- session.cc: the session ----
  void keep();
  void change(SessionState state);
  void fail_pending();

  // ---- connection.cc: one connection ----
  void use(runtime::Connection& connection);
  [[nodiscard]] bool greet();
  void welcome(const ConnectResponse& response);
  void make_chroot();
  void read_answers();
  [[nodiscard]] bool read_more();
  void take_answer(ByteView frame);
  void notify(WatcherEvent event);
  void write_requests();
  [[nodiscard]] bool write_out(ByteView bytes);
  // A read or write has waited until the stream's deadline: false if the server has been silent for too long.
  [[nodiscard]] bool goes_on();
  [[nodiscard]] Duration silence_max() const { return timeout_ * 2 / 3; }  // of a server, before another one is asked
  void drop_connection();

  runtime::World& world_;
  SessionOptions options_;
  SessionListener* listener_;
  Random random_;

  SessionState state_ = SessionState::connecting;
  SessionId id_ = no_session;
  ByteBuffer password_ = ByteBuffer(password_bytes);
  Duration timeout_;
  Zxid last_seen_{};
  Watches watches_;
  std::size_t server_ = 0;  // of options_.servers
  runtime::News changed_;   // state, or there is something to write

  runtime::Connection* connection_ = nullptr;  // while there is one
  bool dropped_ = false;                       // it has been closed from here
  Received received_;
  ByteBuffer outgoing_;  // whole frames that the writer has not taken
  Fifo<Pending> pending_;
  runtime::Semaphore in_flight_;
  std::int32_t last_xid_ = 0;
  Instant last_heard_{};

  runtime::Task<void> keeper_;  // last: it uses all of the above
};

}  // namespace squall::zookeeper
