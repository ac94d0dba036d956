// Records the HTTP calls that programs make to each other and to stubs. It only observes their connections.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "sim/features/applications/network/relay.h"
#include "sim/features/applications/topics/record_stream.h"

namespace squall::scenarios {

struct Cluster;

class CallLog : public std::enable_shared_from_this<CallLog> {
 public:
  // Past this limit, routes include no call.
  static constexpr std::size_t bytes_max = std::size_t{64} << 20U;

  explicit CallLog(const Cluster& cluster) : cluster_{cluster} {}

  // Returns a layer that does what `inner` does. `service` is the callee's application, or the stub.
  [[nodiscard]] std::unique_ptr<RelayLayer> observe(std::unique_ptr<RelayLayer> inner, const std::string& service,
                                                    ServiceCall peers);
  // One for each service. Empty past the limit or after an invalid response, because an absent call would then prove nothing.
  [[nodiscard]] RecordStreams streams() const { return is_incomplete_ ? RecordStreams{} : streams_; }
  [[nodiscard]] bool is_incomplete() const { return is_incomplete_; }

 private:
  class Layer;

  // Returns whether it still records.
  [[nodiscard]] bool add_bytes(std::size_t bytes);

  const Cluster& cluster_;
  RecordStreams streams_;
  std::size_t bytes_ = 0;
  bool is_incomplete_ = false;
};

}  // namespace squall::scenarios
