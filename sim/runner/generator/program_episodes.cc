#include "sim/runner/generator/program_episodes.h"

#include <algorithm>
#include <map>
#include <string>

#include "sim/runner/generator/log_triggers.h"
#include "sim/runner/generator/shared_parts.h"
#include "sim/scenario/language/value.h"
#include "sim/search/generator/faults.h"

namespace squall::generator {
namespace {

bool mentions(const Table& table, std::string_view text) { return write_toml(Table{}.table("table", table)).contains(text); }

// Zero unless the key has a fixed time.
Duration fixed_time(Table& table, std::string_view key) {
  const Table::Entry* const entry = table.find(key);
  if (entry == nullptr) return {};
  const std::string text = entry->scalar.substr(1, entry->scalar.size() - 2);
  return Duration{scenarios::parse_quantity(text, scenarios::Unit::duration).value_or(0)};
}

void limit_time(Table& table, std::string_view key, Duration limit) {
  const Duration time = fixed_time(table, key);
  if (std::chrono::abs(time) > limit) table.time(key, std::clamp(time, -limit, limit));
}

// The checks allow for these from the start of a run, or until its end.
bool weakens_other_episodes(const Draft& draft, const Table& fault) {
  if (fault.has("alter_config")) return mentions(fault, "unclean") || mentions(fault, "verification");
  return draft.has_transactions && (fault.has("reset") || fault.has("forget") || fault.has("reconnect_storm"));
}

// A known bug ends its run, so most seeds meet its conditions only in their last episodes.
bool postpones_known_bugs(const Choices& choices) { return choices.percent("postpones known bugs", 70); }

void fit_kafka_to_episodes(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  // Each idle thread wakes several times a second, and JMX registers an MBean again for each of its metrics.
  config.number("num.network.threads", choices.one_of("network threads", {1, 1, 2}));
  if (!config.has("num.io.threads")) config.number("num.io.threads", choices.between("I/O threads", 2, 4));
  config.number("kafka_only.group.coordinator.threads", choices.between("coordinator threads", 1, 2));
  config.word("kafka_only.metric.reporters", "");
  if (!postpones_known_bugs(choices)) return;
  // An assignment waits for the wall clock.
  if (draft.cluster.has("clock_skew")) config.number("kafka_only.group.consumer.assignment.interval.ms", 0);
}

Table sample_timed_stop(const Draft& draft, const Choices& choices) {
  const Table stop =
      Table{}.word("node", choices.weighted("server", draft.servers)).time("for", draft.timer(choices, "downtime", 5, 200));
  Table fault = Table{}.word("name", "stop").time("at", draft.duration * choices.between("at", 5, 70) / 100);
  if (choices.percent("loses power", 35)) return fault.table("power_cut", stop).flag("spare_last_copy", true);
  return fault.table(choices.one_of("action", {"crash", "restart"}), stop);
}

// A long chain of faults would keep an episode going with one fault at a time. Its late members overlap their causes instead.
void shorten_chains(std::vector<Table>& faults, Duration length) {
  constexpr std::string_view end_of = "end of ";
  std::map<std::string, Duration> times;  // estimates, by the quoted value of `after`
  for (Table& fault : faults) {
    Duration start = fault.has("on") ? length / 3 : fixed_time(fault, "at");
    if (Table::Entry* const after = fault.find("after")) {
      if (times[after->scalar] > length * 3 / 4 && after->scalar.contains(end_of)) after->scalar.erase(1, end_of.size());
      start = times[after->scalar];
    }
    limit_time(fault, "delay", std::max((length - start) / 3, length / 50));
    start += fixed_time(fault, "delay");
    Duration lasts{};
    for (const Table::Entry& entry : fault.entries()) {
      for (Table& action : fault.find(entry.key)->tables) lasts = std::max(lasts, fixed_time(action, "for"));
    }
    std::string name = fault.find("name")->scalar;
    times[name] = start;
    times[name.insert(1, end_of)] = start + lasts;
  }
}

}  // namespace

void fit_to_episodes(Draft& draft, bool for_kafka, const Choices& choices) {
  for (Table& workload : draft.workloads) {
    // Partitions must not be added without end.
    if (!workload.has("group") && !mentions(workload, "widen-topic")) workload.erase("stop");
    if (mentions(workload, "add-partitions") && !mentions(workload, "delete-topic")) workload.time("stop", 6 * draft.duration);
    workload.erase("rewind").erase("think").erase("readers");  // each episode needs readers that catch up
    // Each recovery waits for the requests that the faults have lost.
    limit_time(workload, "request_timeout", draft.share(200));
  }
  if (!draft.config.has("request.timeout.ms")) draft.config.millis("request.timeout.ms", draft.share(300));
  if (for_kafka) fit_kafka_to_episodes(draft, choices);
}

Table sample_crash_point(const Draft& draft, const Choices& choices) {
  const std::string_view call = choices.one_of("call", {"create", "create", "create", "rename", "rename", "delete", "sync"});
  Table on = Table{}.word("disk", call).number("count", choices.scaled("count", 1, 4));
  // Checkpoints are rewritten all the time, and would get most of the crashes.
  if (choices.percent("of a file kind", 65)) {
    const std::string_view file =
        choices.one_of("file", {"directory", "log segment", "index", "producer snapshot", "metadata snapshot", "other file"});
    on.table("where", Table{}.word("file", file));
  }
  const Table stop = Table{}.word("node", "event.node").time("for", draft.timer(choices, "downtime", 5, 150));
  Table fault = Table{}.word("name", "crash-point").table("on", on);
  if (choices.percent("keeps its power", 50)) return fault.table("crash", stop);
  return fault.table("power_cut", stop).flag("spare_last_copy", true);
}

void add_slow_loading(Draft& draft, const Choices& choices) {
  if (!choices.percent("present", 20)) return;
  // They load the groups, the transactions and the logs.
  const std::string_view threads =
      choices.one_of("threads", {"kafka-scheduler*", "kafka-scheduler*", "transaction-log*", "log-recovery*"});
  Table slow =
      Table{}.word("node", "all.brokers").word("threads", threads).number("factor", choices.scaled("factor", 300, 10'000));
  draft.faults.push_back(
      Table{}.word("name", "slow-loading").word("at", "0s").table("slow_cpu", slow.time("for", draft.duration)));
}

Draft sample_episode(const Draft& base, std::int64_t number, std::int64_t restarts, const Choices& choices) {
  Draft draft = base;
  if (number > 1) {
    if (!choices.percent("faults of the features", draft.has_late_requests ? 60 : 25)) {
      draft.faults.clear();
      draft.duration = draft.unit * choices.between("length", 3, 4);
      for (const char* feature : {"patterns", "stale epochs", "held messages"}) add_feature(feature, draft, choices);
    }
    std::erase_if(draft.faults, [](const Table& one) { return one.has("alter_config"); });
  }
  add_operator_steps(draft, choices.in("operator"));
  draft.workloads = base.workloads;
  if (restarts == 0) remove_restarting_actions(draft);
  if (restarts > 0 && choices.percent("has a crash point", 40))
    draft.faults.insert(draft.faults.begin(), sample_crash_point(draft, choices.in("crash point")));
  add_faults(draft, choices);
  if (restarts > 0) draft.faults.push_back(sample_timed_stop(draft, choices.in("stop")));  // the sampled kinds may have none
  // Only Kafka has a limit on restarts, and these log lines.
  if (restarts < INT64_MAX && choices.percent("hits a start", restarts > 0 ? 50 : 15))
    draft.faults.push_back(sample_start_fault(draft, choices.in("start")));
  std::erase_if(draft.faults, [&](const Table& fault) {
    return fault.has("add_broker") || fault.has("remove_broker") || fault.has("replace_voter") ||
           mentions(fault, "throttled.") || (fault.has("rolling_restart") && restarts < draft.brokers) ||
           weakens_other_episodes(draft, fault);
  });
  return draft;
}

void place_in_episode(std::vector<Table>& faults, std::int64_t number, Duration length) {
  shorten_chains(faults, length);
  const std::string suffix = "-of-" + std::to_string(number);
  for (Table& fault : faults) {
    for (const char* key : {"name", "after"}) {
      if (Table::Entry* const name = fault.find(key)) name->scalar.insert(name->scalar.size() - 1, suffix);
    }
    // An episode lasts until its last fault has ended.
    const Duration left = std::max(length - fixed_time(fault, "at"), length / 2);
    if (fault.has("every")) {
      const Duration period = fixed_time(fault, "every");
      fault.number("times", period == Duration{} ? 2 : std::max<std::int64_t>(1, left / period));
      if (period == Duration{}) fault.word("every", "uniform(" + time_text(left / 8) + ", " + time_text(left / 2) + ")");
    }
    for (const Table::Entry& entry : fault.entries()) {
      for (Table& action : fault.find(entry.key)->tables) limit_time(action, "for", fault.has("at") ? left : length / 2);
    }
    fault.number("episode", number);
  }
}

void postpone_known_kafka_bugs(std::vector<Table>& faults, std::int64_t number, const Choices& choices) {
  constexpr std::int64_t early_episodes = 15;
  if (number > early_episodes || !postpones_known_bugs(choices)) return;
  // A change of the cluster's min.insync.replicas clears the ELR.
  std::erase_if(faults, [](const Table& one) { return mentions(one, "min.insync.replicas") && !mentions(one, "topic"); });
  for (Table& fault : faults) {
    if (Table::Entry* const jump = fault.find("clock_jump")) limit_time(jump->tables.front(), "by", std::chrono::seconds{5});
    // Log recovery deletes segments after an I/O error. So these errors end before the server starts again.
    for (const char* error : {"disk_eio", "disk_fail_sync", "disk_full", "disk_capacity"}) {
      if (!fault.has(error)) continue;
      Table& action = fault.find(error)->tables.front();
      limit_time(action, "for", std::chrono::milliseconds{450});
      if (action.has("times")) action.number("times", 1);
    }
  }
}

}  // namespace squall::generator
