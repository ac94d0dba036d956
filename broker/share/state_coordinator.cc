#include "broker/share/state_coordinator.h"

#include "broker/coordinator/request_shard.h"
#include "broker/groups/core/coordinator_key.h"
#include "broker/share/core/state_store.h"
#include "broker/share/state_messages.h"
#include "core/base/reached.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {

using protocol::ErrorCode;

// The outcome of one operation, and the state after it if the request reads that.
struct StateReply {
  ErrorCode error = ErrorCode::none;
  StoredState state{.progress = {}};
};

class StateShard final : public RequestShard<StateReply> {
 public:
  using Operation = std::function<StateReply(StateStore&, std::int64_t now_ms)>;

  StateShard(const ShareNode& node, const PartitionRef& partition, protocol::Compressor& compressor)
      : RequestShard{node.world, partition, compressor, node.config.milliseconds("share.coordinator.write.timeout.ms")},
        own_partition_{partition},
        limits_{node.config.integer("share.coordinator.snapshot.update.records.per.snapshot"), batch_bytes_max()} {
    set_codec(static_cast<protocol::Codec>(node.config.integer("share.coordinator.state.topic.compression.codec")));
  }

  // Never waits. The reply is held until all that the operation has seen is committed.
  std::expected<Ticket, ErrorCode> start(bool writes, const Operation& operation) {
    return submit(writes, [&](CoordinatorRequestId id) {
      StateReply result = operation(*store_, to_ms(world().wall_now()));
      std::vector<CoordinatorRecord> records = store_->take_records();
      const bool wrote = !records.empty();
      position_ += records.size();
      if (wrote) write(std::move(records));
      reply(id, position_, std::move(result));
      stepped(wrote);
    });
  }

  StateReply finish(std::expected<Ticket, ErrorCode>& ticket, Instant deadline) {
    Outcome outcome = ticket ? wait_for(**ticket, deadline) : std::unexpected(ticket.error());
    return outcome ? std::move(*outcome) : StateReply{outcome.error()};
  }

  // May wait. Removes the states of deleted topics, and writes a snapshot of the others. The log before those snapshots is
  // deleted only at the next call, so that every replica has had a whole interval to write them to its disk.
  void prune(const MetadataSource& metadata) {
    if (const Offset covered = std::exchange(covered_, no_offset);
        is_loaded() && covered > partition().log().log_start_offset()) {
      reached<"share: the state topic is pruned">();
      (void)own_partition_->delete_records_before(covered);
    }
    Offset end = no_offset;
    auto ticket = start(true, [&](StateStore& store, std::int64_t now_ms) {
      end = partition().log().log_end_offset();
      store.remove_if([&](const ShareKey& key) { return metadata.image()->find(key.topic_id) == nullptr; });
      const bool has_news = std::cmp_greater(end - partition().log().log_start_offset(), 2 * store.size());
      return StateReply{has_news && store.snapshot_all(now_ms) ? ErrorCode::none : ErrorCode::invalid_request};
    });
    if (finish(ticket, end_of_time).error == ErrorCode::none) covered_ = end;
  }

 private:
  void begin_load() override { store_ = std::make_unique<StateStore>(limits_); }
  void replay(const protocol::RecordBatchView& batch, const protocol::RecordView& record) override {
    if (record.key && !batch.is_control()) store_->replay(*record.key, record.value);
  }
  void end_load() override {
    position_ = loaded_position;
    world().emit(runtime::EventName::coordinator_loaded, {{"partition", log::directory_name(partition().name())},
                                                          {"groups", static_cast<std::int64_t>(store_->size())}});
  }
  void destroy_state_machine() override { store_.reset(); }
  void run_timers(bool /*resumed*/) override {}
  [[nodiscard]] Instant next_deadline() const override { return end_of_time; }

  PartitionRef own_partition_;
  StateStore::Limits limits_;
  std::unique_ptr<StateStore> store_;
  CoordinatorPosition position_ = 0;
  Offset covered_ = no_offset;  // committed snapshots replace all records below it
};

namespace {

using Initialize = protocol::InitializeShareGroupStateRequest::PartitionData;
using Read = protocol::ReadShareGroupStateRequest::PartitionData;
using Write = protocol::WriteShareGroupStateRequest::PartitionData;
using Delete = protocol::DeleteShareGroupStateRequest::PartitionData;
using Summarize = protocol::ReadShareGroupStateSummaryRequest::PartitionData;

StateReply operate(StateStore& store, const ShareKey& key, const Initialize& data, std::int64_t now_ms) {
  return {data.state_epoch < 0 ? ErrorCode::invalid_request
                               : store.initialize(key, data.state_epoch, data.start_offset, now_ms)};
}

StateReply operate(StateStore& store, const ShareKey& key, const Read& data, std::int64_t now_ms) {
  const ErrorCode error = data.leader_epoch < 0 ? ErrorCode::invalid_request : store.claim(key, data.leader_epoch, now_ms);
  return error == ErrorCode::none ? StateReply{error, *store.find(key)} : StateReply{error};
}

StateReply operate(StateStore& store, const ShareKey& key, const Write& data, std::int64_t now_ms) {
  if (data.leader_epoch < 0 || data.state_epoch < 0) return {ErrorCode::invalid_request};
  // No leader has read this state, so the writer has that of a deleted group, whose epoch may be the same or higher.
  if (const StoredState* const known = store.find(key); known != nullptr && known->leader_epoch < 0)
    return {ErrorCode::fenced_state_epoch};
  const Progress change{data.start_offset, data.delivery_complete_count, batches_from(data.state_batches)};
  return {store.write(key, data.state_epoch, data.leader_epoch, change, now_ms)};
}

StateReply operate(StateStore& store, const ShareKey& key, const Delete& /*data*/, std::int64_t /*now_ms*/) {
  store.remove(key);
  return {};
}

// As in Kafka, a partition without a state has epoch 0 and no start.
StateReply operate(StateStore& store, const ShareKey& key, const Summarize& /*data*/, std::int64_t /*now_ms*/) {
  const StoredState* const state = store.find(key);
  if (state == nullptr) return {};
  return {ErrorCode::none,
          {.state_epoch = state->state_epoch,
           .leader_epoch = std::max(state->leader_epoch, 0),
           .progress = {state->progress.start, state->progress.finished}}};
}

template <class Result>
void fill_state_result(Result& result, const StateReply& reply) {
  result.error_code = to_wire(reply.error);
  if (reply.error != ErrorCode::none) return;
  if constexpr (requires { result.start_offset; }) {
    result.state_epoch = reply.state.state_epoch;
    result.start_offset = reply.state.progress.start;
  }
  if constexpr (requires { result.state_batches; }) list_batches(reply.state.progress.batches, result.state_batches);
  if constexpr (requires { result.leader_epoch; }) {
    result.leader_epoch = reply.state.leader_epoch;
    result.delivery_complete_count = reply.state.progress.finished;
  }
}

protocol::CreateTopicsRequest::CreatableTopic describe_state_topic(const BrokerConfig& config, std::int64_t replicas) {
  const auto setting = [&](const std::string& name) { return config.integer("share.coordinator.state.topic." + name); };
  protocol::CreateTopicsRequest::CreatableTopic topic;
  topic.name = protocol::share_state_topic_name;
  topic.num_partitions = static_cast<std::int32_t>(setting("num.partitions"));
  topic.replication_factor = static_cast<std::int16_t>(replicas);
  topic.configs = {{"cleanup.policy", "delete"},
                   {"compression.type", "producer"},
                   {"min.insync.replicas", std::to_string(std::min(setting("min.isr"), replicas))},
                   {"retention.ms", "-1"},
                   {"retention.bytes", "-1"},  // a broker default must not delete the only snapshot of a partition
                   {"segment.bytes", std::to_string(setting("segment.bytes"))}};
  return topic;
}

}  // namespace

StateCoordinator::StateCoordinator(ShareNode& node)
    : node_{node},
      topic_{node.world,
             node.config,
             node.control,
             {protocol::share_state_topic_name, "share.coordinator.state.topic.replication.factor", &describe_state_topic}},
      shards_{node.world, node.status, protocol::share_state_topic_name, "share-coordinator",
              [this](const PartitionRef& partition) { return std::make_shared<StateShard>(node_, partition, compressor_); }} {}

StateCoordinator::~StateCoordinator() = default;

void StateCoordinator::follow(const MetadataImage& image, const PartitionTable& partitions) {
  shards_.follow(image, partitions);
  if (!shards_.by_partition().empty() && !std::exchange(is_maintained_, true))
    node_.spawn("share-state-pruner", [this] { maintain(); });
}

void StateCoordinator::stop() { shards_.stop(); }

void StateCoordinator::maintain() {
  while (node_.sleep(node_.config.milliseconds("share.coordinator.state.topic.prune.interval.ms"))) {
    // The published metadata may be older than that with which an earlier coordinator accepted a topic.
    const auto knows_leadership = [&](std::int32_t index) {
      return node_.leader_of(protocol::share_state_topic_name, index) == node_.config.node_id;
    };
    for (const auto& [index, shard] : std::map{shards_.by_partition()}) {
      if (knows_leadership(index)) shard->prune(node_.control);
    }
  }
}

template <class Request>
typename Request::Response StateCoordinator::serve(const Request& request) {
  struct Started {
    std::shared_ptr<StateShard> shard;  // outlives the ticket
    std::expected<StateShard::Ticket, ErrorCode> ticket;
  };
  const ImageRef image = node_.control.image();
  const MetadataImage::Topic state_topic = image->find(protocol::share_state_topic_name);
  std::deque<Started> started;
  for_each_state_partition(request.topics, [&](Uuid topic_id, const auto& data) {
    const ShareKey key{request.group_id, topic_id, data.partition};
    const auto count = state_topic == nullptr ? 0 : static_cast<std::int32_t>(state_topic->partitions.size());
    const auto shard = count == 0 ? nullptr : shards_.find(coordinator_partition(key.coordinator_key(), count));
    if (shard == nullptr) return started.push_back({nullptr, std::unexpected(ErrorCode::not_coordinator)});
    const MetadataImage::Topic topic = image->find(topic_id);
    const auto operation = [&](StateStore& store, std::int64_t now_ms) -> StateReply {
      if (key.partition < 0 || key.group.empty() || key.group.size() > INT16_MAX) return {ErrorCode::invalid_request};
      constexpr bool needs_state = std::is_same_v<Request, protocol::ReadShareGroupStateRequest> ||
                                   std::is_same_v<Request, protocol::WriteShareGroupStateRequest>;
      if (needs_state && store.find(key) == nullptr) return {ErrorCode::invalid_request};
      if (topic == nullptr || topic->partition(key.partition) == nullptr) return {ErrorCode::unknown_topic_or_partition};
      return operate(store, key, data, now_ms);
    };
    started.push_back({shard, shard->start(!std::is_same_v<Request, protocol::ReadShareGroupStateSummaryRequest>, operation)});
  });
  const Instant deadline = runtime::deadline_in(node_.world, node_.config.milliseconds("share.coordinator.write.timeout.ms"));
  auto response = state_response_to(request, ErrorCode::none);
  for_each_state_partition(response.results, [&](Uuid /*topic_id*/, auto& result) {
    Started& next = started.front();
    fill_state_result(result,
                      next.shard == nullptr ? StateReply{next.ticket.error()} : next.shard->finish(next.ticket, deadline));
    started.pop_front();
  });
  return response;
}

template protocol::InitializeShareGroupStateResponse StateCoordinator::serve(const protocol::InitializeShareGroupStateRequest&);
template protocol::ReadShareGroupStateResponse StateCoordinator::serve(const protocol::ReadShareGroupStateRequest&);
template protocol::WriteShareGroupStateResponse StateCoordinator::serve(const protocol::WriteShareGroupStateRequest&);
template protocol::DeleteShareGroupStateResponse StateCoordinator::serve(const protocol::DeleteShareGroupStateRequest&);
template protocol::ReadShareGroupStateSummaryResponse StateCoordinator::serve(
    const protocol::ReadShareGroupStateSummaryRequest&);

}  // namespace squall::broker::share
