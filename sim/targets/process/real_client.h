// One client node of a run on real processes, through all its starts. It runs in the harness's own process.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "sim/targets/process/client_world.h"
#include "sim/targets/process/real_node.h"

namespace squall::scenarios {

class RealClient final : public RealNode {
 public:
  RealClient(runtime::LinuxWorld& host, const ClusterLayout& cluster, std::string address, Random random)
      : host_{host}, cluster_{cluster}, address_{std::move(address)}, random_{random} {}

  // As `Target::start_client`.
  void start(std::string_view process, std::function<void(runtime::World&)> main, std::function<void()> on_stop);
  void restart() override;
  void request_stop() override;
  void kill() override;
  void pause() override;
  void resume() override;

  [[nodiscard]] ProcessState state() const override;
  [[nodiscard]] bool is_stopping() const override { return state() != ProcessState::stopped && stop_requested_; }
  [[nodiscard]] std::uint32_t incarnation() const override { return static_cast<std::uint32_t>(worlds_.size()); }
  [[nodiscard]] runtime::World& world() { return worlds_.back(); }
  // Whether no fiber of any incarnation is left. It must be true before the client is destroyed.
  [[nodiscard]] bool has_unwound() const;

 private:
  void run_main(ClientWorld& world, const ClientWorld* previous);

  runtime::LinuxWorld& host_;
  const ClusterLayout& cluster_;
  std::string address_;
  Random random_;
  std::string_view process_;
  std::function<void(runtime::World&)> main_;
  std::function<void()> on_stop_;
  std::deque<ClientWorld> worlds_;
  runtime::FiberId main_fiber_;  // set while `main_` runs
  bool stop_requested_ = false;
};

}  // namespace squall::scenarios
