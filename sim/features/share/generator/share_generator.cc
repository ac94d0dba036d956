#include "sim/features/share/generator/share_generator.h"

#include <algorithm>

#include "sim/search/generator/script.h"

namespace squall::generator {
namespace {

// Returns the lock duration.
Duration sample_share_brokers(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  if (!config.has("offsets.topic.num.partitions")) config.number("offsets.topic.num.partitions", 1);
  const std::string topic = "share.coordinator.state.topic.";
  const std::int64_t replication = draft.damages_storage ? 3 : choices.one_of("replication", {2, 3, 3});
  config.number(topic + "num.partitions", choices.one_of("partitions", {1, 1, 2, 3}))
      .number(topic + "replication.factor", replication);
  config.number(topic + "min.isr", choices.one_of("min ISR", {1, 2}));
  if (choices.percent("small segments", 30)) config.number(topic + "segment.bytes", choices.scaled("segment", 4096, 32'768));
  if (choices.percent("prunes", 50))
    config.millis(topic + "prune.interval.ms", draft.timer(choices, "prune interval", 30, 300));
  if (choices.percent("compressed", 15)) config.number(topic + "compression.codec", choices.between("codec", 1, 4));
  if (choices.percent("snapshots", 60))
    config.number("share.coordinator.snapshot.update.records.per.snapshot", choices.one_of("updates", {0, 1, 3, 20}));
  config.millis("share.coordinator.write.timeout.ms", draft.timeout(choices, "write timeout", 80, 400));
  const Duration session = draft.timeout(choices, "session", 100, 400);
  config.millis("group.share.session.timeout.ms", session).number("group.share.min.session.timeout.ms", 1);
  config.number("group.share.min.heartbeat.interval.ms", 1).number("group.share.min.record.lock.duration.ms", 1000);
  config.millis("group.share.heartbeat.interval.ms", session * choices.between("heartbeat", 10, 25) / 100);
  config.millis("group.share.initialize.retry.interval.ms", draft.timer(choices, "state check", 100, 600));
  config.number("group.share.delivery.count.limit", choices.one_of("delivery limit", {2, 3, 3, 5, 10}));
  if (choices.percent("small window", 50)) config.number("group.share.partition.max.record.locks", 100);
  if (choices.percent("limits", 10)) config.number("group.share.max.size", 7).number("group.share.max.share.sessions", 7);
  const Duration lock =
      draft.timeouts.emplace_back(std::max<Duration>(draft.timer(choices, "lock", 50, 300), std::chrono::seconds{1}));
  config.millis("group.share.record.lock.duration.ms", lock);
  return lock;
}

Table sample_share_members(const Draft& draft, Table members, Duration lock, const Choices& choices) {
  members.number("clients", choices.one_of("clients", {1, 2, 2, 3}));
  members.time("max_wait", draft.timer(choices, "max wait", 10, 50));
  members.time("request_timeout", draft.timer(choices, "request timeout", 150, 500));
  members.time("metadata_max_age", draft.timer(choices, "metadata age", 100, 600));
  if (choices.percent("manual commits", 50)) members.word("commit", "manual");
  if (choices.percent("small polls", 50)) members.number("poll_records", choices.scaled("poll records", 1, 10));
  if (choices.percent("record limit", 35)) members.word("acquire", "record_limit");
  if (choices.percent("min bytes", 10)) members.number("min_bytes", choices.scaled("bytes", 100, 5000));
  if (choices.percent("small fetches", 15)) members.number("fetch_size", choices.scaled("fetch size", 1, 2000));
  if (choices.percent("works", 55))
    members.word("work", "exponential(" + time_text(lock * choices.scaled("work", 1, 60) / 100) + ")");
  if (choices.percent("renews", 35)) members.flag("renew", true);
  for (const auto& [key, most] : {std::pair{"release", 70}, std::pair{"reject", 30}, std::pair{"abandon", 20},
                                  std::pair{"lose_response", 8}, std::pair{"poison", 4}}) {
    if (choices.in(key).percent("present", most)) members.percent(key, choices.scaled(key, 2, most));
  }
  if (choices.percent("come and go", 40)) {
    members.word("stay", "exponential(" + time_text(draft.timer(choices, "stay", 150, 600)) + ")");
    members.word("away", "uniform(1ms, " + time_text(draft.timer(choices, "away", 10, 200)) + ")");
  }
  return members;
}

// A steady load of small batches, so that several members hold records of one partition at once.
void add_share_topic(Draft& draft, const Choices& choices) {
  const std::int64_t replication = draft.topics.front().replication;
  draft.topics.push_back({"jobs", choices.one_of("partitions", {1, 1, 2, 3}), replication});
  Table producers;
  producers.word("produce", "jobs").word("rate", draft.rate(choices.scaled("rate", 4, 60)));
  if (choices.percent("batches", 60)) producers.time("linger", draft.timer(choices, "linger", 5, 40));
  draft.add_clients(std::move(producers), "job producers", choices);
}

}  // namespace

void add_share_groups(Draft& draft, const Choices& choices) {
  const bool is_focus = draft.required == "share";
  const bool is_possible = draft.has_brokers() && draft.ensemble == 0 && !draft.topics.empty() &&
                           !draft.tables.contains("link") && !is_scripted(draft) && draft.required != "large";
  if (!is_possible ||
      (!is_focus && (draft.calm || draft.unit < std::chrono::milliseconds{500} || !choices.percent("present", 8))))
    return;
  const Duration lock = sample_share_brokers(draft, choices.in("brokers"));
  // The other topics have retention, compaction, tiering or transactions.
  std::vector<std::string> topics;
  if (choices.percent("other topic", 65)) {
    const std::string& topic = choices.one_of("topic", draft.topics).name;
    topics.push_back(topic);
  }
  if (topics.empty() || choices.percent("own topic", 40)) {
    add_share_topic(draft, choices.in("jobs"));
    topics.emplace_back("jobs");
  }
  Table group;
  group.words("consume", topics).word("group", "workers").word("protocol", "share");
  if (choices.percent("latest", 15)) group.word("from", "latest");
  if (choices.percent("committed", draft.has_transactions ? 75 : 15)) group.word("isolation", "read_committed");
  if (choices.percent("backlog", 25)) group.time("start", draft.duration * choices.between("start", 20, 70) / 100);
  if (choices.percent("dead letters", 35)) group.word("dead_letters", "dlq.workers");
  for (std::int64_t number = 1; number <= choices.one_of("workloads", {1, 1, 2}); ++number) {
    const std::string name = "workers " + std::to_string(number);
    draft.workloads.push_back(sample_share_members(draft, group, lock, choices.in(name)).word("name", name));
    draft.clients.push_back({"client(" + name + ")", is_focus ? 12 : 3});
  }
  const std::int64_t weight = is_focus ? 12 : 2;
  draft.servers.push_back({"coordinator(workers)", weight});
  draft.servers.push_back({"leader(" + topics.front() + "/0)", 2 * weight});
  draft.transitions.push_back({{"share-partition-loaded", {}, 4}, 2 * weight});
  draft.transitions.push_back({{"share-locks-expired", {}, 2}, weight});
  draft.transitions.push_back({{"records-appended", Table{}.word("partition", "__share_group_state-0"), 30}, 3 * weight});
}

}  // namespace squall::generator
