// The simulator as a target: virtual time, every fault, and inspection of all nodes.
#pragma once

#include <memory>
#include <optional>

#include "sim/targets/sim/branching.h"
#include "sim/targets/sim/data_meter.h"
#include "sim/targets/sim/simulated_disk_loader.h"
#include "sim/targets/sim/simulated_faults.h"
#include "sim/targets/sim/simulated_machines.h"
#include "sim/targets/sim/simulated_nodes.h"
#include "sim/targets/target.h"

namespace squall::scenarios {

class SimulatorTarget : public Target {
 public:
  // `options` must outlive the target. `wall_start` replaces that of the options.
  explicit SimulatorTarget(const RunOptions& options, std::optional<WallTime> wall_start = std::nullopt);
  SimulatorTarget(const SimulatorTarget&) = delete;
  SimulatorTarget& operator=(const SimulatorTarget&) = delete;

  void attach(TargetSetup setup) override;
  void shut_down() override;

  [[nodiscard]] Instant now() const override { return simulation_.now(); }
  void after(Duration delay, std::move_only_function<void()> callback) override;
  [[nodiscard]] RunOutcome run_until(Instant limit, const std::function<bool()>& done) override;
  void stop() override;
  [[nodiscard]] Random fork_random(std::string_view name) override { return simulation_.fork_random(name); }

  [[nodiscard]] NodeIndex add_node(const NodeSpec& spec) override;
  [[nodiscard]] runtime::Endpoint endpoint(NodeIndex node, ListenerKind listener) const override;
  void start_server(NodeIndex node) override;
  void start_client(NodeIndex node, std::string_view process, std::function<void(runtime::World&)> main,
                    std::function<void()> on_stop) override;
  void restart(NodeIndex node) override { nodes_.machine(node).restart(); }
  void request_stop(NodeIndex node) override { nodes_.machine(node).request_stop(); }
  [[nodiscard]] ProcessState state(NodeIndex node) const override;
  [[nodiscard]] std::uint32_t incarnation(NodeIndex node) const override { return nodes_.machine(node).incarnation(); }
  [[nodiscard]] runtime::World& world(NodeIndex client) override { return nodes_.machine(client).world(); }
  [[nodiscard]] const ClusterView& view() override { return *view_; }

  [[nodiscard]] FaultId record_fault(std::string_view kind, FaultTarget subject) override;
  [[nodiscard]] FaultStatistics& fault_statistics() override { return simulation_.ledger(); }
  [[nodiscard]] ExecutionRecord execution_record() override;
  void trace_output(NodeIndex node, std::string_view bytes) override;

  [[nodiscard]] FaultInjector* fault_injector() override { return &all_.faults; }
  [[nodiscard]] NodeInspector* inspector() override { return &nodes_; }
  [[nodiscard]] MachineInspector* machines() override { return &machines_; }
  [[nodiscard]] DiskLoader* disk_loader() override { return &*all_.disk_loader; }
  [[nodiscard]] std::optional<HardwareCosts> hardware_costs() const override;
  void observe_exchanges(ExchangeListener* listener) override { nodes_.observe_exchanges(listener); }
  [[nodiscard]] Target* add_cluster() override;
  void add_wan(const std::vector<NodeIndex>& near, const std::vector<NodeIndex>& far, Duration latency,
               std::uint64_t bytes_per_second) override;

  [[nodiscard]] sim::Simulation* simulated_world() override { return &simulation_; }
  // See sim::DataScale::is_timed.
  void set_data_timed(bool is_timed) {
    if (all_.data) all_.data->scale().is_timed = is_timed;
  }

 protected:
  [[nodiscard]] sim::Simulation& simulation() { return simulation_; }
  [[nodiscard]] SimulatedFaults& simulated_faults() { return all_.faults; }
  [[nodiscard]] RequestFaults& request_faults() { return nodes_.request_faults(); }

 private:
  // The parts that all clusters share.
  struct Shared {
    const RunOptions& options;
    std::optional<WallTime> wall_start;
    std::deque<TargetSetup> setups{};
    SimulatedNetwork network{};
    std::deque<SimulatedNodes> clusters{};
    std::unique_ptr<DataMeter> data{};  // only with a scale, or a tiered preload
    BatchCatalog catalog{};
    sim::Simulation simulation{
        sim::SimulationOptions{.seed = options.seed, .wall_start = wall_start.value_or(sim::SimulationOptions{}.wall_start)}};
    std::optional<SimulatedDiskLoader> disk_loader{};
    SimulatedFaults faults{simulation, clusters.emplace_back(network)};
    std::optional<Branching> branching{};
    bool stopped = false;
    bool livelock = false;

    Shared(const RunOptions& its_options, std::optional<WallTime> start) : options{its_options}, wall_start{start} {}
  };

  explicit SimulatorTarget(Shared& all) : all_{all}, nodes_{all.clusters.emplace_back(all.network)} {}
  void set_up_simulation();
  // Repeats `run` for as long as it returns only because the run branches, or might have.
  sim::RunEnd run_across_branches(const std::function<sim::RunEnd()>& run);
  sim::RunEnd run_simulation(Instant limit, const std::function<bool()>& done);

  std::unique_ptr<Shared> owned_;  // only of the first cluster
  Shared& all_;
  sim::Simulation& simulation_ = all_.simulation;
  SimulatedNodes& nodes_;
  SimulatedMachines machines_{simulation_};
  const TargetSetup* setup_ = nullptr;
  std::unique_ptr<ClusterView> view_;
  std::vector<std::unique_ptr<SimulatorTarget>> others_;
};

}  // namespace squall::scenarios
