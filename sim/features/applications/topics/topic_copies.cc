#include "sim/features/applications/topics/topic_copies.h"

#include <fmt/format.h>

#include "core/protocol/record_batch.h"
#include "core/runtime/events.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/cluster.h"
#include "sim/verdict/subject.h"

namespace squall::scenarios {
namespace {

UserRecord user_record_of(const protocol::RecordView& view, std::int32_t partition) {
  const auto text = [](const protocol::NullableBytes& bytes) {
    return bytes ? std::optional<std::string>{as_text(*bytes)} : std::nullopt;
  };
  UserRecord record{text(view.key), text(view.value), {}, partition, view.offset.value(), view.timestamp_ms};
  protocol::HeaderReader headers = view.headers();
  for (protocol::RecordHeader header; headers.next(header);) record.headers.emplace_back(header.key, text(header.value));
  return record;
}

PartitionCopy::Kind copied_kind_of(const protocol::RecordBatchView& batch, const protocol::RecordView& record) {
  using Kind = PartitionCopy::Kind;
  if (!batch.is_control()) return batch.is_transactional() ? Kind::transactional : Kind::plain;
  return protocol::control_type_of(record) == protocol::ControlType::commit ? Kind::commit : Kind::abort;
}

}  // namespace

TopicCopies::Partition* TopicCopies::find(std::string_view topic, std::int32_t index) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || index < 0 || index >= std::ssize(found->second)) return nullptr;
  return &found->second[static_cast<std::size_t>(index)];
}

void TopicCopies::read(Partition& partition, Offset until) {
  if (until <= partition.cursor.next || bytes_ > bytes_max) return;
  const ByteBuffer bytes = logs_.read(std::get<0>(partition.leader), partition.status, partition.cursor, until);
  protocol::BatchCursor batches{bytes};
  for (protocol::RecordBatchView batch; batches.next(batch);) {
    if (!batch.validate() || batch.record_count() == 0) continue;
    auto reader = protocol::RecordReader::open(batch, compressor_, scratch_, bytes_max);
    for (protocol::RecordView record; reader && reader->next(record);) {
      if (record.offset.value() >= partition.copy.end())
        bytes_ += sizeof(StreamRecord) + record.value.value_or(ByteView{}).size();
      partition.copy.add(user_record_of(record, partition.status.partition), copied_kind_of(batch, record), batch.producer_id(),
                         cluster_.now());
    }
  }
}

void TopicCopies::poll() {
  const auto image = logs_.is_readable() ? cluster_.newest_image() : nullptr;
  if (image == nullptr) return;
  for (const auto& [name, topic] : image->topics) {
    if (!topics_.contains(name) && !selects_(name)) continue;
    std::vector<Partition>& partitions = topics_[name];
    // A re-created topic starts again. An outdated server may still show the deleted one.
    if (deleted_ids_.contains(topic->id)) continue;
    if (const Uuid earlier = std::exchange(ids_[name], topic->id); earlier != topic->id && !earlier.is_zero()) {
      deleted_ids_.insert(earlier);
      partitions.clear();
    }
    const bool is_known = !partitions.empty();
    while (partitions.size() < topic->partitions.size()) partitions.emplace_back().was_added = is_known;
    for (Partition& partition : partitions) partition.is_current = false;
  }
  if (topics_.empty()) return;
  for (const ServerNode& server : cluster_.servers) {
    for (ReplicaStatus& replica : logs_.led_by(server)) {
      Partition* const partition = find(replica.topic, replica.partition);
      if (partition == nullptr) continue;
      const auto view = cluster_.view().partition(replica.topic, replica.partition);
      // The view goes back while only outdated servers are up.
      if (!view || view->leader != server.plan->id || replica.leader_epoch < partition->status.leader_epoch) continue;
      const std::tuple leader{server.node, cluster_.target.incarnation(server.node), replica.leader_epoch};
      if (std::exchange(partition->leader, leader) != leader) partition->cursor = {};
      partition->copy.truncate(replica.log_end.value(), cluster_.now());
      partition->is_current = replica.high_watermark == replica.log_end;
      partition->status = std::move(replica);
      read(*partition, partition->status.high_watermark);
    }
  }
}

void TopicCopies::event(const runtime::ProductEvent& event) {
  if (event.name != runtime::EventName::high_watermark_moved || cluster_.inspector == nullptr) return;
  const Subject log = log_subject(event.text("partition").value_or(""));
  committed(event.node, log.topic, log.partition, Offset{event.number("offset").value_or(0)});
}

void TopicCopies::committed(NodeIndex leader, std::string_view topic, std::int32_t index, Offset end) {
  Partition* const partition = find(topic, index);
  if (partition == nullptr) return;
  const auto [node, incarnation, epoch] = partition->leader;
  if (epoch != no_epoch && node == leader && incarnation == cluster_.target.incarnation(node)) read(*partition, end);
}

RecordStreams TopicCopies::streams(const Selection& selects) const {
  RecordStreams streams;
  for (const auto& [name, partitions] : topics_) {
    if (!selects(name)) continue;
    for (std::size_t index = 0; index < partitions.size(); ++index) {
      RecordStream& stream = streams.emplace_back(partitions[index].copy.stream());
      stream.name = name;
      std::erase_if(stream.records, [](const StreamRecord& one) { return is_bad_input(one.content); });
      stream.partition = static_cast<std::int32_t>(index);
      stream.is_widened = partitions.back().was_added;
    }
  }
  return streams;
}

std::string TopicCopies::gap() const {
  if (!logs_.is_readable()) return "the brokers' logs cannot be read on this target";
  if (bytes_ > bytes_max) return "its topics hold more than 1GiB; feed fewer records";
  for (const auto& [name, partitions] : topics_) {
    for (std::size_t index = 0; index < partitions.size(); ++index) {
      if (!partitions[index].is_current)
        return fmt::format("{}/{} has no leader that has committed its whole log", name, index);
    }
  }
  return {};
}

}  // namespace squall::scenarios
