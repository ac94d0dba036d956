// A scripted ZooKeeper server for the tests of the session: it answers as told, and keeps what it was asked.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/zookeeper/wire/frame.h"
#include "core/runtime/world.h"

namespace squall::zookeeper {

// What the servers of a test share; each test changes what it is about.
struct FakeEnsemble {
  SessionId session{77};
  ByteBuffer password = ByteBuffer(password_bytes, 9);
  std::int32_t timeout_ms = 6000;  // 0: it says that the session has expired
  Zxid zxid{100};                  // of every answer
  // What to write for a request: whole frames, or nothing. Unset: an empty answer to everything.
  std::function<ByteBuffer(const RequestFrame&)> answer;

  std::vector<std::string> greeted_by;  // the server of each greeting
  std::vector<ConnectRequest> greetings;
  std::vector<RequestFrame> requests;
  std::vector<runtime::Connection*> open;  // to break from outside

  [[nodiscard]] std::size_t count(OpCode op) const {
    return static_cast<std::size_t>(std::ranges::count_if(requests, [op](const auto& one) { return one.header.op == op; }));
  }
  template <class Request>
  [[nodiscard]] const Request& last() const {
    return std::get<Request>(*requests.back().request);
  }
};

template <class Response>
ByteBuffer reply(const FakeEnsemble& ensemble, const RequestFrame& to, const Response& response) {
  ByteBuffer frame;
  append_frame(frame, ReplyHeader{.xid = to.header.xid, .zxid = ensemble.zxid}, response);
  return frame;
}
inline ByteBuffer refusal(const FakeEnsemble& ensemble, const RequestFrame& to, ErrorCode error) {
  ByteBuffer frame;
  append_frame(frame, ReplyHeader{.xid = to.header.xid, .zxid = ensemble.zxid, .error = error});
  return frame;
}
inline ByteBuffer notification(EventType type, std::string path) {
  ByteBuffer frame;
  append_frame(frame, ReplyHeader{.xid = Xid::notification, .zxid = no_zxid},
               WatcherEvent{.type = type, .path = std::move(path)});
  return frame;
}

// Serves `ensemble` on port 2181 of its node, for ever.
void serve_fake(runtime::World& world, FakeEnsemble& ensemble, const std::string& name);

}  // namespace squall::zookeeper
