#include "sim/search/generator/script.h"

#include <algorithm>
#include <string>
#include <vector>

namespace squall::generator {

void remove_workload(Draft& draft, const std::string& name) {
  const std::string argument = "(" + name + ")";
  if (std::ranges::any_of(draft.faults,
                          [&](const Table& fault) { return write_toml(Table{}.table("fault", fault)).contains(argument); }))
    return;
  std::erase_if(draft.workloads, [&](Table& one) { return one.has("name") && one.find("name")->scalar == '"' + name + '"'; });
  std::erase_if(draft.clients, [&](const Weighted<std::string>& selector) { return selector.value.ends_with(argument); });
}

Table& set_fields(Table& table, Fields fields) {
  for (const auto& [key, value] : fields) {
    const bool is_number = !value.empty() && value.find_first_not_of("-0123456789") == std::string_view::npos;
    is_number || value == "true" || value == "false" ? table.raw(key, std::string{value}) : table.word(key, value);
  }
  return table;
}

Table table_of(Fields fields) {
  Table table;
  return set_fields(table, fields);
}

Table& Script::at(std::int64_t time, std::string_view action, Table parameters, std::int64_t lasts) {
  const Choices own = choices.in("step", ++steps);
  if (lasts > 0) parameters.time("for", draft.share(lasts) * own.between("for", 90, 115) / 100);
  Table& fault = draft.faults.emplace_back().word("name", std::string{name} + "-" + std::to_string(steps));
  const Duration when = std::min(start + draft.share(time), draft.duration - draft.unit) + draft.timer(own, "jitter", 0, 10);
  return fault.time("at", when).table(action, parameters);
}

Table& Script::then(std::int64_t delay, std::string_view action, Table parameters, std::int64_t lasts) {
  const std::string previous = "end of " + std::string{name} + "-" + std::to_string(steps);
  return at(0, action, std::move(parameters), lasts).erase("at").word("after", previous).time("delay", draft.share(delay));
}

Table& Script::interrupt(std::int64_t time, std::string_view node, std::int64_t lasts) {
  const std::string_view action =
      choices.in("step", steps + 1).one_of("action", {"restart", "restart", "crash", "power_cut", "pause", "partition"});
  if (action != "partition") return at(time, action, Table{}.word("node", node), lasts);
  const bool in_destination = node.starts_with("destination") || (node == "event.node" && draft.required == "link");
  return at(time, action, table_of({{"from", node}, {"to", in_destination ? "destination(all.servers)" : "all.servers"}}),
            lasts);
}

void Script::interrupt_on(std::string_view event, std::int64_t count_max, std::int64_t times) {
  const Choices own = choices.in(event);
  Table& fault = interrupt(0, "event.node", own.one_of("lasts", {10, 140, 140})).erase("at").number("times", times);
  fault.table("on", Table{}.word("event", event).number("count", own.between("count", (count_max + 1) / 2, count_max)));
  if (own.percent("delayed", 70)) fault.word("delay", "uniform(0ms, " + time_text(draft.timer(own, "delay", 1, 12)) + ")");
}

void play_episodes(Draft& draft, std::span<const Episode> episodes, Duration from, Duration until, const Choices& choices) {
  std::vector<std::int64_t> weights;
  for (const Episode& episode : episodes) weights.push_back(episode.weight);
  for (std::uint64_t turn = 1;; ++turn) {
    for (std::size_t index = 0; index < episodes.size(); ++index) {
      if (from + draft.share(episodes[index].length) > until) weights[index] = 0;
    }
    if (std::ranges::max(weights) == 0) return;
    const Choices own = choices.in("turn", turn);
    const std::size_t index = own.weighted_index("episode", weights);
    const Episode& episode = episodes[index];
    Script script{.draft = draft, .choices = choices.in(episode.name), .name = episode.name, .start = from};
    episode.play(script);
    weights[index] = 0;
    from += draft.share(episode.length) * (own.percent("overlaps the next", 25) ? own.between("share", 0, 80) : 100) / 100;
  }
}

void trim_scripted(Draft& draft, const Choices& choices) {
  if (!is_scripted(draft)) return;
  for (const std::string name : {"API clients", "topic admins", "partition admins", "directory admins", "rare requests",
                                 "late producers", "consumers", "members 2", "totals-writers"}) {
    if (!choices.percent(name, 25)) remove_workload(draft, name);
  }
  for (Topic& topic : draft.topics) topic.partitions = std::min<std::int64_t>(topic.partitions, topic.name == "orders" ? 2 : 1);
  for (Table& workload : draft.workloads) {
    if (workload.has("transactions")) workload.word("rate", draft.rate(2));
    if (workload.has("produce")) workload.number("clients", 1);
    if (workload.has("produce") && (draft.required == "security" || &workload != &draft.workloads.front()))
      workload.word("rate", draft.rate(2));
  }
  // Idle polling is most of the cost of a small cluster.
  draft.config.millis("replica.fetch.wait.max.ms", draft.share(45)).millis("replica.lag.time.max.ms", draft.share(150));
  draft.config.millis("broker.heartbeat.interval.ms", draft.share(33)).number("metadata.max.idle.interval.ms", 0);
  draft.config.millis("controller.quorum.fetch.timeout.ms", draft.share(200));
  draft.config.millis("controller.quorum.request.timeout.ms", draft.share(200));
}

}  // namespace squall::generator
