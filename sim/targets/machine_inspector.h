// The optional capability of a target to see its machines and links, also if it cannot look into the servers.
// No method waits or changes the run.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/model/node_index.h"
#include "sim/verdict/fault_statistics.h"
#include "sim/world/usage.h"

namespace squall::scenarios {

// What a machine did between the last two calls of `MachineInspector::sample`.
struct MachineLoad {
  bool is_cpu_saturated = false;
  bool has_busy_background = false;  // the work for no peer took about one core
  bool has_queued_jobs = false;
  bool delays_accepts = false;         // for a connection quota
  bool is_disk_saturated = false;      // and a fiber waits for it
  bool has_serial_disk_waits = false;  // the requests of one peer waited for a disk most of the time
  sim::UsageCounts::ByPeer usage{};
  std::optional<sim::OpenDescriptors> first_shortage{};  // since the first sample
};

// The worst state of the connections that one node has opened to another.
struct PathState {
  // In rising order of harm.
  enum class Kind : std::uint8_t {
    free,
    tcp_window,
    link_bandwidth,
    network_out,
    network_in,
    delayed,         // by a fault on the connection
    retransmission,  // TCP has not sent lost packets again yet
    silent,          // the other end, or a device between the two, has forgotten the connection
  };
  Kind kind = Kind::free;
  NodeIndex node = 0;  // whose network interface is full
  FaultId fault = 0;
};

class MachineInspector {
 public:
  virtual ~MachineInspector() = default;

  // The first call starts to count the users of each machine. Costs O(nodes).
  virtual void sample() = 0;
  [[nodiscard]] virtual const MachineLoad& load(NodeIndex node) const = 0;
  // The fault that blocks all packets in one of the two directions; 0 if there is none.
  [[nodiscard]] virtual FaultId cut_by(NodeIndex one, NodeIndex other) const = 0;
  // The node has moved, and its name does not give its new address yet.
  [[nodiscard]] virtual bool has_late_name(NodeIndex node) const = 0;
  // The first call after `sample` costs O(connections).
  [[nodiscard]] virtual PathState path(NodeIndex client, NodeIndex server) = 0;
  [[nodiscard]] virtual bool is_throttled(NodeIndex client, NodeIndex server) const = 0;
};

}  // namespace squall::scenarios
