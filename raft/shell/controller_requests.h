// The requests that the controller decides on, once for all who instantiate something for each of them.
#pragma once

#include "protocol/messages/allocate_producer_ids.h"
#include "protocol/messages/alter_client_quotas.h"
#include "protocol/messages/alter_partition.h"
#include "protocol/messages/alter_partition_reassignments.h"
#include "protocol/messages/alter_user_scram_credentials.h"
#include "protocol/messages/assign_replicas_to_dirs.h"
#include "protocol/messages/broker_heartbeat.h"
#include "protocol/messages/broker_registration.h"
#include "protocol/messages/controller_registration.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/create_partitions.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/delete_acls.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/elect_leaders.h"
#include "protocol/messages/incremental_alter_configs.h"
#include "protocol/messages/list_partition_reassignments.h"
#include "protocol/messages/unregister_broker.h"
#include "protocol/messages/unregister_controller.h"
#include "protocol/messages/update_features.h"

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
