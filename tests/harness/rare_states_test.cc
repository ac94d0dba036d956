// Whole runs with the scenario keys that provoke rare states.
#include <algorithm>

#include "base/reached.h"
#include "tests/harness/operator/incident.h"

namespace squall::scenarios {
namespace {

// Whether the run passes through the coverage probe. It must also pass all checks.
bool run_reaches(const Incident& incident, std::string_view probe) {
  forget_reached();
  const Played run{incident};
  return std::ranges::any_of(reached_points(),
                             [&](const ReachedPoint* one) { return one->name() == probe && one->times() > 0; });
}

std::string admin_doing(std::string_view operation) {
  return fmt::format("[[workload]]\nadmin = 'orders'\noperations = ['{}']\nrate = '4/s'\n", operation);
}

TEST(RareStates, BrokerRejectsARepeatedFetchOfASession) {
  EXPECT_TRUE(run_reaches({.rest = admin_doing("repeat-fetch")}, "broker: a fetch is out of order in its session"));
}

TEST(RareStates, ControllerRejectsWrongEpochs) {
  EXPECT_TRUE(
      run_reaches({.rest = admin_doing("wrong-epoch")}, "controller: a leader knows more than the controller that it asks"));
}

TEST(RareStates, ConsumerFollowsAReplacedTopic) {
  EXPECT_TRUE(run_reaches({.rest = admin_doing("replace-topic")}, "client: a topic is made anew while it is consumed"));
}

TEST(RareStates, CoordinatorRejectsAnOversizedAssignment) {
  const std::string cluster = kraft_mode + "\nconfig.message.max.bytes = 4096\nconfig.group.initial.rebalance.delay.ms = 0";
  EXPECT_TRUE(run_reaches({.cluster = cluster, .rest = admin_doing("large-assignment")},
                          "groups: an assignment is larger than a record may be"));
}

TEST(RareStates, UnregisteredBrokerWithIdZeroRegistersAgain) {
  EXPECT_TRUE(run_reaches(
      {.cluster = kraft_mode + "\nfirst_broker_id = 0", .rest = fault_at("1s", "unregister_broker = { node = 'broker.1' }")},
      "broker: the controller does not know this registration"));
}

}  // namespace
}  // namespace squall::scenarios
