// The simulator with unmodified programs as its servers: Apache Kafka, ZooKeeper or `squall-broker`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/targets/hosted/hosted_faults.h"
#include "sim/targets/hosted/program_set.h"
#include "sim/targets/hosted/server_files.h"
#include "sim/targets/server_programs.h"
#include "sim/targets/sim/simulator_target.h"

namespace squall::scenarios {

class HostedTarget final : public SimulatorTarget, private ServerPrograms, private supervisor::Timer {
 public:
  // The references must outlive it. `on_abort` must make the runner stop.
  HostedTarget(const RunOptions& options, const ProgramSet& programs, std::function<void()> on_abort);
  // Creates the servers' host. Call it once, before the run.
  [[nodiscard]] std::expected<void, std::string> open(std::vector<JavaProgram> java);
  void set_log_levels(const ServerLogLevels& levels) { log_levels_ = levels; }

  // Why the target ended the run; empty if it did not.
  [[nodiscard]] const std::string& failure() const { return failure_; }
  [[nodiscard]] supervisor::Host& host() { return *host_; }
  [[nodiscard]] const supervisor::RecordedDelays& delays() const { return faults_.delays(); }
  // Waits for the servers that are starting. Reports a violation of `recovers` if one is not ready after `limit`.
  void await_restarts(Duration limit);
  // Call it after the run. It goes on for a moment, and returns the servers whose logs then end with a thread dump.
  [[nodiscard]] std::vector<std::string> dump_threads();

  void attach(TargetSetup setup) override;
  void shut_down() override;
  [[nodiscard]] Instant now() const override { return SimulatorTarget::now(); }
  void after(Duration delay, std::move_only_function<void()> callback) override {
    SimulatorTarget::after(delay, std::move(callback));
  }
  [[nodiscard]] NodeIndex add_node(const NodeSpec& spec) override;
  void start_server(NodeIndex node) override;
  [[nodiscard]] const ClusterView& view() override { return polled_; }
  [[nodiscard]] FaultInjector* fault_injector() override { return &faults_; }
  [[nodiscard]] ServerPrograms* server_programs() override { return this; }
  [[nodiscard]] NodeInspector* inspector() override { return nullptr; }
  [[nodiscard]] DiskLoader* disk_loader() override { return nullptr; }
  [[nodiscard]] std::optional<HardwareCosts> hardware_costs() const override { return std::nullopt; }
  [[nodiscard]] Target* add_cluster() override { return nullptr; }

 private:
  // To the name server of the programs.
  void copy_name(const sim::Node& machine);
  [[nodiscard]] WallTime wall_start() override { return simulation().options().wall_start; }
  [[nodiscard]] const ClockHistory& clocks() override { return SimulatorTarget::inspector()->clocks(); }
  void replace(NodeIndex server, const std::string& program) override;
  void set_property(NodeIndex server, const std::string& key, const std::string& value) override {
    servers_.at(server).set_property(key, value);
  }
  [[nodiscard]] std::string program_label(NodeIndex server) const override { return servers_.at(server).next_program(); }
  [[nodiscard]] bool runs_apache_kafka(NodeIndex server) const override { return servers_.at(server).runs_apache_kafka(); }
  [[nodiscard]] std::string start_failure(NodeIndex server) const override { return servers_.at(server).start_failure(); }
  void observe_servers(ServerProgramObserver& observer) override { observer_ = &observer; }
  [[nodiscard]] bool is_starting(NodeIndex server) const override { return servers_.at(server).is_starting(); }
  [[nodiscard]] std::optional<std::vector<std::string>> list_files(NodeIndex server,
                                                                   const std::string& directory) const override {
    return list_server_files(*host_, servers_.at(server).layout(), directory);
  }
  [[nodiscard]] std::optional<std::string> read_file(NodeIndex server, const std::string& path) const override {
    return read_server_file(*host_, servers_.at(server).layout(), path);
  }
  [[nodiscard]] std::vector<std::string> list_stored_segments() const override { return list_store_files(*host_, layout_); }
  [[nodiscard]] std::optional<std::string> read_stored_segment(const std::string& path) const override {
    return read_store_file(*host_, layout_, path);
  }
  void set_zookeeper_decides(bool decides) override { polled_.set_zookeeper_decides(decides); }
  [[nodiscard]] std::vector<StoredBatch> batches_on_disk(NodeIndex server, const std::string& path) override;
  [[nodiscard]] std::optional<Offset> first_unsynced_offset(NodeIndex server, const std::string& path) override;
  [[nodiscard]] bool has_pending_request(NodeIndex server, protocol::ApiKey api, Instant time) override {
    return SimulatorTarget::inspector()->has_pending_request(server, api, time);
  }
  void abort(std::string why);

  const ProgramSet& programs_;
  std::function<void()> on_abort_;
  ServerProgramObserver* observer_ = nullptr;
  ServerLogLevels log_levels_;
  std::unique_ptr<supervisor::Host> host_;
  std::unique_ptr<TargetSetup> harness_;
  ClusterLayout layout_;
  std::vector<JavaProgram> java_;
  PolledView polled_;
  std::shared_ptr<ServerTls> tls_;  // null without TLS
  std::unique_ptr<HostedCluster> cluster_;
  std::map<NodeIndex, HostedServer> servers_;
  HostedFaults faults_{simulated_faults(), simulation(), servers_};
  std::string failure_;
};

}  // namespace squall::scenarios
