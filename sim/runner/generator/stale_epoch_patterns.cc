// A node loses a leadership and regains it while some of its fibers or messages are still delayed. They then find the role
// that they expect, and only the epoch shows that they are stale.
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "sim/runner/generator/shared_parts.h"

namespace squall::generator {
namespace {

// For a moment, a good part of the node's fibers or writes is delayed for up to several timeouts. The others go on.
// No delay outlasts its fault, so that lasts long, and a second fault with the same trigger soon sets the rate to zero.
void add_delay_burst(Draft& draft, const Choices& choices, const std::string& name, Table trigger, std::string_view node) {
  const std::string_view action = choices.one_of("delayed", {"fiber_delay", "fiber_delay", "connection_delay"});
  const Duration longest = draft.timer(choices, "max", 250, 500);
  Table delays;
  delays.word("node", node).percent("rate", choices.between("rate", 15, 45)).time("max", longest);
  trigger.number("times", 8);
  draft.faults.push_back(Table{trigger}.word("name", name).table(action, delays.time("for", longest)));
  const std::string moment = action == "fiber_delay" ? "50us" : time_text(draft.timer(choices, "burst", 2, 30));
  const Table none = Table{}.word("node", node).word("rate", "0%").word("for", "1ms");
  draft.faults.push_back(trigger.word("name", name + "-ends").word("delay", moment).table(action, none));
}

// The quorum's leader is isolated until it resigns. The others cannot elect a leader meanwhile, so it often wins again.
void add_reelected_controller(Draft& draft, const Choices& choices) {
  if (draft.mode != Mode::kraft || draft.controllers < 2) return;
  if (!choices.percent("present", draft.focus == Focus::metadata ? 20 : 4)) return;
  Table isolation;
  isolation.word("from", "all.controllers").word("to", "all.controllers").word("mode", "refuse");
  Table fault;
  fault.word("name", "no-quorum").time("at", draft.timer(choices, "at", 20, 100));
  const Duration lasts = draft.check_quorum_timeout + draft.timer(choices, "isolation", 5, 40);
  fault.time("every", lasts + draft.timer(choices, "every", 200, 300));
  draft.faults.push_back(fault.table("partition", isolation.time("for", lasts)));
  if (draft.controllers > 2) {
    // Without one of the standbys, the next leader may need the old leader's vote, and so its longer log.
    Table pause;
    pause.word("name", "absent-standby").word("after", "no-quorum").number("times", 8);
    const Table standby = Table{}.word("node", "controller.standby").time("for", lasts + draft.share(150));
    draft.faults.push_back(pause.table("pause", standby));
  }
  const Table on = Table{}.word("event", "quorum-role-changed").table("where", Table{}.word("role", "resigned"));
  add_delay_burst(draft, choices, "delayed-resignation", Table{}.table("on", on), "event.node");
}

// A partition's leader or a coordinator is fenced, and leads again when it is back or when the preferred leader is elected.
void add_reelected_leader(Draft& draft, const Choices& choices) {
  const bool is_focused = draft.focus == Focus::replication || draft.mode == Mode::zookeeper_mode;
  if (draft.brokers < 2 || !choices.percent("present", is_focused ? 12 : 6)) return;
  const std::string node = "broker." + std::to_string(choices.between("broker", 1, draft.brokers));
  Table admin;
  admin.word("admin", "orders").words("operations", {"elect-leader"}).word("name", "preferred leaders");
  admin.word("rate", draft.rate(2)).time("request_timeout", draft.share(200));
  draft.workloads.push_back(admin.time("stop", draft.duration));
  const std::string_view peers =
      choices.one_of("peers", {draft.ensemble > 0 ? "all.zookeepers" : "all.controllers", "all.servers"});
  Table isolation;
  isolation.word("from", node).word("to", peers).time("for", draft.timer(choices, "isolation", 110, 180));
  Table fault;
  fault.word("name", "leader-fenced").time("at", draft.timer(choices, "at", 50, 150));
  fault.time("every", draft.timer(choices, "every", 300, 450));
  draft.faults.push_back(fault.table(choices.one_of("action", {"clog", "partition"}), isolation));
  Table burst;
  burst.word("after", choices.one_of("moment", {"leader-fenced", "end of leader-fenced"}));
  add_delay_burst(draft, choices, "delayed-leader", std::move(burst), node);
}

// The same delays at any change of a role.
void add_delayed_role_changes(Draft& draft, const Choices& choices) {
  if (!choices.percent("present", 10)) return;
  const std::int64_t brokers = draft.has_brokers() ? 1 : 0;
  const std::string_view event =
      choices.weighted<std::string_view>("event", {{"quorum-role-changed", draft.has_quorum() ? 2 : 0},
                                                   {"zab-role-changed", draft.ensemble > 0 ? 2 : 0},
                                                   {"controller-phase", draft.ensemble > 0 ? 3 * brokers : 0},
                                                   {"coordinator-loaded", draft.focus == Focus::groups ? 4 : 0},
                                                   {"leader-elected", 2 * brokers},
                                                   {"isr-shrunk", draft.brokers > 1 ? 1 : 0}});
  const Table on = Table{}.word("event", event).number("count", choices.between("count", 1, 3));
  add_delay_burst(draft, choices, "delayed-role-change", Table{}.table("on", on), "event.node");
}

}  // namespace

void add_stale_epoch_patterns(Draft& draft, const Choices& choices) {
  if (draft.calm) return;
  add_reelected_controller(draft, choices.in("controller"));
  add_reelected_leader(draft, choices.in("leader"));
  add_delayed_role_changes(draft, choices.in("role changes"));
}

}  // namespace squall::generator
