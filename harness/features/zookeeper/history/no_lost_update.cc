#include "harness/features/zookeeper/history/no_lost_update.h"

#include <algorithm>
#include <iterator>

namespace squall::scenarios {

void NoLostUpdate::seen(const std::string& path, const zookeeper::Stat& stat, std::optional<std::uint64_t> content,
                        Instant at) {
  if (destroyed()) return;
  count();
  if (!content) return violated(at, fmt::format("version {} of {} has a value that no client wrote", stat.version, path));
  auto& versions = znodes_[{path, stat.created_zxid}];
  const auto [known, first] = versions.try_emplace(stat.version, Update{stat.modified_zxid, *content, {}});
  if (known->second.content != *content || known->second.zxid != stat.modified_zxid) {
    return violated(at, fmt::format("version {} of {} was written twice: at {} and at {}", stat.version, path,
                                    show(known->second.zxid), show(stat.modified_zxid)));
  }
  if (!first) return;
  const auto next = std::next(known);
  const bool after_next = next != versions.end() && next->second.zxid <= stat.modified_zxid;
  const Update* const last = known == versions.begin() ? nullptr : &std::prev(known)->second;
  if (after_next || (last != nullptr && last->zxid >= stat.modified_zxid)) {
    violated(at, fmt::format("version {} of {} was written at {}, out of order", stat.version, path, show(stat.modified_zxid)));
  } else if (last != nullptr && last->guarded > stat.modified_zxid) {
    violated(at, fmt::format("version {} of {} was written at {}, but a write at {} was conditional on the previous version",
                             stat.version, path, show(stat.modified_zxid), show(last->guarded)));
  }
}

void NoLostUpdate::guarded(const std::string& path, zookeeper::Zxid created, std::int32_t version, zookeeper::Zxid zxid,
                           Instant at) {
  if (destroyed()) return;
  auto& versions = znodes_[{path, created}];
  const auto known = versions.find(version);
  if (known == versions.end()) return;
  count();
  known->second.guarded = std::max(known->second.guarded, zxid);
  const auto next = std::next(known);
  if (next == versions.end() || next->second.zxid >= zxid) return;
  violated(at, fmt::format("a write at {} was conditional on version {} of {}, but version {} was written at {}", show(zxid),
                           version, path, next->first, show(next->second.zxid)));
}

void NoLostUpdate::updated(const std::string& path, std::int32_t expected, std::int32_t made, Instant at) {
  if (destroyed()) return;
  count();
  if (made == expected + 1) return;
  violated(at, fmt::format("a conditional update of version {} of {} created version {}", expected, path, made));
}

}  // namespace squall::scenarios
