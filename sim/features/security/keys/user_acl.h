// An entry of `acls` in [[security.user]], such as "read topic orders", "write topic audit-*" or "describe cluster".
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "core/protocol/acl.h"

namespace squall::scenarios {

struct UserAcl {
  protocol::AclOperation operation{};
  protocol::AclResource resource{};
  protocol::AclPattern pattern{};
  std::string name;
};

[[nodiscard]] std::expected<UserAcl, std::string> parse_user_acl(std::string_view text);

}  // namespace squall::scenarios
