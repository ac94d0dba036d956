// A failover as a producer sees it. It needs no server events, so it is measured in the same way on every target.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <optional>
#include <string>

#include "sim/targets/process/target_choice.h"
#include "sim/verdict/impact/write_event.h"
#include "tools/squall/compare/grid.h"

namespace squall::scenarios {

struct ClientFailover {
  Duration first_write{};  // from the fault until a new leader acknowledges a write; zero if no leader changed
  Duration outage{};       // the longest time after the fault in which a partition had records waiting and acknowledged none
};

// Receives the writes of one idempotent producer, and one fault. All times count from the start of the workloads.
class ClientFailoverWatch {
 public:
  // Each of the `brokers` leads a partition that the producer writes to.
  ClientFailoverWatch(const ComparedFault& fault, std::int64_t brokers) : fault_{fault}, brokers_{brokers} {}

  void write(const WriteEvent& event);
  void injected(Duration at, Duration lasts);

  // The fault has ended, no leader has changed for a while, and every record sent until then is acknowledged.
  [[nodiscard]] bool is_over() const;
  [[nodiscard]] bool is_overdue() const;
  // Fails if the result would not show the fault alone.
  [[nodiscard]] std::expected<ClientFailover, std::string> measured() const;

 private:
  struct Partition {
    NodeId leader = no_node;
    std::deque<Duration> pending;           // when each record in flight was sent
    std::optional<Duration> waiting_since;  // a failed record does not end the wait
  };

  void acknowledged(Partition& partition, const WriteEvent& event);

  ComparedFault fault_;
  std::int64_t brokers_;
  std::map<std::string, Partition, std::less<>> partitions_;
  Duration now_{};
  std::optional<Duration> injected_;
  Duration last_change_{};  // the end of the fault, or the latest new leader
  std::string not_ready_;   // why the cluster was not healthy when the fault was injected
  std::optional<Duration> first_write_;
  Duration outage_{};
};

// Runs the point's scenario until clients have recovered. The error says why there is no measurement.
[[nodiscard]] std::expected<ClientFailover, std::string> measure_client_failover(const TargetChoice& target,
                                                                                 const GridPoint& point, std::uint64_t seed);

}  // namespace squall::scenarios
