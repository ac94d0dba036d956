#include "sim/search/aimed/everyday_patterns.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

namespace squall::scenarios::aimed {
namespace {

using namespace std::chrono_literals;

// A JVM keeps an address for 30 s, and clients wait up to 30 s for a connection to a silent one.
constexpr Duration address_recovery = 65s;

void replace_broker_pods(Episode& episode, bool at_once) {
  if (at_once) {
    episode.begin("restart", Table{}.word("node", "all.brokers").time("for", 5s));
  } else {
    episode.begin("rolling_restart", Table{}.time("for", 3s).word("wait", "strimzi"));
    episode.wait(8s * episode.program.brokers);
  }
  episode.wait(address_recovery);
}

// Successive turns take different topics.
const std::string& topic_of_turn(const Episode& episode, const std::vector<std::string>& topics) {
  return topics[episode.turn % topics.size()];
}

void move_topic(Episode& episode, const std::string& topic, const std::vector<std::int32_t>& brokers) {
  episode.set_up([&] { episode.begin("reassign", Table{}.word("partition", topic).numbers("to", brokers)); });
  episode.wait(3s);
}

void write_bad_input(Episode& episode, std::string_view kind, std::int64_t count) {
  const std::string& topic = topic_of_turn(episode, episode.program.fed_topics);
  episode.begin("bad_input", Table{}.word("topic", topic).word("kind", kind).number("count", count));
  episode.wait(8s);
}

}  // namespace

void changed_addresses(Episode& episode) {
  episode.needs.kubernetes = Table{}.word("dns", episode.turn % 2 == 0 ? "missing" : "stale");
  replace_broker_pods(episode, episode.turn % 3 == 1);
}

void reused_addresses(Episode& episode) {
  episode.needs.kubernetes = Table{}.word("old_address", "reused").time("dns_delay", 10s);
  replace_broker_pods(episode, episode.turn % 2 == 1);
}

// The restart is controlled, so the replica keeps its records.
void single_replica(Episode& episode) {
  const std::string& topic = topic_of_turn(episode, episode.program.topics_to_move);
  const auto broker = static_cast<std::int32_t>(episode.random.between(1, 3));
  const Duration downtime = episode.between(8s, 20s);
  move_topic(episode, topic, {broker});
  episode.begin("restart", Table{}.word("node", "broker." + std::to_string(broker)).time("for", downtime));
  episode.wait(downtime + 10s);
  move_topic(episode, topic, {1, 2, 3});
}

// The new topic has lower leader epochs than the old one, and some clients then ignore its metadata.
void recreated_topic(Episode& episode) {
  const std::string& topic = topic_of_turn(episode, episode.program.topics_to_recreate);
  episode.needs.deletes_records = true;
  if (std::ranges::count(episode.program.topics_to_move, topic) > 0) {
    for (const std::vector<std::int32_t>& brokers : {std::vector{1, 2}, {2, 3}, {3, 1}, {1, 2, 3}})
      move_topic(episode, topic, brokers);
  }
  episode.begin("recreate_topic", Table{}.word("topic", topic).time("pause", episode.between(500ms, 5s)));
  episode.wait(20s);
}

// After the first token has expired, the reset needs a new login on every connection.
void expiring_token(Episode& episode) {
  constexpr Duration lifetime = 1min;
  episode.needs.token_lifetime = lifetime;
  episode.wait(lifetime + 10s);
  episode.begin("reset", episode.to_brokers());
  episode.wait(15s);
}

void repeated_input(Episode& episode) { write_bad_input(episode, "repeated", episode.random.between(3, 10)); }
void malformed_input(Episode& episode) { write_bad_input(episode, "malformed", 1); }
void tombstone_input(Episode& episode) { write_bad_input(episode, "tombstone", 1); }
void unknown_schema_input(Episode& episode) { write_bad_input(episode, "unknown_schema", 1); }

}  // namespace squall::scenarios::aimed
