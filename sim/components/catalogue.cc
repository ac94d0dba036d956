#include "sim/components/catalogue.h"

#include <array>

#include "sim/components/acls/acls_component.h"
#include "sim/components/controller/controller_component.h"
#include "sim/components/coordinators/coordinators_component.h"
#include "sim/components/groups/groups_component.h"
#include "sim/components/leader/leader_component.h"
#include "sim/components/lifecycle/lifecycle_component.h"
#include "sim/components/log/log_component.h"
#include "sim/components/mirror/mirror_component.h"
#include "sim/components/network/network_components.h"
#include "sim/components/producers/producers_component.h"
#include "sim/components/quorum/quorum_component.h"
#include "sim/components/quotas/quotas_component.h"
#include "sim/components/replicas/replicas_component.h"
#include "sim/components/tier/tier_component.h"
#include "sim/components/tools/tools_component.h"
#include "sim/components/transactions/transactions_component.h"
#include "sim/components/zookeeper/zookeeper_component.h"

namespace squall::components {

std::span<const ListedComponent> all_components() {
  // A cost is the mean `wall_s` of a component's runs in a results database, times the clusters' steps per second, plus 500 for
  // starting and recording a run. These factors give three times as much time to a component with many states.
  const auto few_states = [](std::uint64_t cost) { return cost * 9 / 5; };
  const auto many_states = [](std::uint64_t cost) { return cost * 3 / 5; };
  static const auto all = std::to_array<ListedComponent>({
      {&acls_component(), few_states(2'900)},
      {&connections_component(), few_states(1'700)},
      {&controller_component(), many_states(2'600)},
      {&coordinators_component(), many_states(4'000)},
      {&groups_component(), many_states(4'700)},
      {&leader_component(), few_states(600)},
      {&lifecycle_component(), few_states(700)},
      {&log_component(), many_states(5'400)},
      {&logins_component(), few_states(2'400)},
      {&mirror_component(), few_states(600)},
      {&producers_component(), few_states(1'500)},
      {&quorum_component(), many_states(1'900)},
      {&quotas_component(), few_states(1'100)},
      {&replicas_component(), many_states(5'900)},
      {&tier_component(), many_states(30'000)},
      {&tools_component(), few_states(5'200)},
      {&transactions_component(), few_states(900)},
      {&zookeeper_component(), many_states(10'300)},
  });
  return all;
}

}  // namespace squall::components
