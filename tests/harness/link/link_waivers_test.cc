#include "sim/features/link/link_waivers.h"

#include <gtest/gtest.h>

#include "sim/features/link/link_checks.h"
#include "sim/model/atlas_waivers.h"
#include "sim/scenario/language/destination.h"

namespace squall::scenarios {
namespace {

struct LinkInsideWaiver : testing::Test {
  static bool permits(const Check& check, std::string_view code, const Subject& subject) {
    const std::uint64_t before = check.violations();
    check.fail(code, subject, "an anomaly");
    return check.violations() == before;
  }
  void corrupt(ClusterModel& model) {
    model.atlas.damaged_at(NodeId{2}, {.log = "orders-0", .batch_end = Offset{5}, .is_on_disk = [] { return true; }}, Offset{9},
                           now);
    waivers.follow_damage("orders-0");
  }
  PartitionId lose_mirror() {
    const PartitionId id = destination.track("orders", 0);
    destination.history.permit_loss(list.waivers(), unclean_election_waiver, id, {0}, {now, "an unclean election"});
    return id;
  }

  Scenario scenario = parse_scenario(R"(title = "link"
cluster = { brokers = 3, controllers = 1 }
topic = [{ name = "orders", partitions = 2, replication = 3 }]
link = {}
destination = { brokers = 3, controllers = 1 })",
                                     "link.toml", "link")
                          .value();
  Plan source_plan = make_plan(scenario, 1);
  Plan destination_plan = make_plan(destination_of(scenario), 1);
  Instant now{std::chrono::seconds{1}};
  CheckList source_list;
  CheckList list{[this] { return now; }};
  ClusterModel source{source_plan, source_list};
  ClusterModel destination{destination_plan, list};
  LinkChecks checks{list};
  LinkWaivers waivers{destination_plan, source, destination, list};
};
using LinkOutsideWaiver = LinkInsideWaiver;

TEST_F(LinkInsideWaiver, link_source_loss) {
  waivers.source_lost_records(log_subject("orders-0"));
  EXPECT_TRUE(permits(checks.promotion, "records", log_subject("orders-0")));
  EXPECT_TRUE(permits(checks.catches_up, "failed", LinkWaivers::state_of("orders")));
}

TEST_F(LinkOutsideWaiver, link_source_loss) {
  waivers.source_lost_records(log_subject("orders-0"));
  EXPECT_FALSE(permits(checks.promotion, "records", log_subject("orders-1")));
  EXPECT_FALSE(permits(checks.promotion, "surviving_records", log_subject("orders-0")));
}

TEST_F(LinkInsideWaiver, link_source_damage) {
  corrupt(source);
  EXPECT_TRUE(permits(checks.catches_up, "failed", LinkWaivers::state_of("orders")));
}

TEST_F(LinkOutsideWaiver, link_source_damage) {
  corrupt(source);
  EXPECT_FALSE(permits(checks.catches_up, "failed", LinkWaivers::state_of("audit")));
  EXPECT_FALSE(permits(checks.prefix, "differs", log_subject("orders-0", NodeId{2})));
}

TEST_F(LinkInsideWaiver, corrupt_header_mirrored) {
  source.history.permit_loss(source_list.waivers(), corrupt_disk_served_waiver, source.track("orders", 0), {0},
                             {now, "bit rot"});
  EXPECT_TRUE(permits(checks.prefix, "differs", log_subject("orders-0", NodeId{1})));
}

TEST_F(LinkOutsideWaiver, corrupt_header_mirrored) {
  source.history.permit_loss(source_list.waivers(), unclean_election_waiver, source.track("orders", 0), {0},
                             {now, "an election"});
  EXPECT_FALSE(permits(checks.prefix, "differs", log_subject("orders-0", NodeId{1})));
}

TEST_F(LinkInsideWaiver, mirror_loss) {
  lose_mirror();
  EXPECT_TRUE(permits(checks.promotion, "records", log_subject("orders-0")));
}

TEST_F(LinkOutsideWaiver, mirror_loss) {
  const PartitionId id = lose_mirror();
  EXPECT_FALSE(permits(checks.promotion, "records", log_subject("orders-1")));
  now += std::chrono::seconds{1};
  destination.history.end_loss(id, now);
  EXPECT_FALSE(permits(checks.promotion, "records", log_subject("orders-0")));
}

TEST_F(LinkOutsideWaiver, LossOfOwnRecordsSparesTheMirror) {
  const PartitionId id = destination.track("orders", 0);
  destination.history.partition(id).inherit(5, 0);
  for (const std::int64_t from : {5, 4}) {
    destination.history.permit_loss(list.waivers(), unclean_election_waiver, id, {from}, {now, "an unclean election"});
    EXPECT_EQ(permits(checks.transactions, "committed_missed", log_subject("orders-0")), from < 5);
  }
}

TEST_F(LinkInsideWaiver, mirror_damage) {
  corrupt(destination);
  EXPECT_TRUE(permits(checks.prefix, "differs", log_subject("orders-0", NodeId{2})));
}

TEST_F(LinkOutsideWaiver, mirror_damage) {
  corrupt(destination);
  waivers.follow_damage("orders-1");
  EXPECT_FALSE(permits(checks.prefix, "differs", log_subject("orders-1", NodeId{2})));
}

}  // namespace
}  // namespace squall::scenarios
