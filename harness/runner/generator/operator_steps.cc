// Operator steps and changes of the quorum's voters, which run while the faults do.
#include <algorithm>

#include "harness/runner/generator/shared_parts.h"

namespace squall::generator {
namespace {

class StepWriter {
 public:
  StepWriter(Draft& draft, const Choices& choices) : draft_{draft}, choices_{choices} {}

  // Adds the step to so many percent of the scenarios. Returns its table, or null.
  Table* maybe(std::string_view action, std::int64_t percent, const Table& parameters) {
    const Choices own = choices_.in(action);
    if (!own.percent("present", percent)) return nullptr;
    Table step;
    step.word("name", action).time("at", draft_.duration * own.between("at", 2, 70) / 100).table(action, parameters);
    return &draft_.faults.emplace_back(std::move(step));
  }

 private:
  Draft& draft_;
  const Choices& choices_;
};

void add_voter_changes(Draft& draft, const Choices& choices) {
  StepWriter steps{draft, choices};
  for (const std::string_view action : {"add_voter", "remove_voter"}) {
    if (draft.voters_join && action == "remove_voter") continue;  // it would join again at once
    const std::string_view node = choices.in(action).one_of("node", {"any.controller", "any.controller", "controller.active"});
    Table parameters;
    parameters.word("node", action == "add_voter" ? "any.controller" : node)
        .flag("direct", choices.in(action).percent("direct", 40));
    if (Table* step = steps.maybe(action, 80, parameters)) {
      step->time("every", draft.timer(choices.in(action), "every", 50, 400));
      if (!choices.in(action).percent("then an election", 40)) continue;
      Table election;
      election.word("name", "election-after-" + std::string{action}).word("after", action).number("times", 3);
      election.word("delay", "uniform(1ms, " + time_text(draft.unit) + ")");
      const Table stop = Table{}.word("node", "controller.active").time("for", draft.timer(choices, "downtime", 10, 200));
      draft.faults.push_back(election.table("crash", stop));
    }
  }
  // A new leader must not change the voters before it has committed a record of its own epoch.
  if (!draft.voters_join && choices.percent("at an election", 40)) {
    const Table on = Table{}.word("event", "quorum-role-changed").table("where", Table{}.word("role", "leader"));
    draft.faults.push_back(Table{}
                               .word("name", "early-voter-change")
                               .table("on", on)
                               .number("times", 4)
                               .table(choices.one_of("early change", {"add_voter", "remove_voter"}),
                                      Table{}.word("node", "any.controller").flag("direct", true)));
  }
  if (draft.combined) return;
  if (Table* step = steps.maybe("replace_voter", 15, Table{}.time("for", draft.timer(choices, "replacement", 10, 300)))) {
    step->flag("spare_last_copy", true);
  }
}

Table sample_reassignment(const Draft& draft, const Choices& choices) {
  const Topic& topic = draft.topics.front();
  const std::int64_t first = choices.between("first", 0, draft.brokers - 1);
  std::vector<std::int32_t> replicas;
  for (std::int64_t nth = 0, count = choices.between("replicas", topic.replication, draft.brokers); nth < count; ++nth) {
    replicas.push_back(static_cast<std::int32_t>((first + nth) % draft.brokers + 1));
  }
  Table parameters;
  parameters.word("partition", choices.percent("whole topic", 50) ? topic.name : topic.name + "/0").numbers("to", replicas);
  if (choices.percent("throttled", 40)) {
    // Fetches of in-sync followers count against the throttle (KIP-73), so it must exceed what all followers need.
    const std::int64_t needed = draft.produced_bytes * draft.brokers * 1000 / (draft.unit / std::chrono::milliseconds{1});
    parameters.number("throttle", needed + choices.scaled("throttle", 16'384, 1 << 20));
  }
  return parameters;
}

Table sample_config_change(const Draft& draft, const Choices& choices) {
  const Topic& topic = draft.topics.front();
  Table config;
  if (choices.percent("cluster default", 20)) {
    // It applies to the offsets topic, which has two replicas or more, and to the topics of admin clients.
    config.number("min.insync.replicas", choices.between("default min ISR", 1, std::min<std::int64_t>(draft.brokers, 2)));
    return Table{}.table("config", config);
  }
  switch (choices.between("setting", 0, 3)) {
    case 0: config.number("min.insync.replicas", choices.between("min ISR", 1, topic.replication)); break;
    case 1: config.number("flush.messages", choices.one_of("flush", {1, 1000})); break;
    case 2: config.flag("unclean.leader.election.enable", choices.percent("unclean", 50)); break;
    default: config.number("segment.bytes", choices.scaled("segment", 2048, 16'384)); break;
  }
  return Table{}.word("topic", topic.name).table("config", config);
}

}  // namespace

void add_operator_steps(Draft& draft, const Choices& choices) {
  if (draft.mode == Mode::migration) return;
  if (draft.dynamic_voters && !draft.calm) add_voter_changes(draft, choices);
  StepWriter steps{draft, choices};
  // An unregistered broker is no longer eligible to lead, so the other replicas must not lose data.
  if (draft.only_stops && draft.mode == Mode::kraft) steps.maybe("unregister_broker", 40, {});
  // A step must finish within a fixed time after the heal.
  if (draft.unit > std::chrono::seconds{2}) return;
  Table restart;
  restart.word("node", draft.has_brokers() && choices.percent("only brokers", 60) ? "all.brokers" : "all.servers");
  restart.time("for", draft.timer(choices, "downtime", 1, 150))
      .word("wait", choices.one_of("wait", {"isr", "started", "none"}));
  steps.maybe("rolling_restart", 8, restart);
  if (!draft.has_brokers()) return;
  steps.maybe("alter_config", 8, sample_config_change(draft, choices.in("topic change")));
  if (draft.mode == Mode::single_node) return;
  steps.maybe("add_broker", 3, {});
  // A reassignment may name any broker, so none is removed with it.
  if (steps.maybe("reassign", 10, sample_reassignment(draft, choices.in("reassignment"))) != nullptr) return;
  const bool has_spare_broker =
      draft.brokers > 3 && !(draft.combined && draft.controllers >= draft.brokers) &&
      std::ranges::all_of(draft.topics, [&](const Topic& one) { return one.replication < draft.brokers; });
  // ZooKeeper mode hides a new partition until it has a leader, so the operator cannot see that a stopped broker is its only
  // replica.
  const bool has_zookeeper = draft.mode != Mode::kraft;
  if (!has_spare_broker || (has_zookeeper && draft.creates_single_replicas)) return;
  const Table last_broker = Table{}.word("node", "broker." + std::to_string(draft.brokers));
  draft.removes_zookeeper_broker = steps.maybe("remove_broker", 10, last_broker) != nullptr && has_zookeeper;
}

}  // namespace squall::generator
