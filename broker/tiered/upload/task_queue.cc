#include "broker/tiered/upload/task_queue.h"

#include <vector>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/client/backoff.h"
#include "core/runtime/deadline.h"
#include "core/runtime/task.h"

namespace squall::broker {

PartitionTaskQueue::PartitionTaskQueue(runtime::World& world, std::string_view name, const TieredSettings& settings,
                                       const std::int64_t& limit, Work work)
    : world_{world},
      name_{name},
      settings_{settings},
      limit_{limit},
      work_{std::move(work)},
      jitter_{world.fork_random(name)},
      changes_{world} {}

void PartitionTaskQueue::run() {
  std::vector<runtime::Task<void>> tasks;
  while (!stopped_) {
    const std::uint64_t seen = changes_.count();
    std::erase_if(tasks, [](const runtime::Task<void>& task) { return task.done(); });
    SQUALL_ASSERT(std::ssize(waiting_) + running_ == std::ssize(entries_),
                  "each partition's task is either waiting or running");
    const Instant due = waiting_.empty() || running_ >= limit_ ? end_of_time : waiting_.begin()->first;
    if (due > world_.now()) {
      (void)changes_.wait_for_more(seen, due);
      continue;
    }
    RemotePartitionId id = std::move(waiting_.extract(waiting_.begin()).value().second);
    entries_.at(id).is_running = true;
    ++running_;
    tasks.push_back(runtime::start_task(world_, name_, [this, next = std::move(id)] { finish(next, work_(next)); }));
  }
}

void PartitionTaskQueue::stop() {
  stopped_ = true;
  changes_.tell();
}

void PartitionTaskQueue::add(const RemotePartitionId& id) {
  if (const auto [at, is_new] = entries_.try_emplace(id); is_new) schedule(id, at->second, world_.now());
}

void PartitionTaskQueue::wake(const RemotePartitionId& id) {
  add(id);
  Entry& entry = entries_.at(id);
  if (!entry.is_running && entry.failures == 0 && entry.due < world_.now())
    reached<"regression: an overdue remote task is woken">();
  if (entry.is_running) {
    entry.is_woken = true;
  } else if (entry.failures == 0 && entry.due > world_.now()) {
    schedule(id, entry, world_.now());
  }
}

void PartitionTaskQueue::schedule(const RemotePartitionId& id, Entry& entry, Instant due) {
  SQUALL_ASSERT(!entry.is_running, "a partition runs one task at a time");
  waiting_.erase({entry.due, id});
  entry.due = due;
  waiting_.emplace(due, id);
  changes_.tell();
}

void PartitionTaskQueue::finish(const RemotePartitionId& id, TaskResult result) {
  --running_;
  Entry& entry = entries_.at(id);
  SQUALL_ASSERT(entry.is_running && running_ >= 0, "only a running task finishes");
  entry.is_running = false;
  entry.failures = result == TaskResult::failed ? entry.failures + 1 : 0;
  const bool is_woken = std::exchange(entry.is_woken, false);
  if (result == TaskResult::done && !is_woken) {
    entries_.erase(id);
    return changes_.tell();
  }
  const client::Backoff backoff{.least = settings_.retry_backoff, .most = settings_.retry_backoff_max};
  const Duration pause =
      result == TaskResult::idle && !is_woken ? settings_.task_interval : backoff.after(entry.failures, jitter_);
  schedule(id, entry, runtime::deadline_in(world_, pause));
}

}  // namespace squall::broker
