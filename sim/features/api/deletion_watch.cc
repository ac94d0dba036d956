#include "sim/features/api/deletion_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/reached.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/api/history/api_waivers.h"
#include "sim/targets/node_inspector.h"

namespace squall::scenarios {

void DeletionWatch::sent(NodeIndex client, PartitionId partition) { observe(requests_[client] = {partition, cluster_.now()}); }

void DeletionWatch::observe(Request& request) const {
  const PartitionHistory& history = model_.history.partition(request.partition);
  const auto note = [&](const PartitionView& partition, const raft::MetadataImage* image) {
    request.replicas.insert(partition.replicas.begin(), partition.replicas.end());
    if (image == nullptr) return;
    for (const ServerNode& server : cluster_.servers) {
      const NodeId id = server.plan->id;
      const raft::BrokerImage* const broker = image->brokers.get(id);
      // A polled view lags.
      const bool is_fenced = cluster_.inspector == nullptr ? !server.serving || std::ranges::count(partition.in_sync, id) == 0
                                                           : broker == nullptr || broker->fenced;
      if (is_fenced || std::ranges::count(partition.replicas, id) == 0) request.absent.insert(id);
    }
  };
  if (const auto newest = cluster_.view().partition(history.topic(), history.partition()))
    note(*newest, cluster_.newest_image().get());
  for (const ServerNode& server : cluster_.servers) {
    const ServerInspector* const process = cluster_.inspect(server);
    const auto known = process == nullptr ? std::nullopt : process->partition(history.topic(), history.partition());
    if (!known) continue;
    if (known->leader == server.plan->id) request.leaders.insert(known->leader);
    note(*known, known->leader == server.plan->id ? process->image().get() : nullptr);
  }
}

void DeletionWatch::acknowledged(NodeIndex client, std::int64_t below) {
  Request request = std::move(requests_.extract(client).mapped());
  Deleted& deleted = deleted_[request.partition];
  if (below <= deleted.unconfirmed.to) return;
  observe(request);
  model_.history.partition(request.partition).note_deletion({below, request.sent, cluster_.now()});
  if (request.leaders.size() > 1) reached<"regression: two brokers lead during a DeleteRecords">();
  // The only leader has responded, so it has deleted the records itself.
  if (request.leaders.size() == 1) request.absent.erase(*request.leaders.begin());
  std::erase_if(request.absent, [&](NodeId id) { return !request.replicas.contains(id); });
  if (request.replicas.size() == 1 || model_.quiet.covers(request.sent)) request.absent.clear();
  if (deleted.waiver != nullptr) deleted.waiver->until = cluster_.now();
  deleted = {{request.absent.empty() ? below : deleted.unconfirmed.from, below}, request.absent};
  waive_if_served(request.partition, request.leaders);
}

void DeletionWatch::waive_if_served(PartitionId partition, const std::set<NodeId>& leaders) {
  Deleted& deleted = deleted_[partition];
  for (const NodeId id : deleted.missed_by) {
    if (!leaders.contains(id) && cluster_.inspector != nullptr && !cluster_.plan.may_read_from_followers()) continue;
    deleted.waiver = &ledger_.open(
        deletion_not_awaited_waiver, model_.history.partition(partition).subject(deleted.unconfirmed),
        {cluster_.now(),
         fmt::format("node {} can serve reads, and was fenced or reassigned during a DeleteRecords", id.value())});
  }
}

void DeletionWatch::update(const runtime::ProductEvent* election) {
  for (auto& [client, request] : requests_) observe(request);
  const Subject log = election == nullptr ? Subject{} : log_subject(election->text("partition").value_or(""));
  const NodeId leader{static_cast<std::int32_t>(election == nullptr ? -1 : election->number("leader").value_or(-1))};
  const auto is_elected = [&](PartitionId id) { return model_.history.partition(id).subject({}) == log; };
  for (auto& [client, request] : requests_) {
    if (is_elected(request.partition)) request.leaders.insert(leader);
  }
  for (auto& [id, deleted] : deleted_) {
    // In a quiet period, every follower has received the leader's log start.
    if (!deleted.missed_by.empty() && model_.quiet.since()) deleted.missed_by.clear();
    if (is_elected(id)) waive_if_served(id, {leader});
  }
}

}  // namespace squall::scenarios
