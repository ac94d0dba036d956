#include "sim/search/aimed/error_patterns.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <set>
#include <string>

#include "core/base/sort.h"
#include "core/protocol/internal_topics.h"
#include "sim/scenario/language/client_apis.h"

namespace squall::scenarios::aimed {
namespace {

using namespace std::chrono_literals;
using ErrorRows = std::vector<const ApiError*>;
using ApiNames = std::vector<std::string_view>;

ApiNames heartbeat_apis() { return {"Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"}; }
ApiNames transaction_apis() { return {"AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn"}; }
ApiNames startup_apis() {
  return {"OffsetFetch", "InitProducerId",         "ListOffsets",         "JoinGroup",  "Metadata", "FindCoordinator",
          "SyncGroup",   "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "ApiVersions"};
}
ApiNames rebalance_apis() { return {"OffsetFetch", "JoinGroup", "SyncGroup"}; }
// A running client sends these, by itself or after `provoke`.
ApiNames running_apis() {
  return {"Produce",
          "EndTxn",
          "Fetch",
          "OffsetCommit",
          "Heartbeat",
          "ConsumerGroupHeartbeat",
          "ShareGroupHeartbeat",
          "StreamsGroupHeartbeat",
          "ShareFetch",
          "ShareAcknowledge",
          "AddPartitionsToTxn",
          "AddOffsetsToTxn",
          "TxnOffsetCommit",
          "Metadata",
          "FindCoordinator",
          "JoinGroup",
          "SyncGroup",
          "OffsetFetch",
          "ApiVersions"};
}
ApiNames admin_apis() {
  return {"CreateTopics",
          "DeleteTopics",
          "CreatePartitions",
          "AlterConfigs",
          "IncrementalAlterConfigs",
          "DeleteRecords",
          "DescribeGroups",
          "ConsumerGroupDescribe",
          "ListGroups",
          "DeleteGroups",
          "OffsetDelete",
          "DescribeCluster",
          "DescribeConfigs",
          "DescribeTopicPartitions"};
}

std::string api_name(const ApiError& row) { return std::string{protocol::to_string(row.api)}; }
bool times_out(const ApiError* row) { return row->code == protocol::ErrorCode::request_timed_out; }
bool ends_generation(const ApiError* row) {
  return row->effect == ErrorEffect::evicted || row->effect == ErrorEffect::fenced ||
         row->code == protocol::ErrorCode::illegal_generation || row->code == protocol::ErrorCode::rebalance_in_progress ||
         row->code == protocol::ErrorCode::fenced_member_epoch || row->code == protocol::ErrorCode::stale_member_epoch;
}

// Selects the rows of a pattern.
using RowFilter = bool (*)(const ApiError*);
bool any_row(const ApiError* /*row*/) { return true; }
bool closes(const ApiError* row) { return row->closes_connection(); }
bool responds(const ApiError* row) { return !closes(row); }
bool can_last(const ApiError* row) {
  return !ends_generation(row) && !times_out(row) &&
         (row->effect == ErrorEffect::rejected || row->api == protocol::ApiKey::produce);
}

bool can_happen(const ProgramFacts& program, const ApiError& row) {
  // `offset_fetch_errors` injects these.
  if (program.uses_librdkafka && row.api == protocol::ApiKey::offset_fetch &&
      (row.code == protocol::ErrorCode::not_coordinator || row.code == protocol::ErrorCode::coordinator_not_available))
    return false;
  // A fenced producer may exit.
  if (row.effect == ErrorEffect::fenced && !program.may_restart) return false;
  if (row.condition == ErrorCondition::acks_all && !program.has_acks_all) return false;
  if (row.condition == ErrorCondition::transactional && program.transaction_timeout == 0s) return false;
  if (row.condition == ErrorCondition::member && program.session_timeout == 0s && program.count_of("ShareFetch") == 0)
    return false;
  if (row.code == protocol::ErrorCode::illegal_generation && program.count_of("JoinGroup") == 0) return false;
  if (row.code == protocol::ErrorCode::stale_member_epoch && program.count_of("ConsumerGroupHeartbeat") == 0) return false;
  // A consumer may look for a missing topic only every five minutes.
  if (row.condition == ErrorCondition::new_topic && row.api == protocol::ApiKey::metadata && !program.partitions_read.empty())
    return false;
  if (times_out(&row) && row.api == protocol::ApiKey::produce && program.produce_timeout > 60s) return false;
  const auto version = program.versions.find(api_name(row));
  return version != program.versions.end() && row.versions.contains(version->second);
}

ErrorRows errors_of(const ProgramFacts& program, std::string_view api, RowFilter filter) {
  ErrorRows rows = possible_errors(program, api);
  std::erase_if(rows, std::not_fn(filter));
  return rows;
}

ErrorRows shuffled_errors(Episode& episode, const ApiNames& apis, RowFilter filter = responds) {
  ErrorRows rows;
  for (const std::string_view api : apis) {
    for (const ApiError* row : errors_of(episode.program, api, filter))
      rows.insert(rows.begin() + episode.random.between(0, std::ssize(rows)), row);
  }
  return rows;
}

// The next `count` items. Successive turns go through all of them.
template <class Item>
std::vector<Item> share_of_turn(const std::vector<Item>& items, std::size_t turn, std::size_t count) {
  std::vector<Item> share(std::min(count, items.size()));
  for (std::size_t at = 0; at < share.size(); ++at) share[at] = items[((turn * count) + at) % items.size()];
  return share;
}

// The next `count` rows of each API.
ErrorRows errors_of_turn(const ProgramFacts& program, const ApiNames& apis, std::size_t turn, std::size_t count,
                         RowFilter filter = any_row) {
  ErrorRows chosen;
  for (const std::string_view api : apis)
    std::ranges::copy(share_of_turn(errors_of(program, api, filter), turn, count), std::back_inserter(chosen));
  return chosen;
}

// The first row of each API, then the second of each, and so on.
ErrorRows interleaved_errors(const ProgramFacts& program, const ApiNames& apis, RowFilter filter) {
  ErrorRows all;
  for (std::size_t index = 0; index <= all.size(); ++index) {
    for (const std::string_view api : apis) {
      if (const ErrorRows rows = errors_of(program, api, filter); index < rows.size()) all.push_back(rows[index]);
    }
  }
  return all;
}

// Those that the program uses, and that `response_delay` accepts.
ApiNames delayable(const ProgramFacts& program, ApiNames apis) {
  std::erase_if(apis, [&](std::string_view api) {
    return program.count_of(std::string{api}) == 0 || std::ranges::count(client_api_names, api) == 0;
  });
  return apis;
}

Table delay_fault(const Episode& episode, std::string_view api, Duration delay, Duration limit) {
  return episode.to_brokers().word("api", api).time("by", delay).time("for", limit);
}

Table row_fault(Episode& episode, const ApiError& row, Duration limit) {
  Table fault = error_fault(episode, api_name(row), protocol::to_string(row.code), row.effect_word());
  if (row.is_per_partition && episode.random.chance(1, 2)) fault.word("partitions", "one");
  return fault.time("for", limit);
}

// Enough time for the program to send the next request of the row's API, and to retry it.
Duration request_gap(const ProgramFacts& program, const ApiError& row) {
  const Duration period = program.observed / std::max<std::int64_t>(1, program.count_of(api_name(row)));
  return std::clamp<Duration>(period, 1500ms, 6s);
}

// The errors wait for requests that the next fault provokes.
void arm(Episode& episode, const ErrorRows& rows, Duration limit) {
  for (const ApiError* row : rows) episode.begin("kafka_error", row_fault(episode, *row, limit));
}

template <protocol::ErrorCode Code>
bool rejects_with(const ApiError* row) {
  return row->code == Code && row->effect == ErrorEffect::rejected;
}

void inject_cause_of(Episode& episode, std::string_view api) {
  using enum protocol::ErrorCode;
  if (api == "ApiVersions") {
    episode.begin("reset", episode.to_brokers());
  } else if (api == "Metadata") {
    arm(episode, shuffled_errors(episode, {"Produce", "Fetch"}, rejects_with<not_leader_or_follower>), 3s);
  } else if (api == "FindCoordinator") {
    ApiNames apis = episode.program.session_timeout > 0s ? heartbeat_apis() : ApiNames{"OffsetCommit", "ShareGroupHeartbeat"};
    apis.emplace_back("EndTxn");
    arm(episode, shuffled_errors(episode, apis, rejects_with<not_coordinator>), 6s);
  } else if (std::ranges::count(rebalance_apis(), api) > 0) {
    // A cooperative member fetches offsets only after it has lost its partitions.
    const RowFilter evicts = [](const ApiError* row) { return row->effect == ErrorEffect::evicted; };
    arm(episode,
        shuffled_errors(episode, heartbeat_apis(), api == "OffsetFetch" ? evicts : rejects_with<rebalance_in_progress>), 6s);
  }
}

// Gives the client a reason to send a request that it does not send regularly.
void provoke(Episode& episode, std::string_view api) {
  episode.set_up([&] { inject_cause_of(episode, api); });
}

// Those that restart the client's work come first, because they would cure what the others leave stuck. For the same reason,
// most later turns inject only a few errors.
void inject_in_turn(Episode& episode, ErrorRows rows) {
  const auto rebalances = [](const ApiError* row) {
    return ends_generation(row) || std::ranges::count(rebalance_apis(), api_name(*row)) > 0;
  };
  if (episode.turn % 4 != 0) rows = share_of_turn(rows, 0, 3);
  stable_sort_by(rows, rebalances, std::greater{});
  for (const ApiError* row : rows) {
    Duration time = request_gap(episode.program, *row);
    if (times_out(row)) time += episode.program.produce_timeout;
    if (rebalances(row)) time += 4s;
    Table fault = row_fault(episode, *row, time + 6s);
    if (time < 2s && episode.turn > 0) fault.number("count", episode.random.between(1, 2));
    episode.begin("kafka_error", fault);
    provoke(episode, api_name(*row));
    episode.wait(time);
  }
  episode.wait(3s);
}

// Later requests are then in flight when one fails.
void add_latency(Episode& episode, Duration time) {
  episode.begin("latency", episode.to_brokers().time("add", 200ms).time("for", time));
}

// The latency makes a client that retries without a backoff cheaper to run.
void inject_lasting(Episode& episode, const ErrorRows& rows, Duration time) {
  episode.begin("latency", episode.to_brokers().time("add", 30ms).time("for", time));
  for (const ApiError* row : rows) episode.begin("kafka_error", row_fault(episode, *row, time).number("count", 0));
}

void inject_at_launch(Episode& episode, const ErrorRows& rows) {
  for (const ApiError* row : rows)
    episode.begin_at_launch("kafka_error", row_fault(episode, *row, episode.program.busy_from + 20s));
  episode.wait(episode.program.session_timeout > 0s ? 12s : 5s);
}

// The three steps take the leadership from each of brokers 1 to 3.
void move_leaders(Episode& episode, std::string_view topic, Duration gap, const auto& before_step) {
  const auto move_to = [&](const std::vector<std::int32_t>& brokers) {
    episode.begin("reassign", Table{}.word("partition", topic).numbers("to", brokers));
  };
  for (std::int32_t step = 0; step < 3; ++step) {
    before_step(static_cast<std::size_t>(step));
    move_to({step + 1, ((step + 1) % 3) + 1});
    episode.wait(gap);
  }
  move_to({1, 2, 3});
  episode.wait(3s);
}

// The topics of a test load at once, so the errors stand for a large one.
void move_coordinators(Episode& episode, std::string_view topic, const ApiNames& apis) {
  move_leaders(episode, topic, 7s, [&](std::size_t step) {
    if (step != 1) return;
    for (const ApiError* row : shuffled_errors(episode, apis)) {
      if (row->code == protocol::ErrorCode::coordinator_load_in_progress)
        episode.begin("kafka_error", row_fault(episode, *row, 5s).word("to", "broker.2").number("count", 0));
    }
  });
}

}  // namespace

std::vector<const ApiError*> possible_errors(const ProgramFacts& program, std::string_view api) {
  ErrorRows rows = find_api_errors(api);
  std::erase_if(rows, [&](const ApiError* row) { return !can_happen(program, *row); });
  return rows;
}

Table error_fault(const Episode& episode, std::string_view api, std::string_view error, std::string_view effect) {
  return episode.to_brokers().word("api", api).word("error", error).word("effect", effect);
}

bool administers(const ProgramFacts& program) { return !errors_of_turn(program, admin_apis(), 0, 1).empty(); }

void produce_errors(Episode& episode) {
  ErrorRows rows = shuffled_errors(episode, {"Produce"});
  if (episode.turn % 2 == 1) std::erase_if(rows, times_out);
  stable_sort_by(rows, times_out);
  if (episode.turn % 3 != 1) add_latency(episode, 14s);
  inject_in_turn(episode, rows);
}

void fetch_errors(Episode& episode) { inject_in_turn(episode, shuffled_errors(episode, {"Fetch", "ShareFetch"})); }
void heartbeat_errors(Episode& episode) { inject_in_turn(episode, shuffled_errors(episode, heartbeat_apis())); }

void commit_errors(Episode& episode) {
  inject_in_turn(episode, shuffled_errors(episode, {"OffsetCommit", "EndTxn", "ShareAcknowledge"}));
}

void transaction_errors(Episode& episode) {
  inject_in_turn(episode, shuffled_errors(episode, {"AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit"}));
}

// With one leader for all partitions, a request has several of them, and only one fails.
void partial_errors(Episode& episode) {
  const auto move_to = [&](const std::vector<std::int32_t>& brokers) {
    const std::set<std::string> topics{episode.program.topics_to_move.begin(), episode.program.topics_to_move.end()};
    episode.begin("reassign", Table{}.words("partition", {topics.begin(), topics.end()}).numbers("to", brokers));
    episode.wait(2s);
  };
  episode.set_up([&] {
    move_to({1, 2});
    move_to({2, 3});
  });
  const ErrorRows rows = shuffled_errors(episode, {"Produce", "Fetch"},
                                         [](const ApiError* row) { return row->is_per_partition && !times_out(row); });
  add_latency(episode, 2s * (std::ssize(rows) + 1));
  for (const ApiError* row : rows) {
    episode.begin("kafka_error",
                  row_fault(episode, *row, 4s).word("partitions", "one").number("count", episode.turn % 2 == 0 ? 1 : 3));
    episode.wait(2s);
  }
  move_to({1, 2, 3});
}

void disconnects(Episode& episode) { inject_in_turn(episode, shuffled_errors(episode, running_apis(), closes)); }

// Each error outlasts a few quick retries, and is no longer than a restart of the cluster.
void lasting_errors(Episode& episode) {
  for (const ApiError* row : share_of_turn(interleaved_errors(episode.program, running_apis(), can_last), episode.turn, 5)) {
    const Duration time = request_gap(episode.program, *row) + 3s;
    inject_lasting(episode, {row}, time);
    provoke(episode, api_name(*row));
    episode.wait(time + 4s);
  }
}

// Longer than the clients' default timeout of 30 seconds. Writes and commits have their own patterns.
void request_timeouts(Episode& episode) {
  ApiNames apis = delayable(episode.program, running_apis());
  std::erase_if(apis, [](std::string_view api) { return api == "Produce" || api == "OffsetCommit" || api == "EndTxn"; });
  for (const std::string_view api : share_of_turn(apis, episode.turn, 2)) {
    episode.begin("response_delay", delay_fault(episode, api, 35s, 43s));
    provoke(episode, api);
    episode.wait(45s);
  }
}

// It outlasts the session, and the 60 seconds for which Java's calls retry.
void coordinator_outage(Episode& episode) {
  const Duration time = std::max<Duration>(episode.program.session_timeout, 60s) + 8s;
  using enum protocol::ErrorCode;
  const RowFilter filter =
      episode.turn % 2 == 0 ? rejects_with<coordinator_not_available> : rejects_with<coordinator_load_in_progress>;
  inject_lasting(episode, shuffled_errors(episode, running_apis(), filter), time);
  episode.wait(time + 5s);
}

// In every other turn, the group also assigns the partitions while they have no leader.
void leaderless_partitions(Episode& episode) {
  const Duration time = episode.between(32s, 38s);
  inject_lasting(episode, shuffled_errors(episode, {"Metadata"}, rejects_with<protocol::ErrorCode::leader_not_available>),
                 time);
  // A client that kept using the old leader would never depend on the metadata.
  episode.set_up([&] {
    for (const ApiError* row :
         shuffled_errors(episode, {"Produce", "Fetch"}, rejects_with<protocol::ErrorCode::not_leader_or_follower>))
      episode.begin("kafka_error", row_fault(episode, *row, time).word("partitions", "all").number("count", 0));
  });
  episode.wait(time / 2);
  if (episode.turn % 2 == 0) provoke(episode, "JoinGroup");
  episode.wait((time / 2) + 5s);
}

void rebalance_errors(Episode& episode) {
  const ErrorRows causes = shuffled_errors(episode, heartbeat_apis(), ends_generation);
  for (std::size_t step = 0; step < 3 && !causes.empty(); ++step) {
    arm(episode, {causes[step % causes.size()]}, 14s);
    arm(episode, errors_of_turn(episode.program, rebalance_apis(), (episode.turn * 3) + step, 1, responds), 20s);
    // A member commits when it gives up its partitions.
    if (episode.turn > 2) arm(episode, share_of_turn(shuffled_errors(episode, {"OffsetCommit"}, any_row), 0, 2), 10s);
    episode.wait(11s);
  }
}

void metadata_errors(Episode& episode) {
  for (const ApiError* row : shuffled_errors(episode, {"FindCoordinator", "Metadata"})) {
    const bool lasts = row->is_per_partition && episode.turn % 2 == 1;
    episode.begin("kafka_error", row_fault(episode, *row, lasts ? 3s : 7s).number("count", lasts ? 0 : 1));
    provoke(episode, api_name(*row));
    episode.wait(5s);
  }
}

// The consumer resets to the start of a log that is still short.
void offset_out_of_range(Episode& episode) {
  episode.wait(5s);
  arm(episode, find_api_errors("Fetch", "OFFSET_OUT_OF_RANGE"), 5s);
  if (episode.turn > 0) arm(episode, errors_of_turn(episode.program, {"ListOffsets"}, episode.turn - 1, 1), 8s);
  episode.wait(8s);
}

// A consumer validates its position only after a leader change, so the run without faults does not show that API.
void leader_change_errors(Episode& episode) {
  const ErrorRows rows = find_api_errors("OffsetForLeaderEpoch");
  move_leaders(episode, episode.one_of(episode.program.topics_to_move), 4s, [&](std::size_t step) {
    arm(episode, {rows[((episode.turn * 3) + step) % rows.size()]}, 4s);
    arm(episode, errors_of_turn(episode.program, {"Metadata"}, episode.turn + step, 1), 4s);
  });
}

// A retry gets another error, and so do the look-ups between them.
void error_sequences(Episode& episode) {
  if (episode.random.chance(1, 2)) add_latency(episode, 24s);
  for (int burst = 0; burst < 3; ++burst) {
    for (const ApiNames& apis :
         {ApiNames{"Produce"}, ApiNames{"Fetch", "ShareFetch"}, ApiNames{"OffsetCommit"}, heartbeat_apis(), transaction_apis(),
          ApiNames{"Metadata", "FindCoordinator", "InitProducerId", "ApiVersions"}}) {
      ErrorRows rows = shuffled_errors(episode, apis, any_row);
      std::erase_if(rows, times_out);
      rows.resize(std::min<std::size_t>(rows.size(), 3));
      if (burst == 0 || episode.random.chance(1, 2)) arm(episode, rows, 8s);
    }
    episode.wait(8s);
  }
}

// Several requests are in doubt when their connection ends, and their retries fail too.
void errors_after_disconnect(Episode& episode) {
  const std::string_view error =
      episode.program.has_weak_acks || episode.turn % 2 == 1 ? "NOT_LEADER_OR_FOLLOWER" : "NOT_ENOUGH_REPLICAS";
  for (int step = 0; step < 4; ++step) {
    if (step % 2 == 0) {
      episode.begin("partition", episode.to_brokers().time("for", 2s));
      episode.then(1900ms, "reset", episode.to_brokers());
    } else {
      episode.begin("response_drop", episode.to_brokers().number("count", 0).time("close_after", 2s).time("for", 2s));
      episode.wait(2s);
    }
    for (std::int64_t broker = 1; broker <= std::min<std::int64_t>(episode.program.brokers, 3); ++broker) {
      Table fault = error_fault(episode, "Produce", error).word("to", "broker." + std::to_string(broker));
      episode.begin("kafka_error", fault.number("count", 1 + (step / 2)).time("for", 5s));
    }
    episode.wait(6s);
  }
}

// Each step of a start or a rebalance outlasts a usual poll, but no timeout.
void slow_lookups(Episode& episode) {
  const ProgramFacts& program = episode.program;
  const Duration time = program.busy_from + (program.session_timeout > 0s ? 25s : 10s);
  for (const std::string_view api : delayable(program, startup_apis())) {
    // OffsetFetch comes late if the old process has not left its group.
    const Duration limit = api == "OffsetFetch" ? time + program.session_timeout : time;
    episode.begin("response_delay", delay_fault(episode, api, episode.between(2s, 4s), limit));
  }
  if (program.may_restart && episode.turn % 2 == (program.has_costly_start ? 1 : 0)) {
    episode.begin("restart", Table{}.word("node", "application(" + program.name + ")").time("for", 1s));
  } else {
    for (const char* api : {"Metadata", "OffsetFetch"}) provoke(episode, api);
  }
  episode.wait(time);
}

// In later turns, one step outlasts the clients' default timeout instead.
void slow_start(Episode& episode) {
  ApiNames apis = delayable(episode.program, startup_apis());
  const bool is_long = episode.turn > 0 && episode.program.may_exit;
  if (is_long) apis = share_of_turn(apis, episode.turn - 1, 1);
  for (const std::string_view api : apis) {
    const Duration delay = is_long ? 35s : episode.between(1200ms, 3s);
    episode.begin_at_launch("response_delay", delay_fault(episode, api, delay, episode.program.busy_from + 45s));
    episode.wait(delay);
  }
}

// Only a start reaches InitProducerId and ListOffsets, so they go through their rows faster.
void startup_errors(Episode& episode) {
  ErrorRows rows;
  const bool is_gentle = !episode.program.may_exit && episode.turn < 4;
  for (const std::string_view api : startup_apis()) {
    const bool joins = api == "JoinGroup" || api == "SyncGroup";
    // Some clients have one retry limit for all the steps of a join. `rebalance_errors` has these rows too.
    if (is_gentle && joins) continue;
    const std::size_t count = (is_gentle ? 1U : 2U) + (api == "InitProducerId" || api == "ListOffsets" ? 1U : 0U);
    std::ranges::copy(errors_of_turn(episode.program, {api}, episode.turn, count, responds), std::back_inserter(rows));
  }
  inject_at_launch(episode, rows);
}

// One client may send the same request on several connections, or for several purposes.
void startup_disconnects(Episode& episode) {
  for (const ApiError* row : errors_of_turn(episode.program, startup_apis(), episode.turn, 1, closes)) {
    const std::int64_t nth =
        episode.random.between(1, std::clamp<std::int64_t>(episode.program.count_of(api_name(*row)), 1, 3));
    if (episode.turn > 0 && !episode.faults().empty() && episode.random.chance(1, 2)) continue;
    episode.begin_at_launch("kafka_error", row_fault(episode, *row, episode.program.busy_from + 30s).number("nth", nth));
  }
  episode.wait(12s);
}

void lasting_startup_errors(Episode& episode) {
  const ApiNames apis{"InitProducerId", "ListOffsets", "FindCoordinator", "Metadata", "OffsetFetch", "JoinGroup"};
  const Duration time = episode.program.busy_from + 8s;
  episode.begin_at_launch("latency", episode.to_brokers().time("add", 30ms).time("for", time));
  for (const ApiError* row : share_of_turn(interleaved_errors(episode.program, apis, can_last), episode.turn, 1))
    episode.begin_at_launch("kafka_error", row_fault(episode, *row, time).number("count", 0));
  episode.wait(10s);
}

// In every other turn, one broker lags for a few seconds while the others serve the topic.
void new_topic_errors(Episode& episode) {
  ErrorRows rows;
  for (const ApiError& row : all_api_errors()) {
    const bool is_first = row.condition == ErrorCondition::new_topic || row.condition == ErrorCondition::new_session;
    if (is_first && can_happen(episode.program, row)) rows.push_back(&row);
  }
  if (episode.turn % 2 == 0) return inject_at_launch(episode, rows);
  const std::string broker = "broker." + std::to_string(episode.program.brokers);
  for (const ApiError* row : rows) {
    Table fault = row_fault(episode, *row, episode.program.busy_from + 3s);
    episode.begin_at_launch("kafka_error", fault.word("to", broker).word("partitions", "all").number("count", 0));
  }
  episode.wait(7s);
}

void offset_fetch_errors(Episode& episode) {
  const std::string_view error = episode.turn % 2 == 0 ? "NOT_COORDINATOR" : "COORDINATOR_NOT_AVAILABLE";
  episode.begin_at_launch("kafka_error", error_fault(episode, "OffsetFetch", error));
  episode.wait(5s);
}

// The errors meet the last requests of one process, and the first of the next.
void restart_errors(Episode& episode) {
  ErrorRows last = errors_of_turn(episode.program, {"OffsetCommit", "LeaveGroup", "EndTxn", "Produce"}, episode.turn, 1);
  std::erase_if(last, times_out);
  arm(episode, last, 5s);
  episode.begin("restart", Table{}.word("node", "application(" + episode.program.name + ")").time("for", 1s));
  const Duration time = episode.program.busy_from + episode.program.session_timeout + 10s;
  arm(episode, errors_of_turn(episode.program, startup_apis(), episode.turn + 1, 2), time);
  episode.wait(time);
}

void admin_errors(Episode& episode) {
  const ErrorRows rows = errors_of_turn(episode.program, admin_apis(), episode.turn, 1);
  for (const ApiError* row : rows) episode.begin_at_launch("kafka_error", row_fault(episode, *row, 70s));
  episode.wait(std::ranges::any_of(rows, times_out) ? 65s : 10s);
}

void group_coordinator_moves(Episode& episode) {
  move_coordinators(
      episode, protocol::offsets_topic_name,
      {"OffsetCommit", "TxnOffsetCommit", "OffsetFetch", "JoinGroup", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat"});
}

void transaction_coordinator_moves(Episode& episode) {
  move_coordinators(episode, protocol::transaction_state_topic_name,
                    {"InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "EndTxn"});
}

}  // namespace squall::scenarios::aimed
