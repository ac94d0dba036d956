// The permission that an API requires when the node has an authorizer. broker/handlers/authorization.h enforces it.
#pragma once

#include <cstdint>

#include "core/protocol/acl.h"

namespace squall::broker {

using protocol::AclOperation;
using protocol::AclResource;

// Has no default, so that an ApiHandler without one does not compile.
class Access {
 public:
  enum class Kind : std::uint8_t { anyone, on_cluster, per_resource, forwarded };

  // No ACL is needed.
  [[nodiscard]] static constexpr Access anyone() { return {Kind::anyone, AclOperation::unknown, AclResource::unknown}; }
  // Checked before the handler runs. A denied request goes to ApiHandler::refuse, with CLUSTER_AUTHORIZATION_FAILED.
  [[nodiscard]] static constexpr Access on_cluster(AclOperation operation) {
    return {Kind::on_cluster, operation, AclResource::cluster};
  }
  // The handler calls `may_access` for each resource that the request names or the response lists.
  [[nodiscard]] static constexpr Access per_resource(AclOperation operation, AclResource resource) {
    return {Kind::per_resource, operation, resource};
  }
  // The controller checks the request, with the client's principal and host.
  [[nodiscard]] static constexpr Access forwarded() { return {Kind::forwarded, AclOperation::unknown, AclResource::unknown}; }

  [[nodiscard]] constexpr Kind kind() const { return kind_; }
  [[nodiscard]] constexpr AclOperation operation() const { return operation_; }
  [[nodiscard]] constexpr AclResource resource() const { return resource_; }

 private:
  constexpr Access(Kind kind, AclOperation operation, AclResource resource)
      : kind_{kind}, operation_{operation}, resource_{resource} {}

  Kind kind_;
  AclOperation operation_;
  AclResource resource_;
};

}  // namespace squall::broker
