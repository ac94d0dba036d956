#include "harness/runner/generator/link_scenario.h"

#include <algorithm>
#include <string>
#include <utility>

namespace squall::generator {
namespace {

void add_linked_clusters(Draft& draft, const Choices& choices) {
  using std::chrono::milliseconds;
  draft.unit = milliseconds{choices.between("unit", 1000, 2500)};
  draft.duration = draft.unit * choices.between("duration", 6, 12);
  draft.brokers = choices.one_of("brokers", {1, 2, 2, 3, 3});
  draft.cluster.number("brokers", draft.brokers).number("controllers", 1);
  draft.cluster.number("transaction_version", choices.between("transaction version", 0, 2));
  for (const char* key : {"broker.session.timeout.ms", "replica.lag.time.max.ms"}) draft.config.millis(key, draft.unit);
  draft.config.millis("broker.heartbeat.interval.ms", draft.share(20)).number("group.initial.rebalance.delay.ms", 100);
  draft.config.number("offsets.topic.num.partitions", 2).number("transaction.state.log.num.partitions", 2);
  draft.config.number("group.min.session.timeout.ms", 1000).number("log.cleaner.backoff.ms", 300);
  draft.config.number("log.retention.check.interval.ms", 300);
  draft.config.number("transaction.abort.timed.out.transaction.cleanup.interval.ms", 500);
  if (choices.percent("small segments", 60)) draft.config.number("log.segment.bytes", choices.scaled("segment", 1024, 16'384));

  const std::int64_t mirrors = choices.one_of("destination brokers", {1, 2, 3, 3});
  draft.tables["destination"]
      .number("brokers", mirrors)
      .number("controllers", mirrors == 2 ? 1 : choices.between("dedicated", 0, 1));
  draft.tables["wan"].time("latency", milliseconds{choices.scaled("latency", 1, 150)});
  if (choices.percent("narrow", 35)) draft.tables["wan"].number("bandwidth", choices.scaled("bandwidth", 8000, 200'000));
  Table settings;
  settings.number("sync.interval.ms", choices.scaled("sync", 100, 1000))
      .number("num.fetchers", choices.between("fetchers", 1, 3));
  settings.millis("request.timeout.ms", draft.timer(choices, "timeout", 150, 400));
  settings.number("fetch.max.wait.ms", choices.scaled("wait", 50, 500));
  if (choices.percent("small fetches", 35)) settings.number("max.partition.fetch.bytes", choices.scaled("fetch", 1000, 8000));
  draft.tables["link"].table("config", settings);

  const Duration heal = std::chrono::seconds{90};
  draft.run.time("duration", draft.duration).time("heal", heal);
  draft.expect.number("faults_min", 0).word("full_isr_after_heal", "< " + time_text(heal));
  draft.expect.number("acked_min", 0).number("read_min", 0).number("committed_min", 0);  // a cutover may come first
  const std::string in_sync = mirrors > 1 ? "follower(orders/0)" : "any.broker";
  draft.servers = {{"destination(leader(orders/0))", 6},
                   {"destination(any.server)", 4},
                   {"destination(controller.active)", 2},
                   {"destination(" + in_sync + ")", 2},
                   {"destination(all.servers)", 1},
                   {"leader(orders/0)", 5},
                   {"any.server", 3}};
}

void add_mirrored_load(Draft& draft, const Choices& choices) {
  const auto add_topic = [&](const std::string& name) -> Table& {
    draft.topics.push_back({name, choices.in(name).between("partitions", 1, 2), draft.brokers});
    return draft.topics.back().config;
  };
  const auto workload = [&](std::string_view kind, std::string_view topic) {
    return Table{}.word(kind, topic).time("request_timeout", draft.share(150));
  };
  const auto rate = [&](std::string_view name, std::int64_t most) {
    return std::to_string(choices.scaled(name, 4, most)) + "/s";
  };
  Table& orders = add_topic("orders");
  if (choices.percent("unclean", 25)) orders.flag("unclean.leader.election.enable", true);
  if (choices.percent("retention", 20)) orders.number("retention.bytes", 2048).number("segment.bytes", 1024);
  Table producer =
      workload("produce", "orders").word("rate", rate("rate", 40)).number("clients", choices.between("clients", 1, 2));
  producer.word("acks", choices.one_of("acks", {"all", "all", "1"})).word("compression", "choice(none, none, lz4, zstd)");
  // A batch must fit into the smallest segment.
  draft.workloads.push_back(producer.word("linger", "choice(0s, 200ms)").number("batch_size", 900));
  if (choices.percent("group", 70)) {
    Table member = workload("consume", "orders").word("group", "billing").number("clients", choices.between("members", 1, 2));
    member.time("commit_interval", draft.timer(choices, "commit", 10, 100)).time("max_poll_interval", draft.unit * 5);
    draft.workloads.push_back(member.word("protocol", choices.one_of("protocol", {"eager", "cooperative", "consumer"})));
  }
  if (choices.percent("transactions", 45)) {
    add_topic("payments");
    Table client = workload("transactions", "payments").word("rate", rate("transaction rate", 8)).word("abort", "25%");
    client.word("abandon", "5%").word("work", "uniform(0s, 400ms)").time("transaction_timeout", draft.unit * 2);
    draft.workloads.push_back(client);
  }
  if (choices.percent("table", 30)) {
    add_topic("users").word("cleanup.policy", "compact").number("segment.bytes", 1024).word("min.cleanable.dirty.ratio", "0.1");
    draft.workloads.push_back(workload("table", "users").word("rate", rate("table rate", 20)).number("batch_size", 900));
  }
  if (choices.percent("changing topic", 35)) add_topic("audit");
}

void add_link_steps(Draft& draft, const Choices& choices) {
  const auto add = [&](std::string_view action, std::int64_t from, std::int64_t to, const Table& parameters = {}) {
    const Duration at = draft.duration * choices.in(action).between("at", from, to) / 100;
    draft.faults.push_back(Table{}.word("name", action).time("at", at).table(action, parameters));
  };
  // Other faults start later, so that these steps end in time for those that follow them.
  if (choices.percent("late link", 20)) {
    add("create_link", 2, 8);
  } else if (choices.percent("pause", 25)) {
    add("pause_link", 2, 8);
    const Duration paused = draft.timer(choices, "paused", 10, 200);
    draft.faults.push_back(Table{}.word("after", "end of pause_link").time("delay", paused).table("resume_link", {}));
  }
  if (choices.percent("setting", 30)) {
    add("alter_config", 20, 60, Table{}.word("topic", "orders").table("config", Table{}.number("max.message.bytes", 500'000)));
  }
  if (draft.topics.back().name == "audit") {
    add(choices.one_of("change", {"add_partitions", "recreate_topic"}), 10, 40, Table{}.word("topic", "audit"));
  }
  const int ending = choices.weighted<int>("ending", {{0, 30}, {1, 28}, {2, 12}, {3, 22}, {4, 4}, {5, 4}});
  if (ending == 1 || ending == 4) add("promote", 50, 70);
  if (ending >= 3) add("lose_region", 55, 70);
  if (ending >= 2 && ending <= 4) add("fail_over", 71, 85);
}

// The source loses its unflushed records, and its log grows past the mirror's end before the mirror can fetch again.
void add_hidden_truncation(Draft& draft) {
  const Duration at = draft.duration * 15 / 100;
  const Table cut = Table{}.word("node", "all.brokers").word("for", "100ms").number("kept", 0).number("torn", 0);
  draft.faults.push_back(Table{}.time("at", at).table("power_cut", cut));
  const Table outage = Table{}.word("from", "all.brokers").word("to", "destination(all.brokers)").time("for", at * 4);
  draft.faults.push_back(Table{}.time("at", at).table("partition", outage));
}

void add_link_fault(Draft& draft, Table fault, const Choices& choices, std::string server) {
  const std::string_view action = choices.weighted<std::string_view>("action", {{"crash", 10},
                                                                                {"restart", 6},
                                                                                {"pause", 4},
                                                                                {"wan", 8},
                                                                                {"isolate", 4},
                                                                                {"power_cut", 2},
                                                                                {"fiber_delay", 2},
                                                                                {"connection_delay", 2},
                                                                                {"disk_delay", 1}});
  Table parameters;
  parameters.time("for", draft.timer(choices, "length", 5, 250));
  if (action == "wan") {
    parameters.word("from", choices.one_of("near", {"all.servers", "all.servers", "leader(orders/0)"}));
    parameters.word("to", "destination(all.servers)").flag("one_way", choices.percent("one way", 20));
    fault.table(choices.one_of("link fault", {"partition", "partition", "clog", "flapping", "loss"}), parameters);
  } else if (action == "isolate") {
    const bool is_mirror = server.starts_with("destination");
    fault.table("partition",
                parameters.word("from", server).word("to", is_mirror ? "destination(all.servers)" : "all.servers"));
  } else {
    if (action == "power_cut") server = choices.one_of("victim", {"leader(orders/0)", "all.brokers"});
    fault.table(action, parameters.word("node", server));
  }
  draft.faults.push_back(std::move(fault));
}

}  // namespace

void add_link_scenario(Draft& draft, const Choices& choices, std::span<const Recipe::ExtraFault> extra) {
  const Choices own = choices.in("link");
  add_linked_clusters(draft, own.in("clusters"));
  add_mirrored_load(draft, own.in("load"));
  add_link_steps(draft, own.in("steps"));
  if (own.percent("hidden truncation", 12)) add_hidden_truncation(draft);
  const std::int64_t count = own.between("faults", 1, 8);
  for (std::int64_t number = 1; number <= count; ++number) {
    const Choices one = choices.in("fault", static_cast<std::uint64_t>(number));
    std::string server = one.weighted("server", draft.servers);
    Table fault;
    if (one.percent("at the end of a mirror", 20)) {
      fault.table("on", Table{}.word("event", "mirror-stopped")).time("delay", one.scaled("delay", Duration{}, draft.share(2)));
      if (one.percent("at its node", 60)) server = "event.node";
    } else {
      fault.time("at", draft.duration * one.between("at", 15, 95) / 100);
    }
    add_link_fault(draft, std::move(fault), one, std::move(server));
  }
  std::int64_t extras = 0;
  for (const Recipe::ExtraFault& one : extra) {
    const Choices its = choices.in("extra", one.seed);
    const Duration at = std::clamp<Duration>(one.at, draft.duration * 15 / 100, draft.duration - std::chrono::milliseconds{1});
    add_link_fault(draft, Table{}.word("name", "extra-" + std::to_string(++extras)).time("at", at), its,
                   its.weighted("server", draft.servers));
  }
}

}  // namespace squall::generator
