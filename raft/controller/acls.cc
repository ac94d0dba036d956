#include "raft/controller/acls.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "core/base/ip_address.h"
#include "core/base/quote.h"
#include "core/protocol/acl.h"
#include "raft/metadata/record_version.h"

namespace squall::raft {
namespace acl_decisions {
namespace {

using protocol::AclOperation;
using protocol::AclPattern;
using protocol::AclPermission;
using protocol::AclResource;
using protocol::ErrorCode;
using Acl = protocol::AccessControlEntryRecord;

// Everything but the id. It refers to `acl`.
auto content_of(const Acl& acl) {
  return std::tie(acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host, acl.operation,
                  acl.permission_type);
}

struct ByContent {
  bool operator()(const Acl& left, const Acl& right) const { return content_of(left) < content_of(right); }
};

template <class Enum>
bool is_between(std::int8_t value, Enum first, Enum last) {
  return value >= std::to_underlying(first) && value <= std::to_underlying(last);
}

Refusal invalid(std::string message) { return {ErrorCode::invalid_request, std::move(message)}; }

Verdict check_host(std::string_view host, MetadataVersion version) {
  if (host.empty()) return invalid("The host must not be empty. Use * for all hosts.");
  if (!host.contains('/')) return std::nullopt;
  if (!version.has_cidr_acls()) {
    return Refusal{ErrorCode::unsupported_version, "A host in CIDR notation needs metadata.version 4.4-IV1 or later."};
  }
  if (IpNetwork::parse(host)) return std::nullopt;
  return invalid(fmt::format("The host '{}' is not valid CIDR notation, such as 10.0.0.0/8.", quote(host)));
}

Verdict check_acl(const Acl& acl, MetadataVersion version) {
  if (!is_between(acl.resource_type, AclResource::topic, AclResource::user)) {
    return invalid(fmt::format("Invalid resource type {}.", acl.resource_type));
  }
  if (!is_between(acl.pattern_type, AclPattern::literal, AclPattern::prefixed)) {
    return invalid(fmt::format("Invalid pattern type {}. Use LITERAL or PREFIXED.", acl.pattern_type));
  }
  if (!is_between(acl.operation, AclOperation::all, AclOperation::two_phase_commit)) {
    return invalid(fmt::format("Invalid operation {}.", acl.operation));
  }
  if (!is_between(acl.permission_type, AclPermission::deny, AclPermission::allow)) {
    return invalid(fmt::format("Invalid permission type {}. Use ALLOW or DENY.", acl.permission_type));
  }
  if (AclResource{acl.resource_type} == AclResource::cluster && acl.resource_name != protocol::cluster_resource_name) {
    return invalid("The only valid name of the cluster resource is kafka-cluster.");
  }
  if (acl.resource_name.empty()) return invalid("The resource name must not be empty. Use * for all resources.");
  if (!acl.principal.contains(':')) {
    return invalid(fmt::format("The principal '{}' needs a type, as in User:alice.", quote(acl.principal)));
  }
  return check_host(acl.host, version);
}

Acl acl_of(const protocol::CreateAclsRequest::AclCreation& creation) {
  Acl acl;
  acl.resource_type = creation.resource_type;
  acl.resource_name = creation.resource_name;
  acl.pattern_type = creation.resource_pattern_type;
  acl.principal = creation.principal;
  acl.host = creation.host;
  acl.operation = creation.operation;
  acl.permission_type = creation.permission_type;
  return acl;
}

// A filter is a DescribeAcls request, or one entry of a DeleteAcls request.
template <class Filter>
Verdict check_filter(const Filter& filter) {
  const bool known = is_between(filter.resource_type_filter, AclResource::any, AclResource::user) &&
                     is_between(filter.pattern_type_filter, AclPattern::any, AclPattern::prefixed) &&
                     is_between(filter.operation, AclOperation::any, AclOperation::two_phase_commit) &&
                     is_between(filter.permission_type, AclPermission::any, AclPermission::allow);
  if (known) return std::nullopt;
  return invalid("The filter has an unknown resource type, pattern type, operation or permission type.");
}

bool matches_pattern(AclPattern wanted, const std::optional<std::string>& name, const Acl& acl) {
  const AclPattern pattern{acl.pattern_type};
  if (wanted != AclPattern::match) {
    return (wanted == AclPattern::any || wanted == pattern) && (!name || *name == acl.resource_name);
  }
  if (!name) return true;
  if (pattern == AclPattern::prefixed) return name->starts_with(acl.resource_name);
  return *name == acl.resource_name || acl.resource_name == protocol::acl_wildcard;
}

template <class Filter>
bool matches(const Filter& filter, const Acl& acl) {
  return (AclResource{filter.resource_type_filter} == AclResource::any || filter.resource_type_filter == acl.resource_type) &&
         (AclOperation{filter.operation} == AclOperation::any || filter.operation == acl.operation) &&
         (AclPermission{filter.permission_type} == AclPermission::any || filter.permission_type == acl.permission_type) &&
         (!filter.principal_filter || *filter.principal_filter == acl.principal) &&
         (!filter.host_filter || *filter.host_filter == acl.host) &&
         matches_pattern(AclPattern{filter.pattern_type_filter}, filter.resource_name_filter, acl);
}

template <class Filter>
std::vector<const Acl*> find_acls(const MetadataImage& image, const Filter& filter) {
  std::vector<const Acl*> found;
  for (const auto& [id, acl] : image.access_control) {
    if (matches(filter, *acl)) found.push_back(acl.get());
  }
  std::ranges::sort(found, [](const Acl* left, const Acl* right) { return ByContent{}(*left, *right); });
  return found;
}

void list_deleted(const Acl& acl, protocol::DeleteAclsResponse::DeleteAclsFilterResult& result) {
  auto& listed = result.matching_acls.emplace_back();
  listed.error_message = std::nullopt;
  listed.resource_type = acl.resource_type;
  listed.resource_name = acl.resource_name;
  listed.pattern_type = acl.pattern_type;
  listed.principal = acl.principal;
  listed.host = acl.host;
  listed.operation = acl.operation;
  listed.permission_type = acl.permission_type;
}

}  // namespace
}  // namespace acl_decisions

Decision<protocol::CreateAclsResponse> decide_create_acls(const DecisionContext& context,
                                                          const protocol::CreateAclsRequest& request) {
  Decision<protocol::CreateAclsResponse> decision;
  const MetadataVersion version = MetadataVersion::of(context.image);
  std::set<acl_decisions::Acl, acl_decisions::ByContent> missing;
  for (const auto& creation : request.creations) {
    acl_decisions::Acl acl = acl_decisions::acl_of(creation);
    const Verdict refusal = acl_decisions::check_acl(acl, version);
    note(decision.response.results.emplace_back(), refusal);
    if (!refusal) missing.insert(std::move(acl));
  }
  for (const auto& [id, acl] : context.image.access_control) missing.erase(*acl);
  if (missing.size() > records_per_operation_max) {
    const Refusal too_many{protocol::ErrorCode::policy_violation,
                           fmt::format("A request may create at most {} ACLs.", records_per_operation_max)};
    for (auto& result : decision.response.results) note(result, too_many);
    return decision;
  }
  for (acl_decisions::Acl acl : missing) {
    acl.id = Uuid::random(context.random);
    while (context.image.access_control.contains(acl.id)) acl.id = Uuid::random(context.random);
    decision.records.emplace_back(std::move(acl));
  }
  return decision;
}

Decision<protocol::DeleteAclsResponse> decide_delete_acls(const MetadataImage& image,
                                                          const protocol::DeleteAclsRequest& request) {
  // An ACL is listed once for each filter that matches it, so the number of deletions does not bound the response.
  constexpr std::size_t listed_max = 10 * records_per_operation_max;
  Decision<protocol::DeleteAclsResponse> decision;
  auto& results = decision.response.filter_results;
  std::set<Uuid> deleted;
  std::size_t listed = 0;
  for (const auto& filter : request.filters) {
    auto& result = results.emplace_back();
    note(result, acl_decisions::check_filter(filter));
    if (result.error_code != 0) continue;
    for (const acl_decisions::Acl* acl : acl_decisions::find_acls(image, filter)) {
      deleted.insert(acl->id);
      acl_decisions::list_deleted(*acl, result);
    }
    listed += result.matching_acls.size();
    if (deleted.size() <= records_per_operation_max && listed <= listed_max) continue;
    const Refusal too_many = acl_decisions::invalid(
        fmt::format("A request may delete at most {} ACLs. Use narrower filters.", records_per_operation_max));
    results.assign(request.filters.size(), {});
    for (auto& refused : results) note(refused, too_many);
    return decision;
  }
  for (const Uuid id : deleted) {
    protocol::RemoveAccessControlEntryRecord record;
    record.id = id;
    decision.records.emplace_back(record);
  }
  return decision;
}

protocol::DescribeAclsResponse describe_acls(const MetadataImage& image, const protocol::DescribeAclsRequest& request) {
  protocol::DescribeAclsResponse response;
  note(response, acl_decisions::check_filter(request));
  if (response.error_code != 0) return response;
  auto& resources = response.resources;
  for (const acl_decisions::Acl* acl : acl_decisions::find_acls(image, request)) {
    const bool is_listed = !resources.empty() && resources.back().resource_type == acl->resource_type &&
                           resources.back().resource_name == acl->resource_name &&
                           resources.back().pattern_type == acl->pattern_type;
    if (!is_listed) {
      auto& resource = resources.emplace_back();
      resource.resource_type = acl->resource_type;
      resource.resource_name = acl->resource_name;
      resource.pattern_type = acl->pattern_type;
    }
    auto& entry = resources.back().acls.emplace_back();
    entry.principal = acl->principal;
    entry.host = acl->host;
    entry.operation = acl->operation;
    entry.permission_type = acl->permission_type;
  }
  return response;
}

}  // namespace squall::raft
