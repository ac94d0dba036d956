#include "sim/features/servers/audits/transaction_audit.h"

#include <algorithm>
#include <variant>

#include "core/protocol/framing.h"
#include "core/protocol/internal_topics.h"
#include "sim/features/servers/segment_files.h"
#include "sim/features/transactions/history/transaction_waivers.h"
#include "sim/features/transactions/nodes/transaction_monitor.h"

namespace squall::scenarios {
namespace {

struct SurvivingBatch {
  Subject log;
  const WrittenBatch* batch = nullptr;
  std::size_t replicas = 0;
};

}  // namespace

bool may_be_unconfirmed(const WrittenBatch& batch, std::size_t replicas, Instant disturbed_until) {
  constexpr Duration replication_time_max = std::chrono::milliseconds{200};
  if (disturbed_until == Instant{}) return false;  // there was no fault
  return batch.copies < replicas || batch.last_copied > batch.written + replication_time_max ||
         disturbed_until >= batch.written;
}

void TransactionAudit::appended(const SegmentAppend& append) {
  const bool is_state = log_subject(append.log).topic == protocol::transaction_state_topic_name;
  if (!append.by_leader || (!is_state && !append.batch.is_transactional())) return;
  logs_.insert(append.log);
  if (is_state) disturbed_until_[append.written->number] = scope_.model.quiet.disturbed_until();
}

bool TransactionAudit::may_have_lost_records(const Subject& log) const {
  if (const PartitionHistory* const history = scope_.model.history.find(log.topic, log.partition))
    return history->excused_until() != Instant{};
  return std::ranges::any_of(scope_.model.quiet.injected_kinds(),
                             [](FaultKind kind) { return fault_info(kind).harm != Harm::none; });
}

std::optional<std::string> TransactionAudit::replay() const {
  if (logs_.empty() || scope_.has_lost_track()) return std::nullopt;
  std::map<std::uint64_t, SurvivingBatch> survivors;
  for (const std::string& name : logs_) {
    const Subject log = log_subject(name);
    const auto view = scope_.cluster.view().partition(log.topic, log.partition);
    const ServerNode* const leader = view ? find_server_node(scope_.cluster, view->leader) : nullptr;
    if (!scope_.is_permanent(log.topic)) return "clients may have deleted their topics";
    if (may_have_lost_records(log)) {
      scope_.checks.waivers().open(transaction_log_unobserved_waiver, {},
                                   {scope_.cluster.now(), name + " may have lost records"});
      static_cast<void>(Check{scope_.checks, transaction_decisions_valid_check}.skips("", {}));
      return std::nullopt;
    }
    const WrittenBatch* first = nullptr;
    for (const WrittenBatch* one = leader == nullptr ? nullptr
                                                     : scope_.appends.last_below(leader->node, name, Offset{INT64_MAX});
         one != nullptr; one = one->previous) {
      first = one;
      if (!one->bytes.empty()) survivors[one->number] = {log, one, view->replicas.size()};
    }
    if (first == nullptr || first->base != Offset{0}) return fmt::format("the writes to {} were not all seen", name);
  }

  TransactionMonitor monitor{scope_.checks};
  std::map<std::string, const SurvivingBatch*> last_states;
  for (const auto& [number, one] : survivors) {
    const NodeId leader = scope_.cluster.server_at(one.batch->leader)->plan->id;
    const protocol::RecordBatchView batch{one.batch->bytes};
    if (batch.is_transactional()) {
      monitor.batch_appended(leader, {std::string{one.log.topic}, one.log.partition}, one.batch->bytes, one.batch->written);
      monitor.partition_committed(leader, one.log.topic, one.log.partition, one.batch->end);
    }
    if (one.log.topic != protocol::transaction_state_topic_name) continue;
    for_each_record(batch, [&](const protocol::RecordView& record) {
      const auto key = protocol::decode_transaction_key(record.key.value_or(ByteView{}));
      const auto value = protocol::decode_transaction_value(0, record.value.value_or(ByteView{}));
      if (!key || (record.value && !value)) return;
      const std::string& id = std::get<protocol::TransactionLogKey>(*key).transactional_id;
      const SurvivingBatch* const last = std::exchange(last_states[id], &one);
      if (last != nullptr && may_be_unconfirmed(*last->batch, last->replicas, disturbed_until_.at(number)))
        monitor.write_may_have_failed(id, last->batch->written);
      monitor.state_committed(id, value ? &std::get<protocol::TransactionLogValue>(*value) : nullptr, one.log.partition);
    });
  }
  return std::nullopt;
}

}  // namespace squall::scenarios
