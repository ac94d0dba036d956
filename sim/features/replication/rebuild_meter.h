// Follows each broker that copies records to get replicas into the ISR: after a restart or a disk wipe, in a reassignment, or
// because it fell behind. It reads logs only during a rebuild, and less often the longer that lasts. Needs an inspector.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/features/replication/throttle_meter.h"
#include "sim/verdict/series.h"

namespace squall::scenarios {

// The replicas outside the ISR that wait only for a throttle or for hardware.
struct LimitedRebuilds {
  std::set<std::string, std::less<>> partitions;  // "orders-0"; it has no other replica outside the ISR
  bool covers_all = true;                         // nor has any other partition
  bool are_advancing = true;                      // each of these brokers has copied at its limit for a whole window
  bool are_converging = true;                     // and has an expected end
  std::int64_t replicas_waiting = 0;              // have not had a turn since `watch_closely`
};

class RebuildMeter {
 public:
  explicit RebuildMeter(const Cluster& cluster);

  // `image` is the newest, or null.
  void sample(std::shared_ptr<const raft::MetadataImage> image, SeriesSet& series);
  // Measures now, whether or not that is due.
  void measure();
  // The faults have ended, and `limited` will be called.
  void watch_closely();

  [[nodiscard]] bool has_unfinished() const { return !open_.empty(); }
  // Long enough for several bursts of a throttle.
  [[nodiscard]] Duration window() const { return window_; }
  // Judges the last window. A throttled rebuild that is younger than that is included, but is not advancing yet.
  [[nodiscard]] LimitedRebuilds limited();
  // The broker with the longest rebuild so far, and that time.
  [[nodiscard]] std::pair<Duration, NodeId> longest() const;
  [[nodiscard]] std::vector<Rebuild> rebuilds() const;

 private:
  using Name = LaggingReplicas::Name;
  struct Replica {
    std::optional<LogExtent> log;
    std::optional<Offset> leader_end;  // empty unless both logs were online at the last measurement
    std::int64_t bytes_left = 0;
    bool is_throttled = false;
    Instant advanced{};
    Instant behind{};  // when it last lacked records that the leader had at the measurement before
  };
  struct Open {
    Rebuild figures;
    RebuildRoute route;
    std::map<Name, Replica> replicas{};
    std::vector<RebuildSample> samples{};  // the last minutes
  };

  [[nodiscard]] bool can_copy(const ServerNode& server, const std::set<Name>& lagging) const;
  void begin(const ServerNode& server);
  void measure_replicas(Open& open);
  void measure_replica(Open& open, const Name& name, Replica& replica);
  [[nodiscard]] Rebuild figures_of(const Open& open) const;
  void keep_finished(const Rebuild& rebuild);

  const Cluster& cluster_;
  LaggingReplicas lagging_;
  ThrottleMeter throttles_;
  Duration window_ = std::chrono::seconds{30};
  std::vector<std::uint32_t> served_in_;  // by node: the last incarnation that was seen serving
  std::map<NodeId, Open> open_;
  std::vector<Rebuild> finished_;
  std::pair<Duration, NodeId> longest_finished_{Duration{}, no_node};
  Instant next_measurement_{};
  Instant watched_since_{};
};

}  // namespace squall::scenarios
