#include "reports/chain/chain_subject.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/protocol/internal_topics.h"
#include "core/runtime/events.h"
#include "reports/chain/event_text.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {
namespace {

using SubjectKind = ChainSubject::Kind;
constexpr std::string_view metadata_partition = "__cluster_metadata/0";

SubjectKind kind_of_source(std::string_view file) {
  if (file.contains("transactions/") || file.contains("participant/")) return SubjectKind::transaction;
  for (const std::string_view part : {"controller/", "zk_mode/", "migration", "quorum/", "raft/", "metadata/"}) {
    if (file.contains(part)) return SubjectKind::quorum;
  }
  if (file.contains("zookeeper/")) return SubjectKind::ensemble;
  return file.contains("groups/") ? SubjectKind::group : SubjectKind::cluster;
}

// These findings are about the controller, though the files of their checks are not.
bool is_about_controller(const Finding& finding) {
  return finding.check == "migration_ends" || finding.check == "stale_controller_rejected" || finding.check == "voters_agree" ||
         finding.code == "controller_failover" || finding.code == "no_metadata";
}

std::string storage_of_group(std::string_view group, const Plan& plan) {
  return fmt::format("{}/{}", offsets_topic, plan.offsets_partition_of(group));
}

std::set<std::string, std::less<>> topics_of_group(std::string_view group, const Plan& plan) {
  std::set<std::string, std::less<>> topics;
  for (const WorkloadPlan& workload : plan.workloads) {
    if (!workload.any_group() || workload.any_group()->name != group) continue;
    topics.insert(workload.topic);
    topics.insert(workload.more_topics.begin(), workload.more_topics.end());
  }
  return topics;
}

Relevance relevance_to_partition(const ChainEvent& event) {
  using enum runtime::EventName;
  switch (event.name) {
    case leader_elected:
    case isr_shrunk:
    case isr_expanded:
    case log_truncated:
    case log_recovered:
    case log_removed:
    case log_quarantined:
    case log_damaged:
    case log_repaired:
    case log_moved:
    case coordinator_loaded:
    case coordinator_unloaded: return Relevance::important;
    default: return event.text("group").empty() ? Relevance::context : Relevance::none;
  }
}

Relevance relevance_to_group(const ChainEvent& event, const ChainSubject& subject) {
  using enum runtime::EventName;
  if (event.text("group") == subject.name) {
    const bool lists_partitions = event.name == partitions_assigned || event.name == partitions_revoked;
    if (lists_partitions && !subject.partition.empty() && !names_word(event.text("partitions"), subject.partition))
      return Relevance::none;
    return lists_partitions || event.name == group_rebalancing || event.name == group_stable ? Relevance::important
                                                                                             : Relevance::context;
  }
  // Each change of a topic's partitions needs a new assignment.
  if (event.name == partitions_added || event.name == topic_deleted) {
    return subject.topics.contains(event.text("topic")) ? Relevance::important : Relevance::none;
  }
  const bool loses_data = event.name == log_truncated || event.name == log_quarantined || event.number("unclean") == 1;
  if (event.partition == subject.storage) {
    const bool moves = event.name == coordinator_loaded || event.name == coordinator_unloaded;
    return moves || loses_data ? Relevance::important : std::max(Relevance::context, relevance_to_partition(event));
  }
  const bool changes_data = loses_data || event.name == log_start_moved || event.name == log_cleaned;
  return changes_data && event.partition == subject.partition ? Relevance::context : Relevance::none;
}

// A state change is reported twice, and takes effect when it is durable.
bool is_transaction_event(const ChainEvent& event) {
  return !event.text("transactional_id").empty() && event.number("durable") != 0;
}

Relevance relevance_to_transaction(const ChainEvent& event, const ChainSubject& subject) {
  if (is_transaction_event(event))
    return event.text("transactional_id") == subject.name ? Relevance::important : Relevance::none;
  const bool is_used = !event.partition.empty() && (event.partition == subject.storage || event.partition == subject.partition);
  return is_used ? relevance_to_partition(event) : Relevance::none;
}

Relevance relevance_to_quorum(const ChainEvent& event, const ChainSubject& subject) {
  using enum runtime::EventName;
  const Relevance if_named = subject.named_nodes.contains(event.node) ? Relevance::important : Relevance::context;
  if (event.partition == metadata_partition) return event.name == log_truncated ? Relevance::important : if_named;
  switch (event.name) {
    case quorum_role_changed:
      if (event.text("role") == "prospective") return Relevance::none;
      return event.text("role") == "leader" ? Relevance::important : if_named;
    case controller_elected:
    case registration_refused:
    case session_expired: return Relevance::important;
    case controller_phase:
    case metadata_loaded: return if_named;
    case controller_missing:
    case voter_unreachable: return Relevance::context;
    default: return Relevance::none;
  }
}

Relevance relevance_to_ensemble(const ChainEvent& event, const ChainSubject& subject) {
  if (!event.node.starts_with("zookeeper-")) return Relevance::none;
  const bool leads = event.text("role") == "leading" && event.number("serves") == 1;
  const bool is_minor = event.name == runtime::EventName::zab_role_changed && !leads;
  return is_minor && !subject.named_nodes.contains(event.node) ? Relevance::context : Relevance::important;
}

bool is_process_event(runtime::EventName name) {
  using enum runtime::EventName;
  return name == node_started || name == node_stopped || name == log_dir_failed;
}

Relevance relevance_to_subject(const ChainEvent& event, const ChainSubject& subject) {
  // The violation does not say which transaction it involves.
  if (subject.involves_transactions && subject.kind != SubjectKind::transaction && is_transaction_event(event))
    return Relevance::context;
  switch (subject.kind) {
    case SubjectKind::transaction: return relevance_to_transaction(event, subject);
    case SubjectKind::partition: return event.partition == subject.partition ? relevance_to_partition(event) : Relevance::none;
    case SubjectKind::group: return relevance_to_group(event, subject);
    case SubjectKind::topic:
      if (event.partition.empty() && (event.text("topic") == subject.name || event.text("name") == subject.name))
        return Relevance::important;
      if (subject.involves_quorum) return relevance_to_quorum(event, subject);
      return event.partition.starts_with(subject.name + "/") ? relevance_to_partition(event) : Relevance::none;
    case SubjectKind::quorum: return relevance_to_quorum(event, subject);
    case SubjectKind::ensemble: return relevance_to_ensemble(event, subject);
    case SubjectKind::cluster: break;
  }
  if (!subject.named_nodes.empty() && !subject.named_nodes.contains(event.node)) return Relevance::none;
  if (const Relevance relevance = relevance_to_quorum(event, subject); relevance != Relevance::none) {
    // These two say that the node itself cannot work.
    const bool blocks =
        event.name == runtime::EventName::controller_missing || event.name == runtime::EventName::registration_refused;
    return blocks || subject.involves_quorum ? relevance : Relevance::none;
  }
  if (!event.partition.empty()) return std::max(Relevance::context, relevance_to_partition(event));
  return event.text("group").empty() ? Relevance::none : Relevance::context;
}

}  // namespace

std::string partition_name_of(const StoredSubject& subject) {
  return subject.topic.empty() || subject.partition < 0 ? "" : fmt::format("{}/{}", subject.topic, subject.partition);
}

ChainSubject find_subject(const Finding& violation, std::string_view file, const ChainEvents& events, const Plan& plan) {
  const StoredSubject& about = violation.subject;
  ChainSubject subject;
  subject.name = about.group.empty() ? about.topic : about.group;
  subject.partition = partition_name_of(about);
  const bool of_controller = is_about_controller(violation);
  subject.involves_quorum = kind_of_source(file) == SubjectKind::quorum;
  subject.involves_transactions = about.transaction >= 0 || kind_of_source(file) == SubjectKind::transaction;
  subject.kind = !about.group.empty()                                       ? SubjectKind::group
                 : of_controller || subject.partition == metadata_partition ? SubjectKind::quorum
                 : !subject.partition.empty()                               ? SubjectKind::partition
                 : !about.topic.empty()                                     ? SubjectKind::topic
                                                                            : kind_of_source(file);
  const auto has_id = [&](const ChainEvent& event) { return event.text("transactional_id") == about.item; };
  if (!about.item.empty() && std::ranges::any_of(events.all(), has_id)) {
    subject.kind = SubjectKind::transaction;
    subject.name = about.item;
  }
  if (!about.node.empty()) subject.named_nodes.insert(about.node);
  for (const ServerPlan& server : plan.servers) {
    if (server.id == about.server && violation.cluster.empty()) subject.named_nodes.insert(server.name);
    subject.involves_quorum |= !server.is_broker && subject.named_nodes.contains(server.name);
  }
  // A group check may name only the partition that stores the group.
  if (subject.kind == SubjectKind::partition && kind_of_source(file) == SubjectKind::group) {
    for (const WorkloadPlan& workload : plan.workloads) {
      if (!workload.group || storage_of_group(workload.group->name, plan) != subject.partition) continue;
      subject.kind = SubjectKind::group;
      subject.name = workload.group->name;
      subject.partition.clear();
    }
  }
  if ((subject.kind == SubjectKind::group || subject.kind == SubjectKind::transaction) && subject.name.empty()) {
    const std::string_view key = subject.kind == SubjectKind::group ? "group" : "transactional_id";
    for (const ChainEvent& event : events.all()) {
      if (event.at <= violation.at && !event.text(key).empty()) subject.name = event.text(key);  // the one that was active last
    }
    if (subject.name.empty()) subject.kind = SubjectKind::cluster;
  }
  switch (subject.kind) {
    case SubjectKind::partition: subject.title = subject.storage = subject.partition; break;
    case SubjectKind::group:
      subject.title = subject_text(EventSubject::of_group(subject.name));
      subject.storage = storage_of_group(subject.name, plan);
      subject.topics = topics_of_group(subject.name, plan);
      break;
    case SubjectKind::transaction:
      subject.title = subject_text(EventSubject::of_transaction(subject.name));
      subject.storage =
          fmt::format("{}/{}", protocol::transaction_state_topic_name, plan.transaction_state_partition_of(subject.name));
      break;
    case SubjectKind::topic: subject.title = "topic " + subject.name; break;
    case SubjectKind::quorum: subject.title = plan.controller_count() > 0 ? "quorum" : "controller"; break;
    case SubjectKind::ensemble: subject.title = "ensemble"; break;
    case SubjectKind::cluster: subject.title = "cluster"; break;
  }
  subject.nodes = subject.named_nodes;
  for (const ChainEvent& event : events.all()) {
    if (relevance_to_subject(event, subject) != Relevance::none) subject.nodes.insert(event.node);
  }
  return subject;
}

Relevance relevance_of(const ChainEvent& event, const ChainSubject& subject) {
  using enum runtime::EventName;
  if (is_record_event(event.name) || event.name == offset_committed) return Relevance::none;
  if (is_process_event(event.name)) return subject.nodes.contains(event.node) ? Relevance::important : Relevance::none;
  const Relevance relevance = relevance_to_subject(event, subject);
  // The violation is a controller's decision about the partition.
  const bool decides = event.name == controller_elected && subject.kind == SubjectKind::partition && subject.involves_quorum;
  return decides ? Relevance::context : relevance;
}

}  // namespace squall::scenarios
