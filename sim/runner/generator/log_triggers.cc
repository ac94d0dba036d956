#include "sim/runner/generator/log_triggers.h"

#include <algorithm>
#include <initializer_list>

namespace squall::generator {

void add_log_transitions(Draft& draft) {
  const auto add = [&](bool applies, std::int64_t weight, std::initializer_list<const char*> lines) {
    for (const char* line : lines) {
      if (applies) draft.transitions.push_back({{line, {}, 2, "log"}, weight});
    }
  };
  const auto has_workload = [&](std::string_view key) {
    return std::ranges::any_of(draft.workloads, [key](const Table& one) { return one.has(key); });
  };
  add(true, draft.weight(Focus::replication, 1),
      {"Truncating to offset", "Shrinking ISR", "ISR updated to", "starts at leader epoch", "Rolled new log segment",
       "Deleting segment"});
  add(draft.has_quorum(), draft.weight(Focus::metadata, 1),
      {"Completed transition to Leader", "Becoming the active controller", "Creating new KRaft snapshot", "Fencing broker"});
  add(has_workload("group"), draft.weight(Focus::groups, 1),
      {"Scheduling loading of", "Preparing to rebalance", "Stabilized group", "Bumped group epoch"});
  add(draft.has_transactions, draft.weight(Focus::transactions, 2),
      {"Loading transaction metadata from", "Initialized transactionalId"});
  add(draft.focus == Focus::compaction, 6, {"Beginning cleaning of log", "Swapping in cleaned segment"});
  add(draft.tables.contains("store"), 8, {" - [RemoteLogManager=", "to remote storage"});
  add(draft.mode == Mode::migration, 16, {"transitioning from"});
}

Table sample_start_fault(const Draft& draft, const Choices& choices) {
  const std::string_view line =
      choices.one_of("line", {"Loading logs from log dir", "Recovering unflushed segment", "Loading producer state",
                              "Successfully registered broker", "The broker has caught up", "Scheduling loading of",
                              "Scheduling loading of", "Loading transaction metadata from"});
  Table fault = Table{}
                    .word("name", "during-start")
                    .table("on", Table{}.word("log", line).number("count", choices.scaled("count", 1, 2)));
  const Duration lasts = draft.timer(choices, "length", 20, 250);
  const std::string_view action =
      choices.one_of("action", {"partition", "pause", "disk_stall", "restart", "crash", "power_cut"});
  if (action == "partition")
    return fault.table(action, Table{}.word("from", "event.node").word("to", "all.servers").time("for", lasts));
  if (action == "power_cut") fault.flag("spare_last_copy", true);
  return fault.table(action, Table{}.word("node", "event.node").time("for", lasts));
}

}  // namespace squall::generator
