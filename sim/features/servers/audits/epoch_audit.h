// Compares the epochs in successful responses of server programs with the epochs that those servers have written.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "sim/features/api/service/response_reader.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/targets/exchange.h"

namespace squall::scenarios {

class EpochAudit {
 public:
  explicit EpochAudit(const AuditScope& scope) : scope_{scope} {}

  void appended(const SegmentAppend& append);
  // `controller` has reported that the broker's registration is committed.
  void registered(NodeId broker, std::int64_t epoch, NodeIndex controller);
  // `summary` is null if the response was not decoded.
  void answered(const Exchange& exchange, const ResponseSummary* summary) const;

 private:
  struct KnownEpoch {
    std::int64_t epoch = -1;
    Instant since{};
    std::uint32_t incarnation = 0;  // of the server that knows it
  };

  void learn(KnownEpoch& known, NodeIndex server, std::int64_t epoch) const;
  // The epoch that the server knew when the request was sent, or -1.
  template <class Key>
  [[nodiscard]] std::int64_t known_at(const Exchange& exchange, const std::map<std::pair<NodeIndex, Key>, KnownEpoch>& epochs,
                                      const Key& key) const;
  void check_broker_epoch(const Exchange& exchange) const;
  void check_leader_epochs(const Exchange& exchange, const ResponseSummary& summary) const;
  void check_member_epoch(const Exchange& exchange) const;

  AuditScope scope_;
  std::map<std::pair<NodeIndex, NodeId>, KnownEpoch> broker_epochs_;       // by controller and broker
  std::map<std::pair<NodeIndex, std::string>, KnownEpoch> leader_epochs_;  // by leader and log
  std::map<std::string, std::int32_t> group_epochs_;                       // the highest that any coordinator has written
};

}  // namespace squall::scenarios
