// Fires the faults of a run: at times, on events, after each other, again and again; and lifts them all at the end.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "harness/context/context.h"
#include "harness/faults/firing.h"
#include "harness/faults/node_roles.h"
#include "harness/faults/trigger_filter.h"
#include "harness/operator/operator_steps.h"
#include "harness/targets/fault_injector.h"

namespace squall::scenarios {

class FaultScheduler final {
 public:
  // `on_fire` may be empty.
  FaultScheduler(RunContext& run, std::function<void(const Firing&)> on_fire);

  // Faults at times are scheduled from `run.begun` on; events count from this call.
  void start();
  // The run has branched off. What faults that are still to fire draw comes from the target's seed as it is now; and
  // between `start` and `heal` one of the swarm's fires once more, soon: while the state that was worth a branch still lasts.
  void branch(std::uint64_t step);
  // A product event: may fire faults (not inside this call).
  void event(const runtime::ProductEvent& event);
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

  // The node whose activity triggered a fault, if it has an `on` trigger.
  using EventNode = std::optional<NodeIndex>;

  void schedule(std::size_t index, Duration delay, EventNode event_node = {});
  void fire(std::size_t index, EventNode event_node = {});
  void start_step(std::size_t index);
  void follow(const std::string& name, bool end);
  // `occurrence` is a ProductEvent or a NodeActivity.
  template <class Occurrence>
  void count(const Occurrence& occurrence);

  // ---- fault_actions.cc: each appends the faults that it could inject ----
  using Injected = std::vector<AppliedFault>;
  [[nodiscard]] Injected inject(const FaultSpec& spec, Random& random);
  void inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void inject_on_requests(const FaultSpec& spec, Random& random, Injected& into);
  void degrade_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void go_down(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void storm(const FaultSpec& spec, Random& random, Injected& into);
  // Schedules the fault's `undo`, if it has one.
  void add_injected(AppliedFault fault, Injected& into);
  // voter_changes.cc
  void change_voters(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void lose_voter_disk(ServerNode& server, Duration lasts, Injected& into);

  // Runs `undo` after `lasts`, unless everything was healed before.
  void later(Duration lasts, std::function<void()> undo);

  RunContext& run_;
  FaultInjector* injector_ = run_.target.fault_injector();  // null only if the plan has no fault that needs it
  NodeRoles roles_{run_};
  TriggerFilter filter_{run_};
  OperatorSteps steps_{run_};
  std::vector<Armed> armed_;
  std::function<void(const Firing&)> on_fire_;
  Firing firing_;  // the one under way
  bool started_ = false;
  bool over_ = false;
  std::set<NodeIndex> restarted_after_heal_;
  bool awaits_events_ = false;
};

}  // namespace squall::scenarios
