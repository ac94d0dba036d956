// Fires the faults of a run: at times, on events, after each other, again and again; and lifts them all at the end.
// Each cluster has a scheduler. That of the first cluster fires all faults, and hands each to the scheduler of its node.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/engine/cluster.h"
#include "sim/engine/faults/firing.h"
#include "sim/engine/faults/node_roles.h"
#include "sim/engine/faults/trigger_filter.h"
#include "sim/engine/operator/operator_steps.h"
#include "sim/model/cluster_model.h"
#include "sim/targets/fault_injector.h"

namespace squall::scenarios {

// The outcome of `FaultScheduler::add`.
struct Addition {
  enum class State : std::uint8_t { injected, scheduled, skipped, no_target };  // skipped: by `chance` or `times`
  State state{};
  Firing firing{};
  std::vector<std::string> descriptions{};  // one for each node or link, as in the timeline
};

// A fault that has not ended. An active one has a status for each of its nodes or links.
struct FaultStatus {
  enum class State : std::uint8_t { active, running, scheduled };  // running: an operator step
  const FaultSpec* spec = nullptr;
  State state{};
  std::string description{};
  Instant since{};
  Instant until = end_of_time;
  std::uint64_t effects = 0;
};

// A pause, a crash or a wipe of a server that the scenario has not scripted.
struct LoadFault {
  FaultKind kind{};
  NodeIndex node = 0;
  Duration lasts{};
  std::string name;
  std::string description;  // for the timeline
  bool is_by_load = true;   // false if it is a part of a restart that the scenario has asked for
};

// The links that a link fault affects, each once. They lead from each node in `from` to each node that is only in `to`. If
// there is no such node, they connect all the nodes.
[[nodiscard]] std::vector<std::pair<NodeIndex, NodeIndex>> links_between(const std::vector<NodeIndex>& from,
                                                                         const std::vector<NodeIndex>& to);

// Injects the process faults of nodes on which an external program runs.
class ProgramFaults {
 public:
  virtual ~ProgramFaults() = default;
  [[nodiscard]] virtual bool has_program(NodeIndex node) const = 0;
  // Empty if the fault does not apply to the program in its present state.
  [[nodiscard]] virtual std::optional<AppliedFault> inject(const FaultSpec& spec, NodeIndex node, Random& random) = 0;

  std::function<AppliedFault(const FaultSpec&, Random&)> inject_on_stubs;
};

class FaultScheduler final {
 public:
  static constexpr std::size_t added_faults_max = 10'000;

  FaultScheduler(Cluster& cluster, ClusterModel& model, CheckList& checks);
  // Adds an observer, unless it is empty.
  void on_fire(std::function<void(const Firing&)> observer);

  void add_cluster(FaultScheduler& other);

  // Schedules the faults with `at = "launch"`. `programs` must outlive the run.
  void launch(ProgramFaults& programs);
  // Counts a program's activity for `on` triggers. Returns whether a fault fires at this instant (not inside this call).
  bool program_activity(const NodeActivity& activity);
  // Faults at times are scheduled from `run.begun` on; events count from this call.
  void start();
  // The run has branched off. What faults that are still to fire draw comes from the target's seed as it is now; and
  // between `start` and `heal` one of the swarm's fires once more, soon: while the state that was worth a branch still lasts.
  void branch(std::uint64_t step);
  // A product event: may fire faults (not inside this call).
  void event(const runtime::ProductEvent& event);
  // The workloads have filled a disk. That is a disturbance until the heal, which doubles the size of all disks.
  // Returns false if it was already full.
  bool disk_filled(NodeIndex node);
  // In load_faults.cc. Call it outside any fiber, at any time of the run.
  void inject_by_load(const LoadFault& fault);
  // Likewise. Records that the name of a new pod does not lead to it for this long.
  void record_late_name(NodeIndex node, Duration lasts, std::string description);
  // Its description; empty if there was none.
  [[nodiscard]] const std::string& last_load_crash() const { return last_load_crash_; }
  // No fault fires any more, and what can be lifted is: links, disks, clocks' drift, pauses; nodes that are down are started.
  void heal();
  // Operator steps that have started continue after the heal.
  [[nodiscard]] OperatorSteps& steps() { return steps_; }

  // ---- on_demand.cc: between `start` and `heal`, if the plan has outside clients; errors name the key and the remedy ----
  // Adds a fault to the plan. Without a trigger or delay it is injected during this call.
  [[nodiscard]] std::expected<Addition, std::string> add(FaultSpec spec);
  // Ends the fault, which then never fires again. False if it had already ended.
  [[nodiscard]] std::expected<bool, std::string> heal_one(std::string_view name);
  // Like `heal`, but the scenario's own faults still fire. Returns the names of those that it ended or cancelled.
  std::vector<std::string> heal_all();
  [[nodiscard]] std::vector<FaultStatus> statuses() const;

 private:
  struct Armed {
    const FaultSpec* spec = nullptr;
    Random random;
    std::int64_t left = 0;           // firings; INT64_MAX: without end
    std::int64_t events_needed = 0;  // until the next firing
    std::int64_t events_seen = 0;
    std::int64_t scheduled = 0;  // firings that wait for their time
    bool withdrawn = false;      // healed on request
  };
  // The part of a firing that affects one node or link.
  struct Active {
    std::size_t armed = 0;
    Instant since{};
    Instant until{};
    std::size_t entry = 0;  // in the timeline
    AppliedFault fault;
  };

  // The node whose activity triggered a fault, if it has an `on` trigger.
  using EventNode = std::optional<NodeIndex>;

  [[nodiscard]] FaultScheduler& owner_of(NodeIndex node);
  // The nodes that the selector matches now, in any cluster. Adds their names to this member of the firing.
  [[nodiscard]] std::vector<NodeIndex> select(const Selector& selector, Random& random,
                                              std::vector<std::string> Firing::* names);
  void arm(const FaultSpec& spec, const std::string& stream);
  void await_trigger(std::size_t index);
  void schedule(std::size_t index, Duration delay, EventNode event_node = {});
  // False if it found no target.
  bool fire(std::size_t index, EventNode event_node = {});
  void record_fault(const FaultSpec& spec, const std::vector<AppliedFault>& applied, Duration lasts);
  void start_step(std::size_t index);
  void follow(const std::string& name, bool end);
  // `occurrence` is a ProductEvent or a NodeActivity.
  template <class Occurrence>
  void count(const Occurrence& occurrence);

  void restore_cluster();
  void enlarge_filled_disks();

  // ---- on_demand.cc ----
  // The fault has just got the last entry of the timeline.
  void note_active(std::size_t index, const AppliedFault& fault);
  void end_early(const Active& one);
  [[nodiscard]] bool is_active(const Active& one) const;
  [[nodiscard]] static bool is_waiting(const Armed& armed);
  // The newest fault of this name.
  [[nodiscard]] std::optional<std::size_t> find(std::string_view name) const;

  // ---- fault_actions.cc: each appends the faults that it could inject ----
  using Injected = std::vector<AppliedFault>;
  [[nodiscard]] Injected inject(const FaultSpec& spec, Random& random);
  void inject_on_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void inject_on_requests(const FaultSpec& spec, std::vector<NodeIndex> servers, Random& random, Injected& into);
  void degrade_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void go_down(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void lose_server(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void pause_node(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  // Returns the function that ends the downtime.
  [[nodiscard]] std::function<void()> keep_down(NodeIndex node, FaultId fault);
  void storm(const FaultSpec& spec, Random& random, Injected& into);
  // Schedules the fault's `undo`, if it has one.
  void add_injected(AppliedFault fault, Injected& into);
  // load_faults.cc
  [[nodiscard]] FaultId kill_unscripted(const FaultSpec& spec, NodeIndex node);
  // voter_changes.cc
  void change_voters(const FaultSpec& spec, NodeIndex node, Random& random, Injected& into);
  void lose_voter_disk(ServerNode& server, Duration lasts, Injected& into);

  // Runs `undo` after `lasts`, unless everything was healed before. Faults that start at that instant are injected first, so
  // that adjacent faults leave no gap.
  void later(Duration lasts, std::function<void()> undo);
  // Runs `start` after `delay`, and before any `undo` of that instant.
  void start_after(Duration delay, std::function<void()> start);

  Cluster& cluster_;
  ClusterModel& model_;
  FaultScheduler* first_ = this;
  std::vector<FaultScheduler*> clusters_{this};                 // complete only in `first_`
  bool is_selected_ = false;                                    // the current firing has a node of this cluster
  FaultInjector* injector_ = cluster_.target.fault_injector();  // null only if the plan has no fault that needs it
  NodeRoles roles_{cluster_};
  TriggerFilter filter_{cluster_};
  OperatorSteps steps_;
  std::deque<Armed> armed_;  // as the plan's faults; a running step refers to its element
  std::vector<Active> active_;
  std::multiset<Instant> pending_starts_;
  std::vector<std::function<void()>> waiting_ends_;  // due now, after the starts of this instant
  std::function<void(const Firing&)> on_fire_;
  Firing firing_;           // the one under way
  RecordedFault selected_;  // its nodes
  ProgramFaults* programs_ = nullptr;
  std::uint64_t immediate_firings_ = 0;  // of `on` triggers
  bool started_ = false;
  bool over_ = false;
  std::set<NodeIndex> restarted_after_heal_;
  std::set<NodeIndex> filled_disks_;  // since the last heal
  bool awaits_events_ = false;
  std::string last_load_crash_;
};

}  // namespace squall::scenarios
