#include "core/client/request_state.h"

#include "core/client/cluster.h"
#include "core/client/consumer_core.h"
#include "core/client/producer_core.h"

namespace squall::client {

LinkState Cluster::link_state(NodeId node) const {
  const auto found = links_.find(node);
  if (found == links_.end()) return {.node = node};
  using enum LinkState::Phase;
  const Link& link = found->second;
  LinkState state = link.counts;
  state.node = node;
  state.phase = link.up() ? open : link.opening ? connecting : world_.now() < link.not_before ? backoff : closed;
  state.has_request = link.up() && link.connection->pending() > 0;
  return state;
}

NodeId Cluster::metadata_source() const {
  for (const auto& [id, node] : nodes_) {
    const bool is_source = metadata_source_
                               ? node.endpoint.host == metadata_source_->host && node.endpoint.port == metadata_source_->port
                               : link_state(id).phase == LinkState::Phase::connecting;
    if (is_source) return id;
  }
  return no_node;
}

void Cluster::note_failure(NodeId node, const Error& error) {
  const auto found = links_.find(node);
  if (found == links_.end()) return;
  LinkState& counts = found->second.counts;
  ++(error.failure == Failure::timed_out ? counts.request_timeouts : counts.failures);
}

RequestState Producer::Core::request_state(const PartitionQueue& queue) const {
  using enum RequestState::Stage;
  RequestState state{.node = queue.leader, .error = queue.last_error, .errors = queue.errors};
  if (!queue.in_flight.empty()) {
    state.stage = in_flight;
    state.node = queue.in_flight.front()->sent_to;
  } else if (queue.leader == no_node) {
    state.stage = no_leader;
  } else if (idempotent_ && !queue.identity.known() && !identity_.known()) {
    state.stage = no_producer_id;
  } else if (queue.waiting.empty() || world_.now() < queue.not_before) {
    state.stage = backoff;
  }
  const auto sender = senders_.find(state.node);
  state.is_at_limit = !queue.waiting.empty() && sender != senders_.end() && sender->second->in_flight >= options_.in_flight_max;
  return state;
}

void Producer::Core::visit_waits(Duration age_min, const WaitVisitor& visit) const {
  constexpr Duration error_memory = std::chrono::seconds{1};
  const Instant now = world_.now();
  if (outstanding_ == 0 && (!last_error_at_ || now - *last_error_at_ > error_memory)) return;
  for (const auto& [name, topic] : topics_) {
    for (const auto& queue : topic->partitions) {
      const Batch* const oldest = !queue->in_flight.empty() ? queue->in_flight.front().get()
                                  : !queue->waiting.empty() ? queue->waiting.front().get()
                                                            : nullptr;
      const bool has_failed = queue->last_error != protocol::ErrorCode::none && now - queue->last_error_at <= error_memory;
      if (has_failed || (oldest != nullptr && now - oldest->created - options_.linger >= age_min))
        visit(name, queue->index, request_state(*queue));
    }
  }
}

void Producer::visit_waits(Duration age_min, const WaitVisitor& visit) const { core_->visit_waits(age_min, visit); }
const Cluster& Producer::cluster() const { return core_->cluster(); }

std::optional<RequestState> Consumer::Core::request_state(const TopicPartition& name) const {
  using enum RequestState::Stage;
  const Partition* const partition = find(name);
  if (partition == nullptr) return std::nullopt;
  RequestState state{.node = partition->source(),
                     .is_follower = partition->read_replica != no_node,
                     .error = partition->last_error,
                     .errors = partition->errors};
  if (partition->buffered()) {
    state.stage = awaits_poll;
  } else if (!partition->position && !partition->needs_reset()) {
    state.stage = no_position;
  } else if (state.node == no_node) {
    state.stage = no_leader;
  } else if (world_.now() < partition->not_before) {
    state.stage = backoff;
  } else if (cluster_.link_state(state.node).has_request) {
    state.stage = in_flight;
  }
  return state;
}

std::optional<RequestState> Consumer::request_state(const TopicPartition& partition) const {
  return core_->request_state(partition);
}
const Cluster& Consumer::cluster() const { return core_->cluster(); }

}  // namespace squall::client
