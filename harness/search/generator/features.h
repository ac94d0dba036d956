// The features that make up a generated scenario. Each adds its settings and workloads to the draft, and registers the roles,
// state transitions and timeouts that faults should aim at. To add one, write such a function and list it in generator.cc.
#pragma once

#include "harness/search/generator/choices.h"
#include "harness/search/generator/draft.h"

namespace squall::generator {

// topology.cc
void add_topology(Draft& draft, const Choices& choices);

// metadata_features.cc
void add_quorum(Draft& draft, const Choices& choices);
void add_ensemble(Draft& draft, const Choices& choices);
void add_migration(Draft& draft, const Choices& choices);

// broker_features.cc
void add_broker_settings(Draft& draft, const Choices& choices);
void add_topics(Draft& draft, const Choices& choices);
void add_replication(Draft& draft, const Choices& choices);

// client_features.cc
// Some workloads behave like a real client. Their timers still follow the draft's time unit.
void sample_profile(const Draft& draft, Table& workload, const Choices& choices);
void add_producers(Draft& draft, const Choices& choices);
void add_consumers(Draft& draft, const Choices& choices);
void add_admin_clients(Draft& draft, const Choices& choices);
void add_znode_clients(Draft& draft, const Choices& choices);

// group_feature.cc
void add_groups(Draft& draft, const Choices& choices);

// compaction_feature.cc
void add_compaction(Draft& draft, const Choices& choices);

// transaction_feature.cc
void add_transactions(Draft& draft, const Choices& choices);

// stale_replica_feature.cc
void add_stale_replica(Draft& draft, const Choices& choices);

// tiered_feature.cc
void add_tiered_storage(Draft& draft, const Choices& choices);

// fault_patterns.cc
void add_fault_patterns(Draft& draft, const Choices& choices);

// disk_patterns.cc
void add_disk_patterns(Draft& draft, const Choices& choices);

// stale_epoch_patterns.cc
void add_stale_epoch_patterns(Draft& draft, const Choices& choices);

// storage_feature.cc
void add_storage_faults(Draft& draft, const Choices& choices);

// api_feature.cc
void add_api_clients(Draft& draft, const Choices& choices);

// security_feature.cc
void add_security(Draft& draft, const Choices& choices);

// operator_feature.cc
void add_operator_steps(Draft& draft, const Choices& choices);

}  // namespace squall::generator
