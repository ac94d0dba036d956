#include "harness/components/catalogue.h"

#include <array>

#include "harness/components/acls/acls_component.h"
#include "harness/components/controller/controller_component.h"
#include "harness/components/coordinators/coordinators_component.h"
#include "harness/components/groups/groups_component.h"
#include "harness/components/leader/leader_component.h"
#include "harness/components/lifecycle/lifecycle_component.h"
#include "harness/components/log/log_component.h"
#include "harness/components/mirror/mirror_component.h"
#include "harness/components/network/network_components.h"
#include "harness/components/producers/producers_component.h"
#include "harness/components/quorum/quorum_component.h"
#include "harness/components/quotas/quotas_component.h"
#include "harness/components/replicas/replicas_component.h"
#include "harness/components/tier/tier_component.h"
#include "harness/components/tools/tools_component.h"
#include "harness/components/transactions/transactions_component.h"
#include "harness/components/zookeeper/zookeeper_component.h"

namespace squall::components {

std::span<const ListedComponent> all_components() {
  static const auto all = std::to_array<ListedComponent>({
      {&acls_component(), 2'700},
      {&connections_component(), 3'000},
      {&controller_component(), 3'900},
      {&coordinators_component(), 15'000},
      {&groups_component(), 7'000},
      {&leader_component(), 1'000},
      {&lifecycle_component(), 1'000},
      {&log_component(), 6'000},
      {&logins_component(), 4'000},
      {&mirror_component(), 2'000},
      {&producers_component(), 2'000},
      {&quorum_component(), 2'400},
      {&quotas_component(), 1'400},
      {&replicas_component(), 9'000},
      {&tier_component(), 27'000},
      {&tools_component(), 40'000},  // above its real cost, because it has few states
      {&transactions_component(), 600},
      {&zookeeper_component(), 25'000},
  });
  return all;
}

}  // namespace squall::components
