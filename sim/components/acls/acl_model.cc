#include "sim/components/acls/acl_model.h"

#include <algorithm>

namespace squall::components::acls_search {
namespace {

// A table for the hosts of the operations, so that the model needs no address parser. Unlike Kafka, Squall matches both
// spellings of ::1 (docs/reference/acls.md).
constexpr std::pair<std::string_view, std::string_view> host_contains[] = {
    {"10.0.0.0/29", "10.0.0.1"}, {"10.0.0.8/29", "10.0.0.11"}, {"10.0.0.1/32", "10.0.0.1"}, {"0.0.0.0/0", "10.0.0.1"},
    {"0.0.0.0/0", "10.0.0.11"},  {"0.0.0.0/0", "10.1.0.1"},    {"0:0:0:0:0:0:0:1", "::1"},  {"fd00::/64", "fd00::1"}};

bool applies_to(const Acl& acl, const Client& client) {
  if (acl.principal != client.principal && acl.principal != "User:*") return false;
  return acl.host == "*" || acl.host == client.host || std::ranges::count(host_contains, std::pair{acl.host, client.host}) > 0;
}

bool is_wildcard(const Acl& acl) { return acl.pattern == AclPattern::literal && acl.name == "*"; }

bool covers(const Acl& acl, std::string_view name) {
  return acl.pattern == AclPattern::prefixed ? name.starts_with(acl.name) : is_wildcard(acl) || acl.name == name;
}

OperationSet named_operations(const Acl& acl) {
  return acl.operation == AclOperation::all ? every_operation : set_of(acl.operation);
}

bool selects(std::string_view filter, std::string_view value) { return filter == any_text || filter == value; }

template <class Enumeration>
bool selects(Enumeration filter, Enumeration value) {
  return filter == Enumeration::any || filter == value;
}

}  // namespace

OperationSet reported_operations(AclResource resource) {
  using Op = AclOperation;
  constexpr OperationSet common = set_of(Op::describe, Op::describe_configs, Op::alter_configs);
  switch (resource) {
    case AclResource::topic: return common | set_of(Op::read, Op::write, Op::create, Op::remove, Op::alter);
    case AclResource::group: return common | set_of(Op::read, Op::remove);
    case AclResource::cluster: return common | set_of(Op::create, Op::alter, Op::cluster_action, Op::idempotent_write);
    default: return 0;
  }
}

ErrorCode filter_error(const Acl& filter) {
  const bool has_unknown = filter.resource == AclResource::unknown || filter.pattern == AclPattern::unknown ||
                           filter.operation == AclOperation::unknown || filter.permission == AclPermission::unknown;
  return has_unknown ? ErrorCode::invalid_request : ErrorCode::none;
}

ErrorCode creation_error(const Acl& acl, bool supports_networks) {
  const bool is_specific = acl.resource > AclResource::any && acl.pattern > AclPattern::match &&
                           acl.operation > AclOperation::any && acl.permission > AclPermission::any;
  const bool has_name = acl.resource == AclResource::cluster ? acl.name == "kafka-cluster" : !acl.name.empty();
  if (!is_specific || !has_name || !acl.principal.contains(':') || acl.host.empty()) return ErrorCode::invalid_request;
  if (acl.host.contains('/') && !supports_networks) return ErrorCode::unsupported_version;
  return acl.host.ends_with("/33") ? ErrorCode::invalid_request : ErrorCode::none;
}

std::vector<Acl> matching(const std::set<Acl>& acls, const Acl& filter) {
  std::vector<Acl> found;
  for (const Acl& acl : acls) {
    const bool has_pattern = filter.pattern == AclPattern::match
                                 ? filter.name == any_text || covers(acl, filter.name)
                                 : selects(filter.pattern, acl.pattern) && selects(filter.name, acl.name);
    if (has_pattern && selects(filter.resource, acl.resource) && selects(filter.principal, acl.principal) &&
        selects(filter.host, acl.host) && selects(filter.operation, acl.operation) &&
        selects(filter.permission, acl.permission)) {
      found.push_back(acl);
    }
  }
  return found;
}

OperationSet AuthorizerModel::permitted(const Client& client, AclResource resource, std::string_view name) const {
  using Op = AclOperation;
  if (super_users.contains(client.principal)) return every_operation;
  if (!is_loaded) return 0;
  bool has_acls = false;
  OperationSet allowed = 0;
  OperationSet denied = 0;
  for (const Acl& acl : acls) {
    if (acl.resource != resource || !covers(acl, name)) continue;
    has_acls = true;
    if (applies_to(acl, client)) (acl.permission == AclPermission::allow ? allowed : denied) |= named_operations(acl);
  }
  if (!has_acls && allow_if_no_acl) return every_operation;
  if ((allowed & set_of(Op::read, Op::write, Op::remove, Op::alter)) != 0) allowed |= set_of(Op::describe);
  if ((allowed & set_of(Op::alter_configs)) != 0) allowed |= set_of(Op::describe_configs);
  return allowed & ~denied;
}

bool AuthorizerModel::permits_some(const Client& client, AclResource resource, AclOperation operation) const {
  if ((permitted(client, resource, "unused-name") & set_of(operation)) != 0) return true;
  std::vector<Acl> grants;
  std::vector<Acl> denials;
  for (const Acl& acl : acls) {
    if (acl.resource != resource || !applies_to(acl, client) || (named_operations(acl) & set_of(operation)) == 0) continue;
    (acl.permission == AclPermission::allow ? grants : denials).push_back(acl);
  }
  return is_loaded && std::ranges::any_of(grants, [&](const Acl& grant) {
           return std::ranges::none_of(denials, [&](const Acl& denial) {
             if (is_wildcard(denial) || is_wildcard(grant)) return is_wildcard(denial);
             return covers(denial, grant.name) &&
                    (denial.pattern == AclPattern::prefixed || grant.pattern == AclPattern::literal);
           });
         });
}

}  // namespace squall::components::acls_search
