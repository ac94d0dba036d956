// The authentication state of one connection, as `ConnectionServer` sees it. Only connections of SASL listeners have a gate.
//
// While the gate is not open, the server must handle one frame at a time and finish its response before it reads the size of
// the next: each response can change the limits and the framing.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

#include "broker/network/request_context.h"
#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::broker {

struct ApiHandler;

class ConnectionGate {
 public:
  virtual ~ConnectionGate() = default;

  // The connection has authenticated, and no re-authentication is in progress.
  [[nodiscard]] virtual bool is_open() const = 0;

  // ---- limits while it is not open ----
  [[nodiscard]] virtual std::size_t frame_bytes_max() const = 0;
  [[nodiscard]] virtual Instant deadline() const = 0;

  // After SaslHandshake v0 a frame is a bare token, with no request header and no minimum size.
  [[nodiscard]] virtual bool expects_bare_token() const = 0;
  // May wait. Returns the payload of the response frame, or nothing if no frame is to be sent.
  [[nodiscard]] virtual std::optional<ByteBuffer> on_bare_token(ByteView token) = 0;

  // Called for every request, after the response header is written and before authorization. Returns nothing if `handler` is
  // to serve the request. May wait, but only if it returns a disposition; it may then change the connection's principal.
  [[nodiscard]] virtual std::optional<Disposition> intercept(RequestContext& context, const ApiHandler& handler) = 0;

  // If set, the connection closes for this reason (a literal) once the current response is sent.
  [[nodiscard]] virtual std::optional<std::string_view> close_reason() const = 0;
};

class GateFactory {
 public:
  // Null if the connection's listener does not use SASL. `connection` outlives the gate.
  [[nodiscard]] virtual std::unique_ptr<ConnectionGate> gate_for(ConnectionInfo& connection) = 0;

 protected:
  ~GateFactory() = default;
};

}  // namespace squall::broker
