// Judges every Kafka request and response between any two nodes, including those that a client library retries silently:
// its errors (responses_valid), its duration (timely_when_quiet) and its repetition (work_bounded).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/name_map.h"
#include "sim/engine/cluster.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/features/api/service/damage_waivers.h"
#include "sim/features/api/service/disk_backlog.h"
#include "sim/features/api/service/error_rules.h"
#include "sim/features/api/service/remote_read_failures.h"
#include "sim/features/api/service/response_reader.h"
#include "sim/features/api/service/sent_requests.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

class ExchangeWatch final : public ExchangeListener {
 public:
  // In a row, with the same request and the same response.
  static constexpr std::int64_t repeats_max = 200;
  // From one server to one sender, after both have had time to learn of the last metadata change.
  static constexpr std::int64_t stale_errors_max = 12;

  // The servers are configured. Needs an inspector.
  ExchangeWatch(Cluster& cluster, ClusterModel& model, CheckList& checks, DamageWaivers& damage);

  void event(const runtime::ProductEvent& event);
  // For `records_appended` and `high_watermark_moved`.
  void note_progress(const runtime::ProductEvent& event);
  [[nodiscard]] AdminRequests& admin_requests() { return admin_requests_; }

  void requested(const Exchange& exchange) override { admin_requests_.sent(exchange); }
  void answered(const Exchange& exchange) override;
  void abandoned(const Exchange& exchange) override;
  [[nodiscard]] bool wants_large_response(const Exchange& exchange) const override;

  // Call about every 100 ms.
  void sample_disks();
  // By server.
  [[nodiscard]] const std::vector<DiskBacklog>& disks() const { return disks_; }

 private:
  // The requests of one API from one node to another.
  struct Route {
    std::int64_t offset = -1;  // of the first fetched batch
    std::uint32_t digest = 0;  // of the last exchange
    std::int64_t repeats = 0;
    Instant repeating_since{};
    bool repeats_error = false;
    std::int64_t stale_errors = 0;
    Instant stale_since{};
  };
  // A replica had records below `end` at `at`.
  struct Mark {
    Instant at = end_of_time;
    std::int64_t end = 0;
  };
  // Two marks, so that one is old enough most of the time.
  struct Progress {
    Mark older;
    Mark newer;
  };
  using ProgressByPartition = NameMap<Progress>;
  // One server's squall_broker_remote_cache_waits_total.
  struct CacheWaits {
    std::uint64_t count = 0;
    Instant rose_at{};
  };

  // Whether a client may have sent the request to test the API. `api_conforms` then validates the response.
  [[nodiscard]] bool may_be_invalid(const Exchange& exchange) const;
  [[nodiscard]] SenderKind sender_of(const Exchange& exchange) const;
  [[nodiscard]] std::string text_of(const Exchange& exchange) const;
  [[nodiscard]] Subject subject_of(const Exchange& exchange) const;
  [[nodiscard]] Subject subject_of(const Exchange& exchange, const ResponsePart& part) const;
  [[nodiscard]] bool is_explained(const Exchange& exchange, ErrorCause cause, const ResponsePart& error) const;
  void judge_errors(const Exchange& exchange, const ResponseSummary& summary, Route& route);
  void judge_producer_ids(const Exchange& exchange, const ResponseSummary& summary);
  // `summary` is null if there was no response, or if it was not captured.
  [[nodiscard]] Duration confirmation_wait(const Exchange& exchange, const ResponseSummary* summary) const;
  void judge_duration(const Exchange& exchange, const ResponseSummary* summary);
  void judge_fetch_wait(const Exchange& exchange, const ResponseSummary& summary);
  // Whether the Fetch read `partition` from remote storage, and a download waited for room in its server's cache.
  [[nodiscard]] bool may_have_queued_for_cache(const Exchange& exchange, const std::string& partition) const;
  // The longest time for which the request may have been queued at the disks of its server.
  [[nodiscard]] Duration disk_wait(const Exchange& exchange);
  void note_cache_waits();
  void note_remote_read(const runtime::ProductEvent& event);
  void judge_repetition(const Exchange& exchange, const ResponseSummary* summary, Route& route);
  void count_repetition(const Exchange& exchange, const ResponseSummary* summary, Route& route, std::int64_t senders);
  [[nodiscard]] Duration least_period(const Exchange& exchange) const;

  Cluster& cluster_;
  ClusterModel& model_;
  Check responses_;
  Check timely_;
  Check bounded_;
  ResponseReader reader_;
  AdminRequests admin_requests_{cluster_, model_};
  std::map<std::uint64_t, Route> routes_;
  std::map<std::pair<std::uint64_t, protocol::ApiKey>, Route> fleet_routes_;  // by connection, while it repeats a request
  std::map<std::int64_t, std::int64_t> producer_ids_;                         // from the first id to one past the last
  std::map<std::int64_t, std::int64_t> producer_id_blocks_;
  std::map<std::int64_t, std::string> transactional_ids_;  // by producer id
  std::vector<ProgressByPartition> committed_;             // by server
  std::vector<ProgressByPartition> appended_;
  std::vector<NameMap<Instant>> remote_read_at_;  // by server and partition
  std::vector<CacheWaits> cache_waits_;           // by server
  RemoteReadFailures remote_read_failures_;
  DamageWaivers& damage_;
  Instant metadata_changed_{};
  bool has_api_tests_;
  bool may_compact_;
  bool may_throttle_;
  std::vector<DiskBacklog> disks_;
};

}  // namespace squall::scenarios
