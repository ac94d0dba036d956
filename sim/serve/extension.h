// How other parts of the harness take part in `squall serve` and in the replay of its bundles.
//
// The simulator's thread calls every method of an extension, and no method may wait. A replay makes the same calls at the same
// virtual times, except for `open` and `close`. An extension may therefore change the run only in the other methods, and only
// in ways that follow from their arguments.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/json.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;

// A TCP connection from an outside client to a broker.
struct OutsideConnection {
  std::uint64_t id = 0;   // from 1, in the order of the connections
  std::string client_id;  // of its first request
  NodeId broker{};
};

// Frames lack their 4-byte size, and are valid only during the call.
struct OutsideRequest {
  ByteView frame;
  Instant sent{};                // when the client had written all of it
  bool expects_response = true;  // false for a Produce with acks=0
};

struct OutsideResponse {
  OutsideRequest request;
  ByteView frame;  // with the simulator's broker addresses, such as broker-1:9092
  Instant at{};
  bool delivered = true;  // false if the client had already closed the connection
};

struct OutsideClose {
  Instant at{};
  bool by_client = true;  // false: the broker or a fault closed, reset or refused it
  // The requests whose response never arrived. The broker may have applied them.
  std::span<const OutsideRequest> unanswered;
};

// An extension's part of the output.
struct ExtensionReport {
  std::string text;      // whole lines, printed after the run's report
  std::string json_key;  // empty: nothing is added to the JSON report
  Json json;
  std::vector<Finding> failures;  // each fails the run; `check` must be a literal
};

// Lets other threads reach a live session. Each call wakes the paced loop, and blocks until it is carried out between two steps
// of the simulation. The result is empty if serving has ended.
class ControlChannel {
 public:
  // Records `text`, and passes it to `ServeExtension::command`.
  [[nodiscard]] virtual std::optional<std::string> command(std::string text) = 0;
  // Runs `read` on the simulator's thread. It is not recorded, so it must not change the run or draw random numbers.
  [[nodiscard]] virtual std::optional<std::string> query(std::function<std::string(ClusterRun&)> read) = 0;
  // Ends serving, like SIGTERM. Does not block.
  virtual void stop() = 0;

 protected:
  ~ControlChannel() = default;
};

// An environment variable for the command, such as SQUALL_CONTROL. The ready file has it under the name in lower case.
using ServeVariable = std::pair<std::string, std::string>;

class ServeExtension {
 public:
  virtual ~ServeExtension() = default;

  // ---- live sessions only ----
  // Called before the cluster starts. An error ends the program with exit code 2. The channel is valid until `close` returns.
  [[nodiscard]] virtual std::expected<std::vector<ServeVariable>, std::string> open(ControlChannel& /*channel*/) { return {}; }
  // Called once the channel has released all its callers, so threads can be joined here.
  virtual void close() {}

  // ---- in this order; a violation may end the run at any point, and then only `report` follows ----
  // The topics exist, and the workloads and faults have just started. `run` is valid until `finish` returns, or the run ends.
  virtual void start(ClusterRun& /*run*/, ImpactMeter& /*impact*/) {}
  // The client has sent a whole request. It has not reached the broker yet, and may never do so.
  virtual void request(const OutsideConnection& /*connection*/, const OutsideRequest& /*request*/) {}
  virtual void response(const OutsideConnection& /*connection*/, const OutsideResponse& /*response*/) {}
  // The last call for a connection that has sent a request. Responses that were not delivered come before it.
  virtual void closed(const OutsideConnection& /*connection*/, const OutsideClose& /*close*/) {}
  // Carries out a control command and returns the reply. Empty if the command is meant for another extension.
  [[nodiscard]] virtual std::optional<std::string> command(ClusterRun& /*run*/, std::string_view /*text*/) { return {}; }
  // Serving has ended and all outside connections are closed. The faults are not healed yet.
  virtual void serving_ended(ClusterRun& /*run*/) {}
  // The cluster has recovered and still runs. This method alone may advance the run, through `run.driver`.
  virtual void finish(ClusterRun& /*run*/) {}
  // The run no longer exists.
  [[nodiscard]] virtual ExtensionReport report() { return {}; }
};

}  // namespace squall::scenarios
