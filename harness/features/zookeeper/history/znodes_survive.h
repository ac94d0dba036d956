// What was acknowledged, or shown to anybody, is there for everybody who has come so far: a read by a server that has applied
// zxid Z shows a znode as the last write up to Z left it.
//
// A deletion without an answer may have been carried out, or may still be. It explains one disappearance, which then lies
// somewhere between when the znode was last seen and when it was found gone.
#pragma once

#include <map>
#include <string>

#include "harness/features/zookeeper/history/znode_check.h"

namespace squall::scenarios {

class ZnodesSurvive final : public ZnodeCheck {
 public:
  ZnodesSurvive() : ZnodeCheck("znodes_survive", "No read is older than what was acknowledged or read before.") {}

  // ---- writes that were acknowledged ----
  void created(const std::string& path, const zookeeper::Stat& stat, Instant at);
  void updated(const std::string& path, const zookeeper::Stat& stat);
  void deleted(const std::string& path, zookeeper::Zxid zxid);

  // ---- deletions, from being sent to being answered, refused, or given up ----
  void deleting(const std::string& path) { ++znodes_[path].deletions_sent; }
  void deletion_answered(const std::string& path) { --znodes_[path].deletions_sent; }
  void deletion_lost(const std::string& path);

  // ---- reads by a server that had applied `shown` ----
  void found(const std::string& path, const zookeeper::Stat& stat, zookeeper::Zxid shown, Instant at);
  void absent(const std::string& path, zookeeper::Zxid shown, Instant at);

  // Every znode that there ever was, for who reads them all once more.
  [[nodiscard]] std::vector<std::string> known() const;

 private:
  struct State {
    bool exists = false;
    zookeeper::Zxid gone_after{};  // if not: the deletion lies behind this
  };
  struct Znode {
    std::map<zookeeper::Zxid, State> states;  // from each zxid on
    int deletions_sent = 0;                   // and not answered yet
    int deletions_lost = 0;                   // without an answer, and not found out
  };
  using At = std::map<zookeeper::Zxid, State>::const_iterator;

  // Whether the znode may have been gone at `zxid`, though `last` says that it was there before.
  [[nodiscard]] static bool may_be_gone(Znode& znode, At last, zookeeper::Zxid zxid);
  static void note(Znode& znode, const zookeeper::Stat& stat);

  std::map<std::string, Znode> znodes_;
};

}  // namespace squall::scenarios
