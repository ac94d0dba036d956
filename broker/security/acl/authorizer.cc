#include "broker/security/acl/authorizer.h"

#include <algorithm>
#include <utility>

#include "core/runtime/events.h"
#include "raft/metadata/staged_copy.h"

namespace squall::broker {
namespace {

// A staged copy has the records of its mirror under a name that the mirror's ACLs do not cover, so it also needs ClusterAction.
// The default rule grants that only for Describe, which a follower needs for ListOffsets.
bool is_reserved_for_brokers(const AclQuery& query, const AclIndex& index, bool allow_if_no_acl) {
  if (query.resource != protocol::AclResource::topic || !raft::is_staged_copy_name(query.name)) return false;
  const AclMatch match = index.match({.principal = query.principal,
                                      .host = query.host,
                                      .operation = protocol::AclOperation::cluster_action,
                                      .resource = protocol::AclResource::cluster,
                                      .name = protocol::cluster_resource_name});
  if (!match.resource_has_acls) return !allow_if_no_acl || query.operation != protocol::AclOperation::describe;
  return match.allow == nullptr || match.deny != nullptr;
}

}  // namespace

Authorizer::Authorizer(runtime::World& world, AuthorizerSettings settings)
    : world_{world},
      settings_{std::move(settings)},
      audit_{world},
      allowed_{world.metrics().counter("squall_acl_allowed_total")},
      denied_{world.metrics().counter("squall_acl_denied_total")},
      acls_{world.metrics().gauge("squall_acls")} {}

void Authorizer::follow(const MetadataImage& image) {
  if (!index_.follow(image)) return;
  ++version_;
  acls_.set(static_cast<std::int64_t>(index_.size()));
}

void Authorizer::set_loaded() {
  if (std::exchange(is_loaded_, true)) return;
  ++version_;
  world_.emit(runtime::EventName::acls_loaded, {{"acls", static_cast<std::int64_t>(index_.size())}});
}

bool Authorizer::is_super_user(const Principal& principal) const {
  return std::ranges::any_of(settings_.super_users, [&](std::string_view user) { return is_principal(user, principal); });
}

bool Authorizer::is_open(const AclQuery& query, std::int16_t api_key, std::string_view listener) {
  if (is_loaded_) return true;
  const bool is_early = std::ranges::count(settings_.early_listeners, listener) > 0;
  if (is_early && is_super_user(query.principal)) return true;
  audit_.denied(query, api_key, nullptr,
                is_early ? "the ACLs are not loaded yet, and the principal is not in super.users"
                         : "the ACLs are not loaded yet, and the listener is not in early.start.listeners");
  return false;
}

Authorizer::Outcome Authorizer::decide(const AclQuery& query) const {
  if (is_super_user(query.principal)) return {.allowed = true};
  if (!is_loaded_ || is_reserved_for_brokers(query, index_, settings_.allow_if_no_acl)) return {};
  const AclMatch match = index_.match(query);
  if (match.deny != nullptr) return {.deny_rule = match.deny};
  return {.allowed = match.allow != nullptr || (!match.resource_has_acls && settings_.allow_if_no_acl)};
}

bool Authorizer::authorize(const AclQuery& query, std::int16_t api_key) {
  const Outcome outcome = decide(query);
  (outcome.allowed ? allowed_ : denied_).add();
  if (outcome.allowed) return true;
  const bool is_reserved = is_reserved_for_brokers(query, index_, settings_.allow_if_no_acl);
  audit_.denied(query, api_key, outcome.deny_rule,
                is_reserved ? "the temporary copy of a mirror also needs ClusterAction on the cluster" : "no ACL allows it");
  return false;
}

bool Authorizer::permits_some_resource(const AclQuery& query) const {
  // No ACL has an empty name, so only super users, wildcards and the default rule decide on that one.
  AclQuery unnamed = query;
  unnamed.name = {};
  return permits(unnamed) || (is_loaded_ && index_.allows_some_resource(query));
}

}  // namespace squall::broker
