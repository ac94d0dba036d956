#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <string>
#include <vector>

#include "core/runtime/events.h"
#include "sim/scenario/language/scenario.h"
#include "tools/squall/compare/client_failover.h"
#include "tools/squall/compare/grid.h"
#include "tools/squall/compare/phases.h"

namespace squall::scenarios {
namespace {

using runtime::EventName;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::string_view metadata = "__cluster_metadata-0";

// A run as its events tell it: three controllers, of which the first is active, and brokers that lead partitions of t.
class Told {
 public:
  explicit Told(ControlPlane plane = ControlPlane::kraft) : watch{plane} {
    tell(milliseconds{100}, "controller-1", EventName::controller_elected, {{"epoch", 1}});
    write(milliseconds{200}, "controller-1", 0, 9);
    replay(milliseconds{201}, "broker-1", 10);
    replay(milliseconds{201}, "broker-2", 10);
    lead(milliseconds{202}, "broker-1", "t-0");
    lead(milliseconds{202}, "broker-2", "t-1");
    lead(milliseconds{202}, "broker-1", "t-2");
  }

  void tell(Duration at, std::string_view node, EventName name, std::initializer_list<runtime::EventField> fields) {
    watch.event({.at = Instant{at}, .node = 0, .node_name = node, .name = name, .fields = {fields.begin(), fields.size()}});
  }
  void role(Duration at, std::string_view node, std::string_view role) {
    tell(at, node, EventName::quorum_role_changed, {{"role", role}});
  }
  void write(Duration at, std::string_view node, std::int64_t first, std::int64_t last) {
    tell(at, node, EventName::records_appended, {{"partition", metadata}, {"first", first}, {"last", last}});
  }
  void replay(Duration at, std::string_view node, std::int64_t end) {
    tell(at, node, EventName::metadata_replayed, {{"end", end}});
  }
  void lead(Duration at, std::string_view node, std::string_view partition) {
    tell(at, node, EventName::leader_elected, {{"partition", partition}});
  }
  void acknowledge(Duration at, std::int64_t partition) {
    tell(at, "client-1", EventName::records_acknowledged, {{"topic", std::string_view{"t"}}, {"partition", partition}});
  }
  [[nodiscard]] std::vector<std::int64_t> phases_ms() const {
    std::vector<std::int64_t> list;
    for (const Duration phase : watch.measured().phases) list.push_back(phase / milliseconds{1});
    return list;
  }

  FailoverWatch watch;
};

using Phases = std::vector<std::int64_t>;  // detect, elect, load, decide, propagate, first write

TEST(FailoverPhases, OfADeadControllerEndWhenTheNextOneIsActive) {
  Told run;
  run.watch.struck({"controller-1"}, Instant{seconds{1}}, std::nullopt);
  run.role(seconds{3}, "controller-2", "prospective");
  run.role(seconds{4}, "controller-3", "prospective");
  run.role(milliseconds{4'100}, "controller-3", "leader");
  EXPECT_FALSE(run.watch.is_over(Instant{milliseconds{4'100}}));
  run.tell(milliseconds{4'150}, "controller-3", EventName::controller_elected, {{"epoch", 2}});
  EXPECT_TRUE(run.watch.is_over(Instant{milliseconds{4'150}})) << "no partition has lost its leader";
  EXPECT_EQ(run.phases_ms(), (Phases{2'000, 1'100, 50, 0, 0, 0}));
  EXPECT_TRUE(run.watch.measured().controller_replaced);
}

TEST(FailoverPhases, OfADeadBrokerEndWhenAllThatItLedIsLedAndWrittenToAgain) {
  Told run;
  run.watch.struck({"broker-1"}, Instant{seconds{1}}, std::nullopt);
  run.acknowledge(milliseconds{1'001}, 0);  // was under way
  run.write(seconds{10}, "controller-1", 10, 11);
  run.write(milliseconds{10'001}, "controller-2", 10, 11);  // a copy
  run.replay(milliseconds{10'004}, "controller-1", 12);
  run.replay(milliseconds{10'005}, "broker-2", 12);
  run.lead(milliseconds{10'006}, "broker-2", "t-0");
  run.acknowledge(milliseconds{10'010}, 1);  // was never without a leader
  run.acknowledge(milliseconds{10'020}, 0);
  EXPECT_FALSE(run.watch.is_over(Instant{milliseconds{10'020}})) << "nobody leads t-2";
  run.lead(milliseconds{10'030}, "broker-3", "t-2");
  EXPECT_TRUE(run.watch.is_over(Instant{milliseconds{10'030}}));
  EXPECT_EQ(run.phases_ms(), (Phases{9'000, 0, 0, 4, 26, 0})) << "the first write came before the last partition was led";
  EXPECT_FALSE(run.watch.measured().controller_replaced);
}

TEST(FailoverPhases, DetectIsWhatNeitherTheQuorumNorTheControllerHadNoticed) {
  Told run;
  run.watch.struck({"controller-1", "broker-2"}, Instant{seconds{1}}, std::nullopt);
  run.role(seconds{3}, "controller-2", "candidate");
  run.role(milliseconds{3'010}, "controller-2", "leader");
  run.tell(milliseconds{3'020}, "controller-2", EventName::controller_elected, {{"epoch", 2}});
  run.write(seconds{12}, "controller-2", 10, 10);
  run.replay(milliseconds{12'002}, "broker-1", 11);
  run.lead(milliseconds{12'003}, "broker-1", "t-1");
  run.acknowledge(milliseconds{12'103}, 1);
  EXPECT_TRUE(run.watch.is_over(Instant{milliseconds{12'103}}));
  EXPECT_EQ(run.phases_ms(), (Phases{2'000 + 8'980, 10, 10, 2, 1, 100}));
}

TEST(FailoverPhases, APauseThatNobodyNoticedTakesNoTimeButThatOfTheFirstWrite) {
  Told run;
  run.watch.struck({"broker-1"}, Instant{seconds{1}}, Instant{seconds{4}});
  run.acknowledge(milliseconds{1'001}, 0);
  run.acknowledge(milliseconds{4'050}, 0);
  EXPECT_FALSE(run.watch.is_over(Instant{seconds{5}})) << "the pause may have consequences yet";
  EXPECT_TRUE(run.watch.is_over(Instant{seconds{10}}));
  EXPECT_EQ(run.phases_ms(), (Phases{0, 0, 0, 0, 0, 3'050}));
  EXPECT_FALSE(run.watch.measured().controller_replaced);
}

TEST(FailoverPhases, WhatADeposedLeaderHadWrittenInVainIsNotWhenTheNextOneDecided) {
  Told run;
  run.write(milliseconds{999}, "controller-1", 10, 10);  // nobody else has it
  run.watch.struck({"controller-1", "broker-2"}, Instant{seconds{1}}, std::nullopt);
  run.role(seconds{3}, "controller-2", "leader");
  run.tell(seconds{3}, "controller-2", EventName::controller_elected, {{"epoch", 2}});
  run.write(seconds{12}, "controller-2", 10, 10);
  run.replay(seconds{13}, "broker-1", 11);
  run.lead(seconds{13}, "broker-1", "t-1");
  EXPECT_EQ(run.phases_ms(), (Phases{9'000, 2'000, 0, 1'000, 0, 0}));
}

TEST(FailoverPhases, InZookeeperModeBeginWithTheEndOfASession) {
  Told run{ControlPlane::zookeeper};
  run.tell(milliseconds{300}, "broker-1", EventName::controller_elected, {{"epoch", 1}});
  run.watch.struck({"broker-1"}, Instant{seconds{1}}, std::nullopt);
  run.tell(seconds{19}, "zookeeper-2", EventName::session_expired, {{"session", 7}});
  run.tell(milliseconds{19'010}, "broker-2", EventName::controller_elected, {{"epoch", 2}});
  run.tell(milliseconds{19'110}, "broker-2", EventName::controller_phase, {{"phase", std::string_view{"loaded"}}});
  run.lead(milliseconds{19'310}, "broker-2", "t-0");
  run.lead(milliseconds{19'320}, "broker-3", "t-2");
  run.acknowledge(milliseconds{19'420}, 2);
  EXPECT_TRUE(run.watch.is_over(Instant{milliseconds{19'420}}));
  EXPECT_EQ(run.phases_ms(), (Phases{18'000, 10, 100, 200, 10, 100}));
  EXPECT_TRUE(run.watch.measured().controller_replaced);
}

TEST(FailoverPhases, OfAnEnsembleEndWithItsNextLeaderAndReplaceNoController) {
  Told run{ControlPlane::zookeeper};
  run.tell(milliseconds{300}, "zookeeper-3", EventName::zab_role_changed,
           {{"role", std::string_view{"leading"}}, {"serves", 1}});
  run.watch.struck({"zookeeper-3"}, Instant{seconds{1}}, std::nullopt);
  run.tell(milliseconds{1'500}, "zookeeper-1", EventName::zab_role_changed,
           {{"role", std::string_view{"looking"}}, {"serves", 0}});
  run.tell(milliseconds{1'700}, "zookeeper-1", EventName::zab_role_changed,
           {{"role", std::string_view{"leading"}}, {"serves", 0}});
  EXPECT_FALSE(run.watch.is_over(Instant{milliseconds{1'700}})) << "nobody follows it yet";
  run.tell(milliseconds{1'800}, "zookeeper-1", EventName::zab_role_changed,
           {{"role", std::string_view{"leading"}}, {"serves", 1}});
  EXPECT_TRUE(run.watch.is_over(Instant{milliseconds{1'800}}));
  EXPECT_EQ(run.phases_ms(), (Phases{500, 300, 0, 0, 0, 0}));
  EXPECT_FALSE(run.watch.measured().controller_replaced);
}

TEST(FailoverGrid, TopicsShareThePartitionsAndTheFirstHasOneForEachBroker) {
  using Sizes = std::vector<std::int64_t>;
  const auto point = [](std::int64_t partitions, std::optional<std::int64_t> topics) {
    return GridPoint{control_planes()[0], compared_faults()[0], 3, partitions, "", topics};
  };
  EXPECT_EQ(point(12'000, std::nullopt).topic_sizes(), (Sizes{5'000, 5'000, 2'000}));
  EXPECT_EQ(point(100, 3).topic_sizes(), (Sizes{34, 33, 33}));
  EXPECT_EQ(point(6, 4).topic_sizes(), (Sizes{3, 1, 1, 1}));
  EXPECT_TRUE(point(6, 4).check());
  EXPECT_FALSE(point(6, 5).check());
  EXPECT_FALSE(point(10'001, 1).check());
}

TEST(FailoverGrid, EveryPointIsAScenario) {
  for (const ControlPlaneInfo& plane : control_planes()) {
    for (const ComparedFault& fault : compared_faults()) {
      const GridPoint point{plane, fault, 2, 12'000};
      const auto scenario = parse_scenario(point.scenario(), point.name(), point.name());
      ASSERT_TRUE(scenario) << scenario.error().to_string();
      EXPECT_EQ(scenario->faults.size(), 1U);
      std::int64_t partitions = 0;
      for (const TopicSpec& topic : scenario->topics) {
        partitions += topic.partitions.least();
        EXPECT_EQ(topic.replication, 2);
      }
      EXPECT_EQ(partitions, 12'000);
    }
  }
}

// A producer whose partitions t/1 and t/2 are led by brokers 1 and 2.
class WatchedProducer {
 public:
  explicit WatchedProducer(std::string_view fault, std::int64_t brokers = 2)
      : watch{*std::ranges::find(compared_faults(), fault, &ComparedFault::name), brokers} {
    write("t/1", 0, 1);
    write("t/2", 0, 2);
  }

  void report(WriteEvent::Kind kind, std::string_view partition, int ms, int broker = -1) {
    watch.write({.kind = kind, .partition = partition, .at = milliseconds{ms}, .broker = NodeId{broker}});
  }
  void write(std::string_view partition, int ms, int broker) {
    report(WriteEvent::Kind::sent, partition, ms);
    report(WriteEvent::Kind::acknowledged, partition, ms + 1, broker);
  }

  ClientFailoverWatch watch;
};

TEST(ClientFailover, AnOutageLastsThroughFailedRecords) {
  WatchedProducer producer{"broker-loss"};
  producer.watch.injected(seconds{10}, seconds{3600});
  producer.report(WriteEvent::Kind::sent, "t/1", 10'200);
  producer.report(WriteEvent::Kind::failed, "t/1", 40'200);
  producer.write("t/2", 41'000, 2);
  EXPECT_FALSE(producer.watch.is_over());
  producer.write("t/1", 41'999, 2);
  producer.write("t/2", 45'000, 2);
  const auto measured = producer.watch.measured();
  ASSERT_TRUE(measured) << measured.error();
  EXPECT_EQ(measured->first_write, seconds{32});
  EXPECT_EQ(measured->outage, milliseconds{31'800});
}

TEST(ClientFailover, AShutdownIsNotOverBeforeALeaderChanges) {
  WatchedProducer producer{"broker-shutdown"};
  producer.watch.injected(seconds{10}, seconds{3600});
  producer.write("t/1", 20'000, 1);
  EXPECT_FALSE(producer.watch.is_over());
  EXPECT_FALSE(producer.watch.is_overdue());
  producer.write("t/1", 311'000, 1);
  EXPECT_TRUE(producer.watch.is_overdue());
  EXPECT_TRUE(producer.watch.measured().error().contains("did not recover"));
}

TEST(ClientFailover, AClusterThatWasStillStartingIsNotMeasured) {
  WatchedProducer producer{"broker-loss"};
  producer.report(WriteEvent::Kind::sent, "t/2", 6'000);
  producer.watch.injected(seconds{10}, seconds{3600});
  EXPECT_TRUE(producer.watch.is_overdue());
  EXPECT_TRUE(producer.watch.measured().error().contains("a write had waited for 4"));

  WatchedProducer third_broker_silent{"broker-loss", 3};
  third_broker_silent.watch.injected(seconds{10}, seconds{3600});
  EXPECT_TRUE(third_broker_silent.watch.measured().error().contains("acknowledged no write before the fault; raise --warm-up"));
}

}  // namespace
}  // namespace squall::scenarios
