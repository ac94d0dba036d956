// The enumerations of access control lists, with their values on the wire and in metadata records. `unknown` stands for any
// value that Kafka does not define; `any` and `match` occur only in filters.
#pragma once

#include <cstdint>
#include <string_view>

namespace squall::protocol {

enum class AclResource : std::int8_t {
  unknown = 0,
  any = 1,
  topic = 2,
  group = 3,
  cluster = 4,
  transactional_id = 5,
  delegation_token = 6,
  user = 7,
};

enum class AclOperation : std::int8_t {
  unknown = 0,
  any = 1,
  all = 2,
  read = 3,
  write = 4,
  create = 5,
  remove = 6,  // Kafka's Delete
  alter = 7,
  describe = 8,
  cluster_action = 9,
  describe_configs = 10,
  alter_configs = 11,
  idempotent_write = 12,
  create_tokens = 13,
  describe_tokens = 14,
  two_phase_commit = 15,
};

enum class AclPattern : std::int8_t { unknown = 0, any = 1, match = 2, literal = 3, prefixed = 4 };

enum class AclPermission : std::int8_t { unknown = 0, any = 1, deny = 2, allow = 3 };

// The only resource of the type `cluster`.
inline constexpr std::string_view cluster_resource_name = "kafka-cluster";
// As a literal resource name or as a host, it matches all.
inline constexpr std::string_view acl_wildcard = "*";
inline constexpr std::string_view wildcard_principal = "User:*";

}  // namespace squall::protocol
