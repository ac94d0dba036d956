// The state that an ensemble replicates: znodes and sessions. Changed by transactions alone, and by the same ones everywhere.
//
// Invariant: every znode but the root has a parent, which counts it; no ephemeral one has children; every owner is a session.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/zookeeper/ensemble/tree/path.h"
#include "broker/zookeeper/ensemble/tree/transaction.h"
#include "broker/zookeeper/ensemble/tree/znode.h"
#include "broker/zookeeper/wire/session.h"

namespace squall::zookeeper {

struct SessionTerms {
  std::int32_t timeout_ms = 0;
  ByteBuffer password;
  static auto fields(auto& self) { return std::tie(self.timeout_ms, self.password); }
};
using Sessions = std::map<SessionId, SessionTerms>;

// The state as of one transaction. Costs a pointer a znode to take, and keeps what is changed later as it was.
struct TreeImage {
  Zxid zxid{};
  std::vector<std::shared_ptr<const Znode>> znodes;  // parents before children
  Sessions sessions;
};

// What watches wait for.
struct ZnodeEvent {
  EventType type{};
  std::string path;
};

// What a transaction did.
struct Applied {
  std::vector<Stat> stats;         // by change: the znode's, created or changed; else empty
  std::vector<ZnodeEvent> events;  // in the order in which they are told
};

class Tree {
 public:
  // As every ensemble begins: the root and ZooKeeper's own znodes below /zookeeper.
  Tree();
  // The inverse of `image`; what it says has been checked.
  explicit Tree(const TreeImage& image);

  // `zxid` is above `applied`.
  Applied apply(Zxid zxid, const Transaction& transaction);

  [[nodiscard]] Zxid applied() const { return applied_; }
  // Null if there is none. Good until the next `apply`.
  [[nodiscard]] const Znode* find(std::string_view path) const;
  // Names, in order.
  [[nodiscard]] std::vector<std::string> children(std::string_view path) const;
  [[nodiscard]] std::size_t size() const { return znodes_.size(); }
  [[nodiscard]] const Sessions& sessions() const { return sessions_; }
  // Paths of the ephemeral znodes of a session; null if it has none.
  [[nodiscard]] const std::set<std::string>* ephemerals(SessionId session) const;
  [[nodiscard]] std::shared_ptr<const TreeImage> image() const;

  // Costs O(znodes).
  void check_invariants() const;

 private:
  // A znode's path never changes, so it may be replaced in its place by a copy.
  struct Slot {
    mutable std::shared_ptr<Znode> znode;
    std::size_t parent_size;  // of the path: where its name begins
    [[nodiscard]] Place place() const {
      const std::string_view path = znode->path;
      return {.parent = path.substr(0, parent_size), .name = path.substr(parent_size + 1)};
    }
  };
  // All children of a znode stand together, by name. Parents by length first: that is quick to compare.
  struct Order {
    using is_transparent = void;
    static bool less(const Place& a, const Place& b) {
      if (a.parent.size() != b.parent.size()) return a.parent.size() < b.parent.size();
      const int parents = a.parent.compare(b.parent);
      return parents != 0 ? parents < 0 : a.name < b.name;
    }
    bool operator()(const Slot& a, const Slot& b) const { return less(a.place(), b.place()); }
    bool operator()(const Slot& a, const Place& b) const { return less(a.place(), b); }
    bool operator()(const Place& a, const Slot& b) const { return less(a, b.place()); }
  };

  // The znode, for a change; it must be there.
  std::shared_ptr<Znode>& change(std::string_view path);
  void add(std::shared_ptr<Znode> znode);
  void remove(Zxid zxid, const std::string& path, Applied& applied);

  Stat apply(Zxid zxid, std::int64_t time_ms, const CreateZnode& create, Applied& applied);
  Stat apply(Zxid zxid, std::int64_t time_ms, const DeleteZnode& remove, Applied& applied);
  Stat apply(Zxid zxid, std::int64_t time_ms, const SetZnodeData& set, Applied& applied);
  Stat apply(Zxid zxid, std::int64_t time_ms, const SetZnodeAcl& set, Applied& applied);
  Stat apply(Zxid zxid, std::int64_t time_ms, const OpenSession& open, Applied& applied);
  Stat apply(Zxid zxid, std::int64_t time_ms, const CloseSession& close, Applied& applied);

  Zxid applied_{};
  std::set<Slot, Order> znodes_;
  Sessions sessions_;
  std::map<SessionId, std::set<std::string>> ephemerals_;
};

}  // namespace squall::zookeeper
