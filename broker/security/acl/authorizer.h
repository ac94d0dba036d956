// Decides whether a principal may perform an operation, by the rules of Kafka's StandardAuthorizer (KIP-801), in this order:
// super users may do anything; nobody else may until the ACLs are loaded; a deny rule wins over any grant; a resource without
// any ACL follows `allow.everyone.if.no.acl.found`.
//
// No call waits.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/config/authorizer_settings.h"
#include "broker/security/acl/acl_index.h"
#include "broker/security/acl/audit_log.h"
#include "broker/security/acl/grant_cache.h"
#include "core/runtime/metrics.h"
#include "core/runtime/world.h"

namespace squall::broker {

class Authorizer {
 public:
  Authorizer(runtime::World& world, AuthorizerSettings settings);

  // Call it with every committed image, in order.
  void follow(const MetadataImage& image);
  // The last image holds everything that was committed when the node started.
  void set_loaded();
  // Changes whenever a decision may have changed.
  [[nodiscard]] std::uint64_t version() const { return version_; }

  // False while a request can be neither served nor denied, because the ACLs are not loaded. That is logged.
  [[nodiscard]] bool is_open(const AclQuery& query, std::int16_t api_key, std::string_view listener);

  // Counts the decision, and logs a denial.
  [[nodiscard]] bool authorize(const AclQuery& query, std::int16_t api_key);
  // The same decision without a trace: for listings, and for the first of two alternative permissions.
  [[nodiscard]] bool permits(const AclQuery& query) const { return decide(query).allowed; }
  // Whether the operation is permitted on at least one resource of the type (KIP-679).
  [[nodiscard]] bool permits_some_resource(const AclQuery& query) const;

  // Whether `remember_grant` was called for `use` since the ACLs last changed. If so, the decision is counted.
  [[nodiscard]] bool recalls_grant(const TopicUse& use) {
    if (!grants_.contains(use, version_)) return false;
    allowed_.add();
    return true;
  }
  void remember_grant(const TopicUse& use) { grants_.add(use, version_); }

 private:
  struct Outcome {
    bool allowed = false;
    const AclRecord* deny_rule = nullptr;
  };
  [[nodiscard]] bool is_super_user(const Principal& principal) const;
  [[nodiscard]] Outcome decide(const AclQuery& query) const;

  runtime::World& world_;
  AuthorizerSettings settings_;
  AclIndex index_;
  GrantCache grants_;
  AuditLog audit_;
  bool is_loaded_ = false;
  std::uint64_t version_ = 1;
  runtime::Counter& allowed_;
  runtime::Counter& denied_;
  runtime::Gauge& acls_;
};

}  // namespace squall::broker
