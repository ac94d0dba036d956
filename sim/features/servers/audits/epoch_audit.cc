#include "sim/features/servers/audits/epoch_audit.h"

#include <algorithm>
#include <variant>

#include "core/protocol/api.h"
#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/fetch.h"
#include "core/protocol/reader.h"
#include "raft/metadata/metadata_image.h"
#include "sim/features/api/service/sent_requests.h"
#include "sim/features/groups/nodes/coordinator_checks.h"
#include "sim/features/groups/nodes/logged_group.h"
#include "sim/features/quorum/nodes/quorum_invariants.h"

namespace squall::scenarios {

void EpochAudit::learn(KnownEpoch& known, NodeIndex server, std::int64_t epoch) const {
  const std::uint32_t incarnation = scope_.cluster.target.incarnation(server);
  if (known.epoch != epoch || known.incarnation != incarnation) known = {epoch, scope_.cluster.now(), incarnation};
}

template <class Key>
std::int64_t EpochAudit::known_at(const Exchange& exchange, const std::map<std::pair<NodeIndex, Key>, KnownEpoch>& epochs,
                                  const Key& key) const {
  const auto found = epochs.find({exchange.server, key});
  const bool is_known = found != epochs.end() && found->second.since < exchange.sent &&
                        found->second.incarnation == scope_.cluster.target.incarnation(exchange.server);
  return is_known ? found->second.epoch : -1;
}

void EpochAudit::appended(const SegmentAppend& append) {
  if (!append.by_leader) return;
  learn(leader_epochs_[{append.server, append.log}], append.server, append.written->epoch.value());
  if (log_subject(append.log).topic != protocol::offsets_topic_name || append.batch.is_control()) return;
  for_each_record(append.batch, [this](const protocol::RecordView& record) {
    const ByteView key_bytes = record.key.value_or(ByteView{});
    const auto key = protocol::decode_group_key(key_bytes);
    if (!key || !record.value) return;
    const auto value = protocol::decode_group_value(load_be<std::int16_t>(key_bytes.data()), *record.value);
    if (const auto* const group = value ? std::get_if<protocol::ConsumerGroupMetadataValue>(&*value) : nullptr) {
      std::int32_t& highest = group_epochs_[group_id_of(*key)];
      highest = std::max(highest, group->epoch);
    }
  });
}

void EpochAudit::registered(NodeId broker, std::int64_t epoch, NodeIndex controller) {
  learn(broker_epochs_[{controller, broker}], controller, epoch);
}

void EpochAudit::answered(const Exchange& exchange, const ResponseSummary* summary) const {
  using enum protocol::ApiKey;
  if (exchange.response.empty() || scope_.has_lost_track()) return;
  const protocol::ApiKey api = exchange.api;
  if (api == broker_heartbeat || api == alter_partition || api == allocate_producer_ids) check_broker_epoch(exchange);
  if (api == consumer_group_heartbeat) check_member_epoch(exchange);
  if (api == fetch && summary != nullptr && !summary->records.empty()) check_leader_epochs(exchange, *summary);
}

// All versions of these requests start with the broker's id and epoch, and their responses with a throttle time and an error.
void EpochAudit::check_broker_epoch(const Exchange& exchange) const {
  const ByteView request = read_request_head(exchange).body;
  constexpr std::size_t error_at = 5;  // after the header's empty tagged fields
  if (request.size() < 12 || exchange.response.size() < error_at + 2 ||
      load_be<std::int16_t>(exchange.response.data() + error_at) != 0)
    return;
  const NodeId broker{load_be<std::int32_t>(request.data())};
  const auto epoch = load_be<std::int64_t>(request.data() + 4);
  const std::int64_t known = known_at(exchange, broker_epochs_, broker);
  if (known < 0) return;
  const std::string& controller = scope_.cluster.node_names[exchange.server];
  Check{scope_.checks, controller_decisions_valid_check}.expect(
      epoch >= known, "stale_broker_epoch", {.node = controller},
      "{} accepts {} from broker {} with epoch {}, although its registration with epoch {} is committed", controller,
      protocol::api_info(std::to_underlying(exchange.api))->name, broker, epoch, known);
}

void EpochAudit::check_leader_epochs(const Exchange& exchange, const ResponseSummary& summary) const {
  const auto image = scope_.cluster.newest_image();
  protocol::FetchRequest request;
  protocol::Reader reader{read_request_head(exchange).body};
  if (image == nullptr || scope_.cluster.server_at(exchange.client) == nullptr || !decode(reader, exchange.version, request))
    return;
  for (const auto& topic : request.topics) {
    const auto known = std::ranges::find(image->topics, topic.topic_id, [](const auto& one) { return one.second->id; });
    if (known == image->topics.end() || !scope_.is_permanent(known->first)) continue;
    for (const auto& partition : topic.partitions) {
      const auto is_it = [&](const FetchedRecords& one) {
        return one.topic == topic.topic_id && one.partition == partition.partition;
      };
      if (partition.current_leader_epoch < 0 || std::ranges::none_of(summary.records, is_it)) continue;
      const std::string log = fmt::format("{}-{}", known->first, partition.partition);
      const std::int64_t written = known_at(exchange, leader_epochs_, log);
      const ServerNode& leader = *scope_.cluster.server_at(exchange.server);
      Check{scope_.checks, server_messages_valid_check}.expect(
          partition.current_leader_epoch >= written, "stale_leader_epoch", log_subject(log, leader.plan->id),
          "{} sends records of {} to {}, which fetches in leader epoch {}, although it has written in epoch {}", leader.name,
          log, scope_.cluster.node_names[exchange.client], partition.current_leader_epoch, written);
    }
  }
}

void EpochAudit::check_member_epoch(const Exchange& exchange) const {
  protocol::ConsumerGroupHeartbeatResponse response;
  protocol::Reader request_reader{read_request_head(exchange).body};
  protocol::Reader response_reader{exchange.response};
  response_reader.skip_tagged_fields();
  // Only the start of a request is captured.
  const std::size_t group_bytes = request_reader.unsigned_varint() - std::size_t{1};
  if (group_bytes > request_reader.remaining() || !decode(response_reader, exchange.version, response) ||
      response.error_code != 0 || response.member_epoch <= 0)
    return;
  const std::string group{as_text(request_reader.take(group_bytes))};
  const auto found = group_epochs_.find(group);
  // A group starts in epoch 1 without a record of it.
  const std::int32_t written = found == group_epochs_.end() ? 1 : found->second;
  Check{scope_.checks, group_responses_committed_check}.expect(
      response.member_epoch <= written, "epoch_not_written", {.group = group},
      "{} gives {} epoch {} of group \"{}\", but no coordinator has written an epoch above {}",
      scope_.cluster.node_names[exchange.server], scope_.cluster.node_names[exchange.client], response.member_epoch, group,
      written);
}

}  // namespace squall::scenarios
