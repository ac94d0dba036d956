// What a follower asks of its leader for its clients, and what it is told.
#pragma once

#include <cstdint>
#include <tuple>
#include <vector>

#include "broker/zookeeper/ensemble/tagged.h"
#include "broker/zookeeper/ensemble/tree/tree.h"
#include "broker/zookeeper/ensemble/zab/messages.h"
#include "broker/zookeeper/wire/error_code.h"

namespace squall::zookeeper {

// ---- to the leader ----

struct AskWrite {  // or a sync
  std::int64_t serial = 0;
  SessionId session;
  ByteBuffer frame;  // of the client: header and request
  static auto fields(auto& self) { return std::tie(self.serial, self.session, self.frame); }
};
struct AskSession {
  std::int64_t serial = 0;
  std::int32_t timeout_ms = 0;
  static auto fields(auto& self) { return std::tie(self.serial, self.timeout_ms); }
};
struct AskResume {  // a session that had another connection
  std::int64_t serial = 0;
  SessionId session;
  SessionTerms terms;  // its password, and the timeout from now on
  static auto fields(auto& self) { return std::tie(self.serial, self.session, self.terms); }
};
struct HeardOf {  // since the last time
  std::vector<SessionId> sessions;
  static auto fields(auto& self) { return std::tie(self.sessions); }
};

// ---- to the follower ----

// The answer to the question is that of the transaction `zxid`, which follows on the same link.
struct Ordered {
  std::int64_t serial = 0;
  Zxid zxid{};
  ErrorCode error = ErrorCode::ok;
  std::int32_t at = 0;  // the operation that failed, of a multi
  static auto fields(auto& self) { return std::tie(self.serial, self.zxid, self.error, self.at); }
};
struct Resumed {
  std::int64_t serial = 0;
  static auto fields(auto& self) { return std::tie(self.serial); }
};

using Word = Tagged<AskWrite, AskSession, AskResume, HeardOf, Ordered, Resumed>;

}  // namespace squall::zookeeper
