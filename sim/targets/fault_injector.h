// The optional capability of a target to inject faults into processes, links, disks and clocks.
//
// The fault scheduler chooses the time and the nodes, and accounts for permitted loss. The injector samples the fault's other
// parameters from `random`, applies the effect and adds it to the fault statistics.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/random.h"
#include "core/protocol/error_code.h"
#include "sim/model/node_index.h"
#include "sim/model/stored_damage.h"
#include "sim/scenario/language/scenario.h"
#include "sim/verdict/fault_statistics.h"

namespace squall::scenarios {

struct AppliedFault {
  Duration lasts{};  // 0: instantaneous or permanent
  FaultId id = 0;
  std::string description{};     // for the timeline
  std::function<void()> undo{};  // if set, the scheduler calls it after `lasts`, unless the heal came first
  bool fails_syncs = false;      // each of its effects is a failed sync, whose data the page cache may then drop
  // All places that the fault has damaged. Empty if any of them is unknown, or is outside the segments and metadata snapshots.
  std::vector<StoredDamage> damage{};
  std::function<void()> cancel{};   // ends a fault without `undo` before its time; empty if only the heal can
  std::function<bool()> is_over{};  // set if the fault can end by itself before its time
  // Set if the damage comes later. Registers a listener that gets each place, or nothing for one outside the logs.
  std::function<void(std::function<void(std::optional<StoredDamage>)>)> watch_damage{};
  // Set if the fault slows a disk: the end of its queue, in which slowed requests stay after `undo`.
  std::function<Instant()> busy_until{};
};

// The requests that a request-level fault may count.
struct RequestScope {
  std::function<bool(NodeIndex)> has_client;
  std::vector<NodeIndex> servers;
  std::string from;  // both for people
  std::string to;
  // Called for each affected request, on the server's fiber. Must not wait.
  std::function<void(NodeIndex client, NodeIndex server, std::optional<protocol::ErrorCode> error, const std::string& effect)>
      on_effect;
};

// Samples a numeric parameter of a fault. A negative sample becomes 0.
[[nodiscard]] inline std::uint64_t sample_count(const FaultSpec& spec, std::string_view parameter, Random& random) {
  const std::int64_t sample = spec.value(parameter).draw(random);
  return sample < 0 ? 0 : static_cast<std::uint64_t>(sample);
}

// A disk call that a node is about to make, a coverage probe that it is the first in the run to hit, or a program's action.
struct NodeActivity {
  NodeIndex node = 0;
  TriggerSource source = TriggerSource::disk;
  std::string_view name;    // one of `disk_call_words`, the probe's name, the API, the output line or the written file
  std::string_view path{};  // of a disk call
  std::string_view application{};
  bool must_be_named = false;  // only a trigger with `where` counts it
};

class FaultInjector {
 public:
  virtual ~FaultInjector() = default;

  // A scenario with an unsupported fault is rejected before it starts, so the other methods see only supported kinds.
  [[nodiscard]] virtual bool supports(FaultKind kind) const = 0;

  // A process, clock or disk fault that leaves the process alive. Empty if it does not apply to the node's current state.
  [[nodiscard]] virtual std::optional<AppliedFault> inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random) = 0;
  [[nodiscard]] virtual AppliedFault inject_on_link(const FaultSpec& spec, NodeIndex from, NodeIndex to, Random& random) = 0;
  // Needed only by a target that supports a kind for which `is_request_fault` holds. `heal_network` ends these faults.
  [[nodiscard]] virtual std::optional<AppliedFault> inject_on_requests(const FaultSpec& /*spec*/, const RequestScope& /*scope*/,
                                                                       Random& /*random*/) {
    return std::nullopt;
  }
  // Likewise for `is_store_fault`. The fault affects the requests of `brokers`.
  [[nodiscard]] virtual std::optional<AppliedFault> inject_on_store(const FaultSpec& /*spec*/,
                                                                    const std::vector<NodeIndex>& /*brokers*/,
                                                                    Random& /*random*/) {
    return std::nullopt;
  }
  // crash, kill_client, power_cut and wipe. The last two also apply to a node without a process. The scheduler restarts the
  // node.
  [[nodiscard]] virtual FaultId kill(const FaultSpec& spec, NodeIndex node, Random& random) = 0;
  // Kills a broker or controller and empties its disks, which are formatted at its next start. For replace_voter, and after a
  // fault has corrupted the metadata log.
  virtual FaultId replace_disks(NodeIndex server) = 0;
  // One round of reconnect_storm. The effects count towards `fault`.
  virtual void reset_connections(NodeIndex from, NodeIndex to, FaultId fault) = 0;
  // Partitions the node from all others until `heal_network`. Needs support for `partition`.
  virtual void isolate(NodeIndex node) = 0;

  // From now on, reports all activity of `source` (disk or probe). The observer runs on the node's fiber and must not wait.
  virtual void observe(TriggerSource source, std::function<void(const NodeActivity&)> observer) = 0;
  // Calls `callback` before any node's next disk or network call, but not from within this call.
  virtual void interrupt(std::move_only_function<void()> callback) = 0;
  // Whether the node's process is in a controlled shutdown.
  [[nodiscard]] virtual bool is_stopping(NodeIndex node) const = 0;

  // Whether a fault cuts a link between the node and a server. Only a target without an inspector must know.
  [[nodiscard]] virtual bool is_cut_from_servers(NodeIndex /*node*/) const { return false; }

  virtual void heal_network() = 0;
  // Ends the node's pause, and its CPU, clock, disk and delay faults. Does not start its process.
  virtual void heal_node(NodeIndex node) = 0;
  // The process finishes no work for this long. It is no fault. Only a target with an inspector must implement it.
  virtual void hold_cores(NodeIndex /*node*/, Duration /*time*/) {}
  // Only a target that calls `TargetSetup::on_disk_filled` must implement it.
  virtual void double_disk_sizes(NodeIndex /*node*/) {}
};

}  // namespace squall::scenarios
