#include "sim/features/api/service/sent_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/protocol/api.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/reader.h"
#include "raft/metadata/metadata_image.h"
#include "sim/engine/allowances.h"

namespace squall::scenarios {

RequestHead read_request_head(const Exchange& exchange) {
  using protocol::ApiKey;
  protocol::Reader reader{exchange.request};
  const auto text = [&](bool is_compact) {
    const std::int64_t size = is_compact ? std::int64_t{reader.unsigned_varint()} - 1 : reader.integer<std::int16_t>();
    return as_text(reader.take(size < 0 ? 0 : std::min(static_cast<std::size_t>(size), reader.remaining())));
  };
  RequestHead head{.client_id = text(false)};
  const bool is_flexible = protocol::request_header_version(exchange.api, exchange.version) > 1;
  if (is_flexible) reader.skip_tagged_fields();
  head.body = reader.rest();
  if (exchange.api == ApiKey::produce || exchange.api == ApiKey::init_producer_id) head.transactional_id = text(is_flexible);
  if (exchange.api != ApiKey::fetch) return head;
  constexpr std::int16_t first_without_replica_id = 15;
  if (exchange.version < first_without_replica_id) (void)reader.integer<std::int32_t>();
  head.max_wait_ms = reader.integer<std::int32_t>();
  const auto min_bytes = reader.integer<std::int32_t>();
  (void)reader.integer<std::int32_t>();  // max_bytes
  const auto isolation_level = reader.integer<std::int8_t>();
  head.waits_for_more = reader.failed() || min_bytes > 1 || isolation_level != 0;
  return head;
}

void AdminRequests::sent(const Exchange& exchange) {
  using enum protocol::ApiKey;
  constexpr std::array changes{
      create_topics, delete_topics, create_partitions, alter_configs, incremental_alter_configs, alter_partition_reassignments};
  if (std::ranges::count(changes, exchange.api) == 0 || cluster_.server_at(exchange.client) != nullptr) return;
  writes_until_ = exchange.sent + model_.quiet.allowances().settle;
  count_reassignments(exchange, nullptr);
}

void AdminRequests::answered(const Exchange& exchange, const ResponseSummary& summary) {
  count_reassignments(exchange, &summary);
}

void AdminRequests::count_reassignments(const Exchange& exchange, const ResponseSummary* response) {
  if (exchange.api != protocol::ApiKey::alter_partition_reassignments || cluster_.client_at(exchange.client) == nullptr) return;
  protocol::Reader reader{read_request_head(exchange).body};
  protocol::AlterPartitionReassignmentsRequest request;
  if (!decode(reader, exchange.version, request)) return;
  for (const auto& topic : request.topics) {
    for (const auto& partition : topic.partitions) {
      // After a retriable error, such as a timeout, the change may still take effect.
      const auto rejects = [&](const ResponsePart& error) {
        return error.topic == topic.name && error.partition == partition.partition_index && !is_retriable(error.code);
      };
      if (response != nullptr && std::ranges::none_of(response->errors, rejects)) continue;
      const std::string log = fmt::format("{}-{}", topic.name, partition.partition_index);
      const int requests = reassigned_[log].requests + (response == nullptr ? 1 : -1);
      reassigned_[log] = {topic.name, static_cast<std::size_t>(partition.partition_index), requests, cluster_.now()};
      if (requests <= 0) reassigned_.erase(log);
    }
  }
}

void AdminRequests::expire() {
  if (reassigned_.empty()) return;
  const auto image = cluster_.newest_image();
  for (auto& [log, one] : reassigned_) {
    const auto topic = image == nullptr ? nullptr : image->find(one.topic);
    const bool is_moving =
        topic != nullptr && one.partition < topic->partitions.size() && topic->partitions[one.partition].is_reassigning();
    // A fault may still delay the request.
    if (is_moving || !model_.quiet.since()) one.active_at = cluster_.now();
  }
  const Instant settled = cluster_.now() - model_.quiet.allowances().aftermath_max - std::chrono::seconds{1};
  std::erase_if(reassigned_, [&](const auto& entry) { return entry.second.active_at < settled; });
}

}  // namespace squall::scenarios
