// The logs, files and exits of servers that are unmodified programs. It does nothing on other targets.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace squall::scenarios {

class ClusterRun;
class GroupChecks;
class ImpactMeter;
class TransactionChecks;
struct OutputLine;
struct ServerEvidence;
struct TimelineEntry;

class ServersFeature {
 public:
  ServersFeature(ClusterRun& run, ImpactMeter& impact, GroupChecks& groups, TransactionChecks& transactions);
  ServersFeature(const ServersFeature&) = delete;
  ServersFeature& operator=(const ServersFeature&) = delete;
  ~ServersFeature();

  [[nodiscard]] bool is_active() const { return parts_ != nullptr; }
  // `observer` gets every line, and may be empty.
  void observe_output(std::function<void(const OutputLine&)> observer);
  // Compares the replicas' files, which advances the run. Returns a reason to expect a failure at the end of the run, if it
  // finds one. Otherwise the disk errors so far no longer explain a server's failure.
  [[nodiscard]] std::optional<std::string> end_episode();
  // Adds the selected log lines to the journal and to a copy of the run's timeline. Call it once, and only if it is active.
  [[nodiscard]] ServerEvidence finish(std::vector<TimelineEntry>& timeline);

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace squall::scenarios
