// A leader cannot shrink its ISR until it has the new min.insync.replicas.
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/update_features.h"
#include "tests/raft/controller/fixture.h"

namespace squall::raft {
namespace {

struct MinIsrChange : testing::Test {
  MinIsrChange() {
    cluster.start_brokers(2);
    set_elr(true);
    cluster.create("t", {{0, 1}});
  }

  void raise_minimum(ConfigResource type, const std::string& name) {
    protocol::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.resource_type = static_cast<std::int8_t>(type);
    resource.resource_name = name;
    resource.configs.push_back({.name = "min.insync.replicas", .config_operation = 0, .value = "2"});
    ASSERT_EQ(cluster.submit(request).responses.at(0).error_code, 0);
  }

  void set_elr(bool is_enabled) {
    protocol::UpdateFeaturesRequest request;
    auto& update = request.feature_updates.emplace_back();
    update.feature = "eligible.leader.replicas.version";
    update.max_version_level = is_enabled ? 1 : 0;
    update.upgrade_type = is_enabled ? 1 : 2;
    ASSERT_EQ(cluster.submit(request).error_code, 0);
  }

  void expect_only_a_current_shrink_succeeds(const protocol::AlterPartitionRequest& stale) {
    EXPECT_EQ(cluster.submit(stale).topics.at(0).partitions.at(0).error_code,
              protocol::to_wire(protocol::ErrorCode::invalid_update_version));
    EXPECT_EQ(cluster.partition("t").leader_epoch, LeaderEpoch{0});
    EXPECT_EQ(cluster.change_isr("t", {0}).error_code, 0);
    EXPECT_TRUE(cluster.partition("t").eligible_leader_replicas().contains(NodeId{1}));
  }

  Cluster cluster;
};

TEST_F(MinIsrChange, TopicSettingRejectsAnEarlierShrink) {
  const auto stale = cluster.alter("t", {0});
  raise_minimum(ConfigResource::topic, "t");
  expect_only_a_current_shrink_succeeds(stale);
}

TEST_F(MinIsrChange, ClusterDefaultRejectsAnEarlierShrink) {
  const auto stale = cluster.alter("t", {0});
  raise_minimum(ConfigResource::broker, "");
  expect_only_a_current_shrink_succeeds(stale);
}

TEST_F(MinIsrChange, EnablingElrRejectsAnEarlierShrink) {
  set_elr(false);
  const auto stale = cluster.alter("t", {0});
  raise_minimum(ConfigResource::topic, "t");
  EXPECT_EQ(cluster.partition("t").partition_epoch, 0);
  set_elr(true);
  expect_only_a_current_shrink_succeeds(stale);
}

}  // namespace
}  // namespace squall::raft
