// Plays the ensemble: znodes in memory, one after the other, with versions, ephemerals and one-shot watches. It loses nothing
// and is never late; whoever delivers its answers can be.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "broker/zookeeper/controller/effects.h"

namespace squall::zookeeper::testing {

struct Znode {
  Data data;
  Stat stat;
  std::set<std::string> children;
};

class ZnodeTree {
 public:
  ZnodeTree();

  // Is told of every watch that fires, at the moment of the change.
  std::function<void(SessionId, const WatchFired&)> on_watch;
  // Is told of every write that came to be: who, where, and what stands there now.
  std::function<void(SessionId, const std::string& path, const Znode&)> on_write;

  [[nodiscard]] std::pair<ErrorCode, ZnodeResponse> apply(SessionId session, const ZnodeRequest& request);
  // Its ephemerals go, and so do its watches.
  void expire(SessionId session);

  [[nodiscard]] const Znode* find(const std::string& path) const;
  [[nodiscard]] std::size_t size() const { return znodes_.size(); }
  // Of tests: a write of nobody in particular, which must work.
  void put(const std::string& path, ByteBuffer data);
  void create(const std::string& path, Data data, CreateMode mode = CreateMode::persistent, SessionId session = no_session);
  void remove(const std::string& path);

 private:
  [[nodiscard]] ErrorCode refusal(const MultiOperation& operation) const;
  MultiResult carry_out(SessionId session, const MultiOperation& operation);
  [[nodiscard]] MultiResponse all_or_nothing(SessionId session, const MultiRequest& request);
  std::string do_create(SessionId session, std::string path, const Data& data, CreateMode mode);
  void do_remove(const std::string& path);
  void watch(std::map<std::string, std::set<SessionId>>& watches, const std::string& path, SessionId session, bool wanted);
  void fire(std::map<std::string, std::set<SessionId>>& watches, const std::string& path, EventType type);

  std::map<std::string, Znode> znodes_;
  std::map<std::string, std::set<SessionId>> data_watches_;
  std::map<std::string, std::set<SessionId>> child_watches_;
  Zxid zxid_{0};
};

}  // namespace squall::zookeeper::testing
