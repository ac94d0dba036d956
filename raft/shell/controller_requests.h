// The requests that the controller decides on, once for all who instantiate something for each of them.
#pragma once

#include "core/protocol/messages/allocate_producer_ids.h"
#include "core/protocol/messages/alter_client_quotas.h"
#include "core/protocol/messages/alter_partition.h"
#include "core/protocol/messages/alter_partition_reassignments.h"
#include "core/protocol/messages/alter_user_scram_credentials.h"
#include "core/protocol/messages/assign_replicas_to_dirs.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/protocol/messages/controller_registration.h"
#include "core/protocol/messages/create_acls.h"
#include "core/protocol/messages/create_partitions.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_acls.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/elect_leaders.h"
#include "core/protocol/messages/incremental_alter_configs.h"
#include "core/protocol/messages/list_partition_reassignments.h"
#include "core/protocol/messages/unregister_broker.h"
#include "core/protocol/messages/unregister_controller.h"
#include "core/protocol/messages/update_features.h"

#define SQUALL_CONTROLLER_REQUESTS(X) \
  X(AllocateProducerIds)              \
  X(AlterClientQuotas)                \
  X(AlterPartition)                   \
  X(AlterPartitionReassignments)      \
  X(AlterUserScramCredentials)        \
  X(AssignReplicasToDirs)             \
  X(BrokerHeartbeat)                  \
  X(BrokerRegistration)               \
  X(ControllerRegistration)           \
  X(CreateAcls)                       \
  X(CreatePartitions)                 \
  X(CreateTopics)                     \
  X(DeleteAcls)                       \
  X(DeleteTopics)                     \
  X(ElectLeaders)                     \
  X(IncrementalAlterConfigs)          \
  X(ListPartitionReassignments)       \
  X(UnregisterBroker)                 \
  X(UnregisterController)             \
  X(UpdateFeatures)
