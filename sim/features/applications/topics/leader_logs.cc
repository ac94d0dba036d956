#include "sim/features/applications/topics/leader_logs.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/protocol/record_batch.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/topics/leader_fetcher.h"

namespace squall::scenarios {

struct LeaderLogs::Copies {
  LeaderFetcher::Demand demand;
  std::map<NodeIndex, LeaderFetcher> fetchers;

  [[nodiscard]] const LeaderFetcher::Log* find(NodeIndex leader, const LeaderFetcher::Name& name) const {
    const auto* const logs = fetchers.at(leader).logs();
    return logs != nullptr && logs->contains(name) ? &logs->at(name) : nullptr;
  }

  [[nodiscard]] ByteView bytes_of(NodeIndex leader, const ReplicaStatus& replica) const {
    const LeaderFetcher::Log* const log = find(leader, {replica.topic, replica.partition});
    return log == nullptr || log->status.leader_epoch != replica.leader_epoch ? ByteView{} : ByteView{log->bytes};
  }
};

LeaderLogs::~LeaderLogs() {
  if (copies_) copies_->demand.is_over = true;
}

void LeaderLogs::follow(Selection selects) {
  const Cluster& cluster = run_.cluster;
  if (cluster.target.server_programs() == nullptr) return;
  copies_ = std::make_shared<Copies>();
  copies_->demand.selects = std::move(selects);
  copies_->demand.on_change = [this](NodeIndex leader, const ReplicaStatus& replica) {
    const auto view = run_.cluster.view().partition(replica.topic, replica.partition);
    if (!view || view->leader_epoch > replica.leader_epoch) return;
    for (const Observer& observer : observers_) observer(leader, replica);
  };
  for (const ServerNode& server : cluster.servers) {
    if (!server.plan->is_broker) continue;
    copies_->fetchers.try_emplace(server.node, cluster, server, copies_->demand);
    cluster.control_world().spawn("leader-logs", [copies = copies_, node = server.node] { copies->fetchers.at(node).run(); });
  }
}

std::string LeaderLogs::first_unread_partition() const {
  const auto image = run_.cluster.newest_image();
  if (image == nullptr) return "any partition";
  for (const auto& [name, topic] : image->topics) {
    for (std::int32_t index = 0; copies_->demand.selects(name) && topic->partition(index) != nullptr; ++index) {
      const auto has_it = [&, &key = name, leader = topic->partition(index)->leader](const ServerNode& server) {
        const LeaderFetcher::Log* const log = server.plan->id == leader ? copies_->find(server.node, {key, index}) : nullptr;
        return log != nullptr && log->end_read_at >= copies_->demand.ends_since && log->status.log_end != no_offset &&
               is_whole(log->status);
      };
      if (std::ranges::none_of(run_.cluster.servers, has_it)) return fmt::format("{}/{}", name, index);
    }
  }
  return {};
}

void LeaderLogs::catch_up() {
  if (!copies_) return;
  const Instant begun = copies_->demand.ends_since = run_.cluster.now();
  while (!run_.stopped()) {
    const std::string unread = first_unread_partition();
    if (unread.empty()) return;
    if (run_.cluster.now() >= begun + settle_limit) {
      return run_.hooks.add_unmet_requirement(
          fmt::format("the records of {} were not checked: no leader has committed its whole log, or it exceeds 1GiB", unread));
    }
    run_.driver.run_until("waiting for leaders", run_.cluster.now() + RunDriver::step, nullptr);
  }
}

bool LeaderLogs::is_readable() const { return copies_ || run_.cluster.inspector != nullptr; }

std::vector<ReplicaStatus> LeaderLogs::led_by(const ServerNode& server) const {
  std::vector<ReplicaStatus> replicas;
  if (!server.plan->is_broker) return replicas;
  if (const ServerInspector* const process = run_.cluster.inspect(server)) {
    replicas = process->replicas();
    std::erase_if(replicas, [](const ReplicaStatus& one) { return !one.leads; });
  } else if (const auto* const logs = copies_ ? copies_->fetchers.at(server.node).logs() : nullptr) {
    for (const auto& [name, log] : *logs) {
      if (log.status.log_end != no_offset) replicas.push_back(log.status);
    }
  }
  return replicas;
}

ByteBuffer LeaderLogs::read(NodeIndex leader, const ReplicaStatus& replica, LogCursor& cursor, Offset until) const {
  if (!copies_) return run_.cluster.inspector->read_log(leader, replica.path, cursor, until);
  const ByteView all = copies_->bytes_of(leader, replica);
  // A new connection starts the copy again, and retention or compaction may have moved its batches by then.
  protocol::RecordBatchView batch;
  const bool continues = cursor.position < all.size() && protocol::BatchCursor{all.subspan(cursor.position)}.next(batch) &&
                         batch.base_offset() == cursor.next;
  ByteBuffer bytes;
  protocol::BatchCursor rest{all.subspan(continues ? cursor.position : 0)};
  while (rest.next(batch) && batch.next_offset() <= until) {
    if (batch.next_offset() <= cursor.next) continue;
    bytes.insert(bytes.end(), batch.bytes().begin(), batch.bytes().end());
    cursor = {.next = batch.next_offset(), .position = all.size() - rest.rest().size()};
  }
  return bytes;
}

std::vector<LoggedBatch> LeaderLogs::batches(NodeIndex leader, const ReplicaStatus& replica) const {
  if (copies_) return parse_logged_batches(copies_->bytes_of(leader, replica));
  return run_.cluster.inspector->logged_batches(leader, replica.path, PreloadDetail::records);
}

}  // namespace squall::scenarios
