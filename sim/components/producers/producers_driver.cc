#include "sim/components/producers/producers_driver.h"

#include <algorithm>
#include <utility>

#include "core/log/files.h"
#include "core/log/log_manager.h"
#include "core/log/partition/append_group.h"
#include "core/log/partition/log_state.h"
#include "core/log/producers/producer_reset.h"
#include "sim/components/node/simulated_node.h"
#include "sim/components/producers/producers_model.h"

namespace squall::components::producers_search {
namespace {

using log::AppendOrigin;
using protocol::ErrorCode;
using AppendResult = std::expected<log::AppendInfo, log::AppendError>;

constexpr LeaderEpoch leader_epoch{1};
constexpr std::int64_t minute_ms = 60'000;

std::string_view error_name(log::LogError error) {
  switch (error) {
    case log::LogError::out_of_order_sequence: return to_string(ErrorCode::out_of_order_sequence_number);
    case log::LogError::invalid_producer_epoch: return to_string(ErrorCode::invalid_producer_epoch);
    case log::LogError::coordinator_fenced: return to_string(ErrorCode::transaction_coordinator_fenced);
    case log::LogError::invalid_transaction_state: return to_string(ErrorCode::invalid_txn_state);
    default: return to_string(error);
  }
}

ByteBuffer encode_batch(const Batch& batch, std::int64_t offset) {
  const bool is_reset = batch.kind == BatchKind::producer_reset;
  protocol::RecordBatchBuilder builder;
  builder.start({.transactional = batch.kind == BatchKind::transactional || batch.is_marker(),
                 .control = is_reset || batch.is_marker(),
                 .base_offset = Offset{offset},
                 .partition_leader_epoch = leader_epoch,
                 .producer_id = ProducerId{batch.producer},
                 .producer_epoch = ProducerEpoch{static_cast<std::int16_t>(batch.epoch)},
                 .base_sequence = batch.sequence});
  if (is_reset) {
    builder.append_control(batch.timestamp_ms, protocol::ControlType{log::producer_reset_control_type}, {});
  } else if (batch.is_marker()) {
    builder.append_end_transaction_marker(batch.timestamp_ms, batch.kind == BatchKind::commit, batch.coordinator_epoch);
  } else {
    for (std::int32_t left = batch.records - 1; left >= 0; --left) builder.append(batch.timestamp_ms - left, {}, {});
  }
  const MutableBytes bytes = builder.finish();
  return {bytes.begin(), bytes.end()};
}

std::int32_t step_of(std::string_view relative) { return relative == "next" ? 1 : relative == "previous" ? -1 : 0; }

class Driver {
 public:
  explicit Driver(ComponentRun& run)
      : run_{run},
        machine_{run},
        verifies_{run.settings().word("protocol") != "unverified"},
        new_protocol_{run.settings().word("protocol") == "new"},
        model_{verifies_, new_protocol_},
        sent_(static_cast<std::size_t>(run.settings().number("producers"))) {
    const std::string_view segments = run.settings().word("segments");
    if (segments != "large") config_.segment_bytes = segments == "small" ? 600 : 2000;
    config_.index_interval_bytes = 200;
    config_.retention_ms = -1;
    config_.file_delete_delay_ms = 10;
  }

  void run() {
    machine_.run([this](runtime::World& world) { run_process(world); });
  }

 private:
  struct Request {
    Batch batch;
    std::int64_t model_guard = 0;
    log::TransactionRules rules{};
  };
  struct Prediction {
    ErrorCode error = ErrorCode::none;
    bool duplicate = false;
    std::int64_t offset = -1;
  };

  [[nodiscard]] std::int64_t now_ms() const { return to_ms(world_->wall_now()); }
  [[nodiscard]] std::int64_t log_start() const { return log_->log_start_offset().value(); }

  template <class Result>
  bool succeeded(const Result& result) {
    return run_.expect(result.has_value(), "call_failed", "the log reports {}", result ? "" : to_string(result.error()));
  }

  void run_process(runtime::World& world) {
    world_ = &world;
    const std::int64_t started_ms = now_ms();
    log::LogManagerOptions options;
    options.log_dirs = {"/data"};
    options.cluster_id = "cluster";
    options.node_id = NodeId{1};
    options.config_of = [this](std::string_view) { return config_; };
    log::LogManager manager{world, std::move(options)};
    const auto opened = manager.open();
    if (!run_.expect(opened.has_value(), "start_failed", "{}", opened ? "" : opened.error().reason)) return;
    const auto created = manager.create_log({"topic", PartitionIndex{0}}, Uuid{7, 7});
    if (!succeeded(created)) return;
    manager_ = &manager;
    log_ = created->get();
    recover(started_ms);
    while (const Operation* operation = run_.next()) {
      interrupted_from_ = model_.end();
      if (!apply_write(*operation) && !apply_removal(*operation)) apply_other(*operation);
      compare_state("producer_state");
    }
    machine_.disarm();
  }

  // ---- appends: the model goes first, so that it knows the batches of a write that a stop interrupts ----

  bool apply_write(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "produce") {
      send(new_batches(operation, operation.flag("delayed")), operation.flag("delayed"));
    } else if (name == "retry") {
      retry(operation);
    } else if (name == "deliver") {
      if (operation.word("order") == "reversed") std::ranges::reverse(delayed_);
      if (operation.word("order") == "without_first" && !delayed_.empty()) delayed_.erase(delayed_.begin());
      if (delayed_.empty()) run_.result("skipped");
      append_pipelined(std::exchange(delayed_, {}));
    } else if (name == "replicate") {
      replicate(new_batches(operation, false));
    } else if (name == "commit_offsets") {
      Batch batch = next_batch(operation, false);
      batch.kind = BatchKind::transactional;
      batch.epoch = std::clamp(batch.epoch + step_of(operation.word("epoch")), 0, marker_only_epoch);
      batch.sequence = 0;
      if (const auto request = verify(batch)) append_one(*request, AppendOrigin::coordinator);
    } else if (name == "marker") {
      write_marker(operation);
    } else if (name == "reset_producers") {
      replicate({{.kind = BatchKind::producer_reset, .epoch = marker_only_epoch, .timestamp_ms = now_ms()}});
    } else {
      return false;
    }
    return true;
  }

  // The producer's next valid batch. A producer that the partition does not know continues after the last batch that it sent.
  [[nodiscard]] Batch next_batch(const Operation& operation, bool after_delayed) const {
    const std::size_t index = operation.index("producer", sent_.size());
    Batch batch{.producer = static_cast<std::int64_t>(index), .timestamp_ms = now_ms()};
    const Producer* known = model_.find(batch.producer);
    const Batch* previous = known != nullptr || sent_[index].empty() || model_.end() == 0 ? nullptr : &sent_[index].back();
    for (const Request& request : delayed_)
      if (after_delayed && request.batch.producer == batch.producer) previous = &request.batch;
    if (previous != nullptr) {
      batch.epoch = previous->epoch;
      batch.sequence = sequence_plus(previous->sequence, previous->records);
    } else if (known != nullptr) {
      batch.epoch = known->epoch;
      batch.sequence = known->next_sequence();
    } else {
      batch.epoch = run_.settings().flag("near_last_epoch") ? marker_only_epoch - 8 : 0;
      batch.sequence = run_.settings().flag("near_wrap") && model_.end() > 0 ? sequence_plus(0, -6) : 0;
    }
    return batch;
  }

  std::vector<Batch> new_batches(const Operation& operation, bool after_delayed) {
    Batch batch = next_batch(operation, after_delayed);
    if ((batch.producer < run_.settings().number("transactional")) != operation.flag("flip_transactional"))
      batch.kind = BatchKind::transactional;
    batch.records = operation.int32("records");
    batch.epoch = std::clamp(batch.epoch + step_of(operation.word("epoch")), 0, marker_only_epoch);
    const std::string_view sequence = operation.word("sequence");
    if (sequence == "zero" || (sequence == "next" && operation.word("epoch") == "next")) batch.sequence = 0;
    if (sequence == "gap") batch.sequence = sequence_plus(batch.sequence, 1);
    if (sequence == "overlap") batch.sequence = sequence_plus(batch.sequence, -1);
    if (sequence == "before_wrap") batch.sequence = sequence_plus(0, -3);
    if (operation.word("timestamp") == "old") batch.timestamp_ms -= 60 * minute_ms;
    if (operation.word("timestamp") == "future") batch.timestamp_ms += 30 * minute_ms;
    std::vector<Batch> batches;
    for (std::int64_t left = operation.number("batches"); left > 0; --left) {
      batches.push_back(batch);
      sent_[static_cast<std::size_t>(batch.producer)].push_back(batch);
      batch.sequence = sequence_plus(batch.sequence, batch.records);
    }
    return batches;
  }

  void retry(const Operation& operation) {
    const std::vector<Batch>& sent = sent_[operation.index("producer", sent_.size())];
    if (sent.empty()) return run_.result("skipped");
    Batch batch = sent[sent.size() - std::min(sent.size(), static_cast<std::size_t>(operation.number("back")))];
    const std::string_view change = operation.word("change");
    if (change == "longer") ++batch.records;
    if (change == "next_epoch") batch.epoch = std::min(batch.epoch + 1, marker_only_epoch);
    if (change == "later_start" && batch.records > 1) {
      batch.sequence = sequence_plus(batch.sequence, 1);
      --batch.records;
    }
    send({batch}, operation.flag("delayed"));
  }

  void write_marker(const Operation& operation) {
    Batch marker = next_batch(operation, false);
    marker.kind = operation.flag("abort") ? BatchKind::abort : BatchKind::commit;
    marker.sequence = -1;
    const std::string_view epoch = operation.word("epoch");
    marker.epoch =
        std::clamp(marker.epoch + (epoch == "by_version" && new_protocol_ ? 1 : step_of(epoch)), 0, marker_only_epoch);
    const Producer* known = model_.find(marker.producer);
    marker.coordinator_epoch =
        std::max(0, (known != nullptr ? known->coordinator_epoch : 0) + step_of(operation.word("coordinator_epoch")));
    if (operation.flag("replicated")) return replicate({marker});
    append_one({marker, 0, {.marker_bumps_epoch = new_protocol_}}, AppendOrigin::coordinator);
  }

  // Nothing if the producer is fenced. The coordinator confirms every other transaction.
  std::optional<Request> verify(const Batch& batch) {
    if (!verifies_ || batch.kind != BatchKind::transactional) return Request{batch};
    const auto guard = log_->begin_verification({.producer_id = ProducerId{batch.producer},
                                                 .producer_epoch = ProducerEpoch{static_cast<std::int16_t>(batch.epoch)},
                                                 .first_sequence = batch.sequence,
                                                 .last_sequence = sequence_plus(batch.sequence, batch.records - 1),
                                                 .transactional = true},
                                                new_protocol_);
    run_.expect_equal(!guard, model_.is_fenced(batch), "verification_fenced", "the producer is fenced");
    if (!guard) {
      run_.result("{} in the verification of {}", error_name(guard.error()), text(batch));
      return std::nullopt;
    }
    const std::int64_t model_guard = model_.begin_verification(batch, now_ms());
    run_.expect_equal(*guard != log::VerificationGuard::none, model_guard != 0, "verification_needed",
                      "the coordinator must be asked");
    return Request{batch, model_guard, {.guard = *guard}};
  }

  void send(const std::vector<Batch>& batches, bool is_delayed) {
    std::vector<Request> requests;
    for (const Batch& batch : batches) {
      const auto request = verify(batch);
      if (!request) continue;
      (is_delayed ? delayed_ : requests).push_back(*request);
      if (is_delayed) run_.result("delayed {}", text(batch));
    }
    if (requests.size() == 1) return append_one(requests.front(), AppendOrigin::client);
    append_pipelined(requests);
  }

  Prediction predict(const Request& request, bool from_client) {
    const Batch& batch = request.batch;
    if (const CachedBatch* first = from_client ? model_.duplicate_of(batch) : nullptr)
      return {.duplicate = true, .offset = first->offset};
    const Prediction prediction{
        .error = batch.is_marker() ? model_.check_marker(batch) : model_.check_data(batch, request.model_guard, from_client),
        .offset = model_.end()};
    if (prediction.error == ErrorCode::none) model_.append(batch, now_ms());
    return prediction;
  }

  void compare_append(const Batch& batch, const AppendResult& result, const Prediction& prediction) {
    const std::string_view error = result ? to_string(ErrorCode::none) : error_name(result.error().code);
    run_.expect_equal(error, to_string(prediction.error), "append_error", "the error");
    if (!result) return run_.result("{} for {}", error, text(batch));
    const bool wraps = batch.sequence > sequence_plus(batch.sequence, batch.records);
    run_.result("{} {} at offset {}",
                result->duplicate ? "duplicate"
                : wraps           ? "wrapped"
                                  : "appended",
                text(batch), result->first_offset);
    run_.expect_equal(result->duplicate, prediction.duplicate, "duplicate", "the batch is a duplicate");
    run_.expect_equal(result->first_offset.value(), prediction.offset, "append_offset", "the first offset");
    run_.expect_equal(result->end_offset().value(), prediction.offset + batch.records, "append_offset", "the end offset");
  }

  void append_one(const Request& request, AppendOrigin origin) {
    const Prediction prediction = predict(request, origin == AppendOrigin::client);
    ByteBuffer bytes = encode_batch(request.batch, 0);
    compare_append(request.batch, log_->append(bytes, leader_epoch, origin, request.rules), prediction);
  }

  // A group ends where a guard is used in another epoch. Both batches are verified, so a shared write may accept them, although
  // the first one alone would use up the guard.
  void append_pipelined(std::span<const Request> requests) {
    std::size_t first = 0;
    for (std::size_t at = 1; at < requests.size(); ++at) {
      const Request& previous = requests[at - 1];
      if (previous.model_guard == 0 || previous.model_guard != requests[at].model_guard ||
          previous.batch.epoch == requests[at].batch.epoch)
        continue;
      append_together(requests.subspan(first, at - first));
      first = at;
    }
    append_together(requests.subspan(first));
  }

  void append_together(std::span<const Request> requests) {
    std::vector<Prediction> predictions;
    std::vector<ByteBuffer> buffers;
    buffers.reserve(requests.size());
    log::AppendGroup group;
    for (const Request& request : requests) {
      predictions.push_back(predict(request, true));
      group.items.push_back({buffers.emplace_back(encode_batch(request.batch, 0)), request.rules});
    }
    log::append_group(*log_, group, leader_epoch);
    for (std::size_t at = 0; at < requests.size(); ++at)
      compare_append(requests[at].batch, group.items[at].result, predictions[at]);
  }

  // The leader may have expired a producer without an open transaction, and then accepts any epoch and sequence.
  void replicate(const std::vector<Batch>& batches) {
    const Batch& first = batches.front();
    const Producer* known = model_.find(first.producer);
    if (known != nullptr && known->transaction_start >= 0 && (first.kind == BatchKind::idempotent || model_.is_fenced(first)))
      return run_.result("skipped");
    ByteBuffer bytes;
    for (const Batch& batch : batches) {
      const ByteBuffer one = encode_batch(batch, model_.end());
      bytes.insert(bytes.end(), one.begin(), one.end());
      run_.result("replicated {} at offset {}", text(batch), model_.end());
      model_.append(batch, now_ms());
    }
    const AppendResult result = log_->append(bytes, leader_epoch, AppendOrigin::replication);
    run_.expect(result.has_value(), "follower_rejects", "the follower reports {}", result ? "" : result.error().message);
  }

  // ---- other operations ----

  bool apply_removal(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "truncate") {
      truncate(std::max(log_start(), model_.end() - operation.number("back")));
    } else if (name == "empty_log") {
      const std::int64_t offset =
          std::max<std::int64_t>(0, model_.end() + operation.number("ahead") - operation.number("back"));
      emptying_at_ = offset;
      succeeded(log_->truncate_fully_and_start_at(Offset{offset}));
      emptying_at_ = -1;
      model_.start_empty_at(offset);
      run_.result("emptied at offset {}", offset);
    } else if (name == "delete_records") {
      succeeded(
          log_->delete_records_before(std::max(log_->log_start_offset(), log_->high_watermark() - operation.number("back"))));
      run_.result("deleted below offset {}", log_start());
    } else if (name == "retention") {
      config_.retention_bytes = operation.number("bytes");
      manager_->config_changed("topic");
      const auto deleted = log_->delete_old_segments();
      if (succeeded(deleted)) run_.result("{} offset {}", *deleted > 0 ? "deleted below" : "kept from", log_start());
    } else if (name == "expire") {
      machine_.node().jump_clock(std::chrono::minutes{operation.number("minutes")});
      expire();
    } else {
      return false;
    }
    return true;
  }

  void apply_other(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "high_watermark") {
      const Offset raised = log_->update_high_watermark(Offset{model_.boundary(model_.end() - operation.number("back"))});
      run_.result("{} at {}, last stable offset {}", log_->last_stable_offset() < raised ? "unstable" : "stable", raised,
                  log_->last_stable_offset());
    } else if (name == "read_committed") {
      const std::int64_t from = std::max(log_start(), model_.end() - operation.number("back"));
      const std::int64_t to = std::min(model_.end(), from + operation.number("offsets"));
      run_.result("listed {} aborted transactions in [{}, {})", compare_aborted(from, to), from, to);
    } else if (name == "roll") {
      if (succeeded(log_->roll())) run_.result("rolled at offset {}", model_.end());
    } else if (name == "flush") {
      if (succeeded(log_->flush())) run_.result("flushed");
      if (operation.flag("checkpoint")) manager_->checkpoint();
    } else if (name == "slow_disk") {
      machine_.node().inject(sim::TimedFaultKind::disk_delay,
                             {.duration = std::chrono::seconds{1},
                              .per_million = static_cast<std::uint32_t>(operation.number("percent") * 10'000),
                              .delay_max = std::chrono::milliseconds{50}});
      run_.result("slowed");
    } else if (name == "idle") {
      world_->sleep_until(world_->now() + std::chrono::seconds{1});
      run_.result("waited");
    } else if (name == "restart") {
      if (const std::int64_t calls = operation.number("crash_after_disk_calls"); calls > 0)
        machine_.stop_after_disk_calls(calls, NodeStop::crash);
      manager_->shutdown();
      if (operation.flag("corrupt_snapshot")) corrupt_snapshot();
      machine_.stop(NodeStop::crash);
    } else if (name == "stop") {
      interrupted_from_.reset();
      machine_.stop(static_cast<NodeStop>(operation.number("by")));
    } else {
      machine_.stop_after_disk_calls(operation.number("disk_calls"), static_cast<NodeStop>(operation.number("by")));
      run_.result("armed");
    }
  }

  void truncate(std::int64_t offset) {
    const std::int64_t end = model_.boundary(offset);
    if (end == model_.end() || end < log_start()) return run_.result("skipped");
    const std::int64_t started_ms = now_ms();
    if (!succeeded(log_->truncate_to(Offset{offset}))) return;
    run_.result("truncated to offset {}", end);
    model_.reload(end, observed(), started_ms);
    compare_state("state_after_truncation");
    compare_aborted(log_start(), end);
  }

  void expire() {
    const std::int64_t expiration_ms = run_.settings().number("expiration_minutes") * minute_ms;
    log_->state().producers.remove_expired(now_ms(), expiration_ms);
    std::vector<std::int64_t> expired;
    for (const auto& [id, producer] : model_.producers()) {
      const Expiry expiry = model_.expiry(id, now_ms(), expiration_ms);
      if (log_->producers().find(ProducerId{id}) != nullptr) {
        run_.expect(expiry != Expiry::required, "expiry_missed", "idle producer {} was kept", id);
        continue;
      }
      run_.result("expired producer {}", id);
      run_.expect(expiry != Expiry::forbidden, "expired_early", "producer {} is not idle", id);
      expired.push_back(id);
    }
    model_.expire(expired, now_ms());
    run_.result("kept {} producers", model_.producers().size());
  }

  // Changes the snapshot of a clean shutdown, unless the records that could replace it are deleted.
  void corrupt_snapshot() {
    if (log_start() == model_.end()) return;
    const std::string path = log_->path() + "/" + log::segment_file_name(Offset{model_.end()}, log::snapshot_suffix);
    auto bytes = log::read_file(*world_, path);
    if (!bytes || !*bytes || (*bytes)->empty()) return;
    (*bytes)->back() ^= 1;
    if (log::write_file_atomically(*world_, path, **bytes)) run_.result("corrupted the snapshot");
  }

  // ---- comparisons ----

  // The `log` component checks which records survive. Here the producer state must match those that did.
  void recover(std::int64_t started_ms) {
    delayed_.clear();
    const std::int64_t end = log_->log_end_offset().value();
    run_.result("recovered offsets [{}, {})", log_start(), end);
    if (!run_.expect(!log_->is_offline(), "start_failed", "the log is offline: {}", log_->quarantined_why())) return;
    for (std::int64_t offset = interrupted_from_.value_or(end + 1); offset <= end; ++offset) model_.allow_snapshot_at(offset);
    // A log that ends below its start continues there without producer state (docs/internals/replication.md).
    const bool may_be_emptied = end == log_start() && (end == emptying_at_ || end > flushed_);
    if (may_be_emptied && observed().empty()) model_.start_empty_at(end);
    emptying_at_ = -1;
    if (!run_.expect(model_.boundary(end) == end, "log_end", "no batch ends at offset {}", end)) return;
    model_.reload(end, observed(), started_ms);
    compare_state("state_after_restart");
    compare_aborted(log_start(), end);
  }

  [[nodiscard]] Producers observed() const {
    Producers producers;
    for (const auto& [id, entry] : log_->producers().producers()) {
      Producer& producer = producers[id.value()] = {entry.producer_epoch.value(), entry.coordinator_epoch,
                                                    entry.last_timestamp_ms, entry.current_txn_first_offset.value()};
      producer.window.reserve(entry.batches().size());
      for (const log::KeptBatch& kept : entry.batches())
        producer.window.push_back(
            {kept.first_sequence(), kept.offset_delta + 1, kept.first_offset().value(), kept.timestamp_ms});
    }
    return producers;
  }

  void compare_state(std::string_view code) {
    flushed_ = log_->recovery_point().value();
    for (const auto& segment : log_->state().segments) model_.allow_snapshot_at(segment->base_offset().value());
    run_.expect_equal(log_->log_end_offset().value(), model_.end(), "log_end", "the log end offset");
    const Producers server = observed();
    const bool same = server == model_.producers();
    run_.expect(same, code, "the server has {}, and the model {}", same ? "" : text(server),
                same ? "" : text(model_.producers()));
    run_.expect_equal(log_->last_stable_offset().value(), model_.stable_offset(log_start(), log_->high_watermark().value()),
                      "last_stable_offset", "the last stable offset");
  }

  // A transaction that starts after the range may be listed. One that ended before it would hide committed records.
  std::size_t compare_aborted(std::int64_t from, std::int64_t to) {
    if (from >= to) return 0;
    const auto listed = log_->aborted_transactions(Offset{from}, Offset{to});
    if (!succeeded(listed)) return 0;
    std::set<std::pair<std::int64_t, std::int64_t>> rest;
    for (const log::AbortedTransaction& aborted : *listed)
      rest.emplace(aborted.producer_id.value(), aborted.first_offset.value());
    for (const EndedTransaction& ended : model_.ended()) {
      if (!ended.aborted || ended.marker < from) continue;
      const bool is_listed = rest.erase({ended.producer, ended.start}) > 0;
      run_.expect(is_listed || ended.start >= to, "aborted_missing",
                  "the aborted transaction of producer {} at offsets {}..{} is not listed", ended.producer, ended.start,
                  ended.marker);
    }
    for (const auto& [producer, start] : rest)
      run_.expect(false, "aborted_wrongly", "producer {} is listed as aborted from offset {}", producer, start);
    return listed->size();
  }

  ComponentRun& run_;
  SimulatedNode machine_;
  bool verifies_;
  bool new_protocol_;
  Model model_;
  log::LogConfig config_;
  std::vector<std::vector<Batch>> sent_;  // by producer
  std::vector<Request> delayed_;
  std::optional<std::int64_t> interrupted_from_;  // the current operation may take snapshots from this offset on
  std::int64_t emptying_at_ = -1;
  std::int64_t flushed_ = 0;
  // These belong to the running process.
  runtime::World* world_ = nullptr;
  log::LogManager* manager_ = nullptr;
  log::Log* log_ = nullptr;
};

}  // namespace

void run_sequence(ComponentRun& run) { Driver{run}.run(); }

}  // namespace squall::components::producers_search
