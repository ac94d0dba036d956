// Changed settings reach the brokers, and the checks follow them.
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using namespace testing;

class ChangedSetting : public TestWithParam<std::string> {};
INSTANTIATE_TEST_SUITE_P(Modes, ChangedSetting, Values(kraft_mode, zookeeper_mode));

std::string alter_orders_at(std::string_view time, const std::string& settings) {
  return fault_at(time, "alter_config = { topic = 'orders', config = { " + settings + " } }");
}

TEST_P(ChangedSetting, MinIsrBlocksWritesUntilItIsLowered) {
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("1s", "restart = { node = 'follower(orders/0)', for = '1h' }") +
                            fault_at("3s", "alter_config = { config.min.insync.replicas = 3 }") +
                            alter_orders_at("8s", "min.insync.replicas = 2") + "[expect]\nunavailable_max = '< 3s'",
                    .seconds = 12}};
  EXPECT_GT(run.points("acknowledged").at(2), 0);
  EXPECT_EQ(run.points("acknowledged").at(6), 0);
  EXPECT_GT(run.points("acknowledged").at(11), 0);
}

TEST_P(ChangedSetting, ClusterDefaultSurvivesRestartsAndExpiredNotifications) {
  const std::string expire =
      GetParam() == kraft_mode ? "" : fault_at("1s", "clock_jump = { node = 'zookeeper.1', by = '20m' }");
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("0s", "alter_config = { config.min.insync.replicas = 3 }") +
                            alter_orders_at("2s", "segment.ms = 60000") + fault_at("3s", "rolling_restart = {}") +
                            fault_after("rolling_restart#3", "restart = { for = '1h' }") + expire,
                    .seconds = 18}};
  EXPECT_EQ(run.points("acknowledged").at(16), 0);
}

TEST_P(ChangedSetting, PowerCutIsJudgedByTheCurrentFlushPolicy) {
  const auto excused = [](const std::string& before, const std::string& after, const std::string& stop) {
    return Played{{.cluster = GetParam(),
                   .topic = "config.flush.messages = " + before,
                   .producer = "rate = '20/s'\nstop = '" + stop + "'",
                   .rest = alter_orders_at("2s", "flush.messages = " + after) +
                           fault_at("4s", "power_cut = { node = 'leader(orders/0)', kept = 0, torn = 0 }")}}
        .tally.records_excused;
  };
  EXPECT_EQ(excused("1000", "1", "3s"), 0U);
  EXPECT_GT(excused("1", "1000", "3s"), 0U);
  EXPECT_GT(excused("1000", "1", "1s"), 0U) << "no append has flushed the older records";
}

TEST_P(ChangedSetting, UncleanElectionRevivesAnOfflinePartition) {
  const Played run{{.cluster = GetParam(),
                    .topic = "replication = 2",
                    .rest = fault_at("1s", "restart = { node = 'follower(orders/0)', for = '5s' }") +
                            fault_at("4s", "crash = { node = 'leader(orders/0)', for = '1h' }") +
                            alter_orders_at("27s", "unclean.leader.election.enable = true"),
                    .seconds = 33}};
  EXPECT_EQ(run.points("acknowledged").at(25), 0);
  EXPECT_GT(run.points("acknowledged").at(31), 0);
  EXPECT_GT(run.tally.records_excused, 0U);
}

TEST_P(ChangedSetting, RetentionAndTimestampTypeRaiseNoFalseAlarm) {
  const Played run{
      {.cluster = GetParam() + "\nconfig.log.retention.check.interval.ms = 500",
       .producer = "rate = '20/s'\nlinger = '10ms'",
       .rest = alter_orders_at("1s", "retention.ms = 1000, segment.ms = 500, message.timestamp.type = 'LogAppendTime'") +
               alter_orders_at("6s", "retention.ms = -1")}};
  EXPECT_THAT(run.emitters(runtime::EventName::segment_deleted, "orders-0", "alter_config#1"), SizeIs(3));
}

TEST_P(ChangedSetting, RollingRestartAppliesStaticSettings) {
  const Played run{{.cluster = GetParam(),
                    .rest = fault_at("1s", "rolling_restart = { node = 'all.servers', config.log.roll.ms = 500 }"),
                    .seconds = 20}};
  EXPECT_THAT(run.emitters(runtime::EventName::segment_rolled, "orders-0", "rolling_restart#1: done"), SizeIs(3));
}

}  // namespace
}  // namespace squall::scenarios
