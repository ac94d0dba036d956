// The checks on client history, and the history that they compare with. Clients report every observation here.
// These checks need no access to servers, but waivers for unclean elections and lost replicas come from server events.
#pragma once

#include <memory>
#include <vector>

#include "harness/features/api/history/service_checks.h"
#include "harness/features/compaction/history/table_checks.h"
#include "harness/features/groups/history/group_checks.h"
#include "harness/features/quorum/history/metadata_durable.h"
#include "harness/features/quorum/history/metadata_linearizable.h"
#include "harness/features/records/history/stays_available.h"
#include "harness/features/zookeeper/history/znode_checks.h"
#include "harness/model/tally.h"
#include "harness/verdict/check_list.h"

namespace squall::scenarios {

class TransactionChecks;

class HistoryChecks {
 public:
  HistoryChecks(AvailabilityBounds bounds, Check::Reporter reporter);
  HistoryChecks(const HistoryChecks&) = delete;
  HistoryChecks& operator=(const HistoryChecks&) = delete;

  [[nodiscard]] History& history() { return history_; }
  [[nodiscard]] Tally& tally() { return tally_; }
  [[nodiscard]] const Tally& tally() const { return tally_; }
  [[nodiscard]] MetadataDurable& metadata() { return *metadata_; }
  [[nodiscard]] const MetadataDurable& metadata() const { return *metadata_; }
  [[nodiscard]] MetadataLinearizable& linearizable() { return *linearizable_; }
  [[nodiscard]] StaysAvailable& availability() { return *availability_; }
  [[nodiscard]] const GroupChecks& groups() { return groups_; }
  [[nodiscard]] TableChecks& tables() { return *tables_; }
  [[nodiscard]] TransactionChecks& transactions() const { return *transactions_; }
  [[nodiscard]] const ZnodeChecks& znodes() const { return znodes_; }
  [[nodiscard]] const ServiceChecks& service() const { return service_; }
  [[nodiscard]] std::span<const std::unique_ptr<Check>> history_checks() const { return list_.checks(); }

  // ---- observations ----
  void acked(const AckedBatch& batch);
  // Updates `batch.session`.
  void read(ReadBatch batch);
  void looked_up(const TimeLookup& lookup);
  void thrown_out(const ThrownOut& consumer);
  // Fills in `tag`, `state` and `foreign` from the bytes of a record's value.
  void identify(PartitionId partition, ByteView value, ObservedRecord& record) const;
  void finish(Instant at);

 private:
  History history_;
  Tally tally_;
  CheckList list_;
  std::vector<Check*> record_checks_;  // those that look at records
  MetadataDurable* metadata_ = nullptr;
  MetadataLinearizable* linearizable_ = nullptr;
  StaysAvailable* availability_ = nullptr;
  GroupChecks groups_;
  ZnodeChecks znodes_;
  ServiceChecks service_;
  std::shared_ptr<TransactionChecks> transactions_;  // shared, so that this header needs no definition
  std::optional<TableChecks> tables_;
};

}  // namespace squall::scenarios
