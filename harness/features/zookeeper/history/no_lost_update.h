// Versions of a znode count its updates: each has one content, written by one update, and a later one was written later. Two
// updates that both made version 5 of it have not seen each other, and one of them is lost. A write that is guarded by a
// version (as a controller's are by that of its epoch) happens before any later version is written.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class NoLostUpdate final : public ZnodeCheck {
 public:
  NoLostUpdate()
      : ZnodeCheck("no_lost_update", "Each version of a znode has one value, and each update creates the next version.") {}

  // Somebody has written this, or read it. `content` identifies who wrote it; nothing: nobody wrote such bytes.
  void seen(const std::string& path, const zookeeper::Stat& stat, std::optional<std::uint64_t> content, Instant at);
  // An update that was to be of version `expected` alone has made this one.
  void updated(const std::string& path, std::int32_t expected, std::int32_t made, Instant at);
  // A multi that was carried out at `zxid` demanded that the znode, created at `created`, has this version.
  void guarded(const std::string& path, zookeeper::Zxid created, std::int32_t version, zookeeper::Zxid zxid, Instant at);

 private:
  struct Update {
    zookeeper::Zxid zxid{};
    std::uint64_t content = 0;
    zookeeper::Zxid guarded{};  // the last write that found this version
  };
  using Life = std::pair<std::string, zookeeper::Zxid>;  // a znode that was deleted and made again is another one
  std::map<Life, std::map<std::int32_t, Update>> znodes_;
};

}  // namespace squall::scenarios
