// The ACLs of a metadata image, indexed for decisions. Pure: it knows nothing of super users or of the default rule.
//
// A decision costs two hash lookups for the literal name and the wildcard, and one for each distinct length of the prefixes in
// use. It does not depend on the number of ACLs or principals.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/node/metadata_image.h"
#include "broker/node/principal.h"
#include "core/base/ip_address.h"
#include "core/protocol/acl.h"

namespace squall::broker {

using AclRecord = protocol::AccessControlEntryRecord;

// Whether `text`, such as "User:alice", names exactly this principal.
[[nodiscard]] inline bool is_principal(std::string_view text, const Principal& principal) {
  return text.size() == principal.type.size() + 1 + principal.name.size() && text.ends_with(principal.name) &&
         text.starts_with(principal.type) && text[principal.type.size()] == ':';
}

struct AclQuery {
  const Principal& principal;
  std::string_view host;
  protocol::AclOperation operation = protocol::AclOperation::unknown;
  protocol::AclResource resource = protocol::AclResource::unknown;
  std::string_view name;
};

// The records are valid until the next `follow`.
struct AclMatch {
  bool resource_has_acls = false;  // for any principal and operation
  const AclRecord* allow = nullptr;
  const AclRecord* deny = nullptr;
};

class AclIndex {
 public:
  // Returns whether the ACLs have changed. Costs O(1) if they have not, and otherwise a lookup for each.
  bool follow(const MetadataImage& image);

  [[nodiscard]] std::size_t size() const { return acls_.size(); }
  [[nodiscard]] AclMatch match(const AclQuery& query) const;
  // Whether an ACL allows the operation on a pattern that no deny rule covers; `query.name` is not used. Scans all ACLs.
  [[nodiscard]] bool allows_some_resource(const AclQuery& query) const;

 private:
  struct NameHash {
    using is_transparent = void;
    std::size_t operator()(std::string_view name) const {
      return std::hash<std::string_view>{}(name);  // allowed: to look up, never to walk
    }
  };
  template <class Value>
  using ByName = std::unordered_map<std::string, Value, NameHash, std::equal_to<>>;

  struct Rule {
    const AclRecord* acl = nullptr;
    std::optional<IpNetwork> network;  // of its host, unless that is the wildcard or a name
  };
  // The rules of one resource pattern, by the principal's name without its type. Invariant: no entry is empty.
  using PatternRules = ByName<std::vector<Rule>>;
  struct ResourceIndex {
    ByName<PatternRules> literal;
    ByName<PatternRules> prefixed;
    std::map<std::size_t, std::size_t> prefix_lengths;  // the number of keys of `prefixed` with each length
  };
  class Matcher;

  // Null for a record of a type that this version does not know: no request can match it.
  [[nodiscard]] ResourceIndex* index_for(const AclRecord& acl);
  void add(const AclRecord& acl);
  void remove(const AclRecord& acl);

  decltype(MetadataImage::access_control) acls_;  // owns the records that the rules point to
  std::array<ResourceIndex, static_cast<std::size_t>(protocol::AclResource::user) + 1> by_resource_;
};

}  // namespace squall::broker
