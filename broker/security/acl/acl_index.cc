#include "broker/security/acl/acl_index.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/assert.h"

namespace squall::broker {
namespace acl_matching {
namespace {

using protocol::AclOperation;
using protocol::AclPattern;

bool is_deny(const AclRecord& acl) { return protocol::AclPermission{acl.permission_type} != protocol::AclPermission::allow; }
bool is_prefixed(const AclRecord& acl) { return AclPattern{acl.pattern_type} == AclPattern::prefixed; }

std::string_view name_of_principal(std::string_view principal) { return principal.substr(principal.find(':') + 1); }

bool names_principal(const AclRecord& acl, const Principal& principal) {
  return is_principal(acl.principal, principal) || acl.principal == protocol::wildcard_principal;
}

bool names_operation(const AclRecord& acl, AclOperation wanted) {
  return AclOperation{acl.operation} == wanted || AclOperation{acl.operation} == AclOperation::all;
}

// Only a grant implies other operations: denying Read does not deny Describe.
bool implies(AclOperation granted, AclOperation wanted) {
  if (wanted == AclOperation::describe_configs) return granted == AclOperation::alter_configs;
  return wanted == AclOperation::describe && (granted == AclOperation::read || granted == AclOperation::write ||
                                              granted == AclOperation::remove || granted == AclOperation::alter);
}

}  // namespace
}  // namespace acl_matching

// Collects the rules that apply to one query.
class AclIndex::Matcher {
 public:
  explicit Matcher(const AclQuery& query) : query_{query} {}

  [[nodiscard]] const AclMatch& result() const { return result_; }

  void visit(const ByName<PatternRules>& patterns, std::string_view name) {
    const auto pattern = patterns.find(name);
    if (pattern == patterns.end()) return;
    result_.resource_has_acls = true;
    for (const std::string_view principal : {std::string_view{query_.principal.name}, protocol::acl_wildcard}) {
      const auto rules = pattern->second.find(principal);
      if (rules == pattern->second.end()) continue;
      for (const Rule& rule : rules->second) apply(rule);
    }
  }

  [[nodiscard]] bool is_from(const Rule& rule) {
    if (rule.acl->host == protocol::acl_wildcard || rule.acl->host == query_.host) return true;
    if (!rule.network) return false;
    if (!std::exchange(is_host_parsed_, true)) host_ = IpNetwork::parse(query_.host);
    return host_ && rule.network->contains(*host_);
  }

 private:
  void apply(const Rule& rule) {
    const AclRecord& acl = *rule.acl;
    const bool denies = acl_matching::is_deny(acl);
    const bool covers = acl_matching::names_operation(acl, query_.operation) ||
                        (!denies && acl_matching::implies(protocol::AclOperation{acl.operation}, query_.operation));
    if (!covers || !acl_matching::names_principal(acl, query_.principal) || !is_from(rule)) return;
    (denies ? result_.deny : result_.allow) = &acl;
  }

  const AclQuery& query_;
  AclMatch result_;
  bool is_host_parsed_ = false;
  std::optional<IpNetwork> host_;
};

bool AclIndex::follow(const MetadataImage& image) {
  const auto& next = image.access_control;
  if (acls_.is_same_version(next)) return false;
  // Records are compared by address, because a loaded snapshot has new copies under the same ids.
  for (const auto& [id, acl] : acls_) {
    const auto* const kept = next.get(id);
    if (kept == nullptr || *kept != acl) remove(*acl);
  }
  for (const auto& [id, acl] : next) {
    const auto* const known = acls_.get(id);
    if (known == nullptr || *known != acl) add(*acl);
  }
  acls_ = next;
  return true;
}

AclIndex::ResourceIndex* AclIndex::index_for(const AclRecord& acl) {
  const bool is_literal = protocol::AclPattern{acl.pattern_type} == protocol::AclPattern::literal;
  if (!is_literal && !acl_matching::is_prefixed(acl)) return nullptr;
  const std::size_t type = static_cast<std::uint8_t>(acl.resource_type);
  return type < by_resource_.size() ? &by_resource_.at(type) : nullptr;
}

void AclIndex::add(const AclRecord& acl) {
  ResourceIndex* const index = index_for(acl);
  if (index == nullptr) return;
  const bool prefixed = acl_matching::is_prefixed(acl);
  const auto [pattern, is_new] = (prefixed ? index->prefixed : index->literal).try_emplace(acl.resource_name);
  if (prefixed && is_new) ++index->prefix_lengths[acl.resource_name.size()];
  SQUALL_ASSERT(!prefixed || index->prefix_lengths.contains(acl.resource_name.size()),
                "lookups try the length of every prefix");
  pattern->second[std::string{acl_matching::name_of_principal(acl.principal)}].push_back({&acl, IpNetwork::parse(acl.host)});
}

void AclIndex::remove(const AclRecord& acl) {
  ResourceIndex* const index = index_for(acl);
  if (index == nullptr) return;
  const bool prefixed = acl_matching::is_prefixed(acl);
  auto& patterns = prefixed ? index->prefixed : index->literal;
  const auto pattern = patterns.find(acl.resource_name);
  SQUALL_ASSERT(pattern != patterns.end(), "the pattern of every ACL is indexed");
  const auto rules = pattern->second.find(acl_matching::name_of_principal(acl.principal));
  SQUALL_ASSERT(rules != pattern->second.end(), "the principal of every ACL is indexed");
  SQUALL_ASSERT(std::ranges::count(rules->second, &acl, &Rule::acl) > 0, "every ACL has a rule in the index");
  std::erase_if(rules->second, [&](const Rule& rule) { return rule.acl == &acl; });
  if (rules->second.empty()) pattern->second.erase(rules);
  if (!pattern->second.empty()) return;
  patterns.erase(pattern);
  const std::size_t length = acl.resource_name.size();
  SQUALL_ASSERT(!prefixed || index->prefix_lengths.contains(length), "the length of every prefix is counted");
  if (prefixed && --index->prefix_lengths[length] == 0) index->prefix_lengths.erase(length);
}

AclMatch AclIndex::match(const AclQuery& query) const {
  const ResourceIndex& index = by_resource_.at(static_cast<std::size_t>(query.resource));
  Matcher matcher{query};
  matcher.visit(index.literal, query.name);
  matcher.visit(index.literal, protocol::acl_wildcard);
  for (const auto& [length, count] : index.prefix_lengths) {
    if (length > query.name.size()) break;
    matcher.visit(index.prefixed, query.name.substr(0, length));
  }
  return matcher.result();
}

bool AclIndex::allows_some_resource(const AclQuery& query) const {
  Matcher matcher{query};
  std::vector<const AclRecord*> grants;
  std::set<std::string_view> denied_names;
  std::set<std::string_view> denied_prefixes;
  for (const auto& [id, acl] : acls_) {
    if (protocol::AclResource{acl->resource_type} != query.resource || !acl_matching::names_operation(*acl, query.operation) ||
        !acl_matching::names_principal(*acl, query.principal) || !matcher.is_from({acl.get(), IpNetwork::parse(acl->host)})) {
      continue;
    }
    if (acl_matching::is_deny(*acl)) {
      (acl_matching::is_prefixed(*acl) ? denied_prefixes : denied_names).insert(acl->resource_name);
    } else {
      grants.push_back(acl.get());
    }
  }
  if (denied_names.contains(protocol::acl_wildcard)) return false;
  return std::ranges::any_of(grants, [&](const AclRecord* grant) {
    const std::string_view name = grant->resource_name;
    const bool is_literal = !acl_matching::is_prefixed(*grant);
    if (is_literal && name == protocol::acl_wildcard) return true;
    if (is_literal && denied_names.contains(name)) return false;
    return std::ranges::none_of(denied_prefixes, [&](std::string_view prefix) { return name.starts_with(prefix); });
  });
}

}  // namespace squall::broker
