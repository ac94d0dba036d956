// An outage after which the replica that has been away longest returns first. Independent faults rarely line up like this.
// The controller must then wait for a better replica, or elect this one uncleanly and have the others give up records.
#include <cstdint>
#include <string>

#include "harness/search/generator/features.h"

namespace squall::generator {
namespace {

// The log empties while the replicas are away, so that they cannot find a common prefix by leader epochs.
void allow_unclean_election_of_expired_log(Draft& draft, const Choices& choices) {
  Table& config = draft.topics.front().config;
  config.flag("unclean.leader.election.enable", true).number("min.insync.replicas", 1);
  draft.config.millis("unclean.leader.election.interval.ms", draft.unit);
  if (!choices.percent("expires", 70)) return;
  config.millis("retention.ms", draft.timer(choices, "retention", 20, 60));
  draft.config.millis("log.retention.check.interval.ms", draft.share(50));
  // The first workload writes to the first topic.
  draft.workloads.front().time("stop", draft.duration * choices.between("stop", 18, 30) / 100);
}

}  // namespace

void add_stale_replica(Draft& draft, const Choices& choices) {
  if (draft.focus != Focus::replication || draft.calm || draft.duration < 8 * draft.unit) return;
  if (draft.topics.front().replication < 3 || !choices.percent("present", 45)) return;
  if (choices.percent("unclean", 60)) allow_unclean_election_of_expired_log(draft, choices);

  std::int64_t outages = 0;
  const std::int64_t first = choices.between("first", 0, draft.brokers - 1);
  // The times are percentages of the run.
  const auto stop = [&](std::int64_t nth, std::int64_t from, std::int64_t until) {
    const Choices own = choices.in("outage", static_cast<std::uint64_t>(++outages));
    const Duration start = draft.duration * (from + own.between("start", 0, 5)) / 100;
    const Duration end = draft.duration * (until + own.between("end", 0, 5)) / 100;
    Table parameters;
    parameters.word("node", "broker." + std::to_string((first + nth) % draft.brokers + 1)).time("for", end - start);
    Table fault;
    fault.word("name", "outage-" + std::to_string(outages)).time("at", start);
    draft.faults.push_back(fault.table(own.one_of("action", {"crash", "crash", "restart", "power_cut"}), parameters));
  };
  stop(0, 2, 62);
  stop(1, 8, 42);  // it catches up before the others stop
  for (std::int64_t nth = 1; nth < draft.brokers; ++nth) stop(nth, 55, 88);
}

}  // namespace squall::generator
