// The consumer groups that this broker coordinates: a shard for each partition of `__consumer_offsets` that it leads.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "broker/groups/group_shard.h"
#include "broker/node/metadata_image.h"
#include "runtime/gate.h"
#include "runtime/mutex.h"
#include "runtime/world.h"

namespace squall::broker {

struct BrokerState;

class GroupService {
 public:
  explicit GroupService(BrokerState& broker);
  ~GroupService();
  GroupService(const GroupService&) = delete;
  GroupService& operator=(const GroupService&) = delete;

  // The partitions have their roles of `image`: shards begin and end with the leaderships. Never waits.
  void follow(const MetadataImage& image);
  // Never waits.
  void topics_deleted(const std::set<std::string>& topics);
  // Some were made, or have more partitions.
  void topics_changed();
  // May wait: all who ask are answered with NOT_COORDINATOR, and nothing is coordinated any more.
  void stop();

  // May wait. NOT_COORDINATOR if the group belongs to another broker; others as GroupShard::ask.
  template <class Request>
  std::expected<typename GroupAnswerTo<Request>::Type, protocol::ErrorCode> ask(const GroupAsker& asker,
                                                                                const Request& request) {
    GroupOutcome outcome = ask_shard(asker, request.group_id, &request);
    if (!outcome) return std::unexpected(outcome.error());
    return std::get<typename GroupAnswerTo<Request>::Type>(std::move(*outcome));
  }
  // The groups of all shards. COORDINATOR_LOAD_IN_PROGRESS if one is not loaded.
  [[nodiscard]] std::expected<std::vector<ListedGroup>, protocol::ErrorCode> list() const;

  // May wait, for the controller: makes the offsets topic if there is none. The number of its partitions, or
  // COORDINATOR_NOT_AVAILABLE.
  std::expected<std::int32_t, protocol::ErrorCode> offsets_partitions();

 private:
  GroupOutcome ask_shard(const GroupAsker& asker, std::string_view group, const GroupRequest& request);
  void begin(const PartitionRef& partition);

  BrokerState& broker_;
  GroupConfig config_;
  Random random_;
  std::map<std::int32_t, std::shared_ptr<GroupShard>> shards_;  // by partition
  runtime::Mutex topic_turn_;
  bool stopping_ = false;
  runtime::Gate gate_;
};

}  // namespace squall::broker
