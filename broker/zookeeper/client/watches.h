// The watches that a session waits for: what a server forgets when the connection breaks, and must be told again.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "broker/zookeeper/wire/error_code.h"
#include "broker/zookeeper/wire/frame.h"

namespace squall::zookeeper {

enum class WatchKind : std::uint8_t { none, exists, data, children };

class Watches {
 public:
  // A read that asked for a watch was answered. `exists` waits for a znode that is not there too; the others only for one that
  // is.
  void answered(WatchKind kind, const std::string& path, ErrorCode error);
  // Forgets what `event` tells of: a watch tells once. False if none waited for it.
  [[nodiscard]] bool fire(const WatcherEvent& event);

  // What sets all of them again on a new connection, each request of about `bytes_max` at most.
  [[nodiscard]] std::vector<SetWatchesRequest> requests(Zxid last_seen, std::size_t bytes_max = 128 << 10) const;
  [[nodiscard]] std::size_t size() const { return data_.size() + exist_.size() + children_.size(); }

 private:
  std::set<std::string> data_;   // of znodes that were there
  std::set<std::string> exist_;  // of znodes that were not
  std::set<std::string> children_;
};

}  // namespace squall::zookeeper
