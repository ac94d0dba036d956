#include "sim/search/aimed/race_patterns.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "sim/search/aimed/error_patterns.h"

namespace squall::scenarios::aimed {
namespace {

using namespace std::chrono_literals;

// Each step of the protocol then takes long enough for another fault to hit it.
Table slow_links(Episode& episode, Duration time) {
  return episode.to_brokers().time("add", episode.between(80ms, 300ms)).time("for", time);
}

Table short_restart(const Episode& episode) {
  return Table{}.word("node", "application(" + episode.program.name + ")").time("for", 1s);
}

// Frequent delays are short, so that the program still gets its work done.
Table delays_of(const Episode& episode, Duration time) {
  const bool is_frequent = episode.turn % 2 == 0;
  return Table{}
      .word("node", "applications(" + episode.program.name + ")")
      .percent("rate", is_frequent ? 10 : 1)
      .time("max", is_frequent ? 50ms : 2s)
      .time("for", time);
}

}  // namespace

// The reset adds the code that handles errors.
void thread_delays(Episode& episode) {
  episode.begin("fiber_delay", delays_of(episode, 8s));
  episode.then(episode.between(3s, 5s), "reset", episode.to_brokers());
  episode.wait(10s);
}

// Threads are started and joined, and the group rebalances.
void thread_delays_at_restart(Episode& episode) {
  episode.begin("fiber_delay", delays_of(episode, 6s));
  episode.then(1s, "restart", short_restart(episode));
  episode.wait(episode.program.busy_from + 10s);
}

// The later resets hit handshakes, look-ups and retries.
void repeated_resets(Episode& episode) {
  episode.begin("latency", slow_links(episode, 10s));
  for (int count = 0; count < 7; ++count) episode.then(episode.between(300ms, 1800ms), "reset", episode.to_brokers());
  episode.wait(5s);
}

// Members come and go while others still commit, join or fetch their offsets.
void overlapping_rebalances(Episode& episode) {
  const ProgramFacts& program = episode.program;
  episode.begin("latency", slow_links(episode, 30s));
  for (const std::int64_t added : {1, 2, 1, 2, 0}) {
    episode.begin(
        "scale",
        Table{}.word("application", program.name).number("replicas", std::min<std::int64_t>(program.replicas + added, 32)));
    const std::string api = episode.one_of({"OffsetFetch", "OffsetCommit", "SyncGroup", "Fetch"});
    episode.begin("response_delay", episode.to_brokers().word("api", api).time("by", episode.between(1s, 4s)).time("for", 10s));
    episode.wait(episode.between(3s, 8s));
  }
}

// One process closes its clients, and the next one bootstraps, without all brokers or without the first.
void restart_in_outage(Episode& episode) {
  const Duration time = episode.between(10s, 14s);
  Table outage = episode.to_brokers().word("mode", episode.turn % 4 < 2 ? "refuse" : "black_hole").time("for", time);
  if (episode.turn % 2 == 1) outage.word("to", "broker.1");
  episode.begin("partition", outage);
  episode.then(1s, "restart", short_restart(episode));
  episode.wait(time + episode.program.busy_from + 5s);
}

void restart_in_rebalance(Episode& episode) {
  episode.begin("latency", slow_links(episode, 10s));
  episode.begin("kafka_error", error_fault(episode, "Heartbeat", "REBALANCE_IN_PROGRESS").time("for", 10s));
  episode.then_at_first({"request", episode.turn % 2 == 0 ? "JoinGroup" : "SyncGroup"}, "restart", Table{}.time("for", 1s));
  episode.wait(episode.program.busy_from + 12s);
}

// The first ListOffsets and Fetch requests carry a leader epoch that has ended.
void leader_moves_at_start(Episode& episode) {
  const std::string topic = episode.one_of(episode.program.topics_to_move);
  episode.begin_at_launch(
      "response_delay",
      episode.to_brokers().word("api", "OffsetFetch").time("by", episode.end() - episode.program.busy_from + 1s));
  episode.begin("latency", slow_links(episode, 6s));
  for (std::int32_t step = 0; step < 6; ++step) {
    episode.begin("reassign", Table{}.word("partition", topic).numbers("to", {(step % 3) + 1, ((step + 1) % 3) + 1}));
    episode.wait(episode.between(500ms, 1s));
  }
  episode.begin("reassign", Table{}.word("partition", topic).numbers("to", {1, 2, 3}));
  episode.wait(4s);
}

// The pause stands for a week without input. The next transaction gets INVALID_PRODUCER_ID_MAPPING.
void expired_transactional_id(Episode& episode) {
  const auto expire_after = [&](Duration time) {
    Table config;
    config.millis("transactional.id.expiration.ms", time)
        .millis("transaction.remove.expired.transaction.cleanup.interval.ms", 1s);
    episode.begin("rolling_restart", Table{}.table("config", config));
    episode.wait(5s * episode.program.brokers);
  };
  episode.set_up([&] { expire_after(5s); });
  episode.then_at_first({"response", "EndTxn"}, "pause", Table{}.time("for", 8s));
  episode.wait(15s);
  expire_after(std::chrono::days{7});
}

}  // namespace squall::scenarios::aimed
