#include "broker/transactions/marker_sender.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

// A request waits for its slowest partition, so later markers get requests of their own.
constexpr std::size_t marker_requests_per_broker = 4;

}  // namespace

MarkerSender::MarkerSender(runtime::World& world, const BrokerConfig& config, const NodeStatus& status,
                           const AppliedMetadata& applied, const MetadataSource& published, WriteLocally write_locally)
    : world_{world},
      self_{config.node_id},
      request_timeout_{config.milliseconds("request.timeout.ms")},
      status_{status},
      applied_{applied},
      write_locally_{std::move(write_locally)},
      channel_{world, config, published, "txn-markers", marker_requests_per_broker},
      pending_{world.metrics().gauge("squall_broker_transaction_markers_pending")},
      retries_{world.metrics().counter("squall_broker_transaction_marker_retries_total")},
      stopping_{world},
      gate_{world} {}

void MarkerSender::send(MarkerOwner& owner, const TransactionMarkers& markers) {
  const auto job = std::make_shared<Job>();
  job->number = ++last_job_;
  job->owner = &owner;
  job->id = markers.id;
  job->marker.producer_id = markers.producer.id.value();
  job->marker.producer_epoch = markers.producer.epoch.value();
  job->marker.transaction_result = markers.commit;
  job->marker.transaction_version = static_cast<std::int8_t>(markers.version);
  for (const auto& [topic, indexes] : markers.partitions) {
    for (const std::int32_t index : indexes) job->targets.push_back({.topic = topic, .partition = index});
  }
  job->remaining = job->targets.size();
  pending_.add(static_cast<std::int64_t>(job->remaining));
  jobs_.emplace(job->number, job);
  if (job->targets.empty()) finish_job(*job);
  route(job);
}

void MarkerSender::cancel(const MarkerOwner& owner) {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    Job& job = *at->second;
    if (job.owner != &owner) {
      ++at;
      continue;
    }
    reached<"transactions: a coordinator resigns before its markers are written">();
    job.owner = nullptr;
    pending_.add(-static_cast<std::int64_t>(job.remaining));
    at = jobs_.erase(at);
  }
}

void MarkerSender::stop() {
  gate_.close();
  channel_.stop();
  stopping_.wake_all();
  gate_.close_and_wait();
}

void MarkerSender::spawn(std::string_view name, std::move_only_function<void()> work) {
  // The gate is left before the node is released.
  struct Running {
    std::shared_ptr<void> node;
    runtime::Gate::Inside inside;
    std::move_only_function<void()> work;
  };
  auto inside = gate_.enter();
  if (!inside) return;
  world_.spawn(name,
               [running = Running{status_.keep_alive(), std::move(*inside), std::move(work)}]() mutable { running.work(); });
}

// ---- routing ----

void MarkerSender::route_all() {
  for (auto at = jobs_.begin(); at != jobs_.end();) {
    const std::shared_ptr<Job> job = (at++)->second;  // routing may finish it
    route(job);
  }
}

void MarkerSender::route(const std::shared_ptr<Job>& job) {
  for (std::size_t index = 0; index < job->targets.size(); ++index) {
    Target& target = job->targets[index];
    if (target.done) continue;
    const MetadataImage::Topic topic = applied_.image().find(target.topic);
    const PartitionImage* partition = topic == nullptr ? nullptr : topic->partition(target.partition);
    if (partition == nullptr) {
      // It existed when it was added, and the metadata that made this broker the coordinator is at least as new.
      reached<"transactions: a marker's topic is deleted">();
      finish_target(*job, target);
      continue;
    }
    const NodeId leader = std::max(partition->leader, no_node);
    if (leader == target.routed_to) continue;
    if (target.routed_to != no_node) reached<"transactions: a marker in flight follows a new leader">();
    target.routed_to = leader;
    ++target.attempt;
    if (leader != no_node) enqueue(leader, {job, index, target.attempt});
  }
}

void MarkerSender::enqueue(NodeId broker, Attempt attempt) {
  Destination& destination = destinations_[broker];
  destination.queued.push_back(std::move(attempt));
  if (destination.has_new_fiber || destination.fibers >= marker_requests_per_broker) return;
  destination.has_new_fiber = true;
  ++destination.fibers;
  spawn("txn-markers", [this, broker] { drain(broker); });
}

// ---- sending ----

void MarkerSender::drain(NodeId broker) {
  Destination& destination = destinations_[broker];
  destination.has_new_fiber = false;
  while (!destination.queued.empty() && !gate_.closed()) {
    protocol::WriteTxnMarkersRequest request;
    const std::vector<Attempt> batch = take_batch(destination, request);
    if (batch.empty()) continue;
    if (broker == self_ && write_locally_) {
      settle(batch, write_locally_(request));
    } else {
      const auto response = channel_.call(broker, request, world_.now() + request_timeout_);
      if (!response) reached<"transactions: WriteTxnMarkers gets no response">();
      settle(batch, response.value_or(protocol::WriteTxnMarkersResponse{}));
    }
  }
  SQUALL_ASSERT(destination.fibers > 0 && destination.fibers <= marker_requests_per_broker, "marker requests are bounded");
  --destination.fibers;
}

std::vector<MarkerSender::Attempt> MarkerSender::take_batch(Destination& destination,
                                                            protocol::WriteTxnMarkersRequest& request) {
  std::vector<Attempt> queued = std::exchange(destination.queued, {});
  std::ranges::sort(queued, {}, [](const Attempt& one) { return std::tuple{one.job->number, one.index, one.number}; });
  std::vector<Attempt> batch;
  for (Attempt& attempt : queued) {
    if (!attempt.is_current()) continue;
    // The epoch is read now, because it may rise while the leadership continues.
    const std::optional<LeaderEpoch> epoch = attempt.job->owner->coordinator_epoch();
    if (!epoch) {
      retry_later(attempt);
      continue;
    }
    if (batch.empty() || batch.back().job != attempt.job) {
      request.markers.push_back(attempt.job->marker);
      request.markers.back().coordinator_epoch = epoch->value();
    }
    auto& topics = request.markers.back().topics;
    if (topics.empty() || topics.back().name != attempt.target().topic) topics.emplace_back().name = attempt.target().topic;
    topics.back().partition_indexes.push_back(attempt.target().partition);
    batch.push_back(std::move(attempt));
  }
  return batch;
}

void MarkerSender::settle(const std::vector<Attempt>& batch, const protocol::WriteTxnMarkersResponse& response) {
  std::set<std::tuple<std::int64_t, std::string_view, std::int32_t>> settled;
  for (const auto& marker : response.markers) {
    for (const auto& topic : marker.topics) {
      for (const auto& partition : topic.partitions) {
        const ErrorCode error = protocol::error_from_wire(partition.error_code);
        if (error == ErrorCode::transaction_coordinator_fenced) reached<"transactions: a marker's coordinator is fenced">();
        // After INVALID_PRODUCER_EPOCH the partition has a later epoch of the producer, so no retry can succeed.
        if (error == ErrorCode::none || error == ErrorCode::invalid_producer_epoch) {
          settled.emplace(marker.producer_id, topic.name, partition.partition_index);
        }
        // The name now belongs to a mirror topic, which has no record of the transaction.
        if (error == ErrorCode::policy_violation) settled.emplace(marker.producer_id, topic.name, partition.partition_index);
      }
    }
  }
  for (const Attempt& attempt : batch) {
    Target& target = attempt.target();
    if (attempt.job->owner == nullptr || target.done) continue;
    if (settled.contains({attempt.job->marker.producer_id, target.topic, target.partition})) {
      finish_target(*attempt.job, target);
    } else if (attempt.is_current()) {
      retry_later(attempt);
    }
  }
}

// The caller holds a reference to `job`.
void MarkerSender::finish_target(Job& job, Target& target) {
  SQUALL_ASSERT(!target.done && job.remaining > 0, "each partition's marker is counted once");
  target.done = true;
  pending_.add(-1);
  if (--job.remaining == 0) finish_job(job);
}

void MarkerSender::finish_job(Job& job) {
  SQUALL_ASSERT(job.owner != nullptr, "a cancelled or finished transaction is not reported");
  SQUALL_ASSERT(std::ranges::all_of(job.targets, &Target::done), "a transaction completes only after all its markers");
  std::exchange(job.owner, nullptr)->markers_written(job.id);
  jobs_.erase(job.number);
}

// ---- retries ----

void MarkerSender::retry_later(const Attempt& attempt) {
  reached<"transactions: a marker is retried">();
  retries_.add();
  attempt.target().routed_to = no_node;
  has_failures_ = true;
  if (!std::exchange(has_retry_fiber_, true)) spawn("txn-marker-retries", [this] { run_retries(); });
}

// Ends after a pause without a failure, which resets the backoff.
void MarkerSender::run_retries() {
  constexpr Duration backoff_max = std::chrono::milliseconds{160};
  for (Duration backoff = std::chrono::milliseconds{10}; !gate_.closed(); backoff = std::min(2 * backoff, backoff_max)) {
    (void)stopping_.wait(world_.now() + backoff);
    if (!std::exchange(has_failures_, false)) break;
    route_all();
  }
  has_retry_fiber_ = false;
}

}  // namespace squall::broker
