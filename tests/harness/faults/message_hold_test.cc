// The message that message_hold selects, and the change that releases it.
#include <gmock/gmock.h>

#include "core/client/connection.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/runtime/events.h"
#include "tests/harness/faults/composition.h"

namespace squall::scenarios {
namespace {

using namespace std::chrono_literals;

// Sends a Heartbeat of the group "billing" on a new connection. The result becomes true with its response.
std::shared_ptr<bool> send_heartbeat(const SteppedRun& run) {
  auto answered = std::make_shared<bool>(false);
  const runtime::Endpoint broker = run.run.cluster.target.endpoint(run.broker.index(), ListenerKind::client);
  (void)run.on(run.client, [broker, answered](runtime::World& world) {
    protocol::HeartbeatRequest request;
    request.group_id = "billing";
    *answered = client::Connection::open(world, broker, {}).value()->call(request, world.now() + 20s).has_value();
    return 0;
  });
  return answered;
}

void report_rebalance(const SteppedRun& run, std::string_view group) {
  (void)run.on(run.broker, [group](runtime::World& world) {
    world.emit(runtime::EventName::group_rebalancing, {{"group", group}});
    return 0;
  });
}

TEST(HeldMessage, WaitsForTheNthChangeOfItsOwnGroup) {
  for (const std::string message : {"request", "response"}) {
    run_in_steps("", "{ at='1s', message_hold={ api='Heartbeat', nth=2, changes=2, message='" + message + "' } }",
                 [](const SteppedRun& run) {
                   run.advance_to(2s);
                   EXPECT_TRUE(*send_heartbeat(run));
                   const auto second = send_heartbeat(run);
                   EXPECT_TRUE(*send_heartbeat(run));
                   for (const std::string_view group : {"bill", "billing", "other"}) report_rebalance(run, group);
                   EXPECT_FALSE(*second);
                   report_rebalance(run, "billing");
                   EXPECT_TRUE(*second);
                 });
  }
}

TEST(HeldMessage, OverlappingFaultsEachHoldOneMessageUntilTheirOwnLimit) {
  const std::string_view faults =
      "{ at='1s', message_hold={ api='Heartbeat', for='8s' } }, { at='2s', message_hold={ api='Heartbeat', for='4s' } }";
  run_in_steps("", faults, [](const SteppedRun& run) {
    run.advance_to(3s);
    const auto first = send_heartbeat(run);
    const auto second = send_heartbeat(run);
    for (const Duration time : {5900ms, 6100ms, 8900ms, 9100ms}) {
      run.advance_to(time);
      EXPECT_EQ(*first, time > 9s);
      EXPECT_EQ(*second, time > 6s);
    }
  });
}

// The timeline's text for the release. `change` is an action that starts when the message is held.
std::string release_of(std::string_view hold, std::string_view change) {
  const auto scenario = parse_scenario(fmt::format(R"(title = "hold"
cluster.brokers = 3
cluster.controllers = 3
cluster.config = {{ "transaction.state.log.num.partitions" = 1, "broker.heartbeat.interval.ms" = 300 }}
topic = [{{ name = "other", partitions = 3, replication = 3 }}, {{ name = "orders", replication = 3 }}]
workload = [{{ produce = "orders", rate = "5/s" }}, {{ transactions = "other", rate = "2/s", request_timeout = "1s" }}]
fault = [{{ name = "hold", at = "2s", message_hold = {{ {} }} }}, {{ after = "hold", {} }}]
run = {{ duration = "8s" }})",
                                                   hold, change),
                                       "hold.toml", "hold");
  if (!scenario) return scenario.error().to_string();
  const RunResult result = run_scenario(*scenario, {}).value();
  for (const Finding& finding : result.findings) ADD_FAILURE() << finding.what;
  const auto found =
      std::ranges::find_if(result.timeline, [](const TimelineEntry& one) { return one.text.contains("released"); });
  return found == result.timeline.end() ? "" : found->text;
}

TEST(HeldMessage, TheApiDeterminesTheChange) {
  using testing::HasSubstr;
  EXPECT_THAT(release_of("api='Produce', from='client.1'", "restart={ node='leader(orders/0)' }"),
              HasSubstr("leader-elected of orders-0"));
  EXPECT_THAT(release_of("api='MetadataFetch'", "restart={ node='controller.active' }"), HasSubstr("quorum-role-changed"));
  EXPECT_THAT(release_of("api='BrokerHeartbeat', from='broker.2', message='response'", "restart={ node='broker.2' }"),
              HasSubstr("of broker 2"));
  EXPECT_THAT(release_of("api='EndTxn'", "drop_cache={}"), HasSubstr("transaction-state-changed"));
  EXPECT_THAT(release_of("api='WriteTxnMarkers'", "restart={ node='all.brokers' }"), HasSubstr("transaction-state-changed"));
  EXPECT_THAT(release_of("api='Produce', from='client.1'", "restart={ node='controller.active' }"), HasSubstr("at the heal"));
}

}  // namespace
}  // namespace squall::scenarios
