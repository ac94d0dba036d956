// Prepares a transactional id whose epochs are nearly exhausted.
#include <algorithm>

#include "broker/config/config.h"
#include "core/client/transactional_producer.h"
#include "sim/features/transactions/transaction_clients.h"
#include "sim/scenario/plan/program_settings.h"

namespace squall::scenarios {

// Each epoch costs a write to the transaction log, so only one id gets them.
bool use_up_epochs(const TransactionClients& run, runtime::World& world, Instant deadline, std::string& why) {
  const Cluster& cluster = run.cluster;
  const std::int64_t first_epoch = cluster.servers.front().config->integer(initial_epoch_setting);
  const auto client = std::ranges::find_if(cluster.clients, [&](const auto& one) {
    return cluster.plan.workloads[one->workload].kind == WorkloadKind::transactions;
  });
  if (first_epoch == 0 || client == cluster.clients.end()) return true;
  client::TransactionalProducer producer{
      world,
      cluster.cluster_options("epochs", std::chrono::seconds{10}),
      {},
      {.transactional_id = (*client)->name, .timeout = cluster.plan.workloads[(*client)->workload].transactions.timeout}};
  auto result = producer.init(deadline);
  // The workload's own initialisation is the last step.
  while (result && producer.producer_epoch().value() + 1 < first_epoch) result = producer.bump_epoch(deadline);
  if (!result) why = "cannot raise a producer's epoch: " + result.error().to_string();
  return result.has_value();
}

}  // namespace squall::scenarios
