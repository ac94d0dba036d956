// The requests of ZooKeeper 3.8 that are supported, and their answers. Each names its operation and its `Response`.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "broker/zookeeper/wire/session.h"
#include "broker/zookeeper/wire/types.h"

namespace squall::zookeeper {

// An answer that is its header alone.
struct EmptyResponse {
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
  bool operator==(const EmptyResponse&) const = default;
};

// ---- writes ----

struct CreateResponse {
  std::string path{};  // of a sequential znode, with its number
  static auto fields(auto& self) { return std::tie(self.path); }
  bool operator==(const CreateResponse&) const = default;
};
struct CreateRequest {
  static constexpr OpCode op = OpCode::create;
  using Response = CreateResponse;
  std::string path{};
  Data data{};
  std::vector<Acl> acl{Acl{}};  // an empty one is invalid
  CreateMode mode = CreateMode::persistent;
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.acl, self.mode); }
  bool operator==(const CreateRequest&) const = default;
};

struct Create2Response {
  std::string path{};
  Stat stat{};
  static auto fields(auto& self) { return std::tie(self.path, self.stat); }
  bool operator==(const Create2Response&) const = default;
};
// The same, and the answer has the znode's metadata.
struct Create2Request {
  static constexpr OpCode op = OpCode::create2;
  using Response = Create2Response;
  std::string path{};
  Data data{};
  std::vector<Acl> acl{Acl{}};
  CreateMode mode = CreateMode::persistent;
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.acl, self.mode); }
  bool operator==(const Create2Request&) const = default;
};

struct DeleteRequest {
  static constexpr OpCode op = OpCode::remove;
  using Response = EmptyResponse;
  std::string path{};
  std::int32_t version = any_version;
  static auto fields(auto& self) { return std::tie(self.path, self.version); }
  bool operator==(const DeleteRequest&) const = default;
};

struct StatResponse {  // of setData, exists and setACL
  Stat stat{};
  static auto fields(auto& self) { return std::tie(self.stat); }
  bool operator==(const StatResponse&) const = default;
};
struct SetDataRequest {
  static constexpr OpCode op = OpCode::set_data;
  using Response = StatResponse;
  std::string path{};
  Data data{};
  std::int32_t version = any_version;
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.version); }
  bool operator==(const SetDataRequest&) const = default;
};
struct SetAclRequest {
  static constexpr OpCode op = OpCode::set_acl;
  using Response = StatResponse;
  std::string path{};
  std::vector<Acl> acl{Acl{}};
  std::int32_t version = any_version;  // compared with Stat::acl_version
  static auto fields(auto& self) { return std::tie(self.path, self.acl, self.version); }
  bool operator==(const SetAclRequest&) const = default;
};

// Only within a multi: the znode exists and has this version.
struct CheckRequest {
  static constexpr OpCode op = OpCode::check;
  using Response = EmptyResponse;
  std::string path{};
  std::int32_t version = any_version;
  static auto fields(auto& self) { return std::tie(self.path, self.version); }
  bool operator==(const CheckRequest&) const = default;
};

// ---- reads: `watch` asks to be told, once, of the next change of what was read ----

struct ExistsRequest {
  static constexpr OpCode op = OpCode::exists;
  using Response = StatResponse;
  std::string path{};
  bool watch = false;  // also where there is no znode
  static auto fields(auto& self) { return std::tie(self.path, self.watch); }
  bool operator==(const ExistsRequest&) const = default;
};

struct GetDataResponse {
  Data data{};
  Stat stat{};
  static auto fields(auto& self) { return std::tie(self.data, self.stat); }
  bool operator==(const GetDataResponse&) const = default;
};
struct GetDataRequest {
  static constexpr OpCode op = OpCode::get_data;
  using Response = GetDataResponse;
  std::string path{};
  bool watch = false;
  static auto fields(auto& self) { return std::tie(self.path, self.watch); }
  bool operator==(const GetDataRequest&) const = default;
};

struct GetAclResponse {
  std::vector<Acl> acl{};
  Stat stat{};
  static auto fields(auto& self) { return std::tie(self.acl, self.stat); }
  bool operator==(const GetAclResponse&) const = default;
};
struct GetAclRequest {
  static constexpr OpCode op = OpCode::get_acl;
  using Response = GetAclResponse;
  std::string path{};
  static auto fields(auto& self) { return std::tie(self.path); }
  bool operator==(const GetAclRequest&) const = default;
};

struct GetChildrenResponse {
  std::vector<std::string> children{};  // names, not paths, in no order
  static auto fields(auto& self) { return std::tie(self.children); }
  bool operator==(const GetChildrenResponse&) const = default;
};
struct GetChildrenRequest {
  static constexpr OpCode op = OpCode::get_children;
  using Response = GetChildrenResponse;
  std::string path{};
  bool watch = false;
  static auto fields(auto& self) { return std::tie(self.path, self.watch); }
  bool operator==(const GetChildrenRequest&) const = default;
};

struct GetChildren2Response {
  std::vector<std::string> children{};
  Stat stat{};
  static auto fields(auto& self) { return std::tie(self.children, self.stat); }
  bool operator==(const GetChildren2Response&) const = default;
};
struct GetChildren2Request {
  static constexpr OpCode op = OpCode::get_children2;
  using Response = GetChildren2Response;
  std::string path{};
  bool watch = false;
  static auto fields(auto& self) { return std::tie(self.path, self.watch); }
  bool operator==(const GetChildren2Request&) const = default;
};

struct SyncResponse {
  std::string path{};
  static auto fields(auto& self) { return std::tie(self.path); }
  bool operator==(const SyncResponse&) const = default;
};
// Answered once the server has applied all that the leader had committed when it heard of this: a read behind it is not stale.
struct SyncRequest {
  static constexpr OpCode op = OpCode::sync;
  using Response = SyncResponse;
  std::string path{};
  static auto fields(auto& self) { return std::tie(self.path); }
  bool operator==(const SyncRequest&) const = default;
};

// ---- the session's own ----

struct PingRequest {  // under Xid::ping
  static constexpr OpCode op = OpCode::ping;
  using Response = EmptyResponse;
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
  bool operator==(const PingRequest&) const = default;
};

// Watches that were set on another connection of the session, under Xid::set_watches. Each is set again, unless what it waits
// for has happened after `relative_zxid`, the last that the client has seen: then it is told at once.
struct SetWatchesRequest {
  static constexpr OpCode op = OpCode::set_watches;
  using Response = EmptyResponse;
  Zxid relative_zxid{};
  std::vector<std::string> data{};   // on znodes that were there: by getData, and by exists
  std::vector<std::string> exist{};  // on znodes that were not
  std::vector<std::string> children{};
  static auto fields(auto& self) { return std::tie(self.relative_zxid, self.data, self.exist, self.children); }
  bool operator==(const SetWatchesRequest&) const = default;
};

struct CloseSessionRequest {
  static constexpr OpCode op = OpCode::close_session;
  using Response = EmptyResponse;
  static auto fields(auto& /*self*/) { return std::tuple<>{}; }
  bool operator==(const CloseSessionRequest&) const = default;
};

}  // namespace squall::zookeeper
