// One message is held across the state change that makes it stale. Other faults cause the message and the change.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "sim/runner/generator/shared_parts.h"
#include "sim/scenario/language/hold_words.h"

namespace squall::generator {
namespace {

// A fault that moves a role or changes a membership. Without an action, the workloads do that.
struct HoldCompanion {
  std::string_view action{};
  std::string_view node{};
  bool outlasts_session = false;
};

struct HoldPattern {
  std::string_view api;
  std::string_view from;
  std::string_view to;
  std::int64_t response_percent = 0;
  HoldCompanion change{};  // starts when the message is held
  HoldCompanion cause{};   // makes a node send a rare message
  std::string_view until = "related";
};
using HoldPatterns = std::vector<Weighted<HoldPattern>>;

bool any_workload_has(const Draft& draft, std::string_view key, std::string_view text = {}) {
  return std::ranges::any_of(draft.workloads, [&](const Table& workload) {
    return std::ranges::any_of(workload.entries(),
                               [&](const Table::Entry& one) { return one.key == key && one.scalar.contains(text); });
  });
}

// The receiver of a held message must survive the companion, and so must the connection.
void add_replica_holds(const Draft& draft, std::string_view broker, HoldPatterns& into) {
  if (draft.brokers < 2 || draft.topics.front().replication < 2) return;
  constexpr std::string_view leader = "leader(orders/0)";
  constexpr std::string_view brokers = "all.brokers";
  constexpr HoldCompanion handover{"restart", leader};
  constexpr HoldCompanion failover{"pause", leader, true};
  constexpr HoldCompanion bounce{"restart", "follower(orders/0)"};
  const auto add = [&](std::int64_t weight, const HoldPattern& one) {
    into.push_back({one, draft.weight(Focus::replication, weight)});
  };
  add(4, {"Fetch", brokers, leader, 100, handover, {}, "leader"});
  add(2, {"Fetch", brokers, leader, 50, failover});
  add(2, {"Fetch", broker, brokers, 0, {"crash", broker}, {}, "registration"});
  add(2, {"Produce", "all.clients", leader, 20, failover});
  add(1, {"Produce", "all.clients", leader, 0, bounce});
  add(3, {"AlterPartition", brokers, "all.servers", 50, handover, bounce});
  add(3, {"AlterPartition", brokers, "all.servers", 50, bounce, bounce});
  add(3, {"AlterPartition", brokers, "all.servers", 0, {"power_cut", broker}, {"restart", broker}, "registration"});
  if (any_workload_has(draft, "consume")) add(1, {"OffsetForLeaderEpoch", "all.nodes", brokers, 70, handover, handover});
  if (draft.ensemble == 0) return;
  constexpr HoldCompanion new_controller{"crash", "controller.active"};
  into.push_back({{"LeaderAndIsr", "all.servers", brokers, 15, new_controller, handover, "controller"}, 25});
  into.push_back({{"UpdateMetadata", "all.servers", brokers, 0, new_controller, handover, "controller"}, 10});
  into.push_back({{"LeaderAndIsr", "all.servers", brokers, 30, bounce, handover}, 15});
  into.push_back({{"ControlledShutdown", broker, brokers, 0, {"crash", broker}, {"restart", broker}}, 10});
}

void add_quorum_holds(const Draft& draft, std::string_view broker, HoldPatterns& into) {
  if (draft.mode != Mode::kraft) return;
  constexpr std::string_view voters = "all.controllers";
  constexpr HoldCompanion handover{"restart", "controller.active"};
  constexpr HoldCompanion failover{"pause", "controller.active", true};
  const auto add = [&](std::int64_t weight, const HoldPattern& one) {
    into.push_back({one, draft.weight(Focus::metadata, weight)});
  };
  add(2, {"BrokerHeartbeat", broker, voters, 0, {"crash", broker}});
  add(1, {"BrokerHeartbeat", broker, voters, 30, {"pause", broker, true}});
  add(1, {"BrokerHeartbeat", broker, voters, 0, {"crash", broker}, {"restart", broker}, "registration"});
  add(1, {"BrokerRegistration", broker, voters, 0, {"crash", broker}, {"restart", broker}});
  if (draft.controllers < 2) return;
  add(3, {"MetadataFetch", "all.servers", "controller.active", 100, handover});
  add(2, {"MetadataFetch", voters, "controller.active", 30, failover});
  add(4, {"Vote", voters, voters, 50, {}, handover});
  add(2, {"BeginQuorumEpoch", voters, voters, 20, handover, handover});
  add(1, {"EndQuorumEpoch", voters, voters, 0, {}, handover});
  if (draft.config.has("metadata.max.retention.bytes"))
    add(1, {"FetchSnapshot", "all.servers", voters, 100, handover, {"crash", "controller.standby", true}});
}

void add_coordinator_holds(const Draft& draft, HoldPatterns& into) {
  const auto add = [&](Focus focus, std::int64_t weight, std::string_view api, HoldCompanion change = {},
                       HoldCompanion cause = {}) {
    into.push_back({{api, "all.nodes", "all.brokers", 15, change, cause}, draft.weight(focus, weight)});
  };
  if (any_workload_has(draft, "transactions", "ledger")) {
    constexpr std::string_view writer = "client(ledger-writers)";
    add(Focus::transactions, 5, "EndTxn");
    add(Focus::transactions, 2, "InitProducerId", {}, {"kill_client", writer});
    if (draft.brokers > 1) add(Focus::transactions, 4, "WriteTxnMarkers");
    if (any_workload_has(draft, "input")) add(Focus::transactions, 3, "TxnOffsetCommit");
    into.push_back({{"Produce", writer, "all.brokers"}, draft.weight(Focus::transactions, 4)});
    // A late response to a broker's verification permits a write after the end of its transaction.
    const HoldPattern verification{
        "AddPartitionsToTxn", "all.nodes", "all.brokers", 60, {"kill_client", "clients(ledger-writers)"}};
    if (draft.brokers > 1) into.push_back({verification, draft.weight(Focus::transactions, 4)});
  }
  if (!any_workload_has(draft, "name", "members 1")) return;
  constexpr HoldCompanion rejoin{"kill_client", "client(members 1)"};
  add(Focus::groups, 5, "OffsetCommit", rejoin);
  add(Focus::groups, 1, "OffsetFetch", rejoin, rejoin);
  if (any_workload_has(draft, "protocol", "consumer")) add(Focus::groups, 8, "ConsumerGroupHeartbeat", rejoin);
  if (!any_workload_has(draft, "protocol", "eager") && !any_workload_has(draft, "protocol", "cooperative")) return;
  add(Focus::groups, 3, "JoinGroup", {}, rejoin);
  add(Focus::groups, 4, "SyncGroup", rejoin, rejoin);
  add(Focus::groups, 1, "Heartbeat", rejoin);
  if (any_workload_has(draft, "stay")) add(Focus::groups, 2, "LeaveGroup");
}

void add_hold_companion(Draft& draft, const HoldCompanion& companion, Table fault, const Choices& choices) {
  if (companion.action.empty()) return;
  const Duration lasts =
      companion.outlasts_session ? draft.timer(choices, "for", 130, 250) : draft.timer(choices, "for", 2, 40);
  if (companion.action == "power_cut") fault.flag("spare_last_copy", true);
  draft.faults.push_back(fault.table(companion.action, Table{}.word("node", companion.node).time("for", lasts)));
}

void add_hold(Draft& draft, const std::string& name, const Choices& choices) {
  const std::string broker = "broker." + std::to_string(choices.between("broker", 1, draft.brokers));
  HoldPatterns patterns;
  add_replica_holds(draft, broker, patterns);
  add_quorum_holds(draft, broker, patterns);
  add_coordinator_holds(draft, patterns);
  if (patterns.empty()) return;
  HoldPattern pattern = choices.weighted("pattern", patterns);
  if (choices.percent("any API", 4)) pattern.api = "any";
  const auto& changes = scenarios::hold_until_words;
  if (choices.percent("any change", 6))
    pattern.until = choices.one_of("until", std::vector<std::string_view>(changes.begin(), changes.end()));
  const Duration at = draft.duration * choices.between("at", 1, 30) / 100;
  const bool is_response = choices.percent("response", pattern.response_percent);
  Table hold;
  hold.word("api", pattern.api).word("from", pattern.from).word("to", pattern.to).word("until", pattern.until);
  hold.word("message", is_response ? "response" : "request").time("for", draft.timer(choices, "for", 500, 900));
  if (pattern.cause.action.empty() || pattern.api == "Vote") hold.number("nth", choices.one_of("nth", {1, 1, 2, 3}));
  // Without a retry, a held marker blocks its transaction.
  if (pattern.api == "WriteTxnMarkers") draft.config.millis("request.timeout.ms", draft.unit);
  // Nobody waits long for a response. A transaction takes three changes to reach the same state again.
  const bool is_transactional = pattern.change.action.empty() && pattern.cause.action.empty();
  if (!is_response && pattern.until == "related")
    hold.number("changes", is_transactional ? choices.between("changes", 1, 4) : choices.one_of("changes", {1, 1, 2}));
  // The receiver may learn of the change later than the node that reports it.
  if (choices.percent("lags", 45)) hold.time("lag", choices.scaled("lag", std::chrono::microseconds{200}, draft.share(40)));
  draft.faults.push_back(Table{}.word("name", name).time("at", at).table("message_hold", hold));
  add_hold_companion(draft, pattern.cause, Table{}.word("name", name + "-cause").time("at", at).word("delay", "1ms"),
                     choices.in("cause"));
  add_hold_companion(draft, pattern.change, Table{}.word("name", name + "-change").word("after", name), choices.in("change"));
}

}  // namespace

void add_held_messages(Draft& draft, const Choices& choices) {
  if (draft.calm || !draft.has_brokers() || !choices.percent("present", 45)) return;
  for (std::int64_t number = choices.between("count", 1, 3); number > 0; --number) {
    const std::string name = "hold-" + std::to_string(number);
    add_hold(draft, name, choices.in(name));
  }
}

}  // namespace squall::generator
