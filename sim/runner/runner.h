// One run of a scenario with one seed: the cluster of a target, its clients, its faults, its checks, its verdict.
//
// Phases: the cluster comes up and the topics are made; the workloads run under faults for `run.duration` (safety); all that
// can be healed is healed, and every partition must work again (liveness); the workloads end; everything is read once more from
// log start to log end; all processes stop. A finding ends the run at once.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/runtime/product_event.h"
#include "sim/engine/faults/firing.h"
#include "sim/engine/node_states.h"
#include "sim/features/groups/group_measures.h"
#include "sim/features/records/history/stays_available.h"
#include "sim/model/tally.h"
#include "sim/record/run_record.h"
#include "sim/runner/check_results.h"
#include "sim/runner/differences.h"
#include "sim/scenario/language/scenario.h"
#include "sim/scenario/plan/run_id.h"
#include "sim/targets/messages.h"
#include "sim/targets/tier_inspector.h"
#include "sim/verdict/finding.h"
#include "sim/verdict/impact/impact.h"
#include "sim/verdict/impact/journal.h"
#include "sim/verdict/impact/write_event.h"
#include "sim/verdict/series.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios {

struct Progress {
  std::string_view phase;
  Instant at;
  Instant until;  // when the phase ends at the latest
  const Tally& tally;
};

class ApplicationsFeature;
class ClusterRun;
class ImpactMeter;
class Target;
struct ApplicationsResult;
struct HostedResult;
struct OutputLine;
struct ReachedState;
struct RunResult;

struct RunnerOptions {
  std::uint64_t seed = 1;
  bool keep_events = false;                       // for a trace file
  std::optional<Duration> until;                  // stop there; may be set while the run goes on
  std::optional<runtime::EventName> break_on;     // stop at such an event,
  std::uint64_t break_count = 1;                  // at the how-manieth
  std::function<void(const Progress&)> progress;  // about every 100 virtual milliseconds
  std::function<void(const runtime::ProductEvent&)> on_event;
  std::function<void(const Firing&)> on_fault;  // one that struck something
  WriteObserver on_write;
  std::function<void(const OutputLine&)> on_output;   // of applications
  bool record_inputs = false;                         // see `ApplicationsResult::inputs`
  std::string preemptions;                            // `ApplicationsResult::preemptions` of the run to repeat
  std::function<void(const ReachedState&)> on_state;  // only under faults
  std::function<void()> after_final_read;             // the servers still run
  // For recorders, which must only read.
  std::function<void(const ClusterRun&)> on_cluster;  // once for each cluster, before it has nodes
  std::function<void()> before_result;                // the run has ended, and its clusters still exist
  bool measures_waits = false;                        // for a report of this run
  // `until` or `break_on` has stopped the run. The applications still stand where they were.
  std::function<void(ApplicationsFeature&)> on_interrupt;
  // If set, it advances the run under faults, instead of a wait for `run.duration`.
  std::function<void(ClusterRun&, ImpactMeter&)> serve;
  bool apache_kafka = false;  // the servers are not Squall's
  // The process ends after this run: the cluster is not taken apart, and nothing is told of how its nodes stand.
  bool ends_process = false;
  // Is given what ends the run from within, for an assert that failed: the result so far, and in it a finding of
  // `nothing_asserts`.
  std::function<void(std::function<RunResult(const std::string& what)>)> on_assert;
};

enum class Verdict : std::uint8_t {
  held,         // all checks held, and the run did enough to mean it
  failed,       // a check found its property broken
  did_nothing,  // a gate is closed: the run proves nothing
  interrupted,  // by `until` or `break_on`, before its end
};
[[nodiscard]] std::string_view to_string(Verdict verdict);

// What is known only of a run on real processes.
struct RealRun {
  std::string target;                         // such as "squall" or "kafka-4.4.0"
  std::string option;                         // the value of --target
  std::vector<std::string> ignored_settings;  // scenario keys that only the simulator applies
  std::string kept_directory;                 // empty if the logs and data were removed
};

struct ComponentResult {
  struct Step {
    std::string operation;
    std::string result;
  };
  std::string name;
  std::string settings;
  std::vector<Step> steps;    // up to the first finding
  std::string mismatch_code;  // its finding refers to this
};

struct RunResult {
  Verdict verdict = Verdict::held;
  bool broke_on_event = false;  // `break_on` happened
  std::string id;
  std::uint64_t seed = 0;
  std::string trace;  // the hash, as text
  Duration virtual_time{};
  std::uint64_t events = 0;     // steps of the simulation
  std::uint64_t crossings = 0;  // records of the trace
  std::vector<Finding> findings;
  std::vector<std::string> gates;     // those that are closed
  std::size_t interim_anomalies = 0;  // so many of the first gates are anomalies between episodes
  std::vector<CheckResult> checks;
  Tally tally;
  std::vector<FaultEntry> faults;  // the ledger, with what each struck
  std::uint64_t faults_that_hit = 0;
  std::vector<TimelineEntry> timeline;
  std::vector<std::pair<std::string, std::uint64_t>> event_counts;
  std::vector<std::pair<std::string, std::uint64_t>> reached;  // all points, and how often; 0: not at all
  std::vector<TracedEvent> traced;
  std::vector<std::string> nodes;  // names by index
  // Unless it held: what came before the end, and how things stood there.
  std::vector<std::string> last_events;
  std::vector<Message> last_messages;
  std::vector<NodeState> states;
  Latencies latencies;
  Histogram without_leader;  // of partitions, from the beginning of the workloads to their end, seen every 100 ms
  SeriesSet series;          // in the same time
  Duration longest_gap{};
  Duration longest_failover{};  // without an active controller, seen every 100 ms
  Duration available_after_heal{};
  std::vector<GroupMeasures> groups;
  std::optional<TierMeasures> tiers;  // with a [store]
  Impact impact;
  RunRecord record;
  std::deque<RecordedEvent> journal;                       // of the cluster that has failed, or else of the first
  std::optional<RealRun> real;                             // empty on the simulator
  std::shared_ptr<const ApplicationsResult> applications;  // null without an [[application]]
  std::shared_ptr<const HostedResult> hosted;              // null unless the servers are programs in virtual time
  std::shared_ptr<const ComponentResult> component;        // if set, no cluster was measured
  std::vector<KnownDifference> differences;                // those that the run touched
};

// Set for a scenario that has been scaled down (sim/runner/scale/).
struct ScaleHooks {
  // True while the workloads run. The preload and the final read are not measured, and need not take hours.
  std::function<void(bool)> set_timed;
  std::function<void(RunResult&)> to_real_units;
};

// A target serves one run. Returns an error for a scenario that needs a capability that the target lacks, or that the servers
// reject. The result has the checks that inspect nodes only if the target has an inspector.
[[nodiscard]] std::expected<RunResult, LanguageError> run_on_target(const Scenario& scenario, Target& target,
                                                                    const RunnerOptions& options, const ScaleHooks& scale = {});

}  // namespace squall::scenarios
