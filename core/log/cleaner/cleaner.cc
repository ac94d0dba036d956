#include "core/log/cleaner/cleaner.h"

#include <algorithm>
#include <utility>

#include "core/base/reached.h"
#include "core/base/uint128.h"
#include "core/log/cleaner/coordination.h"
#include "core/log/manager/manager_state.h"
#include "core/log/partition/log_state.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::log {
namespace {

using namespace std::chrono_literals;

constexpr std::int64_t cleaner_workers_max = 64;
constexpr std::int64_t cleaner_buffer_bytes_min = 4096;
constexpr Duration cleaner_retry_delay_max = 1h;
constexpr std::int64_t nanoseconds_per_second = 1'000'000'000;

struct FailureText {
  std::string_view reason;
  std::string_view remedy;
};

FailureText text_of(CleaningError error) {
  constexpr std::string_view replace =
      "check the disk; if log-damaged names this partition, keep the other replicas running until log-repaired";
  switch (error) {
    case CleaningError::corrupt_batch: return {"corrupt-batch", replace};
    case CleaningError::read_error: return {"read-error", replace};
    case CleaningError::unreadable_records:
      return {"unreadable-records", "the batch is malformed, or decompresses to over 1 GiB; copy the topic without it"};
    case CleaningError::disk_full: return {"disk-full", "free the space of one segment"};
    case CleaningError::too_many_open_files: return {"too-many-open-files", "raise the limit of open files"};
    case CleaningError::segment_too_large:
      return {"segment-too-large", "the cleaned segment would reach 2 GiB; lower segment.bytes"};
    case CleaningError::interrupted:
    case CleaningError::write_error: break;
  }
  return {"write-error", "check the disk, then restart the node"};
}

// Keeps other workers away from a log.
class CleaningClaim {
 public:
  CleaningClaim(std::set<TopicPartition>& claimed, const TopicPartition& partition)
      : claimed_{claimed}, entry_{claimed.insert(partition).first} {}
  ~CleaningClaim() { claimed_.erase(entry_); }
  CleaningClaim(const CleaningClaim&) = delete;
  CleaningClaim& operator=(const CleaningClaim&) = delete;
  CleaningClaim(CleaningClaim&&) = delete;
  CleaningClaim& operator=(CleaningClaim&&) = delete;

 private:
  std::set<TopicPartition>& claimed_;
  std::set<TopicPartition>::iterator entry_;
};

}  // namespace

bool needs_cleaner(const LogState& log) {
  if (!log.config->cleanup_compact || log.log_end == log.log_start) return false;
  return log.segments.size() > 1 || log.config->max_compaction_lag_ms != unlimited || is_cleaning_requested(log);
}

Cleaner::Cleaner(ManagerState& manager) : manager_{manager}, world_{manager.world}, changed_{world_}, workers_inside_{world_} {}

void Cleaner::configure(const CleanerSettings& settings) {
  const std::int64_t old_backoff_ms = std::exchange(settings_, settings).backoff_ms;
  settings_.workers = std::min(settings_.workers, cleaner_workers_max);
  if (settings_.backoff_ms != old_backoff_ms) changed_.notify_all();
  if (is_active_) activate();
}

void Cleaner::start() {
  is_started_ = true;
  if (std::ranges::any_of(manager_.all(),
                          [](const auto& log) { return log->idle() == nullptr && needs_cleaner(log->state()); }))
    activate();
}

void Cleaner::activate() {
  if (!is_started_ || is_stopping_) return;
  is_active_ = true;
  for (std::int64_t index = 0; index < settings_.workers; ++index) {
    if (workers_.contains(index)) continue;
    auto inside = workers_inside_.enter();
    if (!inside) return;
    workers_.insert(index);
    // Captures are destroyed in no fixed order, and the gate belongs to the manager.
    struct Held {
      std::shared_ptr<ManagerState> manager;
      runtime::Gate::Inside inside;
    };
    world_.spawn("log-cleaner",
                 [this, index, held = Held{manager_.shared_from_this(), *std::move(inside)}] { run_worker(index); });
  }
}

void Cleaner::stop() {
  is_stopping_ = true;
  changed_.notify_all();
}

Duration Cleaner::backoff() const {
  constexpr std::int64_t backoff_ms_min = 10;  // 0 would spin
  constexpr std::int64_t backoff_ms_max = 1'000'000'000'000;
  return std::chrono::milliseconds{std::clamp(settings_.backoff_ms, backoff_ms_min, backoff_ms_max)};
}

void Cleaner::run_worker(std::int64_t index) {
  for (const std::string_view name : {"passes", "bytes_read", "bytes_written", "records_removed", "failures", "busy_seconds"}) {
    (void)world_.metrics().counter("squall_broker_cleaner_" + std::string{name} + "_total");
  }
  (void)world_.metrics().gauge("squall_broker_cleaner_map_bytes");
  while (!is_stopping_ && index < settings_.workers) {
    if (!clean_due_logs() && !is_stopping_) (void)changed_.wait_until(runtime::deadline_in(world_, backoff()));
  }
  workers_.erase(index);
}

bool Cleaner::is_available(const std::shared_ptr<Log>& log) const {
  if (log == nullptr || is_stopping_ || in_progress_.contains(log->partition())) return false;
  // Until the topic is known, its log has the broker's default cleanup policy.
  if (manager_.options.knows_topic && !manager_.options.knows_topic(log->partition().topic)) return false;
  // A broker also has to know the partition's replicas.
  if (manager_.options.knows_topic && !compaction_of(log->state()).poll_peers) return false;
  const auto failure = failures_.find(log->partition());
  return failure == failures_.end() || failure->second.retry_at <= world_.now();
}

// Weak, so that a long round keeps no removed log open.
std::vector<std::weak_ptr<Log>> Cleaner::due_logs() {
  std::vector<std::weak_ptr<Log>> compacted;
  manager_.logs.for_each([&](const std::string&, PartitionIndex, const std::shared_ptr<Log>& log) {
    if (log->idle() == nullptr && needs_cleaner(log->state())) compacted.emplace_back(log);
  });
  constexpr std::size_t logs_per_slice = 256;
  std::multimap<std::int64_t, std::weak_ptr<Log>, std::greater<>> by_ratio;
  for (std::size_t i = 0; i < compacted.size(); ++i) {
    if ((i + 1) % logs_per_slice == 0) yield_to_requests(world_);
    const std::shared_ptr<Log> log = compacted[i].lock();
    if (!is_available(log)) continue;
    const CleaningClaim claim{in_progress_, log->partition()};
    const auto& poll_peers = compaction_of(log->state()).poll_peers;
    if (poll_peers && log->state().dir->cleaned_end(log->partition())) poll_peers();
    roll_if_overdue(*log);
    if (const auto plan = plan_cleaning(log->state())) by_ratio.emplace(plan->dirty_ratio_ppm, log);
  }
  std::vector<std::weak_ptr<Log>> due;
  due.reserve(by_ratio.size());
  for (const auto& [ratio, log] : by_ratio) due.push_back(log);
  return due;
}

bool Cleaner::clean_due_logs() {
  report_uncleanable();
  bool has_cleaned = false;
  for (const std::weak_ptr<Log>& entry : due_logs()) {
    const std::shared_ptr<Log> log = entry.lock();
    if (is_available(log) && clean(log)) has_cleaned = true;
  }
  return has_cleaned;
}

bool Cleaner::clean(const std::shared_ptr<Log>& log) {
  const CleaningClaim claim{in_progress_, log->partition()};
  LogState& state = log->state();
  auto plan = plan_cleaning(state);
  // While a metadata image is applied, a log can still have the broker's defaults or its topic's previous settings.
  if (!plan || *plan->config != manager_.options.config_of(log->partition().topic)) return false;
  const CleaningPlan bounds{.sources = {}, .first_dirty = plan->first_dirty, .truncations = plan->truncations, .config = {}};
  runtime::Metrics& metrics = world_.metrics();
  const auto metered = [&](std::string_view name) {
    return [&, counter = &metrics.counter(name)](std::uint64_t bytes) {
      counter->add(bytes);
      return throttle(bytes, state, bounds);
    };
  };
  const std::int64_t workers = std::max<std::int64_t>(settings_.workers, 1);
  const std::int64_t buffer_bytes = std::max(settings_.io_buffer_bytes / workers / 2, cleaner_buffer_bytes_min);
  const auto dedupe_bytes = static_cast<std::uint64_t>(settings_.dedupe_buffer_bytes / workers);
  const PassOptions options{.io = {.buffer_bytes = static_cast<std::size_t>(buffer_bytes),
                                   .on_read = metered("squall_broker_cleaner_bytes_read_total"),
                                   .on_write = metered("squall_broker_cleaner_bytes_written_total")},
                            .map_bytes_max = offset_map_budget(*plan, dedupe_bytes),
                            .load_factor_ppm = settings_.load_factor_ppm,
                            .map_bytes = metrics.gauge("squall_broker_cleaner_map_bytes")};
  if (!random_) random_ = world_.fork_random("log-cleaner");
  const Instant started = world_.now();
  const PassResult result = run_pass(state, *std::move(plan), options, *random_);
  const auto busy = std::chrono::duration_cast<std::chrono::microseconds>(world_.now() - started);
  metrics.counter("squall_broker_cleaner_busy_seconds_total")
      .add(static_cast<std::uint64_t>(busy.count()));  // a scrape converts it
  metrics.counter("squall_broker_cleaner_records_removed_total").add(static_cast<std::uint64_t>(result.records_removed));
  if (result.error) {
    note_failure(log, result);
    return false;
  }
  failures_.erase(log->partition());
  report_uncleanable();
  metrics.counter("squall_broker_cleaner_passes_total").add();
  world_.emit(runtime::EventName::log_cleaned, {{"partition", state.name()},
                                                {"from", bounds.first_dirty.value()},
                                                {"to", result.end.value()},
                                                {"bytes_before", static_cast<std::int64_t>(result.bytes_before)},
                                                {"bytes_after", static_cast<std::int64_t>(result.bytes_after)},
                                                {"records_removed", result.records_removed}});
  return true;
}

// Waits in short steps, because the removal of a log waits for its pass.
bool Cleaner::throttle(std::uint64_t bytes, const LogState& log, const CleaningPlan& plan) {
  constexpr Duration wait_max = 100ms;
  constexpr Duration credit_max = 1s;
  if (unpaid_bytes_ == 0) paid_at_ = std::max(paid_at_, world_.now() - wait_max);
  unpaid_bytes_ += bytes;
  yield_to_requests(world_);
  while (!is_stopping_ && is_current(plan, log)) {
    const auto rate = static_cast<std::uint64_t>(std::max<std::int64_t>(settings_.io_bytes_per_second_max, 1));
    const auto elapsed_ns = static_cast<std::uint64_t>(std::min(world_.now() - paid_at_, credit_max).count());
    const uint128 credit = uint128{rate} * elapsed_ns / nanoseconds_per_second;
    if (credit > 0) paid_at_ = world_.now();
    if (credit >= unpaid_bytes_ || settings_.io_bytes_per_second_max == unlimited) {
      unpaid_bytes_ = 0;
      return true;
    }
    unpaid_bytes_ -= static_cast<std::uint64_t>(credit);
    reached<"cleaner: waits for its rate limit">();
    const uint128 wait_ns = (uint128{unpaid_bytes_} * nanoseconds_per_second / rate) + 1;
    const Duration wait{static_cast<std::int64_t>(std::min(wait_ns, static_cast<uint128>(wait_max.count())))};
    (void)changed_.wait_until(runtime::deadline_in(world_, wait));
  }
  return false;
}

// The cause may pass, for example after a repair, so the log is retried with a growing delay.
void Cleaner::note_failure(const std::shared_ptr<Log>& log, const PassResult& result) {
  const CleaningError error = result.error.value_or(CleaningError::interrupted);
  if (error == CleaningError::interrupted) {
    reached<"cleaner: a pass is interrupted">();
    return;
  }
  reached<"cleaner: a log is uncleanable">();
  Failure& failure = failures_[log->partition()];
  failure.log = log;
  failure.delay = std::min(std::max(failure.delay * 2, backoff()), cleaner_retry_delay_max);
  failure.retry_at = runtime::deadline_in(world_, failure.delay);
  report_uncleanable();
  world_.metrics().counter("squall_broker_cleaner_failures_total").add();
  const FailureText text = text_of(error);
  world_.emit(
      runtime::EventName::log_uncleanable,
      {{"partition", log->state().name()}, {"at", result.end.value()}, {"reason", text.reason}, {"remedy", text.remedy}});
}

void Cleaner::report_uncleanable() {
  std::erase_if(failures_, [](const auto& entry) {
    const std::shared_ptr<Log> log = entry.second.log.lock();
    return log == nullptr || log->state().closed || !log->config().cleanup_compact;
  });
  world_.metrics().gauge("squall_broker_cleaner_uncleanable_partitions").set(std::ssize(failures_));
}

}  // namespace squall::log
