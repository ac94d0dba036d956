// The procedure of each operator step. Each blocks its fiber until the step is done or rejected.
// A `throttle` is in bytes per second; 0 means none.
#pragma once

#include <span>

#include "sim/engine/operator/running_step.h"

namespace squall::scenarios {

[[nodiscard]] StepResult run_add_broker(RunningStep& step);
[[nodiscard]] StepResult run_remove_broker(RunningStep& step, std::span<const NodeIndex> targets, std::int64_t throttle);
[[nodiscard]] StepResult run_unregister_broker(RunningStep& step, std::span<const NodeIndex> targets);
[[nodiscard]] StepResult run_replace_broker(RunningStep& step, std::span<const NodeIndex> targets, Random& random);
[[nodiscard]] StepResult run_reassign(RunningStep& step, std::int64_t throttle);
// `on_request` gets the new number of partitions before it is requested.
[[nodiscard]] StepResult run_add_partitions(RunningStep& step, std::int64_t count,
                                            const std::function<void(std::int32_t)>& on_request);
[[nodiscard]] StepResult run_alter_config(RunningStep& step);
[[nodiscard]] StepResult finalize_features(RunningStep& step, const std::string& release);
[[nodiscard]] StepResult run_rolling_restart(RunningStep& step, std::span<const NodeIndex> targets, Random& random);

// The step without a link. `on_deleted` is called before the topic is created again.
[[nodiscard]] StepResult run_recreate_topic(RunningStep& step, Duration pause,
                                            const std::function<void(const std::string&)>& on_deleted);
// Deletes the step's topic, which has this id, calls `between` unless it is empty, and creates the topic again.
[[nodiscard]] StepResult replace_topic(RunningStep& step, Uuid id, std::int32_t partitions,
                                       const std::function<void()>& between = {});
// Repeats a request that changes a topic. `repeated` is the error that a retry gets if an earlier attempt has succeeded.
[[nodiscard]] StepResult change_topic(RunningStep& step, const std::string& what, protocol::ErrorCode repeated,
                                      const std::function<client::Result<client::Outcome>(Instant)>& send);
// Sets the throttle, reassigns the partitions, waits for them, and removes the throttle.
[[nodiscard]] StepResult move_replicas(RunningStep& step, const ReplicaMoves& moves, std::int64_t throttle);
// Requests them from the controller: in ZooKeeper mode, other brokers' metadata does not show reassignments.
[[nodiscard]] client::Reassignments ongoing_reassignments(RunningStep& step);
// "orders/0, orders/1 and 7 more"
[[nodiscard]] std::string moved_partitions_text(const ReplicaMoves& moves);
// "retention.ms=1000, segment.ms=500"
[[nodiscard]] std::string settings_text(const StepSpec& step);

}  // namespace squall::scenarios
