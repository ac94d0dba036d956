#include "sim/features/replication/generator/replication_generator.h"

#include <algorithm>
#include <array>

namespace squall::generator {
namespace {

constexpr auto replication_settings = std::to_array<Setting>({
    {"replica.fetch.max.bytes", 45, Range::bytes, 1, 8192},
    {"replica.fetch.response.max.bytes", 20, Range::bytes, 1, 1 << 16},
    {"replica.fetch.backoff.ms", 100, Range::timer, 3, 60},
    {"replica.socket.timeout.ms", 85, Range::timer, 100, 800},
    {"num.replica.fetchers", 20, Range::number, 1, 3},
    {"replication.quota.window.num", 20, Range::number, 2, 11},
    {"replication.quota.window.size.seconds", 10, Range::number, 1, 3},
});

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

void add_replication(Draft& draft, const Choices& choices) {
  if (draft.brokers < 2) return;
  draft.sample(replication_settings, choices, draft.config);
  if (choices.percent("recovery timeout", 30)) {
    const bool uses_kafka_rule = choices.percent("last leader wins", 50);
    draft.config.millis("squall.unclean.recovery.timeout.ms",
                        uses_kafka_rule ? Duration{0} : draft.timer(choices, "recovery wait", 10, 200));
  }
  // A follower that lags may leave the ISR before or after its broker is fenced.
  const Duration lag = draft.timeout(choices, "lag", draft.calm ? 150 : 50, 500);
  draft.config.millis("replica.lag.time.max.ms", lag);
  draft.config.millis("replica.fetch.wait.max.ms", std::min(lag / 3, draft.timer(choices, "fetch wait", 20, 60)));
  if (draft.calm) {
    draft.config.millis("replica.fetch.wait.max.ms", draft.share(12)).millis("replica.fetch.backoff.ms", draft.share(6));
  }
  const bool has_slow_link = draft.hardware == "laptop" && draft.unit < std::chrono::seconds{1};
  const bool has_slow_sync = draft.hardware == "hdd-1g" && draft.unit < std::chrono::seconds{4};
  if (has_slow_link || has_slow_sync) {
    // With one batch per round trip or per sync, a follower would never catch up.
    for (const char* limit : {"replica.fetch.max.bytes", "replica.fetch.response.max.bytes"})
      draft.config.number(limit, draft.size(choices, limit, 2048, 1 << 16));
  }
  draft.followers_wait_for_bytes = choices.percent("min bytes", 10);
  if (draft.followers_wait_for_bytes) {
    // Batches of one record cannot grow, so a producer would fall behind if each of them waited for the fetch's timeout.
    const std::int64_t min_bytes = draft.record_bytes > 0 ? draft.batch_bytes() : choices.scaled("min bytes value", 1, 4096);
    draft.config.number("replica.fetch.min.bytes", min_bytes);
    // With lower limits than this, every fetch would wait, and followers would fall behind.
    for (const char* limit : {"replica.fetch.max.bytes", "replica.fetch.response.max.bytes", "fetch.max.bytes"})
      draft.config.number(limit, 1 << 16);
  }
  if (draft.racks > 0 && choices.percent("follower reads", 70)) {
    draft.config.word("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector");
  }

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::replication, base); };
  draft.servers.push_back({"leader(orders/0)", weight(6)});
  if (draft.topics.front().replication > 1) {
    draft.servers.push_back({"in_sync_follower(orders/0)", weight(2)});
    draft.servers.push_back({"follower(orders/0)", weight(2)});
  }
  const Table first_partition = Table{}.word("partition", "orders-0");
  draft.transitions.push_back({{"leader-elected", first_partition, 2}, weight(4)});
  draft.transitions.push_back({{"isr-shrunk", first_partition, 2}, weight(3)});
  draft.transitions.push_back({{"isr-expanded", first_partition, 2}, weight(3)});
  draft.transitions.push_back({{"high-watermark-moved", {}, 30}, weight(1)});
  draft.transitions.push_back({{"log-truncated", {}, 1}, weight(1)});
}

// The replica that has been away longest returns first. The controller must wait for a better one, or elect it uncleanly.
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
