// Checks the responses of server programs: their form, their error codes, their waits, and the votes that they grant.
// It sees no encrypted response, and none above a few kilobytes.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "sim/features/api/service/response_reader.h"
#include "sim/features/servers/audits/audit_scope.h"
#include "sim/features/servers/audits/epoch_audit.h"
#include "sim/targets/exchange.h"
#include "sim/verdict/check.h"

namespace squall::scenarios {

inline const WaiverRule fetch_above_high_watermark_waiver{
    "fetch_above_high_watermark", WaiverBasis::fault, "work_bounded/no_backoff",
    "Kafka answers at once while a new leader's high watermark is still below the consumer's offset"};
inline const WaiverRule candidacy_resumed_waiver{
    "candidacy_resumed", WaiverBasis::fault, "responses_valid/resumed_candidacy",
    "Kafka restarts as a candidate in an election that it has lost, and its Vote is then an invalid request"};
inline const WaiverRule zookeeper_session_lost_waiver{
    "zookeeper_session_lost", WaiverBasis::fault, "responses_valid/without_zookeeper",
    "Kafka has no error code for a request during which its ZooKeeper session has expired"};

class ResponseAudit final : public ExchangeListener {
 public:
  // `observations` gets a hash of each API and error code.
  ResponseAudit(const AuditScope& scope, const EpochAudit& epochs, std::set<std::uint64_t>& observations);

  void appended(const SegmentAppend& append);
  void sample();
  void lost_zookeeper_session(NodeIndex server) { sessions_lost_[server] = scope_.cluster.now(); }

  void answered(const Exchange& exchange) override;
  void abandoned(const Exchange& /*exchange*/) override {}
  [[nodiscard]] bool wants_large_response(const Exchange& /*exchange*/) const override { return false; }

 private:
  struct EarlyFetches {
    int count = 0;  // in a row
    Instant since{};
  };

  [[nodiscard]] bool is_permitted(const Exchange& exchange, const ResponsePart& error) const;
  [[nodiscard]] bool was_aborted_meanwhile(const Exchange& exchange) const;
  void check_fetch_wait(const Exchange& exchange, const ResponseSummary& summary, const Subject& subject);
  void check_vote(const Exchange& exchange);

  AuditScope scope_;
  const EpochAudit& epochs_;
  std::set<std::uint64_t>& observations_;
  Check responses_;
  ResponseReader reader_;
  std::map<std::int64_t, std::string> transactional_ids_;                      // by producer id
  std::map<std::pair<NodeIndex, std::string>, Instant> markers_;               // the last one, by leader and transactional id
  std::map<std::pair<NodeIndex, std::int32_t>, std::int32_t> votes_;           // the candidate, by voter and epoch
  std::map<std::pair<NodeIndex, NodeIndex>, EarlyFetches> early_fetches_;      // by client and server
  std::map<std::pair<std::string, std::int32_t>, LeaderEpoch> leader_epochs_;  // at the last sample
  std::map<NodeIndex, Instant> sessions_lost_;                                 // the last time
  std::map<NodeId, Instant> lagging_until_;                                    // the leaders whose high watermarks may lag
};

}  // namespace squall::scenarios
