#include "sim/features/share/keys/share_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "sim/scenario/language/document.h"
#include "sim/scenario/language/workload_rows.h"

namespace squall::scenarios::schema {
namespace {

constexpr Heading share_member_keys{"share group member", R"([[workload]] with `consume`, `group` and protocol = "share")",
                                    consumers, "group"};
constexpr std::array share_headings{share_member_keys};

bool is_share_member(const WorkloadSpec& workload) {
  return workload.kind == WorkloadKind::consume && !workload.group.empty() && workload.protocol == Value::word("share");
}

void add_share_keys(Keys& keys, WorkloadSpec& workload) {
  auto& spec = workload.parts.get<ShareSpec>();
  keys.under(share_member_keys);
  keys.add("release", &spec.release, probability(), "0",
           "probability that a member releases a record, which is then delivered again");
  keys.add("reject", &spec.reject, probability(), "0", "probability that a member rejects a record that it does not release");
  keys.add("renew", &spec.renew, flag(), "false", "a member renews its locks while it works");
  keys.add("acquire", &spec.acquire, words({"batch_optimized", "record_limit"}), "batch_optimized",
           "share.acquire.mode: with record_limit, a fetch never exceeds `poll_records`");
  keys.add("dead_letters", &spec.dead_letters, any_text(), "",
           R"(a dead-letter topic, such as "dlq.jobs". Squall creates it, and enables Kafka 4.4's feature levels for it)");
}

void validate_share_member(Section& section, WorkloadSpec& workload) {
  if (workload.kind != WorkloadKind::consume) return;
  if (!is_share_member(workload)) {
    if (!workload.protocol.is_fixed() && workload.protocol.to_string().contains("share"))
      section.fail("protocol", R"(cannot sample "share"; compare it with --set protocol=share)");
    for (const KeyName key : {"release", "reject", "renew", "acquire", "dead_letters"}) {
      if (section.raw().contains(key)) section.fail(key, R"(needs protocol = "share")");
    }
    return;
  }
  for (const KeyName key : {"session_timeout", "heartbeat_interval"}) {
    if (section.raw().contains(key))
      section.fail(key,
                   "is a broker setting in a share group; set group.share.session.timeout.ms or "
                   "group.share.heartbeat.interval.ms in cluster.config");
  }
  for (const KeyName key : {"assignor", "instance_ids", "regex", "commit_interval", "rewind_at", "zombie_commit", "resubscribe",
                            "stray_request", "assign_time", "max_poll_interval", "poll_timeout", "client_rack"}) {
    if (section.raw().contains(key)) section.fail(key, "does not apply to a share group; remove it");
  }
}

std::string share_obstacle(const Scenario& scenario, const WorkloadSpec& workload) {
  if (scenario.cluster.ensemble > 0) return "a share group needs KRaft; replace `ensemble` with `controllers` in [cluster]";
  if (count_own_faults(scenario.faults, FaultKind::promote) + count_own_faults(scenario.faults, FaultKind::fail_over) > 0)
    return "a cluster link does not copy share groups, so their members cannot follow a cutover; use a consumer group";
  for (const ApplicationSpec& application : scenario.applications) {
    if (std::ranges::count(application.share_groups, workload.group) > 0)
      return fmt::format("the application \"{}\" uses this group too; rename one", application.name);
  }
  for (const FaultSpec& fault : scenario.faults) {
    for (const auto& [key, value] : fault.step.config) {
      if (key == "group.share.delivery.count.limit" || key == "share.coordinator.state.topic.num.partitions")
        return fmt::format("a step cannot change {} under a share group; set it in [cluster] config", key);
    }
  }
  const std::string& dead_letters = workload.parts.get<ShareSpec>().dead_letters;
  if (std::ranges::count(scenario.topics, dead_letters, &TopicSpec::name) > 0)
    return fmt::format("Squall creates the dead-letter topic \"{}\" itself; remove its [[topic]]", dead_letters);
  for (const WorkloadSpec& other : scenario.workloads) {
    if (&other == &workload || other.group != workload.group) continue;
    if (!is_share_member(other))
      return fmt::format("\"{}\" cannot be both a share group and a consumer group; rename one", workload.group);
    // Each workload would sample a distribution by itself.
    const bool agrees = other.from == workload.from && other.from.is_fixed() && other.isolation == workload.isolation &&
                        other.isolation.is_fixed() && other.parts.get<ShareSpec>().dead_letters == dead_letters;
    if (!agrees)
      return "`from`, `isolation` and `dead_letters` are settings of the group; give all its workloads the same fixed values";
  }
  return {};
}

void check_share_groups(const Scenario& scenario, ErrorSink& errors) {
  for (std::size_t at = 0; at < scenario.workloads.size(); ++at) {
    const WorkloadSpec& workload = scenario.workloads[at];
    if (std::string why = is_share_member(workload) ? share_obstacle(scenario, workload) : ""; !why.empty())
      errors.report(workload.group_place, fmt::format("workload[{}].group", at + 1), std::move(why));
  }
}

}  // namespace

constinit const FeatureKeys share_feature_keys{
    .workload_headings = share_headings,
    .workload_rows = add_share_keys,
    .group_protocol = "share",
    .validate_workload = validate_share_member,
    .stage = ReferenceStage::workloads,
    .check_references = check_share_groups,
};

}  // namespace squall::scenarios::schema
