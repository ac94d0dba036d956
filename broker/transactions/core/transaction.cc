#include "broker/transactions/core/transaction.h"

#include <algorithm>
#include <array>

#include "core/base/assert.h"
#include "core/protocol/framing.h"
#include "core/protocol/writer.h"

namespace squall::broker {
namespace {

constexpr std::array<std::string_view, 8> transaction_state_names{
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence"};

ByteBuffer encode_transaction_value(const TransactionMetadata& metadata, std::int16_t version) {
  protocol::TransactionLogValue value;
  value.producer_id = metadata.producer.id.value();
  value.producer_epoch = metadata.producer.epoch.value();
  value.transaction_timeout_ms = metadata.timeout_ms;
  value.transaction_status = static_cast<std::int8_t>(metadata.state);
  value.transaction_last_update_timestamp_ms = metadata.update_ms;
  value.transaction_start_timestamp_ms = metadata.start_ms;
  if (metadata.state == TransactionState::empty) {
    value.transaction_partitions.reset();
  } else {
    auto& topics = value.transaction_partitions.emplace();
    for (const auto& [topic, indexes] : metadata.partitions) topics.push_back({topic, {indexes.begin(), indexes.end()}});
  }
  if (version >= 1) {
    value.previous_producer_id = metadata.previous_id.value();
    value.next_producer_id = metadata.next_id.value();
    value.client_transaction_version = metadata.client_version;
  }
  ByteBuffer bytes;
  {
    protocol::Writer writer{bytes};
    const auto encoded = protocol::encode_record_value(writer, version, protocol::TransactionValue{std::move(value)});
    SQUALL_ASSERT(encoded.has_value(), "topic names fit into a record");
  }
  return bytes;
}

}  // namespace

std::string_view to_string(TransactionState state) { return transaction_state_names.at(static_cast<std::size_t>(state)); }

bool is_transaction_state_name(std::string_view name) {
  return std::ranges::find(transaction_state_names, name) != transaction_state_names.end();
}

std::size_t partition_count(const TransactionPartitions& partitions) {
  std::size_t count = 0;
  for (const auto& [topic, indexes] : partitions) count += indexes.size();
  return count;
}

CoordinatorRecord transaction_record(const std::string& id, const TransactionMetadata* metadata, std::int16_t cluster_version) {
  CoordinatorRecord record;
  {
    protocol::Writer writer{record.key};
    const auto encoded = protocol::encode_record_key(writer, protocol::TransactionKey{protocol::TransactionLogKey{id}});
    SQUALL_ASSERT(encoded.has_value(), "the length of a transactional id is checked when it is created");
  }
  if (metadata == nullptr) return record;
  // Version 0 would lose the next producer id of a client that uses the new protocol although the cluster has not enabled it.
  const bool is_flexible = cluster_version >= 1 || metadata->client_version >= epoch_bump_version;
  record.value = encode_transaction_value(*metadata, is_flexible ? 1 : 0);
  return record;
}

std::size_t transaction_batch_bytes(std::string_view id, const TransactionPartitions& partitions) {
  constexpr std::size_t fixed_bytes = 192;  // batch header, record header and the fields of constant size
  constexpr std::size_t bytes_per_topic = 8;
  std::size_t bytes = fixed_bytes + id.size();
  for (const auto& [topic, indexes] : partitions) {
    bytes += bytes_per_topic + topic.size() + (sizeof(std::int32_t) * indexes.size());
  }
  return bytes;
}

std::optional<TransactionMetadata> stored_transaction(const protocol::TransactionLogValue& value) {
  if (value.transaction_status < 0 || value.transaction_status > static_cast<std::int8_t>(TransactionState::complete_abort)) {
    return std::nullopt;
  }
  TransactionMetadata metadata{.producer = {ProducerId{value.producer_id}, ProducerEpoch{value.producer_epoch}},
                               .previous_id = ProducerId{value.previous_producer_id},
                               .next_id = ProducerId{value.next_producer_id},
                               .timeout_ms = value.transaction_timeout_ms,
                               .state = static_cast<TransactionState>(value.transaction_status),
                               .start_ms = value.transaction_start_timestamp_ms,
                               .update_ms = value.transaction_last_update_timestamp_ms,
                               .client_version = value.client_transaction_version};
  if (metadata.is_open() && value.transaction_partitions) {
    for (const auto& topic : *value.transaction_partitions) {
      for (const std::int32_t index : topic.partition_ids) metadata.partitions[topic.topic].insert(index);
    }
  }
  // The end of such a transaction bumped the epoch, so the epoch before it is known.
  const bool has_ended = metadata.state != TransactionState::empty && metadata.state != TransactionState::ongoing;
  if (has_ended && metadata.client_version >= epoch_bump_version) {
    metadata.last_epoch = (metadata.producer.epoch > ProducerEpoch{0} ? metadata.producer.epoch : final_epoch) - 1;
  }
  return metadata;
}

}  // namespace squall::broker
