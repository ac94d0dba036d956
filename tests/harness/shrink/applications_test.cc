// The fault patterns of `squall test` and the shrinker for applications. No program runs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/protocol/api.h"
#include "sim/scenario/language/fault_episodes.h"
#include "sim/search/aimed/aimed_search.h"
#include "sim/search/shrink/few_runs.h"

namespace squall::scenarios::aimed_tests {
namespace {

using namespace std::chrono_literals;

Scenario pipeline_with(const std::string& faults, Duration duration) {
  const std::string text = R"(title = "t"
cluster = { brokers = 3, controllers = 1 }
topic = [{ name = "in", replication = 3 }, { name = "out", replication = 3 }]
workload = [{ feed = "in", preload = 600 }]
application = [{ name = "app", command = ["app"], replicas = 3 }, { name = "db", command = ["db"], port = 5432 }]
stub = [{}]
run.duration = ")" + time_text(duration) +
                           "\"\n" + faults;
  auto scenario = parse_scenario(text, "t", "t");
  EXPECT_TRUE(scenario) << scenario.error().to_string() << text;
  return scenario.value_or(Scenario{});
}

Scenario scenario_of(const AimedRun& run) {
  Table document;
  for (const Table& fault : run.faults) document.append("fault", fault);
  return pipeline_with(write_toml(document), run.duration);
}

ProgramFacts busy_pipeline() {
  std::map<std::string, std::int16_t> versions;
  for (const protocol::ApiInfo& api : protocol::all_apis()) versions[std::string{api.name}] = api.served().max;
  return {.name = "app",
          .partitions_read = {"in/0"},
          .partitions_written = {"out/0"},
          .topics_to_move = {"in"},
          .topics_to_widen = {"in"},
          .groups = {"g"},
          .services = {"db"},
          .session_timeout = 45s,
          .transaction_timeout = 60s,
          .requests = {{"Fetch", 200},
                       {"Produce", 200},
                       {"OffsetCommit", 4},
                       {"EndTxn", 1},
                       {"TxnOffsetCommit", 1},
                       {"SaslAuthenticate", 3}},
          .file_writes = 200,
          .busy_from = 3s,
          .observed = 20s,
          .may_exit = true,
          .may_restart = true,
          .may_scale = true,
          .may_get_backlog = true,
          .brokers = 3,
          .versions = versions,
          .has_acks_all = true,
          .runs_in_virtual_time = true};
}

TEST(AimedFaults, EveryPatternIsValidAndDestroysNoData) {
  ProgramFacts short_job = busy_pipeline();
  short_job.replicas = 3;
  short_job.work_ends = true;
  short_job.observed = 0s;
  ProgramFacts service = busy_pipeline();
  service.http_responses = service.stub_requests = service.requests["ShareFetch"] = 200;
  service.requests["OffsetFetch"] = service.requests["Heartbeat"] = service.requests["InitProducerId"] = 1;
  service.requests.erase("EndTxn");
  service.uses_registry = service.uses_librdkafka = service.uses_tokens = service.may_get_repeats = true;
  service.fed_topics = service.topics_to_recreate = {"in"};
  std::set<std::string_view> used;
  for (const ProgramFacts& facts : {busy_pipeline(), short_job, service}) {
    AimedSearch search{{facts}, *choose_patterns({"default", "bad-input"}, {}), 1};
    for (int count = 0; count < 70; ++count) {
      const AimedRun run = search.next();
      used.insert(run.patterns.begin(), run.patterns.end());
      const Scenario scenario = scenario_of(run);
      for (const FaultSpec& fault : scenario.faults) EXPECT_EQ(fault_info(fault.kind).harm, Harm::none) << fault.name;
      EXPECT_EQ(std::ranges::count(scenario.faults, FaultKind::recreate_topic, &FaultSpec::kind) > 0,
                run.needs.deletes_records);
    }
  }
  EXPECT_EQ(used.size(), aimed_patterns().size());
}

TEST(AimedFaults, OneRoundOfEpisodesHasEveryPattern) {
  for (const auto& [may_exit, is_costly] : {std::pair{true, false}, {false, true}, {true, true}}) {
    ProgramFacts facts = busy_pipeline();
    facts.has_costly_start = facts.writes_only_at_start = is_costly;
    bool has_shared_start = false;
    facts.may_exit = facts.may_restart = facts.may_scale = may_exit;
    AimedSearch search{{facts}, *choose_patterns({}, {}), 1, /*has_episodes=*/true};
    std::set<std::string_view> used;
    while (search.finished_rounds() == 0) {
      const AimedRun run = search.next();
      used.insert(run.patterns.begin(), run.patterns.end());
      const Scenario scenario = scenario_of(run);
      EXPECT_EQ(has_episodes(scenario.faults), run.patterns.size() > 1);
      for (const FaultSpec& fault : scenario.faults) {
        const std::size_t index = run.has_episodes ? run.patterns_in(episode_of(fault)) - 1 : 0;
        const bool is_first_of_two = run.shares_start && index == 1 && fault.name.starts_with(run.patterns.front());
        EXPECT_TRUE(is_first_of_two || fault.name.starts_with(run.patterns.at(index))) << fault.name;
      }
      has_shared_start = has_shared_start || run.shares_start;
    }
    EXPECT_EQ(has_shared_start, may_exit && is_costly);
    for (int count = 0; count < 10; ++count) EXPECT_FALSE(search.next().shares_start);
    EXPECT_THAT(used, testing::UnorderedElementsAreArray(search.applicable()));
  }
}

TEST(AimedFaults, ProgramThatCannotResumeKeepsItsProcess) {
  ProgramFacts facts = busy_pipeline();
  facts.may_restart = facts.may_scale = false;
  EXPECT_THAT(
      AimedSearch({facts}, *choose_patterns({"kill", "stop", "pause", "scale", "added-partitions"}, {}), 1).applicable(),
      testing::IsEmpty());
}

TEST(AimedFaults, UnknownPatternGetsSuggestion) {
  EXPECT_THAT(choose_patterns({}, {"kil"}).error(), testing::HasSubstr("\"kill\""));
}

class PredicateTrials final : public Trials {
 public:
  explicit PredicateTrials(std::function<bool(const Scenario&)> fails) : fails_{std::move(fails)} {}

  static Failure failure_of(const Scenario& scenario) {
    Failure failure;
    for (std::size_t index = 0; index < scenario.faults.size(); ++index) {
      failure.firings.push_back({index, Duration{scenario.faults[index].at.least()}, 1s, {}, {}, {}});
    }
    return failure;
  }

  std::vector<std::optional<Failure>> run(const std::vector<Trial>& trials, const Failure& /*like*/,
                                          Wanted /*wanted*/) override {
    std::vector<std::optional<Failure>> failures(trials.size());
    for (std::size_t at = 0; at < trials.size(); ++at) {
      ++runs;
      if (!fails_(trials[at].scenario)) continue;
      failures[at] = failure_of(trials[at].scenario);
      break;
    }
    return failures;
  }
  [[nodiscard]] std::size_t batch_size() const override { return 1; }
  [[nodiscard]] double spent() const override { return 0; }
  Scenario shrunk(const Scenario& scenario) { return shrink(scenario, failure_of(scenario), *this, {}).scenario; }
  [[nodiscard]] std::size_t undecided() const override { return deaths; }

  int runs = 0;
  std::size_t deaths = 0;

 private:
  std::function<bool(const Scenario&)> fails_;
};

Scenario with_eight_kills() {
  std::string faults;
  for (const char digit : std::string{"12345678"}) {
    faults +=
        std::string{"[[fault]]\nname = \"k"} + digit + "\"\nat = \"" + digit + "0s\"\ncrash.node = \"application(app)\"\n";
  }
  return pipeline_with(faults, 100s);
}

bool has_fault(const Scenario& scenario, std::string_view name) {
  return std::ranges::count(scenario.faults, name, &FaultSpec::name) > 0;
}

TEST(FewRuns, FindsOneFaultOfEightAndKeepsTheCluster) {
  PredicateTrials trials{[](const Scenario& one) { return has_fault(one, "k6"); }};
  const Scenario small = trials.shrunk(with_eight_kills());
  ASSERT_EQ(small.faults.size(), 1U);
  EXPECT_EQ(small.run.duration, 12s);
  EXPECT_EQ(small.applications.front().replicas.least(), 1);
  EXPECT_LT(small.feeds.front().preload, 50);
  EXPECT_EQ(small.cluster.brokers, 3);
  EXPECT_LE(trials.runs, 12);
}

TEST(FewRuns, KeepsTwoFaultsThatAreBothNeeded) {
  PredicateTrials trials{[](const Scenario& one) { return has_fault(one, "k2") && has_fault(one, "k7"); }};
  EXPECT_EQ(trials.shrunk(with_eight_kills()).faults.size(), 2U);
}

TEST(FewRuns, AFaultIsNeededOnlyIfARunWithoutItHasPassed) {
  const Scenario scenario = with_eight_kills();
  for (const bool dies : {false, true}) {
    PredicateTrials trials{[&](const Scenario& one) {
      if (dies && one.faults.size() == 1 && has_fault(one, "k7")) ++trials.deaths;
      return has_fault(one, "k2") && has_fault(one, "k7");
    }};
    const Shrunk small = remove_needless_faults({scenario, PredicateTrials::failure_of(scenario)}, trials, {});
    EXPECT_EQ(small.scenario.faults.size(), 2U);
    EXPECT_EQ(small.scenario.run.duration, 100s);
    EXPECT_EQ(small.needs_each_fault, !dies);
  }
}

TEST(FewRuns, UndoesEditsWithWhichTheProgramFailsWithoutFaults) {
  PredicateTrials trials{[](const Scenario& one) { return has_fault(one, "k6") || one.run.duration < 100s; }};
  const Scenario small = trials.shrunk(with_eight_kills());
  EXPECT_EQ(small.faults.size(), 1U);
  EXPECT_EQ(small.run.duration, 100s);
}

TEST(FewRuns, KeepsTheRestartAfterAddedPartitions) {
  PredicateTrials trials{[](const Scenario& one) { return has_fault(one, "added-partitions"); }};
  AimedSearch search{{busy_pipeline()}, *choose_patterns({"added-partitions"}, {}), 1};
  const Scenario small = trials.shrunk(scenario_of(search.next()));
  ASSERT_EQ(small.faults.size(), 2U);
  EXPECT_EQ(small.faults.back().kind, FaultKind::restart);
}

}  // namespace
}  // namespace squall::scenarios::aimed_tests
