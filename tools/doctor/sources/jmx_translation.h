// Translates Kafka's JMX metrics into Squall's, so that the diagnosis needs only one vocabulary.
#pragma once

#include "tools/doctor/model/observation.h"
#include "tools/doctor/sources/node_ids.h"

namespace squall::doctor {

// `jmx` has the canonical names of jmx_names.h. Only `nodes` are translated, and their labels go into squall_node_info.
void translate_jmx_metrics(const SeriesSet& jmx, const NodeTargets& nodes, const NodeIds& ids, Observation& observation);

}  // namespace squall::doctor
