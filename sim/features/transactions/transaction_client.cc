// The client of a `transactions` workload: a transactional producer, or one instance of a consume-transform-produce pipeline.
// Until the heal it aborts, abandons its transaction, or continues as a zombie, as often as the scenario says.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/reached.h"
#include "core/client/group_consumer.h"
#include "core/runtime/task.h"
#include "sim/engine/client_settings.h"
#include "sim/engine/client_versions.h"
#include "sim/features/transactions/transaction_clients.h"
#include "sim/features/transactions/transaction_instance.h"

namespace squall::scenarios {
namespace {

constexpr Duration transaction_client_tick = std::chrono::milliseconds{250};

// What one transaction writes.
struct TransactionContent {
  std::vector<std::optional<PipelineOffset>> inputs;  // one for each output record
  client::GroupMetadata group;                        // as it was when the input was polled
  std::vector<client::GroupOffset> offsets;
  std::vector<client::GroupOffset> first_offsets;  // where to continue after an abort
};

enum class Misbehaviour : std::uint8_t { none, abort, abandon, successor, stall };
// The steps of a transaction. A misbehaviour happens before one of them.
enum class TransactionStep : std::uint8_t { first_records, other_records, offsets, end };
enum class TxnOutcome : std::uint8_t { done, must_abort, must_restart };

class TransactionClient final : public client::RebalanceListener {
 public:
  TransactionClient(const TransactionClients& run, ClientNode& node, runtime::World& world)
      : run_{&run},
        node_{&node},
        world_{&world},
        plan_{&run.cluster.plan.workloads[node.workload]},
        own_{&plan_->transactions},
        random_{world.fork_random("workload")},
        timer_{run.impact.operation(*plan_, Operation::transaction), plan_->topic} {}
  TransactionClient(const TransactionClient&) = delete;
  TransactionClient& operator=(const TransactionClient&) = delete;
  TransactionClient(TransactionClient&&) = delete;
  TransactionClient& operator=(TransactionClient&&) = delete;
  virtual ~TransactionClient() = default;

  void run() {
    while (continues() && run_->cluster.now() < run_->cluster.begun + plan_->start) pause(transaction_client_tick);
    runtime::Task<void> reader;
    if (std::cmp_less(node_->number, own_->readers)) {
      reader = runtime::start_task(*world_, "committed reader", [this] { read_committed_forever(*run_, *node_, *world_); });
    }
    runtime::Task<void> work = runtime::start_task(*world_, "transactions", [this] {
      while (continues()) run_instance();
    });
    while (continues()) pause(transaction_client_tick);
    if (own_->readers > 0) run_->impact.committed_reads(*plan_).close(run_->cluster.now());
    // The last transaction may finish. A consumer that waits for stable offsets would never return.
    (void)work.wait_until(world_->now() + std::min<Duration>(plan_->delivery_timeout, std::chrono::seconds{30}));
  }

  void on_assigned(std::int32_t /*generation*/, std::span<const client::TopicPartition> /*partitions*/) override {}
  void on_revoked(std::span<const client::TopicPartition> /*partitions*/) override {}
  void on_lost(std::span<const client::TopicPartition> /*partitions*/) override {}
  void on_given(std::int32_t generation, std::span<const client::TopicPartition> /*partitions*/) override {
    generation_ = generation;
    given_at_ = run_->cluster.now();
    node_->served(given_at_);
  }
  void on_committed_found(const client::GroupOffset& found, Instant /*asked*/) override {
    run_->checks.offset_found(
        {.group = own_->group.name, .partition = run_->id_of(found.partition), .offset = found.offset.value()}, generation_,
        given_at_, run_->cluster.now());
    note_committed(found);
    if (found.offset != no_offset) return;
    // The pipeline has processed the preloaded records before the run.
    const Offset first = run_->preloaded_end(found.partition);
    if (first > Offset{0}) (void)consumer_->seek(found.partition, first);
  }

 private:
  [[nodiscard]] bool continues() const {
    if (plan_->stop && run_->cluster.now() >= run_->cluster.begun + *plan_->stop) return false;
    return own_->is_pipeline() ? !run_->cluster.stopping
                               : run_->cluster.sending && !(run_->cluster.load_shed_at && node_->goes_on);
  }
  [[nodiscard]] CommitGapMeter& commit_gap() const { return run_->impact.commit_gap(own_->group.name); }
  void note_committed(const client::GroupOffset& one) const {
    run_->impact.pipeline_reached(plan_->index, run_->id_of(one.partition), one.offset.value());
  }
  void pause(Duration time) { world_->sleep_until(world_->now() + time); }
  void pause_until_heal(Duration time) {
    const Instant until = world_->now() + time;
    timer_.pause(time, [&] {
      while (!run_->cluster.healed && continues() && world_->now() < until)
        pause(std::min(transaction_client_tick, until - world_->now()));
    });
  }
  [[nodiscard]] bool happens(std::int64_t probability) {
    return !run_->cluster.healed && random_.chance(static_cast<std::uint64_t>(probability), probability_certain);
  }
  [[nodiscard]] std::unique_ptr<TransactionInstance> new_instance() {
    const std::string suffix = renames_ == 0 ? "" : fmt::format("-{}.{}", node_->incarnations, renames_);
    return std::make_unique<TransactionInstance>(*run_, *node_, *world_, node_->name + suffix, timeout_factor_, failed_starts_);
  }

  // Runs one producer, and its consumer, until it must be replaced.
  void run_instance() {
    const bool is_initialised = successor_ != nullptr;
    instance_ = is_initialised ? std::exchange(successor_, nullptr) : new_instance();
    const Instant began = run_->cluster.now();
    const bool is_ready = is_initialised ? end_first_transaction() : instance_->init();
    measure_init(timer_, run_->cluster, *plan_, began, is_ready);
    if (!is_ready && run_->cluster.healed) ++failed_starts_;
    if (is_ready) {
      if (own_->is_pipeline()) start_consumer();
      while (continues() && run_transaction()) {
      }
    }
    if (consumer_ && (!continues() || random_.chance(1, 2) || run_->cluster.healed))
      consumer_->close(world_->now() + plan_->request_timeout);
    consumer_.reset();
    instance_.reset();
    pause(transaction_client_tick);
  }

  void start_consumer() {
    const GroupPlan& group = own_->group;
    client::GroupConsumerOptions options;
    options.consumer = consumer_settings(*plan_);
    if (plan_->client.profile == ClientProfile::squall) {  // these keys are then only for `readers`
      options.consumer.partition_bytes_max = client::ConsumerOptions{}.partition_bytes_max;
      options.consumer.rack.clear();
    }
    options.coordinator_wait = transaction_client_tick;
    options.consumer.reset = client::OffsetReset::earliest;
    options.consumer.isolation = client::IsolationLevel::read_committed;
    options.consumer.request_timeout = std::max<Duration>(plan_->request_timeout, 2 * options.consumer.fetch_wait_max);
    options.consumer.poll_records_max = std::min(poll_records_, static_cast<std::size_t>(group.poll_records));
    options.consumer.on_error = [this](const client::Error& error) {
      run_->impact.error("consumer", error);
      if (error.code == protocol::ErrorCode::offset_out_of_range &&
          run_->model.quiet.had_injected_error(node_->node, error.code))
        was_misled_ = true;
    };
    was_misled_ = false;
    options.group = group.name;
    options.protocol = group.protocol == "consumer" ? client::GroupProtocol::consumer : client::GroupProtocol::classic;
    if (group.protocol == "cooperative") options.assignors = {client::Assignor::cooperative_sticky};
    options.session_timeout = group.session_timeout;
    options.heartbeat_interval = group.heartbeat_interval;
    options.max_poll_interval = group.max_poll_interval;
    options.auto_commit = false;
    consumer_.emplace(*world_, client_options(run_->cluster, *node_), std::move(options), this);
    consumer_->subscribe({own_->input});
  }

  // Returns nothing if the consumer must be replaced.
  [[nodiscard]] std::optional<TransactionContent> poll_input(client::GroupConsumer& consumer) {
    const auto polled = consumer.poll(world_->now() + transaction_client_tick);
    const client::TopicInfo* const input = consumer.consumer().cluster().find_topic(own_->input);
    node_->lacks_partitions = input != nullptr && input->partitions.size() < run_->cluster.added_partitions.count(own_->input);
    // Without a generation, the coordinator would accept the offsets of a member that has lost its partitions.
    if (!polled || (!polled->empty() && consumer.membership().generation <= 0)) return std::nullopt;
    if (was_misled_) return std::nullopt;
    if (!polled->empty()) commit_gap().waiting(run_->cluster.now(), run_->cluster.now());
    ReadPositions unknown;
    report_committed(*run_, *polled, unknown, false);
    TransactionContent content;
    content.group = {.group = own_->group.name, .membership = consumer.membership()};
    for (const client::ConsumedRecord& record : *polled) {
      const Offset offset = record.record.offset;
      if (content.offsets.empty() || content.offsets.back().partition != *record.partition) {
        content.first_offsets.push_back({.partition = *record.partition, .offset = offset});
        content.offsets.emplace_back();
      }
      content.offsets.back() = {.partition = *record.partition, .offset = offset + 1, .leader_epoch = record.leader_epoch};
      if (!is_workload_record(record)) continue;
      content.inputs.emplace_back(
          PipelineOffset{.group = own_->group.name, .partition = run_->id_of(*record.partition), .offset = offset.value()});
    }
    return content;
  }

  [[nodiscard]] std::optional<TransactionContent> next_content() {
    // A pipeline catches up at full speed after the heal.
    while (continues() && world_->now() < next_due_ && !(consumer_ && run_->cluster.healed)) {
      pause(std::min(transaction_client_tick, next_due_ - world_->now()));
    }
    const Duration interval{plan_->interval_ns};
    next_due_ = world_->now() + random_.between(interval / 2, interval + interval / 2);
    if (consumer_) return poll_input(*consumer_);
    TransactionContent content;
    if (continues()) content.inputs.resize(static_cast<std::size_t>(std::max<std::int64_t>(1, own_->size.draw(random_))));
    return content;
  }

  [[nodiscard]] Misbehaviour sample_misbehaviour() {
    if (happens(own_->abandon)) return Misbehaviour::abandon;
    if (happens(own_->zombie)) return random_.chance(1, consumer_ ? 3 : 2) ? Misbehaviour::successor : Misbehaviour::stall;
    return happens(own_->abort) ? Misbehaviour::abort : Misbehaviour::none;
  }

  [[nodiscard]] TxnOutcome misbehave(Misbehaviour how) {
    if (how == Misbehaviour::none) return TxnOutcome::done;
    misbehaved_ = true;
    if (random_.chance(1, 2) && !instance_->flush()) return TxnOutcome::must_abort;
    if (how == Misbehaviour::abort) return TxnOutcome::must_abort;
    if (how == Misbehaviour::abandon) {
      reached<"workload: a transaction is abandoned">();
      if (random_.chance(1, 2)) ++renames_;  // only its timeout ends the transaction
      return TxnOutcome::must_restart;
    }
    if (how == Misbehaviour::stall) {
      reached<"workload: a transactional client stalls">();
      const Duration limit = consumer_ ? own_->group.max_poll_interval : own_->timeout;
      pause_until_heal(random_.between(limit, 2 * limit));
      return TxnOutcome::done;
    }
    reached<"workload: a transactional producer continues as a zombie">();
    successor_ = new_instance();
    if (!successor_->init()) {
      successor_.reset();
      return TxnOutcome::done;
    }
    // The zombie's requests must not affect the successor's open transaction.
    successor_is_open_ = random_.chance(2, 3);
    if (successor_is_open_) {
      successor_->begin();
      (void)(successor_->send(std::vector<std::optional<PipelineOffset>>(2), random_) && successor_->flush());
    }
    return TxnOutcome::done;
  }

  // Ends the transaction that the instance opened as a successor. It has no input, so a pipeline aborts it.
  [[nodiscard]] bool end_first_transaction() {
    if (!std::exchange(successor_is_open_, false)) return true;
    const bool commits = !own_->is_pipeline() && random_.chance(1, 2);
    return (commits && instance_->commit()) || instance_->abort();
  }

  // Gives a delayed copy of a slow request the time to arrive at this point.
  void hold_after_slow_request() {
    if (!std::exchange(was_slow_, false) || !happens(own_->hold)) return;
    reached<"workload: a transactional client waits for a delayed request">();
    pause_until_heal(random_.between(own_->timeout / 5, own_->timeout * 4 / 5));
  }

  template <class Call>
  [[nodiscard]] bool timed(const Call& call) {
    const Instant began = world_->now();
    const bool succeeded = call();
    if (world_->now() - began >= plan_->request_timeout / 2) was_slow_ = true;
    return succeeded;
  }

  [[nodiscard]] bool take_step(TransactionStep step, const TransactionContent& content) {
    const std::span inputs{content.inputs};
    const std::size_t half = (inputs.size() + 1) / 2;
    if (step == TransactionStep::first_records) {
      return timed([&] { return instance_->send(inputs.first(half), random_) && (own_->hold == 0 || instance_->flush()); });
    }
    if (step == TransactionStep::offsets) return timed([&] { return instance_->send_offsets(content.group, content.offsets); });
    if (step == TransactionStep::end) return timed([&] { return instance_->commit(); });
    hold_after_slow_request();
    pause_until_heal(own_->work.draw_duration(random_));
    return instance_->send(inputs.subspan(half), random_);
  }

  [[nodiscard]] TxnOutcome write(const TransactionContent& content) {
    using enum TransactionStep;
    constexpr std::array steps{first_records, other_records, offsets, end};
    const Misbehaviour how = sample_misbehaviour();
    // Before the first record, the transaction cannot time out, so only the group can fence a stalled pipeline.
    const bool stalls_early = how == Misbehaviour::stall && consumer_ && random_.chance(1, 2);
    const TransactionStep when = stalls_early ? first_records : steps.at(random_.below(steps.size()));
    instance_->begin();
    for (const TransactionStep step : steps) {
      const TxnOutcome result = step == when ? misbehave(how) : TxnOutcome::done;
      if (result != TxnOutcome::done) return result;
      if (!take_step(step, content)) return TxnOutcome::must_abort;
    }
    return TxnOutcome::done;
  }

  // A transaction that the client spoils by choice is no failure of the cluster.
  [[nodiscard]] TxnOutcome write_and_measure(const TransactionContent& content) {
    misbehaved_ = false;
    const Instant began = timer_.start();
    const TxnOutcome result = write(content);
    if (result == TxnOutcome::done) {
      timer_.succeeded(began);
      for (const client::GroupOffset& one : content.offsets) note_committed(one);
      if (own_->is_pipeline()) commit_gap().committed(run_->cluster.now());
    } else {
      misbehaved_ ? timer_.ended() : timer_.failed();
    }
    return result;
  }

  // A transaction that is too large for its timeouts fails again and again, also on a healthy cluster. An operator would
  // restart the application with longer timeouts and smaller polls.
  void relax_settings(std::size_t records) {
    constexpr int timeout_factor_max = 8;
    constexpr std::size_t poll_records_min = 8;
    timeout_factor_ = std::min(2 * timeout_factor_, timeout_factor_max);
    poll_records_ = std::max(records / 4, poll_records_min);
  }

  // Returns whether the instance can continue.
  [[nodiscard]] bool run_transaction() {
    const std::optional<TransactionContent> content = next_content();
    if (!content) return false;
    if (content->inputs.empty() && content->offsets.empty()) return true;
    const bool after_heal = run_->cluster.healed;
    const Instant began = world_->now();
    run_->model.quiet.operation_issued(plan_->index, run_->cluster.now());
    const TxnOutcome result = write_and_measure(*content);
    if (result == TxnOutcome::done) node_->served(run_->cluster.now());
    if (result == TxnOutcome::done && after_heal) node_->goes_on = true;
    if (result == TxnOutcome::must_restart) return false;
    if (result == TxnOutcome::must_abort) {
      const bool was_too_slow = after_heal && world_->now() - began >= std::min(own_->timeout, plan_->delivery_timeout);
      if (was_too_slow) relax_settings(content->inputs.size());
      const bool has_failed_request = was_slow_;
      timer_.start();
      const bool has_aborted = timed([&] { return instance_->abort(); });
      timer_.ended();
      if (!has_aborted || was_too_slow) return false;
      if (has_failed_request) hold_after_slow_request();
      for (const client::GroupOffset& first : content->first_offsets) {
        if (consumer_ && !consumer_->seek(first.partition, first.offset)) return false;
      }
      if (after_heal) pause(transaction_client_tick);
    }
    return successor_ == nullptr;
  }

  const TransactionClients* run_;
  ClientNode* node_;
  runtime::World* world_;
  const WorkloadPlan* plan_;
  const TransactionPlan* own_;
  Random random_;
  OperationTimer timer_;
  bool misbehaved_ = false;  // in this transaction
  Instant next_due_{};
  int timeout_factor_ = 1;
  std::size_t poll_records_ = SIZE_MAX;
  bool was_slow_ = false;
  bool successor_is_open_ = false;
  std::uint32_t renames_ = 0;
  std::size_t failed_starts_ = 0;  // since the heal
  std::int32_t generation_ = -1;
  Instant given_at_{};
  bool was_misled_ = false;  // an injected OFFSET_OUT_OF_RANGE has reset the consumer to input that is already processed
  std::unique_ptr<TransactionInstance> instance_;
  std::unique_ptr<TransactionInstance> successor_;
  std::optional<client::GroupConsumer> consumer_;
};

}  // namespace

void run_transactions(const TransactionClients& run, ClientNode& client, runtime::World& world) {
  TransactionClient transactions{run, client, world};
  transactions.run();
}

}  // namespace squall::scenarios
