#include "broker/handlers/produce_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/control/control_plane.h"
#include "broker/node/node_status.h"
#include "broker/partition/recompress.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/together.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

// Limits of the pools in ProduceShared, and of what an idle connection keeps.
constexpr std::size_t pooled_produce_bytes_each = std::size_t{64} << 10;
constexpr std::size_t pooled_produce_bytes = std::size_t{4} << 20;
constexpr std::size_t pooled_append_groups = 4;
constexpr std::size_t kept_staged_batches = 128;

// Partitions are appended concurrently if they wait for syncs, or if decompression is worth other cores.
constexpr std::size_t syncing_fibers_max = 16;
constexpr std::size_t decompressing_fibers_max = 4;
constexpr std::size_t compressed_bytes_per_fiber = std::size_t{32} << 10;
constexpr std::size_t extra_append_fibers_max = 64;  // of the node

template <class T>
std::unique_ptr<T> take_or_create(std::vector<std::unique_ptr<T>>& pool) {
  if (pool.empty()) return std::make_unique<T>();
  std::unique_ptr<T> taken = std::move(pool.back());
  pool.pop_back();
  return taken;
}

void note_append_error(ProduceResult& result, const log::AppendError& error) {
  reject_batch(result, error_code_of(error.code), error.message);
  for (const log::RecordError& record : error.record_errors) {
    result.record_errors.push_back({.batch_index = record.batch_index, .batch_index_error_message = record.message});
  }
}

void note_replication_outcome(const UnreplicatedBatch::Append& batch, ErrorCode outcome) {
  if (outcome != ErrorCode::none) return reject_batch(*batch.result, outcome);
  batch.partition->acknowledge(batch.epoch, batch.end);
}

class ExtraAppendFibers {
 public:
  ExtraAppendFibers(std::size_t& in_use, std::size_t wanted)
      : in_use_{in_use}, count_{std::min(wanted, extra_append_fibers_max - in_use)} {
    in_use_ += count_;
  }
  ~ExtraAppendFibers() { in_use_ -= count_; }
  ExtraAppendFibers(const ExtraAppendFibers&) = delete;
  ExtraAppendFibers& operator=(const ExtraAppendFibers&) = delete;
  [[nodiscard]] std::size_t count() const { return count_; }

 private:
  std::size_t& in_use_;
  std::size_t count_;
};

}  // namespace

void reject_batch(ProduceResult& result, ErrorCode code, std::string_view message) {
  result.error_code = wire(code);
  result.base_offset = -1;
  if (!message.empty()) result.error_message = std::string{message};
}

TopicNaming produce_topic_naming(std::int16_t version) {
  constexpr std::int16_t first_with_topic_ids = 13;
  return version >= first_with_topic_ids ? TopicNaming::by_id : TopicNaming::by_name;
}

UnreplicatedBatch::UnreplicatedBatch(Append append) : append_{std::move(append)} { join(append_.partition->watchers()); }

bool UnreplicatedBatch::try_complete() {
  if (is_complete_) return true;
  if (const auto outcome = append_.partition->outcome(append_.leadership, append_.end)) complete(*outcome);
  return is_complete_;
}

void UnreplicatedBatch::complete(ErrorCode outcome) {
  SQUALL_ASSERT(!is_complete_, "a batch gets one result");
  is_complete_ = true;
  note_replication_outcome(append_, outcome);
}

void UnreplicatedBatch::notified() {
  if (!is_complete_ && try_complete() && waiter_ != nullptr) waiter_->wake();
}

ProduceQueue::ProduceQueue(std::shared_ptr<ProduceShared> shared, RequestContext& context)
    : shared_{std::move(shared)},
      world_{context.world},
      metrics_{context.metrics},
      connection_{context.connection},
      pipeline_{*context.pipeline} {
  stop_link_.pipeline = &pipeline_;
}

PendingProduce& ProduceQueue::begin(const protocol::ProduceRequest& request, std::int16_t version) {
  PendingProduce& pending = *requests_.emplace_back(take_or_create(shared_->free_requests));
  ++staged_requests_;
  shared_->free_request_bytes -= pending.memory_bytes_max;
  pending.version = version;
  pending.acks = request.acks;
  pending.timeout = std::chrono::milliseconds{std::max(request.timeout_ms, 0)};
  pending.size = {.memory_bytes = sizeof pending, .record_bytes = 0};
  pending.response.responses.resize(request.topic_data.size());
  pending.response.node_endpoints.clear();
  for (std::size_t i = 0; i < request.topic_data.size(); ++i) {
    const auto& topic = request.topic_data[i];
    auto& results = pending.response.responses[i];
    results.name = topic.name;
    results.topic_id = topic.topic_id;
    results.partition_responses.clear();
    for (const auto& data : topic.partition_data) results.partition_responses.emplace_back().index = data.index;
    pending.size.memory_bytes +=
        sizeof results + topic.name.size() + topic.partition_data.size() * (sizeof(ProduceResult) + sizeof(UnreplicatedBatch));
  }
  pending.memory_bytes_max = std::max(pending.memory_bytes_max, pending.size.memory_bytes);
  return pending;
}

void ProduceQueue::stage(PartitionRef partition, MutableBytes bytes, const log::TransactionRules& rules,
                         ProduceResult& result) {
  SQUALL_ASSERT(staged_requests_ > 0, "a batch belongs to a request that was begun");
  PendingProduce& request = *requests_.back();
  request.size.record_bytes += bytes.size();
  if (rules.guard.value_or(log::VerificationGuard::none) != log::VerificationGuard::none) opens_transaction_ = true;
  staged_.push_back({std::move(partition), bytes, rules, &request, &result, staged_.size()});
}

// `staged_` is sorted by partition.
std::size_t ProduceQueue::useful_fibers() {
  std::size_t partitions = 0;
  std::size_t syncing = 0;
  std::size_t compressed_bytes = 0;
  const Partition* previous = nullptr;
  for (const StagedBatch& batch : staged_) {
    if (protocol::RecordBatchView{batch.bytes}.codec() != protocol::Codec::none) compressed_bytes += batch.bytes.size();
    if (std::exchange(previous, batch.partition.get()) == batch.partition.get()) continue;
    ++partitions;
    if (batch.partition->next_append_syncs()) ++syncing;
  }
  has_synced_ = syncing > 0;
  const std::size_t decompressing = std::min(compressed_bytes / compressed_bytes_per_fiber, decompressing_fibers_max);
  return std::min(partitions, std::max(std::min(syncing, syncing_fibers_max), decompressing));
}

Instant ProduceQueue::execute() {
  const auto order = [](const StagedBatch& batch) { return std::tuple{batch.partition->key(), batch.position}; };
  if (!std::ranges::is_sorted(staged_, {}, order)) std::ranges::sort(staged_, {}, order);
  std::size_t next = 0;
  if (const std::size_t fibers = useful_fibers(); fibers > 1 && !pipeline_.blocks_handler()) {
    const ExtraAppendFibers extra{shared_->extra_fibers, fibers - 1};
    runtime::together(world_, "produce-append", extra.count() + 1, [&] { append_partitions(next); });
  } else {
    append_partitions(next);
  }
  staged_.clear();
  opens_transaction_ = false;
  const Instant now = world_.now();
  for (const auto& request : std::span{requests_}.last(std::exchange(staged_requests_, 0))) request->executed_at = now;
  return now;
}

// Takes the batches of one partition after another from `staged_[next]` on. Several fibers may share `next`.
void ProduceQueue::append_partitions(std::size_t& next) {
  std::unique_ptr<log::AppendGroup> group = take_or_create(shared_->free_groups);
  while (next < staged_.size()) {
    const std::size_t first = next;
    while (next < staged_.size() && staged_[next].partition == staged_[first].partition) ++next;
    const auto batches = std::span{staged_}.subspan(first, next - first);
    if (batches.front().partition->recompresses()) {
      for (StagedBatch& batch : batches) append_recompressed(batch, *group);
    } else {
      append(batches, *group, {});
    }
  }
  if (shared_->free_groups.size() < pooled_append_groups) shared_->free_groups.push_back(std::move(group));
}

// One at a time, because a batch may be much larger with the topic's codec.
void ProduceQueue::append_recompressed(StagedBatch& batch, log::AppendGroup& group) {
  const Partition& partition = *batch.partition;
  if (!partition.leads()) return reject_batch(*batch.result, ErrorCode::not_leader_or_follower);
  if (std::cmp_greater(batch.bytes.size(), partition.log().config().max_message_bytes)) {
    return reject_batch(*batch.result, ErrorCode::message_too_large,
                        "The batch exceeds max.message.bytes before it is recompressed.");
  }
  Recompressed recompressed = recompress(world_, partition, batch.bytes);
  if (recompressed.error != ErrorCode::none) {
    return reject_batch(*batch.result, recompressed.error, "The batch cannot be recompressed.");
  }
  append({&batch, 1}, group, recompressed.bytes);
}

// `batches` are of one partition. `replacement`, unless it is empty, is appended in place of the only batch.
void ProduceQueue::append(std::span<StagedBatch> batches, log::AppendGroup& group, MutableBytes replacement) {
  const PartitionRef held = batches.front().partition;
  Partition& partition = *held;
  group.items.clear();
  for (StagedBatch& batch : batches) {
    if (const ErrorCode code = partition.admit_produce(batch.request->acks); code != ErrorCode::none) {
      reject_batch(*std::exchange(batch.result, nullptr), code);
    } else {
      group.items.push_back({.bytes = replacement.empty() ? batch.bytes : replacement, .rules = batch.rules});
    }
  }
  if (group.items.empty()) return;
  const LeaderEpoch epoch = partition.leader_epoch();
  const std::uint64_t leadership = partition.leaderships_ended();
  partition.append(group);
  metrics_.node().append_groups->add();
  auto item = group.items.begin();
  for (StagedBatch& batch : batches) {
    if (batch.result == nullptr) continue;
    const auto& appended = (item++)->result;
    if (!appended) {
      note_append_error(*batch.result, appended.error());
      // A deposed leader sees its successor's sequences as a gap, and a gap is fatal for an idempotent producer.
      if (appended.error().code == log::LogError::out_of_order_sequence && partition.core().config().confirms_leadership) {
        batch.request->gaps.push_back({batch.partition, batch.result, epoch});
      }
      continue;
    }
    batch.result->base_offset = appended->first_offset.value();
    batch.result->log_append_time_ms = appended->log_append_time_ms;
    batch.result->log_start_offset = appended->log_start_offset.value();
    count_append(batch, *appended);
    if (batch.request->acks != -1) continue;
    UnreplicatedBatch::Append waiting{std::move(batch.partition), batch.result, leadership, appended->end_offset(), epoch};
    if (const auto outcome = partition.outcome(leadership, waiting.end)) {
      note_replication_outcome(waiting, *outcome);
    } else {
      batch.request->unreplicated.emplace_back(std::move(waiting));
    }
  }
}

void ProduceQueue::count_append(const StagedBatch& batch, const log::AppendInfo& appended) {
  if (appended.duplicate) return metrics_.duplicate_batch();
  const auto records = static_cast<std::uint64_t>(appended.end_offset() - appended.first_offset);
  batch.partition->change_traffic().produced_bytes += batch.bytes.size();
  metrics_.produced(batch.partition->name().topic,
                    {.bytes = batch.bytes.size(), .records = records, .acks = batch.request->acks});
}

Instant ProduceQueue::deadline() const { return runtime::later(oldest().executed_at, oldest().timeout); }

// Only the first incomplete batch wakes the connection, because the later responses cannot be sent before it.
ProduceQueue::State ProduceQueue::poll(Instant now) {
  PendingProduce& request = oldest();
  stop_link_.leave();
  for (; request.replicated < request.unreplicated.size(); ++request.replicated) {
    UnreplicatedBatch& batch = request.unreplicated[request.replicated];
    if (batch.try_complete()) continue;
    if (!shared_->status.is_stopping() && now < deadline()) {
      batch.wake_on_completion(pipeline_);
      stop_link_.join(shared_->status.stop_watchers());
      return State::waiting;
    }
    batch.complete(ErrorCode::request_timed_out);
  }
  return request.gaps.empty() ? State::ready : State::blocking;
}

// The requests that were executed before a confirmation began share it.
void ProduceQueue::confirm_gaps(PendingProduce& request) {
  for (const PendingProduce::SequenceGap& gap : request.gaps) {
    if (shared_->control.confirms_leadership(*gap.partition, gap.epoch, request.executed_at)) continue;
    reached<"regression: own: an unconfirmed error is withheld">();
    const std::int32_t index = gap.result->index;
    *gap.result = ProduceResult{};
    gap.result->index = index;
    reject_batch(*gap.result, ErrorCode::not_leader_or_follower);
  }
}

// KIP-951: from version 10 on.
void ProduceQueue::hint_leaders(PendingProduce& request) const {
  constexpr std::int16_t first_with_hints = 10;
  if (request.version < first_with_hints) return;
  const MetadataImage& image = *shared_->control.image();
  const TopicNaming naming = produce_topic_naming(request.version);
  std::vector<NodeId> leaders;
  for (auto& topic : request.response.responses) {
    for (ProduceResult& result : topic.partition_responses) {
      if (result.error_code != wire(ErrorCode::not_leader_or_follower)) continue;
      const LeaderHint hint = leader_hint(image, naming, topic.name, topic.topic_id, result.index);
      result.current_leader = {.leader_id = hint.leader.value(), .leader_epoch = hint.epoch.value()};
      if (hint.leader != no_node) leaders.push_back(hint.leader);
    }
  }
  list_leaders(image, connection_.listener->config.name, std::move(leaders), request.response.node_endpoints);
}

Disposition ProduceQueue::finish(protocol::Writer& response) {
  PendingProduce& request = oldest();
  SQUALL_ASSERT(request.replicated == request.unreplicated.size(), "a response waits for the outcome of every batch");
  confirm_gaps(request);
  bool has_error = false;
  for (const auto& topic : request.response.responses) {
    for (const ProduceResult& result : topic.partition_responses) {
      metrics_.error(result.error_code);
      has_error = has_error || result.error_code != 0;
    }
  }
  if (has_error) hint_leaders(request);
  Disposition disposition = Disposition::respond;
  if (request.acks == 0) {
    // Without a response, closing the connection is the only way to report an error.
    disposition = has_error ? Disposition::close : Disposition::no_response;
  } else if (const auto encoded = encode(response, request.version, request.response); !encoded) {
    world_.emit(runtime::EventName::request_rejected,
                {{"api", 0}, {"version", request.version}, {"field", encoded.error().field}, {"reason", encoded.error().what}});
    disposition = Disposition::close;
  }
  if (has_error) request.response = {};  // error messages are not counted in its size
  remove_oldest();
  return disposition;
}

void ProduceQueue::remove_oldest() {
  std::unique_ptr<PendingProduce> request = std::move(requests_[first_++]);
  const std::size_t bytes = request->memory_bytes_max;
  if (bytes <= pooled_produce_bytes_each && shared_->free_request_bytes + bytes <= pooled_produce_bytes) {
    request->unreplicated.clear();
    request->replicated = 0;
    request->gaps.clear();
    shared_->free_request_bytes += bytes;
    shared_->free_requests.push_back(std::move(request));
  }
  if (2 * first_ < requests_.size()) return;
  requests_.erase(requests_.begin(), requests_.begin() + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
  if (requests_.empty() && staged_.capacity() > kept_staged_batches) staged_ = std::vector<StagedBatch>{};
}

}  // namespace squall::broker
