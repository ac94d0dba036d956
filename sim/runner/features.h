// The features of one cluster. Each registers its hooks in its constructor, and may use the features above it.
#pragma once

#include <memory>

#include "sim/engine/cluster_run.h"
#include "sim/features/api/api_feature.h"
#include "sim/features/applications/applications_feature.h"
#include "sim/features/applications/feed/feeds.h"
#include "sim/features/compaction/compaction_feature.h"
#include "sim/features/groups/groups_feature.h"
#include "sim/features/quorum/quorum_feature.h"
#include "sim/features/records/records_feature.h"
#include "sim/features/replication/lost_servers.h"
#include "sim/features/replication/replication_feature.h"
#include "sim/features/security/security_feature.h"
#include "sim/features/servers/servers_feature.h"
#include "sim/features/storage/storage_feature.h"
#include "sim/features/tiered/tiered_feature.h"
#include "sim/features/transactions/transactions_feature.h"
#include "sim/features/zookeeper/zookeeper_feature.h"
#include "sim/scenario/language/feature_row.h"
#include "sim/targets/batch_tree.h"

namespace squall::scenarios {

// The features of feature_rows.cc. They end in the reverse order of their start.
class RegisteredFeatures {
 public:
  explicit RegisteredFeatures(const FeatureSetup& setup) {
    for (const FeatureRow* row : feature_rows()) started_.push_back(row->start(setup));
  }
  ~RegisteredFeatures() {
    while (!started_.empty()) started_.pop_back();
  }
  RegisteredFeatures(const RegisteredFeatures&) = delete;
  RegisteredFeatures(RegisteredFeatures&&) = delete;
  RegisteredFeatures& operator=(const RegisteredFeatures&) = delete;
  RegisteredFeatures& operator=(RegisteredFeatures&&) = delete;

 private:
  std::vector<std::shared_ptr<void>> started_;
};

struct Features {
  Features(ClusterRun& its_run, ImpactMeter& its_impact) : run{its_run}, impact{its_impact} {}

  ClusterRun& run;
  ImpactMeter& impact;
  std::shared_ptr<BatchTrees> batches = std::make_shared<BatchTrees>();  // the target's observers outlive the features
  QuorumFeature quorum{run};
  RecordsFeature records{run, impact, quorum.durable()};
  ZooKeeperFeature zookeeper{run, impact, records.checks().availability()};
  TransactionsFeature transactions{run, impact, records.checks()};
  GroupsFeature groups{run, impact, records.checks(), transactions.checks()};
  CompactionFeature compaction{run, impact, records.checks()};
  ReplicationFeature replication{run, impact, records.checks(), groups.watch()};
  LostServers lost_servers{run, impact};
  StorageFeature storage{run, transactions.checks(), batches};
  TieredFeature tiered{run};
  SecurityFeature security{run};
  ApiFeature api{run, impact, {run.checks, records.checks(), quorum.durable(), quorum.linearizable()}};
  ServersFeature servers{run, impact, groups.checks(), transactions.checks()};
  RegisteredFeatures registered{{run, impact, records.checks()}};
  Feeds feeds{run, impact};
  ApplicationsFeature applications{run, impact, feeds};
};

}  // namespace squall::scenarios
