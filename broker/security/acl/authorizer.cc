#include "broker/security/acl/authorizer.h"

#include <algorithm>
#include <utility>

#include "core/runtime/events.h"

namespace squall::broker {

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
  if (!is_loaded_) return {};
  const AclMatch match = index_.match(query);
  if (match.deny != nullptr) return {.deny_rule = match.deny};
  return {.allowed = match.allow != nullptr || (!match.resource_has_acls && settings_.allow_if_no_acl)};
}

bool Authorizer::authorize(const AclQuery& query, std::int16_t api_key) {
  const Outcome outcome = decide(query);
  (outcome.allowed ? allowed_ : denied_).add();
  if (!outcome.allowed) audit_.denied(query, api_key, outcome.deny_rule, "no ACL allows it");
  return outcome.allowed;
}

bool Authorizer::permits_some_resource(const AclQuery& query) const {
  // No ACL has an empty name, so only super users, wildcards and the default rule decide on that one.
  AclQuery unnamed = query;
  unnamed.name = {};
  return permits(unnamed) || (is_loaded_ && index_.allows_some_resource(query));
}

}  // namespace squall::broker
