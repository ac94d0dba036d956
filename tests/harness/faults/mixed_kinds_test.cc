// Faults of different kinds on one node or link, and the statistics and waivers of overlapping faults.
#include <array>
#include <string>

#include "tests/harness/faults/composition.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using Condition = std::function<bool(const SteppedRun&)>;

std::string fault_between(std::string_view kind, int from_s, int until_s, std::string_view more = "") {
  return fmt::format("{{ at='{}s', {}={{ for='{}s'{} }} }},\n", from_s, kind, until_s - from_s, more);
}

// One character for each second: '#' if the condition holds in the middle of it.
std::string seconds_with(const Condition& condition, const std::string& faults, int seconds, std::string_view settings = "") {
  std::string marks;
  run_in_steps(settings, faults, [&](const SteppedRun& run) {
    for (int second = 0; second < seconds; ++second) {
      run.advance_to(second * 1s + 700ms);
      marks += condition(run) ? '#' : '.';
    }
  });
  return marks;
}

bool has_stopped_broker(const SteppedRun& run) { return SteppedRun::is_stopped(run.broker); }

// Overlapping, nested and adjacent.
void expect_union_of_all_pairs(std::initializer_list<std::string_view> kinds, const Condition& condition) {
  const auto fault = [](std::string_view kind, int from_s, int until_s) {
    return fault_between(kind, from_s, until_s, kind == "flapping" ? ", down='1m'" : "");
  };
  for (const std::string_view a : kinds) {
    for (const std::string_view b : kinds) {
      if (a == b) continue;
      const std::string faults =
          fault(a, 1, 3) + fault(b, 2, 4) + fault(a, 6, 9) + fault(b, 7, 8) + fault(a, 11, 12) + fault(b, 12, 13);
      EXPECT_EQ(seconds_with(condition, faults, 15), ".###..###..##..") << a << ", then " << b;
    }
  }
}

TEST(MixedFaults, AServerRunsOnlyAfterItsLastPauseOrDowntime) {
  expect_union_of_all_pairs({"pause", "crash", "restart", "power_cut", "wipe"}, has_stopped_broker);
}

TEST(MixedFaults, AClientRunsOnlyAfterItsLastPauseOrDowntime) {
  expect_union_of_all_pairs({"zombie_producer", "kill_client"},
                            [](const SteppedRun& run) { return SteppedRun::is_stopped(run.client); });
}

TEST(MixedFaults, ALinkIsBlockedUntilItsLastFaultEnds) {
  expect_union_of_all_pairs({"partition", "clog", "flapping"}, [](const SteppedRun& run) { return run.link.blocked(); });
}

TEST(MixedFaults, ADiskStallOutlastsAPowerCut) {
  const auto is_stalled = [](const SteppedRun& run) { return run.disk.device().stalled_until() > run.simulation.now(); };
  EXPECT_EQ(seconds_with(is_stalled, fault_between("disk_stall", 1, 5) + fault_between("power_cut", 2, 3), 6), ".####.");
}

TEST(MixedFaults, ACrashNeitherShortensAnOperatorsDowntimeNorIsShortenedByIt) {
  const std::string_view cluster = "cluster = { brokers = 3, controllers = 3, combined = true, voters = 'dynamic' }";
  for (const std::string_view kind : {"rolling_restart", "replace_voter"}) {
    const auto with_crash = [&](int from_s, int until_s) {
      const std::string_view node = ", node='controller.1'";
      return seconds_with(has_stopped_broker, fault_between(kind, 1, 4, node) + fault_between("crash", from_s, until_s, node),
                          7, cluster);
    };
    EXPECT_EQ(with_crash(2, 3), ".###...") << kind;
    EXPECT_EQ(with_crash(2, 6), ".#####.") << kind;
    EXPECT_EQ(with_crash(4, 6), ".#####.") << kind;
  }
}

// The seed decides the order of the events of one instant.
TEST(MixedFaults, NoProcessStartsBetweenAdjacentDowntimes) {
  const std::string_view faults =
      "{ at='1s', crash={} }, { name='second', at='2s', crash={} }, { after='end of second', crash={} }";
  const auto check = [](const SteppedRun& run) {
    run.advance_to(5s);
    EXPECT_EQ(run.broker.incarnation(), 2U);
    EXPECT_EQ(run.simulation.ledger().effective(), 3U);
    EXPECT_EQ(run.run.model.quiet.disturbed_until(), run.run.cluster.begun + 4s);
  };
  for (std::uint64_t seed = 1; seed <= 6; ++seed) run_in_steps("", faults, check, seed);
}

TEST(MixedFaults, ACrashWithinADowntimeHasNoEffectButAWipeHas) {
  for (const std::string_view kind : {"crash", "wipe"}) {
    run_in_steps("", fault_between("crash", 1, 4) + fault_between(kind, 2, 3), [&](const SteppedRun& run) {
      run.advance_to(3500ms);
      const bool wipes = kind == "wipe";
      EXPECT_EQ(run.disk.used_bytes() == 0, wipes);
      EXPECT_EQ(run.run.model.atlas.wipes(run.run.cluster.servers.front().plan->id) > 0, wipes);
      run.advance_to(5s);
      EXPECT_EQ(run.simulation.ledger().entries().at(1).effects > 0, wipes);
    });
  }
}

TEST(MixedFaults, APowerCutPermitsLossAfterACrashButNotAfterAControlledShutdown) {
  for (const std::string_view kind : {"crash", "restart"}) {
    run_in_steps("", fault_between(kind, 2, 5) + fault_between("power_cut", 3, 4, ", kept=0, torn=0"),
                 [&](const SteppedRun& run) {
                   run.advance_to(4s);
                   EXPECT_EQ(run.run.model.history.partition(0).losses().empty(), kind == "restart") << kind;
                 });
  }
}

TEST(MixedFaults, EachFaultCountsEffectsOnlyWhileItLasts) {
  run_in_steps("", fault_between("latency", 1, 7) + fault_between("latency", 3, 5), [](const SteppedRun& run) {
    const auto effects_at = [&](Duration time) {
      run.advance_to(time);
      const auto& faults = run.simulation.ledger().entries();
      return std::array{faults.at(0).effects, faults.at(1).effects};
    };
    const auto [outer, inner] = effects_at(5001ms);
    EXPECT_GT(inner, 0U);
    const auto later = effects_at(7001ms);
    EXPECT_GT(later[0], outer);
    EXPECT_EQ(later[1], inner);
    EXPECT_EQ(effects_at(9s), later);
  });
}

TEST(MixedFaults, HealingOneDiskFaultEarlyLeavesTheOthers) {
  run_in_steps("", fault_between("disk_stall", 1, 20) + fault_between("disk_stall", 2, 6) + fault_between("disk_full", 3, 20),
               [](const SteppedRun& run) {
                 run.advance_to(4s);
                 run.simulation.end_fault(1);
                 EXPECT_EQ((run.disk.device().stalled_until() - run.simulation.now()) / 1ms, 2000);
                 EXPECT_LT(run.disk.capacity_bytes(), run.broker.options().profile.disk.capacity_bytes);
               });
}

TEST(MixedFaults, ACpuThatSlowsInTwoStepsBreachesALatencyBound) {
  const auto scenario = parse_scenario(R"(title = "steps"
cluster = { costs = { request = "1ms" } }
topic = [{ name = "t" }]
workload = [{ produce = "t", rate = "5/s" }]
fault = [{ at = "1s", slow_cpu = { factor = "2x", for = "4s" } }, { at = "5s", slow_cpu = { factor = "100x", for = "30s" } }]
expect = { latency_p99_max = "50ms" }
run = { duration = "10s" })",
                                       "steps.toml", "steps");
  EXPECT_EQ(run_scenario(scenario.value(), {}).value().verdict, Verdict::failed);
}

}  // namespace
}  // namespace squall::scenarios
