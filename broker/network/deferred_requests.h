// The part of a handler that holds one connection's requests after the handler has returned `Disposition::deferred`.
//
// A request is first *staged*: it is decoded and still points into its frame. `execute` carries out all staged requests
// together. Then they wait, and they finish in the order in which they were staged. Only the connection's fiber calls this.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/network/request_context.h"
#include "core/base/time.h"

namespace squall::broker {

class DeferredRequests {
 public:
  enum class State : std::uint8_t {
    waiting,   // `RequestPipeline::wake` is called when that ends, unless the deadline comes first
    ready,     // `finish` does not wait
    blocking,  // `finish` may wait
  };
  struct Size {
    std::size_t memory_bytes = 0;  // held after its frame is gone
    std::size_t record_bytes = 0;
  };

  virtual ~DeferredRequests() = default;

  // Of the request that was staged last.
  [[nodiscard]] virtual Size newest_size() const = 0;
  // May wait, but not for other nodes. Afterwards nothing points into a frame. Returns the time at which it ended.
  virtual Instant execute() = 0;
  // The last `execute` waited for a sync, so larger groups of requests would pay off.
  [[nodiscard]] virtual bool has_synced() const = 0;

  // ---- the oldest request, which must have been executed ----
  [[nodiscard]] virtual State poll(Instant now) = 0;
  [[nodiscard]] virtual Instant deadline() const = 0;
  // Removes it and encodes the body of its response. `poll` must not have returned `waiting`.
  [[nodiscard]] virtual Disposition finish(protocol::Writer& response) = 0;
};

}  // namespace squall::broker
