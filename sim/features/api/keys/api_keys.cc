#include "sim/features/api/keys/api_keys.h"

#include <array>

#include "sim/scenario/language/operations_key.h"

namespace squall::scenarios::schema {
namespace {

constexpr Heading admin_keys{"admin client",
                             "[[workload]] with `admin`. A multi-node cluster's topic listings are checked only at the end, "
                             "because a broker's metadata may be stale",
                             kinds(WorkloadKind::admin)};
constexpr std::array api_headings{admin_keys};

constexpr auto api_workloads = std::to_array<WorkloadKindInfo>({
    {WorkloadKind::admin, "admin",
     "a prefix for the topics that admin clients create, and the name of the topic that they operate on"},
});

constexpr auto admin_operation_names = std::to_array<OperationName<AdminOperation>>({
    {AdminOperation::create_topic, "create-topic"},
    {AdminOperation::delete_topic, "delete-topic"},
    {AdminOperation::add_partitions, "add-partitions"},
    {AdminOperation::delete_records, "delete-records"},
    {AdminOperation::alter_config, "alter-config"},
    {AdminOperation::describe, "describe"},
    {AdminOperation::list_offsets, "list-offsets"},
    {AdminOperation::reassign, "reassign"},
    {AdminOperation::elect_leader, "elect-leader"},
    {AdminOperation::recreate_topic, "recreate-topic"},
    {AdminOperation::widen_topic, "widen-topic"},
    {AdminOperation::replace_topic, "replace-topic"},
    {AdminOperation::repeat_fetch, "repeat-fetch"},
    {AdminOperation::wrong_epoch, "wrong-epoch"},
    {AdminOperation::large_assignment, "large-assignment"},
    {AdminOperation::move_replica, "move-replica"},
    {AdminOperation::test_records, "test-records"},
    {AdminOperation::test_topics, "test-topics"},
    {AdminOperation::test_cluster, "test-cluster"},
    {AdminOperation::test_groups, "test-groups"},
    {AdminOperation::test_access, "test-access"},
    {AdminOperation::test_pipelining, "test-pipelining"},
    {AdminOperation::test_lifecycle, "test-lifecycle"},
    {AdminOperation::test_transactions, "test-transactions"},
    {AdminOperation::test_admin, "test-admin"},
});

void add_admin_operations_key(Keys& keys, WorkloadSpec& spec) {
  add_operations<AdminOperation>(
      keys.under(admin_keys), spec.operations, admin_operation_names, {},
      "required. On the clients' own topics: create-topic, delete-topic, add-partitions, alter-config, describe, "
      "recreate-topic (creates a deleted or existing topic). On the named topic: delete-records, list-offsets (at or near a "
      "record's timestamp), reassign (starts or cancels a random reassignment), elect-leader (preferred), move-replica (to a "
      "random log directory of its broker; see `disks`), widen-topic (adds a partition). Rare requests: replace-topic (deletes "
      "and creates an own topic while it is consumed), repeat-fetch (repeats or skips an epoch of a fetch session), "
      "wrong-epoch (a leader's request to a KRaft controller, with a wrong epoch), large-assignment (up to 16 KiB, in a group "
      "of its own). Rounds of boundary and invalid requests for the check `api_conforms`, on own topics and groups: "
      "test-records, test-topics, test-cluster, test-groups, test-pipelining, test-lifecycle, test-admin, test-transactions "
      "(needs a transactional workload). With [security], for `nothing_without_grant`: test-access");
}

void add_admin_rate_key(Keys& keys, WorkloadSpec& spec) {
  keys.under(admin_keys);
  keys.add("rate", &spec.rate, rate(), "", "mean rate of operations, with exponential intervals (default: 5/s)");
}

void add_admin_keys(Keys& keys, WorkloadSpec& spec) {
  keys.under(admin_keys);
  keys.add("topics", &spec.topics, count(1, 1'000), "4",
           "maximum number of own topics; at the limit, create-topic deletes one");
  keys.add("topic_replication", &spec.topic_replication, count(1, 64), "3",
           "replication factor of own topics, limited to the number of brokers");
}

}  // namespace

constinit const FeatureKeys api_feature_keys{
    .workload_kinds = api_workloads,
    .workload_headings = api_headings,
    .identity_rows = add_admin_operations_key,
    .load_rows = add_admin_rate_key,
    .workload_rows = add_admin_keys,
};

}  // namespace squall::scenarios::schema
