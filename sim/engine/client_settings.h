// Turns a workload's client profile and settings into the options of its clients (docs/reference/clients.md).
#pragma once

#include "core/client/consumer.h"
#include "core/client/producer.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

void apply_connection_settings(const WorkloadPlan& workload, client::ClusterOptions& options);
// Neither sets a callback.
[[nodiscard]] client::ProducerOptions producer_settings(const WorkloadPlan& workload);
[[nodiscard]] client::ConsumerOptions consumer_settings(const WorkloadPlan& workload);

}  // namespace squall::scenarios
