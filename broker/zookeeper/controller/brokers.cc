// Brokers that come and go, as their znodes do, and brokers that shut down in order.
#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/reached.h"

namespace squall::zookeeper {

void Controller::begin(FindBrokers) {
  const auto found = read_brokers();
  work_.then([this, found] { compare_brokers(*found); });
}

void Controller::compare_brokers(const FoundBrokers& found) {
  FoundBrokers came, restarted;
  Nodes went, restarted_ids;
  for (const auto& [id, broker] : found) {
    const auto known = cluster_.brokers.find(id);
    if (known == cluster_.brokers.end()) {
      came.emplace(id, broker);
    } else if (known->second.epoch != broker.epoch) {
      restarted.emplace(id, broker);
      restarted_ids.push_back(id);
    } else if (known->second.registration != broker.registration) {
      known->second.registration = broker.registration;
      batch_.publish_brokers();
    }
  }
  for (const auto& [id, _] : cluster_.brokers) {
    if (!found.contains(id)) went.push_back(id);
  }
  flush();
  work_.then([this, came] { welcome(came); });
  work_.then([this, restarted_ids] { lose(restarted_ids); });
  work_.then([this, restarted] { welcome(restarted); });
  work_.then([this, went] { lose(went); });
}

void Controller::lose(const Nodes& brokers) {
  if (brokers.empty()) return;
  for (const NodeId broker : brokers) {
    const Zxid epoch = cluster_.brokers.at(broker).epoch;
    effects_.gone.push_back({broker, epoch});
    std::erase_if(awaited_, [&](const auto& request) { return request.second.broker == broker; });
    cluster_.brokers.erase(broker);
    fail_deletions(broker);
  }
  note_propagated();
  batch_.publish_brokers();
  elect_missing();
  for (const NodeId broker : brokers) {
    work_.then([this, broker] { leave_isrs(broker, replicas_on(broker)); });
  }
}

void Controller::welcome(const FoundBrokers& brokers) {
  if (brokers.empty()) return;
  Nodes old_ones, new_ones;
  for (const auto& [id, _] : cluster_.brokers) old_ones.push_back(id);
  for (const auto& [id, broker] : brokers) {
    new_ones.push_back(id);
    cluster_.brokers.emplace(id, broker);
  }
  // Who was there hears of the new ones; the new ones hear of everything, and then what their replicas are to do.
  publish_to(old_ones, {}, MetadataScope::changes);
  const auto known = [](PartitionRef, const Partition& partition) { return partition.state.has_value(); };
  publish_to(new_ones, cluster_.partitions_where(known), MetadataScope::everything);
  for (const NodeId broker : new_ones) {
    for (const PartitionRef ref : replicas_on(broker)) batch_.tell(ref, {broker}, false);
  }
  flush();
  elect_missing();
  work_.then([this] { resume_deletions(); });
}

void Controller::publish_to(const Nodes& brokers, const std::vector<PartitionRef>& partitions, MetadataScope scope) {
  const ControlSender sender{.controller = settings_.node_id, .epoch = term_->epoch, .listener = settings_.listener};
  const auto body = std::make_shared<ControlBody>(update_metadata(cluster_, sender, partitions, scope));
  std::vector<ControlRequest> requests = recovering_leader_requests(cluster_, sender, partitions, brokers);
  for (const NodeId broker : brokers) {
    requests.push_back({.tag = {}, .broker = broker, .broker_epoch = cluster_.brokers.at(broker).epoch, .body = body});
  }
  send(std::move(requests));
}

// A broker has noted that it lost a log directory. Which replicas stood there, it says when it is told the roles of all that it
// has (KIP-112).
void Controller::begin(FindLogDirEvents) {
  list(log_dir_events_path, [this](std::vector<std::string> names) {
    const auto notes = std::make_shared<const std::vector<std::string>>(std::move(names));
    const auto struck = std::make_shared<std::set<NodeId>>();
    const auto path = [notes](std::size_t i) -> ZnodeRequest {
      return GetDataRequest{.path = child_path(log_dir_events_path, (*notes)[i])};
    };
    const auto read = [struck](std::size_t, ErrorCode, ZnodeResponse& response) {
      const auto* const znode = std::get_if<GetDataResponse>(&response);
      const auto broker = znode == nullptr ? std::nullopt : decode_log_dir_event(znode->data.value_or(ByteBuffer{}));
      if (broker) struck->insert(*broker);
    };
    work_.ask({.count = notes->size(), .request = path, .answer = read});
    work_.then([this, notes, struck] {
      for (const NodeId broker : *struck) {
        for (const PartitionRef ref : replicas_on(broker)) batch_.tell(ref, {broker}, false);
      }
      flush();
      remove_children(log_dir_events_path, *notes);
    });
  });
}

// A replica whose directory has failed is as good as gone, though its broker is there.
void Controller::begin(const RolesTaken& job) {
  const auto broker = cluster_.brokers.find(job.broker);
  if (broker == cluster_.brokers.end() || broker->second.epoch != job.broker_epoch || job.response.error_code != 0) return;
  std::vector<PartitionRef> lost;
  bool has_returned = false;
  for (const auto& answered : job.response.topics) {
    const Topic* const topic = cluster_.find(answered.topic_id);
    if (topic == nullptr) continue;
    for (const auto& result : answered.partition_errors) {
      const PartitionRef ref{topic->number, PartitionIndex{result.partition_index}};
      const bool has_resigned = result.error_code == protocol::to_wire(protocol::ErrorCode::corrupt_message);
      broker->second.resigned.erase(ref);
      if (has_resigned) broker->second.resigned.insert(ref);
      if (has_resigned || result.error_code == protocol::to_wire(protocol::ErrorCode::kafka_storage_error)) {
        if (cluster_.find(ref) != nullptr && broker->second.offline.insert(ref).second) lost.push_back(ref);
      } else if (result.error_code == 0) {
        has_returned = broker->second.offline.erase(ref) > 0 || has_returned;
      }
    }
  }
  if (has_returned || !lost.empty()) elect_missing();
  if (lost.empty()) return;
  work_.then([this, id = job.broker, lost] { leave_isrs(id, lost); });
}

// Leaders move away, followers stop and leave the ISRs. The broker asks again while something remains that it leads alone.
void Controller::begin(const ControlledShutdownAsked& job) {
  const NodeId id{job.request.broker_id};
  const auto broker = cluster_.brokers.find(id);
  auto error = protocol::ErrorCode::none;
  if (broker == cluster_.brokers.end()) {
    error = protocol::ErrorCode::broker_not_available;
  } else if (job.request.broker_epoch != -1 && job.request.broker_epoch < broker->second.epoch.value()) {
    error = protocol::ErrorCode::stale_broker_epoch;
  }
  if (error != protocol::ErrorCode::none) {
    return answer(job.tag,
                  protocol::ControlledShutdownResponse{.error_code = protocol::to_wire(error), .remaining_partitions = {}});
  }
  broker->second.shutting_down = true;
  const auto leads = [id](PartitionRef, const Partition& partition) {
    return partition.state && partition.state->leader == id && partition.assignment.replicas.size() > 1;
  };
  const auto follows = [id](PartitionRef, const Partition& partition) {
    return partition.state && partition.state->leader != id && has(partition.assignment.replicas, id);
  };
  const std::vector<PartitionRef> followed = cluster_.partitions_where(follows);
  hold_elections(cluster_.partitions_where(leads), Election::controlled_shutdown);
  work_.then([this, id, followed] {
    for (const PartitionRef ref : followed) batch_.stop(ref, id, false);
    flush();
    leave_isrs(id, followed);
  });
  work_.then([this, job, leads] {
    protocol::ControlledShutdownResponse response;
    for (const PartitionRef ref : cluster_.partitions_where(leads)) {
      response.remaining_partitions.push_back({cluster_.find(ref.topic)->name, ref.partition.value()});
    }
    // A broker repeats a request that has timed out. If each repetition did all the work again, each would time out too.
    std::vector<AskTag> tags{job.tag};
    std::erase_if(jobs_, [&](const Job& waiting) {
      const auto* const repeated = std::get_if<ControlledShutdownAsked>(&waiting);
      if (repeated == nullptr || repeated->request.broker_id != job.request.broker_id ||
          repeated->request.broker_epoch != job.request.broker_epoch)
        return false;
      reached<"regression: a controlled shutdown outlasts its request">();
      tags.push_back(repeated->tag);
      return true;
    });
    for (const AskTag tag : tags) answer(tag, response);
  });
}

}  // namespace squall::zookeeper
