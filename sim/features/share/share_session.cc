// A share consumer's session with one broker: its fetches and acknowledgements.
#include <algorithm>
#include <set>

#include "core/base/sort.h"
#include "core/protocol/messages/share_acknowledge.h"
#include "core/protocol/record_batch.h"
#include "sim/features/share/keys/share_keys.h"
#include "sim/features/share/share_consumer.h"

namespace squall::scenarios::share {
namespace {

using protocol::ErrorCode;
using Stage = client::RequestState::Stage;

template <class Topic>
auto& listed_partition(std::vector<Topic>& topics, Uuid id, std::int32_t index) {
  auto topic = std::ranges::find(topics, id, &Topic::topic_id);
  if (topic == topics.end()) topic = topics.insert(topic, {id, {}});
  auto found = std::ranges::find(topic->partitions, index, [](const auto& one) { return one.partition_index; });
  return found != topic->partitions.end() ? *found : *topic->partitions.insert(found, {index, {}});
}

// Tells the histories of a fetch, however it ends.
class OpenFetch {
 public:
  OpenFetch() = default;
  ~OpenFetch() { end(false); }
  OpenFetch(const OpenFetch&) = delete;
  OpenFetch(OpenFetch&&) = delete;
  OpenFetch& operator=(const OpenFetch&) = delete;
  OpenFetch& operator=(OpenFetch&&) = delete;

  void add(ShareHistory& history) { histories_.emplace_back(&history)->fetch_sent(); }
  void end(bool is_answered) {
    for (ShareHistory* history : std::exchange(histories_, {})) history->fetch_ended(is_answered);
  }

 private:
  std::vector<ShareHistory*> histories_;
};

}  // namespace

bool ShareConsumer::wants_fetch(const Link& link) const {
  return is_polling_ && buffer_.empty() &&
         std::ranges::any_of(assigned_, [&](const auto& one) { return leader_of(one.second.name) == link.broker; });
}

void ShareConsumer::run_link(Link& link) {
  while (!is_closing_) {
    if (!link.must_flush && !wants_fetch(link)) {
      (void)changed_.wait();
      continue;
    }
    link.stage = Stage::in_flight;
    const bool has_worked = exchange(link);
    link.is_acknowledging = false;
    link.stage = Stage::backoff;
    changed_.wake_all();
    if (!has_worked) world_.sleep_until(world_.now() + plan_.client.retry_backoff);
    link.stage = Stage::ready;
  }
  if (link.session != nullptr) (void)send_acknowledgements(link, true);
}

void ShareConsumer::end_session(Link& link) {
  if (link.session != nullptr) std::exchange(link.session, nullptr)->has_ended = true;
  link.epoch = 0;
  link.partitions.clear();
}

bool ShareConsumer::exchange(Link& link) {
  if (link.connection == nullptr || link.connection->broken()) end_session(link);
  // The first request of a session cannot carry them.
  if (link.session == nullptr) settle(std::exchange(link.queued, {}), {}, {});
  link.must_flush = link.must_flush && !link.queued.empty();
  const auto renews = [](const Acknowledgement& one) { return one.verdicts.front() == Verdict::renew; };
  if (!wants_fetch(link) || std::ranges::any_of(link.queued, renews))
    return link.queued.empty() || send_acknowledgements(link, false);
  if (link.session != nullptr) return fetch(link);
  auto connection = brokers_.connection_to(link.broker, world_.now() + plan_.request_timeout);
  if (!connection) {
    callbacks_.on_error(connection.error());
    brokers_.invalidate();
    return false;
  }
  link.connection = std::move(*connection);
  link.session = std::make_shared<SessionLife>(link.broker, member_id_, node_.name);
  return fetch(link);
}

// A record may have been delivered to this member twice. A request may name an offset only once, so the rest waits.
template <class Request>
std::vector<ShareConsumer::Acknowledgement> ShareConsumer::add_acknowledgements(Link& link, Request& request) {
  std::vector<Acknowledgement> queued = std::exchange(link.queued, {});
  stable_sort_by(queued, [](const Acknowledgement& one) { return one.acquisition.first; });
  std::vector<Acknowledgement> sent;
  for (Acknowledgement& one : queued) {
    auto& batches = listed_partition(request.topics, one.topic_id, one.partition.partition.value()).acknowledgement_batches;
    if (!batches.empty() && batches.back().last_offset >= one.acquisition.first) {
      link.queued.push_back(std::move(one));
      continue;
    }
    batches.push_back({one.acquisition.first, one.acquisition.last, {}});
    const bool is_uniform = std::ranges::count(one.verdicts, one.verdicts.front()) == std::ssize(one.verdicts);
    for (const Verdict verdict : std::span{one.verdicts}.first(is_uniform ? 1 : one.verdicts.size()))
      batches.back().acknowledge_types.push_back(std::to_underlying(verdict));
    request.is_renew_ack = request.is_renew_ack || one.verdicts.front() == Verdict::renew;
    group_.history(one.partition).acknowledging(one.acquisition, one.verdicts);
    sent.push_back(std::move(one));
  }
  link.must_flush = !link.queued.empty();
  link.is_acknowledging = !sent.empty();
  return sent;
}

template <class Request>
std::optional<typename Request::Response> ShareConsumer::call(Link& link, Request& request, client::ResponseBody& body) {
  request.group_id = group_.name();
  request.member_id = member_id_;
  const Instant asked = cluster_.now();
  auto response = link.connection->call(request, body);
  if (response && callbacks_.loses_response()) {
    link.connection->close();
    response = std::unexpected(client::Error{.failure = client::Failure::disconnected});
  }
  if (!response) {
    brokers_.note_failure(link.broker, response.error());
    brokers_.invalidate();
  }
  if (!response || response->error_code != 0) {
    callbacks_.on_error(response ? client::refused_with(protocol::error_from_wire(response->error_code)) : response.error());
    end_session(link);
    return std::nullopt;
  }
  link.session->alive_at = asked;
  ++link.epoch;
  return std::move(*response);
}

void ShareConsumer::settle(const std::vector<Acknowledgement>& sent, const std::map<WirePartition, std::int16_t>& errors,
                           Instant asked) {
  for (const Acknowledgement& one : sent) {
    const auto result = errors.find({one.topic_id, one.partition.partition.value()});
    if (result == errors.end() || result->second != 0) {
      group_.totals().unconfirmed += std::ranges::count_if(
          one.verdicts, [](Verdict verdict) { return verdict != Verdict::gap && verdict != Verdict::renew; });
      continue;
    }
    if (one.verdicts.front() == Verdict::renew) one.acquisition.hold->lock_end = asked + one.lock_duration;
    group_.history(one.partition).confirmed(one.acquisition, one.verdicts);
    node_.goes_on = node_.goes_on || cluster_.healed;
  }
}

void ShareConsumer::note_error(const WirePartition& partition, std::int16_t code, NodeId leader, LeaderEpoch epoch) {
  if (code == 0) return;
  const ErrorCode error = protocol::error_from_wire(code);
  callbacks_.on_error(client::refused_with(error));
  const auto found = assigned_.find(partition);
  if (found == assigned_.end()) return;
  found->second.error = error;
  ++found->second.errors;
  const client::TopicPartition name = found->second.name;
  if (error == ErrorCode::not_leader_or_follower && leader != no_node)
    brokers_.learn_leader(name.topic, name.partition, leader, epoch);
  if (client::is_stale_metadata(error)) brokers_.invalidate();
}

bool ShareConsumer::send_acknowledgements(Link& link, bool closes) {
  protocol::ShareAcknowledgeRequest request;
  request.share_session_epoch = closes ? -1 : link.epoch;
  const std::vector<Acknowledgement> sent = add_acknowledgements(link, request);
  const Instant asked = cluster_.now();
  client::ResponseBody body;
  const auto response = call(link, request, body);
  std::map<WirePartition, std::int16_t> errors;
  for (const auto& topic : response.value_or(protocol::ShareAcknowledgeResponse{}).responses) {
    for (const auto& data : topic.partitions) {
      errors[{topic.topic_id, data.partition_index}] = data.error_code;
      note_error({topic.topic_id, data.partition_index}, data.error_code, NodeId{data.current_leader.leader_id},
                 LeaderEpoch{data.current_leader.leader_epoch});
    }
  }
  settle(sent, errors, asked);
  return response.has_value();
}

void ShareConsumer::receive(const Delivery& common, const protocol::ShareFetchResponse::PartitionData& data) {
  constexpr std::size_t decompressed_bytes_max = std::size_t{256} << 20;
  std::vector<Delivery> deliveries;
  for (const auto& range : data.acquired_records) {
    if (range.first_offset < 0 || range.last_offset < range.first_offset) continue;  // the checks miss its records
    deliveries.push_back(common);
    deliveries.back().acquisition = {std::make_shared<Hold>(*common.acquisition.hold), range.first_offset, range.last_offset,
                                     range.delivery_count};
  }
  protocol::BatchCursor cursor{data.records.bytes};
  ByteBuffer scratch;
  bool is_corrupt = false;
  auto next = deliveries.begin();
  for (protocol::RecordBatchView batch; cursor.next(batch) && !is_corrupt;) {
    const auto valid = batch.validate();
    auto records = valid ? protocol::RecordReader::open(batch, compressor_, scratch, decompressed_bytes_max)
                         : std::unexpected(valid.error());
    is_corrupt = !records;
    for (protocol::RecordView record; records && !batch.is_control() && records->next(record);) {
      const std::int64_t offset = record.offset.value();
      while (next != deliveries.end() && next->acquisition.last < offset) ++next;
      if (next == deliveries.end() || offset < next->acquisition.first) continue;
      next->acquisition.records.push_back({offset, checksum_of(record.value.value_or(ByteView{}))});
      callbacks_.identify(common.partition, record.value.value_or(ByteView{}),
                          next->records.emplace_back(offset, record.timestamp_ms));
    }
  }
  for (Delivery& delivery : deliveries) {
    delivery.is_corrupt = is_corrupt || cursor.error().has_value();
    if (delivery.is_corrupt) callbacks_.on_error({.failure = client::Failure::corrupt});
    group_.acquired(common.partition, delivery.acquisition);
    buffer_.push_back(std::move(delivery));
  }
}

bool ShareConsumer::fetch(Link& link) {
  const auto limit = [](std::int64_t value) { return static_cast<std::int32_t>(std::min<std::int64_t>(value, INT32_MAX)); };
  protocol::ShareFetchRequest request;
  request.share_session_epoch = link.epoch;
  request.max_wait_ms = limit(to_ms(std::min(plan_.max_wait, plan_.request_timeout / 2)));
  request.min_bytes = limit(plan_.min_bytes);
  request.max_bytes = limit(plan_.client.fetch_size);
  request.max_records = request.batch_size = limit(plan_.any_group().value_or(GroupPlan{}).poll_records);
  request.share_acquire_mode = plan_.parts.get<ShareSpec>().acquire == Value::word("record_limit") ? 1 : 0;
  const std::vector<Acknowledgement> sent = add_acknowledgements(link, request);
  // Each partition of the request is fetched, also one that only has acknowledgements.
  std::map<WirePartition, client::TopicPartition> wanted;
  for (const Acknowledgement& one : sent) wanted[{one.topic_id, one.partition.partition.value()}] = one.partition;
  for (const auto& [key, one] : assigned_) {
    if (leader_of(one.name) == link.broker) wanted[key] = one.name;
  }
  OpenFetch open;
  for (const auto& [key, name] : wanted) {
    if (link.partitions.erase(key) == 0) (void)listed_partition(request.topics, key.first, key.second);
    open.add(group_.history(name));
  }
  for (const auto& [key, name] : std::exchange(link.partitions, wanted))
    request.forgotten_topics_data.push_back({key.first, {key.second}});

  const Hold asked{link.session, cluster_.now()};
  client::ResponseBody body;
  const auto response = call(link, request, body);
  open.end(response.has_value());
  std::map<WirePartition, std::int16_t> errors;
  std::set<WirePartition> failed;
  for (const auto& topic : response.value_or(protocol::ShareFetchResponse{}).responses) {
    for (const auto& data : topic.partitions) {
      const WirePartition key{topic.topic_id, data.partition_index};
      errors[key] = data.acknowledge_error_code;
      for (const std::int16_t code : {data.acknowledge_error_code, data.error_code})
        note_error(key, code, NodeId{data.current_leader.leader_id}, LeaderEpoch{data.current_leader.leader_epoch});
      if (data.error_code != 0) failed.insert(key);
      if (data.acquired_records.empty() || !wanted.contains(key)) continue;
      const Duration lock = std::chrono::milliseconds{response->acquisition_lock_timeout_ms};
      receive({wanted.at(key), key.first, {std::make_shared<Hold>(asked.session, asked.asked, asked.asked + lock)}, {}, lock},
              data);
    }
  }
  settle(sent, errors, asked.asked);
  for (auto& [key, one] : assigned_) {
    if (!response || !wanted.contains(key) || failed.contains(key)) continue;
    ++one.responses;
    one.error = ErrorCode::none;
  }
  // An idle member has recovered too.
  node_.goes_on = node_.goes_on || (cluster_.healed && response && failed.empty());
  return response && failed.empty();
}

}  // namespace squall::scenarios::share
