// A client of a keyed table: one fiber writes and deletes keys, optionally in transactions, and another restores the table.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>

#include "core/base/reached.h"
#include "core/client/partitioner.h"
#include "core/client/producer.h"
#include "core/client/transactional_producer.h"
#include "core/protocol/internal_topics.h"
#include "core/runtime/task.h"
#include "sim/engine/allowances.h"
#include "sim/engine/client_settings.h"
#include "sim/engine/client_versions.h"
#include "sim/features/compaction/table_clients.h"
#include "sim/features/transactions/transaction_clients.h"
#include "sim/model/payload.h"

namespace squall::scenarios {
namespace {

using WriteOutcome = TableWrite::Outcome;

class TableClient final : public client::DeliveryListener {
 public:
  TableClient(const TableClients& run, ClientNode& node, runtime::World& world)
      : run_{run},
        node_{node},
        world_{world},
        plan_{run.cluster.plan.workloads[node.workload]},
        table_{*plan_.table},
        tables_{run.checks},
        random_{world.fork_random("table")},
        id_{run.model.next_client++} {
    follow_partitions();
  }
  virtual ~TableClient() = default;
  TableClient(const TableClient&) = delete;
  TableClient& operator=(const TableClient&) = delete;

  void run() {
    while (run_.cluster.sending && run_.cluster.now() < run_.cluster.begun + plan_.start)
      rest(run_.cluster.begun + plan_.start - run_.cluster.now());
    runtime::Task<void> restores = runtime::start_task(world_, "table-restore", [this] { restore_repeatedly(); });
    run_.records.availability().sending(plan_.index, run_.cluster.now());
    table_.is_transactional() ? write_transactions() : write_records();
    run_.records.availability().stopped(plan_.index, run_.cluster.now());
    node_.goes_on = true;
    static_cast<void>(restores.join());
  }

  void on_delivery(std::uint64_t tag, const client::Delivery& delivery) override {
    TableWrite& write = tables_.write(tag);
    OperationTimer& timer = write_timers_[static_cast<std::size_t>(run_.model.history.partition(write.partition).partition())];
    if (!delivery.acknowledged()) {
      timer.failed();
      ++run_.model.tally.records_failed;
      ++run_.model.tally.client_errors;
      return;
    }
    timer.succeeded(write.sent);
    run_.impact.add_produce_latency(run_.cluster.now() - write.sent);
    tables_.acknowledged(tag, delivery.offset.value());
    // A producer does not expire during its transaction.
    if (delivery.retried && !write.transaction_since && !run_.model.quiet.covers(write.sent) &&
        run_.cluster.now() - write.sent >= shortest_setting(run_.cluster, "producer.id.expiration.ms"))
      tables_.retried_after_expiry(tag);
    if (write.transaction_since) tables_.markers_written(node_.node, *write.transaction_since);
    if (!table_.is_transactional()) write.outcome = WriteOutcome::committed;
    last_acknowledged_[static_cast<std::size_t>(delivery.partition.value())] = {write.sent, write.offset};
    ++run_.model.tally.records_acked;
    run_.records.availability().acknowledged(plan_.index, run_.cluster.now());
    node_.served(run_.cluster.now());
    if (run_.cluster.healed) node_.goes_on = true;
    // The fault atlas guarantees only offsets that the history knows. The final read does not look for these.
    PartitionHistory& history = run_.model.history.partition(write.partition);
    if (write.offset < 0 || history.excused(write.sent, write.offset)) return;
    history.note(write.offset, id_, history.next_sequence(id_), Slot::swept);
    history.note_acknowledged_until(run_.cluster.now(), write.offset + 1);
  }

 private:
  [[nodiscard]] bool is_writing() const {
    return run_.cluster.sending && (!plan_.stop || run_.cluster.now() < run_.cluster.begun + *plan_.stop);
  }
  [[nodiscard]] Instant deadline() const { return world_.now() + plan_.delivery_timeout; }
  [[nodiscard]] bool chance(std::int64_t probability) { return random_.between(0, probability_certain - 1) < probability; }

  // Ends early when the workloads do.
  void rest(Duration time) {
    const Instant until = world_.now() + time;
    while (run_.cluster.sending && world_.now() < until) {
      world_.sleep_until(std::min(until, world_.now() + std::chrono::milliseconds{500}));
    }
  }

  [[nodiscard]] client::ProducerOptions options() {
    client::ProducerOptions options = producer_settings(plan_);
    // It also limits each step of a transaction, which may wait for a follower's long poll.
    if (table_.is_transactional()) options.block_max = plan_.delivery_timeout;
    options.on_error = [&run = run_](const client::Error& error) { run.impact.error("producer", error); };
    options.on_sequence_lost = [this](PartitionIndex index, const client::Error& error) { sequence_lost(index, error); };
    return options;
  }

  // Compaction keeps a producer's state, so only a permitted loss or retention explains it.
  void sequence_lost(PartitionIndex index, const client::Error& error) {
    if (run_.cluster.inspector == nullptr) return;  // `responses_valid` needs server events
    if (run_.model.quiet.had_injected_error(node_.node, error.code)) run_.records.error_injected(node_.name, sequence_error);
    const auto at = static_cast<std::size_t>(index.value());
    const auto [sent, offset] = last_acknowledged_[at];
    run_.records.sequence_lost(partitions_[at], node_.name, protocol::to_string(error.code), sent, offset);
  }

  void follow_partitions() {
    partitions_ = table_partitions(run_, plan_);
    last_acknowledged_.resize(partitions_.size());
    for (std::size_t index = write_timers_.size(); index < partitions_.size(); ++index) {
      write_timers_.emplace_back(run_.impact.operation(plan_, Operation::table_write), fmt::format("{}/{}", plan_.topic, index),
                                 plan_.linger);
    }
  }

  [[nodiscard]] PartitionIndex partition_of(ByteView key, client::Cluster& metadata) {
    AddedPartitions& added = run_.cluster.added_partitions;
    if (!added.any()) return client::partition_for_key(key, partitions_.size());
    const std::size_t known = added.known_to(metadata, plan_.topic);
    if (known > partitions_.size()) follow_partitions();
    const PartitionIndex index = client::partition_for_key(key, known);
    added.key_sent(plan_.topic, known, index != client::partition_for_key(key, added.initial_count(plan_.topic)));
    return index;
  }

  // Returns the write, and whether the producer accepted it.
  template <class Producer>
  std::pair<WriteId, bool> send(Producer& producer, std::optional<Instant> transaction_since = {}) {
    const std::string key = fmt::format("{}key-{}", run_.cluster.plan.cluster_name, plan_.keys.draw(random_));
    const PartitionIndex index = partition_of(as_bytes(key), producer.cluster());
    const PartitionId partition = partitions_[static_cast<std::size_t>(index.value())];
    const bool is_delete = chance(table_.deletes);
    const std::int64_t now_ms = to_ms(world_.wall_now());
    const WriteId write = tables_.add({.partition = partition,
                                       .key = key,
                                       .is_delete = is_delete,
                                       .timestamp_ms = now_ms,
                                       .sent = run_.cluster.now(),
                                       .outcome = transaction_since ? WriteOutcome::open : WriteOutcome::unknown,
                                       .transaction_since = transaction_since,
                                       .writer = node_.node,
                                       .state_partition = state_partition_});
    ByteBuffer value(static_cast<std::size_t>(std::max<std::int64_t>(payload_bytes_min, plan_.record_size.draw(random_))));
    write_payload(value, {static_cast<std::uint16_t>(plan_.index), id_, partition, write, now_ms});
    std::array<std::uint8_t, 8> write_bytes{};
    store_be(write_bytes.data(), write);
    const std::array headers{protocol::RecordHeader{table_write_header, ByteView{write_bytes}}};
    const client::ProducerRecord record{.topic = plan_.topic,
                                        .partition = index,
                                        .timestamp_ms = now_ms,
                                        .key = as_bytes(key),
                                        .value = is_delete ? protocol::NullableBytes{} : ByteView{value},
                                        .headers = headers};
    run_.model.quiet.operation_issued(plan_.index, run_.cluster.now());
    ++run_.model.tally.records_sent;
    OperationTimer& timer = write_timers_[static_cast<std::size_t>(index.value())];
    timer.start();
    const auto sent = producer.send(record, this, write);
    if (!sent) {
      timer.failed();
      tables_.write(write).outcome = WriteOutcome::aborted;
      ++run_.model.tally.client_errors;
    }
    return {write, sent.has_value()};
  }

  // Intervals vary, so that batches have different sizes.
  void pace() {
    const Duration time{random_.between(0, 2 * plan_.interval_ns)};
    transaction_timer_.pause(time, [&] { rest(time); });
  }

  void write_records() {
    client::Producer producer{world_, client_options(run_.cluster, node_), options()};
    const WatchedProducer watched{node_, producer};
    for (pace(); is_writing(); pace()) send(producer);
    producer.close(deadline());
  }

  // Returns whether the producer can go on.
  bool write_transaction(client::TransactionalProducer& producer) {
    if (!producer.begin()) return false;
    const Instant began = transaction_timer_.start();
    const Instant since = tables_.begin_transaction(producer.producer_id().value(), producer.producer_epoch().value());
    std::vector<WriteId> writes;
    bool is_complete = true;
    for (std::int64_t left = std::max<std::int64_t>(1, table_.transaction_size.draw(random_)); left > 0 && is_complete;
         --left) {
      const auto [write, is_sent] = send(producer, since);
      writes.push_back(write);
      is_complete = is_sent;
      pace();
    }
    const auto conclude = [&](WriteOutcome outcome) {
      for (const WriteId write : writes) tables_.write(write).outcome = outcome;
    };
    // An abort follows a flush too, so that the log has aborted records.
    const bool is_written = producer.flush(deadline()) && is_complete;
    if (!is_written || chance(table_.abort)) {
      conclude(WriteOutcome::aborted);
      const bool has_aborted = producer.abort(deadline()).has_value();
      is_written&& has_aborted ? transaction_timer_.ended() : transaction_timer_.failed();
      return has_aborted;
    }
    conclude(WriteOutcome::unknown);
    const bool has_committed = producer.commit(deadline()).has_value();
    has_committed ? transaction_timer_.succeeded(began) : transaction_timer_.failed();
    if (!has_committed) return false;
    conclude(WriteOutcome::committed);
    return true;
  }

  // Under the old protocol, a delayed request can end a producer's next transaction (KAFKA-17754). A new producer for each
  // transaction has a new epoch, which rules that out. The last `init` ends a transaction whose outcome is unknown.
  void write_transactions() {
    const client::TransactionOptions transactions{.transactional_id = node_.name, .timeout = table_.transaction_timeout};
    state_partition_ = run_.model.history.partition_id(protocol::transaction_state_topic_name,
                                                       run_.cluster.plan.transaction_state_partition_of(node_.name));
    std::size_t failed_starts = 0;
    for (bool may_be_open = true; may_be_open || is_writing();) {
      client::TransactionalProducer producer{world_, with_next_server(client_options(run_.cluster, node_), failed_starts),
                                             options(), transactions};
      const WatchedProducer watched{node_, producer.producer()};
      const Instant began = run_.cluster.now();
      const bool is_ready = producer.init(deadline()).has_value();
      measure_init(transaction_timer_, run_.cluster, plan_, began, is_ready);
      if (!is_ready) {
        if (!run_.cluster.sending) return;
        if (run_.cluster.healed) {
          reached<"regression: a table client cannot start after the heal">();
          ++failed_starts;
        }
        rest(plan_.request_timeout / 4);
        continue;
      }
      tables_.markers_written(node_.node, began);
      may_be_open = false;
      while (is_writing() && !may_be_open) {
        may_be_open = !write_transaction(producer);
        if (!producer.uses_version_2()) break;
      }
    }
  }

  void restore_repeatedly() {
    Random random = world_.fork_random("table-restores");
    TableRestorer restorer{run_, world_, client_options(run_.cluster, node_), plan_};
    while (run_.cluster.sending) {
      rest(Duration{table_.restore_interval.draw(random)});
      if (run_.cluster.sending) restorer.restore(partitions_[random.below(partitions_.size())], false, deadline());
    }
    restorer.close();
  }

  const TableClients& run_;
  ClientNode& node_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  const TablePlan& table_;
  TableChecks& tables_;
  Random random_;
  ClientId id_;
  std::optional<PartitionId> state_partition_;
  std::vector<PartitionId> partitions_;
  std::vector<std::pair<Instant, std::int64_t>> last_acknowledged_;  // by partition index: when it was sent, and its offset
  std::deque<OperationTimer> write_timers_;                          // likewise
  OperationTimer transaction_timer_{run_.impact.operation(plan_, Operation::transaction), plan_.topic};
};

}  // namespace

std::vector<PartitionId> table_partitions(const TableClients& run, const WorkloadPlan& workload) {
  std::vector<PartitionId> partitions;
  const auto topic = std::ranges::find(run.cluster.plan.topics, workload.topic, &TopicPlan::name);
  partitions.reserve(static_cast<std::size_t>(topic->partitions));
  for (std::int32_t index = 0; index < topic->partitions; ++index) {
    partitions.push_back(run.model.history.partition_id(workload.topic, index));
  }
  return partitions;
}

void run_table_client(const TableClients& run, ClientNode& client, runtime::World& world) {
  TableClient{run, client, world}.run();
}

}  // namespace squall::scenarios
