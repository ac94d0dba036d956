// Runs one kind of recurring task for many partitions: at most one per partition, and a limited number at once.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "broker/config/tiered_settings.h"
#include "broker/tiered/metadata/remote_segment.h"
#include "core/base/random.h"
#include "core/runtime/news.h"

namespace squall::broker {

enum class TaskResult : std::uint8_t {
  more,    // run again after the other tasks that are due
  idle,    // run again after remote.log.manager.task.interval.ms
  failed,  // run again after a back-off
  done,    // forget the partition
};

class PartitionTaskQueue {
 public:
  using Work = std::function<TaskResult(const RemotePartitionId&)>;

  // `name` is a literal. `limit` is a field of `settings`, which may change at any time.
  PartitionTaskQueue(runtime::World& world, std::string_view name, const TieredSettings& settings, const std::int64_t& limit,
                     Work work);

  // Runs tasks until `stop`, and then cancels those in progress.
  void run();
  void stop();
  // A partition that is not in the queue is due at once.
  void add(const RemotePartitionId& id);
  // Makes it due at once, or when its running task has ended. Does not shorten a back-off.
  // A task that is due already keeps its place, or repeated calls could starve it.
  void wake(const RemotePartitionId& id);

 private:
  struct Entry {
    Instant due{};
    std::uint32_t failures = 0;
    bool is_running = false;
    bool is_woken = false;
  };

  void schedule(const RemotePartitionId& id, Entry& entry, Instant due);
  void finish(const RemotePartitionId& id, TaskResult result);

  runtime::World& world_;
  std::string_view name_;
  const TieredSettings& settings_;
  const std::int64_t& limit_;
  Work work_;
  Random jitter_;
  std::map<RemotePartitionId, Entry> entries_;
  std::set<std::pair<Instant, RemotePartitionId>> waiting_;  // the entries that are not running
  std::int64_t running_ = 0;
  runtime::News changes_;
  bool stopped_ = false;
};

}  // namespace squall::broker
