// Checks what the small files of server programs claim: the cluster id, the recovery points and a clean shutdown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/features/quorum/nodes/quorum_checks.h"
#include "sim/features/servers/audits/audit_scope.h"

namespace squall::scenarios {

inline const WaiverRule failed_sync_forgotten_waiver{
    "failed_sync_forgotten", WaiverBasis::fault, "durability_claims_true/unsynced quorum_commit_durable/unsynced",
    "the next process of a server program cannot tell that a failed sync has left its pages unwritten"};

inline const WaiverRule recovery_point_at_log_start_waiver{
    "recovery_point_at_log_start", WaiverBasis::workload, "durability_claims_true/unsynced",
    "the recovery point also follows the log start, below which nothing needs to be durable"};

// A server has written a file which says that its replica is durable below `end`.
struct DurabilityClaim {
  Subject replica;
  std::string_view server;
  std::string_view file;
  Offset end;
  std::optional<Offset> first_unsynced;
  Offset log_start_max;  // that retention and DeleteRecords permit
};
void check_durability_claim(CheckList& checks, const DurabilityClaim& claim);

class FileClaims {
 public:
  explicit FileClaims(const AuditScope& scope) : scope_{scope}, identity_{scope.checks} {}

  void writes(const ServerNode& server, std::string_view path, ByteView bytes);
  void failed_to_sync(const ServerNode& server, std::string_view path);
  // Opens the waivers for the failed syncs of processes that have ended.
  void sample();
  void compare_cluster_ids();

 private:
  struct FailedSync {
    const ServerNode* server = nullptr;
    std::uint32_t incarnation = 0;
    std::string log;
    Instant at{};
  };

  void expect_synced(const ServerNode& server, std::string_view file, const std::string& log, Offset end) const;

  AuditScope scope_;
  IdentityKept identity_;
  std::vector<FailedSync> failed_syncs_;
};

}  // namespace squall::scenarios
