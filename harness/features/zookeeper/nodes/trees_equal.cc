#include "harness/features/zookeeper/nodes/trees_equal.h"

#include <algorithm>

namespace squall::scenarios {

void TreesEqual::applied(std::string_view server, zookeeper::Zxid zxid, std::uint32_t crc, Instant at) {
  if (destroyed()) return;
  std::vector<Transaction>& of_epoch = transactions_[zookeeper::epoch_of(zxid)];
  const std::size_t number = zookeeper::counter_of(zxid);
  if (number >= of_epoch.size()) of_epoch.resize(number + 1);
  Transaction& known = of_epoch[number];
  if (known.server == 0) {
    const auto place = std::ranges::find(servers_, server);
    known = {.crc = crc, .server = static_cast<std::uint32_t>(place - servers_.begin()) + 1};
    if (place == servers_.end()) servers_.emplace_back(server);
    return;
  }
  count();
  if (known.crc == crc) return;
  violated(at,
           fmt::format("{} has applied a different transaction at {} than {}", server, show(zxid), servers_[known.server - 1]));
}

void TreesEqual::compare(std::span<const TreeSeen> trees, Instant at) {
  if (destroyed()) return;
  for (const TreeSeen& tree : trees) {
    if (tree.applied != trees.front().applied) continue;
    count();
    if (tree.digest == trees.front().digest) continue;
    violated(at, fmt::format("{} and {} have both applied {}, but their znodes or sessions differ", trees.front().server,
                             tree.server, show(tree.applied)));
  }
}

}  // namespace squall::scenarios
