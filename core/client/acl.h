// Access control lists, as the admin client names them.
#pragma once

#include <compare>
#include <optional>
#include <string>

#include "core/protocol/acl.h"

namespace squall::client {

struct Acl {
  protocol::AclResource resource = protocol::AclResource::topic;
  std::string name;  // protocol::cluster_resource_name for the cluster; "*" for all of a type
  protocol::AclPattern pattern = protocol::AclPattern::literal;
  std::string principal;  // "User:alice"
  std::string host = "*";
  protocol::AclOperation operation = protocol::AclOperation::all;
  protocol::AclPermission permission = protocol::AclPermission::allow;

  auto operator<=>(const Acl&) const = default;
};

// The default matches every ACL.
struct AclFilter {
  protocol::AclResource resource = protocol::AclResource::any;
  std::optional<std::string> name{};
  protocol::AclPattern pattern = protocol::AclPattern::any;  // `match`: all patterns that apply to the resource `name`
  std::optional<std::string> principal{};
  std::optional<std::string> host{};
  protocol::AclOperation operation = protocol::AclOperation::any;
  protocol::AclPermission permission = protocol::AclPermission::any;

  [[nodiscard]] static AclFilter exactly(const Acl& acl) {
    return {acl.resource, acl.name, acl.pattern, acl.principal, acl.host, acl.operation, acl.permission};
  }
};

}  // namespace squall::client
