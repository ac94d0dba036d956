// An acknowledged DeleteRecords binds every replica that its leader knew as assigned and unfenced (KIP-107). This class finds
// the other replicas from the metadata, and waives reads of the deleted records once one of them can serve.
#pragma once

#include <map>
#include <set>

#include "sim/engine/cluster.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class DeletionWatch {
 public:
  DeletionWatch(const Cluster& cluster, ClusterModel& model, WaiverLedger& ledger)
      : cluster_{cluster}, model_{model}, ledger_{ledger} {}

  // A client has one request in flight.
  void sent(NodeIndex client, PartitionId partition);
  void failed(NodeIndex client) { requests_.erase(client); }
  void acknowledged(NodeIndex client, std::int64_t below);
  // Call at each sample, and with each leader-elected event.
  void update(const runtime::ProductEvent* election = nullptr);

 private:
  struct Request {
    PartitionId partition = 0;
    Instant sent{};
    std::set<NodeId> replicas{};  // in any broker's metadata since then
    std::set<NodeId> absent{};    // fenced or not assigned, in the metadata of the controller or of a leader
    std::set<NodeId> leaders{};
  };
  struct Deleted {
    SubjectRange unconfirmed{0, 0};  // the deleted offsets that `missed_by` may still have
    std::set<NodeId> missed_by;
    WaiverRecord* waiver = nullptr;
  };

  void observe(Request& request) const;
  void waive_if_served(PartitionId partition, const std::set<NodeId>& leaders);

  const Cluster& cluster_;
  ClusterModel& model_;
  WaiverLedger& ledger_;
  std::map<NodeIndex, Request> requests_;
  std::map<PartitionId, Deleted> deleted_;
};

}  // namespace squall::scenarios
