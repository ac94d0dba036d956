// The semantics of ZooKeeper 3.8's writes on a subtree, for a session without credentials.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/zookeeper/wire/error_code.h"
#include "broker/zookeeper/wire/multi.h"

namespace squall::scenarios::conformance {

struct ModelZnode {
  zookeeper::Data data{};
  std::int32_t permissions = zookeeper::all_permissions;
  zookeeper::Stat stat{};  // without times
  std::int32_t children_created = 0;
};

// Each `apply` returns the error of a write with a valid path and, if there is none, performs it as transaction `zxid`.
struct ZnodeModel {
  zookeeper::SessionId session{};
  std::map<std::string, ModelZnode> znodes{};
  zookeeper::Zxid zxid{};
  std::string last_path{};  // of the last write, with its sequence number

  zookeeper::ErrorCode apply(const zookeeper::CreateRequest& request);
  zookeeper::ErrorCode apply(const zookeeper::Create2Request& request);
  zookeeper::ErrorCode apply(const zookeeper::DeleteRequest& request);
  zookeeper::ErrorCode apply(const zookeeper::SetDataRequest& request);
  zookeeper::ErrorCode apply(const zookeeper::SetAclRequest& request);
  zookeeper::ErrorCode apply(const zookeeper::CheckRequest& request);

  [[nodiscard]] zookeeper::ErrorCode read_error(const std::string& path) const;
  [[nodiscard]] zookeeper::ErrorCode get_acl_error(const std::string& path) const;
  // Sorted.
  [[nodiscard]] std::vector<std::string> children(const std::string& path) const;
};

}  // namespace squall::scenarios::conformance
