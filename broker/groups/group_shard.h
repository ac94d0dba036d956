// One partition of `__consumer_offsets` that this broker leads, and the coordinator of the groups in it.
//
// One fiber does all that takes time: it loads the coordinator from the log, appends what its steps have written (what came
// during one append goes into the next), lets replies go when the high watermark has passed the records that they stand on, and
// keeps the coordinator's timers. Requests step the coordinator from their own fibers, and wait.
//
// What cannot be written has not happened: if an append fails, the coordinator is thrown away and loaded again.
//
// Invariant: the coordinator is stepped only while the broker leads the partition, in one leadership.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/groups/core/group_coordinator.h"
#include "broker/groups/group_topics.h"
#include "broker/node/fetch_watch.h"
#include "broker/partition/partition.h"
#include "protocol/error_code.h"
#include "protocol/record_batch_builder.h"
#include "runtime/wait_queue.h"

namespace squall::broker {

struct BrokerState;

using GroupOutcome = std::expected<GroupAnswer, protocol::ErrorCode>;

// Who asks a coordinator. The names outlive the call.
struct GroupAsker {
  std::int16_t version = 0;
  std::string_view client_id;
  std::string_view client_host;
  std::int64_t connection = 0;
};

class GroupShard {
 public:
  // `random` makes the ids of members: never the same twice.
  GroupShard(BrokerState& broker, PartitionRef partition, const GroupConfig& config, Random random);
  GroupShard(const GroupShard&) = delete;
  GroupShard& operator=(const GroupShard&) = delete;

  // The shard's fiber. Returns when the leadership has ended, or after `stop`.
  void run();
  void stop();
  // It works for the leadership that `partition` has now.
  [[nodiscard]] bool is_of(const PartitionRef& partition) const;

  // May wait: for other members, and until what the answer stands on is committed. NOT_COORDINATOR,
  // COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE: nothing can be written now, or it is not known to be committed.
  GroupOutcome ask(const GroupAsker& asker, const GroupRequest& request);
  [[nodiscard]] bool is_loaded() const { return coordinator_ != nullptr && leads(); }
  // Only if it is loaded.
  [[nodiscard]] std::vector<ListedGroup> list() const { return coordinator_->list(); }
  void topics_deleted(const std::set<std::string>& topics);
  void topics_changed();

 private:
  // A request that has not been answered; it lives on the stack of its fiber.
  struct Asking {
    explicit Asking(runtime::World& world) : changed{world} {}
    std::optional<GroupOutcome> outcome;
    bool decided = false;  // there is an answer, which waits for the log
    runtime::WaitQueue changed;
  };
  // What leaves when the records before it are committed.
  using Held = std::variant<GroupReply, GroupNews>;
  struct Mark {
    GroupPosition position = 0;
    Offset end;  // of the log, once all up to that position were in it
  };

  // It stays the coordinator, though it may not lead at the moment: who gets a new epoch leads when that is on the disk.
  [[nodiscard]] bool remains() const;
  [[nodiscard]] bool leads() const;
  [[nodiscard]] bool may_write() const;
  [[nodiscard]] GroupMoment moment() const;

  // ---- loading ----
  bool load();
  bool replay_log(GroupCoordinator& coordinator, Offset end);
  void replay_batch(GroupCoordinator& coordinator, const protocol::RecordBatchView& batch);
  void forget_missing_topics();

  // ---- working ----
  void work();
  void keep_time();
  bool append_written();
  bool append_batch();
  void carry_out(GroupEffects effects);
  void release_committed();
  void let_go(Held held);
  void answer(GroupRequestId request, GroupOutcome outcome);
  void refuse_all(protocol::ErrorCode error);
  void unload();

  BrokerState& broker_;
  PartitionRef partition_;
  std::uint64_t leadership_;
  GroupConfig config_;
  MetadataTopics topics_;
  Random random_;
  Duration commit_timeout_;
  std::unique_ptr<GroupCoordinator> coordinator_;  // null: not loaded
  bool stopped_ = false;
  bool has_refused_ = false;            // somebody, since time last went on for the groups
  WatchList work_;                      // the fiber watches it
  Instant sleeps_until_ = end_of_time;  // unless it is woken

  std::map<GroupRequestId, Asking*> asking_;
  GroupRequestId last_request_ = 0;
  std::deque<std::vector<GroupRecord>> written_;  // to be appended: the records of each step
  GroupPosition appended_ = 0;
  std::deque<Mark> marks_;
  GroupPosition committed_ = 0;
  std::multimap<GroupPosition, Held> held_;
  std::set<std::string> deleted_topics_;  // whose offsets are still to be forgotten
  protocol::RecordBatchBuilder builder_;
};

}  // namespace squall::broker
