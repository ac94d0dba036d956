// The servers of an ensemble carry out the same transactions, and have the same znodes and sessions where they have come as
// far.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

struct TreeSeen {
  std::string server;
  zookeeper::Zxid applied{};
  std::uint32_t digest = 0;
};

class TreesEqual final : public ZnodeCheck {
 public:
  TreesEqual() : ZnodeCheck("trees_equal", "Servers that have applied the same zxid have the same znodes and sessions.") {}

  // `server` has applied the transaction `zxid`, whose bytes have this checksum.
  void applied(std::string_view server, zookeeper::Zxid zxid, std::uint32_t crc, Instant at);
  void compare(std::span<const TreeSeen> trees, Instant at);

 private:
  struct Transaction {
    std::uint32_t crc = 0;
    std::uint32_t server = 0;  // the first that applied it: its place in `servers_`, from 1; 0: nobody has
  };
  std::vector<std::string> servers_;
  std::map<std::int32_t, std::vector<Transaction>> transactions_;  // by epoch, and number in it
};

}  // namespace squall::scenarios
