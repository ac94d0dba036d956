#include "sim/features/groups/keys/groups_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/features/records/keys/records_keys.h"
#include "sim/scenario/language/parse_internal.h"
#include "sim/scenario/language/workload_rows.h"

namespace squall::scenarios::schema {
namespace {

constexpr Heading member_keys{"group member",
                              "[[workload]] with `consume` and `group`. After the heal, members stay and process without delay",
                              consumers, "group"};
constexpr std::array groups_headings{member_keys};

std::span<const std::string_view> member_protocol_names() {
  static const std::vector<std::string_view> names = [] {
    std::vector<std::string_view> all{group_protocol_names.begin(), group_protocol_names.end()};
    for (const FeatureKeys* feature : all_feature_keys()) {
      if (!feature->group_protocol.empty()) all.push_back(feature->group_protocol);
    }
    return all;
  }();
  return names;
}

void add_group_key(Keys& keys, WorkloadSpec& spec) {
  keys.under(consumer_keys);
  keys.add("group", &spec.group, any_text(), "", "a consumer group, which several workloads may share")
      .keeps_place(spec.group_place);
}

void parse_partition_work(Section& section, WorkloadSpec& into) {
  const toml::table* table = section.table("partition_work");
  if (table == nullptr) return;
  for (const auto& [key, node] : *table) {
    Section entry{*table, section.path_of("partition_work"), section.errors()};
    const std::int64_t index = parse_quantity(key.str(), Unit::count).value_or(-1);
    if (index < 0 || index > INT32_MAX) return entry.fail(key.str(), R"(must be a partition number, as in { 0 = "20ms" })");
    if (auto work = entry.value(key.str(), duration())) {
      into.partition_work[static_cast<std::int32_t>(index)] = std::move(*work);
    }
  }
}

void add_partition_work_key(Keys& keys, WorkloadSpec& spec) {
  keys.under(member_keys);
  keys.add("partition_work", "", R"(`work` for single partitions, such as { 0 = "50ms" })")
      .reads([&](Section& in, KeyName) { parse_partition_work(in, spec); })
      .writes([&](Table& out, KeyName key) {
        Table table;
        for (const auto& [index, time] : spec.partition_work) write_value(table, std::to_string(index), time);
        if (!table.empty()) out.table(key, table);
      });
}

void add_member_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(member_keys);
  keys.add(
      "protocol", &spec.protocol, one_of(member_protocol_names()), "eager",
      "eager, cooperative (KIP-429), consumer (KIP-848) or share (KIP-932). Consumer members can be in one group with eager or "
      "cooperative ones");
  keys.add("assignor", &spec.assignor, any_text(), "",
           "eager: range (the default, and the fallback if members disagree), roundrobin or sticky. KIP-848: uniform (the "
           "default) or range")
      .reads([&](Section& in, KeyName key) {
        const bool on_server = spec.protocol == Value::word("consumer");
        const ValueType type = on_server ? words({"uniform", "range"}) : words({"range", "roundrobin", "sticky"});
        spec.assignor = in.value(key, type).value_or(spec.assignor);
      });
  keys.add("instance_ids", &spec.instance_ids, flag(), "false", "static membership (KIP-345)");
  keys.add("regex", &spec.regex, flag(), "false",
           "KIP-848 members subscribe by a regular expression that matches the topic; other protocols ignore it");
  keys.add("commit", &spec.commit, words({"auto", "manual"}), "auto", "auto, or manual to commit after each poll");
  keys.add("commit_interval", &spec.commit_interval, duration(1ms), "5s", "auto.commit.interval.ms");
  keys.add("session_timeout", &spec.session_timeout, limited(duration(1s), "2147483647ms"), "45s",
           "session.timeout.ms; KIP-848 uses the brokers' setting instead");
  keys.add("heartbeat_interval", &spec.heartbeat_interval, duration(1ms), "3s",
           "heartbeat.interval.ms; KIP-848 uses the brokers' setting instead");
  keys.add("max_poll_interval", &spec.max_poll_interval, duration(1s, INT32_MAX * 1ms), "5m", "max.poll.interval.ms");
  keys.add("poll_timeout", &spec.poll_timeout, duration(0s, 24h), "5s",
           "the argument of poll(). A java member of a classic group waits this long in each poll while it has no coordinator");
  keys.add("poll_records", &spec.poll_records, count(1, INT32_MAX), "500", "max.poll.records");
  keys.add("work", &spec.work, duration(), "0s", "processing time, sampled per record").per_use();
  keys.add("work_start", &spec.work_start, duration(), "0s",
           "when `work` and `partition_work` start to apply. Until then, processing takes no time");
  keys.add("rewind_at", &spec.rewind_at, duration(), "0s",
           "when each member seeks its partitions to the log start, once; 0s: never");
  keys.add("poison", &spec.poison, probability(), "0",
           "probability that a record crashes its consumer. The record is skipped after three crashes");
  keys.add("stay", &spec.stay, duration(), "0s",
           "time until a member leaves, sampled at each use; 0s: never. A fixed time restarts all members together")
      .per_use();
  keys.add("away", &spec.away, duration(), "1s", "time until it rejoins, sampled at each use").per_use();
  keys.add("abandon", &spec.abandon, probability(), "0",
           "probability that a member crashes before a step of a rebalance, or, per second, with a commit in flight");
  keys.add("lose_response", &spec.lose_response, probability(), "0",
           "probability that a member misses a response of its coordinator, reconnects and repeats the request");
  keys.add("zombie_commit", &spec.zombie_commit, probability(), "0",
           "probability per second that a member repeats a commit from an earlier generation or member id");
  keys.add("resubscribe", &spec.resubscribe, probability(), "0",
           "probability per second that a member drops or resumes its subscription; ignored by static classic members");
  keys.add("stray_request", &spec.stray_request, probability(), "0",
           "probability per second that a member sends a late request of an earlier membership, or describes or tries to "
           "delete its group or an offset");
  keys.add("assign_time", &spec.assign_time, duration(), "0s",
           "time that the leader of a classic group takes to assign partitions, sampled at each use")
      .per_use();
}

std::string_view consumer_key_conflict(const Section& section, KeyName key) {
  const toml::table& workload = section.raw();
  if (!workload.contains("consume")) return {};
  if (!workload.contains("group"))
    return workload_key_needs(key, "group") ? "needs a consumer group, such as group = \"billing\"" : "";
  if (key == "mode" || key == "rewind" || key == "think")
    return "applies only to consumers without a group; remove it, or remove `group`";
  const auto uses = [&](const char* protocol) {
    const toml::node* node = workload.get("protocol");
    return node != nullptr && value_of(*node, Unit::word, member_protocol_names()).value_or(Value{}) == Value::word(protocol);
  };
  if (key == "assignor" && uses("cooperative"))
    return "is always cooperative-sticky with protocol = \"cooperative\"; remove it";
  if ((key != "session_timeout" && key != "heartbeat_interval") || !uses("consumer")) return {};
  return "is a broker setting with protocol = \"consumer\"; set group.consumer.session.timeout.ms or "
         "group.consumer.heartbeat.interval.ms in cluster.config";
}

void validate_group_member(Section& section, WorkloadSpec& workload) {
  if (workload.kind == WorkloadKind::consume && section.has("group") && workload.group.empty())
    section.fail("group", "must not be empty");
}

// The coordinator rejects a member that has no assignor in common with the others, unless it assigns by itself.
void check_group_protocols(const Scenario& scenario, ErrorSink& errors) {
  const auto is_classic = [](const WorkloadSpec& workload) {
    return !workload.group.empty() && workload.protocol != Value::word("consumer") && !is_feature_protocol(workload.protocol);
  };
  for (std::size_t at = 0; at < scenario.workloads.size(); ++at) {
    const WorkloadSpec& workload = scenario.workloads[at];
    if (!is_classic(workload)) continue;
    const auto first = std::ranges::find_if(
        scenario.workloads, [&](const WorkloadSpec& one) { return is_classic(one) && one.group == workload.group; });
    // Each workload samples its own protocol.
    if (&*first == &workload || (first->protocol == workload.protocol && workload.protocol.is_fixed())) continue;
    errors.report(workload.group_place, fmt::format("workload[{}].group", at + 1),
                  fmt::format("group \"{}\" mixes the eager and cooperative protocols; use only one of them", workload.group));
  }
}

}  // namespace

constinit const FeatureKeys groups_feature_keys{
    .workload_headings = groups_headings,
    .identity_rows = add_group_key,
    .load_rows = add_partition_work_key,
    .workload_rows = add_member_keys,
    .key_conflict = consumer_key_conflict,
    .validate_workload = validate_group_member,
    .stage = ReferenceStage::workloads,
    .check_references = check_group_protocols,
};

}  // namespace squall::scenarios::schema
