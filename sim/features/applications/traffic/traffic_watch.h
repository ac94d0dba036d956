// Connects a TrafficMonitor to a run: it adds real clients to the impact, and judges their traffic. Only `read_logs`, `judge`
// and an application whose retries multiply change the run. All times are the run's current time.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "sim/features/applications/traffic/activity_log.h"
#include "sim/features/applications/traffic/offset_event.h"
#include "sim/features/applications/traffic/traffic_source.h"
#include "sim/scenario/language/application_findings.h"
#include "sim/verdict/finding.h"

namespace squall::scenarios {

class ClusterRun;
class ImpactMeter;
class LeaderLogs;
struct ApplicationReport;

struct TrafficProgress {
  // Consumers have read and committed their input, no write waits, and the traffic has been still for a few seconds.
  // Applications that keep writing by themselves count once their readers keep up.
  bool is_caught_up = false;
  // A client has been stuck for so long that `judge` reports it. More waiting is useless.
  bool is_stalled = false;
  Instant last_progress_at{};  // the last new record or commit
  std::string waits_for{};     // unless caught up; such as `group "billing" has not read 12 records of orders/0`
};

class TrafficWatch {
 public:
  // Registers its hooks. Create it only for a run with real clients, and keep it until `ImpactMeter::finish` has returned.
  TrafficWatch(ClusterRun& run, ImpactMeter& impact);
  ~TrafficWatch();
  TrafficWatch(const TrafficWatch&) = delete;
  TrafficWatch& operator=(const TrafficWatch&) = delete;

  // ---- Kafka frames in plain text, without their 4-byte size; they may be malformed ----
  // The client has sent the request, which may never reach the broker.
  void request(TrafficConnectionId connection, const TrafficSource& source, NodeId broker, ByteView frame);
  // The response was passed to the client's socket.
  void response(TrafficConnectionId connection, ByteView frame);
  // Ignores a connection that is unknown or closed.
  void closed(TrafficConnectionId connection);

  [[nodiscard]] LeaderLogs& logs();
  // For what the frames do not show. `error` is a word of met_errors.h.
  void met_error(const std::string& application, std::string_view error);
  // The errors that the applications have met in that time.
  [[nodiscard]] std::set<std::string> errors_met(const std::string& application, Instant from, Instant until) const;
  // An operator is about to delete the topic, or has done so.
  void topic_deleted(const std::string& topic);

  // ---- the life cycle ----
  // The end of a process closes its connections.
  void process_changed(const TrafficSource& source, ProcessChange change);
  void process_failed(const TrafficSource& source, FindingKind kind, std::string evidence);
  // Poll it once the faults have ended and the workloads have stopped writing.
  [[nodiscard]] TrafficProgress progress();
  // Unlike `progress`, these may be called while the workloads write.
  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] std::vector<TrafficSource> stalled_sources() const;
  // Whether all brokers serve, and all replicas are in sync.
  [[nodiscard]] bool is_cluster_in_sync() const;
  // Whether the consumers have read and committed the records from before `time`, and no request of that age waits.
  [[nodiscard]] bool has_finished_input(Instant time) const;
  // Whether the traffic so far fails a check. It does not read the logs.
  [[nodiscard]] bool would_fail() const;
  // Whether the scenario allows `no_progress`.
  [[nodiscard]] bool allows_stalls() const;
  [[nodiscard]] ActivityLog& activities();
  // Each is a stall, and an outage. The notes go into the impact.
  void set_silences(std::vector<Silence> silences, const std::vector<std::string>& notes);
  // The fetches of applications, and their commits that were not rejected or aborted, in time order.
  [[nodiscard]] std::vector<OffsetEvent> offset_events() const;
  // The applications that have written each topic.
  [[nodiscard]] std::map<std::string, std::set<std::string>> topic_writers() const;
  [[nodiscard]] std::map<std::string, std::string> transaction_owners() const;
  // Call before the applications are stopped for good. Lag, outages and progress are measured until here.
  void end_measuring();
  // Compares the writes with the leaders' logs. Call it after the recovery, while the servers run; it may advance the run.
  void read_logs();
  // Calls `read_logs`, and fails a check for each finding that fails the run and for each breached bound. A run with fewer
  // requests than `requests_min` becomes inconclusive. It works in a stopped run too; a second call does nothing.
  void judge();

  // ---- final once `ImpactMeter::finish` has returned; they do not use the run ----
  [[nodiscard]] const ApplicationReport& report() const;
  // For a caller that does not use `judge`.
  [[nodiscard]] const std::vector<Finding>& failures() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace squall::scenarios
