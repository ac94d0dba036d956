#include "sim/features/servers/late_markers.h"

#include <algorithm>
#include <variant>

#include "core/protocol/api.h"
#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/transaction_records.h"
#include "sim/features/transactions/history/transaction_checks.h"
#include "sim/targets/server_programs.h"

namespace squall::scenarios {
namespace {

auto pending_request_test(const Cluster& cluster, NodeIndex server, protocol::ApiKey api) {
  return std::bind_front(&ServerPrograms::has_pending_request, cluster.target.server_programs(), server, api);
}

}  // namespace

LateMarkers::LateMarkers(const Cluster& cluster, TransactionChecks& checks) : cluster_{cluster}, checks_{checks} {
  // A reset ends the simulated connection at once, although the program may still work on its request.
  const auto resets = [](const FaultSpec& fault) {
    return fault.kind == FaultKind::reset || fault.kind == FaultKind::forget || fault.kind == FaultKind::reconnect_storm;
  };
  if (std::ranges::none_of(cluster.plan.faults, resets)) checks.arrivals_are_reported();
}

void LateMarkers::note_decision(NodeIndex server, const protocol::RecordView& record) {
  constexpr std::int8_t prepare_commit = 2;
  constexpr std::int8_t prepare_abort = 3;
  const auto decoded = protocol::decode_transaction_value(0, record.value.value_or(ByteView{}));
  if (!decoded) return;
  const auto& state = std::get<protocol::TransactionLogValue>(*decoded);
  if (state.transaction_status != prepare_commit && state.transaction_status != prepare_abort) return;
  decided_[{{state.producer_id, state.producer_epoch}, state.transaction_status == prepare_commit}] = cluster_.now();
  if (const auto key = protocol::decode_transaction_key(record.key.value_or(ByteView{}))) {
    checks_.end_decided(std::get<protocol::TransactionLogKey>(*key).transactional_id,
                        pending_request_test(cluster_, server, protocol::ApiKey::end_txn));
  }
}

void LateMarkers::appended(const SegmentAppend& append) {
  if (!append.by_leader) return;
  if (log_subject(append.log).topic == protocol::transaction_state_topic_name)
    for_each_record(append.batch, std::bind_front(&LateMarkers::note_decision, this, append.server));
  if (!append.batch.is_transactional()) return;
  const Producer producer{append.batch.producer_id().value(), append.batch.producer_epoch().value()};
  if (!append.batch.is_control()) {
    if (log_subject(append.log).topic == protocol::offsets_topic_name)
      checks_.offsets_appended(pending_request_test(cluster_, append.server, protocol::ApiKey::txn_offset_commit));
    opened_.try_emplace({producer, append.log}, cluster_.now());
    return;
  }
  const auto open = opened_.extract({producer, append.log});
  if (open.empty()) return;
  const Instant opened = open.mapped();
  for_each_record(append.batch, [&](const protocol::RecordView& marker) {
    if (decided_[{producer, protocol::control_type_of(marker) == protocol::ControlType::commit}] >= opened) return;
    if (cluster_.target.server_programs()->has_pending_request(append.server, protocol::ApiKey::write_txn_markers, opened))
      checks_.marker_arrived_late(producer.first, producer.second, opened);
  });
}

}  // namespace squall::scenarios
