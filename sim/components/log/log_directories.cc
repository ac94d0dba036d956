// Moves between log directories, full disks, and copies of the log on a follower or after a directory was offline.
#include <algorithm>

#include "sim/components/log/log_driver.h"

namespace squall::components::log_search {
namespace {

std::string other_directory(const SearchState& state) { return state.directory == "/data" ? "/other" : "/data"; }

// Fills an empty log. Returns false if it rejects a batch.
bool replicate_batches(log::Log& copy, std::span<const Batch> batches, bool diverges = false) {
  bool is_written = batches.empty() || copy.truncate_fully_and_start_at(Offset{batches[0].base});
  for (const Batch& batch : batches) {
    ByteBuffer bytes(batch.bytes.begin(), batch.bytes.end());
    if (diverges && &batch == &batches.back()) protocol::set_log_append_time(bytes, 1);
    is_written = is_written && copy.append(bytes, LeaderEpoch{batch.leader_epoch}, log::AppendOrigin::replication);
  }
  return is_written;
}

// Starts without the directory `offline`, fills the partition's log with `batches`, and shuts down.
void run_without_directory(SearchState& state, runtime::World& world, const std::string& offline,
                           std::span<const Batch> batches, bool diverges = false) {
  state.machine.node().disk().fail({.operation = sim::DiskOperation::open, .path_prefix = offline});
  log::LogManager manager{world, manager_options(state)};
  const log::TopicPartition name{"topic", PartitionIndex{0}};
  if (!state.run.expect(manager.open().has_value(), "recovery-fails", "one offline directory prevents the start")) return;
  state.run.expect_equal(manager.create_log(name, state.topic_id).has_value(), offline != state.directory, "offline-directory",
                         "a known partition has a log");
  const auto copy = manager.create_log(name, state.topic_id, log::PartitionAge::made_now);
  state.run.expect(copy && replicate_batches(**copy, batches, diverges), "offline-directory",
                   "the online directory rejects a new replica");
  manager.shutdown();
  state.machine.node().disk().heal();
}

}  // namespace

void create_second_copy(SearchState& state, runtime::World& world, const Operation& operation) {
  const std::string other = other_directory(state);
  if (operation.word("copy") == "new_topic") {
    state.recreate_topic();
    run_without_directory(state, world, state.directory, {});
    state.directory = other;
    return;
  }
  const auto batches = state.model.from(state.model.start);
  run_without_directory(state, world, state.directory, batches.first(1 + operation.index("batch", batches.size() - 1)),
                        operation.word("copy") == "diverged");
  run_without_directory(state, world, other, {});
}

// A new follower has only the batches that compaction has left, and must derive the same transactions and producers from them.
void LogDriver::copy_to_follower() {
  const auto batches = model_.from(model_.start);
  // No batch shows the deleted start of a transaction, or a gap at the end of the log.
  const auto lacks_start = [&](const Transaction& one) {
    return one.marker == never && (one.first < model_.start || one.is_reopened);
  };
  const bool ends_with_batch = !batches.empty() && batches.back().last + 1 == model_.end;
  if (state_.has_disk_fault || !ends_with_batch || std::ranges::any_of(model_.transactions, lacks_start))
    return run_.result("skipped");
  state_.machine.disarm();
  commit(model_.end);

  log::LogManagerOptions options = manager_options(state_);
  options.log_dirs = {fmt::format("/follower-{}", run_.results().size())};
  log::LogManager manager{world_, options};
  if (!run_.expect(manager.open().has_value(), "recovery-fails", "a new follower does not start")) return;
  const auto created = manager.create_log(log_.partition(), state_.topic_id);
  if (!run_.expect(created && replicate_batches(**created, batches), "unexpected-error", "a new follower rejects a batch"))
    return;
  log::Log& follower = **created;
  follower.update_high_watermark(Offset{model_.end});
  expect_within(follower.last_stable_offset().value(), model_.last_stable(), "last-stable-offset");
  compare_producers(follower);

  LogModel copied = model_;
  copied.start = batches[0].base;
  LogReader reader{run_, copied, follower, state_.compressor, reader_.on_error, Offset{model_.end}};
  for (const Batch& batch : batches) reader.fetch(batch.base, Isolation::last_stable, config_.segment_bytes, true);
  manager.shutdown();
  run_.result("{} {} batches", model_.cleaned_end > model_.start ? "copied_cleaned" : "copied", batches.size());
}

void LogDriver::step_move(std::int64_t bytes, bool may_fail) {
  using State = log::LogMove::State;
  if (!run_.settings().flag("second_directory")) return;
  const bool begins = move_ == nullptr;
  if (begins) move_ = manager_.move_log(log_.shared_from_this(), other_directory(state_));
  legal_.may_move = true;
  const State result = begins && !move_->begin() ? State::failed : move_->step(static_cast<std::uint64_t>(bytes));
  world_.yield();  // unwinds if the node has stopped
  if (result == State::failed) {
    if (!may_fail) fail(log::LogError::storage_error);
    run_.result("move_failed");
    return cancel_move();
  }
  run_.result("{} to {}", result == State::moved ? "moved" : "copying", move_->target());
  if (result == State::moved) {
    state_.directory = move_->target();
    legal_.has_moved = true;
    move_.reset();
  }
  state_.is_moving = move_ != nullptr;
  legal_.may_move = false;
}

void LogDriver::cancel_move() {
  if (move_ == nullptr) return;
  legal_.may_move = true;
  move_->abandon();
  world_.yield();  // unwinds if the node has stopped
  if (state_.has_disk_fault) fail(log::LogError::storage_error);
  move_.reset();
  state_.is_moving = legal_.may_move = false;
}

void LogDriver::finish_move() {
  if (move_ != nullptr) step_move(INT32_MAX);
  run_.expect(move_ == nullptr, "move-stalls", "the move of an idle log does not end");
}

// A move or a cleaning pass must give up without harm to any directory.
void LogDriver::fill_disk(const Operation& operation) {
  const bool cleans = operation.word("during") == "clean";
  // The maximum lag can start a roll, which does need space.
  if (state_.has_disk_fault || (cleans && config_.max_compaction_lag_ms != never)) return run_.result("skipped");
  state_.machine.disarm();
  commit(model_.end);
  flush();
  sleep(std::chrono::milliseconds{100});  // for the rolled segments' indexes
  sim::Disk& disk = state_.machine.node().disk();
  disk.set_capacity(disk.used_bytes() + (cleans ? 0 : log_.size_bytes()) + operation.index("free_bytes", SIZE_MAX));
  cleans ? (void)clean() : step_move(INT32_MAX, true);
  disk.heal();
  reconcile();
  sleep(std::chrono::milliseconds{100});  // the cleaner's backoff
  if (cleans) clean();
}

void LogDriver::compare_directories() {
  const std::string directory = log_.path().substr(0, log_.path().rfind('/'));
  if (legal_.may_move) {
    state_.directory = directory;
    state_.is_moving = move_ != nullptr;
  }
  run_.expect_equal(directory, state_.directory, "log-directory", "the directory of the log");
  run_.expect_equal(move_ != nullptr, state_.is_moving, "log-directory", "a move is in flight");
  run_.expect(manager_.all_usable() || state_.has_disk_fault, "offline-directory", "a healthy directory is offline");
}

}  // namespace squall::components::log_search
