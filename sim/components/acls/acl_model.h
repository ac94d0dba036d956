// Kafka's rules for ACLs: filters (KIP-140, KIP-290), decisions (KIP-801) and authorization by resource type (KIP-679).
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "core/protocol/acl.h"
#include "core/protocol/error_code.h"

namespace squall::components::acls_search {

using protocol::AclOperation;
using protocol::AclPattern;
using protocol::AclPermission;
using protocol::AclResource;
using protocol::ErrorCode;

// A filter is an `Acl` in which any text may be `any_text`, and any enumeration `any`.
inline constexpr std::string_view any_text = "any";

struct Acl {
  AclResource resource;
  std::string_view name;
  AclPattern pattern;
  std::string_view principal;
  std::string_view host;
  AclOperation operation;
  AclPermission permission;

  auto operator<=>(const Acl&) const = default;
};

struct Client {
  std::string_view principal;
  std::string_view host;
};

// A bit for each operation, as in KIP-430.
using OperationSet = std::int32_t;
template <class... Operations>
[[nodiscard]] constexpr OperationSet set_of(Operations... operations) {
  return (0 | ... | (1 << std::to_underlying(operations)));
}
inline constexpr OperationSet every_operation = 2 * set_of(AclOperation::two_phase_commit) - set_of(AclOperation::read);
// Empty for a resource type whose authorized operations no API reports.
[[nodiscard]] OperationSet reported_operations(AclResource resource);

[[nodiscard]] ErrorCode creation_error(const Acl& acl, bool supports_networks);
[[nodiscard]] ErrorCode filter_error(const Acl& filter);
// Sorted. Empty for an invalid filter.
[[nodiscard]] std::vector<Acl> matching(const std::set<Acl>& acls, const Acl& filter);

struct AuthorizerModel {
  [[nodiscard]] OperationSet permitted(const Client& client, AclResource resource, std::string_view name) const;
  [[nodiscard]] bool permits_some(const Client& client, AclResource resource, AclOperation operation) const;

  std::set<Acl> acls;
  std::set<std::string_view> super_users;
  bool allow_if_no_acl = false;
  bool is_loaded = false;
};

}  // namespace squall::components::acls_search
