// Metrics of one node, for Prometheus. Counters are looked up once and then cost one addition. Values that can be read from
// existing state are left to collectors, which run only during a scrape.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/fiber_id.h"
#include "core/runtime/io.h"

namespace squall::runtime {

class MetricPage;  // metric_page.h

struct Counter {
  std::uint64_t value = 0;
  void add(std::uint64_t count = 1) { value += count; }
};

struct Gauge {
  std::int64_t value = 0;
  void set(std::int64_t now) { value = now; }
  void add(std::int64_t change) { value += change; }
};

struct Histogram {
  // Inclusive upper bounds in nanoseconds. The last bucket is +Inf.
  static constexpr std::size_t bucket_count = 15;
  static constexpr std::int64_t bounds[bucket_count] = {
      100'000,     500'000,     1'000'000,     5'000'000,     10'000'000,     25'000'000,     50'000'000, 100'000'000,
      250'000'000, 500'000'000, 1'000'000'000, 2'500'000'000, 10'000'000'000, 30'000'000'000, INT64_MAX};

  std::uint64_t sum_ns = 0;
  std::uint64_t counts[bucket_count] = {};  // not cumulative

  void observe(Duration took) {
    const std::int64_t ns = took.count();
    std::size_t bucket = 0;
    while (ns > bounds[bucket]) ++bucket;
    ++counts[bucket];
    sum_ns += static_cast<std::uint64_t>(ns);
  }
  [[nodiscard]] std::uint64_t count() const;
};

// The work of one pool of threads.
struct PoolMetrics {
  std::uint32_t threads = 0;  // started and not ended
  std::uint32_t pending = 0;  // tasks that are queued or running
  std::uint64_t tasks = 0;    // completed
  Duration busy{};            // summed over the threads
  Duration queued{};          // summed over the tasks
};

// The disk calls on the files below one directory.
struct DiskMetrics {
  std::string directory;
  Histogram writes{};
  Histogram syncs{};
  Histogram cold_reads{};
  std::uint64_t written_bytes = 0;
  std::uint64_t cold_read_bytes = 0;
  std::int64_t in_flight = 0;
  std::optional<DiskSpace> space{};
  std::size_t index = 0;     // from 1, in the order of `watch_directory`; 0 for all other files
  PoolMetrics disk_pool{};   // calls that wait for the device
  PoolMetrics write_pool{};  // page-cache writes
};

// Kept by the World.
struct MachineMetrics {
  static constexpr Duration shortest_stall = std::chrono::milliseconds{50};

  WallTime started{};
  std::uint32_t loop_threads = 1;
  Duration loop_busy{};
  // When the event loop last polled its sockets. Empty in a World without such turns.
  std::optional<Instant> loop_woke_at{};
  Histogram stalls{};
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;
  PoolMetrics network_pool{};
  PoolMetrics job_pool{};

  // Set by the probe, at each scrape.
  Instant now{};
  WallTime wall_now{};
  std::uint64_t network_capacity = 0;  // bytes per second; 0: unknown
  std::uint64_t send_queue_bytes = 0;
  std::vector<Duration> round_trips{};  // of open connections, or of a sample of them
};

enum class PeerChannel : std::uint8_t { replica_fetch, quorum, controller };

// This node's requests to one other node; see peer_call.h.
struct PeerMetrics {
  std::uint64_t requests = 0;
  std::uint64_t failures = 0;
  Duration answered_time{};
  std::uint32_t in_flight = 0;
  Instant trying_since{};
  std::optional<Instant> failed_at{};  // if the last request failed

  // A request is in flight, or the sender is backing off after a failure.
  [[nodiscard]] bool is_trying(Instant now) const {
    return in_flight > 0 || (failed_at && now - *failed_at < std::chrono::seconds{3});
  }
};

class Metrics {
 public:
  // Names are Prometheus names (`squall_broker_requests_total`). References stay valid as long as the Metrics.
  Counter& counter(std::string_view name);
  Gauge& gauge(std::string_view name);

  [[nodiscard]] const std::map<std::string, Counter, std::less<>>& counters() const { return counters_; }
  [[nodiscard]] const std::map<std::string, Gauge, std::less<>>& gauges() const { return gauges_; }

  [[nodiscard]] MachineMetrics& machine() { return machine_; }
  [[nodiscard]] PeerMetrics& peer(PeerChannel channel, std::int32_t node) { return peers_[{channel, node}]; }

  // ---- disks ----
  // Gives the files below `directory` their own series, and their own queue in the World. Call it before they are opened.
  void watch_directory(std::string_view directory);
  [[nodiscard]] std::list<DiskMetrics>& disks() { return disks_; }
  // The innermost watched directory that holds `path`, or the entry for all other files.
  [[nodiscard]] DiskMetrics& disk_of(std::string_view path);
  void count_cold_read(DiskMetrics& disk, FiberId reader, std::uint64_t bytes);
  // Only differences are meaningful, because the count passes to later fibers.
  [[nodiscard]] std::uint64_t cold_read_bytes_of(FiberId fiber) const {
    return fiber.slot < cold_bytes_by_fiber_.size() ? cold_bytes_by_fiber_[fiber.slot] : 0;
  }

  // ---- scrapes ----
  // A collector may run outside any fiber, at any point of a start or stop. It must not call the World, and must change nothing
  // but metrics: a scrape leaves the trace of a simulated run as it is.
  using Collector = std::function<void(MetricPage&)>;
  // The collector runs as long as the result lives.
  [[nodiscard]] std::shared_ptr<const Collector> add_collector(Collector collector);
  // For the World: `probe` updates `machine()` and `disks()` before the collectors run.
  void set_probe(std::function<void()> probe) { probe_ = std::move(probe); }
  // Never waits.
  void collect(MetricPage& page);

 private:
  void collect_machine(MetricPage& page);
  void collect_peers(MetricPage& page) const;

  std::map<std::string, Counter, std::less<>> counters_;
  std::map<std::string, Gauge, std::less<>> gauges_;
  MachineMetrics machine_;
  std::map<std::pair<PeerChannel, std::int32_t>, PeerMetrics> peers_;
  std::list<DiskMetrics> disks_;
  DiskMetrics other_files_;
  std::vector<std::uint64_t> cold_bytes_by_fiber_;
  std::function<void()> probe_;
  std::vector<std::weak_ptr<const Collector>> collectors_;
};

}  // namespace squall::runtime
