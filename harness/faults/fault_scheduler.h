// Fires the faults of a run: at times, on events, after each other, again and again; and lifts them all at the end.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "harness/context/context.h"
#include "harness/faults/firing.h"
#include "harness/language/selector.h"
#include "harness/operator/operator_steps.h"

namespace squall::scenarios {

class FaultScheduler final : private Roles {
 public:
  // `on_fire` may be empty.
  FaultScheduler(RunContext& run, std::function<void(const Firing&)> on_fire);

  // Faults at times are scheduled from `run.begun` on; events count from this call.
  void start();
  // The run has branched off. What faults that are still to fire draw comes from the simulation's seed as it is now; and
  // between `start` and `heal` one of the swarm's fires once more, soon: while the state that was worth a branch still lasts.
  void branch();
  // A product event: may fire faults (not inside this call).
  void event(const sim::ProductEvent& event) {
    if (!over_ && awaits_events_) count(event);
  }
  // No fault fires any more, and what can be lifted is: links, disks, clocks' drift, pauses; nodes that are down are started.
  void heal();
  // Operator steps that have started continue after the heal.
  [[nodiscard]] OperatorSteps& steps() { return steps_; }

 private:
  struct Armed {
    const FaultSpec* spec = nullptr;
    Random random;
    std::int64_t left = 0;           // firings; INT64_MAX: without end
    std::int64_t events_needed = 0;  // until the next firing
    std::int64_t events_seen = 0;
  };

  // Roles
  [[nodiscard]] std::vector<std::size_t> brokers() const override;
  [[nodiscard]] std::vector<std::size_t> numbered_broker(std::int32_t number) const override;
  [[nodiscard]] std::vector<std::size_t> numbered_controller(std::int32_t number) const override;
  [[nodiscard]] std::vector<std::size_t> controllers() const override;
  [[nodiscard]] std::vector<std::size_t> rack(std::int32_t number) const override;
  [[nodiscard]] std::vector<std::size_t> clients() const override;
  [[nodiscard]] std::vector<std::size_t> clients_of(std::string_view workload) const override;
  [[nodiscard]] std::vector<std::size_t> active_controller() const override;
  [[nodiscard]] std::vector<std::size_t> standby_controllers() const override;
  [[nodiscard]] std::vector<std::size_t> leader(std::string_view topic, std::int32_t partition) const override;
  [[nodiscard]] std::vector<std::size_t> coordinator(std::string_view group) const override;
  [[nodiscard]] std::vector<std::size_t> zookeepers() const override;
  [[nodiscard]] std::vector<std::size_t> zookeeper_leader() const override;
  [[nodiscard]] std::vector<std::size_t> zookeeper_followers() const override;
  [[nodiscard]] std::vector<std::size_t> followers(std::string_view topic, std::int32_t partition, bool in_sync) const override;
  template <class Wanted>
  [[nodiscard]] std::vector<std::size_t> servers_where(Wanted&& wanted) const;
  template <class Wanted>
  [[nodiscard]] std::vector<std::size_t> zookeepers_where(Wanted&& wanted) const;
  [[nodiscard]] sim::Node* node_at(std::size_t index) const;
  [[nodiscard]] std::vector<sim::Node*> nodes(const Selector& selector, Random& random, std::vector<std::string>& names);

  void schedule(std::size_t index, Duration delay);
  void fire(std::size_t index);
  void start_step(std::size_t index);
  void follow(const std::string& name, bool end);
  void count(const sim::ProductEvent& event);
  [[nodiscard]] bool matches(const FaultSpec& spec, const sim::ProductEvent& event) const;

  // ---- the actions; each returns how long the fault lasts, or nothing if it could not strike ----
  struct Strike {
    Duration lasts{};
    sim::FaultId fault = 0;
    std::string text;
  };
  [[nodiscard]] std::vector<Strike> strike(const FaultSpec& spec, Random& random);
  // The value of a parameter, 0 for what is below.
  [[nodiscard]] static std::uint64_t drawn(const FaultSpec& spec, std::string_view parameter, Random& random);
  // The links between two sets of nodes, each once: from each of the one to each that is only in the other; if there are none
  // of those, among them all.
  using Links = std::vector<std::pair<sim::Node*, sim::Node*>>;
  [[nodiscard]] static Links links(const std::vector<sim::Node*>& from, const std::vector<sim::Node*>& to);
  void strike_node(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  void strike_process(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  void strike_clock(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  void strike_link(const FaultSpec& spec, sim::Node& from, sim::Node& to, Random& random, std::vector<Strike>& into);
  void go_down(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  // disk_faults.cc
  struct StruckDisk;
  void strike_disk(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  [[nodiscard]] Strike slow_disk(const StruckDisk& struck);
  [[nodiscard]] Strike fill_disk(const StruckDisk& struck);
  [[nodiscard]] Strike fail_disk(const StruckDisk& struck);
  [[nodiscard]] static Strike damage_disk(const StruckDisk& struck);
  // voter_changes.cc
  void change_voters(const FaultSpec& spec, sim::Node& node, Random& random, std::vector<Strike>& into);
  void lose_voter_disk(ServerNode& server, Duration lasts, std::vector<Strike>& into);

  void storm(const FaultSpec& spec, Random& random, std::vector<Strike>& into);
  // Runs `undo` after `lasts`, unless everything was healed before.
  void later(Duration lasts, std::function<void()> undo);

  RunContext& run_;
  OperatorSteps steps_{run_};
  std::vector<Armed> armed_;
  std::function<void(const Firing&)> on_fire_;
  Firing firing_;  // the one under way
  bool started_ = false;
  bool over_ = false;
  bool awaits_events_ = false;
  std::vector<sim::Node*> slowed_;  // whose processor or clocks were changed
  std::vector<sim::Node*> drifting_;
};

}  // namespace squall::scenarios
