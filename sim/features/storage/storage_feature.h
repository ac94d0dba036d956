// Starts the invariant checks of the servers, and requires the repair of corrupt replicas after the heal.
#pragma once

namespace squall::scenarios {

class ClusterRun;
class TransactionChecks;

struct StorageFeature {
  StorageFeature(ClusterRun& run, TransactionChecks& transactions);
};

}  // namespace squall::scenarios
