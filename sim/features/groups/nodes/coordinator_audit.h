// The model of a group coordinator, for cluster runs and for the `groups` component. It validates every step of one
// coordinator, from its load until it is discarded.
//
// The audit replays the coordinator's records itself, and numbers them with their log offsets: a leader's log has no other
// writer.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "sim/features/groups/nodes/classic_audit.h"
#include "sim/features/groups/nodes/consumer_audit.h"

namespace squall::scenarios {

class CoordinatorAudit {
 public:
  struct Group {
    LoggedGroup log;
    LogChange change;  // of the current step
    ClassicAudit classic;
    ConsumerAudit consumer;
    bool is_consumer_group = false;  // before the current step

    // Kafka removes an unused group at the next retention check. Squall does so at once if the group has no record.
    [[nodiscard]] bool exists() const;
  };
  using Groups = std::map<std::string, Group, std::less<>>;

  // All arguments must outlive the audit.
  CoordinatorAudit(const broker::GroupConfig& config, const CoordinatorChecks& checks, AuditHost& host)
      : config_{config}, checks_{checks}, host_{host} {}

  // A record of the log, before the step that ends the load.
  void replay(std::int64_t offset, std::optional<ByteView> key, std::optional<ByteView> value,
              const std::optional<broker::RecordTransaction>& transaction = std::nullopt);
  // Has the effect of replaying the same records as `other`, which must not have taken a step.
  void copy_replay(const CoordinatorAudit& other);
  // The log ends here when the load ends. The cleaner may have emptied its last batches, so `has_record_from` tells whether it
  // has a record at or after an offset.
  void log_ends_at(std::int64_t offset, const std::function<bool(std::int64_t)>& has_record_from = nullptr);
  void stepped(const broker::GroupStep& step);
  // Timers were suspended, and restart.
  void resume(const broker::GroupMoment& at);
  void topics_changed();

  // The log offset up to which records must be committed before the response to a request is sent. Empty while the coordinator
  // has not decided the response. Each request is forgotten by this call.
  [[nodiscard]] std::optional<std::int64_t> take_required_offset(broker::GroupRequestId request);
  // A successful response that requires this offset is sent now.
  void check_committed(std::int64_t required, std::int64_t high_watermark);
  // Whether the response to a request is decided, and earlier responses have shown that every record is committed.
  // It then has nothing to wait for.
  [[nodiscard]] bool is_ready(broker::GroupRequestId request) const {
    return required_.contains(request) && committed_end_ > 0 && committed_end_ == end_offset_;
  }
  [[nodiscard]] bool has_waiting_requests() const { return !waiting_.empty() || !required_.empty(); }
  // The earliest time at which a member or a rebalance must time out. Costs O(members).
  [[nodiscard]] Instant deadline() const;
  [[nodiscard]] Instant retention_check() const { return retention_check_; }
  [[nodiscard]] const Groups& groups() const { return groups_; }

 private:
  Groups::value_type* apply(std::optional<ByteView> key, std::optional<ByteView> value,
                            const std::optional<broker::RecordTransaction>& transaction);
  [[nodiscard]] AuditStep view(const broker::GroupStep& step, const Groups::value_type& group) const;
  void audit_request(const broker::GroupStep& step, const broker::GroupStep::Request& request);
  void audit_marker(const broker::GroupStep& step, const broker::GroupStep::Marker& input);
  void audit_retention_slice(const broker::GroupIds& slice);
  void audit_group(const AuditStep& step, Group& group);
  void note_responses(const broker::GroupStep& step);

  const broker::GroupConfig& config_;
  const CoordinatorChecks& checks_;
  AuditHost& host_;
  Groups groups_;
  bool is_replaying_ = true;  // until the first step
  std::int64_t end_offset_ = 0;
  std::int64_t committed_end_ = 0;  // as far as responses have shown
  Instant retention_check_ = end_of_time;
  std::optional<std::string> retention_reached_;            // the last group of the latest slice of a retention check
  broker::GroupIds retention_left_;                         // the groups with offsets that this check has yet to visit
  std::map<broker::GroupRequestId, const Group*> waiting_;  // requests without a decided response
  std::map<broker::GroupRequestId, std::int64_t> required_;
};

}  // namespace squall::scenarios
