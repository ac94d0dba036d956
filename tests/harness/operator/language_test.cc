// Operator steps and load keys: rejected combinations, printing and shrinking.
#include "sim/scenario/language/print.h"
#include "sim/scenario/plan/server_config.h"
#include "sim/search/shrink/edits.h"
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;
using namespace testing;

std::string rejection(const Incident& incident) {
  const auto scenario = incident.parse();
  if (!scenario) return scenario.error().to_string();
  const auto configs = configure_servers(*scenario, make_plan(*scenario, 1));
  return configs ? "" : configs.error().to_string();
}

TEST(OperatorLanguage, RejectsWhatCannotWorkWithPlaceAndRemedy) {
  const auto step = [](std::string_view action, const std::string& more = "") {
    return Incident{.rest = fault_at("2s", action) + more};
  };
  const std::vector<std::pair<Incident, std::string>> rows{
      {{.cluster = zookeeper_mode, .consumer = "group = 'g'\nprotocol = 'consumer'"}, "needs KRaft"},
      {{.consumer = "group = 'g'\nsession_timeout = '2s'"}, "set group.min.session.timeout.ms"},
      {{.cluster = kraft_mode + "\nconfig.group.max.size = 1", .consumer = "group = 'g'\nclients = 2"}, "use fewer clients"},
      {{.topic = "config.cleanup.policy = 'compact'"}, "compacted topic"},
      {{.topic = "config = { retention.ms = 1, 'retention.ms' = 2 }"}, "set twice"},
      {{.consumer = "rack = 'rack-1'"}, "set `racks`"},
      {{.consumer = "rack = 'east'"}, "racks are named"},
      {{.consumer = "group = 'g'\npartition_work = { 1 = '1s' }"}, "has no partition 1"},
      {{.producer = "rate = '1/s'\nrate_changes = [{ at = '1s', to = '9M/s' }]", .seconds = 60}, "exceeds the limit"},
      {{.producer = "rate = '0MB/s'"}, "must be at least"},
      {{.producer = "rate_changes = [{ at = '1s', to = '1/s' }]"}, "needs `rate`"},
      {{.producer = "rate = '1/s'\nrate_changes = [{ at = '1h', to = '1/s' }]"}, "never reached"},
      {{.producer = "rate = '1/s'\nrate_changes = [{ at = '2s', to = '1/s' }, { at = '1s', to = '1/s' }]"}, "previous change"},
      {{.topic = "", .consumer = "group = 'g'", .rest = fault_at("2s", "remove_broker = {}")}, "__consumer_offsets needs"},
      {{.rest = "[swarm]\ncount = 1\nbetween = '1s'\nfaults = ['remove_broker']"}, "write it as a [[fault]]"},
      {step("remove_broker = {}"), "add a broker first"},
      {step("remove_broker = { node = 'controller.1' }"), "some of the brokers"},
      {step("every = '1s'\nadd_broker = {}"), "cannot repeat"},
      {step("reassign = { partition = 'orders/0', to = [4] }"), "broker 4 never exists"},
      {step("reassign = { partition = 'orders/0', to = [4] }", fault_at("3s", "add_broker = {}")), "added later"},
      {step("reassign = { partition = 'orders/0', to = [1] }", fault_at("1s", "remove_broker = { node = 'broker.1' }")),
       "removed earlier"},
      {step("reassign = { partition = 'orders/0', to = [1, 1] }"), "different broker ids"},
      {step("reassign = { partition = 'order/0', to = [1] }"), "did you mean \"orders\""},
      {step("alter_config = { topic = 'orders', config.retention.mss = 1 }"), "did you mean \"retention.ms\""},
      {step("alter_config = { topic = 'orders', config.min.insync.replicas = 0 }"), "Invalid value"},
      {step("alter_config = { broker = 1, config.min.insync.replicas = 2 }"), "remove `broker`"},
      {step("alter_config = { config.num.replica.fetchers = 2 }"), "rolling_restart"},
      {step("rolling_restart = { config.replica.lag.time.max.ms = 100 }"), "replica.fetch.wait.max.ms"},
  };
  for (const auto& [incident, message] : rows)
    EXPECT_THAT(rejection(incident), AllOf(ContainsRegex("^x.toml:[1-9]"), HasSubstr(message)));
}

TEST(OperatorLanguage, AcceptsMisconfigurationsThatARunCanShow) {
  EXPECT_EQ(rejection({.producer = "rate = '1/s'\nrecord_size = '2MB'"}), "");
  EXPECT_EQ(rejection({.topic = "config.min.insync.replicas = 3"}), "");
  EXPECT_EQ(rejection({.consumer = "group = 'g'\nsession_timeout = '2s'\nstop = '3s'"}), "");
}

// In the printer's own spelling.
const std::vector<std::string> printed_keys{
    R"(rate_changes = [{ at = "1s", to = "50/s", over = "2s" }, { at = "4s", to = "5/s" }])",
    R"(partition_work = { 1 = "20ms" })",
    R"(rack = "rack-3")",
    R"(add_broker = { rack = "rack-2" })",
    R"(reassign = { partition = ["orders/0", "orders/1"], to = [4, 2], throttle = "1MiB" })",
    R"(alter_config = { topic = "orders", config = { "retention.ms" = 5, "segment.ms" = 7 } })",
    R"(alter_config = { broker = 4, config = { "leader.replication.throttled.rate" = 9 } })",
    R"(rolling_restart = { config = { "log.roll.ms" = 9 }, for = "3s", wait = "none", pause = "2s" })",
    R"(remove_broker = { node = "broker.4", throttle = "2MiB" })"};

Scenario with_every_key() {
  Incident incident{.cluster = kraft_mode + "\nracks = 3",
                    .topic = "partitions = 2",
                    .producer = "rate = '9/s'\n" + printed_keys[0],
                    .consumer = "group = 'g'\n" + printed_keys[1] + "\n" + printed_keys[2],
                    .seconds = 20};
  for (std::size_t at = 3; at < printed_keys.size(); ++at) incident.rest += fault_at(fmt::format("{}s", at), printed_keys[at]);
  return incident.parse().value();
}

TEST(OperatorLanguage, EveryKeySurvivesPrinting) {
  const std::string text = print_scenario(with_every_key());
  for (const std::string& line : printed_keys) EXPECT_THAT(text, HasSubstr(line));
  EXPECT_EQ(print_scenario(parse_scenario(text, "y.toml", "y").value()), text);
}

TEST(OperatorLanguage, ShrinkerDropsEachKeyAndKeepsAddedBrokers) {
  std::vector<std::string> texts;
  const Scenario scenario = with_every_key();
  for (const Edit& edit : drop_settings(scenario, {})) {
    if (const auto one = apply_edits(scenario, {}, std::span{&edit, 1})) texts.push_back(print_scenario(*one));
  }
  for (const char* part :
       {"over =", "partition_work", "rack-3", "rack-2", "orders/1", "1MiB", "segment.ms", "log.roll.ms", "wait ="}) {
    EXPECT_THAT(texts, Contains(Not(HasSubstr(part))));
  }
  EXPECT_THAT(texts, Each(HasSubstr("broker.4")));
}

}  // namespace
}  // namespace squall::scenarios
