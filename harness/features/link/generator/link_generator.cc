#include "harness/features/link/generator/link_generator.h"

#include <algorithm>

namespace squall::generator {
namespace {

// The destination has the source's settings, except for the replica counts that it has too few brokers for.
void sample_destination(Draft& draft, std::int64_t brokers, const Choices& choices) {
  Table config;
  for (const Table::Entry& entry : draft.config.entries()) {
    if (brokers >= draft.brokers) break;
    if (entry.key.ends_with("replication.factor")) config.number(entry.key, brokers);
    if (entry.key.ends_with("min.isr") || entry.key == "min.insync.replicas") config.number(entry.key, 1);
  }
  if (!draft.has_quorum())
    config.millis("broker.session.timeout.ms", draft.unit).millis("broker.heartbeat.interval.ms", draft.share(20));
  Table& destination = draft.tables["destination"].number("brokers", brokers);
  destination.number("controllers", brokers == 2 || draft.damages_storage ? 1 : choices.between("dedicated", 0, 1));
  if (!config.empty()) destination.table("config", config);

  // The destination gets about half of the sampled faults. A network fault between the clusters is one of the WAN.
  std::int64_t total = 0;
  for (const Weighted<std::string>& role : draft.servers) total += role.weight;
  const auto add = [&](const std::string& role, std::int64_t percent) {
    draft.servers.push_back({"destination(" + role + ")", total * percent / 100});
  };
  add("leader(orders/0)", 40);
  add("any.server", 25);
  add("controller.active", 12);
  add(std::min(brokers, draft.topics.front().replication) > 1 ? "follower(orders/0)" : "any.broker", 12);
  add("all.servers", 11);
  draft.transitions.push_back({{"mirror-stopped", {}, 2}, 60});
}

void sample_link_settings(Draft& draft, const Choices& choices) {
  Table& wan = draft.tables["wan"].time("latency", draft.timer(choices, "latency", 0, 10));
  if (choices.percent("narrow", 35))
    wan.number("bandwidth", choices.scaled("bandwidth", 20'000, 400'000) * 1000 / to_ms(draft.unit));
  Table settings;
  settings.millis("sync.interval.ms", draft.timer(choices, "sync", 15, 60));
  settings.number("num.fetchers", choices.between("fetchers", 1, 3));
  settings.millis("request.timeout.ms", draft.timer(choices, "timeout", 150, 400));
  settings.millis("fetch.max.wait.ms", draft.timer(choices, "wait", 5, 30));
  if (choices.percent("small fetches", 35)) settings.number("max.partition.fetch.bytes", choices.scaled("fetch", 1000, 8000));
  if (!draft.calm && choices.percent("backlog", 30)) {
    // After a long outage the mirror copies one batch per round trip, so a cutover finds it far behind.
    wan.time("latency", std::min(draft.duration / 100, draft.share(10)));
    settings.number("max.partition.fetch.bytes", 1);
    Table outage;
    outage.word("from", "all.brokers").word("to", "destination(all.brokers)").time("for", draft.duration / 2);
    draft.faults.push_back(Table{}.word("name", "long-outage").time("at", draft.duration / 5).table("partition", outage));
  }
  const auto is_tiered = [](const Topic& topic) { return topic.config.has("remote.storage.enable"); };
  if (std::ranges::all_of(draft.topics, is_tiered) && choices.percent("tiered mirrors", 70))
    settings.flag("topic.config.remote.storage.enable", true).number("topic.config.local.retention.bytes", 0);
  draft.tables["link"].table("config", settings);
}

void add_link_steps(Draft& draft, const Choices& choices) {
  const auto add = [&](std::string_view action, std::int64_t from, std::int64_t to, const Table& parameters = {}) {
    const Duration at = draft.duration * choices.in(action).between("at", from, to) / 100;
    draft.faults.push_back(Table{}.word("name", action).time("at", at).table(action, parameters));
  };
  if (choices.percent("late link", 20)) {
    add("create_link", 2, 8);
  } else if (choices.percent("pause", 25)) {
    add("pause_link", 2, 8);
    const Duration paused = draft.timer(choices, "paused", 10, 200);
    draft.faults.push_back(Table{}.word("after", "end of pause_link").time("delay", paused).table("resume_link", {}));
  }
  if (choices.percent("changing topic", 35)) {
    draft.topics.push_back({"audit", choices.between("partitions", 1, 2), draft.topics.front().replication});
    add(choices.one_of("change", {"add_partitions", "recreate_topic"}), 10, 40, Table{}.word("topic", "audit"));
  }
  const int ending = choices.weighted<int>("ending", {{0, 20}, {1, 30}, {2, 16}, {3, 26}, {4, 4}, {5, 4}});
  if (ending == 1 || ending == 4) add("promote", 50, 70);
  if (ending >= 3) add("lose_region", 55, 70);
  if (ending >= 2 && ending <= 4) add("fail_over", 71, 85);
  draft.expect.number("acked_min", 0).number("read_min", 0).number("committed_min", 0);  // a cutover may come first
}

void add_link_patterns(Draft& draft, std::int64_t brokers, const Choices& choices) {
  const auto between = [](std::string_view from, std::string_view to) { return Table{}.word("from", from).word("to", to); };
  const auto maybe = [&](std::string_view name, std::int64_t percent, std::string_view action, Table parameters) {
    const Choices own = choices.in(name);
    if (!own.percent("present", percent)) return false;
    if (action != "bit_rot") parameters.time("for", draft.timer(own, "for", 30, 300));
    Table fault = Table{}.word("name", name).time("at", draft.duration * own.between("at", 15, 75) / 100);
    draft.faults.push_back(fault.table(action, parameters));
    return true;
  };
  const std::string_view leader = "destination(leader(orders/0))";
  maybe("wan-fault", 60, choices.one_of("WAN fault", {"partition", "partition", "clog", "flapping", "loss"}),
        between(choices.one_of("near end", {"all.servers", "leader(orders/0)"}), "destination(all.servers)"));
  maybe("isolated-mirror", brokers > 1 ? 35 : 0, "partition", between(leader, "destination(all.servers)"));
  if (draft.damages_storage &&
      maybe("damaged-mirror", 80, choices.one_of("damage", {"wipe", "bit_rot"}), Table{}.word("node", leader)))
    draft.faults.back().flag("spare_last_copy", true);
  if (!choices.percent("hidden truncation", 15)) return;
  // The source loses its unflushed records, and its log grows past the mirror's end before the mirror can fetch again.
  const Duration at = draft.duration * 15 / 100;
  const Table cut = Table{}.word("node", "all.brokers").word("for", "100ms").number("kept", 0).number("torn", 0);
  draft.faults.push_back(Table{}.time("at", at).table("power_cut", cut));
  const Table outage = between("all.brokers", "destination(all.brokers)").time("for", at * 4);
  draft.faults.push_back(Table{}.time("at", at).table("partition", outage));
}

}  // namespace

void add_link(Draft& draft, const Choices& choices) {
  if (draft.required != "link") return;
  const std::int64_t brokers = draft.damages_storage ? 3 : choices.one_of("destination brokers", {1, 2, 3, 3});
  sample_destination(draft, brokers, choices.in("destination"));
  sample_link_settings(draft, choices.in("settings"));
  if (draft.mode != Mode::migration) add_link_steps(draft, choices.in("steps"));
  if (!draft.calm) add_link_patterns(draft, brokers, choices.in("patterns"));
}

}  // namespace squall::generator
