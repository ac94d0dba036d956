// One connection to one Kafka node: requests go out one behind the other without waiting for answers, answers come back in the
// same order and are matched by correlation id.
//
// A connection is opened with its versions negotiated (ApiVersions, KIP-35, and KIP-511's step down to version 0). Any fiber of
// the node may send on it; requests that meet while one is being written leave in one write. A reader fiber of its own takes
// the answers. A request that is not answered in time breaks the connection, as in Kafka's own clients: the answers behind it
// could not be told apart any more. A broken connection fails all that is pending and stays broken.
//
// With `ConnectionOptions::security` it first runs the TLS handshake and the SASL login. Before a SASL session expires it logs
// in again (KIP-368); requests that are sent meanwhile are queued without a wait, and keep their order.
//
// Lifetime: the handle may be destroyed at any time, from any fiber; that closes the connection and never waits.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "core/client/error.h"
#include "core/client/versions.h"
#include "core/protocol/reader.h"
#include "core/protocol/writer.h"
#include "core/runtime/world.h"

namespace squall::client {

class Security;  // security.h

// Null, or empty while the id is not known. A node shares it among its subsystems, some of which exist before it is known.
using SharedClusterId = std::shared_ptr<const std::string>;

// KIP-1242: a stale name may lead to another node that has taken over the address. That node then rejects the connection.
struct ExpectedNode {
  SharedClusterId cluster_id{};
  NodeId id = no_node;

  [[nodiscard]] bool is_known() const { return cluster_id != nullptr && !cluster_id->empty() && id >= NodeId{0}; }
};

[[nodiscard]] inline bool is_misrouted(const Error& error) { return error.code == protocol::ErrorCode::rebootstrap_required; }

struct ConnectionOptions {
  std::string client_id = "squall";
  Duration setup_timeout = std::chrono::seconds{10};    // socket.connection.setup.timeout.ms, and ApiVersions
  Duration request_timeout = std::chrono::seconds{30};  // request.timeout.ms of blocking calls
  Duration handshake_timeout{};                         // if set, it replaces `setup_timeout` once TCP has connected
  Duration timeout_tick{};                              // if set, expired requests are noticed only at multiples of it
  std::size_t response_bytes_max = std::size_t{256} << 20;
  std::vector<VersionLimit> version_limits{};  // to behave like an older client
  std::shared_ptr<Security> security{};        // TLS and SASL; null means plaintext
  runtime::SocketBuffers buffers{};
  ExpectedNode expected{};  // checked if it is known, by a server that supports it
};

// The bytes of one answer, after its header, and the memory that holds them. Reuse one for many answers: its memory is kept.
struct ResponseBody {
  ByteBuffer storage;
  ByteView bytes;
};

// The answer in the hands of the reader fiber. Gone when `on_response` returns.
class ArrivedResponse {
 public:
  // After the header.
  [[nodiscard]] virtual ByteView body() const = 0;
  // Moves the body to `into`; a long one without a copy, where nothing arrived behind it. At most once.
  virtual void claim(ResponseBody& into) = 0;

 protected:
  ~ArrivedResponse() = default;
};

// What to do with an answer. Called once, from the connection's reader fiber or from whoever breaks or closes the connection;
// must not wait.
class ResponseHandler {
 public:
  virtual void on_response(ArrivedResponse& response) = 0;
  virtual void on_failure(const Error& error) = 0;

 protected:
  ~ResponseHandler() = default;
};

class Connection {
 public:
  // May wait, until `deadline` or the set-up timeout.
  [[nodiscard]] static Result<std::shared_ptr<Connection>> open(runtime::World& world, const runtime::Endpoint& endpoint,
                                                                const ConnectionOptions& options,
                                                                Instant deadline = end_of_time);
  // The part of `open` after the TCP handshake: TLS, ApiVersions and the SASL login. May wait until `deadline`.
  [[nodiscard]] static Result<std::shared_ptr<Connection>> set_up(runtime::World& world,
                                                                  std::unique_ptr<runtime::Connection> stream,
                                                                  const runtime::Endpoint& endpoint,
                                                                  const ConnectionOptions& options, Instant deadline);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  [[nodiscard]] const ApiVersions& versions() const;
  [[nodiscard]] bool broken() const;
  // Fails everything that is pending with `closed`, before it returns. Calling it again does nothing.
  void close();
  // Notices an overdue request now, and any other not before `until`.
  void defer_timeouts(Instant until);
  // Requests whose answers have not come.
  [[nodiscard]] std::size_t pending() const;
  [[nodiscard]] const runtime::Endpoint& endpoint() const;

  // ---- pipelined ----
  // Encodes `request` in `version`, queues it, and writes it unless another fiber is writing already (may wait for the peer to
  // take it). Unless this call fails, `handler` hears of the answer or the failure, once, perhaps before this call returns.
  // Null for requests that have no answer (acks=0). Not answered by `deadline`, the request breaks the connection.
  template <class Request>
  [[nodiscard]] Result<void> send(const Request& request, std::int16_t version, ResponseHandler* handler, Instant deadline) {
    if (broken()) return std::unexpected{failure()};
    Frame frame{.buffer = &outgoing()};
    const protocol::EncodeResult encoded = [&] {
      protocol::Writer writer{*frame.buffer};
      begin_frame(frame, writer, Request::api_key, version);
      return encode(writer, version, request);
    }();
    if (!encoded) return refuse_frame(frame, encoded.error());
    return finish_frame(frame, handler, deadline);
  }
  // The handler will not be called any more; its answer, if it comes, is dropped.
  void forget(const ResponseHandler& handler);

  // ---- blocking ----
  // May wait, until the answer, `deadline` (the answer is then dropped when it comes), or the request timeout (which breaks the
  // connection). Chooses the highest version that both sides have, at most `version_max`. Records in the response point into
  // `body`, which the caller keeps. If the calling fiber is cancelled meanwhile, the answer is dropped when it comes.
  template <class Request>
  [[nodiscard]] Result<typename Request::Response> call(const Request& request, ResponseBody& body,
                                                        Instant deadline = end_of_time, std::int16_t version_max = INT16_MAX) {
    Result<typename Request::Response> response{std::in_place};
    if (auto done = call_into(*response, request, body, deadline, version_max); !done) return std::unexpected{done.error()};
    return response;
  }
  // The same for whoever asks again and again: `response` is filled anew, and keeps its memory.
  template <class Request>
  [[nodiscard]] Result<void> call_into(typename Request::Response& response, const Request& request, ResponseBody& body,
                                       Instant deadline, std::int16_t version_max = INT16_MAX) {
    const std::optional<std::int16_t> version = versions().template choose<Request>(version_max);
    if (!version) return std::unexpected{Error{.failure = Failure::unsupported, .detail = "no version in common"}};
    Waiter waiter{*this, body};
    if (auto sent = send(request, *version, &waiter, answer_deadline()); !sent) return std::unexpected{sent.error()};
    if (auto answered = waiter.wait(deadline); !answered) return std::unexpected{answered.error()};
    protocol::Reader reader{body.bytes};
    if (const auto decoded = decode(reader, *version, response); !decoded) return std::unexpected{malformed(decoded.error())};
    return {};
  }
  template <class Request>
  [[nodiscard]] Result<typename Request::Response> call(const Request& request, Instant deadline = end_of_time) {
    ResponseBody body;
    return call(request, body, deadline);
  }
  // The same for a request body that the caller has encoded.
  [[nodiscard]] Result<void> call_encoded(std::int16_t api_key, std::int16_t version, ByteView request, ResponseBody& response,
                                          Instant deadline);
  // Breaks the connection: the peer does not speak as it should. Gives the error to return.
  Error malformed(const protocol::DecodeError& error);

 private:
  struct State;
  struct Frame {
    ByteBuffer* buffer = nullptr;
    std::size_t begin = 0;
    std::int32_t correlation = 0;
    bool flexible_response = false;
  };
  // Waits for the answer to one request.
  class Waiter final : public ResponseHandler {
   public:
    Waiter(Connection& connection, ResponseBody& body);
    ~Waiter();
    Waiter(const Waiter&) = delete;
    Waiter& operator=(const Waiter&) = delete;
    void on_response(ArrivedResponse& response) override;
    void on_failure(const Error& error) override;
    [[nodiscard]] Result<void> wait(Instant deadline);

   private:
    void wake();
    std::shared_ptr<State> state_;
    ResponseBody& body_;
    runtime::FiberId fiber_;
    std::optional<Error> error_;
    bool done_ = false;
  };

  // The handle of a re-authentication sends ahead of the queued requests, and does not close the connection.
  enum class Role : std::uint8_t { owner, reauthentication };

  explicit Connection(std::shared_ptr<State> state, Role role = Role::owner);
  [[nodiscard]] Result<void> log_in(Instant deadline);
  static void reauthenticate(const std::shared_ptr<State>& state);
  [[nodiscard]] Result<void> negotiate(Instant deadline);
  [[nodiscard]] Instant answer_deadline() const;
  [[nodiscard]] Error failure() const;
  [[nodiscard]] ByteBuffer& outgoing() const;
  void begin_frame(Frame& frame, protocol::Writer& writer, std::int16_t key, std::int16_t version) const;
  [[nodiscard]] Result<void> refuse_frame(const Frame& frame, const protocol::EncodeError& error);
  [[nodiscard]] Result<void> finish_frame(const Frame& frame, ResponseHandler* handler, Instant deadline);

  std::shared_ptr<State> state_;
  Role role_;
};

}  // namespace squall::client
