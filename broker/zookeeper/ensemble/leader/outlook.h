// The tree as it will be when all that the leader has proposed is applied: what the next request is judged by.
//
// Only what differs from the tree is kept, and only until it is applied. A request with several operations is judged in a
// draft, in which each sees those before it; it becomes part of the outlook as a whole, or not at all.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/zookeeper/ensemble/tree/tree.h"

namespace squall::zookeeper {

// What a decision may depend on.
struct ZnodeOutlook {
  std::int32_t version = 0;
  std::int32_t acl_version = 0;
  std::int32_t children = 0;
  std::int32_t creates = 0;
  SessionId owner;
  AccessList acl;
};

class Outlook {
 public:
  explicit Outlook(const Tree& tree) : tree_{tree} {}

  // Nothing if there will be no such znode.
  [[nodiscard]] std::optional<ZnodeOutlook> find(std::string_view path) const;
  // The ephemeral znodes that the session will have.
  [[nodiscard]] std::set<std::string> ephemerals(SessionId session) const;
  // The tree shows all up to `zxid`.
  void forget(Zxid applied);
  [[nodiscard]] std::size_t size() const { return znodes_.size(); }

 private:
  friend class Draft;
  struct Expected {
    Zxid zxid{};
    std::optional<ZnodeOutlook> znode;  // nothing: it will be gone
  };

  const Tree& tree_;
  std::map<std::string, Expected, std::less<>> znodes_;
  std::map<Zxid, std::vector<std::string>> by_zxid_;
};

class Draft {
 public:
  explicit Draft(Outlook& outlook) : outlook_{outlook} {}

  [[nodiscard]] std::optional<ZnodeOutlook> find(std::string_view path) const;
  void put(std::string_view path, std::optional<ZnodeOutlook> znode);
  // Those that the session had before this draft.
  [[nodiscard]] std::set<std::string> ephemerals(SessionId session) const { return outlook_.ephemerals(session); }
  // What was drafted is proposed as `zxid`.
  void keep(Zxid zxid);

 private:
  Outlook& outlook_;
  std::map<std::string, std::optional<ZnodeOutlook>, std::less<>> changes_;
};

}  // namespace squall::zookeeper
