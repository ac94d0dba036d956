#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "harness/scenario/language/client_profile.h"
#include "harness/scenario/language/parse.h"
#include "harness/scenario/language/parse_internal.h"

namespace squall::scenarios {
namespace {

constexpr std::array<std::string_view, 3> acks{"all", "1", "0"};
constexpr std::array<std::string_view, 5> partitioning{"round-robin", "random", "key", "sticky", "default"};
constexpr std::array<std::string_view, 3> starts{"earliest", "latest", "start"};
constexpr std::array<std::string_view, 2> version_choices{"latest", "random"};
constexpr std::array<std::string_view, 1> modes{"assign"};
constexpr std::array<std::string_view, 3> protocols{"eager", "cooperative", "consumer"};
constexpr std::array<std::string_view, 3> assignors{"range", "roundrobin", "sticky"};
constexpr std::array<std::string_view, 2> server_assignors{"uniform", "range"};
constexpr std::array<std::string_view, 2> commits{"auto", "manual"};
// What only members of a group have.
constexpr auto group_keys = std::to_array<std::string_view>({"protocol",
                                                             "assignor",
                                                             "instance_ids",
                                                             "regex",
                                                             "commit",
                                                             "commit_interval",
                                                             "session_timeout",
                                                             "heartbeat_interval",
                                                             "max_poll_interval",
                                                             "poll_records",
                                                             "work",
                                                             "partition_work",
                                                             "work_start",
                                                             "rewind_at",
                                                             "poison",
                                                             "stay",
                                                             "away",
                                                             "abandon",
                                                             "lose_response",
                                                             "zombie_commit",
                                                             "resubscribe",
                                                             "stray_request",
                                                             "assign_time"});
constexpr std::array<std::string_view, admin_operation_count> operations{
    "create-topic",     "delete-topic", "add-partitions", "delete-records", "alter-config",  "describe",     "list-offsets",
    "reassign",         "elect-leader", "recreate-topic", "widen-topic",    "replace-topic", "repeat-fetch", "wrong-epoch",
    "large-assignment", "move-replica", "test-records",   "test-topics",    "test-cluster",  "test-groups",  "test-access"};
constexpr std::array<std::string_view, znode_operation_count> znode_operations{
    "create", "set", "delete", "multi", "read", "sync", "watch", "list", "sequential", "ephemeral", "test-znodes"};

// As the producer of Kafka does: what is asked for in so many words is not taken back in silence.
void refuse_unordered(Section& section, const WorkloadSpec& produce) {
  if (!section.has("idempotence") || !produce.idempotence.is_fixed() || produce.idempotence.to_string() != "true") return;
  if (produce.acks.is_fixed() && produce.acks.to_string() != "all") section.fail("idempotence", "needs acks = \"all\"");
  if (produce.in_flight.least() > 5) section.fail("idempotence", "needs in_flight of at most 5");
}

void parse_produce(Section& section, WorkloadSpec& into) {
  section.read("acks", Unit::word, into.acks, {}, acks);
  section.read("idempotence", Unit::word, into.idempotence, {}, truths);
  section.read("compression", Unit::word, into.compression, {}, codec_names);
  section.read("record_size", Unit::bytes, into.record_size, {40, 16 << 20});
  parse_producer_rate(section, into);
  section.read("keys", Unit::count, into.keys, {0, INT64_MAX});
  section.read("partition", Unit::word, into.partition, {}, partitioning);
  section.read("batch_size", Unit::bytes, into.batch_size, {1, 64 << 20});
  section.read("linger", Unit::duration, into.linger, {0, INT64_MAX});
  section.read("in_flight", Unit::count, into.in_flight, {1, 1'000});
  refuse_unordered(section, into);
  section.read("first_sequence", Unit::count, into.first_sequence, {0, INT32_MAX});
  section.read("headers", Unit::count, into.headers, {0, 1'000});
  section.read("request_timeout", Unit::duration, into.request_timeout, {1'000'000, INT64_MAX});
  section.read("delivery_timeout", Unit::duration, into.delivery_timeout, {1'000'000, INT64_MAX});
  section.read("churn", Unit::rate, into.churn, {1, INT64_MAX});
  section.read("records", Unit::count, into.records, {0, INT64_MAX});
}

// Each protocol has assignors of its own, and not every setting.
void parse_protocol(Section& section, WorkloadSpec& into) {
  section.read("protocol", Unit::word, into.protocol, {}, protocols);
  const std::string protocol = into.protocol.is_fixed() ? into.protocol.to_string() : "";
  const bool consumer = protocol == "consumer";
  section.read("assignor", Unit::word, into.assignor, {},
               consumer ? std::span<const std::string_view>{server_assignors} : assignors);
  if (section.has("assignor") && protocol == "cooperative") {
    section.fail("assignor", "is always cooperative-sticky with protocol = \"cooperative\"; remove it");
  }
  for (const std::string_view key : {"session_timeout", "heartbeat_interval"}) {
    if (!consumer || !section.has(key)) continue;
    section.fail(key,
                 "is a broker setting with protocol = \"consumer\"; set group.consumer.session.timeout.ms or "
                 "group.consumer.heartbeat.interval.ms in cluster.config");
  }
}

void parse_group(Section& section, WorkloadSpec& into) {
  if (const auto group = section.text("group")) {
    into.group = *group;
    into.group_place = place_of(*section.node("group"));
    if (group->empty()) section.fail("group", "must not be empty");
    for (const std::string_view key : {"mode", "rewind", "think"}) {
      if (section.has(key)) section.fail(key, "applies only to consumers without a group; remove it, or remove `group`");
    }
  } else if (!section.has("group")) {
    for (const std::string_view key : group_keys) {
      if (section.has(key)) section.fail(key, "needs a consumer group, such as group = \"billing\"");
    }
  }
  constexpr std::int64_t second = 1'000'000'000;
  parse_protocol(section, into);
  section.read("instance_ids", Unit::word, into.instance_ids, {}, truths);
  section.read("regex", Unit::word, into.regex, {}, truths);
  section.read("commit", Unit::word, into.commit, {}, commits);
  section.read("commit_interval", Unit::duration, into.commit_interval, {1'000'000, INT64_MAX});
  section.read("session_timeout", Unit::duration, into.session_timeout, {second, INT64_MAX});
  section.read("heartbeat_interval", Unit::duration, into.heartbeat_interval, {1'000'000, INT64_MAX});
  section.read("max_poll_interval", Unit::duration, into.max_poll_interval, {second, INT32_MAX * 1'000'000LL});
  section.read("poll_records", Unit::count, into.poll_records, {1, INT32_MAX});
  section.read("work", Unit::duration, into.work, {0, INT64_MAX});
  parse_partition_work(section, into);
  section.read("work_start", Unit::duration, into.work_start, {0, INT64_MAX});
  section.read("rewind_at", Unit::duration, into.rewind_at, {0, INT64_MAX});
  section.read("poison", Unit::probability, into.poison);
  section.read("stay", Unit::duration, into.stay, {0, INT64_MAX});
  section.read("away", Unit::duration, into.away, {0, INT64_MAX});
  section.read("abandon", Unit::probability, into.abandon);
  section.read("lose_response", Unit::probability, into.lose_response);
  section.read("zombie_commit", Unit::probability, into.zombie_commit);
  section.read("resubscribe", Unit::probability, into.resubscribe);
  section.read("stray_request", Unit::probability, into.stray_request);
  section.read("assign_time", Unit::duration, into.assign_time, {0, INT64_MAX});
}

void parse_consume(Section& section, WorkloadSpec& into) {
  parse_group(section, into);
  static_cast<void>(section.value("mode", Unit::word, {}, modes));
  section.read("from", Unit::word, into.from, {}, starts);
  section.read("max_wait", Unit::duration, into.max_wait, {0, INT64_MAX});
  section.read("min_bytes", Unit::bytes, into.min_bytes, {0, INT32_MAX});
  section.read("max_bytes", Unit::bytes, into.max_bytes, {1, INT32_MAX});
  section.read("think", Unit::duration, into.think, {0, INT64_MAX});
  section.read("rewind", Unit::probability, into.rewind);
  section.read("request_timeout", Unit::duration, into.request_timeout, {1'000'000, INT64_MAX});
}

template <class Operation>
void parse_operations(Section& section, std::span<const std::string_view> known, std::vector<Operation>& into) {
  const toml::node* node = section.node("operations");
  if (node == nullptr) {
    return section.fail("operations", fmt::format("is missing: an array of operations, such as [\"{}\"]", known.front()));
  }
  const toml::array* array = node->as_array();
  if (array == nullptr || array->empty()) return section.fail("operations", "must be an array of operations");
  for (const toml::node& element : *array) {
    const std::string word = element.is_string() ? element.as_string()->get() : "";
    const auto found = std::ranges::find(known, word);
    if (found == known.end()) {
      section.errors().report(place_of(element), section.path_of("operations"),
                              fmt::format("unknown operation \"{}\"{}", word, suggestion(word, known)));
      return;
    }
    into.push_back(static_cast<Operation>(found - known.begin()));
  }
}

void parse_admin(Section& section, WorkloadSpec& into) {
  section.read("rate", Unit::rate, into.rate, {1, INT64_MAX});
  section.read("topics", Unit::count, into.topics, {1, 1'000});
  section.read("topic_replication", Unit::count, into.topic_replication, {1, 64});
  section.read("request_timeout", Unit::duration, into.request_timeout, {1'000'000, INT64_MAX});
  parse_operations(section, operations, into.operations);
}

void parse_znodes(Section& section, WorkloadSpec& into) {
  const bool is_path = into.topic.starts_with('/') && into.topic.size() > 1 && !into.topic.ends_with('/');
  if (!into.topic.empty() && !is_path) section.fail("znodes", "must be the path of a znode, such as \"/app\"");
  section.read("rate", Unit::rate, into.rate, {1, INT64_MAX});
  section.read("request_timeout", Unit::duration, into.request_timeout, {1'000'000, INT64_MAX});
  section.read("paths", Unit::count, into.znodes, {1, 10'000});
  section.read("data_size", Unit::bytes, into.data_size, {40, 1 << 19});
  section.read("in_flight", Unit::count, into.znode_requests, {1, 1'000});
  section.read("session_timeout", Unit::duration, into.znode_session, {1'000'000, INT32_MAX * 1'000'000LL});
  if (section.has("operations")) return parse_operations(section, znode_operations, into.znode_operations);
  into.znode_operations = default_znode_operations();
}

void parse_table(Section& section, WorkloadSpec& into) {
  section.read("rate", Unit::rate, into.rate, {1, INT64_MAX});
  section.read("keys", Unit::count, into.table_keys, {0, INT64_MAX});
  section.read("deletes", Unit::probability, into.deletes);
  section.read("record_size", Unit::bytes, into.record_size, {40, 1 << 19});
  section.read("compression", Unit::word, into.compression, {}, codec_names);
  section.read("batch_size", Unit::bytes, into.batch_size, {1, 64 << 20});
  section.read("linger", Unit::duration, into.linger, {0, INT64_MAX});
  section.read("in_flight", Unit::count, into.in_flight, {1, 5});
  section.read("request_timeout", Unit::duration, into.request_timeout, {1'000'000, INT64_MAX});
  section.read("delivery_timeout", Unit::duration, into.delivery_timeout, {1'000'000, INT64_MAX});
  section.read("restore_interval", Unit::duration, into.restore_interval, {1'000'000, INT64_MAX});
  section.read("max_bytes", Unit::bytes, into.max_bytes, {1, INT32_MAX});
  section.read("think", Unit::duration, into.think, {0, INT64_MAX});
  section.read("transaction_size", Unit::count, into.table_transaction_size, {0, 10'000});
  section.read("abort", Unit::probability, into.table_abort);
  section.read("transaction_timeout", Unit::duration, into.table_transaction_timeout, {1'000'000, 900'000'000'000});
}

// Returns the first topic that `kind` names; an empty one after an error.
std::optional<std::string> parse_workload_topics(Section& section, std::string_view kind, std::vector<std::string>& more) {
  if (!section.has(kind)) return section.text(kind);
  const toml::array* const list = section.node(kind)->as_array();
  if (list == nullptr) return section.text(kind).value_or("");
  if (kind != "consume") {
    section.fail(kind, "must be one name; only `consume` takes a list, so write one [[workload]] for each");
    return "";
  }
  std::set<std::string> seen;
  for (const toml::node& element : *list) {
    more.push_back(element.value_or(std::string{}));
    if (more.back().empty()) section.fail(kind, R"(must list topic names, such as ["orders", "payments"])");
    if (!seen.insert(more.back()).second) section.fail(kind, fmt::format("lists \"{}\" twice; remove one", more.back()));
  }
  if (more.empty()) return "";
  std::string first = std::move(more.front());
  more.erase(more.begin());
  return first;
}

}  // namespace

bool needs_group(std::string_view key) { return std::ranges::find(group_keys, key) != group_keys.end(); }

std::span<const std::string_view> admin_operation_names() { return operations; }
std::span<const std::string_view> znode_operation_names() { return znode_operations; }

std::vector<ZnodeOperation> default_znode_operations() {
  using enum ZnodeOperation;
  return {create, set, remove, multi, read, sync, watch, list, sequential, ephemeral};
}

WorkloadSpec parse_workload(Section section) {
  constexpr auto kinds = std::to_array<std::string_view>({"produce", "consume", "admin", "znodes", "table", "transactions"});
  WorkloadSpec workload;
  workload.place = section.place();
  std::size_t found = 0;
  for (std::size_t at = 0; at < kinds.size(); ++at) {
    const auto topic = parse_workload_topics(section, kinds[at], workload.more_topics);
    if (!topic) continue;
    workload.kind = static_cast<WorkloadKind>(at);
    workload.topic = *topic;
    if (topic->empty()) section.fail(kinds[at], "must not be empty");
    ++found;
  }
  if (found == 0 && !section.misspells(kinds)) {
    section.fail("",
                 "needs one of produce = \"topic\", consume = \"topic\", transactions = \"topic\", admin = \"prefix\", znodes "
                 "= \"/path\" or table = \"topic\"");
  } else if (found > 1) {
    section.fail(
        "", "has more than one of produce, consume, transactions, admin, znodes and table; write one [[workload]] for each");
  }
  workload.name =
      section.text("name").value_or(fmt::format("{} {}", kinds[static_cast<std::size_t>(workload.kind)], workload.topic));
  if (const toml::node* name = section.node("name")) workload.name_place = place_of(*name);
  if (has_client_profile(workload.kind)) parse_client(section, workload);
  section.read("clients", Unit::count, workload.clients, {1, 10'000});
  section.read("start", Unit::duration, workload.start, {0, INT64_MAX});
  section.read("stop", Unit::duration, workload.stop, {0, INT64_MAX});
  if (const toml::node* start = section.node("start")) workload.start_place = place_of(*start);
  if (const toml::node* stop = section.node("stop")) workload.stop_place = place_of(*stop);
  workload.rack = parse_rack(section);
  section.read("api_versions", Unit::word, workload.api_versions, {}, version_choices);
  parse_user(section, workload);
  workload.places = key_places(section);
  switch (workload.kind) {
    case WorkloadKind::produce: parse_produce(section, workload); break;
    case WorkloadKind::consume: parse_consume(section, workload); break;
    case WorkloadKind::admin: parse_admin(section, workload); break;
    case WorkloadKind::znodes: parse_znodes(section, workload); break;
    case WorkloadKind::transactions: parse_transactions(section, workload); break;
    case WorkloadKind::table: parse_table(section, workload); break;
  }
  if (workload.kind == WorkloadKind::transactions || workload.kind == WorkloadKind::table) {
    for (const std::string_view key : {"acks", "idempotence"}) {
      if (!section.raw().contains(key) || !section.has(key)) continue;  // `has` alone would list the key as valid
      section.fail(key, "applies only to a `produce` workload; this one is always idempotent with acks=all, so remove the key");
    }
  }
  if (has_client_profile(workload.kind)) check_client(section, workload);
  section.finish();
  return workload;
}

}  // namespace squall::scenarios
