#include "sim/engine/client_versions.h"

#include <algorithm>
#include <vector>

#include "core/base/random.h"
#include "core/protocol/messages/api_key.h"
#include "sim/engine/client_settings.h"

namespace squall::scenarios {
namespace {

struct UsableVersions {
  protocol::ApiKey api;
  int lowest;
  int highest;
};

// Without leader epochs (KIP-320) a client may read from a deposed leader, which the checks on reads do not permit.
std::vector<UsableVersions> usable_versions(const WorkloadPlan& workload) {
  using enum protocol::ApiKey;
  const bool is_static = workload.group && workload.group->static_members;
  const bool uses_kip_848 = (workload.group ? *workload.group : workload.transactions.group).protocol == "consumer";
  const bool is_transactional = workload.is_transactional();
  std::vector<UsableVersions> versions{
      {produce, workload.compression == "zstd" ? 7 : 3, 13},
      {fetch, 10, 18},  // zstd
      {list_offsets, 4, 11},
      {metadata, uses_kip_848 ? 10 : 7, 13},  // topic ids
      {offset_for_leader_epoch, 2, 4},
      {init_producer_id, is_transactional ? 3 : 0, 5},
      {find_coordinator, is_transactional ? 1 : 0, 6},
      {offset_commit,
       uses_kip_848 ? 9
       : is_static  ? 7
                    : 6,
       9},
      {offset_fetch,
       uses_kip_848       ? 9
       : is_transactional ? 7
                          : 5,
       9},
      {sync_group, is_static ? 3 : 0, 5},
      {heartbeat, is_static ? 3 : 0, 4},
      {leave_group, is_static ? 3 : 0, 5},
      {create_topics, 2, 7},
      {delete_topics, 1, 6},
      {create_partitions, 0, 3},
      {delete_records, 0, 2},
      {describe_configs, 1, 4},
      {incremental_alter_configs, 0, 1},
      {alter_partition_reassignments, 0, 1},
      {elect_leaders, 1, 2},
  };
  // Before KIP-814, a static leader that restarts no longer notices new partitions. Version 0 has no rebalance timeout.
  if (!is_static) versions.push_back({join_group, 1, 9});
  if (uses_kip_848 && !(workload.group && workload.group->by_regex)) versions.push_back({consumer_group_heartbeat, 0, 1});
  if (!is_transactional) return versions;
  // Version 2 of the transaction protocol needs the latest versions. KIP-447 needs TxnOffsetCommit v3.
  if (!workload.transactions.old_protocol) versions.front().lowest = client::produce_adds_partitions_from;
  if (workload.transactions.old_protocol) versions.insert(versions.end(), {{end_txn, 0, 4}, {txn_offset_commit, 3, 4}});
  versions.insert(versions.end(), {{add_partitions_to_txn, 0, 3}, {add_offsets_to_txn, 0, 4}});
  return versions;
}

}  // namespace

client::ClusterOptions client_options(const Cluster& cluster, const ClientNode& node) {
  const WorkloadPlan& workload = cluster.plan.workloads[node.workload];
  client::ClusterOptions options = cluster.cluster_options(node.name, workload.request_timeout, &node);
  apply_connection_settings(workload, options);
  if (!workload.random_versions) return options;
  Random random = Random{cluster.seed}.fork("API versions").fork(node.name);
  for (const UsableVersions& usable : usable_versions(workload)) {
    const auto version = static_cast<std::int16_t>(random.between(usable.lowest, usable.highest));
    options.connection.version_limits.push_back({static_cast<std::int16_t>(usable.api), version});
  }
  return options;
}

client::ClusterOptions with_next_server(client::ClusterOptions options, std::size_t turn) {
  auto& servers = options.bootstrap;
  std::ranges::rotate(servers, servers.begin() + static_cast<std::ptrdiff_t>(turn % servers.size()));
  return options;
}

}  // namespace squall::scenarios
