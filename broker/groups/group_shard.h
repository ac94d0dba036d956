// The coordinator of the groups in one partition of `__consumer_offsets` that this broker leads.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/request_shard.h"
#include "broker/groups/core/group_coordinator.h"
#include "broker/groups/group_observer.h"

namespace squall::broker {

using GroupOutcome = RequestShard<GroupAnswer>::Outcome;

// Who asks a coordinator. The names outlive the call.
struct GroupAsker {
  std::int16_t version = 0;
  std::string_view client_id;
  std::string_view client_host;
  std::int64_t connection = 0;
  const TopicFilter* topic_filter = nullptr;  // as in GroupMoment
};

class GroupShard final : public RequestShard<GroupAnswer> {
 public:
  // `random` makes the ids of members: never the same twice. `observer` may be null.
  GroupShard(runtime::World& world, PartitionRef partition, protocol::Compressor& compressor, Duration commit_timeout,
             const GroupTopics& topics, const GroupConfig& config, Random random, GroupObserver* observer);

  // May wait: for other members, and until what the answer stands on is committed. NOT_COORDINATOR,
  // COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE: nothing can be written now, or it is not known to be committed.
  GroupOutcome ask(const GroupAsker& asker, const GroupRequest& request);
  // May wait, as `ask`. `guard` is as in log::TransactionRules. Also fails with INVALID_PRODUCER_EPOCH or INVALID_TXN_STATE.
  GroupOutcome commit_in_transaction(const GroupAsker& asker, const TransactionalCommit& request,
                                     std::optional<log::VerificationGuard> guard);
  // May wait, until the marker is committed. Fails as `ask`, or with INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED.
  protocol::ErrorCode end_transaction(const OffsetsMarker& marker, bool bumps_epoch);
  // As Partition::abort_abandoned, for pending offsets. May wait, until the marker is committed.
  void abort_abandoned(const log::ProducerEntry& seen, ProducerEpoch marker_epoch);

  using MakeExtension = std::function<std::unique_ptr<GroupExtension>()>;
  using ExtensionStep = std::function<void(GroupExtension&, const GroupMoment&, GroupLog&)>;
  // Call it before `run`.
  void set_extension(MakeExtension make) { make_extension_ = std::move(make); }
  // Runs `step`, and waits until all that it may have seen or written is committed. Fails as `ask`.
  protocol::ErrorCode extend(bool writes, const ExtensionStep& step);
  // Only if it is loaded.
  [[nodiscard]] const GroupCoordinator& coordinator() const { return *coordinator_; }
  [[nodiscard]] const GroupExtension* extension() const { return extension_.get(); }
  void topics_deleted(const std::set<std::string>& topics);
  void topics_changed();

 private:
  // The removal of offsets in slices. It covers each group once, and before any later request of that group.
  struct Deletion {
    std::set<std::string> topics;
    std::string next{};  // the groups below it are done
    GroupIds done{};     // so are these
  };

  // Takes back the progress of a deletion if the records up to `position` never reach the log.
  struct Rollback {
    CoordinatorPosition position = 0;
    std::function<void()> run;
  };

  void begin_load() override;
  void replay(const protocol::RecordBatchView& batch, const protocol::RecordView& record) override;
  void end_load() override;
  void destroy_state_machine() override;
  void on_exit() override;
  void run_timers(bool resumed) override;
  [[nodiscard]] Instant next_deadline() const override;
  [[nodiscard]] bool is_large() const override { return coordinator_->size() > slice_size(); }

  [[nodiscard]] GroupMoment moment() const;
  void carry_out(const GroupStep::Input& input, const GroupMoment& at, GroupEffects effects);
  void emit(const GroupNews& news) const;
  void step_extension(const GroupMoment& at, const std::function<void(GroupLog&)>& step, GroupRequestId request = 0);
  void find_deleted_topics();
  void delete_offsets_of_deleted_topics(const GroupMoment& at);
  void delete_offsets(const GroupMoment& at, const Deletion& deletion, const GroupIds& ids);
  void finish_deletions_of(const GroupMoment& at, std::string_view group);
  void continue_deletion(const GroupMoment& at);
  void roll_back_unless_appended(std::function<void()> rollback);
  void tick_in_slices(const GroupMoment& at);

  void apply_record(const protocol::RecordBatchView& batch, ByteView key_bytes, protocol::NullableBytes value_bytes);

  const GroupTopics& topics_;
  GroupConfig config_;
  Random random_;
  std::unique_ptr<GroupCoordinator> coordinator_;  // null until the load begins
  std::set<std::string> deleted_topics_;           // whose offsets are still to be forgotten
  std::unique_ptr<GroupShardObserver> observer_;   // null in production
  bool has_compared_topics_ = false;               // the loaded offsets with the metadata
  MakeExtension make_extension_;
  std::unique_ptr<GroupExtension> extension_;  // exists together with `coordinator_`, if there is one
  std::deque<std::shared_ptr<Deletion>> deletions_;
  std::deque<Rollback> rollbacks_;               // oldest first
  std::optional<std::string> retention_from_;    // the next group of a retention check in slices
  std::unique_ptr<GroupCoordinator> discarded_;  // until `on_exit` frees it
};

}  // namespace squall::broker
