// The client quotas as the network layer and the handlers see them. broker/quotas implements both interfaces.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "core/base/time.h"

namespace squall::broker {

struct ListenerState;
struct RequestContext;

// The charges that only a handler can make. Each may raise `RequestContext::throttle`.
class RequestQuotas {
 public:
  // The most record bytes that one response to this consumer may hold.
  [[nodiscard]] virtual std::int64_t fetch_bytes_max(const RequestContext& context) = 0;
  // False, and nothing is charged, if the response must be sent without its records.
  [[nodiscard]] virtual bool charge_fetch(RequestContext& context, std::int64_t bytes) = 0;
  // Whether the client is already in debt for partitions that it created or deleted (KIP-599).
  [[nodiscard]] virtual bool exceeds_mutations(RequestContext& context) = 0;
  // A negative count is a refund.
  virtual void charge_mutations(RequestContext& context, std::int64_t partitions) = 0;

 protected:
  ~RequestQuotas() = default;
};

class ConnectionRates {
 public:
  // Counts a new connection. Returns how long the listener must wait before it accepts the next.
  [[nodiscard]] virtual Duration accept_delay(const ListenerState& listener, bool is_protected) = 0;
  // Counts a new connection of `host`. If the host is over its quota, returns how long to hold the connection before closing
  // it.
  [[nodiscard]] virtual std::optional<Duration> reject_after(std::string_view host) = 0;

 protected:
  ~ConnectionRates() = default;
};

}  // namespace squall::broker
