// Each check of a share group can fail, and each of its waivers ends where it should.
#include "sim/features/share/share_history.h"

#include <gtest/gtest.h>

#include "sim/features/share/share_admin.h"
#include "sim/features/share/share_waivers.h"
#include "sim/model/cluster_model.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios::share {
namespace {

using namespace std::chrono_literals;

struct ShareChecks : testing::Test {
  // A member gets offset 0, with a lock of 10 s.
  Acquisition deliver(const std::string& member, std::int16_t count, int broker = 1, std::uint32_t checksum = 7) {
    now += 1s;
    const auto session = std::make_shared<SessionLife>(NodeId{broker}, member, member, end_of_time);
    const Acquisition acquisition{std::make_shared<Hold>(session, now, now + 10s), 0, 0, count, {{0, checksum}}};
    history.acquired(acquisition);
    history.judge_suspects();
    return acquisition;
  }
  void confirm(const Acquisition& acquisition, Verdict verdict) {
    history.acknowledging(acquisition, {&verdict, 1});
    history.confirmed(acquisition, {&verdict, 1});
  }
  std::uint64_t violations(std::string_view check) { return Check{list, *find_check(check)}.violations(); }
  void lose(const WaiverRule& rule, std::string_view affected) {
    waive_share_partition(list.waivers(), rule, {history.subject(), 4, 2, "dlq.jobs"}, log_subject(affected), {now, "a fault"});
  }

  Scenario scenario = parse_scenario(R"(title = "share"
cluster = { brokers = 3, controllers = 1 }
topic = [{ name = "jobs", partitions = 2, replication = 3 }])",
                                     "share.toml", "share")
                          .value();
  Plan plan = make_plan(scenario, 1);
  Instant now{1s};
  CheckList list{[this] { return now; }};
  ClusterModel model{plan, list};
  bool is_quiet = false;
  ShareTotals totals;
  ShareHistory history{list,
                       model.history.partition(model.track("jobs", 0)),
                       {"workers", 2, 0, false, [this](Instant) { return is_quiet; }},
                       totals};
  std::vector<SeenRecord> log{{0, 7}};
};
using ShareInsideWaiver = ShareChecks;
using ShareOutsideWaiver = ShareChecks;

TEST_F(ShareChecks, ALockIsExclusiveUntilItsEnd) {
  deliver("a", 1);
  now += 9s;
  deliver("b", 2);
  EXPECT_EQ(violations("share_locks_exclusive"), 0U);
  deliver("c", 2);
  EXPECT_EQ(violations("share_locks_exclusive"), 1U);
}

TEST_F(ShareChecks, RetentionExplainsOnlyRecordsBelowThePermittedStart) {
  for (const std::int64_t permitted_start : {1, 0}) {
    ReadLog read{.records = log};
    read.drop_removed(permitted_start, nullptr);
    history.judge_finished(read.records);
    EXPECT_EQ(violations("share_records_finished"), permitted_start == 0 ? 1U : 0U);
  }
}

TEST_F(ShareChecks, AReleaseRaisesTheCountUpToTheLimit) {
  confirm(deliver("a", 1), Verdict::release);
  confirm(deliver("b", 2), Verdict::release);
  EXPECT_EQ(violations("share_deliveries_counted"), 0U);
  confirm(deliver("b", 2), Verdict::release);
  EXPECT_EQ(violations("share_deliveries_counted"), 1U);
  deliver("b", 3);
  EXPECT_EQ(violations("share_deliveries_counted"), 2U);
}

TEST_F(ShareChecks, TheStartOffsetPassesOnlyFinishedRecords) {
  confirm(deliver("a", 1), Verdict::release);
  history.saw_start(1, 0);
  history.judge_log(log, 0, false);
  EXPECT_EQ(violations("share_start_skips_nothing"), 1U);
  confirm(deliver("a", 2), Verdict::release);
  history.judge_log(log, 0, false);
  EXPECT_EQ(violations("share_start_skips_nothing"), 1U) << "it has reached the limit now";
}

TEST_F(ShareChecks, ADeliveryHasTheValueOfTheLog) {
  deliver("a", 1, 1, 8);
  history.judge_log(log, 0, false);
  EXPECT_EQ(violations("share_records_match"), 1U);
}

TEST_F(ShareChecks, ARejectedRecordBecomesADeadLetter) {
  confirm(deliver("a", 1), Verdict::reject);
  history.saw_start(1, 0);
  history.judge_dead_letters(log, log);
  EXPECT_EQ(violations("share_dead_letters_kept"), 0U);
  history.judge_dead_letters(log, {});
  EXPECT_EQ(violations("share_dead_letters_kept"), 1U);
}

TEST_F(ShareInsideWaiver, share_log_lost) {
  confirm(deliver("a", 1), Verdict::accept);
  lose(share_log_lost_waiver, "__share_group_state-2");
  deliver("b", 1);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 0U);
}

TEST_F(ShareOutsideWaiver, share_log_lost) {
  confirm(deliver("a", 1), Verdict::accept);
  for (const std::string_view other : {"__share_group_state-1", "__consumer_offsets-2", "jobs-1"})
    lose(share_log_lost_waiver, other);
  deliver("b", 1);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 1U);
}

TEST_F(ShareChecks, ACorruptBatchExcusesOnlyItsOwnOffsets) {
  confirm(deliver("a", 1), Verdict::accept);
  for (Subject batch : {log_subject("jobs-0"), log_subject("__share_group_state-2")}) {
    batch.offsets = {1, 5};
    waive_share_partition(list.waivers(), share_log_lost_waiver, {history.subject(), 4, 2}, batch, {now, "bit rot"});
  }
  deliver("b", 1);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 1U);
}

TEST_F(ShareChecks, ADeposedLeaderMustStopInAQuietCluster) {
  history.elected(NodeId{2}, 1);
  confirm(deliver("a", 1, 2), Verdict::accept);
  is_quiet = true;
  now += 5s;
  deliver("b", 1, 1);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 1U);
}

TEST_F(ShareChecks, ALateNoticedSuccessorMustKeepAcknowledgements) {
  history.elected(NodeId{1}, 1, 5s);
  confirm(deliver("a", 1, 1), Verdict::accept);
  deliver("b", 1, 2);
  history.elected(NodeId{2}, 2, 5s);
  now += 5s;
  history.judge_suspects();
  EXPECT_EQ(violations("share_acknowledgements_kept"), 1U);
}

TEST_F(ShareInsideWaiver, share_log_unavailable) {
  lose(share_log_unavailable_waiver, "dlq.jobs-0");
  history.judge_finished(log);
  EXPECT_EQ(violations("share_records_finished"), 0U);
}

TEST_F(ShareOutsideWaiver, share_log_unavailable) {
  lose(share_log_unavailable_waiver, "jobs-1");
  history.judge_finished(log);
  EXPECT_EQ(violations("share_records_finished"), 1U);
}

TEST_F(ShareInsideWaiver, share_clock_drift) {
  waive_drifting_locks(list.waivers(), NodeId{1}, now);
  deliver("a", 1);
  deliver("b", 2);
  EXPECT_EQ(violations("share_locks_exclusive"), 0U);
}

TEST_F(ShareOutsideWaiver, share_clock_drift) {
  waive_drifting_locks(list.waivers(), NodeId{2}, now);
  deliver("a", 1);
  deliver("b", 2);
  EXPECT_EQ(violations("share_locks_exclusive"), 1U);
}

TEST_F(ShareInsideWaiver, share_deposed_leader) {
  history.elected(NodeId{1}, 0);
  history.elected(NodeId{2}, 1);
  confirm(deliver("a", 1, 2), Verdict::accept);
  deliver("b", 1, 1);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 0U);
}

TEST_F(ShareOutsideWaiver, share_deposed_leader) {
  history.elected(NodeId{1}, 0);
  confirm(deliver("a", 1, 1), Verdict::accept);
  history.elected(NodeId{2}, 1);
  deliver("b", 1, 2);
  EXPECT_EQ(violations("share_acknowledgements_kept"), 1U);
}

}  // namespace
}  // namespace squall::scenarios::share
