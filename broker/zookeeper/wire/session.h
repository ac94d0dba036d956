// How a session is opened and resumed, and the headers of what follows. (3.8: ConnectRequest to ReplyHeader.)
//
// The first frame of a connection is a ConnectRequest, the first answer a ConnectResponse; neither has a header. From then on
// each request has a RequestHeader, and is answered in order by a ReplyHeader with its xid, and the record if there was no
// error.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <tuple>

#include "broker/zookeeper/wire/error_code.h"
#include "broker/zookeeper/wire/types.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

inline constexpr std::size_t password_bytes = 16;

struct ConnectRequest {
  std::int32_t protocol_version = 0;
  Zxid last_zxid_seen{};  // a server that is behind it refuses the connection: the client would see time go back
  std::int32_t timeout_ms = 0;
  SessionId session_id{};                 // no_session for a new one
  ByteBuffer password{};                  // of the session, or as many zeros
  std::optional<bool> read_only = false;  // absent from clients before 3.4; the answer has it if the request had
  static auto fields(auto& self) {
    return std::tie(self.protocol_version, self.last_zxid_seen, self.timeout_ms, self.session_id, self.password,
                    self.read_only);
  }
  bool operator==(const ConnectRequest&) const = default;
};

// For a session that has expired, or whose password is wrong: timeout 0, session 0, and the connection is closed.
struct ConnectResponse {
  std::int32_t protocol_version = 0;
  std::int32_t timeout_ms = 0;  // as negotiated: between 2 and 20 ticks of the server
  SessionId session_id{};
  ByteBuffer password{};
  std::optional<bool> read_only = false;
  static auto fields(auto& self) {
    return std::tie(self.protocol_version, self.timeout_ms, self.session_id, self.password, self.read_only);
  }
  bool operator==(const ConnectResponse&) const = default;
};

enum class OpCode : std::int32_t {
  notification = 0,  // from the server only
  create = 1,
  remove = 2,  // delete
  exists = 3,
  get_data = 4,
  set_data = 5,
  get_acl = 6,
  set_acl = 7,
  get_children = 8,
  sync = 9,
  ping = 11,
  get_children2 = 12,
  check = 13,
  multi = 14,
  create2 = 15,
  auth = 100,
  set_watches = 101,
  create_session = -10,  // never from a client
  close_session = -11,
  error = -1,  // in the answer to a multi
};

// What is no request of the application has a number of its own; those of requests count up from 1.
enum class Xid : std::int32_t {
  notification = -1,
  ping = -2,
  auth = -4,
  set_watches = -8,
};

struct RequestHeader {
  Xid xid{};
  OpCode op{};
  static auto fields(auto& self) { return std::tie(self.xid, self.op); }
  bool operator==(const RequestHeader&) const = default;
};

struct ReplyHeader {
  Xid xid{};
  Zxid zxid{};  // the last write that the server had applied when it answered: for a write, its own
  ErrorCode error = ErrorCode::ok;
  static auto fields(auto& self) { return std::tie(self.xid, self.zxid, self.error); }
  bool operator==(const ReplyHeader&) const = default;
};

// ---- what a watch tells ----

enum class EventType : std::int32_t {
  none = -1,  // a change of the session, not of a znode
  node_created = 1,
  node_deleted = 2,
  node_data_changed = 3,
  node_children_changed = 4,
};

enum class KeeperState : std::int32_t {
  disconnected = 0,
  connected = 3,  // SyncConnected
  expired = -112,
};

// Comes between the answers, under a ReplyHeader with Xid::notification.
struct WatcherEvent {
  EventType type{};
  KeeperState state = KeeperState::connected;
  std::string path{};
  static auto fields(auto& self) { return std::tie(self.type, self.state, self.path); }
  bool operator==(const WatcherEvent&) const = default;
};

}  // namespace squall::zookeeper
