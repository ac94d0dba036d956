// How a feature takes part in the run of one cluster. It registers its functions in its constructor.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "core/runtime/events.h"
#include "core/runtime/product_event.h"
#include "core/runtime/world.h"
#include "sim/scenario/language/error.h"

namespace squall::scenarios {

struct ClientNode;
struct WorkloadPlan;

// In the order of a run. A hook may advance the run through the `RunDriver`. None is called once the run is stopped.
enum class RunStage : std::uint8_t {
  set_up_failed,    // a violation now is reported instead of that error
  preload,          // the cluster is up, and the set-up tasks are done
  track,            // the model learns the partitions
  connect,          // to other clusters
  launch,           // programs that must be ready before the clients and faults start
  start,            // the clients and faults start next
  started,          // they have started
  load_ended,       // `run.duration` is over
  heal,             // the faults have ended, but operator steps may still run
  steps_ended,      // those are done or out of time
  isolate,          // only with `run.core`; `heal` and `steps_ended` are then repeated
  isolated,         // run by the hook that has isolated a server
  before_recovery,  // what must end before the time limits of the recovery start
  healed,           // those limits start
  probe,            // new clients must be served
  recover,          // servers and replicas
  repair,           // damaged files
  stabilise,        // clients that coordinate with each other
  recovered,
  clients_recover,  // the clients that experienced the faults must make progress
  writers_stop,     // `Cluster::sending` is false
  drain,            // readers catch up
  clients_ended,
  settle,  // background work; a scaled run is no longer timed
  final_read,
  after_final_read,
  compare,  // the state of the servers
  stop,     // the servers are stopped next
  finish,   // they have stopped
};

// Within a stage. Hooks with the same turn run in the order of their registration.
enum class Turn : std::uint8_t { early, normal, late };

// The events that most requests cause.
[[nodiscard]] constexpr bool is_traffic_event(runtime::EventName name) {
  using enum runtime::EventName;
  return name == records_appended || name == high_watermark_moved || name == records_acknowledged || name == records_consumed;
}

class Hooks {
 public:
  // Runs on the control client. Returns false, with the reason in `why`, if it has not succeeded by the deadline.
  using SetUpTask = std::function<bool(runtime::World&, Instant deadline, std::string& why)>;
  using ClientMain = std::function<void(ClientNode&, runtime::World&)>;

  explicit Hooks(std::function<bool()> is_stopped) : is_stopped_{std::move(is_stopped)} {}

  // ---- for features ----
  void on(RunStage stage, std::function<void()> hook, Turn turn = Turn::normal);
  void on_set_up(SetUpTask task, Turn turn = Turn::normal);
  // For each event of the cluster's nodes. The engine updates the model between the turns `normal` and `late`.
  // The hook is copied, so it must not be `mutable`.
  void on_event(std::function<void(const runtime::ProductEvent&)> hook, Turn turn = Turn::normal);
  // The same without the traffic events, which is much cheaper.
  void on_rare_event(std::function<void(const runtime::ProductEvent&)> hook, Turn turn = Turn::normal);
  // After each step of the driver. The engine updates the model between the turns `early` and `normal`.
  void on_sample(std::function<void()> hook, Turn turn = Turn::normal);
  // `main` is the process of each client of the workloads that `selects` accepts.
  void add_workload(std::function<bool(const WorkloadPlan&)> selects, ClientMain main);
  // While `is_active` returns true, there is no quiet period.
  void add_disturbance(std::function<bool()> is_active);
  // The scenario cannot run. From the stage `start` on, the caller must also stop the run.
  void reject(LanguageError error) { error_ = std::move(error); }
  // Makes the run inconclusive.
  void add_unmet_requirement(std::string text) { unmet_requirements_.push_back(std::move(text)); }
  // Likewise, for data that was wrong between two episodes. It may be right again at the end, but a search reports the run.
  void add_interim_anomaly(const std::string& what) { interim_anomalies_.push_back("between two episodes, " + what); }

  // ---- for the engine ----
  void run(RunStage stage) const;
  [[nodiscard]] bool set_up(runtime::World& world, Instant deadline, std::string& why) const;
  void event(const runtime::ProductEvent& event, Turn turn) const;
  // All turns of a traffic event.
  void traffic_event(const runtime::ProductEvent& event) const {
    for (const auto& [turn, hook] : traffic_events_) hook(event);
  }
  void sample(Turn turn) const;
  [[nodiscard]] const ClientMain& main_of(const WorkloadPlan& workload) const;
  [[nodiscard]] bool is_disturbed() const;
  [[nodiscard]] const std::optional<LanguageError>& error() const { return error_; }
  [[nodiscard]] const std::vector<std::string>& unmet_requirements() const { return unmet_requirements_; }
  [[nodiscard]] const std::vector<std::string>& interim_anomalies() const { return interim_anomalies_; }

 private:
  template <class Hook>
  using ByTurn = std::array<std::vector<Hook>, 3>;

  std::function<bool()> is_stopped_;
  std::map<RunStage, ByTurn<std::function<void()>>> stages_;
  ByTurn<SetUpTask> set_up_;
  ByTurn<std::function<void(const runtime::ProductEvent&)>> events_;
  std::vector<std::pair<Turn, std::function<void(const runtime::ProductEvent&)>>> traffic_events_;  // sorted by turn
  ByTurn<std::function<void()>> samples_;
  std::vector<std::pair<std::function<bool(const WorkloadPlan&)>, ClientMain>> workloads_;
  std::vector<std::function<bool()>> disturbances_;
  std::optional<LanguageError> error_;
  std::vector<std::string> unmet_requirements_;
  std::vector<std::string> interim_anomalies_;
};

}  // namespace squall::scenarios
