// What a leader decides and all servers do alike. A transaction says what the tree becomes, not what was asked: whatever can
// fail has been settled before. Also the format on disk (docs/reference/formats/ensemble.md).
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "broker/zookeeper/ensemble/tagged.h"
#include "broker/zookeeper/wire/types.h"

namespace squall::zookeeper {

struct CreateZnode {
  std::string path;
  Data data;
  std::vector<Acl> acl;
  SessionId owner;                  // no_session: it is not ephemeral
  std::int32_t parent_creates = 0;  // how many children its parent has had, this one counted
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.acl, self.owner, self.parent_creates); }
};
struct DeleteZnode {
  std::string path;
  static auto fields(auto& self) { return std::tie(self.path); }
};
struct SetZnodeData {
  std::string path;
  Data data;
  std::int32_t version = 0;  // from now on
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.version); }
};
struct SetZnodeAcl {
  std::string path;
  std::vector<Acl> acl;
  std::int32_t version = 0;
  static auto fields(auto& self) { return std::tie(self.path, self.acl, self.version); }
};
// Its id is the transaction's zxid: never the same twice.
struct OpenSession {
  std::int32_t timeout_ms = 0;
  ByteBuffer password;
  static auto fields(auto& self) { return std::tie(self.timeout_ms, self.password); }
};
// Its ephemeral znodes go with it.
struct CloseSession {
  SessionId session;
  static auto fields(auto& self) { return std::tie(self.session); }
};
using Change = Tagged<CreateZnode, DeleteZnode, SetZnodeData, SetZnodeAcl, OpenSession, CloseSession>;

// None at all: an order that only has its place among the others, such as a refusal or a sync.
struct Transaction {
  std::int64_t time_ms = 0;  // the leader's wall clock
  std::vector<Change> changes;
  static auto fields(auto& self) { return std::tie(self.time_ms, self.changes); }
};

}  // namespace squall::zookeeper
