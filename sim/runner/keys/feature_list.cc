// The features that add to the scenario language.
#include <algorithm>
#include <array>
#include <vector>

#include "sim/features/api/keys/api_keys.h"
#include "sim/features/applications/keys/applications_keys.h"
#include "sim/features/compaction/keys/compaction_keys.h"
#include "sim/features/groups/keys/groups_keys.h"
#include "sim/features/link/keys/link_keys.h"
#include "sim/features/quorum/keys/quorum_keys.h"
#include "sim/features/records/keys/records_keys.h"
#include "sim/features/security/keys/security_keys.h"
#include "sim/features/servers/keys/servers_keys.h"
#include "sim/features/tiered/keys/tiered_keys.h"
#include "sim/features/transactions/keys/transactions_keys.h"
#include "sim/features/zookeeper/keys/zookeeper_keys.h"
#include "sim/scenario/language/feature_row.h"

namespace squall::scenarios::schema {

std::span<const FeatureKeys* const> all_feature_keys() {
  // The order shows in printed scenarios, the reference and generated faults. A new feature registers in feature_rows.cc
  // instead.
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
  };
  // clang-format on
  static const std::vector<const FeatureKeys*> all = [] {
    std::vector<const FeatureKeys*> keys{list.begin(), list.end()};
    for (const FeatureRow* row : feature_rows()) keys.push_back(row->keys);
    return keys;
  }();
  return all;
}

bool is_feature_protocol(const Value& protocol) {
  return std::ranges::any_of(all_feature_keys(), [&](const FeatureKeys* feature) {
    return !feature->group_protocol.empty() && protocol == Value::word(std::string{feature->group_protocol});
  });
}

}  // namespace squall::scenarios::schema
