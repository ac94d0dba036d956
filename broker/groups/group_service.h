// The consumer groups that this broker coordinates: a shard for each partition of `__consumer_offsets` that it leads.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "broker/control/control_plane.h"
#include "broker/control/internal_topic.h"
#include "broker/coordinator/shard_set.h"
#include "broker/groups/group_shard.h"
#include "broker/groups/group_topics.h"
#include "core/base/random.h"
#include "core/runtime/world.h"

namespace squall::broker {

class GroupService {
 public:
  GroupService(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, const AppliedMetadata& applied,
               ControlPlane& control, protocol::Compressor& compressor);
  ~GroupService();
  GroupService(const GroupService&) = delete;
  GroupService& operator=(const GroupService&) = delete;

  // The partitions have their roles of `image`: shards begin and end with the leaderships. Never waits.
  void follow(const MetadataImage& image, const PartitionTable& partitions);
  // Tells the groups of the topics that `change` deleted, created or enlarged. Never waits.
  void topics_changed(const MetadataImage& before, const MetadataImage& image, const ImageChange& change);
  // May wait: all who ask are answered with NOT_COORDINATOR, and nothing is coordinated any more.
  void stop();
  // Call before the first `follow`. `observer` may be null; it outlives the shards.
  void observe(GroupObserver* observer) { observer_ = observer; }

  // A further group type.
  struct Extension {
    std::string_view type;  // as ListGroups names it; a literal
    GroupShard::MakeExtension make;
    std::function<protocol::ErrorCode(const std::string& group)> delete_group;  // may wait
  };
  // Call it at most once, before the first `follow`.
  void extend_with(Extension extension);
  // May wait. As GroupShard::extend, on the group's shard.
  protocol::ErrorCode extend(std::string_view group, bool writes, const GroupShard::ExtensionStep& step);
  [[nodiscard]] const std::map<std::int32_t, std::shared_ptr<GroupShard>>& shards() const { return shards_.by_partition(); }

  // May wait. NOT_COORDINATOR if the group belongs to another broker; others as GroupShard::ask.
  template <class Request>
  std::expected<typename GroupAnswerTo<Request>::Type, protocol::ErrorCode> ask(const GroupAsker& asker,
                                                                                const Request& request) {
    GroupOutcome outcome = ask_shard(asker, request.group_id, &request);
    if (!outcome) return std::unexpected(outcome.error());
    return std::get<typename GroupAnswerTo<Request>::Type>(std::move(*outcome));
  }
  // The partition of `__consumer_offsets` that holds the group. Empty if the topic does not exist.
  [[nodiscard]] std::optional<std::int32_t> partition_of(std::string_view group) const;
  // Null unless this broker leads the partition. Hold the result while waiting.
  [[nodiscard]] std::shared_ptr<GroupShard> shard(std::int32_t partition) const { return shards_.find(partition); }
  // The published metadata, by which handlers resolve topic ids and features.
  [[nodiscard]] const ImageRef& image() const { return control_.image(); }
  [[nodiscard]] const GroupTopics& topics() const { return topics_; }
  // May wait. The groups of all shards. COORDINATOR_LOAD_IN_PROGRESS if one is not loaded.
  [[nodiscard]] std::expected<std::vector<ListedGroup>, protocol::ErrorCode> list() const;
  // Visits at most `limit` groups of the loaded shards. Never waits.
  void for_each(const std::function<void(const GroupCoordinator::Group&)>& visit, std::size_t limit = SIZE_MAX) const;
  // May wait. Visits them all in slices, and returns whether every shard was loaded throughout.
  bool for_each_in_slices(const std::function<void(const GroupCoordinator::Group&)>& visit) const;
  // The number of groups in the loaded shards.
  [[nodiscard]] std::size_t size() const;

  // May wait, for the controller: makes the offsets topic if there is none. The number of its partitions, or the reason
  // why it cannot be created, which is also logged.
  std::expected<std::int32_t, std::string> offsets_partitions() { return topic_.partitions(); }

 private:
  GroupOutcome ask_shard(const GroupAsker& asker, std::string_view group, const GroupRequest& request);

  runtime::World& world_;
  const BrokerConfig& config_;
  ControlPlane& control_;
  GroupConfig group_config_;
  MetadataTopics topics_;
  Random random_;
  InternalTopic topic_;
  GroupObserver* observer_ = nullptr;
  Extension extension_;
  ShardSet<GroupShard> shards_;
};

}  // namespace squall::broker
