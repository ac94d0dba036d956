// Copies the committed batches of the partitions that one broker leads, with the requests of a consumer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "core/base/uuid.h"
#include "sim/targets/node_inspector.h"

namespace squall::client {
class Connection;
}

namespace squall::scenarios {

struct Cluster;
struct ServerNode;

class LeaderFetcher {
 public:
  static constexpr std::size_t bytes_max = std::size_t{1} << 30;  // of one log

  // A log starts empty at each leader epoch and connection, so it is never truncated.
  struct Log {
    Uuid topic_id{};
    ReplicaStatus status{};  // `high_watermark` is the end of `bytes`; the offsets are unset until the broker has sent them
    ByteBuffer bytes{};
    Instant end_read_at{};
  };
  using Name = std::pair<std::string, std::int32_t>;

  // The fetchers of a cluster share it.
  struct Demand {
    std::function<bool(const std::string& topic)> selects{};
    std::function<void(NodeIndex, const ReplicaStatus&)> on_change{};  // must not wait
    Instant ends_since{};                                              // older log ends are requested again
    bool is_over = false;
  };

  LeaderFetcher(const Cluster& cluster, const ServerNode& broker, const Demand& demand)
      : cluster_{cluster}, broker_{broker}, demand_{demand} {}

  // Runs on a fiber of the control client, until the demand is over.
  void run();
  // Null unless the logs are those of the broker's current process.
  [[nodiscard]] const std::map<Name, Log>* logs() const;

 private:
  void follow_leadership();
  // Both return false if the connection has failed.
  [[nodiscard]] bool request_bounds(client::Connection& connection, Log& log);
  [[nodiscard]] bool fetch(client::Connection& connection);
  void report(const Log& log) const;

  const Cluster& cluster_;
  const ServerNode& broker_;
  const Demand& demand_;
  std::uint32_t incarnation_ = 0;
  std::map<Name, Log> logs_;
};

}  // namespace squall::scenarios
