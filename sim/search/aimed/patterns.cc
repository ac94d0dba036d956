#include "sim/search/aimed/patterns.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "sim/search/aimed/error_patterns.h"
#include "sim/search/aimed/everyday_patterns.h"
#include "sim/search/aimed/race_patterns.h"
#include "sim/search/aimed/service_patterns.h"

namespace squall::scenarios {
namespace aimed {
namespace {

using namespace std::chrono_literals;

// ---- conditions ----

bool always(const ProgramFacts& /*program*/) { return true; }
bool reads(const ProgramFacts& program) { return !program.partitions_read.empty() && program.count_of("Fetch") > 0; }
bool writes(const ProgramFacts& program) { return !program.partitions_written.empty() && program.count_of("Produce") > 0; }
bool uses_partitions(const ProgramFacts& program) { return !program.partitions_read.empty() || writes(program); }
bool commits(const ProgramFacts& program) { return program.count_of("OffsetCommit") + program.count_of("EndTxn") > 0; }
bool transacts(const ProgramFacts& program) { return program.count_of("EndTxn") > 0; }
bool is_only_idempotent(const ProgramFacts& program) { return program.count_of("InitProducerId") > 0 && !transacts(program); }
bool handles_aborts(const ProgramFacts& program) { return transacts(program) && !program.is_streams; }
bool has_group(const ProgramFacts& program) { return !program.groups.empty(); }
bool is_member(const ProgramFacts& program) { return program.session_timeout > 0s; }
bool records_results(const ProgramFacts& program) { return program.file_writes > 0 || program.output_lines >= 10; }
bool restarts(const ProgramFacts& program) { return program.may_restart; }
bool may_exit(const ProgramFacts& program) { return program.may_exit; }
bool scales(const ProgramFacts& program) { return program.may_scale; }
bool lasts(const ProgramFacts& program) { return !program.work_ends || program.observed >= 3s; }
bool has_replicas(const ProgramFacts& program) { return program.replicas > 1; }
bool is_single(const ProgramFacts& program) { return program.replicas == 1; }
bool has_services(const ProgramFacts& program) { return !program.services.empty(); }
bool can_fail_over(const ProgramFacts& program) { return program.brokers > 1; }
bool can_move(const ProgramFacts& program) { return !program.topics_to_move.empty(); }
bool has_three_brokers(const ProgramFacts& program) { return program.brokers >= 3; }
bool shares(const ProgramFacts& program) { return program.count_of("ShareFetch") > 0; }
bool can_stall(const ProgramFacts& program) { return program.uses_librdkafka && program.count_of("OffsetFetch") > 0; }
bool logs_in(const ProgramFacts& program) { return program.count_of("SaslAuthenticate") > 0; }
bool registers_writes(const ProgramFacts& program) {
  return program.count_of("AddPartitionsToTxn") + program.count_of("TxnOffsetCommit") > 0;
}
bool can_widen(const ProgramFacts& program) { return !program.topics_to_widen.empty(); }
bool is_classic_member(const ProgramFacts& program) { return program.count_of("Heartbeat") > 0; }
// A server that exits before it first listens fails the run.
bool may_start_late(const ProgramFacts& program) { return !serves_http(program); }
// It resets to the start of the log, and may repeat records.
bool may_rewind(const ProgramFacts& program) { return program.may_get_backlog && can_widen(program) && !transacts(program); }
bool is_virtual(const ProgramFacts& program) { return program.runs_in_virtual_time; }
bool can_get_backlog(const ProgramFacts& program) { return program.may_get_backlog; }
bool is_fed(const ProgramFacts& program) { return !program.fed_topics.empty(); }
bool may_get_repeats(const ProgramFacts& program) { return program.may_get_repeats; }
bool can_recreate(const ProgramFacts& program) { return !program.topics_to_recreate.empty(); }
bool uses_tokens(const ProgramFacts& program) { return program.uses_tokens; }
bool never_ends(const ProgramFacts& program) { return !program.work_ends; }

template <auto... Conditions>
bool all(const ProgramFacts& program) {
  return (Conditions(program) && ...);
}

template <auto... Conditions>
bool either(const ProgramFacts& program) {
  return (Conditions(program) || ...);
}

// ---- targets and moments ----

std::string one_replica(const Episode& episode) { return "application(" + episode.program.name + ")"; }
std::string all_replicas(const Episode& episode) { return "applications(" + episode.program.name + ")"; }

std::string some_leader(Episode& episode) {
  const ProgramFacts& program = episode.program;
  const bool of_output =
      writes(program) && (program.partitions_read.empty() || program.has_weak_acks || episode.random.chance(2, 3));
  return "leader(" + episode.one_of(of_output ? program.partitions_written : program.partitions_read) + ")";
}

std::string commit_api(Episode& episode) {
  // Regular commits outside a program's transactions are its weak point.
  const std::int64_t plain_commits = episode.program.count_of("OffsetCommit");
  const bool plain = plain_commits > 0 && (!transacts(episode.program) || episode.random.chance(plain_commits > 2 ? 7 : 4, 8));
  return plain ? "OffsetCommit" : "EndTxn";
}

ProgramMoment before(const Episode& episode, const std::string& api) { return {"request", api, episode.program.count_of(api)}; }
ProgramMoment after(const Episode& episode, const std::string& api) { return {"response", api, episode.program.count_of(api)}; }

Table lasting(Duration time) { return Table{}.time("for", time); }
Table on_node(const std::string& node, Duration time) { return lasting(time).word("node", node); }
Table on_requests(const Episode& episode, std::string_view api) { return episode.to_brokers().word("api", api); }

Table rejected_writes(const Episode& episode, Duration time) {
  const std::string_view error = episode.program.has_weak_acks ? "NOT_LEADER_OR_FOLLOWER" : "NOT_ENOUGH_REPLICAS";
  return error_fault(episode, "Produce", error).number("count", 0).time("for", time);
}

// ---- the program's process ----

// A group waits for the session of a killed member to expire.
Duration recovery_from_kill(const ProgramFacts& program) {
  return 2s + program.busy_from + (program.is_static_member ? 0s : program.session_timeout);
}

void kill_at(Episode& episode, const ProgramMoment& moment, std::int64_t times = 1) {
  episode.begin_at(moment, "crash", lasting(1s), times);
  episode.wait(recovery_from_kill(episode.program) * times);
}

// The second kill meets the backlog of the first, when queues and batches are full.
void kill_after_commit(Episode& episode) { kill_at(episode, after(episode, commit_api(episode)), 2); }
void kill_before_commit(Episode& episode) { kill_at(episode, before(episode, commit_api(episode))); }
void kill_before_produce(Episode& episode) { kill_at(episode, before(episode, "Produce")); }
void kill_after_produce(Episode& episode) { kill_at(episode, after(episode, "Produce")); }

void kill_after_fetch(Episode& episode) {
  kill_at(episode, after(episode, "Fetch"));
  const Duration longest = 2ms * (1U << episode.random.below(9));
  episode.delay_last(episode.between(1ms, longest));
}

void kill_after_write(Episode& episode) {
  const ProgramFacts& program = episode.program;
  kill_at(episode, program.file_writes > 0 ? ProgramMoment{"write", "any", program.file_writes}
                                           : ProgramMoment{"output", "any", program.output_lines});
}

void kill_before_first_commit(Episode& episode) {
  episode.begin_at_first(after(episode, "Fetch"), "crash", lasting(3s));
  episode.wait(recovery_from_kill(episode.program));
}

// Records wait in the producer's buffer while offsets can still be committed.
template <bool IsGraceful>
void end_with_unsent_records(Episode& episode) {
  const Duration delay = episode.between(5500ms, 7s);
  episode.begin("kafka_error", rejected_writes(episode, delay + 500ms));
  episode.then(delay, IsGraceful ? "restart" : "crash", on_node(one_replica(episode), 1s));
  episode.wait(IsGraceful ? 8s : recovery_from_kill(episode.program));
}

// Later records are acknowledged by the other brokers, so the last acknowledgement is not a safe position.
void kill_in_partial_outage(Episode& episode) {
  const Duration delay = episode.between(5500ms, 7s);
  const std::string leader = "leader(" + episode.one_of(episode.program.partitions_written) + ")";
  episode.begin("kafka_error", rejected_writes(episode, delay + 500ms).word("to", leader));
  episode.then(delay, "crash", on_node(one_replica(episode), 1s));
  episode.wait(recovery_from_kill(episode.program));
}

// A program that restores its state from a topic must not take an empty poll for the end.
void slow_fetch_after_restart(Episode& episode) {
  const Duration delay = episode.between(11s, 16s);
  episode.begin("crash", on_node(all_replicas(episode), 1s));
  episode.then(500ms, "response_delay",
               on_requests(episode, "Fetch")
                   .time("by", delay)
                   .number("count", episode.program.brokers)
                   .time("for", recovery_from_kill(episode.program) + delay));
  episode.wait(recovery_from_kill(episode.program) + delay);
}

// The second stop comes within the large batch that the first has left.
void stop_in_backlog(Episode& episode) {
  const Duration downtime = episode.between(6s, 10s);
  episode.begin("restart", on_node(all_replicas(episode), downtime));
  episode.wait(downtime);
  episode.then_at_first(after(episode, "Fetch"), "restart", lasting(1s));
  episode.delay_last(episode.between(5ms, 50ms));
  // A program that does not leave its group must first outwait its old session.
  episode.wait(recovery_from_kill(episode.program));
}

void graceful_stop(Episode& episode) {
  const Duration downtime = episode.between(2s, 8s);
  if (reads(episode.program)) {
    episode.begin_at(after(episode, "Fetch"), "restart", lasting(downtime), 2);
    episode.delay_last(episode.between(1ms, 50ms));
    episode.wait(downtime + episode.program.busy_from);
  } else {
    episode.begin("restart", on_node(one_replica(episode), downtime));
  }
  episode.wait(downtime + episode.program.busy_from + 2s);
}

void deploy(Episode& episode) {
  episode.begin("deploy", Table{}.word("application", episode.program.name));
  episode.wait((episode.program.busy_from + 5s) * episode.program.replicas);
}

void scale(Episode& episode) {
  const std::int64_t replicas = episode.program.replicas;
  const auto to = [&](std::int64_t count) {
    return Table{}.word("application", episode.program.name).number("replicas", count);
  };
  const bool shrinks = replicas > 2 || (replicas == 2 && episode.random.chance(1, 2));
  episode.begin("scale", to(shrinks ? replicas - 1 : replicas + 1));
  episode.then(episode.program.busy_from + episode.between(6s, 12s), "scale", to(replicas));
  episode.wait(8s);
}

void pause_past_session(Episode& episode) {
  const Duration time = episode.program.session_timeout + episode.between(5s, 10s);
  const bool at_commit = commits(episode.program) && episode.random.chance(1, 3);
  episode.begin_at(at_commit ? before(episode, commit_api(episode)) : after(episode, "Fetch"), "pause", lasting(time));
  if (!at_commit) episode.delay_last(episode.between(1ms, 10ms));
  episode.wait(time + 8s);
}

// The coordinator looks for expired transactions every 10 seconds.
void pause_past_transaction(Episode& episode) {
  const Duration time = episode.program.transaction_timeout + 12s;
  // Each API reports the fencing in its own way.
  const ProgramMoment moment = before(episode, episode.turn % 2 == 0 ? "TxnOffsetCommit" : "Produce");
  episode.begin_at(episode.turn % 3 != 0 && moment.occurrences > 0 ? moment : after(episode, "Produce"), "pause",
                   lasting(time));
  episode.wait(time + 8s);
}

// ---- requests ----

void drop_responses(Episode& episode, const std::string& api) {
  const std::int64_t count = episode.random.between(1, 2);
  episode.begin("response_drop", on_requests(episode, api).number("count", count));
  episode.wait(6s);
}

void lost_produce_response(Episode& episode) { drop_responses(episode, "Produce"); }
void lost_commit_response(Episode& episode) { drop_responses(episode, commit_api(episode)); }

// Longer than the timeouts that programs set, or than the clients' default of 30 seconds.
void delay_response(Episode& episode, const std::string& api) {
  const Duration delay = episode.random.chance(1, 2) ? 12s : 35s;
  episode.begin("response_delay", on_requests(episode, api).time("by", delay));
  episode.wait(delay + 3s);
}

void slow_produce_response(Episode& episode) { delay_response(episode, "Produce"); }
void slow_commit_response(Episode& episode) { delay_response(episode, commit_api(episode)); }

// Only an empty partition rejects a skipped first sequence, so the program must be its only writer.
void first_produce_error(Episode& episode) {
  episode.begin_at_launch("kafka_error", error_fault(episode, "Produce", "NOT_LEADER_OR_FOLLOWER"));
  episode.begin_at_launch("latency", episode.to_brokers().time("add", 100ms).time("for", episode.program.busy_from + 5s));
  episode.wait(5s);
}

// After a timeout or a rebalance, a restart or a new assignment would reset the consumer's position for it.
void failed_transaction(Episode& episode) {
  episode.begin("kafka_error", error_fault(episode, "Produce", "UNKNOWN_SERVER_ERROR"));
  episode.wait(6s);
}

// The group has no committed offset to go back to yet.
void failed_first_transaction(Episode& episode) {
  episode.begin_at_launch("kafka_error", error_fault(episode, "Produce", "UNKNOWN_SERVER_ERROR"));
  episode.wait(6s);
}

template <int Seconds>
void write_outage(Episode& episode) {
  const std::chrono::seconds time{Seconds};
  episode.begin("kafka_error", rejected_writes(episode, time));
  episode.wait(time + 5s);
}

// A producer that gives up a stored batch must not reuse its sequence numbers, or the broker drops the next as a duplicate.
void outage_after_append(Episode& episode) {
  const bool is_odd = episode.turn % 2 == 1;
  const Duration time = is_odd ? 130s : 40s;
  const std::string_view error = is_odd ? "NOT_LEADER_OR_FOLLOWER" : "NOT_ENOUGH_REPLICAS_AFTER_APPEND";
  episode.begin("kafka_error", error_fault(episode, "Produce", error, "applied").time("for", time));
  episode.begin("kafka_error", rejected_writes(episode, time));
  episode.wait(time + 5s);
}

// ---- brokers, the network and services ----

void fault_for(Episode& episode, std::string_view action, Table parameters, Duration low, Duration high) {
  const Duration time = episode.between(low, high);
  episode.begin(action, parameters.time("for", time));
  episode.wait(time + 6s);
}

void leader_crash(Episode& episode) { fault_for(episode, "crash", Table{}.word("node", some_leader(episode)), 5s, 12s); }

void leader_isolated(Episode& episode) {
  fault_for(episode, "partition", Table{}.word("from", some_leader(episode)).word("to", "all.servers"), 13s, 16s);
}

void coordinator_crash(Episode& episode) {
  fault_for(episode, "crash", Table{}.word("node", "coordinator(" + episode.one_of(episode.program.groups) + ")"), 5s, 15s);
}

void cluster_restart(Episode& episode) { fault_for(episode, "restart", Table{}.word("node", "all.brokers"), 6s, 9s); }

void rolling_restart(Episode& episode) {
  episode.begin("rolling_restart", lasting(1s));
  episode.wait(4s * episode.program.brokers);
}

// Each step leaves out a replica of the one before, and the last restores all three. With the latency, a leader moves on while
// the client still validates its position.
void leader_moves(Episode& episode) {
  const std::string topic = episode.one_of(episode.program.topics_to_move);
  const auto to = [&](const std::vector<std::int32_t>& brokers) {
    return Table{}.word("partition", topic).numbers("to", brokers);
  };
  episode.begin("latency", episode.to_brokers().time("add", 150ms).time("for", 5s));
  for (std::int32_t step = 0; step < 6; ++step) {
    episode.then(episode.between(300ms, 700ms), "reassign", to({(step % 3) + 1, ((step + 1) % 3) + 1}));
  }
  episode.then(500ms, "reassign", to({1, 2, 3}));
  episode.wait(5s);
}

// Clients look for new partitions only every few minutes, and some never do. The restart makes all of them look.
void added_partitions(Episode& episode) {
  episode.begin("add_partitions", Table{}.word("topic", episode.one_of(episode.program.topics_to_widen)).number("count", 2));
  episode.then(10s, "restart", on_node(all_replicas(episode), 1s));
  episode.wait(episode.program.busy_from + 5s);
}

void connection_reset(Episode& episode) {
  episode.begin("reset", episode.to_brokers());
  episode.wait(3s);
}

void idle_closes(Episode& episode) {
  for (int count = 0; count < 4; ++count) {
    episode.begin("idle_close", episode.to_brokers());
    episode.wait(episode.between(1s, 4s));
  }
}

// The latency keeps requests in flight when a session ends.
void reauthentication(Episode& episode) {
  episode.wants_short_logins = true;
  fault_for(episode, "latency", episode.to_brokers().time("add", 100ms), 20s, 25s);
}

// Requests of every API time out, and new connections get no response.
void broker_pause(Episode& episode) {
  const bool of_group = has_group(episode.program) && episode.turn % 2 == 0;
  const std::string node = of_group ? "coordinator(" + episode.one_of(episode.program.groups) + ")" : some_leader(episode);
  fault_for(episode, "pause", Table{}.word("node", node), 35s, 45s);
}

// It reaches the transaction coordinator and the bootstrap broker, whichever they are.
void rolling_crash(Episode& episode) {
  for (std::int64_t broker = 1; broker <= std::min<std::int64_t>(episode.program.brokers, 5); ++broker)
    fault_for(episode, "crash", Table{}.word("node", "broker." + std::to_string(broker)), 8s, 12s);
}

void network_outage(Episode& episode) {
  const Duration least = std::max<Duration>(episode.program.session_timeout, 30s) + 5s;
  const std::string mode = episode.one_of({"black_hole", "refuse"});
  fault_for(episode, "partition", episode.to_brokers().word("from", one_replica(episode)).word("mode", mode), least,
            least + 5s);
}

// Long enough to use up a client's connection retries.
void refused_connections(Episode& episode) {
  fault_for(episode, "partition", episode.to_brokers().word("mode", "refuse"), 40s, 50s);
}

std::string some_service(Episode& episode) { return "applications(" + episode.one_of(episode.program.services) + ")"; }

// A service is never killed, because a stub may keep its data in memory.
void service_outage(Episode& episode) {
  Table link = episode.to_brokers().word("to", some_service(episode));
  const Duration time = episode.between(5s, 35s);
  episode.begin("reset", link);
  episode.then(0s, "partition", link.word("mode", "refuse").time("for", time));
  episode.wait(time + 5s);
}

void service_pause(Episode& episode) { fault_for(episode, "pause", Table{}.word("node", some_service(episode)), 8s, 35s); }

void backlog(Episode& episode) {
  episode.wants_backlog = true;
  episode.wait(5s);
}

using enum PatternStage;
constexpr bool extra = true;

constexpr auto patterns = std::to_array<AimedPattern>({
    {"kill-after-http-response", "kill", restart, 3, all<restarts, serves_http>, kill_after_http_response},
    {"kill-after-acknowledge", "kill", restart, 3, all<restarts, shares>, kill_after_acknowledge},
    {"http-errors", "http", other, 3, calls_stub, http_errors},
    {"kill-after-commit", "kill", restart, 3, all<restarts, commits>, kill_after_commit},
    {"kill-before-commit", "kill", restart, 2, all<restarts, commits>, kill_before_commit},
    {"failed-transaction", "request", other, 3, all<restarts, writes, handles_aborts>, failed_transaction},
    {"lost-produce-response", "request", other, 2, writes, lost_produce_response},
    {"leader-isolated", "broker", other, 1, all<writes, can_fail_over>, leader_isolated},
    {"graceful-stop", "stop", restart, 3, restarts, graceful_stop},
    {"scale", "scale", restart, 2, scales, scale},
    {"stop-in-backlog", "stop", restart, 2, all<restarts, reads, lasts>, stop_in_backlog},
    {"produce-errors", "request", other, 3, writes, produce_errors, extra},
    {"pause-past-transaction", "pause", other, 1, all<restarts, writes, transacts>, pause_past_transaction},
    {"leader-crash", "broker", other, 1, uses_partitions, leader_crash},
    {"http-outage", "http", other, 2, all<may_exit, calls_stub>, http_outage},
    {"http-throttled", "http", other, 1, calls_stub, http_throttled},
    {"kill-in-http-call", "kill", restart, 2, all<restarts, calls_stub>, kill_in_http_call},
    {"lost-http-response", "http", other, 2, calls_stub, lost_http_response},
    {"pause-past-lock", "pause", other, 2, all<restarts, shares>, pause_past_lock},
    {"service-outage", "service", other, 3, has_services, service_outage},
    {"write-outage", "outage", other, 1, all<may_exit, writes>, write_outage<40>},
    {"kill-before-first-commit", "kill", first, 1, all<restarts, reads>, kill_before_first_commit},
    {"commit-errors", "request", other, 3, either<commits, shares>, commit_errors, extra},
    {"kill-after-write", "kill", restart, 4, all<restarts, records_results>, kill_after_write},
    {"pause-past-session", "pause", other, 2, all<restarts, reads, is_member>, pause_past_session},
    {"backlog", "load", first, 2, can_get_backlog, backlog},
    {"kill-with-unsent-records", "kill", restart, 1, all<restarts, writes>, end_with_unsent_records<false>},
    {"kill-in-partial-outage", "kill", restart, 1, all<restarts, writes, can_fail_over>, kill_in_partial_outage},
    {"slow-produce-response", "request", other, 2, writes, slow_produce_response},
    {"short-write-outage", "outage", alone, 2, writes, write_outage<5>},
    {"leader-moves", "broker", alone, 2, can_move, leader_moves},
    {"cluster-restart", "broker", alone, 1, always, cluster_restart},
    {"failed-first-transaction", "request", first, 1, all<restarts, reads, writes, handles_aborts>, failed_first_transaction},
    {"lost-commit-response", "request", other, 1, commits, lost_commit_response},
    {"deploy", "stop", restart, 2, all<restarts, has_replicas>, deploy},
    {"coordinator-crash", "broker", other, 1, has_group, coordinator_crash},
    {"network-outage", "outage", other, 1, restarts, network_outage},
    {"first-produce-error", "request", first, 1, all<writes, is_single>, first_produce_error},
    {"stop-with-unsent-records", "stop", restart, 1, all<restarts, writes>, end_with_unsent_records<true>},
    {"kill-after-fetch", "kill", restart, 2, all<restarts, reads>, kill_after_fetch},
    {"slow-fetch-after-restart", "kill", restart, 1, all<restarts, reads, lasts>, slow_fetch_after_restart},
    {"http-hang", "http", other, 1, all<may_exit, calls_stub>, http_hang},
    {"http-reset", "http", other, 1, calls_stub, http_reset},
    {"kill-after-http-call", "kill", restart, 1, all<restarts, calls_stub>, kill_after_http_call},
    {"stop-after-http-response", "stop", restart, 1, all<restarts, serves_http>, stop_after_http_response},
    {"registry-outage", "http", restart, 1, all<restarts, uses_registry>, registry_outage},
    {"service-pause", "service", other, 2, has_services, service_pause},
    // Java's delivery.timeout.ms is 2 minutes by default, and librdkafka's 5.
    {"long-write-outage", "outage", other, 0, all<restarts, writes>, write_outage<130>},
    {"kill-after-produce", "kill", restart, 1, all<restarts, writes>, kill_after_produce},
    {"kill-before-produce", "kill", restart, 1, all<restarts, writes>, kill_before_produce},
    {"added-partitions", "load", restart, 1, all<restarts, can_widen>, added_partitions},
    {"slow-commit-response", "request", other, 1, commits, slow_commit_response},
    {"fetch-errors", "request", other, 3, either<reads, shares>, fetch_errors, extra},
    {"connection-reset", "request", other, 1, always, connection_reset},
    {"rolling-restart", "broker", other, 1, can_fail_over, rolling_restart},
    {"longest-write-outage", "outage", other, 0, all<restarts, writes>, write_outage<310>},
    {"changed-addresses", "routine", isolated, 1, all<is_virtual, may_exit, never_ends>, changed_addresses},
    {"repeated-input", "routine", other, 1, all<is_fed, may_get_repeats, lasts>, repeated_input},
    {"single-replica", "routine", other, 1, all<may_exit, can_move, lasts>, single_replica},
    {"recreated-topic", "routine", isolated, 1, all<restarts, can_recreate, never_ends>, recreated_topic},
    {"reused-addresses", "routine", isolated, 0, all<is_virtual, may_exit, never_ends, can_fail_over>, reused_addresses},
    {"expiring-token", "routine", isolated, 0, all<is_virtual, uses_tokens, never_ends>, expiring_token},
    {"malformed-input", bad_input_family, isolated, 1, all<is_fed, lasts>, malformed_input},
    {"tombstone-input", bad_input_family, isolated, 1, all<is_fed, lasts>, tombstone_input},
    {"unknown-schema", bad_input_family, isolated, 1, all<is_fed, lasts, uses_registry>, unknown_schema_input},
    // The mildest faults come first, so that a failure names the least that breaks the client.
    {"startup-errors", "request", first, 3, always, startup_errors, extra, 4},
    {"transaction-errors", "request", other, 3, registers_writes, transaction_errors, extra},
    {"heartbeat-errors", "request", other, 3, either<is_member, shares>, heartbeat_errors, extra},
    {"rebalance-errors", "request", other, 3, is_member, rebalance_errors, extra, 3},
    {"metadata-errors", "request", other, 3, uses_partitions, metadata_errors, extra, 2},
    {"admin-errors", "request", first, 3, administers, admin_errors, extra, 2},
    {"slow-lookups", "request", restart, 2, uses_partitions, slow_lookups, extra},
    {"leader-change-errors", "broker", other, 2, can_move, leader_change_errors, extra},
    {"idle-closes", "request", other, 1, always, idle_closes, extra},
    {"disconnects", "request", other, 2, always, disconnects, extra},
    {"errors-after-disconnect", "request", other, 2, writes, errors_after_disconnect, extra},
    {"partial-errors", "request", other, 1, all<can_move, lasts>, partial_errors, extra},
    {"new-topic-errors", "request", first, 1, all<uses_partitions, is_single>, new_topic_errors, extra, 2},
    {"reauthentication", "request", other, 1, logs_in, reauthentication, extra},
    {"transaction-coordinator-moves", "broker", other, 1, all<transacts, has_three_brokers>, transaction_coordinator_moves,
     extra},
    {"coordinator-moves", "broker", other, 1, all<either<has_group, shares>, has_three_brokers>, group_coordinator_moves,
     extra},
    {"slow-start", "request", first, 1, may_start_late, slow_start, extra},
    {"lasting-errors", "request", other, 2, lasts, lasting_errors, extra, 3},
    {"refused-connections", "outage", other, 1, may_exit, refused_connections, extra},
    {"startup-disconnects", "request", first, 1, may_start_late, startup_disconnects, extra},
    {"overlapping-rebalances", "scale", restart, 1, all<scales, lasts>, overlapping_rebalances, extra},
    {"repeated-resets", "request", other, 2, always, repeated_resets, extra},
    {"leader-moves-at-start", "broker", first, 1, all<reads, has_group, can_move, lasts>, leader_moves_at_start, extra},
    {"error-sequences", "request", other, 2, always, error_sequences, extra},
    {"restart-errors", "stop", restart, 2, restarts, restart_errors, extra},
    {"offset-out-of-range", "request", first, 1, all<restarts, reads, may_rewind>, offset_out_of_range, extra},
    {"restart-in-outage", "stop", restart, 1, restarts, restart_in_outage, extra},
    {"restart-in-rebalance", "stop", restart, 1, all<restarts, is_classic_member, lasts>, restart_in_rebalance, extra},
    {"lasting-startup-errors", "request", first, 2, all<may_exit, may_start_late>, lasting_startup_errors, extra},
    {"leaderless-partitions", "outage", other, 1, all<may_exit, uses_partitions>, leaderless_partitions, extra},
    {"coordinator-outage", "outage", other, 1, all<may_exit, either<has_group, transacts>>, coordinator_outage, extra},
    {librdkafka_stall_pattern, "request", isolated, 0, can_stall, offset_fetch_errors},
    {"broker-pause", "broker", other, 1, all<uses_partitions, can_fail_over>, broker_pause, extra},
    {"rolling-crash", "broker", other, 1, can_fail_over, rolling_crash, extra},
    {id_expiry_pattern, "pause", isolated, 0, all<restarts, transacts, lasts>, expired_transactional_id, extra},
    {"request-timeouts", "request", other, 2, all<uses_partitions, lasts>, request_timeouts, extra, 2},
    {"thread-delays", "threads", other, 3, all<is_virtual, restarts>, thread_delays, extra},
    {"thread-delays-at-restart", "threads", restart, 2, all<is_virtual, restarts>, thread_delays_at_restart, extra},
    {"outage-after-append", "outage", other, 1, all<restarts, writes, is_only_idempotent>, outage_after_append, extra},
});

}  // namespace
}  // namespace aimed

std::span<const AimedPattern> aimed_patterns() { return aimed::patterns; }

}  // namespace squall::scenarios
