// Faults that repeat in a pattern which independent faults rarely form. They are added to the sampled faults.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/runner/generator/shared_parts.h"

namespace squall::generator {
namespace {

// A process that dies between two disk calls leaves unsynced changes, which its recovery must not take for durable.
void add_interrupted_writes(Draft& draft, const Choices& choices) {
  if (!choices.percent("present", draft.focus == Focus::znodes || draft.focus == Focus::storage ? 35 : 5)) return;
  const std::string_view call = choices.one_of("call", {"sync", "sync", "rename", "create", "delete"});
  Table fault;
  fault.word("name", "interrupted-write").number("times", choices.between("times", 2, 6));
  fault.table("on", Table{}.word("disk", call).number("count", choices.scaled("count", 1, call == "sync" ? 30 : 4)));
  const Table crash = Table{}.word("node", "event.node").time("for", draft.timer(choices, "downtime", 1, 60));
  draft.faults.push_back(fault.table("crash", crash));
}

// The controller fails before it has handled another fault, so its successor must find out what changed.
void add_failover_races(Draft& draft, const Choices& choices) {
  const std::int64_t percent = draft.focus == Focus::groups ? 5 : draft.mode == Mode::zookeeper_mode ? 35 : 10;
  if (draft.brokers < 2 || !choices.percent("present", percent)) return;
  const std::string_view action = choices.one_of("action", {"crash", "power_cut", "restart", "partition", "partition"});
  Table parameters;
  if (action == "partition") {
    // Its session survives, but it misses the controller's updates.
    parameters.word("from", "any.broker").word("to", draft.ensemble > 0 ? "all.brokers" : "all.controllers");
    parameters.time("for", draft.timer(choices, "isolation", 100, 250));
  } else {
    parameters.word("node", choices.one_of("broker", {"leader(orders/0)", "any.broker"}));
    parameters.time("for", draft.timer(choices, "downtime", 1, 80));
  }
  Table first;
  first.word("name", "before-failover").time("at", draft.timer(choices, "at", 50, 200));
  draft.faults.push_back(first.time("every", draft.timer(choices, "every", 300, 500)).table(action, parameters));

  Table second;
  second.word("name", "failover").word("after", "before-failover").number("times", 6);
  second.word("delay", "uniform(1ms, " + time_text(draft.unit) + ")");
  const Table stop = Table{}.word("node", "controller.active").time("for", draft.timer(choices, "failover", 50, 200));
  draft.faults.push_back(second.table(choices.one_of("stop", {"crash", "crash", "pause"}), stop));
}

// A client loses its connections again and again, mostly for less than a session. It must catch up with what it missed.
void add_flaky_client(Draft& draft, const Choices& choices) {
  if (!choices.percent("present", draft.focus == Focus::znodes ? 30 : 5)) return;
  Table parameters;
  parameters.word("from", choices.weighted("client", draft.clients)).word("to", "all.servers").word("mode", "refuse");
  parameters.time("for", draft.timer(choices, "downtime", 10, 80));
  Table fault;
  fault.word("name", "flaky-client").time("every", draft.timer(choices, "every", 100, 200));
  draft.faults.push_back(fault.table("partition", parameters));
  Table reset;
  reset.word("name", "flaky-client-reset").word("after", "flaky-client").number("times", 16);
  draft.faults.push_back(reset.table("reset", Table{}.word("from", "all.clients").word("to", "all.servers")));
}

// Leadership moves several times per session timeout, while delayed fibers still read and write in the old role.
void add_leader_churn(Draft& draft, const Choices& choices) {
  if (draft.focus != Focus::replication || draft.topics.front().replication < 2 || !choices.percent("present", 12)) return;
  Table admin;
  std::vector<std::string> operations{"reassign", "elect-leader"};
  // A follower that truncates may then find the leader's log start at its own end, or inside a batch.
  if (choices.percent("deletions", 35)) operations.emplace_back("delete-records");
  admin.word("admin", "orders").words("operations", operations).word("name", "leader churn");
  admin.word("rate", draft.rate(choices.between("rate", 2, 4)));
  draft.workloads.push_back(admin.time("request_timeout", draft.share(200)).time("stop", draft.duration));
  // The first workload writes to that topic. If it does not wait for followers, an old leader has more to truncate.
  if (choices.percent("weak acks", 50)) {
    draft.workloads.front().erase("idempotence").erase("churn").word("acks", "1").word("rate", draft.rate(24));
    draft.produced_bytes *= 4;  // the rate was at least 4
  }
  // Old batches are not in memory, so reading them waits for the disk.
  Table reader;
  reader.word("consume", "orders").word("name", "rereader").word("rewind", "5%").number("max_bytes", 1);
  draft.workloads.push_back(reader.time("max_wait", draft.share(30)).time("stop", draft.duration));
  Table delays;
  delays.word("node", "all.brokers").percent("rate", choices.between("delayed", 4, 10));
  delays.time("max", draft.timer(choices, "max", 15, 40)).time("for", draft.duration);
  draft.faults.push_back(Table{}.word("name", "delayed-role-changes").word("at", "0s").table("fiber_delay", delays));
}

// A running broker is isolated for longer than its session while topics come and go. It must catch up without a restart.
void add_missed_metadata(Draft& draft, const Choices& choices) {
  if (draft.brokers < 2 || !choices.percent("present", draft.ensemble > 0 ? 20 : 3)) return;
  Table admin;
  admin.word("admin", "passing").words("operations", {"create-topic", "delete-topic"}).word("name", "passing topics");
  // A deletion in ZooKeeper mode waits for every replica, so the isolated broker must not have one.
  admin.word("rate", draft.rate(4)).number("topics", 3).number("topic_replication", 1);
  draft.creates_single_replicas = true;
  draft.workloads.push_back(admin.time("request_timeout", draft.unit).time("stop", draft.duration));
  Table isolation;
  isolation.word("from", "any.broker").word("to", "all.servers").time("for", draft.timer(choices, "isolation", 150, 250));
  Table fault;
  fault.word("name", "missed-metadata").time("at", draft.timer(choices, "at", 100, 200)).time("every", draft.share(400));
  draft.faults.push_back(fault.table("partition", isolation));
}

}  // namespace

void add_fault_patterns(Draft& draft, const Choices& choices) {
  if (draft.calm) return;
  add_interrupted_writes(draft, choices.in("interrupted writes"));
  add_failover_races(draft, choices.in("failover races"));
  add_leader_churn(draft, choices.in("leader churn"));
  add_missed_metadata(draft, choices.in("missed metadata"));
  add_flaky_client(draft, choices.in("flaky client"));
}

}  // namespace squall::generator
