#include "broker/replication/replica_fetcher.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/replication/compaction_poller.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/client/frame_buffers.h"
#include "core/log/cleaner/copy_check.h"
#include "core/log/segment/old_format.h"
#include "core/protocol/corrupt_batch.h"
#include "core/protocol/record_batch.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/peer_call.h"
#include "core/runtime/together.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

using protocol::ErrorCode;

namespace {

constexpr std::int16_t first_with_topic_ids = 13;
constexpr std::int16_t first_with_replica_states = 15;
constexpr std::int16_t first_with_high_watermarks = 18;
constexpr std::int32_t wait_during_restore_ms = 50;
constexpr std::size_t kept_partitions = 1024;  // messages with more are given up after the answer was taken

bool is_compacted_replica(const Partition& partition) { return partition.online() && log::has_compaction(partition.log()); }

log::FetchedBatches fetched_batches(const Partition& partition, const protocol::FetchResponse::PartitionData& data) {
  return {.bytes = data.records.bytes,
          .high_watermark = Offset{data.high_watermark},
          .leader_epoch = partition.leader_epoch(),
          .is_mirror = partition.is_mirror()};
}

bool starts_with_old_message(ByteView records) {
  protocol::BatchCursor cursor{records};
  protocol::RecordBatchView batch;
  return !cursor.next(batch) && cursor.error() == protocol::BatchError::old_magic;
}

}  // namespace

ReplicaFetcher::ReplicaFetcher(ReplicaManager& manager, const SourceId& source)
    : manager_{manager}, world_{manager.world_}, source_{source}, changed_{manager.world_} {}

void ReplicaFetcher::hang_up() {
  if (connection_ != nullptr) connection_->close();
  wake();
}

void ReplicaFetcher::stop() {
  connector_.cancel();
  if (writers_ == 0) world_.cancel(fiber_);
}

void ReplicaFetcher::run() {
  FetchPlanner& planner = manager_.planner_;
  while (!manager_.stopping_ && manager_.used_.contains(source_)) {
    const Instant now = world_.now();
    const FetchPlan* const plan = planner.plan(source_, manager_.follower_throttle(), now);
    if (plan == nullptr) {
      (void)changed_.wait(planner.next_plan(source_, manager_.follower_throttle(), now));
    } else if (!fetch(*plan)) {
      pause();
    }
  }
  if (manager_.stopping_) return;
  planner.drop(source_);
  manager_.fetchers_.erase(source_);
}

bool ReplicaFetcher::fetch(const FetchPlan& plan) {
  FetchSource& source = *manager_.planner_.find(source_);  // stays until this fiber drops it
  runtime::PeerCall call{world_, runtime::PeerChannel::replica_fetch, source_.broker.value()};
  std::optional<std::int16_t> version;
  if (connect()) version = connection_->versions().choose<protocol::FetchRequest>();
  if (!version || *version < first_with_topic_ids) {
    source.failed();
    return false;
  }
  ReplicaFetchLimits limits = manager_.options_.limits;
  limits.state_high_watermark = limits.state_high_watermark && *version >= first_with_high_watermarks;
  write_fetch(request_, plan, limits, manager_.options_.self, manager_.options_.broker_epoch());
  // A restored partition joins only the next request, and the leader's local retention does not wait for it.
  if (manager_.restorer_.is_busy()) request_.max_wait_ms = std::min(request_.max_wait_ms, wait_during_restore_ms);
  if (*version >= first_with_replica_states) {
    request_.replica_id = no_node.value();
  } else {
    request_.replica_state = {};
  }
  const Instant deadline = runtime::deadline_in(world_, manager_.options_.socket_timeout);
  const auto sent = manager_.options_.ignores_wall_clock ? std::nullopt : std::optional{world_.wall_now()};
  if (!connection_->call_into(response_, request_, body_, deadline) ||
      (sent && to_ms(world_.wall_now()) - to_ms(*sent) > to_ms(manager_.options_.socket_timeout))) {
    if (!manager_.used_.contains(source_)) call.cancel();
    connection_.reset();
    source.failed();
    return false;
  }
  call.answered();
  const bool goes_on = take_response(source);
  client::release_response_buffer(body_.storage);
  if (std::max(plan.fetch.size(), answered_.size()) > kept_partitions) {
    request_ = {};
    response_ = {};
    answered_ = std::vector<ReplicaKey>{};  // `{}` alone would keep the room
  }
  return goes_on;
}

bool ReplicaFetcher::connect() {
  const raft::BrokerEndpointImage* const told = manager_.options_.endpoint_of(source_.broker);
  if (told == nullptr) return false;
  if (connection_ != nullptr && !connection_->broken()) {
    const runtime::Endpoint& known = connection_->endpoint();
    if (known.port == told->port && known.host == told->host) return true;
  }
  const runtime::Endpoint endpoint{told->host, told->port};
  connection_.reset();
  repeated_.clear();
  client::ConnectionOptions options;
  options.client_id = fmt::format("broker-{}-fetcher-{}", manager_.options_.self, source_.fetcher);
  options.request_timeout = manager_.options_.socket_timeout;
  options.security = manager_.options_.security;
  options.expected = {manager_.options_.cluster_id, source_.broker};
  options.buffers.receive = manager_.options_.receive_buffer_bytes;
  auto opened = connector_.open(endpoint, options);
  if (!opened) return false;
  connection_ = std::move(*opened);
  return true;
}

bool ReplicaFetcher::take_response(FetchSource& source) {
  answered_.clear();
  for (const auto& topic : response_.responses) {
    for (const auto& data : topic.partitions) answered_.push_back({topic.topic_id, PartitionIndex{data.partition_index}});
  }
  const FetchAnswerHead head{
      .error = protocol::error_from_wire(response_.error_code), .session_id = response_.session_id, .partitions = answered_};
  // A session that the broker has forgotten is opened again at once, but not again and again.
  if (!source.answered(head)) return ++refused_ == 1;
  refused_ = 0;
  query_leader_compaction();
  Ends ends;
  // Partitions that wait for a sync do so together. Each fiber takes the next partition of the response.
  std::size_t next = 0;
  std::size_t topic = 0;
  std::size_t in_topic = 0;
  runtime::together(world_, "replica-append", syncing_partitions(), [&] {
    while (next < answered_.size()) {
      for (; in_topic == response_.responses[topic].partitions.size(); in_topic = 0) ++topic;
      const auto& data = response_.responses[topic].partitions[in_topic++];
      take(source, answered_[next++], data, ends);
    }
  });
  find_ends(ends);
  return true;
}

// The partitions of the response whose append will wait for a sync, up to the number of fibers that is worth using.
std::size_t ReplicaFetcher::syncing_partitions() const {
  constexpr std::size_t fibers_max = 16;
  if (answered_.size() < 2 || !manager_.options_.syncs_concurrently) return 0;
  std::size_t count = 0;
  for (const auto& topic : response_.responses) {
    for (const auto& data : topic.partitions) {
      if (data.records.bytes.empty()) continue;
      const PartitionRef partition = manager_.followed_.get(topic.topic_id, PartitionIndex{data.partition_index});
      if (partition != nullptr && partition->next_append_syncs() && ++count == fibers_max) return count;
    }
  }
  return count;
}

void ReplicaFetcher::take(FetchSource& source, const ReplicaKey& key, const protocol::FetchResponse::PartitionData& data,
                          Ends& ends) {
  if (manager_.stopping_) return;
  const auto tag = source.tag_of(key);
  const PartitionRef partition = manager_.followed_.get(key.topic_id, key.partition);
  if (!tag || partition == nullptr) {
    reached<"broker: a fetch is answered for a partition that is followed no more">();
    return;
  }
  FetchAnswered answer = fetch_answer_of(data, *tag);
  if (answer.has_records && partition->throttled_as_follower()) {
    manager_.follower_throttle().record(world_.now(), static_cast<std::int64_t>(data.records.bytes.size()));
  }
  received_bytes_.add(data.records.bytes.size());
  const auto& is_being_added = manager_.options_.is_being_added;
  if (!partition->core().is_in_sync() && is_being_added && is_being_added(*partition))
    reassignment_bytes_.add(data.records.bytes.size());
  if (answer.has_records && partition->online() && needs_second_fetch(*partition, data))
    return manager_.answered(partition, source_, source);
  ++writers_;
  if (answer.has_records && partition->online() && partition->log().lacks_files()) make_files();
  if (answer.has_records && !admits(*partition, data, *tag)) answer.error = ErrorCode::replica_not_available;  // backs off
  const Offset end = answer.has_records && partition->online() ? partition->log().log_end_offset() : no_offset;
  const auto wanted = partition->fetch_answered(answer, writable(data.records.bytes));
  --writers_;
  if (answer.has_records) source.got_records(key);
  if (end != no_offset && partition->online() && partition->log().log_end_offset() == end)
    report_corruption(*partition, data.records.bytes);
  if (wanted && answer.error == ErrorCode::offset_moved_to_tiered_storage) {
    manager_.restorer_.add(partition, *wanted);
  } else if (wanted) {
    ends.emplace_back(partition, *wanted);
  }
  manager_.answered(partition, source_, source);
}

// No CRC covers a base offset or a leader epoch. An unexpected one is accepted only from a repeated fetch, which makes a Squall
// leader check the range.
bool ReplicaFetcher::needs_second_fetch(const Partition& partition, const protocol::FetchResponse::PartitionData& data) {
  Offset compacted_end{0};
  if (is_compacted_replica(partition)) {
    const auto found = compaction_.find(partition.key());
    const auto status = found == compaction_.end() || partition.is_mirror() ? std::nullopt : found->second;
    compacted_end = status ? status->compacted_end : Offset{data.high_watermark};
  }
  const log::Log& log = partition.log();
  const Offset end = log.log_end_offset();
  const auto base = protocol::find_unexpected_batch(data.records.bytes, end, log.latest_epoch(), compacted_end);
  if (!base) {
    repeated_.erase(partition.key());
    return false;
  }
  const auto [known, is_new] = repeated_.try_emplace(partition.key());
  const std::pair unexpected{end, *base};
  if (std::exchange(known->second, unexpected) == unexpected && !is_new) return false;
  reached<"regression: a follower fetches an unexpected batch again">();
  return true;
}

// The log has not accepted `records`. The fetch is repeated, which makes a Squall leader check them.
void ReplicaFetcher::report_corruption(const Partition& partition, ByteView records) {
  constexpr Duration report_interval = std::chrono::seconds{10};
  // A late response may start below the log end.
  auto corrupt = protocol::find_corrupt_batch(records, Offset{0});
  std::string_view remedy = "if the leader does not log log-repaired, elect another in-sync replica";
  if (!corrupt && starts_with_old_message(records)) {
    corrupt = protocol::CorruptBatch{.reason = "the leader has records in message format 0 or 1"};
    remedy = log::old_format_remedy;
  }
  if (!corrupt || world_.now() < next_corruption_report_) return;
  next_corruption_report_ = world_.now() + report_interval;
  world_.emit(runtime::EventName::corrupt_batch_fetched,
              {{"partition", log::directory_name(partition.name())},
               {"leader", std::int64_t{source_.broker.value()}},
               {"offset", std::max(corrupt->offset, partition.log().log_end_offset()).value()},
               {"reason", corrupt->reason},
               {"remedy", remedy}});
}

// A leader records a removal before it makes it, so a status that follows the response covers all its gaps.
void ReplicaFetcher::query_leader_compaction() {
  compaction_.clear();
  std::vector<CompactionQuery> queries;
  for (const auto& topic : response_.responses) {
    for (const auto& data : topic.partitions) {
      if (data.records.bytes.empty()) continue;
      const PartitionRef partition = manager_.followed_.get(topic.topic_id, PartitionIndex{data.partition_index});
      if (partition == nullptr || !is_compacted_replica(*partition)) continue;
      if (log::needs_leader_status(partition->log(), fetched_batches(*partition, data))) queries.push_back({partition->key()});
    }
  }
  if (queries.empty()) return;
  const auto response = query_compaction(*connection_, manager_.options_.self, queries, end_of_time);
  if (!response) return;
  const std::optional<CompactionReports>& reports = *response;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    if (!reports || (*reports)[i]) compaction_[queries[i].key] = reports ? (*reports)[i] : std::nullopt;
  }
}

bool ReplicaFetcher::admits(Partition& partition, const protocol::FetchResponse::PartitionData& data, const FetchTag& tag) {
  const bool is_compacted = is_compacted_replica(partition);
  // A mirror has its source's gaps, and Kafka's behaviour has no such check.
  if (!is_compacted &&
      (partition.has_copied_from_leader() || !partition.online() || partition.is_mirror() || !partition.repairs_log()))
    return true;
  const auto position = partition.position();
  if (!position || position->tag != tag) return false;
  if (!is_compacted) return log::admit_first_fetched(partition.log(), data.records.bytes);
  const log::FetchedBatches fetched = fetched_batches(partition, data);
  const auto status = compaction_.find(partition.key());
  if (status != compaction_.end()) return log::admit_fetched(partition.log(), fetched, status->second);
  return !log::needs_leader_status(partition.log(), fetched) && log::admit_fetched(partition.log(), fetched, std::nullopt);
}

// Of all partitions whose first records have come: while they waited for one after the other, nothing else would be fetched.
void ReplicaFetcher::make_files() {
  std::vector<std::shared_ptr<log::Log>> logs;
  for (const auto& topic : response_.responses) {
    for (const auto& data : topic.partitions) {
      if (data.records.bytes.empty()) continue;
      const PartitionRef partition = manager_.followed_.get(topic.topic_id, PartitionIndex{data.partition_index});
      if (partition != nullptr && partition->online()) logs.push_back(partition->log().shared_from_this());
    }
  }
  log::make_files(world_, std::move(logs));
}

// Of what lies outside of its leader's log.
void ReplicaFetcher::find_ends(const Ends& ends) {
  for (const auto& [partition, tag] : ends) {
    if (manager_.stopping_) return;
    LeaderEndsFound found{.tag = tag};
    const auto start = ask_for_offset(*partition, tag.leader_epoch, LeaderOffset::earliest);
    const auto end = start ? ask_for_offset(*partition, tag.leader_epoch, LeaderOffset::latest) : start;
    if (end) {
      found.log_start = *start;
      found.log_end = *end;
    } else {
      found.error = query_error(end.error());
    }
    if (manager_.stopping_) return;
    ++writers_;
    (void)partition->leader_ends_found(found);
    --writers_;
    manager_.refresh(partition);
  }
}

client::Result<Offset> ReplicaFetcher::ask_for_offset(const Partition& partition, LeaderEpoch epoch, LeaderOffset wanted) {
  if (!connect()) return std::unexpected{client::Error{.failure = client::Failure::disconnected}};
  return query_offset(world_, *connection_, {manager_.options_.self, partition.name(), epoch, manager_.options_.socket_timeout},
                      wanted);
}

void ReplicaFetcher::pause() {
  const Instant until = runtime::deadline_in(world_, manager_.options_.replication.fetch_backoff);
  const auto over = [&] {
    return manager_.stopping_ || !manager_.used_.contains(source_) || runtime::has_passed(world_, until);
  };
  while (!over()) (void)changed_.wait(until);
}

// The records lie in the buffer of the response, which is ours.
MutableBytes ReplicaFetcher::writable(ByteView records) {
  if (records.empty()) return {};
  const auto at = static_cast<std::size_t>(records.data() - body_.storage.data());
  SQUALL_ASSERT(at + records.size() <= body_.storage.size(), "the records of a response are in its body");
  return MutableBytes{body_.storage}.subspan(at, records.size());
}

}  // namespace squall::broker
