#include "sim/features/link/generator/link_generator.h"

#include <algorithm>
#include <array>

#include "sim/search/generator/script.h"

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
  if (is_scripted(draft) && brokers == 1) destination.number("controllers", 0);
  if (brokers > 1 && choices.percent("racks", 15)) destination.number("racks", 2);
  if (choices.percent("disks", 15)) destination.number("disks", 2);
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
  Table& wan = draft.tables["wan"].time("latency", draft.timer(choices, "latency", 0, draft.calm ? 4 : 10));
  if (choices.percent("narrow", 35))
    wan.number("bandwidth", choices.scaled("bandwidth", 20'000, 400'000) * 1000 / to_ms(draft.unit));
  Table settings;
  settings.millis("sync.interval.ms", draft.timer(choices, "sync", draft.calm ? 35 : 15, 60));
  settings.number("num.fetchers", choices.between("fetchers", 1, 3));
  settings.millis("request.timeout.ms", draft.timer(choices, "timeout", 150, 400));
  settings.millis("fetch.max.wait.ms", draft.timer(choices, "wait", 20, 50));
  if (choices.percent("small fetches", 35)) settings.number("max.partition.fetch.bytes", choices.scaled("fetch", 1000, 8000));
  if (choices.percent("small responses", 20)) settings.number("fetch.max.bytes", choices.scaled("response", 4096, 65'536));
  if (choices.percent("filters", 30)) {
    set_fields(settings, {{"topics.exclude.pattern", "order|orders-.*"},
                          {"groups.exclude.pattern", "bill|illing"},
                          {"topic.settings.exclude", "segment.jitter.ms"}});
  }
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

// ---- episodes ----

constexpr std::string_view mirror_leader = "destination(leader(orders/0))";

Table over_wan() { return table_of({{"from", "all.brokers"}, {"to", "destination(all.brokers)"}}); }

// The source goes on without the mirror.
void suspend_mirroring(Script& script, std::int64_t lasts) {
  const int cause = script.choices.one_of("cause", {0, 0, 1, 2});
  if (cause == 1) script.at(0, "partition", over_wan(), lasts);
  if (cause == 2) script.at(0, "restart", Table{}.word("node", "destination(all.brokers)"), lasts);
  if (cause != 0) return;
  script.at(0, "pause_link", {});
  script.then(lasts, "resume_link", {});
}

// The source loses mirrored records. Its log may grow past the mirror's end before the next fetch.
void truncate_source(Script& script) {
  Draft& draft = script.draft;
  draft.topics.front().config.erase("flush.messages").erase("flush.ms");
  draft.config.erase("log.flush.interval.messages");
  if (script.choices.percent("hidden", 80)) suspend_mirroring(script, 500);
  script.at(20, "power_cut", table_of({{"node", "all.brokers"}, {"kept", "0"}, {"torn", "0"}}), 5);
}

void expire_unmirrored_records(Script& script) {
  Draft& draft = script.draft;
  Table& config = draft.topics.front().config;
  if (!config.has("remote.storage.enable")) config.millis("retention.ms", draft.unit).millis("segment.ms", draft.unit);
  draft.config.millis("log.retention.check.interval.ms", draft.share(50));
  suspend_mirroring(script, 300);
}

// The source's cleaner removes tombstones and markers that the mirror has not copied.
void compact_unmirrored_records(Script& script) {
  Draft& draft = script.draft;
  Table& config = std::ranges::find(draft.topics, "users", &Topic::name)->config;
  config.millis("delete.retention.ms", draft.timer(script.choices, "horizon", 60, 150)).millis("segment.ms", draft.share(70));
  config.word("min.cleanable.dirty.ratio", "0.01").erase("min.compaction.lag.ms");
  draft.config.millis("log.cleaner.backoff.ms", draft.share(50));
  for (Table& workload : draft.workloads) {
    if (workload.has("table"))
      set_fields(workload, {{"keys", "uniform(1, 30)"}, {"deletes", "45%"}, {"clients", "1"}, {"rate", draft.rate(10)}});
  }
  script.start += draft.unit;
  suspend_mirroring(script, 450);
}

// Responses of the source and reports to the controller arrive after their leader has changed.
void change_link_leaders(Script& script) {
  script.at(0, "latency", over_wan().time("add", script.draft.timer(script.choices, "WAN delay", 10, 40)), 200);
  script.interrupt(30, mirror_leader, script.choices.one_of("away", {10, 140}));
  script.interrupt(
      100, script.choices.one_of("other", {"leader(orders/0)", "destination(controller.active)", "destination(any.broker)"}),
      60);
}

void change_source_topics(Script& script) {
  Draft& draft = script.draft;
  draft.topics.push_back({.name = "audit"});
  const Table topic = table_of({{"topic", "audit"}, {"records", "2"}});
  script.at(0, "add_partitions", Table{topic}.number("count", script.choices.between("count", 1, 2)));
  script.at(0, "alter_config", Table{}.word("topic", "audit").table("config", table_of({{"max.message.bytes", "500000"}})));
  if (script.maybe("re-created"))
    script.at(60, "recreate_topic", Table{topic}.time("pause", draft.timer(script.choices, "pause", 5, 100)));
}

void reassign_mirror(Script& script) {
  const Table move = Table{}.word("partition", "orders/0").numbers("to", {2, 1});
  script.at(0, "reassign", move).word("cluster", "destination");
}

void cut_over(Script& script) {
  const int ending = script.choices.weighted<int>("ending", {{0, 20}, {1, 36}, {2, 20}, {3, 18}, {4, 6}});
  if (ending == 0) return;
  if (script.maybe("lag")) script.at(-80, "clog", over_wan(), 130);
  if (script.choices.percent("late reports", 30)) {
    const Table reports =
        table_of({{"node", "destination(all.brokers)"}, {"rate", "30%"}, {"max", time_text(script.draft.share(60))}});
    script.at(0, "connection_delay", reports, 200);
  }
  if (ending == 1 || ending == 4) script.at(0, "promote", {});
  if (ending == 3) script.at(0, "lose_region", {});
  if (ending >= 2) script.at(script.choices.between("failover", 10, 80), "fail_over", {});
  if (script.maybe("interrupted end"))
    script.interrupt_on("mirror-stopped", 2, 1);
  else if (script.maybe("absent broker"))
    script.interrupt(-20, "destination(any.broker)", 140);
}

// The drill uses a group and transactions, and its offsets must not expire.
void add_link_drill(Draft& draft) {
  if (draft.damages_storage || std::ranges::any_of(draft.faults, [](const Table& fault) { return fault.has("lose_region"); }))
    return;
  std::vector<std::string> enforced{"link_drill"};
  if (draft.expect.has("enforced")) enforced.emplace_back("restart_matches");
  draft.expect.words("enforced", enforced);
  draft.config.erase("offsets.retention.minutes").erase("transactional.id.expiration.ms");
  for (const std::string topic : {"offsets.topic", "transaction.state.log"}) {
    if (!draft.config.has(topic + ".num.partitions")) draft.config.number(topic + ".num.partitions", 1);
  }
}

void script_link(Draft& draft, std::int64_t brokers, const Choices& choices) {
  draft.workloads.front().word("rate", draft.rate(4)).erase("stop").time("retry_backoff_max", draft.share(20));
  Table& link = draft.tables["link"];
  link.find("config")
      ->tables.front()
      .number("replication.factor", brokers)
      .number("topic.config.min.insync.replicas", choices.between("min ISR", 1, brokers));
  const auto episodes = std::to_array<Episode>({
      {"truncation", 5, 500, truncate_source},
      {"expiry", 4, 350, expire_unmirrored_records},
      {"tombstones", 40 * std::ranges::count(draft.topics, "users", &Topic::name), 600, compact_unmirrored_records},
      {"leaders", 4, 250, change_link_leaders},
      {"topics", 3, 250, change_source_topics},
      {"move", brokers > 1 ? 1 : 0, 200, reassign_mirror},
  });
  Script ending{
      .draft = draft, .choices = choices.in("cutover"), .name = "cutover", .start = draft.duration - draft.share(350)};
  play_episodes(draft, episodes, draft.share(150), ending.start, choices);
  cut_over(ending);
  if (choices.percent("drill", 60)) add_link_drill(draft);
  if (choices.percent("unmirrored topic", 20)) {
    std::vector<std::string> names;
    for (const Topic& topic : draft.topics) names.push_back(topic.name);
    link.words("topics", names);
    draft.topics.push_back({.name = "local"});
  }
  draft.expect.number("acked_min", 0).number("read_min", 0).number("committed_min", 0);
}

}  // namespace

void add_link(Draft& draft, const Choices& choices) {
  if (draft.required != "link") return;
  const std::int64_t brokers =
      draft.damages_storage ? 3 : choices.between("destination brokers", 1, is_scripted(draft) ? 2 : 3);
  sample_destination(draft, brokers, choices.in("destination"));
  sample_link_settings(draft, choices.in("settings"));
  if (is_scripted(draft)) {
    script_link(draft, brokers, choices.in("script"));
    return;
  }
  if (draft.mode != Mode::migration) add_link_steps(draft, choices.in("steps"));
  add_link_patterns(draft, brokers, choices.in("patterns"));
}

}  // namespace squall::generator
