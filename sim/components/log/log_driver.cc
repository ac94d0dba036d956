// Starts the node, and compares its log with the model after each operation and each recovery.
#include "sim/components/log/log_driver.h"

#include <algorithm>

#include "core/log/cleaner/coordination.h"
#include "core/log/cleaner/history.h"
#include "core/log/partition/log_state.h"

namespace squall::components::log_search {
namespace {

std::int64_t limit_or(const Operation& settings, std::string_view name, std::int64_t otherwise) {
  return settings.flag(name) ? settings.number(name) : otherwise;
}

// As on a broker, the cleaner waits until it knows the replicas, and a peer has cleaned nothing until it reports.
void assign_peers(log::Log& log, const SearchState& state) {
  log::set_compaction_peers(log, std::vector(state.peer_cleaned_end == never ? 0 : 1, NodeId{2}), [] {});
}

log::LogConfig broker_defaults(const log::LogConfig& topic) {
  return {.index_interval_bytes = topic.index_interval_bytes, .file_delete_delay_ms = topic.file_delete_delay_ms};
}

void run_process(SearchState& state, runtime::World& world) {
  state.knows_topic = true;
  // After a failed sync, the page cache shows data that the disk lacks.
  if (std::exchange(state.has_disk_fault, false)) {
    state.machine.node().disk().heal();
    state.machine.stop(NodeStop::power_cut);
  }
  if (state.machine.last_stop() != NodeStop::crash)
    state.legal.end.least = std::min(state.legal.end.least, state.model.durable_end);
  const Operation& settings = state.run.settings();
  if (const auto& fault = state.fault; fault && !fault->is_repairing)
    fault->operation->name() == "damage" ? damage_file(state, world, *fault)
                                         : create_second_copy(state, world, *fault->operation);
  // Like the broker, it learns the topic's configuration only after recovery.
  state.knows_topic = false;
  log::LogManager manager{world, manager_options(state)};
  manager.configure_cleaner(cleaner_settings(settings, 0));
  if (const Operation* stop = state.fault ? nullptr : std::exchange(state.recovery_stop, nullptr))
    state.machine.stop_after_disk_calls(stop->number("stop_after"), static_cast<NodeStop>(stop->number("how")));
  const auto opened = manager.open();
  state.knows_topic = true;
  manager.config_changed("topic");
  world.yield();  // unwinds if the node has stopped
  if (!state.run.expect(opened.has_value(), "recovery-fails", "{}", opened ? "" : opened.error().reason)) return;
  manager.start();
  const auto files = settings.flag("files_with_first_record") ? log::LogFiles::with_first_record : log::LogFiles::at_once;
  for (bool continues = true; continues;) {
    const log::TopicPartition name{"topic", PartitionIndex{0}};
    manager.prefer_directory(name, state.directory);
    const auto created = manager.create_log(name, state.topic_id, log::PartitionAge::known, {}, files);
    world.yield();
    continues = state.run.expect(created.has_value(), "recovery-fails", "the log cannot be opened") &&
                LogDriver{state, world, manager, **created}.run_operations();
  }
}

}  // namespace

bool has_argument(const Operation& operation, std::string_view name) {
  return std::ranges::count(operation.kind->parameters, name, &Parameter::name) > 0 && operation.flag(name);
}

log::CleanerSettings cleaner_settings(const Operation& settings, std::int64_t workers) {
  constexpr std::int64_t bytes_per_map_slot = 40;
  return {.workers = workers,
          .backoff_ms = 10,
          .dedupe_buffer_bytes = bytes_per_map_slot * limit_or(settings, "map_slots", 100),
          .io_buffer_bytes = limit_or(settings, "io_buffer_bytes", 16'384)};
}

log::LogManagerOptions manager_options(SearchState& state) {
  log::LogManagerOptions options;
  options.log_dirs = {"/data"};
  if (state.run.settings().flag("second_directory")) options.log_dirs.emplace_back("/other");
  if (state.run.settings().flag("recovery_checkpoints")) options.checkpoint_bytes_min = 1;
  options.cluster_id = Uuid{1, 1}.to_string();
  options.node_id = NodeId{1};
  options.config_of = [&state](std::string_view) { return state.knows_topic ? state.config : broker_defaults(state.config); };
  options.knows_topic = [&state](std::string_view) { return state.knows_topic; };
  options.retention_check_interval_ms = options.producer_id_expiration_check_interval_ms = INT32_MAX;
  return options;
}

void SearchState::recreate_topic() {
  ++topic_id.least_significant;
  model = {};
  legal = {};
}

void configure_topic(log::LogConfig& config, const Operation& settings) {
  config.cleanup_compact = settings.word("policy") != "delete";
  config.cleanup_delete = settings.word("policy") != "compact";
  config.segment_bytes = 100 * settings.int32("segment_bytes_x100");
  config.retention_ms = settings.number("retention_ms");
  config.retention_bytes = settings.number("retention_bytes");
  config.flush_messages = limit_or(settings, "flush_messages", never);
  config.timestamp_type = static_cast<log::TimestampType>(settings.number("log_append_time"));
}

void run_log_search(ComponentRun& run) {
  constexpr std::int64_t time_index_entry_bytes = 12;
  const Operation& settings = run.settings();
  SearchState state{.run = run};
  state.config = {
      .segment_ms = limit_or(settings, "segment_ms", INT32_MAX),
      .segment_index_bytes = static_cast<std::int32_t>(time_index_entry_bytes * limit_or(settings, "index_entries", 1'000)),
      .index_interval_bytes = settings.int32("index_interval_bytes"),
      .max_message_bytes = 1'200,
      .file_delete_delay_ms = settings.number("file_delete_delay_ms"),
      .preallocate = settings.flag("preallocate"),
      .delete_retention_ms = settings.number("delete_retention_ms"),
      .min_compaction_lag_ms = settings.number("min_lag_ms"),
      .min_cleanable_dirty_ratio_ppm = settings.int32("dirty_tenths") * 100'000};
  if (settings.flag("max_lag_seconds"))
    state.config.max_compaction_lag_ms = settings.number("min_lag_ms") + (1'000 * settings.number("max_lag_seconds"));
  configure_topic(state.config, settings);
  state.machine.run([&](runtime::World& world) { run_process(state, world); });
}

LogDriver::LogDriver(SearchState& state, runtime::World& world, log::LogManager& manager, log::Log& log)
    : state_{state},
      run_{state.run},
      model_{state.model},
      legal_{state.legal},
      config_{state.config},
      world_{world},
      manager_{manager},
      log_{log},
      reader_{run_, model_, log, state.compressor, {}} {
  assign_peers(log_, state_);
  reader_.on_error = [this](log::LogError error) {
    // A read that overlaps a truncation may fail with this error, which clients retry.
    if (error != log::LogError::storage_error || !(legal_.truncates || legal_.emptied_at)) fail(error);
  };
}

void LogDriver::arm_stop(const Operation& operation) {
  if (!has_argument(operation, "stop")) return;
  state_.machine.stop_after_disk_calls(operation.number("stop_after"), static_cast<NodeStop>(operation.number("stop") - 1));
}

bool LogDriver::run_operations() {
  for (auto& move : manager_.take_interrupted_moves()) move_ = std::move(move);
  if (state_.fault) repair(*state_.fault);
  state_.fault.reset();
  if (state_.has_accepted_loss) return false;
  if (manager_.find(log_.partition()).get() != &log_) return true;
  reader_.own_start = log_.log_end_offset();
  run_.result("{} with offsets [{}, {})", log_.log_end_offset().value() < model_.end ? "recovered_shorter" : "recovered",
              log_.log_start_offset().value(), log_.log_end_offset().value());
  reconcile(true);
  state_.peer_cleaned_end = never;
  assign_peers(log_, state_);
  while (const Operation* operation = run_.next()) {
    if (apply_during_pass(*operation)) continue;
    finish_pass();
    if (run_.mismatch()) break;
    if (has_argument(*operation, "during_move") && move_ == nullptr && log_.size_bytes() > 0)
      step_move(static_cast<std::int64_t>(log_.size_bytes()) - 1);
    arm_stop(*operation);
    if (has_argument(*operation, "new_topic") && !state_.has_disk_fault) {
      cancel_move();
      state_.recreate_topic();
      if (operation->word("new_topic") == "after_deletion") require(manager_.remove_log(log_.partition()));
      return true;
    }
    if (has_argument(*operation, "with")) {
      apply_with_second_fiber(*operation);
    } else {
      apply(*operation);
      if (!background_step_) reconcile();
    }
  }
  finish_pass();
  state_.machine.disarm();
  if (!run_.mismatch()) reader_.read_all(config_.segment_bytes);
  return false;
}

void LogDriver::apply_with_second_fiber(const Operation& operation) {
  constexpr int concurrent_fetches_max = 25;
  const std::string_view other = operation.word("with");
  const std::chrono::microseconds delay{operation.number("delay_us")};
  const runtime::FiberId first_fiber = world_.current_fiber();
  ConcurrentReads reads;
  bool is_applied = false;
  bool is_other_done = false;
  legal_.may_clean = other == "cleaner" && config_.cleanup_compact;
  world_.spawn("second", [&] {
    if (operation.flag("delayed")) sleep(delay);
    if (other == "cleaner" && operation.name() != "clean") clean();
    if (other == "flush") require(log_.flush());
    if (other == "checkpoint") manager_.checkpoint();
    if (other == "move" && operation.name() != "move") step_move(config_.segment_bytes);
    std::int64_t position = model_.start;
    for (int count = 0; other == "consumer" && !is_applied && count < concurrent_fetches_max; ++count) {
      state_.machine.node().page_cache().clear();  // so that the reads wait
      position = reader_.read_concurrently(position, reads);
    }
    is_other_done = true;
    world_.unpark(first_fiber);
  });
  if (!operation.flag("delayed")) sleep(delay);
  apply(operation);
  is_applied = true;
  while (!is_other_done) world_.park();
  reconcile();
  reader_.check_complete(reads);
}

void LogDriver::fail(log::LogError error) {
  world_.yield();  // unwinds if the node has stopped
  if (!run_.expect(state_.has_disk_fault, "unexpected-error", "a valid call fails: {}", log::to_string(error))) return;
  run_.result("KAFKA_STORAGE_ERROR");
  state_.machine.stop(NodeStop::power_cut);
}

void LogDriver::expect_within(std::int64_t server, Range legal, std::string_view code) {
  run_.expect(server >= legal.least, code, "{} is {}, below the model's {} to {}", code, server, legal.least, legal.most);
  run_.expect(server <= legal.most, code, "{} is {}, above the model's {} to {}", code, server, legal.least, legal.most);
}

std::vector<std::int64_t> LogDriver::segment_bases() const {
  std::vector<std::int64_t> bases;
  for (const auto& segment : log_.state().segments) bases.push_back(segment->base_offset().value());
  if (bases.empty()) bases.push_back(0);
  return bases;
}

CleaningLimits LogDriver::cleaning_limits(std::int64_t end) const {
  return {
      end, {legal_.began_ms, now_ms()}, config_.delete_retention_ms, config_.min_compaction_lag_ms, state_.peer_cleaned_end};
}

void LogDriver::reconcile(bool has_restarted) {
  if (log_.is_offline()) {
    if (state_.has_disk_fault) manager_.shutdown();  // it must not claim to be clean
    fail(log::LogError::storage_error);
  }
  if (const auto damage = log::damage_of(log_)) {
    run_.expect(false, "false-damage", "the log reports {} from offset {} to {}", log::to_string(damage->kind),
                damage->from.value(), damage->to.value());
  }
  compare_directories();
  if (run_.mismatch()) return;
  const std::int64_t start = log_.log_start_offset().value();
  const std::int64_t end = log_.log_end_offset().value();
  const bool is_shorter = end < model_.end;
  if (legal_.stamps_requests) accept_append_times();
  // Recovery completes a truncation below the log start by emptying the log.
  if (has_restarted && legal_.truncates && legal_.end.least <= start && start < model_.start) legal_.emptied_at = start;
  if (legal_.emptied_at == start && start == end && log_.size_bytes() == 0) {
    model_.start_over(start);
  } else {
    expect_within(end, legal_.end, "log-end-offset");
    if (legal_.truncates) legal_.start.least = std::min(legal_.start.least, end);
    expect_within(start, legal_.start, "log-start-offset");
    if (start > model_.start) model_.advance_start(start);
    if (has_restarted || is_shorter || legal_.may_clean || legal_.has_moved) compare_files({start, end});
    if (is_shorter || legal_.truncates) model_.truncate(end);
    model_.batches.erase(model_.batches.begin(), model_.batches.end() - std::ssize(model_.from(segment_bases()[0])));
  }
  model_.stored_high_watermark.most = std::max(model_.stored_high_watermark.most, model_.high_watermark);
  if (has_restarted) accept_recovered_state(is_shorter);
  const std::int64_t cleaned = log_.state().dir->cleaned_end(log_.partition()).value_or(Offset{0}).value();
  expect_within(cleaned, {0, end}, "cleaner-checkpoint");
  if (has_restarted || legal_.may_clean || legal_.has_moved) check_clean_section(run_, model_, cleaned);
  compare_state();
  model_.durable_end = std::max(model_.durable_end, log_.recovery_point().value());
  legal_ = {.start = {start, start}, .end = {end, end}, .began_ms = now_ms()};
}

// Bypasses the log, so that no index is loaded and no background work runs.
void LogDriver::compare_files(Range window) {
  ByteBuffer bytes;
  for (const auto& segment : log_.state().segments) {
    const ByteBuffer file = state_.machine.node().disk().peek(segment->path(".log")).value_or(ByteBuffer{});
    bytes.insert(bytes.end(), file.begin(), file.end());
  }
  std::vector<Batch> stored = reader_.decode(bytes);
  std::int64_t cleanable_end = legal_.may_clean ? model_.last_stable().most : 0;
  if (!legal_.truncates) cleanable_end = std::min(cleanable_end, segment_bases().back());
  CleaningLimits limits = cleaning_limits(cleanable_end);
  const auto history = state_.machine.node().disk().peek(fmt::format("{}/{}", log_.path(), log::compaction_history_name));
  limits.removed_end =
      log::parse_compaction_history(history ? as_text(*history) : "").value_or(log::CompactionHistory{}).removed_end.value();
  // A power cut must not take a record that has replaced another.
  const std::int64_t evidence_end = check_cleaning(run_, model_, stored, window, limits);
  if (!legal_.truncates) expect_within(window.most, {evidence_end, never}, "log-end-offset");
  model_.durable_end = std::max(model_.durable_end, evidence_end);
  model_.cleaned_end = std::max(model_.cleaned_end, cleanable_end);
  model_.batches = std::move(stored);
}

void LogDriver::accept_recovered_state(bool has_lost_records) {
  model_.high_watermark = log_.high_watermark().value();
  const Range stored = model_.stored_high_watermark;
  expect_within(model_.high_watermark, {std::max(stored.least, model_.start), std::min(stored.most, model_.end)},
                "high-watermark");
  model_.reload_producers();
  // A power cut can leave a log that ends below its start offset. It then starts over, and may forget its producers.
  const bool is_empty = model_.batches.empty() && legal_.end.least < model_.start;
  if (is_empty || (legal_.emptied_at && model_.batches.empty())) {
    model_.transactions.clear();
    for (const auto& [producer, entry] : log_.producers().producers()) {
      if (entry.current_txn_first_offset != no_offset)
        model_.transactions.push_back({producer.value(), entry.current_txn_first_offset.value()});
    }
  }
  // Epochs without a record may or may not remain.
  if (has_lost_records || model_.start == model_.end || legal_.is_writing_epochs) {
    model_.epochs.clear();
    for (const auto& [epoch, start] : log_.leader_epochs()) {
      expect_within(start.value(), {model_.start, model_.end}, "epoch-start");
      model_.epochs.emplace_back(epoch.value(), start.value());
    }
  }
  for (const Batch& batch : model_.from(model_.start)) {
    for (const std::int64_t offset : {std::max(batch.base, model_.start), batch.last})
      run_.expect_equal(log_.epoch_at(Offset{offset}).value(), batch.leader_epoch, "epoch-start", "the epoch of a batch");
  }
}

void LogDriver::compare_state() {
  run_.expect_equal(log_.high_watermark().value(), model_.high_watermark, "high-watermark", "the high watermark");
  expect_within(log_.last_stable_offset().value(), model_.last_stable(), "last-stable-offset");
  run_.expect_equal(log_.policy_end_offset().value(), model_.end, "flush-policy", "the end that the leader may commit");
  std::uint64_t bytes = 0;
  for (const Batch& batch : model_.batches) bytes += batch.bytes.size();
  run_.expect_equal(log_.size_bytes(), bytes, "log-size", "the size of the log");
  reader_.compare_epochs();
  compare_producers(log_);
}

void LogDriver::compare_producers(log::Log& replica) {
  for (const auto& [producer, writes] : model_.producer_writes) {
    const auto rest = model_.from(writes.empty() ? never : std::max(writes.back(), model_.start));
    if (rest.empty() || rest[0].base != writes.back() || rest[0].writer.producer != producer) continue;
    const log::ProducerEntry* const entry = replica.producers().find(ProducerId{producer});
    const std::int64_t last_sequence = rest[0].writer.sequence + (rest[0].last - rest[0].base);
    const bool has_batch =
        entry != nullptr && entry->last_offset().value() == rest[0].last && entry->last_sequence() == last_sequence;
    run_.expect(
        entry != nullptr && entry->producer_epoch.value() == rest[0].writer.epoch && (rest[0].writer.is_marker || has_batch),
        "producer-state", "the state of producer {} is not that of its last batch, {}", producer, rest[0].base);
  }
}

}  // namespace squall::components::log_search
