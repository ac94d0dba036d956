// The world beyond a served simulation: real clients and the wall clock, or a recording of them.
//
// Invariant: the outside affects the run only through the inputs that it returns and their times.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/serve/extension.h"
#include "sim/serve/input.h"

namespace squall::scenarios {

// What the outside may read about a session.
class ServedCluster {
 public:
  [[nodiscard]] virtual ClusterRun& run() = 0;
  // Whether the broker's machine is up, but nothing listens on its port.
  [[nodiscard]] virtual bool refuses_connections(NodeIndex broker) = 0;
  // Whether so many requests wait for the simulated network that the client should be slowed down.
  [[nodiscard]] virtual bool is_congested(std::uint64_t connection) const = 0;
  // Whether a connection that has carried a Produce request with acks=0 is still open at either end.
  [[nodiscard]] virtual bool has_unconfirmed_writes() const = 0;

 protected:
  ~ServedCluster() = default;
};

// The defaults discard the output, as a replay does.
class Outside {
 public:
  virtual ~Outside() = default;

  // The cluster is ready. It stays valid until `stop_serving`.
  virtual void start_serving(ServedCluster& /*cluster*/) {}
  // Called on a stop input, or when a violation has ended the run.
  virtual void stop_serving() {}

  // Waits until the simulation may advance, and returns how far: to the next input, but at most to `limit`.
  // The result is after `now`. Called again without progress, it returns no later time for the same input.
  [[nodiscard]] virtual Instant wait(Instant now, Instant limit) = 0;
  // The next input that is due at `now`.
  [[nodiscard]] virtual std::optional<Input> take(Instant now) = 0;

  virtual void respond(std::uint64_t /*connection*/, const OutsideResponse& /*response*/) {}
  // The connection ends after the responses that it has been given.
  virtual void disconnect(std::uint64_t /*connection*/) {}
  // Answers the command that was taken last.
  virtual void reply(const std::string& /*text*/) {}
  virtual void warn(std::string_view /*message*/) {}
};

}  // namespace squall::scenarios
