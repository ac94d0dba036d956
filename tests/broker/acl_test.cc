// The ACL index against a plain scan, and the admin client's ACL calls. tests/security compares each API with Kafka.
#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <type_traits>
#include <vector>

#include "broker/config/authorizer_settings.h"
#include "broker/security/acl/acl_index.h"
#include "broker/security/acl/authorizer.h"
#include "core/base/random.h"
#include "core/client/admin.h"
#include "raft/metadata/staged_copy.h"
#include "tests/broker/fixture.h"

namespace squall::broker {
namespace acl_test {
namespace {

using protocol::AclPattern;
using protocol::AclPermission;
using protocol::ErrorCode;

static_assert(!std::is_default_constructible_v<ApiHandler>, "an API must declare its Access");

template <class Values>
auto one_of(Random& random, const Values& values) {
  return values.at(random.below(values.size()));
}

constexpr std::array names{"a", "ab", "abc", "b", "*"};
constexpr std::array operations{AclOperation::read, AclOperation::write, AclOperation::describe};

AclRecord random_acl(Random& random) {
  AclRecord acl;
  acl.id = Uuid::random(random);
  acl.resource_type = std::to_underlying(one_of(random, std::array{AclResource::topic, AclResource::group}));
  acl.resource_name = one_of(random, names);
  acl.pattern_type = std::to_underlying(one_of(random, std::array{AclPattern::literal, AclPattern::prefixed}));
  acl.principal = one_of(random, std::array{"User:ann", "User:bo", "User:*", "Team:ann", "Team:*"});
  acl.host = one_of(random, std::array{"*", "10.0.0.1", "10.0.0.0/31"});
  acl.operation = std::to_underlying(random.below(4) == 0 ? AclOperation::all : one_of(random, operations));
  acl.permission_type = std::to_underlying(one_of(random, std::array{AclPermission::allow, AclPermission::deny}));
  return acl;
}

AclMatch scan(const MetadataImage& image, const AclQuery& query) {
  AclMatch match;
  for (const auto& [id, acl] : image.access_control) {
    const bool covers = AclPattern{acl->pattern_type} == AclPattern::prefixed
                            ? query.name.starts_with(acl->resource_name)
                            : acl->resource_name == query.name || acl->resource_name == "*";
    if (AclResource{acl->resource_type} != query.resource || !covers) continue;
    match.resource_has_acls = true;
    const bool allows = AclPermission{acl->permission_type} == AclPermission::allow;
    const AclOperation operation{acl->operation};
    if (acl->principal != "User:*" && acl->principal != query.principal.to_string()) continue;
    if (acl->host != "*" && query.host != "10.0.0.1") continue;
    if (operation == AclOperation::all || operation == query.operation ||
        (allows && query.operation == AclOperation::describe)) {
      (allows ? match.allow : match.deny) = acl.get();
    }
  }
  return match;
}

TEST(AclIndex, AgreesWithAScanWhileAclsAreAddedRemovedAndReloaded) {
  const char* const text = std::getenv("SQUALL_TEST_SEED");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t seed = text == nullptr ? 1 : std::stoull(text);
  Random random{seed};
  MetadataImage image;
  AclIndex index;
  for (int step = 0; step < 3000; ++step) {
    auto& acls = image.access_control;
    const AclRecord acl = random.below(10) > 0 || acls.empty() ? random_acl(random) : *acls.begin()->second;
    if (random.below(24) < acls.size())
      acls.erase(Uuid{std::next(acls.begin(), static_cast<std::ptrdiff_t>(random.below(acls.size())))->first});
    acls.set(acl.id, std::make_shared<const AclRecord>(acl));
    ASSERT_TRUE(index.follow(image));
    ASSERT_FALSE(index.follow(image));
    const Principal principal{.name = one_of(random, std::array{"ann", "bo", "cy"})};
    const AclQuery query{principal, one_of(random, std::array{"10.0.0.1", "10.0.0.2"}), one_of(random, operations),
                         AclResource::topic, one_of(random, names)};
    const auto outcome = [](const AclMatch& match) {
      return std::array{match.resource_has_acls, match.allow != nullptr, match.deny != nullptr};
    };
    ASSERT_EQ(outcome(index.match(query)), outcome(scan(image, query))) << "step " << step << ", seed " << seed;
  }
}

TEST(IpNetwork, ContainsTheAddressesWithItsPrefix) {
  const auto contains = [](std::string_view network, std::string_view address) {
    const auto outer = IpNetwork::parse(network);
    const auto inner = IpNetwork::parse(address);
    return outer && inner && outer->contains(*inner);
  };
  EXPECT_TRUE(contains("10.0.0.0/9", "10.127.255.255"));
  EXPECT_FALSE(contains("10.0.0.0/9", "10.128.0.0"));
  EXPECT_TRUE(contains("0.0.0.0/0", "::ffff:192.0.2.1"));
  EXPECT_FALSE(contains("0.0.0.0/0", "::1"));
  EXPECT_TRUE(contains("0:0:0:0:0:0:0:1", "::1"));
  EXPECT_TRUE(contains("2001:db8::/127", "2001:db8::1"));
  for (const char* text : {"10.0.0.0/", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/8/8", "/8", "::/129"}) {
    EXPECT_FALSE(IpNetwork::parse(text)) << text;
  }
}

struct AclAdminTest : BrokerTest {
  void administer(const std::string& super_users, const std::function<void(client::Admin&, Instant)>& body) {
    start({{"authorizer.class.name", std::string{standard_authorizer}}, {"super.users", super_users}});
    talk([&](Caller& caller) {
      client::ClusterOptions options;
      options.bootstrap = {{.host = "broker", .port = 9092}};
      client::Admin admin{caller.world(), options};
      body(admin, caller.world().now() + 30s);
    });
  }
};

TEST_F(AclAdminTest, CreatesDescribesAndDeletes) {
  administer("User:ANONYMOUS", [](client::Admin& admin, Instant deadline) {
    const std::vector<client::Acl> acls{{.name = "orders", .principal = "User:ann"},
                                        {.name = "pay", .pattern = AclPattern::prefixed, .principal = "User:bo"},
                                        {.name = "orders", .principal = "bo"}};
    const auto created = admin.create_acls(acls, deadline);
    ASSERT_TRUE(created);
    EXPECT_TRUE(created->at(0).done() && created->at(1).done());
    EXPECT_EQ(created->at(2).code, ErrorCode::invalid_request);
    EXPECT_EQ(admin.describe_acls({.name = "payroll", .pattern = AclPattern::match}, deadline).value(), std::vector{acls[1]});
    EXPECT_EQ(admin.delete_acls(client::AclFilter::exactly(acls[1]), deadline).value(), std::vector{acls[1]});
    EXPECT_EQ(admin.describe_acls({}, deadline).value(), std::vector{acls[0]});
    EXPECT_EQ(admin.delete_acls({.resource = AclResource::unknown}, deadline).error().code, ErrorCode::invalid_request);
  });
}

TEST_F(AclAdminTest, StagedCopyOfAMirrorIsReservedForBrokers) {
  lone_cluster.talk([](runtime::World& world) {
    Authorizer authorizer{world, {.enabled = true, .super_users = {"User:root"}, .allow_if_no_acl = true}};
    authorizer.set_loaded();
    MetadataImage image;
    const auto grant = [&](const char* principal, AclResource resource) {
      AclRecord acl;
      acl.id = Uuid{1, image.access_control.size()};
      acl.resource_type = std::to_underlying(resource);
      acl.resource_name = resource == AclResource::cluster ? "kafka-cluster" : "*";
      acl.pattern_type = std::to_underlying(AclPattern::literal);
      acl.principal = principal;
      acl.host = "*";
      acl.operation = std::to_underlying(AclOperation::all);
      acl.permission_type = std::to_underlying(AclPermission::allow);
      image.access_control.set(acl.id, std::make_shared<const AclRecord>(acl));
      authorizer.follow(image);
    };
    const auto permits = [&](const char* user, AclOperation operation, std::string_view topic) {
      return authorizer.permits({.principal = Principal{.name = user},
                                 .host = "10.0.0.1",
                                 .operation = operation,
                                 .resource = AclResource::topic,
                                 .name = topic});
    };
    const std::string copy = raft::staged_copy_name(Uuid{7, 7});
    EXPECT_FALSE(permits("ann", AclOperation::read, copy));
    EXPECT_TRUE(permits("broker", AclOperation::describe, copy));
    grant("User:*", AclResource::topic);
    EXPECT_FALSE(permits("ann", AclOperation::read, copy));
    grant("User:broker", AclResource::cluster);
    for (const AclOperation operation : operations) {
      EXPECT_FALSE(permits("ann", operation, copy));
      EXPECT_TRUE(permits("ann", operation, "__mirror_copy_notes"));
      EXPECT_TRUE(permits("broker", operation, copy) && permits("root", operation, copy));
    }
  });
}

TEST(StagedCopy, IsListedOnlyIfItOutlastsAFailover) {
  MetadataImage image;
  const auto configure = [&](const std::string& topic, const ConfigValues& values) {
    image.configs.set({ConfigResource::topic, topic}, std::make_shared<const ConfigValues>(values));
  };
  const std::string copy = raft::staged_copy_name(Uuid{7, 7});
  configure(copy, {{std::string{raft::copy_of_key}, "orders"}});
  for (const auto state : {protocol::MirrorState::active, protocol::MirrorState::failed_over}) {
    configure("orders", {{std::string{protocol::mirror_link_key}, "dr"},
                         {std::string{protocol::mirror_state_key}, std::string{name_of(state)}}});
    EXPECT_EQ(raft::is_unlisted_copy(image, copy), state == protocol::MirrorState::active);
    EXPECT_FALSE(raft::is_unlisted_copy(image, "orders"));
  }
}

TEST_F(AclAdminTest, ReportsADenial) {
  administer("User:admin", [](client::Admin& admin, Instant deadline) {
    const std::vector<client::Acl> acls{{.name = "*", .principal = "User:ANONYMOUS"}};
    EXPECT_EQ(admin.create_acls(acls, deadline).value().at(0).code, ErrorCode::cluster_authorization_failed);
    EXPECT_EQ(admin.describe_acls({}, deadline).error().code, ErrorCode::cluster_authorization_failed);
    EXPECT_EQ(admin.delete_acls({}, deadline).error().code, ErrorCode::cluster_authorization_failed);
  });
}

TEST_F(AclAdminTest, ChangesAtMostTenThousandAclsAtOnce) {
  administer("User:ANONYMOUS", [](client::Admin& admin, Instant deadline) {
    std::vector<client::Acl> acls;
    for (int i = 0; i <= 10'000; ++i) acls.push_back({.name = std::to_string(i), .principal = "User:ann"});
    EXPECT_EQ(admin.create_acls(acls, deadline).value().back().code, ErrorCode::policy_violation);
    EXPECT_TRUE(admin.create_acls(std::span{acls}.first(10'000), deadline).value().back().done());
    EXPECT_TRUE(admin.create_acls(std::span{acls}.last(1), deadline).value().back().done());
    EXPECT_EQ(admin.delete_acls({}, deadline).error().code, ErrorCode::invalid_request);
    EXPECT_EQ(admin.describe_acls({}, deadline).value().size(), acls.size());
  });
}

}  // namespace
}  // namespace acl_test
}  // namespace squall::broker
