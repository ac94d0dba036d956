// Runs the applications of a scenario. It registers nothing if there is none.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace squall::scenarios {

class ClusterRun;
class Feeds;
class ImpactMeter;
struct ApplicationsResult;
struct OutputLine;

class ApplicationsFeature {
 public:
  ApplicationsFeature(ClusterRun& run, ImpactMeter& impact, Feeds& feeds);
  ~ApplicationsFeature();
  ApplicationsFeature(const ApplicationsFeature&) = delete;
  ApplicationsFeature& operator=(const ApplicationsFeature&) = delete;

  // Call before the run starts.
  void observe_output(std::function<void(const OutputLine&)> observer);
  void repeat_preemptions(const std::string& recorded);  // likewise; see `ApplicationsResult::preemptions`
  // The next three are for a run that has stopped for good. In real time, no replica can be inspected.
  [[nodiscard]] std::vector<std::string> inspectable_replicas();
  // Adds the stacks of those replicas to the result.
  void read_stacks();
  // `debug` gets the ids of the replica's stopped processes, parents first. They are killed afterwards.
  void lend_to_debugger(const std::string& replica, const std::function<void(const std::vector<int>&)>& debug);
  // Call once, after `ImpactMeter::finish`. Null without applications.
  [[nodiscard]] std::shared_ptr<const ApplicationsResult> result(bool records_inputs);
  // Kills all programs and removes their files. The run must not advance afterwards.
  void shut_down();

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace squall::scenarios
