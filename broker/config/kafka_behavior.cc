#include "broker/config/kafka_behavior.h"

#include <algorithm>
#include <array>

#include "broker/config/key_effect.h"

namespace squall::broker {
namespace {

using enum KeyEffect;

// True selects Squall's behaviour, and false Kafka's.
constexpr ConfigKey behavior_switch(std::string_view name, std::string_view doc) {
  return {.name = name, .type = ConfigType::boolean, .default_value = "true", .choices = {}, .doc = doc};
}

constexpr std::array behavior_key_table{
    behavior_switch("squall.io.inline.writes.enable",
                    "Whether `squall.io.offload=adaptive` lets the logic thread write small batches. If false, a node with a "
                    "hung disk keeps its session and its leaderships, as in Kafka."),
    behavior_switch("squall.nonblocking.requests.enable",
                    "If false, a request that waits for a disk blocks one of `num.io.threads` handlers, one of "
                    "`num.network.threads` or a replica fetcher, as in Kafka."),
    only(on_broker,
         behavior_switch(
             "squall.replica.fetch.early.retry.enable",
             "Whether a follower retries after 20 ms if its leader has not yet learned of the election. If false, it "
             "waits `replica.fetch.backoff.ms`, as in Kafka.")),
    only(on_broker, behavior_switch(
                        "squall.replication.throttle.grace.enable",
                        "Whether a replica outside the ISR is exempt from throttles for `replica.lag.time.max.ms` after it has "
                        "caught up. Kafka has no such exemption.")),
    only(on_broker, behavior_switch(
                        "squall.deposed.leader.timeout.enable",
                        "Whether a write that waits for replicas gets REQUEST_TIMED_OUT when the leadership ends. If false, it "
                        "gets NOT_LEADER_OR_FOLLOWER, as in Kafka.")),
    only(on_broker,
         behavior_switch("squall.leader.confirmation.enable",
                         "Whether a broker confirms that it leads before it returns OUT_OF_ORDER_SEQUENCE_NUMBER, or "
                         "OFFSET_OUT_OF_RANGE after its log end. Kafka does not.")),
    only(on_broker,
         behavior_switch(
             "squall.restart.sequence.check.enable",
             "Whether a log that is empty at startup requires a producer's first sequence to be 0. If false, a producer "
             "continues after the loss of the whole log, as in Kafka.")),
    only(on_broker,
         behavior_switch("squall.transaction.hold.enable",
                         "Whether a request waits up to 100 ms for the previous transaction's markers. If false, it gets "
                         "CONCURRENT_TRANSACTIONS, as in Kafka.")),
    only(on_broker, behavior_switch(
                        "squall.first.request.wait.enable",
                        "Whether the request that makes the broker create a topic or fetch its first producer ids succeeds. If "
                        "false, it gets a retriable error, as in Kafka.")),
    only(on_kraft_broker,
         behavior_switch("squall.heartbeat.grace.enable",
                         "Whether a broker waits half a session for a heartbeat's response. If false, it waits "
                         "`broker.heartbeat.interval.ms`, as in Kafka.")),
    behavior_switch("squall.pause.grace.enable",
                    "Whether controllers and group coordinators read waiting heartbeats after a process pause before they "
                    "expire sessions. Kafka does not."),
    only(on_broker,
         behavior_switch("squall.log.group.flush.enable",
                         "Whether concurrent appends share one sync. If false, a flush syncs the indexes, and one for "
                         "`flush.messages` blocks other appends and follower fetches, as in Kafka.")),
    only(
        on_kraft_controller,
        behavior_switch("squall.election.stagger.enable",
                        "Whether voters wait a random time before they replace a silent leader. If false, they often split the "
                        "vote, as in Kafka.")),
    only(on_kraft_broker,
         behavior_switch(
             "squall.replica.registration.wait.enable",
             "Whether a restarted broker replicates only after it has registered. If false, its in-sync followers fetch "
             "while its old session lasts, as in Kafka.")),
    only(
        on_kraft_node,
        behavior_switch("squall.connect.early.retry.enable",
                        "Whether each request to a controller starts a new connection attempt. If false, an unanswered attempt "
                        "lasts 10 s, as in Kafka.")),
    only(on_broker,
         behavior_switch(
             "squall.replica.monotonic.timeout.enable",
             "Whether `replica.socket.timeout.ms` ignores the wall clock. If false, a clock jump can time out a fetch, "
             "as in Kafka.")),
    only(on_kraft_controller,
         behavior_switch("squall.resign.on.failure.enable",
                         "Whether the active controller resigns before it exits on a fatal error. Kafka does not.")),
    only(on_broker,
         behavior_switch("squall.log.repair.enable",
                         "Whether a damaged log is repaired from other replicas. If false, corrupt batches stay, and a leader "
                         "continues without missing records although its followers have them, as in Kafka.")),
};

constexpr auto kafka_behavior_table = [] {
  constexpr auto limits = std::to_array<KafkaBehavior>({
      {"squall.max.pipelined.requests", "1"},
      {"squall.unclean.recovery.timeout.ms", "0"},
      {"squall.log.scrub.bytes.per.second", "0"},
      {"squall.remote.scrub.bytes.per.second", "0"},
      {"squall.log.reserve.bytes", "0"},
      {"squall.log.start.open.max", "-1"},
      {"squall.log.checkpoint.bytes", "0"},
      {"socket.send.buffer.bytes", "102400"},
      {"socket.receive.buffer.bytes", "102400"},
      {"replica.socket.receive.buffer.bytes", "65536"},
  });
  std::array<KafkaBehavior, limits.size() + behavior_key_table.size()> all{};
  std::ranges::transform(behavior_key_table, std::ranges::copy(limits, all.begin()).out,
                         [](const ConfigKey& row) { return KafkaBehavior{row.name, "false"}; });
  return all;
}();

}  // namespace

std::span<const KafkaBehavior> kafka_behaviors() { return kafka_behavior_table; }

bool selects_kafka_behavior(std::string_view key, std::string_view value) {
  return std::ranges::any_of(kafka_behavior_table,
                             [&](const KafkaBehavior& row) { return row.key == key && row.value == value; });
}

std::span<const ConfigKey> behavior_config_keys() { return behavior_key_table; }

}  // namespace squall::broker
