#include "sim/features/transactions/transaction_instance.h"

#include <algorithm>
#include <array>
#include <utility>

#include "broker/config/config.h"
#include "core/base/assert.h"
#include "core/protocol/internal_topics.h"
#include "sim/engine/client_settings.h"
#include "sim/engine/client_versions.h"
#include "sim/features/transactions/transaction_clients.h"

namespace squall::scenarios {
namespace {

TransactionRequest transaction_request(protocol::ApiKey api) {
  if (api == protocol::ApiKey::init_producer_id) return TransactionRequest::init;
  if (api == protocol::ApiKey::end_txn) return TransactionRequest::end;
  return api == protocol::ApiKey::txn_offset_commit ? TransactionRequest::offset_commit : TransactionRequest::add;
}

}  // namespace

TransactionInstance::TransactionInstance(const TransactionClients& run, ClientNode& node, runtime::World& world,
                                         const std::string& transactional_id, int timeout_factor, std::size_t failed_starts)
    : run_{&run},
      world_{&world},
      node_{node.node},
      plan_{&run.cluster.plan.workloads[node.workload]},
      checks_{&run.checks},
      reads_{plan_->transactions.readers > 0 ? &run.impact.committed_reads(*plan_) : nullptr},
      partitions_{partitions_of_topic(run.cluster.plan, plan_->topic)},
      timeout_{std::min(timeout_factor * plan_->transactions.timeout,
                        std::max(plan_->transactions.timeout,
                                 run.cluster.servers.front().config->milliseconds("transaction.max.timeout.ms")))},
      delivery_timeout_{timeout_factor * plan_->delivery_timeout},
      is_compacted_{
          run.cluster.plan.topic_value(plan_->topic, "cleanup.policy", "log.cleanup.policy").value_or("").contains("compact")},
      client_{run.model.next_client++},
      instance_{checks_->start_instance(
          {.transactional_id = transactional_id,
           .state_partition = run.model.history.partition_id(protocol::transaction_state_topic_name,
                                                             run.cluster.plan.transaction_state_partition_of(transactional_id)),
           .timeout = timeout_,
           .id_expiration = run.cluster.servers.front().config->milliseconds("transactional.id.expiration.ms"),
           .node = node.name})},
      producer_{world, with_next_server(client_options(run.cluster, node), failed_starts), producer_options(),
                transaction_options(transactional_id)},
      watched_{node, producer_.producer()} {
  for (const client::TopicPartition& one : partitions_) run.model.history.partition(run.id_of(one)).set_idempotent(client_);
}

client::ProducerOptions TransactionInstance::producer_options() const {
  client::ProducerOptions options = producer_settings(*plan_);
  options.delivery_timeout = delivery_timeout_;
  options.block_max = delivery_timeout_;
  // librdkafka's records must not outlive their transaction.
  if (plan_->client.profile == ClientProfile::librdkafka) options.delivery_timeout = std::min(delivery_timeout_, timeout_);
  options.on_error = [run = run_](const client::Error& error) { run->impact.error("producer", error); };
  return options;
}

client::TransactionOptions TransactionInstance::transaction_options(const std::string& transactional_id) {
  return {.transactional_id = transactional_id,
          .timeout = timeout_,
          .old_protocol = plan_->transactions.old_protocol,
          .on_failed_attempt = [this](protocol::ApiKey api, const client::Error& error) {
            run_->impact.error("producer", error);
            checks_->attempt_failed(instance_, transaction_request(api), error.failure == client::Failure::refused);
          }};
}

bool TransactionInstance::succeeded(const client::Result<void>& result) {
  if (result) return true;
  ++run_->model.tally.client_errors;
  if (producer_.state() == client::TransactionalProducer::State::fatal && !std::exchange(failed_fatally_, true)) {
    run_->impact.error("producer", result.error());
    if (run_->model.quiet.had_injected_error(node_, result.error().code)) return false;
    if (result.error().failure == client::Failure::timed_out) return false;  // no broker has fenced it
    checks_->failed_fatally(instance_, result.error().to_string(), run_->cluster.now());
  }
  return false;
}

void TransactionInstance::report_epoch(bool by_end_txn) {
  const std::pair<std::int64_t, std::int32_t> epoch{producer_.producer_id().value(), producer_.producer_epoch().value()};
  // An exhausted epoch changes the producer id. Only verification then rejects a late Produce of the old protocol.
  if (epoch.first != reported_epoch_.first && !producer_.uses_version_2() && !run_->cluster.plan.verifies_transactions()) {
    for (const client::TopicPartition& one : partitions_) run_->records.producer_id_abandoned(run_->id_of(one), client_);
  }
  if (std::exchange(reported_epoch_, epoch) == epoch && !by_end_txn) return;
  checks_->granted(instance_, {.producer_id = epoch.first, .epoch = epoch.second, .by_end_txn = by_end_txn},
                   run_->cluster.now());
}

bool TransactionInstance::init() {
  if (!succeeded(producer_.init(deadline()))) return false;
  report_epoch(false);
  return true;
}

void TransactionInstance::begin() {
  const bool begun = producer_.begin().has_value();
  SQUALL_ASSERT(begun, "a transaction begins after the previous one has ended");
  sent_.clear();
  transaction_ = checks_->begin(instance_, producer_.uses_version_2(), run_->cluster.now());
}

bool TransactionInstance::send(std::span<const std::optional<PipelineOffset>> inputs, Random& random) {
  const std::size_t known = run_->cluster.added_partitions.known_to(producer_.cluster(), plan_->topic);
  while (partitions_.size() < known) {
    partitions_.push_back({plan_->topic, PartitionIndex{static_cast<std::int32_t>(partitions_.size())}});
    run_->model.history.partition(run_->id_of(partitions_.back())).set_idempotent(client_);
  }
  std::vector<client::TopicPartition> targets(inputs.size());
  for (client::TopicPartition& target : targets) target = partitions_[random.below(known)];
  if (!succeeded(producer_.add_partitions(targets, deadline()))) return false;
  for (std::size_t at = 0; at < inputs.size(); ++at) {
    if (!send_one(targets[at], inputs[at], random)) return false;
  }
  return true;
}

bool TransactionInstance::send_one(const client::TopicPartition& partition, const std::optional<PipelineOffset>& input,
                                   Random& random) {
  const PartitionId id = run_->id_of(partition);
  const std::int64_t now_ms = to_ms(world_->wall_now());
  const RecordTag tag{.workload = static_cast<std::uint16_t>(plan_->index),
                      .client = client_,
                      .partition = id,
                      .sequence = run_->model.history.partition(id).next_sequence(client_, now_ms),
                      .timestamp_ms = now_ms};
  ByteBuffer payload;
  payload.resize(static_cast<std::size_t>(
      std::clamp<std::int64_t>(plan_->record_size.draw(random), payload_bytes_min, plan_->record_size_max)));
  write_payload(payload, tag);
  sent_.push_back({.tag = tag, .number = checks_->sent(transaction_, tag, input), .at = run_->cluster.now()});
  ++run_->model.tally.records_sent;
  // Each key is unique, so compaction may remove only aborted records and markers.
  std::array<std::uint8_t, sizeof(std::uint32_t)> key{};
  store_be(key.data(), sent_.back().number);
  if (!run_->cluster.plan.is_first_cluster()) key[0] |= 0x80U;  // unlike any mirrored key
  const client::ProducerRecord record{.topic = partition.topic,
                                      .partition = partition.partition,
                                      .timestamp_ms = now_ms,
                                      .key = ByteView{key},
                                      .value = ByteView{payload},
                                      .headers = {}};
  return succeeded(producer_.send(record, this, sent_.size() - 1));
}

void TransactionInstance::on_delivery(std::uint64_t tag, const client::Delivery& delivery) {
  if (!delivery.acknowledged()) {
    ++run_->model.tally.records_failed;
    return;
  }
  Sent& sent = sent_[tag];
  sent.offset = delivery.offset.value();
  run_->impact.add_produce_latency(run_->cluster.now() - sent.at);
  if (reads_ != nullptr) reads_->acknowledged(sent.tag.partition, sent.offset, sent.at);
  const bool must_stay = checks_->acknowledged(sent.number, sent.offset, run_->cluster.now(), is_compacted_);
  run_->records.acked({.partition = sent.tag.partition,
                       .client = client_,
                       .first_sequence = sent.tag.sequence,
                       .count = 1,
                       .base_offset = must_stay ? sent.offset : -1,
                       .sent = sent.at,
                       .at = run_->cluster.now()});
}

bool TransactionInstance::flush() { return succeeded(producer_.flush(deadline())); }

bool TransactionInstance::send_offsets(const client::GroupMetadata& group, std::span<const client::GroupOffset> offsets) {
  for (const client::GroupOffset& one : offsets) {
    checks_->offset_sent(transaction_,
                         {.group = group.group, .partition = run_->id_of(one.partition), .offset = one.offset.value()},
                         group.membership.generation);
  }
  return succeeded(producer_.send_offsets(group, offsets, deadline()));
}

bool TransactionInstance::commit() {
  if (!flush()) return false;
  const bool bumps = producer_.uses_version_2();
  checks_->commit_requested(transaction_);
  if (!succeeded(producer_.commit(deadline()))) return false;
  checks_->committed(transaction_, run_->cluster.now());
  for (const Sent& sent : sent_) {
    run_->impact.record_committed(sent.tag.partition, sent.offset);
    if (reads_ != nullptr) reads_->committed(sent.tag.partition, sent.offset, run_->cluster.now());
  }
  report_epoch(bumps);
  return true;
}

bool TransactionInstance::abort() {
  if (producer_.state() == client::TransactionalProducer::State::committing) return false;
  const bool bumps = producer_.uses_version_2() && !sent_.empty();
  if (!succeeded(producer_.abort(deadline()))) return false;
  checks_->aborted(transaction_, run_->cluster.now());
  report_epoch(bumps);
  return true;
}

}  // namespace squall::scenarios
