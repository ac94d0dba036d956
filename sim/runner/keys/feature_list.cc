// The features that add to the scenario language.
#include <array>

#include "sim/features/api/keys/api_keys.h"
#include "sim/features/applications/keys/applications_keys.h"
#include "sim/features/compaction/keys/compaction_keys.h"
#include "sim/features/groups/keys/groups_keys.h"
#include "sim/features/kubernetes/keys/kubernetes_keys.h"
#include "sim/features/link/keys/link_keys.h"
#include "sim/features/memory/keys/memory_keys.h"
#include "sim/features/quorum/keys/quorum_keys.h"
#include "sim/features/records/keys/records_keys.h"
#include "sim/features/security/keys/security_keys.h"
#include "sim/features/servers/keys/servers_keys.h"
#include "sim/features/tiered/keys/tiered_keys.h"
#include "sim/features/transactions/keys/transactions_keys.h"
#include "sim/features/zookeeper/keys/zookeeper_keys.h"

namespace squall::scenarios::schema {

std::span<const FeatureKeys* const> all_feature_keys() {
  // The order shows in printed scenarios, the reference and generated faults. Add a new feature at the end.
  // clang-format off
  static constexpr std::array list{
      &quorum_feature_keys,
      &records_feature_keys,
      &groups_feature_keys,
      &api_feature_keys,
      &link_feature_keys,
      &zookeeper_feature_keys,
      &compaction_feature_keys,
      &transactions_feature_keys,
      &security_feature_keys,
      &tiered_feature_keys,
      &servers_feature_keys,
      &applications_feature_keys,
      &memory_feature_keys,
      &kubernetes_feature_keys,
  };
  // clang-format on
  return list;
}

}  // namespace squall::scenarios::schema
