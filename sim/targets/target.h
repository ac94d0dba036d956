// A target is the cluster that a scenario runs on: its clock, its nodes and their processes.
//
// The harness decides what happens and when. It supervises the processes, resolves selectors against `view()`, schedules faults
// and runs the workloads. The target carries out each action. The core below is enough for workloads, restarts and the checks
// on client history; injecting other faults and inspecting nodes are optional capabilities.
//
// The harness calls a target from one thread. Callbacks and client code run on that thread, and only during `run_until` and
// `shut_down`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/random.h"
#include "core/base/time.h"
#include "core/runtime/product_event.h"
#include "core/runtime/world.h"
#include "sim/model/node_index.h"
#include "sim/scenario/plan/run_id.h"
#include "sim/targets/hardware_costs.h"
#include "sim/verdict/fault_statistics.h"

namespace squall::broker {
class BrokerConfig;
}

namespace squall::broker {
class GroupObserver;
}

namespace squall::sim {
class Simulation;
}

namespace squall::scenarios {

class DiskLoader;
class ClusterView;
class ExchangeListener;
class FaultInjector;
class MachineInspector;
class NodeInspector;
class ServerPrograms;
struct Plan;
struct Scenario;
struct ServerPlan;

enum class NodeRole : std::uint8_t { server, client, zookeeper };

struct NodeSpec {
  NodeRole role = NodeRole::client;
  std::string name;
  const ServerPlan* server = nullptr;  // for `NodeRole::server`
  std::int64_t zookeeper_id = 0;       // for `NodeRole::zookeeper`, from 1
};

enum class ProcessState : std::uint8_t { stopped, powered_off, running, paused };
enum class ListenerKind : std::uint8_t { client, controller };
enum class RunOutcome : std::uint8_t { returned, livelock };

// The settings for one start of a broker or controller.
struct ServerLaunch {
  std::shared_ptr<const broker::BrokerConfig> config;
  std::string cluster_id;         // for formatting new storage
  bool repairs_metadata = false;  // an operator runs `squall-broker repair-metadata` first
};

// Receives the life cycle of server processes, and supplies their settings. No method waits.
class ProcessListener {
 public:
  virtual ~ProcessListener() = default;

  // ---- brokers and controllers ----
  // Called at each start, before the process reads its configuration.
  [[nodiscard]] virtual ServerLaunch launching(NodeIndex node) = 0;
  virtual void started_serving(NodeIndex node) = 0;
  virtual void stopped_serving(NodeIndex node) = 0;
  // False as soon as the harness starts to stop or kill the server.
  [[nodiscard]] virtual bool is_serving(NodeIndex node) const = 0;
  // Whether the active controller is a ZooKeeper-mode broker. A migration changes this.
  [[nodiscard]] virtual bool controller_is_in_zookeeper() const = 0;

  // When the server's certificate is to expire; empty: never.
  [[nodiscard]] virtual std::optional<Instant> certificate_expiry(NodeIndex /*node*/) const { return std::nullopt; }

  // ---- all servers, including ZooKeeper ----
  virtual void start_failed(NodeIndex node, const std::string& reason, bool corrupt_metadata) = 0;
  virtual void fatal_error(NodeIndex node, const std::string& reason) = 0;
  // The process exited by itself or on request. Not called for a process that a fault killed.
  virtual void exited(NodeIndex node) = 0;
};

// All references stay valid until `Target::shut_down` returns.
struct TargetSetup {
  const Scenario& scenario;
  const Plan& plan;
  ProcessListener& processes;
  std::function<void(const runtime::ProductEvent&)> on_event;  // only a target with an inspector must call it
  std::function<void(std::uint64_t step)> on_branch;           // `fork_random` uses a new seed from now on
  // Creates the observer for a new process of a broker. Only a target with an inspector must call it.
  std::function<broker::GroupObserver*(NodeIndex)> observe_groups{};
  // Fails the run for something that only the target sees, such as a server that died of a signal. `check` is a literal.
  std::function<void(std::string_view check, const std::string& what)> on_violation{};
  // A disk of the node has run out of space without a fault. Only the simulator calls it.
  std::function<void(NodeIndex)> on_disk_filled{};
};

// What identifies a run on a deterministic target. Other targets leave it empty.
struct ExecutionRecord {
  std::string trace_hash;
  std::uint64_t steps = 0;
  std::uint64_t trace_records = 0;
  std::vector<Branch> branches;
  std::vector<std::string> last_events;
};

class Target {
 public:
  virtual ~Target() = default;

  // Called once, before the first node is added.
  virtual void attach(TargetSetup setup) = 0;
  // Ends every process and client fiber. Called once, last, unless the program is about to exit.
  virtual void shut_down() = 0;

  // ---- time ----
  [[nodiscard]] virtual Instant now() const = 0;
  // Calls `callback` after `delay`, never from within this call. The callback must not wait.
  virtual void after(Duration delay, std::move_only_function<void()> callback) = 0;
  // Lets the cluster run until `limit`, until `done` (may be empty) is true, or until `stop`.
  [[nodiscard]] virtual RunOutcome run_until(Instant limit, const std::function<bool()>& done) = 0;
  // Ends the current `run_until` early. The harness does not call `run_until` again.
  virtual void stop() = 0;
  // A random stream that depends only on the seed and `name`.
  [[nodiscard]] virtual Random fork_random(std::string_view name) = 0;

  // ---- nodes ----
  [[nodiscard]] virtual NodeIndex add_node(const NodeSpec& spec) = 0;
  // The address of a server, whether or not it is running.
  [[nodiscard]] virtual runtime::Endpoint endpoint(NodeIndex node, ListenerKind listener) const = 0;
  // The first start of a broker, controller or ZooKeeper server.
  virtual void start_server(NodeIndex node) = 0;
  // The first start of a client: runs `main` in a fiber with the node's `World`. `process` must be a literal.
  // Until a restart, `request_stop` runs `on_stop` in another fiber; if that is empty, it cancels `main`.
  virtual void start_client(NodeIndex node, std::string_view process, std::function<void(runtime::World&)> main,
                            std::function<void()> on_stop) = 0;
  // Starts the node's process again, with the same storage. The node must have no process.
  virtual void restart(NodeIndex node) = 0;
  // Requests a controlled shutdown, and does not wait for it. Does nothing if the node has no process.
  virtual void request_stop(NodeIndex node) = 0;
  [[nodiscard]] virtual ProcessState state(NodeIndex node) const = 0;
  // The number of starts so far.
  [[nodiscard]] virtual std::uint32_t incarnation(NodeIndex node) const = 0;
  // The `World` of a client that has been started.
  [[nodiscard]] virtual runtime::World& world(NodeIndex client) = 0;
  // The current controller, leaders and ISRs, against which selectors are resolved. Available once the servers are added.
  [[nodiscard]] virtual const ClusterView& view() = 0;

  // Running or paused.
  [[nodiscard]] bool has_process(NodeIndex node) const {
    const ProcessState current = state(node);
    return current == ProcessState::running || current == ProcessState::paused;
  }

  // ---- results ----
  // Records a fault that the harness carries out itself, such as a restart. It has had no effect yet.
  [[nodiscard]] virtual FaultId record_fault(std::string_view kind, FaultTarget subject) = 0;
  [[nodiscard]] virtual FaultStatistics& fault_statistics() = 0;
  [[nodiscard]] virtual ExecutionRecord execution_record() { return {}; }
  // Adds the output of a node's program to the trace hash.
  virtual void trace_output(NodeIndex /*node*/, std::string_view /*bytes*/) {}

  // ---- optional capabilities; null if the target lacks them ----
  [[nodiscard]] virtual FaultInjector* fault_injector() { return nullptr; }
  [[nodiscard]] virtual NodeInspector* inspector() { return nullptr; }
  [[nodiscard]] virtual MachineInspector* machines() { return nullptr; }
  [[nodiscard]] virtual ServerPrograms* server_programs() { return nullptr; }
  // For the addresses of simulated machines. A node's index is the same there.
  [[nodiscard]] virtual sim::Simulation* simulated_world() { return nullptr; }
  [[nodiscard]] virtual DiskLoader* disk_loader() { return nullptr; }
  [[nodiscard]] virtual std::optional<HardwareCosts> hardware_costs() const { return std::nullopt; }
  // A target for another cluster, with the same clock, network, object store and node numbers. It lives as long as this one.
  [[nodiscard]] virtual Target* add_cluster() { return nullptr; }
  // Reports every Kafka request to the cluster's servers from now on. Null ends the reports.
  virtual void observe_exchanges(ExchangeListener*) {}
  // Puts a WAN between two sets of nodes. A target with an inspector must implement it. A bandwidth of 0 is no limit.
  virtual void add_wan(const std::vector<NodeIndex>& /*near*/, const std::vector<NodeIndex>& /*far*/, Duration /*latency*/,
                       std::uint64_t /*bytes_per_second*/) {}
};

}  // namespace squall::scenarios
