// Sends a request of each API as a user with known ACLs, and compares the denials with the permissions that Kafka documents.
#pragma once

#include <array>
#include <functional>
#include <string>
#include <vector>

#include "core/base/random.h"
#include "core/client/admin.h"
#include "sim/verdict/check.h"

namespace squall::scenarios::conformance {

// The user's resources. Each ACL but the cluster's has one of these names as its prefix.
struct Tenant {
  std::string user{};
  std::array<std::string, 2> topics{};
  std::array<Uuid, 2> topic_ids{};
  std::string name{};  // of its group and its transactional ids
  std::int16_t replication = 1;
  bool uses_coordinators = false;
  bool allows_everyone = false;  // allow.everyone.if.no.acl.found
  bool auto_creates = false;     // auto.create.topics.enable
  std::vector<client::Acl> acls{};
};

// Each operation is granted on each resource with a chance of `percent`.
[[nodiscard]] std::vector<client::Acl> sample_grants(const Tenant& tenant, std::uint64_t percent, Random& random);

struct PermissionRound {
  const Tenant& tenant;
  client::Connection& connection;
  const Check& check;
  Random& random;
  std::function<bool()> goes_on;
  ByteView batch;  // to produce
};

// May wait. Every server must know the tenant's ACLs.
void test_broker_permissions(const PermissionRound& round);
void test_controller_permissions(const PermissionRound& round);

}  // namespace squall::scenarios::conformance
