#include "sim/features/servers/audits/share_state_audit.h"

#include <algorithm>
#include <map>
#include <memory>
#include <ranges>
#include <vector>

#include "broker/config/config.h"
#include "core/client/offsets.h"
#include "core/protocol/internal_topics.h"
#include "sim/features/servers/segment_files.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {
namespace {

const CheckInfo share_state_pruned_check{
    "share_state_pruned", CheckKind::liveness, Listed::if_used,
    "Without faults, a share coordinator deletes the records before the last snapshots of its share partitions."};

// The lowest offset that the coordinator still needed at its last snapshot before `time`.
Offset first_needed_offset(const WrittenBatch* last, Instant time) {
  constexpr std::int16_t snapshot_key_type = 0;
  std::vector<const WrittenBatch*> batches;
  for (const WrittenBatch* one = last; one != nullptr; one = one->previous) {
    if (one->written < time) batches.push_back(one);
  }
  if (batches.empty() || batches.back()->base != Offset{0}) return Offset{0};
  std::map<std::string, Offset> snapshots;  // by key
  Offset needed{0};
  for (const WrittenBatch* const batch : std::views::reverse(batches)) {
    for_each_record(protocol::RecordBatchView{batch->bytes}, [&](const protocol::RecordView& record) {
      const ByteView key = record.key.value_or(ByteView{});
      if (key.size() < sizeof(std::int16_t) || load_be<std::int16_t>(key.data()) != snapshot_key_type) return;
      if (!record.value) return static_cast<void>(snapshots.erase(std::string{as_text(key)}));
      snapshots[std::string{as_text(key)}] = record.offset;
      needed = std::ranges::min(std::views::values(snapshots));
    });
  }
  return needed;
}

Offset request_log_start(Cluster& cluster, RunDriver& driver, const Subject& log) {
  constexpr Duration limit = std::chrono::seconds{10};
  const auto start = std::make_shared<Offset>(no_offset);
  const client::TopicPartition partition{std::string{log.topic}, PartitionIndex{log.partition}};
  driver.run_control_task("comparing replicas", limit,
                          [&cluster, start, partition, limit](runtime::World& world, Instant deadline) {
                            client::Cluster brokers{world, cluster.cluster_options("sweep", limit)};
                            if (const auto found = client::find_offset(brokers, partition, client::OffsetSpec::earliest(),
                                                                       client::IsolationLevel::read_uncommitted, deadline))
                              *start = found->offset;
                            brokers.close();
                          });
  return *start;
}

}  // namespace

void check_share_state_pruned(const AuditScope& scope, RunDriver& driver) {
  Cluster& cluster = scope.cluster;
  for (const std::string& name : std::views::keys(scope.appends.logs())) {
    const Subject log = log_subject(name);
    const auto view =
        log.topic == protocol::share_state_topic_name ? cluster.view().partition(log.topic, log.partition) : std::nullopt;
    const ServerNode* const leader = view ? find_server_node(cluster, view->leader) : nullptr;
    if (leader == nullptr || scope.model.quiet.had_data_destroyed()) continue;
    const Check check{scope.checks, share_state_pruned_check};
    check.needs("two prune intervals without a fault at the end of the run");
    const Duration interval = std::min<Duration>(
        leader->config->milliseconds("share.coordinator.state.topic.prune.interval.ms"), std::chrono::hours{24});
    const Instant due = cluster.now() - 2 * interval - std::chrono::seconds{5};
    if (due < std::max(cluster.begun, scope.model.quiet.disturbed_until())) continue;
    const Offset needed = first_needed_offset(scope.appends.last_below(leader->node, name, Offset{INT64_MAX}), due);
    const Offset start = request_log_start(cluster, driver, log);
    if (start == no_offset) continue;
    check.expect(start >= needed, "not_pruned", log,
                 "{}/{} starts at offset {}, although no record below {} has been needed for {}", log.topic, log.partition,
                 start, needed, show(cluster.now() - due));
  }
}

}  // namespace squall::scenarios
