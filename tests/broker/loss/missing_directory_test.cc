// A broker starts without the directory of a replica.
#include "broker/control/placement_record.h"
#include "tests/broker/loss/loss_cluster.h"

namespace squall::broker {
namespace {

using testing::HasSubstr;

// The parameter selects ZooKeeper mode. `idle` is in /a and has no records; `orders` is in /b and has five.
class MissingDirectory : public LossCluster, public testing::WithParamInterface<bool> {
 protected:
  void SetUp() override {
    start_brokers(GetParam(), "/a,/b");
    create("idle");
    create("orders");
    produce("orders", 5);
    ASSERT_EQ(replica(1)->log().path(), "/b/orders-0");
  }
  void restart_with(const std::string& log_dirs, const std::string& offline = "") {
    stop(1);
    events_.clear();
    members_[1].values["log.dirs"] = log_dirs;
    node(1).disk().heal();
    if (!offline.empty()) (void)node(1).disk().fail({.operation = sim::DiskOperation::open, .path_prefix = offline});
    restart(1);
    // A broker with other directories registers as unclean, so the controller waits up to 18 s for the other replica's log.
    if (!GetParam()) simulation.run_for(22s);
  }
  void expect_offline_without(const std::string& dir) {
    EXPECT_FALSE(leads(1));
    EXPECT_THAT(events_["log-damaged"], HasSubstr("this replica was in " + dir + " (directory.id "));
  }
  // Broker 1 then has the five records in /b, and eight in /a.
  void reassign_away_and_back_while_offline() {
    restart_with("/a,/b", "/b");
    for (const auto& replicas : {std::vector{NodeId{2}}, std::vector{NodeId{2}, NodeId{1}}}) {
      talk([&](runtime::World& world) {
        EXPECT_TRUE(client::Admin(world, bootstrap())
                        .reassign({"orders", PartitionIndex{0}}, replicas, world.now() + 30s)
                        .value()
                        .done());
      });
      simulation.run_for(3s);
    }
    wait_for_full_isr();
    produce("orders", 3);
  }
};

TEST_P(MissingDirectory, LastCopyIsOfflineUntilItsDirectoryReturns) {
  stop(2);
  for (const char* dirs : {"/a,/empty", "/empty2,/a", "/a"}) {
    SCOPED_TRACE(dirs);
    for (int start = 0; start < 2; ++start) {
      restart_with(dirs);
      expect_offline_without("/b");
      EXPECT_TRUE(leads(1, "idle"));
    }
    restart_with("/a,/b");
    EXPECT_TRUE(leads(1));
    expect_whole(1, 5);
    EXPECT_EQ(events_["log-damaged"], "");
  }
}

TEST_P(MissingDirectory, PeerRefillsTheReplicaAndTheOldCopyDoesNotReplaceIt) {
  std::int64_t records = 5;
  for (const char* dirs : {"/a,/empty", "/a,/b", "/a", "/a,/b"}) {
    SCOPED_TRACE(dirs);
    restart_with(dirs);
    wait_for_full_isr();
    produce("orders", 1);
    expect_whole(1, ++records);
  }
  EXPECT_EQ(replica(1)->log().path(), "/a/orders-0");
}

TEST_P(MissingDirectory, DirectoryThatKeptOnlyItsIdentityIsNamed) {
  stop(2);
  stop(1);
  member(1).before_start = [](runtime::World& world) {
    ASSERT_TRUE(world.rename("/b", "/gone") && world.create_dir("/b") &&
                world.rename("/gone/meta.properties", "/b/meta.properties"));
  };
  restart(1);
  expect_offline_without("/b");
}

TEST_P(MissingDirectory, WipedBrokerDoesNotLeadWithEmptyLogs) {
  stop(2);
  node(1).wipe();
  members_[1].needs_format = !GetParam();
  restart(1);
  EXPECT_FALSE(leads(1));
  EXPECT_THAT(events_["log-damaged"], HasSubstr("n1 orders-0 directory-missing this replica was in"));
}

TEST_P(MissingDirectory, LogThatAnOperatorMovedIsTrusted) {
  stop(2);
  member(1).before_start = [](runtime::World& world) { ASSERT_TRUE(world.rename("/b/orders-0", "/a/orders-0")); };
  restart_with("/a");
  EXPECT_TRUE(leads(1));
  expect_whole(1, 5);
}

TEST_P(MissingDirectory, OldLogOfAReassignedReplicaDoesNotLead) {
  reassign_away_and_back_while_offline();
  stop(2);
  if (GetParam()) members_[1].values["metadata.log.dir"] = "/b";  // it must be readable
  restart_with("/a,/b", "/a");
  expect_offline_without("/a");
  restart_with("/a,/b");
  EXPECT_TRUE(leads(1));
  expect_whole(1, 8);
}

TEST_P(MissingDirectory, MetadataConfirmsTheChoiceBetweenDivergedCopies) {
  stop(2);
  produce("orders", 2);  // only /b has them
  stop(1);
  restart(2);
  talk([&](runtime::World& world) {
    EXPECT_TRUE(client::Admin(world, bootstrap())
                    .elect_unclean_leader({"orders", PartitionIndex{0}}, world.now() + 30s)
                    .value()
                    .done());
  });
  produce("orders", 1);
  members_[1].values["log.dirs"] = "/a";
  restart(1);
  wait_for_full_isr();
  stop(2);
  restart_with("/a,/b");
  EXPECT_THAT(events_["log-damaged"], HasSubstr("diverged-copies"));
  EXPECT_TRUE(leads(1));
  expect_whole(1, 6);
}

INSTANTIATE_TEST_SUITE_P(BothModes, MissingDirectory, testing::Bool());

TEST(PlacementRecord, EveryFlippedBitIsDetected) {
  const PlacementRecord record{.directories = {{Uuid{1, 2}, "/a \"b\""}},
                               .missing = {{Uuid{3, 4}, "/c"}},
                               .replicas = {{{Uuid{5, 6}, 7}, {.directory = Uuid{3, 4}, .listed_in = Uuid{1, 2}}}}};
  const std::string text = encode_placements(record);
  EXPECT_EQ(decode_placements(text), record);
  for (std::size_t bit = 0; bit < 8 * text.size(); ++bit) {
    std::string corrupt = text;
    corrupt[bit / 8] = static_cast<char>(corrupt[bit / 8] ^ (1 << (bit % 8)));
    EXPECT_FALSE(decode_placements(corrupt).has_value()) << corrupt;
  }
}

}  // namespace
}  // namespace squall::broker
