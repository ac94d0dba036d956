// Translates Kafka's JMX metrics into Squall's, so that the diagnosis needs only one vocabulary.
#pragma once

#include "doctor/model/observation.h"
#include "doctor/sources/node_ids.h"

namespace squall::doctor {

// `jmx` has the canonical names of jmx_names.h. Instances that are not Kafka nodes are ignored.
void translate_jmx_metrics(const SeriesSet& jmx, const NodeIds& ids, Observation& observation);

}  // namespace squall::doctor
